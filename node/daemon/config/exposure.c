// SPDX-License-Identifier: Apache-2.0
/* exposure.c - keeps a node that other machines can reach from being open by accident */
#include "node/daemon/config/exposure.h"

#include <stdio.h>
#include <string.h>

#include "node/daemon/config/options.h"
#include "node/daemon/config/sources.h"
#include "node/system/net.h"

/* The container image's own file (packaging/image), which its users cannot edit. */
#define IMAGE_CONFIG "/usr/share/aurora/container.conf"

/* --- The rule --- */

/* Returns an interface or address of this option that other machines may reach, or NULL. An
 * interface counts even while it has no address, because the node listens on it once it has one. */
static const char *beyond_loopback(const struct node_config *config, const char *option,
                                   const struct addr *list, size_t count, char text[NET_TEXT_BYTES])
{
    for (size_t i = 0; i < config->interface_count; i++)
        if (strcmp(config->interfaces[i].option, option) == 0 &&
            strcmp(config->interfaces[i].name, "lo") != 0)
            return config->interfaces[i].name;
    for (size_t i = 0; i < count; i++)
        if (!net_is_loopback(&list[i]))
            return net_text(&list[i], text);
    return NULL;
}

/* Returns where gossip needs a key, or NULL. */
static const char *gossip_exposed(const struct node_config *config, char text[NET_TEXT_BYTES])
{
    if (config->has_access && config->access == ACCESS_OPEN)
        return NULL;
    return beyond_loopback(config, "--bind", config->bind, config->bind_count, text);
}

/* Returns where HTTP lacks --access, or NULL. */
static const char *http_exposed(const struct node_config *config, char text[NET_TEXT_BYTES])
{
    if (config->has_access)
        return NULL;
    return beyond_loopback(config, "--http", config->http, config->http_count, text);
}

bool exposure_lacks_key(const struct node_config *config)
{
    return config->key_file[0] == '\0' && gossip_exposed(config, (char[NET_TEXT_BYTES]){0}) != NULL;
}

bool exposure_check(const struct node_config *config, char error[ERROR_MAX_BYTES])
{
    char text[NET_TEXT_BYTES], gossip[NET_TEXT_BYTES + 64] = "", http[sizeof gossip] = "";

    if (exposure_lacks_key(config))
        (void)snprintf(gossip, sizeof gossip, "gossip listens on %s without a cluster key",
                       gossip_exposed(config, text));
    const char *where = http_exposed(config, text);
    if (where != NULL)
        (void)snprintf(http, sizeof http, "%sHTTP listens on %s without `access`",
                       gossip[0] != '\0' ? ", and " : "", where);
    if (gossip[0] == '\0' && http[0] == '\0')
        return true;
    (void)snprintf(error, ERROR_MAX_BYTES, "other machines could control this node: %s%s", gossip,
                   http);
    return false;
}

bool exposure_check_reload(const struct node_config *running, const struct node_config *next,
                           char error[ERROR_MAX_BYTES])
{
    char text[NET_TEXT_BYTES];
    const char *where = gossip_exposed(running, text);

    if (next->key_file[0] != '\0' || where == NULL)
        return exposure_check(next, error);
    (void)snprintf(error, ERROR_MAX_BYTES,
                   "gossip listens on %s, so a reload cannot remove the cluster key; set key-file "
                   "again, or restart the node with `access = open`",
                   where);
    return false;
}

bool config_is_open_to_network(const struct node_config *config)
{
    bool is_reachable = false;

    for (size_t i = 0; i < config->http_count; i++)
        is_reachable |= !net_is_loopback(&config->http[i]);
    return is_reachable && config->has_access && config->access == ACCESS_OPEN;
}

/* --- The advice --- */

enum form { FORM_FILE, FORM_VARIABLE, FORM_OPTION };

/* Returns the form of the setting that has exposed the node. A `key-file = none` or `access = auto`
 * comes first, because it would override advice in a weaker form. */
static enum form form_of(const struct node_config *config, bool lacks_access)
{
    const char *const names[] = {config->key_file[0] == '\0' ? "key-file" : "access", "access",
                                 lacks_access ? "http" : "bind"};
    const char *source = "";

    for (size_t i = 0; i < sizeof names / sizeof *names && source[0] == '\0'; i++)
        source = sources_setting(config, names[i])->source;
    if (strcmp(source, "command line") == 0)
        return FORM_OPTION;
    bool has_own_file = config->file[0] != '\0' && strcmp(config->file, IMAGE_CONFIG) != 0;
    bool is_variable = strstr(source, OPTION_VARIABLE_PREFIX) == source && !strchr(source, ':');
    return has_own_file && !is_variable ? FORM_FILE : FORM_VARIABLE;
}

static void print_setting(enum form form, const char *name, const char *value)
{
    static const char *const before[] = {
        [FORM_FILE] = "", [FORM_VARIABLE] = "", [FORM_OPTION] = "--"};
    static const char *const between[] = {
        [FORM_FILE] = " = ", [FORM_VARIABLE] = "=", [FORM_OPTION] = " "};
    char variable[OPTION_TEXT_BYTES];

    fprintf(stderr, "%s    %s%s%s%s\n", log_priority(LOG_LEVEL_ERROR), before[form],
            form == FORM_VARIABLE ? option_variable(name, variable) : name, between[form], value);
}

/* A key at one node would split a running cluster, so only `access = open` can be set node by node.
 */
static void print_cluster_advice(enum form form, const char *place)
{
    const char *priority = log_priority(LOG_LEVEL_ERROR);

    fprintf(stderr,
            "%sThis node is in a cluster. If that has no key, keep the node in it, and open to "
            "everyone who can reach it, by adding to %s:\n",
            priority, place);
    print_setting(form, "access", "open");
    fprintf(stderr,
            "%sA key must be given to all nodes together: see \"Securing a cluster that has no "
            "key\" in docs/reference/access.md.\n",
            priority);
}

void exposure_print_advice(const struct node_config *config, bool has_members)
{
    const char *priority = log_priority(LOG_LEVEL_ERROR);
    bool lacks_access = http_exposed(config, (char[NET_TEXT_BYTES]){0}) != NULL;
    bool lacks_key = config->key_file[0] == '\0';
    enum form form = form_of(config, lacks_access);
    char keys[CONFIG_PATH_MAX_BYTES + sizeof "/cluster.key"];

    (void)snprintf(keys, sizeof keys, "%s%scluster.key", config->data,
                   config->data[0] != '\0' ? "/" : "");
    const char *place = form == FORM_FILE       ? config->file
                        : form == FORM_VARIABLE ? "its environment"
                                                : "its command line";
    if (lacks_key && has_members) {
        print_cluster_advice(form, place);
        fprintf(stderr, "%sIf the other nodes have a key, copy it here, and add instead:\n",
                priority);
    } else {
        fprintf(stderr, "%sTo protect it, add to %s:\n", priority, place);
    }
    if (lacks_key)
        print_setting(form, "key-file", keys);
    if (lacks_access)
        print_setting(form, "access", "write");
    if (lacks_access)
        fprintf(stderr, "%sChanges then need an access token; with `all`, so does reading.\n",
                priority);
    if (lacks_key && has_members)
        return;
    if (lacks_key)
        fprintf(stderr,
                "%sCreate the key once, as the node's user, with `aurora key new --file %s`.\n"
                "%sCopy it to every node: nodes with and without it form separate clusters.\n",
                priority, keys, priority);
    fprintf(stderr, "%sTo let everyone who can reach it read and change everything, add instead:\n",
            priority);
    print_setting(form, "access", "open");
}
