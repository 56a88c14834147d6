// SPDX-License-Identifier: Apache-2.0
/* new_node.c - writes the configuration of a new node on this machine */
#include "tools/setup/new_node.h"

#include <errno.h>
#include <limits.h>
#include <openssl/sha.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/key.h"
#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/client/output.h"
#include "tools/client/user_file.h"
#include "tools/setup/battery.h"
#include "tools/setup/own_ip.h"
#include "tools/setup/program.h"
#include "tools/setup/service.h"
#include "tools/setup/welcome.h"

#define MARK "# invitation "

/* --- Choosing the node --- */

/* Returns the absolute path of a node's data directory, or prints an error and returns NULL. */
static char *folder_of(const char *data)
{
    char here[PATH_MAX];
    if (data == NULL && (data = local_own_folder()) == NULL) {
        output_say("you have no home directory; specify a directory for the node with --data");
        return NULL;
    }
    if (data[0] == '/')
        return memory_own(strdup(data));
    if (getcwd(here, sizeof here) != NULL)
        return memory_format("%s/%s", here, data);
    output_say("cannot determine the current directory: %s", strerror(errno));
    return NULL;
}

const char *new_node_cluster_line(const json_t *service)
{
    static const char *const options[] = {"seed", "cluster", "bind", "advertise"};
    const char *line = NULL;
    for (size_t i = 0; i < sizeof options / sizeof *options && line == NULL; i++)
        line = service_line(service, options[i]);
    return line;
}

static void mark_make(struct new_node *node, const uint8_t *secret)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char text[HEX_SIZE(8)];
    SHA256(secret, INVITATION_SECRET_BYTES, hash);
    hex_encode(hash, 8, text, sizeof text);
    snprintf(node->mark, sizeof node->mark, MARK "%s\n", text);
}

/* Returns true if the last invitation that has changed this configuration is ours. */
static bool has_mark(const struct new_node *node, const char *path)
{
    auto_free char *text = service_config_text(path);
    const char *at = text != NULL ? strstr(text, node->mark) : NULL;
    return at != NULL && strstr(at + 1, MARK) == NULL && strstr(at, "\nseed = ") != NULL;
}

static bool service_choose(struct new_node *node)
{
    node->service = service_read();
    const char *line = new_node_cluster_line(node->service);
    node->is_configured = line != NULL && has_mark(node, SERVICE_CONFIG);
    if (node->is_configured)
        return true;
    if (line != NULL)
        output_say(
            "this machine already belongs to a cluster (" SERVICE_CONFIG " has `%s`). To "
            "leave that cluster, run `sudo aurora reset`. This command has not used the invitation",
            line);
    if (service_line(node->service, "name") != NULL)
        node->name[0] = '\0';
    return node->service != NULL && line == NULL && service_has_room();
}

bool new_node_choose(struct new_node *node, const char *data,
                     const uint8_t secret[INVITATION_SECRET_BYTES])
{
    *node = (struct new_node){.folder = folder_of(data)};
    if (node->folder == NULL)
        return false;
    mark_make(node, secret);
    (void)gethostname(node->name, sizeof node->name - 1);
    if (strcmp(node->folder, SERVICE_DATA) == 0)
        return service_choose(node);
    node->key_file = memory_format("%s/keys", node->folder);
    node->config_file = memory_format("%s/node.conf", node->folder);
    node->is_configured = has_mark(node, node->config_file);
    if (node->is_configured)
        return true;
    if (access(node->key_file, F_OK) == 0 || access(node->config_file, F_OK) == 0) {
        output_say("the node in %s already belongs to a cluster. Leave that cluster with `aurora "
                   "reset`, or choose another directory with --data",
                   node->folder);
        return false;
    }
    /* Test now whether the file can be written: an invitation works only once, so a later failure
     * would waste it. */
    if (!user_file_write(node->config_file, "", true)) {
        output_say("cannot write %s: %s", node->config_file, strerror(errno));
        return false;
    }
    return unlink(node->config_file) == 0;
}

void new_node_free(struct new_node *node)
{
    json_decref(node->service);
    free(node->folder);
    free(node->key_file);
    free(node->config_file);
}

/* --- Writing its configuration --- */

/* A new node listens on all addresses, because a laptop gets another one in each network. But if
 * the inviting node is on loopback, all nodes are on this machine, and no other may reach them. */
static const char *bind_lines(const json_t *welcome)
{
    const char *seed = json_string_value(json_array_get(json_object_get(welcome, "seeds"), 0));
    if (strncmp(seed, "[::1]:", 6) == 0)
        return "bind = [::1]\n";
    return own_ip_is_loopback(seed) ? "bind = 127.0.0.1\n" : own_ip_bind_lines();
}

static int strictness(const char *access)
{
    return strcmp(access, "all") == 0 ? 2 : strcmp(access, "write") == 0;
}

/* Returns the lines for the configuration file, which the caller frees, or NULL on failure. */
static char *settings_of(const struct new_node *node, const json_t *welcome)
{
    json_auto_t *wanted = json_deep_copy(welcome);
    if (strictness(json_text_in(node->service, "access")) >=
        strictness(json_text_in(welcome, "access")))
        json_object_del(wanted, "access");
    auto_free char *settings = welcome_settings(wanted);
    if (settings == NULL)
        return NULL;
    /* A laptop may sleep or move, so other nodes should use it as a relay only as a last resort. */
    bool is_laptop =
        battery_is_there(BATTERY_FOLDER) && service_line(node->service, "relay") == NULL;
    return memory_format("%s%s%s%s", node->mark, bind_lines(welcome),
                         is_laptop ? "relay = \"last\"\n" : "", settings);
}

static enum exit_status configure_service(const struct new_node *node, const char *settings,
                                          const char *keys)
{
    /* The old key is kept, because existing access tokens are signed with it. */
    const struct service_change change = {
        .command = "accept",
        .removed = strstr(settings, "\naccess = ") != NULL ? " access " : "",
        .added = settings,
        .keys = keys,
        .old_keys_path = SERVICE_KEYS ".old"};
    /* A member may be another clone. Other machines keep their identity, because their peers and
     * queued messages belong to it. */
    if (service_is_cloned() && unlink(SERVICE_DATA "/identity") == 0)
        output_say(
            "this machine is a clone, so its node gets a new identity and an empty registry");
    switch (service_apply(node->service, &change)) {
    case SERVICE_RUNS: return EXIT_DONE;
    case SERVICE_WRITTEN: break;
    case SERVICE_UNCHANGED: output_say("the invitation has now been used; you will need a new one");
    }
    return EXIT_NOT_READY;
}

static enum exit_status configure_own(const struct new_node *node, const char *settings,
                                      const char *keys)
{
    auto_free char *text =
        memory_format("# written by `aurora accept`; `aurora-node --help` explains all options\n"
                      "data = \"%s\"\nkey-file = \"%s\"\n%s",
                      node->folder, node->key_file, settings);
    if (user_file_write(node->key_file, keys, false) &&
        user_file_write(node->config_file, text, false))
        return EXIT_DONE;
    output_say("cannot write to %s: %s", node->folder, strerror(errno));
    unlink(node->key_file);
    return EXIT_REFUSED;
}

enum exit_status new_node_configure(const struct new_node *node, const json_t *welcome)
{
    auto_free char *settings = settings_of(node, welcome), *keys = welcome_keys(welcome);
    enum exit_status status = EXIT_REFUSED;
    if (settings == NULL || keys == NULL)
        output_say("the inviting node's response has no valid keys or seeds");
    else
        status = (node->service != NULL ? configure_service : configure_own)(node, settings, keys);
    const char *name = json_text_of(welcome, "name");
    if (status == EXIT_DONE && name != NULL)
        output_tell(
            "the new node is named %s, because another node already uses this machine's hostname",
            name);
    if (keys != NULL)
        key_wipe(keys, strlen(keys));
    return status;
}

/* --- Trying a separate node --- */

pid_t new_node_try(const struct new_node *node)
{
    static const char *const binds[][2] = {{"\nbind = 0.0.0.0\n", "0.0.0.0:0"},
                                           {"\nbind = [::]\n", "[::]:0"},
                                           {"\nbind = 127.0.0.1\n", "127.0.0.1:0"},
                                           {"\nbind = [::1]\n", "[::1]:0"}};
    auto_free char *text = service_config_text(node->config_file);
    auto_free char *beside = program_beside("aurora-node");
    /* Under its real name, the stopped node would free that name for the next invited machine. */
    auto_free char *name = memory_format("%.32s-new", node->name);
    const char *words[19] = {access(beside, X_OK) == 0 ? beside : "aurora-node",
                             "--test-run",
                             "--config",
                             node->config_file,
                             "--name",
                             name,
                             "--http",
                             "127.0.0.1:0",
                             "--log-level",
                             "error"};
    size_t count = 10;
    for (size_t i = 0; i < sizeof binds / sizeof *binds && text != NULL; i++) {
        if (strstr(text, binds[i][0]) == NULL)
            continue;
        words[count++] = "--bind";
        words[count++] = binds[i][1];
    }
    return program_start(words);
}
