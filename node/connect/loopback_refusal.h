// SPDX-License-Identifier: Apache-2.0
/* loopback_refusal.h - refuses registrations at an address that other machines cannot reach */
#pragma once

#include "node/connect/connect.h"
#include "node/registry/peers/registration_body.h"

/* Returns true if the registration may proceed, and otherwise responds with an error. `is_first`
 * is true if the connection has no peer yet. */
bool loopback_refusal_check(const struct connect *, struct http_exchange *,
                            const struct registration_body *, bool is_first);
