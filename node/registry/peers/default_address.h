// SPDX-License-Identifier: Apache-2.0
/* default_address.h - chooses the address of a peer that registers over loopback without one */
#pragma once

#include "node/cluster/view/view.h"
#include "node/registry/peers/registration_body.h"

/* In a cluster of several machines, replaces the default loopback address with this machine's,
 * unless the service listens only on loopback. Sets `address_doubt` if other machines may be unable
 * to connect. The health check still targets loopback, so no other node takes it over. */
void default_address_choose(const struct view *, struct registration_body *);
