// SPDX-License-Identifier: Apache-2.0
/* user_settings.c - hides the user's AURORA_* variables from the tests
 *
 * The code under test reads its settings from them, so they would change the results. The C tests'
 * own settings stay. tests/integration/support/user_settings.py does the same for pytest. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Takes NAME=VALUE. AURORA_SEED is the simulator's seed if it is a number, and otherwise a list of
 * nodes to join. */
static bool is_user_setting(const char *variable)
{
    const char *equals = strchr(variable, '=');

    if (equals == NULL || !has_prefix(variable, "AURORA_"))
        return false;
    if (has_prefix(variable, "AURORA_SEED="))
        return equals[1] == '\0' || equals[1 + strspn(equals + 1, "0123456789")] != '\0';
    return !has_prefix(variable, "AURORA_TEST_") && !has_prefix(variable, "AURORA_CRASH_WORLDS=");
}

__attribute__((constructor)) static void user_settings_remove(void)
{
    char **kept = environ;

    for (char **variable = environ; *variable != NULL; variable++)
        if (!is_user_setting(*variable))
            *kept++ = *variable;
    *kept = NULL;
}
