// SPDX-License-Identifier: Apache-2.0
/* stats.h - the core's counters, and reasons for dropping packets */
#pragma once

#include <stdint.h>

/* Reasons for dropping a packet or one of its messages. gossip_stats.drops counts each. */
enum gossip_drop {
    DROP_NONE = 0,
    DROP_TOO_LONG,
    DROP_TOO_SHORT,
    DROP_VERSION,     /* unsupported version of the encryption format */
    DROP_UNKNOWN_KEY, /* encrypted with an unknown key, or for another cluster */
    DROP_FORGED,      /* authentication failed */
    DROP_MALFORMED,
    DROP_NOT_FOR_US, /* addressed to another node */
    DROP_OWN,        /* the sender claims to be this node */
    /* The packet counter was already seen or is too old, or the sender's epoch has ended. */
    DROP_REPLAYED,
    DROP_UNKNOWN_SENDER,
    DROP_BAD_SIGNATURE, /* a statement with a wrong signature */
    DROP_UNKNOWN_TYPE,  /* a message type that only newer protocol versions have */
    DROP_STALE,         /* a statement that is older than the one we have */
    DROP_LIMIT,         /* a table is full */
    DROP_CONFLICT,      /* two nodes with different keys have the same tag or name */
    DROP_UNSOLICITED,   /* an answer that we did not ask for */
    DROP_CLUSTER_FULL,  /* a JOIN for which the member table has no room */
    DROP_JOIN_REFUSED,  /* the response to such a JOIN of ours */
    DROP_REASONS
};
const char *gossip_drop_name(enum gossip_drop);

/* Counters since this node started. */
struct gossip_stats {
    uint64_t packets_in, bytes_in, packets_out, bytes_out;
    uint64_t own_packets_in; /* sent by this node or a clone of it */
    uint64_t drops[DROP_REASONS];
    uint64_t signatures_verified, signatures_made;
    uint64_t probes_sent, probes_answered, probes_failed, indirect_probes_sent, nacks_in;
    uint64_t accusations_made, refutations_made, deaths_declared;
    /* Number of log batches received through the broadcast tree or a pull, and how many of them
     * were duplicates. */
    uint64_t spread_payloads_in, spread_payloads_duplicate;
    uint64_t spread_sent, spread_resent, announced, missing_pulled;
    uint64_t spread_made;  /* broadcasts that started on this node */
    uint64_t batches_made; /* batches of new operations that this node has broadcast */
    uint64_t batches_new;  /* received batches with operations that this node did not have */
    /* Bytes sent for probes and for bulk pulls. Both are included in bytes_out. */
    uint64_t bytes_out_probes, bytes_out_bulk;
    uint64_t bytes_out_letters; /* bytes sent for letters, included in bytes_out */
    uint64_t bytes_out_relayed; /* bytes sent with priority RELAY, included in bytes_out */
    uint64_t compares, pulls, pull_bytes_in, sweeps, repairs;
    uint64_t outbox_dropped, events_held, forwards, adoptions;
    uint64_t letters_sent, letters_bytes; /* letters sent by clients of this node, and their size */
    /* Letters sent by clients of this node, by outcome. */
    uint64_t letters_delivered, letters_absent;
    uint64_t letters_unknown, letters_lost, letters_refused;
    uint64_t letters_taken;   /* letters delivered to peers that are connected to this node */
    uint64_t packets_relayed; /* packets forwarded between other members (relay.h) */
    uint64_t parts_sent;      /* parts of messages sent in streams, including resent parts */
    uint64_t published;       /* group messages sent by clients of this node */
    /* Group messages for members on this node: number received, and number lost. */
    uint64_t published_here, published_missed;
};
