// SPDX-License-Identifier: Apache-2.0
/* test_battery.c - which machines count as laptops */
#include "tools/setup/battery.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[] = "/tmp/test_battery.XXXXXX";

static void put(const char *supply, const char *name, const char *text)
{
    char path[200];
    snprintf(path, sizeof path, "%s/%s", folder, supply);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/%s/%s", folder, supply, name);
    FILE *file = fopen(path, "w");
    cr_assert_not_null(file);
    fputs(text, file);
    fclose(file);
}

static void take_away(const char *supply, const char *name)
{
    char path[200];
    snprintf(path, sizeof path, "%s/%s/%s", folder, supply, name);
    unlink(path);
    snprintf(path, sizeof path, "%s/%s", folder, supply);
    rmdir(path);
}

Test(battery, a_laptop_is_told_from_a_server_with_a_wireless_mouse)
{
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_not(battery_is_there(folder), "a machine without power supplies");
    put("AC", "type", "Mains\n");
    put("mouse", "type", "Battery\n");
    put("mouse", "scope", "Device\n");
    cr_assert_not(battery_is_there(folder));
    put("BAT0", "type", "Battery\n");
    cr_assert(battery_is_there(folder));
    take_away("AC", "type");
    take_away("BAT0", "type");
    take_away("mouse", "type");
    take_away("mouse", "scope");
    rmdir(folder);
}
