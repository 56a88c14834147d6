// SPDX-License-Identifier: Apache-2.0
/* trouble.c - describes connection problems between this node and the cluster, with advice */
#include "node/observability/trouble.h"

#include <stdatomic.h>

#include "node/observability/ready.h"
#include "node/registry/api/api.h"
#include "node/system/log.h"

static const struct {
    enum log_level level;
    const char *event, *name, *text;
} words[] = {
    [TROUBLE_NONE] = {LOG_LEVEL_INFO, "node.well", NULL,
                      "this node and the others hear one another again"},
    [TROUBLE_ADDRESS_GONE] =
        {LOG_LEVEL_WARNING, "node.address_gone", "address-gone",
         "this node cannot send: its host no longer has the address of --bind. Give the host that "
         "address again, or restart the node with one that it has"},
    [TROUBLE_NO_ROUTE] = {LOG_LEVEL_WARNING, "node.no_route", "no-route",
                          "this node cannot send: its host has no route to the others. Look at its "
                          "network interface and at `ip route`"},
    [TROUBLE_FORBIDDEN] = {LOG_LEVEL_WARNING, "node.forbidden", "forbidden",
                           "this node cannot send: a firewall on its own host refuses. Allow UDP "
                           "to the ports of the others"},
    [TROUBLE_ALONE] = {LOG_LEVEL_WARNING, "alone", "alone",
                       "this node is alone, for no seed answers. Start one, compare --cluster and "
                       "the keys, and let UDP in to the ports of --bind at both ends"},
    [TROUBLE_CUT_OFF] = {LOG_LEVEL_WARNING, "cut_off", "cut-off",
                         "this node is cut off: it hears no other one, and what it says of them "
                         "is old. Look at the network, and let UDP in to the port of --bind"},
    [TROUBLE_UNHEARD] = {LOG_LEVEL_WARNING, "node.unheard", "unheard",
                         "the others call this node dead, because they do not hear it. Compare its "
                         "keys with theirs, then look at --advertise, and at firewalls between"},
};

/* Besides the gossip thread's diagnosis, which is updated only once a second, checks this thread's
 * view of the cluster: the view may already show that the node is cut off. */
enum trouble trouble_now(const struct api *api)
{
    const struct ready_sign *sign = api->options.ready;
    enum trouble trouble = sign != NULL ? atomic_load(&sign->trouble) : TROUBLE_NONE;

    return trouble == TROUBLE_NONE && api->view.status.cut_off ? TROUBLE_CUT_OFF : trouble;
}

const char *trouble_event(enum trouble trouble)
{
    return words[trouble].event;
}

const char *trouble_text(enum trouble trouble)
{
    return words[trouble].text;
}

void trouble_log(enum trouble trouble, const char *error)
{
    if (error == NULL)
        log_say(words[trouble].level, words[trouble].event, words[trouble].text);
    else
        log_say(words[trouble].level, words[trouble].event, words[trouble].text,
                log_text("error", error));
}

void trouble_put(enum trouble trouble, struct json_writer *json)
{
    writer_key(json, "trouble");
    if (trouble == TROUBLE_NONE) {
        writer_null(json);
        return;
    }
    writer_object_open(json);
    writer_put_string(json, "name", words[trouble].name);
    writer_put_string(json, "text", words[trouble].text);
    writer_object_close(json);
}
