// SPDX-License-Identifier: Apache-2.0
/* port_probe.c - finds out whether hosts that were given without a port mean port 4780 or 80
 *
 * Port 80 is not simply one more node to fail over to. It often belongs to another web server,
 * which must not get the user's tokens, and whose 404 would change the command's exit status. */
#include "tools/client/port_probe.h"

#include <string.h>

#include "tools/client/client.h"
#include "tools/client/memory.h"

/* Short, because a firewall may drop packets to the unused port. */
#define PROBE_TIMEOUT_MS 1000L

/* Requests /health, which needs no token. Only a node sends X-Aurora-View in its list of exposed
 * headers. */
static bool has_node(const char *url)
{
    CURL *curl = client_handle(url, "/health");
    struct curl_header *header = NULL;

    curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, PROBE_TIMEOUT_MS);
    bool is_node = curl_easy_perform(curl) == CURLE_OK &&
                   curl_easy_header(curl, "Access-Control-Expose-Headers", 0, CURLH_HEADER, -1,
                                    &header) == CURLHE_OK &&
                   strstr(header->value, "X-Aurora-View") != NULL;
    curl_easy_cleanup(curl);
    return is_node;
}

static void remove_port(char *url)
{
    *strrchr(url, ':') = '\0';
}

static bool means_port_80(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++) {
        if (!nodes->lacks_port[i])
            continue;
        if (has_node(nodes->urls[i]))
            return false;
        auto_free char *url = memory_own(strdup(nodes->urls[i]));
        remove_port(url);
        if (has_node(url))
            return true;
    }
    return false;
}

void port_probe_apply(struct nodes *nodes)
{
    if (!means_port_80(nodes))
        return;
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->lacks_port[i])
            remove_port(nodes->urls[i]);
}
