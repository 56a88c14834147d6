// SPDX-License-Identifier: Apache-2.0
/* test_options.c - the documentation lists the real options and defaults */
#include "node/daemon/config/options.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/gossip.h"

Test(options, defaults_are_those_of_the_core)
{
    struct node_config config;
    struct gossip_config core;

    config_defaults(&config);
    gossip_config_defaults(&core);
    cr_assert_eq(config.orphan_grace_ms, core.orphan_grace_ms);
    cr_assert_eq(config.probe_interval_ms, core.probe_interval_ms);
    cr_assert_eq(config.suspicion_min_ms, core.suspicion_min_ms);
    cr_assert_eq(config.forward_timeout_ms, core.forward_timeout_ms);
    cr_assert_eq(config.rejoin_interval_ms, core.old_member_probe_ms);
    cr_assert_eq(config.join_wait_ms, core.join_alone_ms);
    cr_assert_eq(config.relay, core.relay);
}

Test(options, writing_down_the_documented_default_changes_nothing)
{
    static struct node_config plain, written;
    char usual[OPTION_TEXT_BYTES], name[64], error[ERROR_MAX_BYTES];

    cr_assert_eq(config_parse(&plain, 1, (char *[]){"aurora-node"}, error), CONFIG_RUN);
    for (size_t i = 0; i < options_count; i++) {
        snprintf(name, sizeof name, "--%s", options[i].name);
        if (strcmp(option_default(&options[i], usual), "the host name") == 0)
            snprintf(usual, sizeof usual, "%s", plain.name);
        cr_assert_eq(config_parse(&written, 3, (char *[]){"aurora-node", name, usual}, error),
                     CONFIG_RUN, "%s", error);
        memset(written.histories, 0, sizeof written.histories);
        cr_assert_arr_eq(&written, &plain, sizeof plain, "%s %s", name, usual);
    }
}

Test(options, the_word_for_the_default_undoes_an_earlier_value)
{
    static const char text[] = "client-requests = 5\nclient-requests = auto\n"
                               "cors-origin = null\ncors-origin = auto\n"
                               "orphan-grace = 5\norphan-grace = auto\n"
                               "advertise = eth0, ::1\nadvertise = auto\n"
                               "dns = ::1\ndns = off\nstun = off\nstun = ::1\n";
    static struct node_config config;
    char error[ERROR_MAX_BYTES];

    config_defaults(&config);
    cr_assert(config_parse_text(&config, "file", text, strlen(text), error), "%s", error);
    cr_assert(config.limits.spares_loopback && config.limits.per_second[RATE_REQUESTS] == 10000);
    cr_assert(config.limits.per_second[RATE_REGISTRATIONS] == 5000 &&
              config.limits.per_second[RATE_MESSAGES] == 5000);
    cr_assert(!config.has_cors_origin && strcmp(config.cors_origin, "*") == 0);
    cr_assert(!config.is_grace_fixed && config.orphan_grace_ms == 90000);
    cr_assert(config.advertise_count == 0 && config.advertise_name.host[0] == '\0');
    cr_assert(config.dns_count == 0 && config.stun_count == 1);
}

Test(options, the_help_names_each_with_its_default)
{
    char *help, *line, wanted[64], usual[OPTION_TEXT_BYTES];
    size_t len;
    FILE *out = open_memstream(&help, &len);

    options_print_help(out, true);
    fclose(out);
    for (size_t i = 0; i < options_count; i++) {
        snprintf(wanted, sizeof wanted, "\n  --%s %s", options[i].name, options[i].value);
        line = strstr(strstr(help, "\nNode\n"), wanted);
        cr_assert_not_null(line, "%s", wanted);
        option_default(&options[i], usual);
        const char *next = strstr(line + 1, "\n  -"), *found = strstr(line, usual);
        cr_assert(strcmp(usual, "none") == 0 || (found != NULL && found < next), "%s: %s",
                  options[i].name, usual);
    }
    for (line = help; *line != '\0'; line += strspn(line, "\n")) {
        size_t columns = strcspn(line, "\n");

        cr_assert_leq(columns, 80, "%.*s", (int)columns, line);
        line += columns;
    }
    free(help);
}
