// SPDX-License-Identifier: Apache-2.0
/* server_record.h - describes an HTTP server to the cluster: in its peer's record, and to its node
 *
 * A record is small, so only the first model names become archetypes. Routing does not depend on
 * those: the node gets all names in the message `work`, and other nodes get a filter of them. */
#pragma once

#include <jansson.h>

#include "addons/jobs/proxy/server_watch.h"
#include "tools/client/command.h"

/* How much of what the server has reported goes into the record. A node may refuse more, because
 * the access token allows only certain archetypes, or because the record gets too large. */
enum record_detail {
    DETAIL_ALL_AND_FILTER = 0, /* the filter has the names that are not archetypes */
    DETAIL_ALL,
    DETAIL_LISTED_NAMES,
    DETAIL_FILTER,
    DETAIL_NO_NAMES,
    DETAIL_NONE
};

/* Returns the registration, which the caller frees, or NULL if the command line is invalid. Sets
 * *left_out to the number of model names that are not among its archetypes. */
char *server_record_text(const struct request *, const char *peer_id, long slots,
                         const struct server_watch *, enum record_detail, size_t *left_out);
/* Adds the server's models to a message `work`. Returns false if there was no room for all. */
bool server_record_put_models(json_t *work, const struct server_watch *);
