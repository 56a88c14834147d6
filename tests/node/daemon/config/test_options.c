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

Test(options, the_help_names_each_with_its_default)
{
    char *help, *line, wanted[64], usual[OPTION_TEXT_BYTES];
    size_t len;
    FILE *out = open_memstream(&help, &len);

    options_print_help(out);
    fclose(out);
    for (size_t i = 0; i < options_count; i++) {
        snprintf(wanted, sizeof wanted, "\n  --%s %s", options[i].name, options[i].value);
        line = strstr(help, wanted);
        cr_assert_not_null(line, "%s", wanted);
        option_default(&options[i], usual);
        const char *next = strstr(line + 1, "\n  --"), *found = strstr(line, usual);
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
