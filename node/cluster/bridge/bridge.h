// SPDX-License-Identifier: Apache-2.0
/* bridge.h - queues between the gossip thread and the HTTP threads
 *
 *     HTTP threads -- gossip_command --> gossip thread     bounded; full: the client gets a 503
 *     HTTP threads <-- gossip_event ---- gossip thread     bounded; full: events wait in the core
 *
 * Apart from these queues, the threads only share counters (counters.h), the data in http_team.h,
 * the secret for TURN servers (turn_secret.h), and statements signed by nodes, such as the
 * records of peers, which are immutable and reference-counted.
 *
 * Each HTTP thread has its own end of the bridge, with a queue of events. All threads get every
 * event, and share a single copy of it. The exception is the reply to a command, which only goes to
 * the thread that sent the command. By the time the reply is queued, the events caused by the
 * command are already in all queues. So clients always see their own changes, even on another
 * thread, since each thread processes its events before it reads a request.
 *
 * Events are never dropped. When a queue is more than half full, the core stops requesting data
 * from other nodes (gossip_hold_pulls). When a queue is full, further events wait in the core.
 *
 * A GOSSIP_EVENT_LETTER is a message to one peer. After all HTTP threads have seen it, it returns
 * to the gossip thread, so that the core learns whether one of them has found the receiver. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/gossip.h"
#include "node/cluster/bridge/limits.h"
#include "node/system/loop.h"

/* Number of low bits that contain a request's number. The higher bits identify the HTTP thread that
 * sent the request. */
#define BRIDGE_REQUEST_BITS 56

struct bridge;
struct bridge_end;

/* Copies a command and everything it points to into a single block of memory for
 * bridge_send_command. The caller owns the result until it is sent. Call this only on the HTTP
 * thread that owns this end. */
struct gossip_command *bridge_command_new(struct bridge_end *, const struct gossip_command *);
/* Frees a command that was not sent. NULL is allowed. Any thread may call this, as long as the
 * bridge exists. */
void bridge_command_free(struct gossip_command *);
/* Returns the size of the message in this command, or 0 if it contains none. */
size_t bridge_command_text_bytes(const struct gossip_command *);

/* Creates a bridge with one end for each HTTP thread. */
struct bridge *bridge_new(size_t ends);
/* Frees the bridge and everything that is still queued. Call this after all threads have ended. */
void bridge_free(struct bridge *);
/* Returns the end for the HTTP thread with this number. The bridge owns it. */
struct bridge_end *bridge_end_of(struct bridge *, size_t number);

/* --- For HTTP threads --- */

/* Connects an HTTP thread to its end of the bridge. `on_events` is then called on the thread's loop
 * when events have arrived. Call this once, on that thread. */
void bridge_attach_http(struct bridge_end *, struct loop *, void (*on_events)(void *context),
                        void *context);
/* Queues the command and takes ownership of it. Returns false if the queue is full or the gossip
 * thread has ended. In that case the command is freed and no reply will come, so answer with 503
 * and Retry-After. */
bool bridge_send_command(struct bridge_end *, struct gossip_command *);
/* Returns the approximate number of commands in the gossip thread's queue, from all HTTP
 * threads. */
size_t bridge_command_count(const struct bridge_end *);
/* Wakes the gossip thread. Call this after a batch of commands, since waking the thread for each
 * command would cost a system call per request, and a context switch if both threads share a core.
 * If the thread is asleep and there is little to do, the caller does its work instead
 * (sleeper.h). */
void bridge_flush_commands(struct bridge_end *);
/* Returns the next event, or NULL. Pass it to bridge_event_done afterwards. You may keep references
 * to its content. If you stop before the queue is empty, call bridge_events_again. */
const struct gossip_event *bridge_next_event(struct bridge_end *);
void bridge_event_done(const struct gossip_event *);
/* Keeps the event until a further call of bridge_event_done. A GOSSIP_EVENT_LETTER is not answered
 * before then. */
void bridge_event_retain(const struct gossip_event *);
/* Reports that the receiver of a GOSSIP_EVENT_LETTER is connected to this thread and has received
 * the message. Call this before bridge_event_done. */
void bridge_take_letter(const struct gossip_event *);
/* Makes the letter fail at once if no thread takes it, instead of being offered again. */
void bridge_refuse_letter(const struct gossip_event *);
/* Hands a letter back to the node that sent it. The event must have `may_return`. */
void bridge_return_letter(const struct gossip_event *);
/* Returns the approximate number of events in this thread's queue. */
size_t bridge_event_count(const struct bridge_end *);
/* Makes the loop call `on_events` again in its next iteration. */
void bridge_events_again(struct bridge_end *);
/* Stops waking this HTTP thread for events. Call this on that thread, before its loop ends. */
void bridge_detach_http(struct bridge_end *);

/* --- For the gossip thread --- */

/* Connects the gossip thread. `on_commands` is then called on its loop when there are commands, or
 * results for bridge_next_answer. It is also called when there is room for events again, after
 * bridge_has_room or bridge_is_pressed has reported a lack of room. Call this once. */
void bridge_attach_gossip(struct bridge *, struct loop *, void (*on_commands)(void *context),
                          void *context);
/* Returns the next command, or NULL. The caller owns it. */
struct gossip_command *bridge_next_command(struct bridge *);
/* Returns the result of a GOSSIP_EVENT_LETTER that all HTTP threads have seen, to be passed to
 * gossip_letter_answer. Returns false if there is none. When a new one arrives, on_commands is
 * called. */
bool bridge_next_answer(struct bridge *, uint64_t *number, bool *is_taken);
/* Returns true if every queue has room for another event. */
bool bridge_has_room(struct bridge *);
/* Queues an event and takes ownership of its content. A reply goes only to the HTTP thread that
 * sent the command. All other events go to all threads. Call bridge_has_room first. */
void bridge_push_event(struct bridge *, const struct gossip_event *);
/* Wakes the HTTP threads that have received events. Call this after a batch of events. If a thread
 * is asleep and there is little to do, the caller does its work instead. */
void bridge_flush_events(struct bridge *);
/* Returns true if a queue is more than half full. The core must then stop requesting data from
 * other nodes until on_commands is called and this returns false. */
bool bridge_is_pressed(struct bridge *);
void bridge_detach_gossip(struct bridge *);
