// SPDX-License-Identifier: Apache-2.0
/* clash.c - warns, once each, of containers whose Traefik names clash */
#include "addons/consul/node/clash.h"

#include <stdio.h>

#include "node/system/log.h"

static const char *clash_text(char *out, size_t bytes, struct span text)
{
    snprintf(out, bytes, "%.*s", (int)text.len, (const char *)text.data);
    return out;
}

void clash_log_refused(struct container *container, const struct label *label,
                       const struct container *owner)
{
    char id[PEER_ID_MAX_BYTES + 1], owner_id[PEER_ID_MAX_BYTES + 1], key[256];

    if (label->name_hash == container->logged_conflict)
        return;
    container->logged_conflict = label->name_hash;
    log_say(LOG_LEVEL_WARNING, "consul.name_conflict",
            "a container gets no routes, because another container has the name in its label; "
            "rename the router, service or middleware",
            log_text("peer_id", clash_text(id, sizeof id, container->peer_id)),
            log_text("label", clash_text(key, sizeof key, label->key)),
            log_text("owner", clash_text(owner_id, sizeof owner_id, owner->peer_id)));
}

void clash_log_replaced(const struct routing *routing, struct container *container)
{
    char id[PEER_ID_MAX_BYTES + 1], owner_id[PEER_ID_MAX_BYTES + 1], key[256];
    const struct container *owner = container->definer;
    bool is_known = owner->digest == container->compared_digest;

    container->compared_digest = owner->digest;
    if (is_known || owner->digest == container->digest)
        return;
    const struct label *label = labels_find_difference(container->labels, owner->labels);
    if (label == NULL)
        label = labels_find_difference(owner->labels, container->labels);
    if (label == NULL)
        return;
    log_say(LOG_LEVEL_WARNING, "consul.label_replaced",
            routing->is_strict
                ? "a container gets the labels of the oldest healthy instance instead of its own; "
                  "changed labels, including logins, wait until the last old instance stops; "
                  "if the two are unrelated, rename one's routers and services"
                : "a container gets the labels of the newest healthy instance instead of its own; "
                  "if the two are unrelated, give their routers and services different names",
            log_text("peer_id", clash_text(id, sizeof id, container->peer_id)),
            log_text("label", clash_text(key, sizeof key, label->key)),
            log_text("owner", clash_text(owner_id, sizeof owner_id, owner->peer_id)));
}
