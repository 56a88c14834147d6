// SPDX-License-Identifier: Apache-2.0
/* daemon_invite.c - creates invitations, which give a new node the cluster's name, keys and
 * seeds */
#include <stdio.h>

#include "base/base64.h"
#include "base/json_writer.h"
#include "crypto/hex.h"
#include "crypto/key.h"
#include "node/daemon/config/advertised.h"
#include "node/daemon/daemon_parts.h"
#include "node/daemon/invite_addresses.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/invitations.h"
#include "node/registry/access/token_clock.h"
#include "node/system/net.h"
#include "node/system/own_address.h"

static void seeds_put(const struct daemon *daemon, struct json_writer *json)
{
    struct places places;

    invite_addresses_gossip(daemon, &places);
    writer_put_array(json, "seeds");
    for (size_t i = 0; i < places.count; i++)
        writer_string(json, places.all[i]);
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
 * address that they can reach. If there is none, writes the one for this machine. */
static void urls_put(const struct daemon *daemon, struct json_writer *json)
{
    const struct http_options *http = &daemon->http_options;
    const char *scheme = daemon->config->tls_cert[0] != '\0' ? "https" : "http";
    struct places places = {.count = 0};
    char url[NODE_URL_MAX_BYTES + sizeof places.all[0]];

    if (daemon->config->http_url[0] == '\0')
        invite_addresses_http(daemon, &places);
    writer_put_array(json, "urls");
    for (size_t i = 0; i < places.count; i++) {
        snprintf(url, sizeof url, "%s://%s", scheme, places.all[i]);
        writer_string(json, url);
    }
    if (places.count == 0) {
        advertised_http_url(daemon->config, &http->http[0], http->api.gossip,
                            http->api.gossip_count, url);
        writer_string(json, url);
    }
    writer_array_close(json);
}

/* Returns the option that prevents other machines from reaching this node, or NULL. */
static const char *closed_option(const struct daemon *daemon)
{
    if (net_is_loopback(&daemon->udp->addrs[0]))
        return "bind";
    return is_http_open(daemon) ? NULL : "http";
}

/* Writes an IP address that the user could pass to `aurora invite --bind`, or null. */
static void address_put(const struct daemon *daemon, struct json_writer *json)
{
    struct addr addr = daemon->udp->addrs[0];
    uint8_t family = addr.family;
    bool is_usable = (!net_is_wildcard(&addr) && advertised_is_open(&addr)) ||
                     own_address_default(family, &addr) ||
                     own_address_list(NULL, family, &addr, 1) == 1;
    char text[NET_TEXT_BYTES];

    writer_put_string(json, "address", is_usable ? net_host_text(&addr, text) : NULL);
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
        control_refuse(answer, "this node has no --key-file, so it has no key to share; `aurora "
                               "help key` explains how to create one");
        return;
    }
    buffer_init_in(&welcome, text, sizeof text);
    welcome_write(daemon, &welcome);
    bool is_open =
        !welcome.is_full && invitations_open(daemon->http_options.api.invitations,
                                             buffer_span(&welcome), token_clock_now_s(), secret);
    key_wipe(text, sizeof text);
    if (!is_open) {
        control_refuse(answer, "too many invitations are open; use one, or wait until one "
                               "expires after an hour");
        return;
    }
    log_say(LOG_LEVEL_INFO, "invitation.made", "an invitation for a new node was created",
            log_text("by", grant_user(&request->claims, by)));
    base64_encode(BASE64_URL, secret, sizeof secret, code, sizeof code);
    writer_begin(&json, answer);
    writer_object_open(&json);
    writer_put_bool(&json, "ok", true);
    writer_put_string(&json, "secret", code);
    writer_put_number(&json, "for_seconds", INVITATION_FOR_S);
    urls_put(daemon, &json);
    writer_put_string(&json, "closed", closed_option(daemon));
    writer_put_bool(&json, "access_is_write", access_mode(daemon->secrets.access) == ACCESS_WRITE);
    address_put(daemon, &json);
    writer_object_close(&json);
    writer_end(&json);
    key_wipe(secret, sizeof secret);
    key_wipe(code, sizeof code);
}
