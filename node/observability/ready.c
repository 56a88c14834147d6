// SPDX-License-Identifier: Apache-2.0
/* ready.c - GET /ready: whether load balancers may send clients to this node, and if not, why */
#include "node/observability/ready.h"

#include "node/observability/routes.h"
#include "node/registry/api/api_answer.h"

static const struct {
    const char *name, *text;
} words[] = {
    [READY] = {NULL, "this node is ready"},
    [UNREADY_STARTING] = {"starting",
                          "this node is starting: it has not received the whole registry yet"},
    [UNREADY_CUT_OFF] = {"cut-off",
                         "this node is cut off: it receives nothing from the other nodes"},
    [UNREADY_UNHEARD] =
        {"unheard", "this node's packets are not reaching any other node: check that it has the "
                    "same keys, and that UDP works in both directions"},
    [UNREADY_BEHIND] = {"behind",
                        "this node was disconnected, and is catching up with the cluster"},
    [UNREADY_LEAVING] = {"leaving", "this node is leaving the cluster: use another node"},
    [UNREADY_INCOMPATIBLE] = {"incompatible", "the other nodes run an incompatible release: "
                                              "upgrade them to Aurora 1.11.0 first"},
};

const char *unready_name(enum unready why)
{
    return words[why].name;
}

const char *unready_text(enum unready why)
{
    return words[why].text;
}

/* Besides the gossip thread's verdict, checks this thread's view of the cluster, which completes
 * the first sync slightly later. */
enum unready ready_why_not(const struct api *api)
{
    const struct ready_sign *sign = api->options.ready;
    enum unready why = sign != NULL ? atomic_load(&sign->why) : READY;

    if (api->http.is_stopping || api->view.status.leaving)
        return UNREADY_LEAVING;
    if (why == READY && api_was_frozen(api))
        why = UNREADY_BEHIND;
    return why != UNREADY_LEAVING && !view_is_complete(&api->view) ? UNREADY_STARTING : why;
}

void api_ready(struct api *api, const struct api_call *call)
{
    enum unready why = ready_why_not(api);
    struct api_answer answer = {.status = 200};
    struct json_writer json;
    /* For load balancers without a fallback, such as a Kubernetes Service: the last surviving node
     * is cut off too, and later catches up while the others are still starting. */
    bool allows_isolated = query_allows_isolated(&api->query, call->request->query);

    if (allows_isolated && (why == UNREADY_CUT_OFF || why == UNREADY_BEHIND))
        why = READY;
    /* Record that a load balancer is polling this node, so that a shutdown gives it time to notice.
     * `aurora status --wait` sends another query string and does not count. */
    if (api->options.ready != NULL && (call->request->query.len == 0 || allows_isolated))
        atomic_store(&api->options.ready->asked_ms, api->http.now_ms);
    api_json_begin(api, &json);
    writer_put_bool(&json, "ready", why == READY);
    if (why != READY) {
        const struct gossip_outdated *outdated = view_outdated_member(&api->view);
        bool is_cause = outdated != NULL && (why == UNREADY_BEHIND || why == UNREADY_INCOMPATIBLE);
        char text[OUTDATED_TEXT_BYTES];

        answer = (struct api_answer){.status = 503, .retry_after_s = 1};
        writer_put_string(&json, "reason", unready_name(why));
        writer_put_string(&json, "error",
                          is_cause ? mixture_describe_outdated(outdated, true, text)
                                   : unready_text(why));
    }
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, answer);
}
