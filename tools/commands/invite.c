// SPDX-License-Identifier: Apache-2.0
/* invite.c - aurora invite: prints the command with which another machine joins the cluster */
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hex.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/client/memory.h"
#include "tools/setup/expose.h"
#include "tools/setup/own_ip.h"
#include "tools/setup/service.h"
#include "tools/setup/welcome.h"

/* Requests an invitation from the node. On failure, prints an error and returns NULL. */
static json_t *invitation_get(const struct request *request, enum exit_status *status)
{
    char *said;
    *status = request_tell(request, "{\"command\":\"invite\"}", &said);
    json_t *answer = *status == EXIT_DONE ? json_text_read(said, 0) : NULL;
    free(said);
    return answer;
}

/* Computes the hash of the script with which this node installs Aurora on a kind of machine.
 * Returns false if the node has no programs for other machines. */
static bool installer_hash(const struct request *request, const char *path,
                           char hash[HEX_SIZE(SHA256_DIGEST_LENGTH)])
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    struct client_said said;
    client_ask(&request->client, request->data, "GET", path, NULL, &said);
    bool is_there = said.code == CURLE_OK && said.http == 200;
    SHA256((const unsigned char *)said.text, strlen(said.text), digest);
    hex_encode(digest, sizeof digest, hash, HEX_SIZE(SHA256_DIGEST_LENGTH));
    free(said.text);
    return is_there;
}

/* Prints a shell command that tries each URL until one returns a script with the right hash, and
 * runs that script. The hash makes a valid certificate unnecessary. A proxy is bypassed, because
 * the nodes must reach each other directly anyway. wget runs only if curl is missing (status 127).
 * The script is saved in the current directory, or else in the user's home. */
static void installer_show(const json_t *urls, const char *hashes, const char *invitation)
{
    const json_t *item;
    size_t i;
    bool is_https = strncmp(invitation, "https:", 6) == 0;
    auto_free char *quoted = memory_shell_word(invitation);
    fputs("for u in", stdout);
    json_array_foreach(urls, i, item) {
        auto_free char *url = output_cell(item);
        auto_free char *word = memory_shell_word(url);
        printf(" %s", word);
    }
    output_tell("; do [ -w . ] || cd; echo \"Trying $u\" >&2; "
                "s=\"$u/install?machine=$(uname -m)\"; "
                "(curl -fsS%sm4 --noproxy '*' \"$s\" || [ $? != 127 ] || "
                "timeout 4 wget -qY off%s -O- \"$s\") >aurora.sh && "
                "sha256sum <aurora.sh | grep -qE '%s' && break; done || "
                "! echo 'The invitation is used or expired, or its node is unreachable, "
                "or this command was wrapped or changed on its way. "
                "Tell the sender: if someone else used it, they have the cluster key.' >&2 && "
                "aurora_at=$u sh aurora.sh %s",
                is_https ? "k" : "", is_https ? " --no-check-certificate" : "", hashes, quoted);
}

static void invitation_show(const struct request *request, const json_t *answer)
{
    const json_t *urls = json_object_get(answer, "urls");
    char x86[HEX_SIZE(SHA256_DIGEST_LENGTH)], arm[sizeof x86];
    auto_free char *invitation = welcome_invitation(urls, json_text_in(answer, "secret"));
    auto_free char *text = json_dumps(answer, JSON_COMPACT);
    if (request->wants_json) {
        output_json(text);
    } else if (installer_hash(request, "/install?machine=x86_64", x86) &&
               installer_hash(request, "/install?machine=aarch64", arm)) {
        auto_free char *both = memory_format("%s|%s", x86, arm);
        installer_show(urls, strcmp(x86, arm) == 0 ? x86 : both, invitation);
    } else {
        auto_free char *quoted = memory_shell_word(invitation);
        output_tell("aurora accept %s", quoted);
    }
}

/* Moves the URL with this IP address or host name to the front, so that it is tried first. Returns
 * false if there is none. */
static bool urls_prefer(json_t *urls, const char *address)
{
    char ip[INET6_ADDRSTRLEN];
    bool is_ip = own_ip_parse(address, ip);
    auto_free char *host = is_ip ? memory_format(own_ip_is_v6(ip) ? "//[%s]:" : "//%s:", ip)
                                 : memory_format("//%.*s:", (int)strcspn(address, ":"), address);
    for (size_t i = 0; i < json_array_size(urls); i++) {
        const char *url = json_string_value(json_array_get(urls, i));
        if (url == NULL || strstr(url, host) == NULL)
            continue;
        json_array_insert(urls, 0, json_array_get(urls, i));
        json_array_remove(urls, i + 1);
        return true;
    }
    return is_ip && own_ip_is_wildcard(ip);
}

static void say_closed(const json_t *answer, const char *closed)
{
    const char *address = json_text_of(answer, "address");
    output_say("only this machine can use this invitation, because the node's `%s` setting has "
               "none of this machine's current network addresses; run the command again with "
               "--bind %s",
               closed, address != NULL ? address : "ADDRESS");
}

/* Returns the option that is given twice, or NULL. */
static const char *option_repeated(const struct request *request)
{
    for (size_t i = 0; i < request->option_count; i++)
        if (request_option(request, request->options[i].name) != request->options[i].value)
            return request->options[i].name;
    return NULL;
}

/* Returns true if the invitation leads to the addresses that the user has named. */
static bool invitation_fits(const json_t *answer, const char *bind, const char *advertise)
{
    json_t *urls = json_object_get(answer, "urls");
    bool has_bind = bind == NULL || urls_prefer(urls, bind);
    bool has_public = advertise == NULL || urls_prefer(urls, advertise);
    return has_bind && has_public && json_text_of(answer, "closed") == NULL;
}

static enum exit_status run_invite(const struct request *request)
{
    const char *bind = request_option(request, "bind");
    const char *advertise = request_option(request, "advertise");
    bool opens = bind != NULL || advertise != NULL;
    bool is_service = request->data != NULL && strcmp(request->data, SERVICE_DATA) == 0;
    enum exit_status status;
    char ip[INET6_ADDRSTRLEN];
    if (bind != NULL && own_ip_of_interface(bind, ip))
        bind = ip;
    if (option_repeated(request) != NULL)
        return request_refuse(request, "--%s is given twice; run the command once for each address",
                              option_repeated(request));
    if (opens && is_service && !expose_apply(bind, advertise))
        return EXIT_REFUSED;
    if (opens && is_service && service_is_cloned())
        output_say("WARNING: this machine is a clone, and may share its cluster key with other "
                   "clones. To start a separate cluster, first run `sudo aurora reset --purge`");
    json_auto_t *answer = invitation_get(request, &status);
    if (answer == NULL)
        return status;
    /* expose_apply has checked only the file, which the user may have edited without a restart. */
    if (is_service && json_is_true(json_object_get(answer, "access_is_write")) &&
        expose_is_public(bind, advertise)) {
        output_say("the node still runs with `access = write`, so anyone who reaches it can list "
                   "your peers; run `sudo systemctl restart aurora` to apply " SERVICE_CONFIG
                   ", and run this command again");
        return EXIT_REFUSED;
    }
    json_object_del(answer, "access_is_write"); /* not part of the output of --json */
    if (opens && !invitation_fits(answer, bind, advertise)) {
        if (!is_service)
            return request_refuse(request,
                                  "--bind and --advertise apply only to the service; if "
                                  "you started the node yourself, restart it with --bind, "
                                  "--advertise, --http, --key-file and --access %s",
                                  expose_is_public(bind, advertise) ? "all" : "write");
        output_say("the invitation does not contain the address that you specified. It contains "
                   "the addresses at which the HTTP port is open (add one with --bind), or only "
                   "`http-url` if " SERVICE_CONFIG " sets that");
    }
    const char *closed = json_text_of(answer, "closed");
    if (closed != NULL)
        say_closed(answer, closed);
    invitation_show(request, answer);
    return EXIT_DONE;
}

const struct command command_invite = {
    .name = "invite",
    .arguments = "[--bind ADDRESS] [--advertise HOST]",
    .summary = "Print a command that adds another machine to the cluster",
    .help =
        "Run the printed command on the other machine within an hour. It can be used only once,\n"
        "and expires if this node restarts. It also installs Aurora, if this node was installed\n"
        "from a package or with `make static`. Anyone who runs it gets the cluster's keys, so\n"
        "treat it like a password. The exchange is safe from eavesdropping, even over plain HTTP.\n"
        "\n"
        "A new installation accepts only local connections. The following options open it to the\n"
        "network, restart the service, and require tokens for changes unless `access` is set:\n"
        "\n"
        "  --bind ADDRESS   listen for HTTP on this IP address or interface, or on all with "
        "0.0.0.0\n"
        "  --advertise HOST the public IP address or hostname from which TCP port 4780 and UDP\n"
        "                   port 4747 are forwarded to this machine. If HTTP is still closed,\n"
        "                   it opens at the address of the default route\n"
        "\n"
        "With a public address, a wildcard or a hostname, both set `access = all`, so that "
        "reading\n"
        "needs a token too. They refuse if `access = write` is set, and keep `access = open`.\n"
        "\n"
        "example: sudo aurora invite --bind 10.0.0.1\n"
        "example: sudo aurora invite --advertise home.example.net\n"
        "example: aurora invite --data DIR                  # for a node that you started",
    .options = "bind advertise ",
    .run = run_invite,
};
