// SPDX-License-Identifier: Apache-2.0
/* dns_below.h - checks whether a DNS name has subdomains
 *
 * For example, "main.aurora." has no records itself. But if there is an archetype "db.main", the
 * server must not answer that "main.aurora." does not exist, because resolvers that ask label by
 * label would then stop (RFC 8020). */
#pragma once

#include <stdbool.h>

#include "node/adapters/dns/dns_peers.h"
#include "node/cluster/view/view.h"

/* Returns true if this name has subdomains. */
bool dns_has_below(const struct view *, const struct dns_name *);
/* Returns true if `asked`, in wire format, is the end of a peer's name in base32. A long id takes
 * several labels. */
bool dns_has_encoded_below(const struct view *, struct span asked, const struct dns_domain *);
/* Returns true for "2.web" if a peer of "web" has a tag such as "v1.2". Call this after
 * dns_name_take_second. */
bool dns_has_tag_below(struct dns_peers *, struct dns_name *, uint64_t now_ms);
