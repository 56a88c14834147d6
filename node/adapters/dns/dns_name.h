// SPDX-License-Identifier: Apache-2.0
/* dns_name.h - parses names in the server's domain
 *
 *   printer.aurora.                peers of an archetype
 *   _printer._tcp.aurora.          the same
 *   printer.eu.zone.aurora.        the same, limited to one zone
 *   _printer._tcp.eu.zone.aurora.  the same
 *   printer.80.reputation.aurora.  the same, limited to peers with a reputation of 0.8 or more
 *   printer.nearest.aurora.        the same, limited to this node's zone if that has any
 *   _printer._tcp.nearest.aurora.  the same
 *   color.printer.aurora.          the same, limited to peers that also have the archetype "color"
 *   _printer._color.aurora.        the same
 *   agent-7.peer.aurora.           one peer
 *   one.node.aurora.               one node
 *   meqge.id.peer.aurora.          the peer "a b"; base32 can express any id
 *
 * Several labels form one name with dots: db.main.aurora. is the archetype "db.main". A label that
 * begins with "xn--" is decoded, and other bytes are used as they are. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "node/adapters/dns/limits.h"
#include "node/cluster/view/canonical_name.h"

enum dns_kind {
    DNS_OUTSIDE = 0, /* not in the server's domain */
    DNS_NOTHING,     /* in the server's domain, but no such name can exist */
    DNS_APEX,        /* the domain itself */
    DNS_BRANCH,      /* has no records itself, only subdomains */
    DNS_ZONE,        /* a zone, which has only subdomains; exists only if a node is in it */
    DNS_ARCHETYPE,
    DNS_PEER,
    DNS_NODE,
};

struct dns_name {
    enum dns_kind kind;
    struct span text;   /* archetype, peer id or node name; stored in `room` */
    struct span zone;   /* empty if the name is not limited to a zone; stored in `room` */
    unsigned min_score; /* minimum reputation_score, or 0 for any */
    bool is_encoded;    /* the name is "id.peer" or below it, where peers have names in base32 */
    bool is_nearest;    /* the name is limited to the nearest peers */
    size_t room_len;
    /* large, because a label can become longer when "xn--" is decoded */
    uint8_t room[4 * DNS_NAME_MAX_BYTES];
    /* Canonical forms of `text` and `zone`, set by dns_name_map. Empty if the name is too long to
     * exist. */
    struct span canonical, canonical_zone;
    struct span second; /* canonical form of another archetype that peers must have, or empty */
    uint8_t canonical_room[2][CANONICAL_NAME_MAX_BYTES];
};

/* A domain name in DNS wire format. */
struct dns_domain {
    size_t len;
    uint8_t wire[DNS_DOMAIN_MAX_BYTES + 2];
};

/* Parses a domain such as "aurora" or "aurora.example.net.". Returns false if it is too long or not
 * a valid host name. */
bool dns_domain_read(const char *text, struct dns_domain *);

/* Parses the name `asked`, which is in uncompressed DNS wire format. */
void dns_name_read(struct dns_name *, struct span asked, const struct dns_domain *);
/* Sets the canonical forms, which are the keys of the view's index. */
void dns_name_map(struct dns_name *);
/* Reinterprets the archetype "web.nearest" as the nearest peers of "web", and maps the name again.
 * Returns false, and changes nothing, for any other name. */
bool dns_name_take_nearest(struct dns_name *);
/* Reinterprets the archetype "primary.db" or "_db._primary" as the peers of "db" that also have
 * "primary". Splits `whole`, the original canonical form, at the next dot from *at, and advances
 * *at. Returns false, and changes nothing, if there is no further dot. */
bool dns_name_take_second(struct dns_name *, struct span whole, size_t *at);

/* Writes a peer's DNS name in wire format. */
void dns_name_of_peer(struct span peer_id, const struct dns_domain *,
                      uint8_t out[DNS_NAME_MAX_BYTES], size_t *len);
/* Writes a peer's name in base32, which every peer has, in wire format. */
void dns_name_of_encoded(struct span peer_id, const struct dns_domain *,
                         uint8_t out[DNS_NAME_MAX_BYTES], size_t *len);
/* Writes a node's DNS name in wire format. If the node's own name is not a valid host name, leaves
 * it out, which gives a name such as "node.aurora.". */
void dns_name_of_node(struct span node_name, const struct dns_domain *,
                      uint8_t out[DNS_NAME_MAX_BYTES], size_t *len);
/* Converts a host name to DNS wire format. Returns false if it is invalid. */
bool dns_name_of_host(struct span host, uint8_t out[DNS_NAME_MAX_BYTES], size_t *len);
