// SPDX-License-Identifier: Apache-2.0
/* peer_server.c - what a record says about the HTTP server behind a worker */
#include "node/cluster/view/peer_server.h"

#include "base/json_scan.h"

enum peer_server peer_server_of(const struct record *record)
{
    const struct span yes = span_of_text("true");

    if (!span_equal(json_scan_member(record->peer.metadata, "http"), yes))
        return PEER_SERVER_NONE;
    struct span has_models = json_scan_member(record->peer.metadata, "model_server");
    return span_equal(has_models, yes)                     ? PEER_SERVER_MODELS
           : span_equal(has_models, span_of_text("false")) ? PEER_SERVER_OTHER
                                                           : PEER_SERVER_UNKNOWN;
}
