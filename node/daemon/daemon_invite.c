// SPDX-License-Identifier: Apache-2.0
/* daemon_invite.c - creates invitations, which give a new node the cluster's name, keys and
 * seeds */
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/json_writer.h"
#include "crypto/hex.h"
#include "crypto/key.h"
#include "node/daemon/config/advertised.h"
#include "node/daemon/daemon_parts.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/invitations.h"
#include "node/system/clock.h"
#include "node/system/net.h"

/* Writes the addresses at which the new node may reach this one, and returns how many there are.
 * With a wildcard as --bind, gossip also arrives at the IP address of --http, from which the new
 * node gets its invitation. That address comes first, because --advertise is outdated if the
 * machine has moved to another network. */
static size_t own_seeds(const struct daemon *daemon, struct addr out[2 * NODE_ADDRESSES_MAX])
{
    const struct http_options *http = &daemon->http_options;
    size_t count = 0;

    for (size_t i = 0; i < http->listener_count; i++) {
        const struct addr *addr = &http->http[i];
        const struct addr *bound =
            net_of_family(daemon->udp->addrs, daemon->udp->count, addr->family);

        if (bound == NULL || !net_is_wildcard(bound) || net_is_wildcard(addr) ||
            !advertised_is_open(addr))
            continue;
        out[count] = *addr;
        out[count++].port = bound->port;
    }
    for (size_t i = 0; i < http->api.gossip_count; i++) {
        if (!addr_among(&http->api.gossip[i], out, count))
            out[count++] = http->api.gossip[i];
    }
    return count;
}

/* Writes the seeds for the new node: first this node, then this node's own seeds, which the new
 * node needs if this one is down. */
static void seeds_put(const struct daemon *daemon, struct json_writer *json)
{
    const struct node_config *config = daemon->config;
    struct addr own[2 * NODE_ADDRESSES_MAX];
    size_t own_count = own_seeds(daemon, own);
    char text[CONFIG_HOST_MAX_BYTES + 16];

    writer_put_array(json, "seeds");
    for (size_t i = 0; i < own_count; i++)
        writer_string(json, net_text(&own[i], text));
    for (size_t i = 0; i < config->seed_count && own_count + i < SEEDS_MAX; i++) {
        const struct config_endpoint *seed = &config->seeds[i];

        snprintf(text, sizeof text, strchr(seed->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
                 seed->host, seed->port);
        writer_string(json, text);
    }
    writer_array_close(json);
}

/* Writes the settings for the new node:
 *
 * {"cluster":"aurora","keys":["HEX", ...],"seeds":["10.0.0.1:4747", ...],"access":"write"}
 *
 * --access must be the same on all nodes. It is left out if it is "open". */
static void welcome_write(const struct daemon *daemon, struct buffer *out)
{
    const struct seal_keyring *ring = &daemon->secrets.keyring;
    char key[HEX_SIZE(SEAL_KEY_BYTES)];
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    writer_put_string(&json, "cluster", daemon->config->cluster);
    writer_put_array(&json, "keys");
    for (size_t i = 0; i < ring->count; i++) {
        hex_encode(ring->keys[i].bytes, SEAL_KEY_BYTES, key, sizeof key);
        writer_string(&json, key);
    }
    key_wipe(key, sizeof key);
    writer_array_close(&json);
    seeds_put(daemon, &json);
    if (access_mode(daemon->secrets.access) != ACCESS_OPEN)
        writer_put_string(&json, "access",
                          access_mode(daemon->secrets.access) == ACCESS_ALL ? "all" : "write");
    writer_object_close(&json);
    writer_end(&json);
}

/* Returns true if other machines can reach the HTTP port, or a proxy in front of it. */
static bool is_http_open(const struct daemon *daemon)
{
    const struct http_options *http = &daemon->http_options;

    return daemon->config->http_url[0] != '\0' ||
           advertised_is_open(advertised_http(http->http, http->listener_count));
}

/* Writes the URLs that other machines may use to reach this node: --http-url, or else one for each
 * --http address that they can reach. If there is none, writes the one for this machine. */
static void urls_put(const struct daemon *daemon, struct json_writer *json)
{
    const struct http_options *http = &daemon->http_options;
    bool has_one = daemon->config->http_url[0] != '\0' || !is_http_open(daemon);
    char url[NODE_URL_MAX_BYTES + 1];

    writer_put_array(json, "urls");
    for (size_t i = 0; i < http->listener_count; i++) {
        if (has_one ? i > 0 : !advertised_is_open(&http->http[i]))
            continue;
        advertised_http_url(daemon->config, &http->http[i], http->api.gossip,
                            http->api.gossip_count, url);
        writer_string(json, url);
    }
    writer_array_close(json);
}

/* Returns the option that prevents other machines from reaching this node, or NULL. */
static const char *closed_option(const struct daemon *daemon)
{
    if (net_is_loopback(&daemon->http_options.api.gossip[0]))
        return "bind";
    return is_http_open(daemon) ? NULL : "http";
}

/* Writes the IP address at which gossip reaches this machine, because other machines could also
 * reach the HTTP port there. With a wildcard as --bind, that is the address of --advertise. Writes
 * null if it is a loopback address or does not belong to this machine, such as a NAT's address. */
static void address_put(const struct daemon *daemon, struct json_writer *json)
{
    const struct addr *bind = &daemon->config->bind[0];
    const struct addr *addr = net_is_wildcard(bind) ? &daemon->http_options.api.gossip[0] : bind;
    bool is_usable = !net_is_loopback(addr) && net_is_own(addr);
    char text[NET_TEXT_BYTES];

    writer_put_string(json, "address", is_usable ? net_host_text(addr, text) : NULL);
}

void daemon_invite(struct daemon *daemon, const struct control_request *request,
                   struct buffer *answer)
{
    char text[INVITATION_TEXT_MAX_BYTES], code[BASE64_SIZE(INVITATION_SECRET_BYTES)];
    uint8_t secret[INVITATION_SECRET_BYTES];
    char by[CLAIMS_WHO_SIZE];
    struct json_writer json;
    struct buffer welcome;

    if (!access_has_keys(daemon->secrets.access)) {
        control_refuse(answer, "this node has no --key-file, so there is no key to hand over: "
                               "`aurora help key` explains how to make one");
        return;
    }
    buffer_init_in(&welcome, text, sizeof text);
    welcome_write(daemon, &welcome);
    bool is_open =
        !welcome.is_full && invitations_open(daemon->http_options.api.invitations,
                                             buffer_span(&welcome), clock_wall_ms() / 1000, secret);
    key_wipe(text, sizeof text);
    if (!is_open) {
        control_refuse(answer, "too many invitations are open; each ends when it is used, or after "
                               "an hour");
        return;
    }
    log_say(LOG_LEVEL_INFO, "invitation.made", "a new node can join with this invitation",
            log_text("by", grant_user(&request->claims, by)));
    base64_encode(BASE64_URL, secret, sizeof secret, code, sizeof code);
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_string(&json, "secret", code);
    writer_put_number(&json, "for_seconds", INVITATION_FOR_S);
    urls_put(daemon, &json);
    writer_put_string(&json, "closed", closed_option(daemon));
    address_put(daemon, &json);
    writer_object_close(&json);
    writer_end(&json);
    key_wipe(secret, sizeof secret);
    key_wipe(code, sizeof code);
}
