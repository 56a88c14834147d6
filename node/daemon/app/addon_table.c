// SPDX-License-Identifier: Apache-2.0
/* addon_table.c - the list of all add-ons, and the only code that links them into the node
 *
 * Their hooks run in this order. Groups are an entry of their own, named "messages", because
 * signalling needs them without the rest. */
#include "node/daemon/app/app.h"

extern const struct addon jobs_addon, messages_addon, groups_addon, mcp_addon, search_addon,
    signalling_addon, consul_addon;

const struct addon *const addon_table[] = {
    &jobs_addon,       /* "jobs", with the proxy: addons/jobs/node/addon/ */
    &groups_addon,     /* "messages": addons/messaging/ */
    &messages_addon,   /* "messages" */
    &mcp_addon,        /* "mcp": addons/mcp/ */
    &search_addon,     /* "search": addons/search/ */
    &signalling_addon, /* "signalling": addons/signalling/ */
    &consul_addon,     /* "consul": addons/consul/ */
    NULL,
};
