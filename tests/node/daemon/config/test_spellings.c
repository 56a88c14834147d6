// SPDX-License-Identifier: Apache-2.0
/* test_spellings.c - options from the environment, and the ways in which people type values */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/daemon/config/options.h"
#include "node/system/net.h"
#include "tests/support/folder.h"

static struct node_config config;
static char error[ERROR_MAX_BYTES];

/* Parses command line arguments. The last element of `words` is NULL. */
static bool parse(const char *const *words)
{
    char *argv[16] = {"aurora-node"};
    int argc = 1;

    for (; *words != NULL; words++)
        argv[argc++] = (char *)*words;
    return config_parse(&config, argc, argv, error) == CONFIG_RUN;
}

#define ACCEPTED(...) cr_assert(parse((const char *const[]){__VA_ARGS__, NULL}), "%s", error)
#define REJECTED(text, ...) \
    cr_assert(!parse((const char *const[]){__VA_ARGS__, NULL}) && strstr(error, text), "%s", error)

static const char *http_address(void)
{
    static char text[NET_TEXT_BYTES];

    return net_text(&config.http[0], text);
}

static void parse_file(const char *text)
{
    config_defaults(&config);
    cr_assert(config_parse_text(&config, "f", text, strlen(text), error), "%s", error);
}

static void begin(void)
{
    folder_begin();
    unsetenv("KUBERNETES_SERVICE_HOST");
}

TestSuite(option_spellings, .init = begin, .fini = folder_end);

Test(option_spellings, every_option_is_read_from_its_variable)
{
    char variable[OPTION_TEXT_BYTES];

    for (size_t i = 0; i < options_count; i++) {
        setenv(option_variable(options[i].name, variable), "\xff", 1);
        REJECTED(variable, NULL);
        unsetenv(variable);
    }
}

Test(option_spellings, no_variable_clashes_with_kubernetes_or_the_command_line_tool)
{
    static const char *const others[] = {
        "AURORA_PORT",      "AURORA_PORT_4780_TCP", "AURORA_SERVICE_HOST", "AURORA_SERVICE_PORT",
        "AURORA_HTTP_PORT", "AURORA_DNS_PORT",      "AURORA_NODE",         "AURORA_API_KEY",
        "AURORA_TOKEN",     "AURORA_CA_FILE",       "AURORA_ID",           "AURORA_FROM",
        "AURORA_MESSAGE",   "AURORA_CONTEXT",
    };

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        setenv(others[i], "\xff", 1);
    setenv("AURORA_SEED", "77", 1); /* meant for the simulator */
    setenv("AURORA_NAME", "", 1);
    ACCEPTED(NULL);
    cr_assert_eq(config.warning_count, 0, "%s", config.warnings[0]);
    cr_assert_eq(config.seed_count, 0);
}

Test(option_spellings, the_environment_ranks_between_the_file_and_the_command_line)
{
    static const char text[] = "name = file\nzone = file\ncluster = file\nseed = a, b, c\n";

    folder_put("node.conf", text, sizeof text - 1);
    setenv("AURORA_CONFIG", folder_path("node.conf"), 1);
    setenv("AURORA_NAME", "variable", 1);
    setenv("AURORA_ZONE", "variable", 1);
    setenv("AURORA_SEED", "d,e", 1);
    ACCEPTED("--name", "option");
    cr_assert_str_eq(config.name, "option");
    cr_assert_str_eq(config.zone, "variable");
    cr_assert_str_eq(config.cluster, "file");
    cr_assert_eq(config.seed_count, 2);
}

Test(option_spellings, a_mistyped_variable_gets_a_warning)
{
    setenv("AURORA_KEYFILE", "k", 1);
    ACCEPTED(NULL);
    cr_assert(strstr(config.warnings[0], "did you mean AURORA_KEY_FILE?") != NULL);
}

Test(option_spellings, a_port_alone_keeps_the_host)
{
    static const char *const same[] = {"4790", ":4790", "localhost:4790", "lo:4790"};
    static const char *const wrong[] = {":", "65536", ":x", "localhost:", "example.net", ""};

    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++) {
        ACCEPTED("--http", same[i]);
        cr_assert_str_eq(http_address(), "127.0.0.1:4790");
    }
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        REJECTED("--http", "--http", wrong[i]);
    setenv("AURORA_HTTP", "10.0.0.1", 1);
    ACCEPTED("--http", "4790", "--dns", ":8600");
    cr_assert_str_eq(http_address(), "10.0.0.1:4790");
    cr_assert(net_is_loopback(&config.dns[0]) && config.dns[0].port == 8600);
}

Test(option_spellings, durations_take_units_and_warn_means_warning)
{
    ACCEPTED("--ttl", "5m", "--probe-interval", "250ms", "--log-level", "warn");
    cr_assert_eq(config.ttl_s, 300);
    cr_assert_eq(config.probe_interval_ms, 250);
    cr_assert_eq(config.log_level, LOG_LEVEL_WARNING);
}

Test(option_spellings, names_from_consul_and_urls_as_seeds_get_a_suggestion)
{
    REJECTED("did you mean --seed?", "--retry-join", "a");
    REJECTED("did you mean --data?", "-data-dir=/x");
    REJECTED("did you mean --key-file?", "--encrypt");
    REJECTED("not a URL; try \"10.0.0.1\"", "--seed", "http://10.0.0.1:4780/v1");
    REJECTED("not a URL; try \"[::1]\"", "--seed", "https://me:secret@[::1]:4780");
}

Test(option_spellings, a_tilde_is_the_home_directory_unless_the_path_exists_as_written)
{
    cr_assert_eq(chdir(folder_path(".")), 0);
    setenv("HOME", "/srv/me", 1);
    parse_file("data = ~/x");
    cr_assert_str_eq(config.data, "/srv/me/x");
    cr_assert(mkdir("~", 0700) == 0 && mkdir("~/x", 0700) == 0);
    parse_file("data = ~/x");
    cr_assert_str_eq(config.data, "~/x");
    cr_assert(rmdir("~/x") == 0 && rmdir("~") == 0);
    unsetenv("HOME");
    REJECTED("use a full path", "--data", "~/x");
}

Test(option_spellings, a_semicolon_begins_a_comment_except_in_the_name_of_the_cluster)
{
    parse_file("; note\nname = nas ; mine\nzone = \u201cwest\u201d\nhttp-url = http://a/b;c\n");
    cr_assert_str_eq(config.name, "nas");
    cr_assert_str_eq(config.zone, "west");
    cr_assert_str_eq(config.http_url, "http://a/b;c");
    cr_assert_eq(config.warning_count, 0);
    parse_file("cluster = prod ; main");
    cr_assert_str_eq(config.cluster, "prod ; main", "as nodes of earlier releases read it");
    cr_assert_eq(config.warning_count, 1);
}

Test(option_spellings, replaceable_nodes_with_seeds_ask_to_be_forgotten_soon)
{
    ACCEPTED(NULL);
    cr_assert_eq(config_forget_after_s(&config), 0);
    ACCEPTED("--seed", "a");
    cr_assert_eq(config_forget_after_s(&config), 60);
    ACCEPTED("--seed", "a", "--data", "d");
    cr_assert_eq(config_forget_after_s(&config), 0);
    setenv("KUBERNETES_SERVICE_HOST", "unused", 1);
    cr_assert_eq(config_forget_after_s(&config), 60);
    ACCEPTED("--seed", "a", "--forget-after", "1h");
    cr_assert_eq(config_forget_after_s(&config), 3600);
}
