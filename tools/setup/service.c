// SPDX-License-Identifier: Apache-2.0
/* service.c - reads and changes the configuration of the node that runs as a service */
#include "tools/setup/service.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/service_names.h"
#include "tools/client/json_text.h"
#include "tools/client/output.h"
#include "tools/client/user_file.h"
#include "tools/setup/program.h"

#define KEYS_DRAFT SERVICE_KEYS ".new"

/* --- Reading --- */

/* Runs aurora-node in this mode on these files. It prints its own errors. */
static bool node_run(const char *mode, const char *config, const char *keys, char **output)
{
    auto_free char *beside = program_beside("aurora-node");
    const char *program = access(beside, X_OK) == 0 ? beside : "aurora-node";
    const char *const words[] = {program,      mode,         "--config", config, "--data",
                                 SERVICE_DATA, "--key-file", keys,       NULL};
    return program_run(words, output);
}

/* The lock is never released. A second command would undo the first one's change. Its file is
 * private, because anybody who can open a file can lock it. */
static bool service_lock(void)
{
    int lock = open("/run/aurora-setup.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
        return true;
    close(lock);
    output_say("another setup command is running on this machine; wait until it has finished");
    return false;
}

json_t *service_read(void)
{
    auto_free char *output = NULL;
    if (access(SERVICE_FOLDER, W_OK) != 0) {
        output_say("cannot change " SERVICE_FOLDER ": %s; %s", strerror(errno),
                   errno == ENOENT ? "the service is not installed" : "try sudo");
        return NULL;
    }
    if (!service_lock())
        return NULL;
    bool is_read = node_run("--settings", SERVICE_CONFIG, SERVICE_KEYS, &output);
    json_t *report = is_read ? json_text_read(output, 0) : NULL;
    if (report == NULL)
        output_say("nothing was changed: " SERVICE_CONFIG
                   " must be valid, and aurora-node must be the same release as aurora");
    return report;
}

const char *service_line(const json_t *report, const char *option)
{
    const char *found = NULL;
    const json_t *line;
    size_t i;
    json_array_foreach(json_object_get(report, "lines"), i, line) {
        if (strcmp(json_text_in(line, "option"), option) == 0)
            found = json_text_of(line, "text");
    }
    return found;
}

/* --- Changing --- */

/* Returns true if the line is `start`, followed by "=". */
static bool line_sets(const char *line, const char *start)
{
    size_t len = strlen(start);
    return strncmp(line, start, len) == 0 && line[len + strspn(line + len, " ")] == '=';
}

/* Moves the lines that set this option from `added` to `out`. Returns false if there are none. */
static bool lines_move(char *added, const char *option, FILE *out)
{
    bool has_moved = false;
    for (char *line = added; *line != '\0';) {
        size_t len = strcspn(line, "\n") + (strchr(line, '\n') != NULL);
        if (!line_sets(line, option)) {
            line += len;
            continue;
        }
        fwrite(line, 1, len, out);
        memmove(line, line + len, strlen(line + len) + 1);
        has_moved = true;
    }
    return has_moved;
}

/* Returns the option that the line between these offsets sets, and in *at where its name begins. */
static const char *option_between(const json_t *report, size_t begin, size_t end, size_t *at)
{
    const json_t *line;
    size_t i;
    json_array_foreach(json_object_get(report, "lines"), i, line) {
        *at = (size_t)json_integer_value(json_object_get(line, "at"));
        if (*at >= begin && *at < end)
            return json_text_in(line, "option");
    }
    return NULL;
}

/* Replaces an example such as "# access = write" by the real setting. Otherwise, a user would later
 * enable the example, which the appended line would override. Lists have no such problem. */
static bool example_replace(const char *line, const json_t *report, char *added, FILE *out)
{
    static const char *const single[] = {"access", "name", "cluster", "relay"};
    for (size_t i = 0; i < sizeof single / sizeof *single && line[0] == '#'; i++)
        if (line_sets(line + 1 + strspn(line + 1, " "), single[i]) &&
            service_line(report, single[i]) == NULL)
            return lines_move(added, single[i], out);
    return false;
}

char *service_edit(const char *text, const json_t *report, const struct service_change *change)
{
    auto_free char *added = memory_own(strdup(change->added));
    char *edited;
    size_t len, at = 0;
    FILE *out = memory_own(open_memstream(&edited, &len));
    for (size_t begin = 0, end; text[begin] != '\0'; begin = end) {
        end = begin + strcspn(text + begin, "\r\n");
        end += text[end] == '\r' && text[end + 1] == '\n' ? 2 : text[end] != '\0';
        const char *option = option_between(report, begin, end, &at);
        auto_free char *word = memory_format(" %s ", option != NULL ? option : "#");
        if (strstr(change->removed, word) != NULL) {
            fwrite(text + begin, 1, at - begin, out); /* indentation, or a byte order mark */
            (void)lines_move(added, option, out);
            fprintf(out, "# removed by `aurora %s`: ", change->command);
            begin = at;
        } else if (example_replace(text + begin, report, added, out)) {
            continue;
        }
        fwrite(text + begin, 1, end - begin, out);
    }
    if (added[0] != '\0') /* begins with a newline, in case the file ends without one */
        fprintf(out, "\n# written by `aurora %s`\n%s", change->command, added);
    fclose(out);
    return edited;
}

static bool has_systemd(void)
{
    return access("/run/systemd/system", F_OK) == 0; /* the same check as sd_booted(3) */
}

bool service_control(const char *verb)
{
    return has_systemd() &&
           program_run((const char *const[]){"systemctl", verb, "aurora", NULL}, NULL);
}

char *service_config_text(const char *path)
{
    char *text = NULL;
    size_t size = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return NULL;
    if (getdelim(&text, &size, '\0', file) < 0) {
        free(text);
        text = ferror(file) ? NULL : memory_own(strdup(""));
    }
    fclose(file);
    return text;
}

bool service_is_cloned(void)
{
    auto_free char *own = service_config_text("/etc/machine-id");
    auto_free char *original = service_config_text(SERVICE_DATA "/machine-id");
    return own != NULL && original != NULL && strncmp(own, original, strcspn(own, "\n")) != 0;
}

bool service_has_room(void)
{
    auto_free char *filler = memory_format("%*s", 16384, "");
    bool has_room = user_file_write(KEYS_DRAFT, filler, false);
    if (!has_room)
        output_say("cannot write to " SERVICE_FOLDER ": %s", strerror(errno));
    unlink(KEYS_DRAFT);
    return has_room;
}

/* Gives the draft the owner and mode of the original, which let the service read it. */
static bool draft_write(const char *draft, const char *original, const char *text)
{
    struct stat about;
    return text != NULL && stat(original, &about) == 0 && user_file_write(draft, text, false) &&
           chown(draft, about.st_uid, about.st_gid) == 0 && chmod(draft, about.st_mode & 0777) == 0;
}

/* The files of one change. The configuration may be a symbolic link, so `path` is its target. */
struct files {
    const char *path, *draft, *old_text;
    const struct service_change *change;
};

static bool drafts_prepare(const struct files *files, const json_t *report)
{
    const char *keys = files->change->keys;
    auto_free char *output = NULL;
    auto_free char *text = service_edit(files->old_text, report, files->change);
    if (!draft_write(files->draft, files->path, text) ||
        (keys != NULL && !user_file_write(KEYS_DRAFT, keys, false))) {
        output_say("cannot write to " SERVICE_FOLDER ": %s", strerror(errno));
        return false;
    }
    if (files->change->is_offline ||
        node_run("--check", files->draft, keys != NULL ? KEYS_DRAFT : SERVICE_KEYS, &output))
        return true;
    output_say("the node rejected the new configuration, so nothing was changed");
    return false;
}

static bool drafts_install(const struct files *files)
{
    const char *old = files->change->old_keys_path;
    if (files->change->keys != NULL && ((unlink(old) != 0 && errno != ENOENT) ||
                                        (link(SERVICE_KEYS, old) != 0 && errno != ENOENT) ||
                                        rename(KEYS_DRAFT, SERVICE_KEYS) != 0))
        return false;
    return rename(files->draft, files->path) == 0;
}

static void files_restore(const struct files *files)
{
    const char *old = files->change->keys != NULL ? files->change->old_keys_path : NULL;
    bool has_keys = old == NULL || rename(old, SERVICE_KEYS) == 0 || errno == ENOENT;
    if (!draft_write(files->draft, files->path, files->old_text) ||
        rename(files->draft, files->path) != 0 || !has_keys)
        output_say("cannot restore the previous configuration: %s", strerror(errno));
    else if (files->change->stays_stopped)
        output_say("the previous configuration has been restored");
    else if (service_control("restart"))
        output_say("the previous configuration has been restored, and the node is running again");
    else
        output_say("the previous configuration has been restored, but the node is not running");
}

static enum service_result files_apply(const struct files *files, const json_t *report)
{
    if (!drafts_prepare(files, report))
        return SERVICE_UNCHANGED;
    if (!drafts_install(files)) {
        output_say("cannot replace the files in " SERVICE_FOLDER ": %s", strerror(errno));
    } else if (files->change->is_offline) {
        return SERVICE_WRITTEN;
    } else if (!has_systemd()) {
        output_say(SERVICE_CONFIG
                   " has changed; systemd is not running, so restart the node yourself");
        return SERVICE_WRITTEN;
    } else if (service_control("restart")) {
        return SERVICE_RUNS;
    } else {
        output_say("the node did not start with the new configuration; see `journalctl -u aurora`");
    }
    files_restore(files);
    return SERVICE_UNCHANGED;
}

enum service_result service_apply(const json_t *report, const struct service_change *change)
{
    auto_free char *path = realpath(SERVICE_CONFIG, NULL);
    auto_free char *old_text = path != NULL ? service_config_text(path) : NULL;
    if (old_text == NULL) {
        output_say("cannot read " SERVICE_CONFIG ": %s", strerror(errno));
        return SERVICE_UNCHANGED;
    }
    auto_free char *draft = memory_format("%s.new", path);
    program_hold_signals(true);
    enum service_result result =
        files_apply(&(struct files){path, draft, old_text, change}, report);
    unlink(draft);
    unlink(KEYS_DRAFT);
    if (result != SERVICE_UNCHANGED) /* otherwise the caller may have more to undo */
        program_hold_signals(false);
    return result;
}
