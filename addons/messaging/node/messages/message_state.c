// SPDX-License-Identifier: Apache-2.0
/* message_state.c - the table of a message's transitions */
#include "addons/messaging/node/messages/message_state.h"

#define IN(state)  (1u << (state))
#define NEW        IN(MESSAGE_NEW)
#define UNCHECKED  (IN(MESSAGE_UNCHECKED) | IN(MESSAGE_CHECKING))
#define UNREAD     (IN(MESSAGE_WAITING) | IN(MESSAGE_DELIVERED))
#define IN_USE     (IN(MESSAGE_LENT) | IN(MESSAGE_TAKEN))
#define DELAYED    IN(MESSAGE_DELAYED)
#define UNFINISHED (NEW | UNCHECKED | UNREAD | IN_USE | DELAYED)
#define NOT_FINAL  (UNFINISHED | IN(MESSAGE_FORWARDED) | IN(MESSAGE_EXPIRED))
#define ANY        (~0u)

struct transition {
    unsigned from, to; /* a set of states, and one state */
};

static const struct {
    struct transition state, copy, disk;
} table[MESSAGE_EVENTS] = {
    [ON_KEY_GIVEN].state = {NEW, MESSAGE_UNCHECKED},
    [ON_KEY_ASKED].state = {IN(MESSAGE_UNCHECKED), MESSAGE_CHECKING},
    [ON_KEY_CHECKED].state = {UNCHECKED, MESSAGE_NEW},
    [ON_RECIPIENT_AWAY].state = {NEW, MESSAGE_WAITING},
    [ON_MAILBOX_REACHED].state = {NEW | IN(MESSAGE_WAITING), MESSAGE_DELIVERED},
    /* The home node lends only what is due, whatever this node's own timer says. */
    [ON_LENT].state = {NEW | UNREAD | DELAYED, MESSAGE_LENT},
    [ON_LOAN_ENDED].state = {IN(MESSAGE_LENT), MESSAGE_DELIVERED},
    [ON_TAKEN].state = {UNREAD | IN(MESSAGE_LENT), MESSAGE_TAKEN},
    [ON_PUT_BACK].state = {IN(MESSAGE_TAKEN), MESSAGE_DELIVERED},
    [ON_REJECTED].state = {NEW | UNREAD | IN_USE, MESSAGE_DELAYED},
    [ON_DELAY_ENDED].state = {DELAYED, MESSAGE_DELIVERED},
    [ON_EXPIRED].state = {UNFINISHED, MESSAGE_EXPIRED},
    [ON_HANDED_OUT].state = {NOT_FINAL, MESSAGE_HANDED_OUT},
    [ON_ACKNOWLEDGED].state = {NOT_FINAL, MESSAGE_READ},
    [ON_DELETED].state = {NOT_FINAL, MESSAGE_DELETED},
    [ON_GIVEN_UP].state = {NOT_FINAL, MESSAGE_FAILED},

    [ON_SHARED].copy = {IN(COPY_ONLY_HERE), COPY_SHARED},
    [ON_TRANSFER_BEGUN].copy = {IN(COPY_ONLY_HERE) | IN(COPY_SHARED), COPY_IN_FLIGHT},
    [ON_TRANSFER_ENDED].copy = {IN(COPY_IN_FLIGHT), COPY_SHARED},
    [ON_STORED_AT_HOME].copy = {ANY, COPY_AT_HOME},
    [ON_HOME_LOST].copy = {IN(COPY_AT_HOME), COPY_SHARED},

    [ON_WRITE_BEGUN].disk = {IN(DISK_NONE), DISK_WRITING},
    [ON_WRITE_ENDED].disk = {ANY, DISK_SAVED},
    [ON_WRITE_CANCELLED].disk = {IN(DISK_WRITING), DISK_NONE},
};

static unsigned transition_apply(struct transition transition, unsigned state)
{
    return transition.from & IN(state) ? transition.to : state;
}

enum message_state message_state_after(enum message_state state, enum message_event event)
{
    return (enum message_state)transition_apply(table[event].state, state);
}

enum message_copy message_copy_after(enum message_copy copy, enum message_event event)
{
    return (enum message_copy)transition_apply(table[event].copy, copy);
}

enum message_disk message_disk_after(enum message_disk disk, enum message_event event)
{
    return (enum message_disk)transition_apply(table[event].disk, disk);
}

enum message_state message_status(enum message_state state)
{
    if (IN(state) & (IN_USE | DELAYED | IN(MESSAGE_FORWARDED) | IN(MESSAGE_HANDED_OUT)))
        return MESSAGE_DELIVERED;
    return message_state_is_new(state) ? MESSAGE_NEW : state;
}

const char *message_state_name(enum message_state state)
{
    static const char *const names[MESSAGE_STATES] = {[MESSAGE_NEW] = "new",
                                                      [MESSAGE_WAITING] = "waiting",
                                                      [MESSAGE_DELIVERED] = "delivered",
                                                      [MESSAGE_READ] = "read",
                                                      [MESSAGE_EXPIRED] = "expired",
                                                      [MESSAGE_DELETED] = "deleted",
                                                      [MESSAGE_FAILED] = "failed"};

    return names[message_status(state)];
}
