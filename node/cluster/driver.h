// SPDX-License-Identifier: Apache-2.0
/* driver.h - owns struct gossip: passes it the time, datagrams and commands, and forwards its
 * packets and events */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "gossip/gossip.h"
#include "node/cluster/bridge/bridge.h"
#include "node/cluster/udp.h"
#include "node/storage/store.h"
#include "node/system/loop.h"

enum driver_end {
    DRIVER_RUNS = 0,
    DRIVER_LEFT,     /* left the cluster as requested */
    DRIVER_CONFLICT, /* another node is running with our identity */
};

/* Returns the current monotonic and wall-clock time. */
struct gossip_time driver_now(void);

struct driver;
struct statement_file;

/* Takes ownership of the gossip core, whose epoch is `epoch`; everything else must outlive the
 * driver. `store` may be NULL. The driver stops the loop when it ends. */
struct driver *driver_new(struct loop *, struct gossip *, struct udp *, struct bridge *,
                          struct store *);
void driver_free(struct driver *);
/* Takes ownership of the files in which to save deletions and other nodes' records, and of the tags
 * of the saved members. Call this before driver_start. */
void driver_use_files(struct driver *, struct statement_file *deletions,
                      struct statement_file *orphans, struct buffer former_members);
/* Starts watching the sockets, and runs the gossip core's timers for the first time. */
void driver_start(struct driver *);
enum driver_end driver_ended(const struct driver *);
bool driver_is_joined(const struct driver *); /* a seed has answered */
bool driver_is_alone(const struct driver *);  /* no seed has answered within the time limit */
/* Returns true once the first sync with the other members is complete. */
bool driver_is_synced(const struct driver *);

/* Returns true while other members consider this node dead and have not acknowledged its
 * refutation. */
bool driver_is_doubted(const struct driver *);
/* Calls unreached_has_other_key (unreached.h). */
bool driver_hears_other_key(const struct driver *, uint64_t now_ms);

void driver_join(struct driver *, const struct addr *, size_t count);
/* From now on, joins any cluster whose packets arrive while this node is alone. */
void driver_join_senders(struct driver *);
void driver_set_seeds(struct driver *, const struct addr *, size_t count);
void driver_set_network(struct driver *, struct gossip_network);
/* Tells the gossip core that the machine's network has changed, and what to announce now. */
void driver_set_addresses(struct driver *, const struct addr *, size_t count, const char *http_url);
void driver_set_maintenance(struct driver *, const struct machine_maintenance *);
/* Moves a gossip socket to another address. Returns false if it cannot be bound. */
bool driver_rebind(struct driver *, size_t socket, const struct addr *);
/* Calls narrator_watch_access (narrate.h). */
void driver_watch_access(struct driver *);
void driver_set_keyring(struct driver *, const struct seal_keyring *);
/* Registers a peer on behalf of the node itself. The reply is discarded. */
void driver_register(struct driver *, const struct gossip_registration *);
/* Sets a function that is called with the record of each new or changed peer, or NULL for none. It
 * must not call the driver. */
void driver_on_record(struct driver *, void (*hear)(void *context, const struct blob *record),
                      void *context);
/* Sets a function that is offered each datagram. If it returns true, the
 * core does not get the datagram. */
typedef bool driver_filter(void *context, struct gossip *, struct gossip_time now, struct udp *,
                           const struct udp_packet *);
void driver_set_filter(struct driver *, driver_filter *, void *context);
/* Returns true if this node knows the peer. Sets *is_ours if this node holds the peer's lease. */
bool driver_has_peer(const struct driver *, struct span peer_id, bool *is_ours);
/* Returns the core, for reading only. */
const struct gossip *driver_core(const struct driver *);
/* Makes the gossip core forget a dead member. Returns false if the member is still alive. */
bool driver_forget(struct driver *, uint64_t tag, uint64_t epoch);
void driver_leave(struct driver *);
void driver_status(struct driver *, struct gossip_status *);
