// SPDX-License-Identifier: Apache-2.0
/* service_loopback.h - finds the instances that do not count because of their loopback address */
#pragma once

#include "node/cluster/view/view.h"

/* Returns how many of the service's healthy and unknown peers do not count as instances. */
uint32_t service_loopback_uncounted(const struct view *, struct span name);
/* Returns how many of the service's healthy and unknown peers count as instances. */
uint32_t service_loopback_counted(const struct view *, struct span name);
/* Returns the row as this machine's clients find it. A service whose working peers are all at other
 * machines' loopback addresses is absent instead of up, because lookups return none of them. */
struct service_row service_loopback_adjust(const struct view *, struct service_row);
