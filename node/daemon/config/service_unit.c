// SPDX-License-Identifier: Apache-2.0
/* service_unit.c - asks systemd how it runs the node, so that --check sees the same settings */
#include "node/daemon/config/service_unit.h"

#include <ctype.h>
#include <glob.h>
#include <grp.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wordexp.h>

#include "base/input.h"
#include "base/service_names.h"
#include "node/daemon/config/exposure.h"
#include "node/daemon/config/retired.h"

#define UNIT_CONFIG      "/etc/aurora/node.conf"
#define UNIT_KEYS        "/etc/aurora/keys"
#define UNIT_CREDENTIALS "/run/credentials/aurora.service"
#define UNIT_MAX_BYTES   65536
#define WORDS_MAX        1024

/* The output of `systemctl show`, with a NUL after each line. Empty if there is no unit. */
static char unit[UNIT_MAX_BYTES];

/* Returns the value of the next line after `after` that begins with `key`, or "". */
static const char *unit_next(const char *key, const char *after)
{
    for (const char *line = after != NULL ? after + strlen(after) + 1 : unit; *line != '\0';
         line += strlen(line) + 1)
        if (strncmp(line, key, strlen(key)) == 0)
            return line + strlen(key);
    return "";
}

static bool unit_read(void)
{
    /* NOLINTNEXTLINE(bugprone-command-processor,cert-env33-c): the command is a constant */
    FILE *output = popen("systemctl show-environment 2>/dev/null | sed -n 's/^AURORA_/Global=&/p';"
                         "systemctl show aurora.service -p Environment,EnvironmentFiles,ExecStart,"
                         "UnsetEnvironment,User,WorkingDirectory,ProtectHome,PrivateTmp,BindPaths,"
                         "BindReadOnlyPaths,InaccessiblePaths,Group,SupplementaryGroups "
                         "2>/dev/null",
                         "re");
    if (output == NULL)
        return false;
    size_t len = fread(unit, 1, sizeof unit - 2, output);
    bool is_read = pclose(output) == 0;

    for (size_t i = 0; i < len; i++)
        if (unit[i] == '\n')
            unit[i] = '\0';
    if (!is_read || strstr(unit_next("ExecStart=", NULL), "aurora-node") == NULL)
        unit[0] = '\0';
    return unit[0] != '\0';
}

/* Sets a variable from NAME=VALUE, where the value may be in quotes. */
static void variable_set(char *text)
{
    char *equals = strchr(text, '=');

    if (equals == NULL)
        return;
    *equals = '\0';
    struct span value = input_trim(span_of_text(equals + 1));
    if (value.len >= 2 && strchr("\"'", value.data[0]) != NULL &&
        value.data[0] == value.data[value.len - 1])
        value = span_of(value.data + 1, value.len - 2);
    memmove(equals + 1, value.data, value.len);
    equals[1 + value.len] = '\0';
    (void)setenv(text + strspn(text, " \t"), equals + 1, 1);
}

/* Removes a variable, given as NAME, or as NAME=VALUE if only that value is to be removed. */
static void variable_unset(char *text)
{
    const char *name = strsep(&text, "="), *value = getenv(name);

    if (value != NULL && (text == NULL || strcmp(value, text) == 0))
        (void)unsetenv(name);
}

static void variables_apply(const char *list, void (*apply)(char *))
{
    wordexp_t words;

    if (wordexp(list, &words, WRDE_NOCMD) != 0)
        return;
    for (size_t i = 0; i < words.we_wordc; i++)
        apply(words.we_wordv[i]);
    wordfree(&words);
}

/* Reads the files that match a pattern. Returns false if there are none. */
static bool variables_read(const char *pattern)
{
    char line[UNIT_MAX_BYTES];
    glob_t paths;

    if (glob(pattern, 0, NULL, &paths) != 0)
        return false;
    for (size_t i = 0; i < paths.gl_pathc; i++) {
        FILE *file = fopen(paths.gl_pathv[i], "re");
        while (file != NULL && fgets(line, sizeof line, file) != NULL) {
            line[strcspn(line, "\n")] = '\0';
            variable_set(line);
        }
        if (file != NULL)
            (void)fclose(file);
    }
    globfree(&paths);
    return true;
}

/* Follows the order of "Environment Variables in Spawned Processes" in systemd.exec(5). */
static bool environment_replace(char error[ERROR_MAX_BYTES])
{
    char text[PATH_MAX];

    for (size_t i = 0; i < options_count; i++)
        (void)unsetenv(option_variable(options[i].name, text));
    for (const struct retired_setting *row = retired_settings; row->name != NULL; row++)
        (void)unsetenv(option_variable(row->name, text));
    (void)setenv("STATE_DIRECTORY", SERVICE_DATA, 1);
    (void)setenv("CREDENTIALS_DIRECTORY", UNIT_CREDENTIALS, 1);
    for (const char *at = NULL; *(at = unit_next("Global=", at)) != '\0';)
        variables_apply(at, variable_set);
    variables_apply(unit_next("Environment=", NULL), variable_set);
    /* Each line has the form "PATH (ignore_errors=no)". */
    for (const char *at = NULL; *(at = unit_next("EnvironmentFiles=", at)) != '\0';) {
        (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(at, "(") - 1, at);
        if (!variables_read(text) && strstr(at, "(ignore_errors=no)") != NULL) {
            (void)snprintf(
                error, ERROR_MAX_BYTES,
                "the service cannot start, because its EnvironmentFile=%.300s is missing", text);
            return false;
        }
    }
    variables_apply(unit_next("UnsetEnvironment=", NULL), variable_unset);
    return true;
}

/* Splits the unit's command line after the program's name, and expands its variables. */
static bool command_split(wordexp_t *words)
{
    static char text[2 * UNIT_MAX_BYTES];
    const char *at = strstr(unit_next("ExecStart=", NULL), "argv[]=");
    size_t len = 0;

    at = at != NULL ? strstr(at, "aurora-node ") : NULL;
    const char *end = at != NULL ? strstr(at, " ; ") : NULL;
    if (end == NULL)
        return false;
    for (; at < end; at++) {
        if (strchr("*?[|&;<>()'\"\\`~", *at) != NULL) /* which systemd takes literally */
            text[len++] = '\\';
        text[len++] = *at;
    }
    text[len] = '\0';
    return wordexp(text, words, WRDE_NOCMD) == 0;
}

/* Adds the unit's options to `out`, each as --NAME=VALUE. systemctl prints no quotes, so a value
 * extends to the next option. */
static int options_add(char **out, int count)
{
    static char text[UNIT_MAX_BYTES], keys[] = "--key-file=" UNIT_KEYS;
    wordexp_t words;
    size_t len = 0;
    int first = count;

    if (!command_split(&words))
        return count;
    for (size_t i = 0; i < words.we_wordc && count < WORDS_MAX / 2 && len < sizeof text - 1; i++) {
        const char *word = words.we_wordv[i];
        bool is_option = strncmp(word, "--", 2) == 0;

        if (is_option)
            out[count++] = text + ++len;
        if (count == first)
            continue;
        const char *glue = is_option ? "" : strchr(out[count - 1], '=') != NULL ? " " : "=";
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s", glue, word);
    }
    wordfree(&words);
    /* Each start copies the keys to one of these files, depending on the unit's release. */
    for (int i = first; i < count; i++)
        if (strcmp(out[i], "--key-file=/run/aurora/keys") == 0 ||
            strcmp(out[i], "--key-file=" UNIT_CREDENTIALS "/keys") == 0)
            out[i] = keys;
    return count;
}

/* Removes an option from `words`. Returns the last occurrence, or NULL. */
static char *option_remove(char **words, int *count, const char *start)
{
    char *last = NULL;
    int kept = 0;

    for (int i = 0; i < *count; i++)
        if (strstr(words[i], start) == words[i])
            last = words[i];
        else
            words[kept++] = words[i];
    *count = kept;
    return last;
}

/* Returns true for the service's file, and for the draft of it that the setup commands check. */
static bool is_installed(const char *file)
{
    char given[PATH_MAX], installed[PATH_MAX];

    if (realpath(file, given) == NULL || realpath(UNIT_CONFIG, installed) == NULL ||
        strstr(given, installed) != given)
        return false;
    const char *suffix = given + strlen(installed);
    return suffix[0] == '\0' || strcmp(suffix, ".new") == 0;
}

static bool has_systemd(void)
{
    return access("/run/systemd/system", F_OK) == 0;
}

bool service_unit_owns(const struct node_config *config)
{
    struct stat given, service;

    return has_systemd() && stat(config->file, &given) == 0 && stat(UNIT_CONFIG, &service) == 0 &&
           given.st_dev == service.st_dev && given.st_ino == service.st_ino;
}

bool service_unit_excuses(struct node_config *config, const char *problem)
{
    if (!config->is_check || config->is_check_local || config->file[0] == '\0' ||
        is_installed(config->file))
        return false;
    /* --dns has the same problem for UDP and TCP. */
    if (config->warning_count == 0 ||
        strcmp(config->warnings[config->warning_count - 1], problem) != 0)
        config_warn(config, "%s", problem);
    config->is_for_other_machine = true;
    return true;
}

enum config_outcome service_unit_apply(struct node_config *config, enum config_outcome outcome,
                                       int argc, char **argv, char error[ERROR_MAX_BYTES])
{
    char file[sizeof "--config=" + CONFIG_PATH_MAX_BYTES], *words[WORDS_MAX] = {argv[0]};

    if (!(service_unit_owns(config) || (has_systemd() && is_installed(config->file))) ||
        argc > WORDS_MAX / 2 - 1 || !unit_read())
        return outcome;
    if (!environment_replace(error))
        return CONFIG_WRONG;
    int count = options_add(words, 1);
    /* The caller names these files itself. Only root can read the keys, so the unit's are used only
     * if the configuration would otherwise be invalid. */
    (void)option_remove(words, &count, "--config=");
    (void)option_remove(words, &count, "--data=");
    char *keys = option_remove(words, &count, "--key-file=");
    (void)snprintf(file, sizeof file, "--config=%s", config->file);
    words[count++] = file;
    for (int i = 1; i < argc; i++)
        words[count++] = argv[i];
    outcome = config_parse(config, count, words, error);
    if (keys != NULL && config->key_file[0] == '\0' &&
        (config->access != ACCESS_OPEN || exposure_lacks_key(config))) {
        words[count++] = keys;
        outcome = config_parse(config, count, words, error);
    }
    if (*unit_next("InaccessiblePaths=", NULL) != '\0')
        config_warn(config, "the check ignores the unit's InaccessiblePaths=, so the service may "
                            "see other files");
    return outcome;
}

enum config_outcome service_unit_parse(struct node_config *config, char error[ERROR_MAX_BYTES])
{
    char *words[WORDS_MAX] = {(char[]){"aurora-node"}, (char[]){"--check=local"},
                              (char[]){"--config=" UNIT_CONFIG}, (char[]){"--data=" SERVICE_DATA},
                              (char[]){"--key-file=" UNIT_KEYS}};
    int count = 5;
    bool has_unit = has_systemd() && unit_read();

    if (!environment_replace(error))
        return CONFIG_WRONG;
    if (has_unit)
        count = options_add(words, 2);
    /* As for systemd, "-" lets the directory be missing. */
    const char *directory = unit_next("WorkingDirectory=", NULL);
    if (chdir(directory + strspn(directory, "!-")) != 0)
        (void)!chdir("/");
    return config_parse(config, count, words, error);
}

void service_unit_join_groups(void)
{
    static gid_t groups[NGROUPS_MAX];
    char names[PATH_MAX], *rest = names, *name;
    int count = getgroups(NGROUPS_MAX, groups);

    (void)snprintf(names, sizeof names, "%s %s", unit_next("Group=", NULL),
                   unit_next("SupplementaryGroups=", NULL));
    while (count >= 0 && count < NGROUPS_MAX && (name = strsep(&rest, " ")) != NULL) {
        const struct group *group = getgrnam(name);

        if (group != NULL || isdigit((unsigned char)name[0]))
            groups[count++] = group != NULL ? group->gr_gid : (gid_t)strtoul(name, NULL, 10);
    }
    if (count >= 0)
        (void)setgroups((size_t)count, groups);
}

/* If the unit mounts another file or directory at this path, replaces the path by that of the
 * source, and returns true. Each mount has the form [-]SOURCE:TARGET[:OPTION]. */
static bool mount_follow(char *path, size_t size)
{
    static char list[UNIT_MAX_BYTES];
    char source[PATH_MAX], *rest = list, *mount;

    (void)snprintf(list, sizeof list, "%s %s", unit_next("BindPaths=", NULL),
                   unit_next("BindReadOnlyPaths=", NULL));
    while ((mount = strsep(&rest, " ")) != NULL) {
        const char *from = strsep(&mount, ":"), *to = strsep(&mount, ":");
        size_t len = to != NULL ? strlen(to) : 0;

        if (len == 0 || strncmp(path, to, len) != 0 || (path[len] != '\0' && path[len] != '/'))
            continue;
        (void)snprintf(source, sizeof source, "%s%s", from + (from[0] == '-'), path + len);
        (void)snprintf(path, size, "%.*s", (int)size - 1, source);
        return true;
    }
    return false;
}

const char *service_unit_user(void)
{
    const char *user = unit_next("User=", NULL);

    return unit[0] == '\0' ? NULL : user[0] != '\0' ? user : "root";
}

bool service_unit_resolve(char *path, size_t size, char error[ERROR_MAX_BYTES])
{
    static const char *const hidden[][2] = {
        {"/home/", "ProtectHome="}, {"/root/", "ProtectHome="},   {"/run/user/", "ProtectHome="},
        {"/tmp/", "PrivateTmp="},   {"/var/tmp/", "PrivateTmp="},
    };
    char real[PATH_MAX];

    if (unit[0] == '\0' || path[0] == '\0')
        return true;
    if (path[0] != '/') {
        (void)snprintf(real, sizeof real, "%s/%s", unit_next("WorkingDirectory=", NULL), path);
        (void)snprintf(path, size, "%.*s", (int)size - 1, real);
    }
    if (mount_follow(path, size) || realpath(path, real) == NULL)
        return true;
    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++) {
        const char *value = unit_next(hidden[i][1], NULL);

        if ((strstr(real, hidden[i][0]) != real && strstr(path, hidden[i][0]) != path) ||
            strcmp(value, "no") == 0 || strcmp(value, "read-only") == 0)
            continue;
        (void)snprintf(error, ERROR_MAX_BYTES,
                       "the service cannot read %.300s, because its unit hides %s (%s%.16s); move "
                       "the file to /etc/aurora",
                       path, hidden[i][0], hidden[i][1], value);
        return false;
    }
    return true;
}
