// SPDX-License-Identifier: Apache-2.0
/* request_filter.c - decides which requests `aurora serve --http` forwards to its server */
#include "addons/jobs/proxy/request_filter.h"

#include <string.h>
#include <strings.h>

#include "addons/jobs/http/model_paths.h"
#include "tools/client/memory.h"

/* Returns true for /models/NAME. A name such as "org/model" has several segments, of which none may
 * be empty or begin with a dot, so that the path cannot lead elsewhere. */
static bool path_is_one_model(const char *path, size_t len)
{
    static const char start[] = "/models/";
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_-@+";
    if (strncmp(path, start, sizeof start - 1) != 0)
        return false;
    for (const char *at = path + sizeof start - 1;;) {
        size_t segment_len = strspn(at, plain);
        if (segment_len == 0 || at[0] == '.')
            return false;
        at += segment_len;
        if (at == path + len)
            return true;
        if (at[0] != '/' && strncasecmp(at, "%2f", 3) != 0)
            return false;
        at += at[0] == '/' ? 1 : 3;
    }
}

static bool is_inference(const char *method, const char *target)
{
    bool is_versioned = strncmp(target, "/v1/", 4) == 0;
    const char *path = is_versioned ? target + 3 : target;
    size_t len = strcspn(path, "?");
    struct span whole = span_of(target, strcspn(target, "?"));
    if (strcmp(method, "POST") == 0)
        return model_path_is_inference(whole);
    return (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0) &&
           (model_path_is_status(whole) || (is_versioned && path_is_one_model(path, len)));
}

struct forward_refusal request_filter_inference(const struct forward_request *request)
{
    auto_free char *method =
        memory_own(strndup((const char *)request->method.data, request->method.len));
    auto_free char *target =
        memory_own(strndup((const char *)request->target.data, request->target.len));
    if (!forward_is_websocket(request) && is_inference(method, target))
        return (struct forward_refusal){0, NULL};
    return (struct forward_refusal){
        403,
        "this peer forwards only inference requests and the list of "
        "models, because it runs with --inference-only; paths must be exact, such as /v1/models"};
}
