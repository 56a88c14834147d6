// SPDX-License-Identifier: Apache-2.0
/* battery.c - looks for a battery in Linux's list of power supplies */
#include "tools/setup/battery.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

/* Returns true if the file's first line is `text`. */
static bool file_says(const char *supply, const char *name, const char *text)
{
    char path[300], line[32] = "";
    snprintf(path, sizeof path, "%s/%s", supply, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return false;
    bool is_read = fgets(line, sizeof line, file) != NULL;
    fclose(file);
    line[strcspn(line, "\n")] = '\0';
    return is_read && strcmp(line, text) == 0;
}

bool battery_is_there(const char *folder)
{
    char pattern[200];
    bool is_there = false;
    glob_t found = {0};
    snprintf(pattern, sizeof pattern, "%s/*", folder);
    if (glob(pattern, 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++) /* the battery of a mouse has scope "Device" */
            is_there |= file_says(found.gl_pathv[i], "type", "Battery") &&
                        !file_says(found.gl_pathv[i], "scope", "Device");
    globfree(&found);
    return is_there;
}
