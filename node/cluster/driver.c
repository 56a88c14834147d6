// SPDX-License-Identifier: Apache-2.0
/* driver.c - owns struct gossip and connects it to the sockets and the other threads */
#include "node/cluster/driver.h"

#include <assert.h>

#include "base/mem.h"
#include "node/cluster/accused.h"
#include "node/cluster/limits.h"
#include "node/cluster/narrate.h"
#include "node/cluster/saver.h"
#include "node/cluster/unreached.h"
#include "node/cluster/verifier.h"
#include "node/cluster/view_pacer.h"
#include "node/storage/statement_file.h"
#include "node/system/clock.h"
#include "node/system/fresh_random.h"
#include "node/system/huge_pages.h"
#include "node/system/log.h"
#include "node/system/symptoms.h"

/* Limits per iteration of the event loop, so that a flood of datagrams or commands cannot delay a
 * probe. Datagrams are limited by time, not by number, because verifying their signatures makes
 * some a hundred times as expensive as others. */
#define RECEIVE_US 2000
/* While a burst of datagrams arrives, hold back answers for up to this long, so that one packet can
 * acknowledge several of them. */
#define ANSWER_US      200
#define COMMANDS_BATCH 128
#define VERDICTS_BATCH 64

struct driver_socket {
    struct driver *driver;
    size_t number;
    struct loop_fd watcher;
};

struct driver {
    struct loop *loop;
    struct gossip *gossip;
    struct udp *udp;
    struct bridge *bridge;
    struct saver saver;
    struct narrator *narrator;
    struct accused accused;
    struct unreached unreached;
    struct verifier *verifier;
    struct driver_socket sockets[NODE_ADDRESSES_MAX];
    struct loop_timer timer; /* fires at the gossip core's next deadline */
    struct loop_timer leaving;
    struct view_pacer pacer;
    /* wakes the loop to continue with commands that did not fit into one iteration */
    struct loop_wake again;
    uint64_t armed_ms;
    /* called with the record of each new or changed peer (driver_on_record) */
    void (*hear)(void *context, const struct blob *record);
    void *hear_context;
    driver_filter *filter;
    void *filter_context;
    bool is_joined, is_alone, is_synced, is_held, is_large, joins_senders;
    enum driver_end end;
};

struct gossip_time driver_now(void)
{
    uint64_t wall_us = clock_wall_us();

    return (struct gossip_time){clock_mono_ms(), wall_us / 1000, (uint32_t)(wall_us % 1000)};
}

/* --- Output of the gossip core --- */

static void end_with(struct driver *driver, enum driver_end end)
{
    if (driver->end == DRIVER_RUNS)
        driver->end = end;
    loop_stop(driver->loop);
}

static void follow_size(struct driver *driver, const struct gossip_status *status)
{
    if (driver->is_large || status->records_held < HUGE_PAGES_FROM_PEERS)
        return;
    driver->is_large = true;
    huge_pages_start();
}

/* Stops the driver if the node has left the cluster, or if another node is running with the same
 * identity. */
static void act_on(struct driver *driver, const struct gossip_event *event)
{
    switch (event->kind) {
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
        if (driver->hear != NULL)
            driver->hear(driver->hear_context, event->peer.record);
        break;
    case GOSSIP_EVENT_STATUS:
        driver->is_synced = event->status->synced;
        follow_size(driver, event->status);
        break;
    case GOSSIP_EVENT_ALONE: driver->is_alone = true; break;
    case GOSSIP_EVENT_JOINED: driver->is_joined = true; break;
    case GOSSIP_EVENT_LEFT: end_with(driver, DRIVER_LEFT); break;
    case GOSSIP_EVENT_CONFLICT:
        if (event->conflict.what != CONFLICT_NAME)
            end_with(driver, DRIVER_CONFLICT);
        break;
    default: break;
    }
}

static void drain_checks(struct driver *driver, struct gossip_time now)
{
    struct gossip_check *check;

    while ((check = gossip_next_check(driver->gossip)) != NULL) {
        if (!gossip_check_is_quick(check)) {
            verifier_submit(driver->verifier, check);
            continue;
        }
        gossip_check_run(check);
        gossip_checked(driver->gossip, now, check);
    }
}

static void drain_packets(struct driver *driver, struct gossip_time now)
{
    uint8_t random[GOSSIP_STIR_BYTES];

    if (!gossip_has_packets(driver->gossip))
        return;
    /* mix in fresh randomness: a cloned machine starts with the same random state as the
     * original */
    fresh_random(random, sizeof random);
    gossip_stir(driver->gossip, random);
    for (;;) {
        struct udp_packet *packet = udp_slot(driver->udp);

        if (!gossip_next_packet(driver->gossip, now, &packet->addr, packet->bytes, &packet->len))
            break;
        udp_queue(driver->udp);
    }
    udp_flush(driver->udp);
}

/* Forwards the gossip core's events to the other threads until a queue is full. The remaining
 * events stay in the core until the bridge wakes this thread. */
static void drain_events(struct driver *driver)
{
    struct gossip_event event;

    /* Each batch of member events wakes four threads and syncs two files, however small it is. */
    bool may_wait = gossip_events_may_wait(driver->gossip);
    while (!may_wait && bridge_has_room(driver->bridge) &&
           gossip_next_event(driver->gossip, &event)) {
        if (accused_is_told(&driver->accused, &event))
            continue; /* a repeated accusation; such events hold no memory to release */
        view_pacer_count(&driver->pacer, &event, driver->saver.self);
        narrate_event(driver->narrator, &event);
        saver_on_event(&driver->saver, &event);
        unreached_on_event(&driver->unreached, &event);
        act_on(driver, &event);
        if (event.kind == GOSSIP_EVENT_DELETION || event.kind == GOSSIP_EVENT_ORPHAN ||
            event.kind == GOSSIP_EVENT_BARRIER)
            gossip_event_release(&event); /* the views have no use for these */
        else
            bridge_push_event(driver->bridge, &event);
    }
    view_pacer_flush(&driver->pacer);
    saver_write_ends(&driver->saver);
    bool is_pressed = bridge_is_pressed(driver->bridge);
    if (is_pressed != driver->is_held)
        gossip_hold_pulls(driver->gossip, is_pressed);
    driver->is_held = is_pressed;
}

static void driver_arm(struct driver *driver)
{
    uint64_t deadline_ms = gossip_deadline_ms(driver->gossip), now_ms;

    if (deadline_ms == driver->armed_ms && loop_timer_is_running(&driver->timer))
        return;
    driver->armed_ms = deadline_ms;
    now_ms = clock_mono_ms();
    if (deadline_ms == UINT64_MAX)
        loop_timer_stop(&driver->timer);
    else
        loop_timer_start(&driver->timer, deadline_ms > now_ms ? deadline_ms - now_ms : 0);
}

static void driver_drain(struct driver *driver, struct gossip_time now)
{
    drain_checks(driver, now);
    /* Send events before packets, so that other threads can work while this one encrypts the
     * packets. */
    drain_events(driver);
    drain_packets(driver, driver_now());
    driver_arm(driver);
}

/* --- Input to the gossip core --- */

static void receive_batch(struct driver *driver, size_t count, struct gossip_time now)
{
    for (size_t i = 0; i < count; i++) {
        const struct udp_packet *packet = &driver->udp->in[i];

        if (driver->filter != NULL &&
            driver->filter(driver->filter_context, driver->gossip, now, driver->udp, packet))
            continue;
        enum gossip_drop reason =
            gossip_receive(driver->gossip, now, &packet->addr, packet->bytes, packet->len);

        if (reason == DROP_NOT_FOR_US && driver->joins_senders)
            gossip_join_sender(driver->gossip, &packet->addr);
        symptoms_note_down_sender(gossip_down_sender(driver->gossip), now.mono_ms);
        if (reason == DROP_UNKNOWN_KEY)
            symptoms_note_unknown_key(&packet->addr, now.mono_ms);
        if (reason != DROP_NONE) {
            narrate_drop(driver->narrator, reason, &packet->addr, now.mono_ms);
        } else {
            statement_file_confirm_keys(driver->saver.deletions);
            statement_file_confirm_keys(driver->saver.orphans);
        }
    }
}

/* Tells the gossip core which of its packets were rejected because no process is listening at the
 * destination. */
static void receive_refused(struct driver *driver, struct gossip_time now)
{
    for (; driver->udp->refused_count > 0; driver->udp->refused_count--) {
        const struct udp_packet *packet = &driver->udp->refused[driver->udp->refused_count - 1];

        gossip_refused(driver->gossip, now, &packet->addr, packet->bytes, packet->len);
    }
}

static void driver_receive(struct driver *driver, size_t socket)
{
    bool is_empty = false, is_late = false;
    uint64_t begun_us = clock_mono_us(), drained_us = begun_us;

    while (!is_empty && !is_late) {
        size_t count = udp_receive(driver->udp, socket, &is_empty);
        struct gossip_time now = driver_now();

        receive_batch(driver, count, now);
        receive_refused(driver, now);
        uint64_t now_us = clock_mono_us();
        is_late = now_us - begun_us >= RECEIVE_US;
        if (!is_empty && !is_late && now_us - drained_us < ANSWER_US)
            continue;
        driver_drain(driver, now);
        drained_us = now_us;
    }
    if (udp_has_received(driver->udp))
        loop_wake_send(&driver->again);
}

static void driver_on_readable(void *context, unsigned ready)
{
    struct driver_socket *socket = context;

    (void)ready;
    driver_receive(socket->driver, socket->number);
}

/* Runs the gossip core's timers, but reads all sockets first. If this thread has waited for a CPU,
 * some answers may have arrived in time and still be unread; without this, they would count as
 * late. */
static void on_deadline(void *context)
{
    struct driver *driver = context;

    for (size_t i = 0; i < driver->udp->count; i++)
        driver_receive(driver, i);
    struct gossip_time now = driver_now();
    driver->armed_ms = 0;
    saver_announce_health(&driver->saver, driver->gossip, now);
    gossip_tick(driver->gossip, now);
    driver_drain(driver, now);
}

static void on_verdicts(void *context)
{
    struct driver *driver = context;
    struct gossip_time now = driver_now();
    struct gossip_check *check;
    int count = 0;

    while (count < VERDICTS_BATCH && (check = verifier_next(driver->verifier)) != NULL) {
        gossip_checked(driver->gossip, now, check);
        count++;
    }
    if (count == VERDICTS_BATCH)
        verifier_wake(driver->verifier);
    driver_drain(driver, now);
}

static void run_commands(struct driver *driver, struct gossip_command **commands, size_t count,
                         struct gossip_time now)
{
    gossip_command(driver->gossip, now, commands, count);
    for (size_t i = 0; i < count; i++)
        bridge_command_free(commands[i]);
}

/* Tells the gossip core which messages between peers (letters) have been accepted by their
 * receivers. Returns true if there may be more to tell in the next loop iteration. */
static bool run_answers(struct driver *driver, struct gossip_time now)
{
    uint64_t number;
    bool is_taken;
    size_t count = 0;

    for (; count < COMMANDS_BATCH && bridge_next_answer(driver->bridge, &number, &is_taken);
         count++)
        gossip_letter_answer(driver->gossip, now, number, is_taken);
    return count == COMMANDS_BATCH;
}

/* Passes commands to the gossip core. Consecutive registrations go in one call, so that the core
 * can sign and send them together. */
static void on_commands(void *context)
{
    struct driver *driver = context;
    struct gossip_time now = driver_now();
    struct gossip_command *together[COMMANDS_BATCH], *command;
    size_t count = 0, waiting = 0;

    for (; count < COMMANDS_BATCH && (command = bridge_next_command(driver->bridge)); count++) {
        together[waiting++] = command;
        if (command->kind != GOSSIP_REGISTER) {
            run_commands(driver, together, waiting, now);
            waiting = 0;
        }
    }
    run_commands(driver, together, waiting, now);
    if (run_answers(driver, now) || count == COMMANDS_BATCH)
        loop_wake_send(&driver->again);
    driver_drain(driver, now);
}

/* Continues with the datagrams and commands that were left over when the last loop iteration
 * reached its limits. */
static void on_again(void *context)
{
    struct driver *driver = context;

    if (udp_has_received(driver->udp))
        driver_receive(driver, 0);
    on_commands(driver);
}

static void on_saved(void *driver)
{
    driver_drain(driver, driver_now());
}

/* --- Lifecycle --- */

static void on_leaving_takes_too_long(void *context)
{
    struct driver *driver = context;

    log_say(LOG_LEVEL_WARNING, "leave.hasty", "leaving the cluster timed out; stopping anyway");
    end_with(driver, DRIVER_LEFT);
}

struct driver *driver_new(struct loop *loop, struct gossip *gossip, struct udp *udp,
                          struct bridge *bridge, struct store *store)
{
    struct driver *driver = mem_alloc(sizeof *driver);

    assert(gossip != NULL && udp->count > 0);
    driver->loop = loop;
    driver->gossip = gossip;
    driver->udp = udp;
    driver->bridge = bridge;
    saver_init(&driver->saver, loop, gossip, store, on_saved, driver);
    driver->narrator = narrator_new(driver->saver.self);
    driver->verifier = verifier_new(loop, on_verdicts, driver);
    loop_timer_init(&driver->timer, loop, on_deadline, driver);
    loop_timer_init(&driver->leaving, loop, on_leaving_takes_too_long, driver);
    view_pacer_init(&driver->pacer, loop, bridge);
    loop_wake_init(&driver->again, loop, on_again, driver);
    bridge_attach_gossip(bridge, loop, on_commands, driver);
    for (size_t i = 0; i < udp->count; i++) {
        driver->sockets[i].driver = driver;
        driver->sockets[i].number = i;
        loop_fd_init(&driver->sockets[i].watcher, loop, udp->fds[i], driver_on_readable,
                     &driver->sockets[i]);
    }
    return driver;
}

void driver_use_files(struct driver *driver, struct statement_file *deletions,
                      struct statement_file *orphans, struct buffer former_members)
{
    saver_use_files(&driver->saver, deletions, orphans, former_members);
}

void driver_start(struct driver *driver)
{
    for (size_t i = 0; i < driver->udp->count; i++)
        loop_fd_watch(&driver->sockets[i].watcher, LOOP_READ);
    on_deadline(driver);
}

void driver_free(struct driver *driver)
{
    if (driver == NULL)
        return;
    for (size_t i = 0; i < driver->udp->count; i++)
        loop_fd_stop(&driver->sockets[i].watcher);
    loop_timer_stop(&driver->timer);
    loop_timer_stop(&driver->leaving);
    loop_timer_stop(&driver->pacer.timer);
    loop_wake_stop(&driver->again);
    bridge_detach_gossip(driver->bridge);
    verifier_free(driver->verifier);
    saver_free(&driver->saver);
    gossip_free(driver->gossip);
    narrator_free(driver->narrator);
    accused_free(&driver->accused);
    unreached_free(&driver->unreached);
    mem_free(driver);
}

enum driver_end driver_ended(const struct driver *driver)
{
    return driver->end;
}

bool driver_is_joined(const struct driver *driver)
{
    return driver->is_joined;
}

bool driver_is_alone(const struct driver *driver)
{
    return driver->is_alone && !driver->is_joined && gossip_is_joining(driver->gossip);
}

bool driver_is_synced(const struct driver *driver)
{
    return driver->is_synced;
}

bool driver_is_doubted(const struct driver *driver)
{
    struct gossip_queues queues;

    gossip_queues_now(driver->gossip, &queues);
    return queues.refutations > 0;
}

bool driver_hears_other_key(const struct driver *driver, uint64_t now_ms)
{
    return unreached_has_other_key(&driver->unreached, now_ms);
}

void driver_join(struct driver *driver, const struct addr *addrs, size_t count)
{
    gossip_join(driver->gossip, driver_now(), addrs, count);
    driver_drain(driver, driver_now());
}

void driver_join_senders(struct driver *driver)
{
    driver->joins_senders = true;
}

void driver_set_seeds(struct driver *driver, const struct addr *addrs, size_t count)
{
    gossip_set_seeds(driver->gossip, addrs, count);
    driver_drain(driver, driver_now());
}

void driver_set_network(struct driver *driver, struct gossip_network network)
{
    if (gossip_set_network(driver->gossip, driver_now(), network))
        driver_drain(driver, driver_now());
}

void driver_set_addresses(struct driver *driver, const struct addr *addrs, size_t count,
                          const char *http_url)
{
    struct gossip_time now = driver_now();

    gossip_set_addresses(driver->gossip, now, addrs, count, http_url);
    driver_drain(driver, now);
}

void driver_set_maintenance(struct driver *driver, const struct machine_maintenance *maintenance)
{
    gossip_set_maintenance(driver->gossip, driver_now(), maintenance);
    driver_drain(driver, driver_now());
}

bool driver_rebind(struct driver *driver, size_t socket, const struct addr *addr)
{
    struct driver_socket *watched = &driver->sockets[socket];

    loop_fd_stop(&watched->watcher);
    bool is_bound = udp_rebind(driver->udp, socket, addr);
    loop_fd_init(&watched->watcher, driver->loop, driver->udp->fds[socket], driver_on_readable,
                 watched);
    loop_fd_watch(&watched->watcher, LOOP_READ);
    return is_bound;
}

void driver_watch_access(struct driver *driver)
{
    narrator_watch_access(driver->narrator);
}

void driver_set_keyring(struct driver *driver, const struct seal_keyring *ring)
{
    if (!gossip_set_keyring(driver->gossip, ring))
        log_say(LOG_LEVEL_WARNING, "keys.replaced",
                "all keys are new; give them to the other members, or restart this node to move it "
                "to another cluster",
                log_number("keys", ring->count));
    statement_file_set_keys(driver->saver.deletions, ring);
    statement_file_set_keys(driver->saver.orphans, ring);
}

/* Leaves the request number at 0, which no client request uses, so the reply is discarded. */
void driver_register(struct driver *driver, const struct gossip_registration *registration)
{
    struct gossip_time now = driver_now();
    struct gossip_command command = {.kind = GOSSIP_REGISTER, .registration = registration};

    gossip_command(driver->gossip, now, &(struct gossip_command *){&command}, 1);
    driver_drain(driver, now);
}

void driver_on_record(struct driver *driver, void (*hear)(void *context, const struct blob *record),
                      void *context)
{
    driver->hear = hear;
    driver->hear_context = context;
}

void driver_set_filter(struct driver *driver, driver_filter *filter, void *context)
{
    driver->filter = filter;
    driver->filter_context = context;
}

bool driver_has_peer(const struct driver *driver, struct span peer_id, bool *is_ours)
{
    struct gossip_peer_info info;

    if (!gossip_peer_find(driver->gossip, peer_id, &info) || !info.visible)
        return false;
    *is_ours = info.home == driver->saver.self;
    return true;
}

const struct gossip *driver_core(const struct driver *driver)
{
    return driver->gossip;
}

bool driver_forget(struct driver *driver, uint64_t tag, uint64_t epoch)
{
    struct gossip_time now = driver_now();
    bool is_forgotten = gossip_forget(driver->gossip, now, tag, epoch);

    driver_drain(driver, now);
    return is_forgotten;
}

void driver_leave(struct driver *driver)
{
    struct gossip_time now = driver_now();

    loop_timer_start(&driver->leaving, LEAVE_MS);
    gossip_leave(driver->gossip, now);
    driver_drain(driver, now);
}

void driver_status(struct driver *driver, struct gossip_status *status)
{
    gossip_status_now(driver->gossip, status);
    status->peers_visible = narrator_peer_count(driver->narrator, status);
}
