// SPDX-License-Identifier: Apache-2.0
/* reset.c - aurora reset: takes this machine out of its cluster, so that it can join another */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/key.h"
#include "crypto/seal.h"
#include "tools/client/command.h"
#include "tools/client/control.h"
#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/setup/new_node.h"
#include "tools/setup/program.h"
#include "tools/setup/service.h"

#define BACKUP_PREFIX "before-"
#define STOP_WAIT_MS  15000 /* a node that is told to leave waits up to 8 s for its jobs */

struct reset {
    const char *data;
    bool purges;
    char backup[48];          /* name of the folder in `data` that receives the old data */
    long long stranded_count; /* queued messages of which the running node has the only copy */
};

/* --- The data directory --- */

/* Moves all files but earlier backups from one open folder to another. */
static bool files_move(int from, int to)
{
    DIR *listing = fdopendir(openat(from, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    bool is_moved = listing != NULL;
    for (const struct dirent *file; is_moved && (file = readdir(listing)) != NULL;) {
        const char *name = file->d_name;
        if (name[0] != '.' && strncmp(name, BACKUP_PREFIX, strlen(BACKUP_PREFIX)) != 0)
            is_moved = renameat(from, name, to, name) == 0;
    }
    int error = errno;
    if (listing != NULL)
        closedir(listing);
    errno = error;
    return is_moved;
}

/* Moves the data into the backup, or back. The old members, peers and queued messages must not
 * reach the next cluster. Follows no link, because the node's user owns the directory. */
static bool data_move(const struct reset *reset, bool is_back)
{
    int dir = open(reset->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC), backup = -1;
    if (dir >= 0 && (is_back || mkdirat(dir, reset->backup, 0700) == 0))
        backup = openat(dir, reset->backup, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    bool is_moved = backup >= 0 && (is_back ? files_move(backup, dir) : files_move(dir, backup));
    if (!is_moved)
        output_say("cannot move the data in %s: %s", reset->data, strerror(errno));
    else if (is_back)
        unlinkat(dir, reset->backup, AT_REMOVEDIR);
    if (backup >= 0)
        close(backup);
    if (dir >= 0)
        close(dir);
    return is_moved;
}

/* Waits until no node holds the lock on the data directory. */
static bool data_is_free(const char *data, long wait_ms)
{
    int dir = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    long end_ms = client_now_ms() + wait_ms;
    bool is_free = dir < 0;
    while (!is_free && !(is_free = flock(dir, LOCK_EX | LOCK_NB) == 0) && client_now_ms() < end_ms)
        usleep(20000);
    if (dir >= 0)
        close(dir);
    if (!is_free)
        output_say("the node is still running; stop it, and run this command again");
    return is_free;
}

/* --- Resetting --- */

/* Prints or deletes the files in `folder` whose names begin with `prefix`. Returns how many it has
 * printed, or could not delete. */
static size_t backups_in(const char *folder, const char *prefix, bool deletes)
{
    DIR *listing = opendir(folder);
    size_t count = 0;
    for (const struct dirent *file; listing != NULL && (file = readdir(listing)) != NULL;) {
        if (strncmp(file->d_name, prefix, strlen(prefix)) != 0)
            continue;
        auto_free char *path = memory_format("%s/%s", folder, file->d_name);
        if (!deletes)
            printf("  delete:   the earlier backup %s\n", path);
        count +=
            !deletes || !program_run((const char *const[]){"rm", "-rf", "--", path, NULL}, NULL);
    }
    if (listing != NULL)
        closedir(listing);
    return count;
}

/* The same for all backups of `reset` and `accept`, which may hold a key that is still valid. */
static size_t backups_all(const struct reset *reset, bool deletes)
{
    size_t count = backups_in(reset->data, BACKUP_PREFIX, deletes);
    if (strcmp(reset->data, SERVICE_DATA) != 0)
        return count;
    return count + backups_in(SERVICE_FOLDER, "keys." BACKUP_PREFIX, deletes);
}

/* Returns true if the node is named like HOST-2, as `aurora accept` does if HOST is taken. */
static bool has_numbered_name(const json_t *report)
{
    char host[256] = "";
    const char *line = service_line(report, "name");
    (void)gethostname(host, sizeof host - 1);
    auto_free char *start = memory_format("name = \"%s-", host);
    if (line == NULL || strncmp(line, start, strlen(start)) != 0)
        return false;
    line += strlen(start);
    return strcmp(line + strspn(line, "0123456789"), "\"") == 0;
}

static void plan_show(const struct reset *reset, const json_t *report)
{
    puts("This machine will leave its cluster. The command will:");
    if (report != NULL)
        printf("  disable:  cluster, seed, %sbind and advertise in " SERVICE_CONFIG "\n",
               has_numbered_name(report) ? "name, " : "");
    if (reset->purges) {
        printf("  delete:   the cluster's key, and the identity, peers and queued messages in %s\n",
               reset->data);
        (void)backups_all(reset, false);
    } else {
        printf("  keep:     the node's data, in %s/%s\n", reset->data, reset->backup);
    }
    if (report != NULL && !reset->purges)
        printf("  keep:     the cluster's key, as " SERVICE_KEYS ".%s\n", reset->backup);
    if (service_line(report, "http") != NULL)
        puts("  keep:     the HTTP port open at the `http` addresses in " SERVICE_CONFIG);
    if (reset->stranded_count > 0)
        printf("  abandon:  %lld queued %s that no other node has; let the recipients read first\n",
               reset->stranded_count, reset->stranded_count == 1 ? "message" : "messages");
}

static bool is_confirmed(const struct request *request, const struct reset *reset)
{
    char answer[16] = "";
    bool loses_data = reset->purges || reset->stranded_count > 0;
    fflush(stdout);
    if (request_option(request, "yes") != NULL || (!isatty(STDIN_FILENO) && !loses_data))
        return true;
    if (isatty(STDIN_FILENO)) {
        fputs("Continue? [y/N] ", stderr);
        (void)!fgets(answer, sizeof answer, stdin);
    }
    if (answer[0] != 'y' && answer[0] != 'Y')
        output_say("nothing was changed; confirm at a terminal, or with --yes");
    return answer[0] == 'y' || answer[0] == 'Y';
}

static bool backups_purge(const struct reset *reset)
{
    return !reset->purges || backups_all(reset, true) == 0;
}

/* For a machine that has already left its cluster. */
static enum exit_status reset_again(const struct request *request, const struct reset *reset)
{
    if (!reset->purges || reset->data == NULL || backups_all(reset, false) == 0) {
        puts("This machine does not belong to a cluster, so nothing was changed.\n"
             "To prepare it for cloning, run `sudo aurora reset --template`.");
        return EXIT_DONE;
    }
    if (!is_confirmed(request, reset) || !backups_purge(reset))
        return EXIT_REFUSED;
    puts("This machine does not belong to a cluster. Its backups have been deleted.");
    return EXIT_DONE;
}

static enum exit_status reset_service(const struct reset *reset, const json_t *report)
{
    uint8_t key[SEAL_KEY_BYTES];
    char keys[HEX_SIZE(SEAL_KEY_BYTES) + 1];
    auto_free char *old_keys = memory_format(SERVICE_KEYS ".%s", reset->backup);
    key_random(key, sizeof key);
    hex_encode(key, sizeof key, keys, sizeof keys);
    memcpy(keys + 2 * sizeof key, "\n", 2);
    const struct service_change change = {.command = "reset",
                                          .removed = has_numbered_name(report)
                                                         ? " cluster seed name bind advertise "
                                                         : " cluster seed bind advertise ",
                                          .added = "",
                                          .keys = keys,
                                          .old_keys_path = old_keys,
                                          .stays_stopped = true};
    program_hold_signals(true);
    (void)service_control("stop");
    if (!data_is_free(reset->data, 0))
        return EXIT_REFUSED;
    if (data_move(reset, false) && service_apply(report, &change) != SERVICE_UNCHANGED)
        return backups_purge(reset) ? EXIT_DONE : EXIT_REFUSED;
    (void)service_control("stop");
    if (data_move(reset, true) && service_control("start"))
        output_say("the node is back in its cluster");
    return EXIT_REFUSED;
}

/* The configuration and the key of the user's own node are in its data directory. */
static enum exit_status reset_own(const struct reset *reset)
{
    json_decref(control_look(reset->data, "leave"));
    if (!data_is_free(reset->data, STOP_WAIT_MS))
        return EXIT_REFUSED;
    program_hold_signals(true);
    return data_move(reset, false) && backups_purge(reset) ? EXIT_DONE : EXIT_REFUSED;
}

static void backup_name(struct reset *reset)
{
    struct tm parts;
    time_t now = time(NULL);
    for (bool is_taken = true; is_taken; now++) {
        strftime(reset->backup, sizeof reset->backup, BACKUP_PREFIX "%Y%m%d-%H%M%S",
                 localtime_r(&now, &parts));
        auto_free char *path = memory_format("%s/%s", reset->data, reset->backup);
        is_taken = access(path, F_OK) == 0;
    }
}

/* Copies with the same lease.key derive the same lease tokens. The files are the users' own, and
 * programs on other machines may rely on a shared one, so this does not delete them. */
static void lease_keys_warn(void)
{
    for (const struct passwd *user; (user = getpwent()) != NULL;) {
        auto_free char *path = memory_format("%s/.config/aurora-p2p/lease.key", user->pw_dir);
        if (access(path, F_OK) == 0)
            output_say("WARNING: delete %s, or all copies will share its lease tokens", path);
    }
    endpwent();
}

/* Leaves the service enabled but stopped, as after an installation into a system image. */
static enum exit_status reset_template(const struct request *request)
{
    static const char *const delete_all[] = {"sh", "-ec",
                                             "rm -f " SERVICE_KEYS " " SERVICE_KEYS "[.~]*\n"
                                             "[ ! -d " SERVICE_DATA " ] || find " SERVICE_DATA
                                             " -mindepth 1 -delete",
                                             NULL};
    const struct service_change change = {.command = "reset",
                                          .removed = " cluster seed name bind advertise ",
                                          .added = "",
                                          .is_offline = true};
    if (request->data != NULL && strcmp(request->data, SERVICE_DATA) != 0)
        return request_refuse(request, "--template applies only to the service");
    json_auto_t *report = service_read();
    if (report == NULL)
        return EXIT_REFUSED;
    puts("This machine will become a template for others. The command will:\n"
         "  stop:     the node, until the next boot\n"
         "  disable:  cluster, seed, name, bind and advertise in " SERVICE_CONFIG "\n"
         "  delete:   the cluster's key, its backups, and everything in " SERVICE_DATA);
    auto_free char *target = realpath(SERVICE_KEYS, NULL);
    if (target != NULL && strcmp(target, SERVICE_KEYS) != 0)
        output_say("WARNING: the key file is a link to %s; keep that file out of the image",
                   target);
    lease_keys_warn();
    if (!is_confirmed(request, &(struct reset){.purges = true}) ||
        service_apply(report, &change) == SERVICE_UNCHANGED)
        return EXIT_REFUSED;
    program_hold_signals(true);
    (void)service_control("stop");
    if (!data_is_free(SERVICE_DATA, 0) || !program_run(delete_all, NULL))
        return EXIT_REFUSED;
    puts("Shut the machine down and copy it. Each copy gets its own key and identity at boot.");
    return EXIT_DONE;
}

static enum exit_status run_reset(const struct request *request)
{
    if (request_option(request, "template") != NULL)
        return reset_template(request);
    struct reset reset = {.data = request->data,
                          .purges = request_option(request, "purge") != NULL};
    bool is_service = reset.data != NULL && strcmp(reset.data, SERVICE_DATA) == 0;
    /* Any other directory may contain files that are not the node's. */
    if (reset.data != NULL && !is_service && !local_is_own_folder(reset.data))
        return request_refuse(request,
                              "%s is not the data directory of an installed node. Stop that node "
                              "with `aurora leave`, and use a new directory for the next cluster",
                              reset.data);
    json_auto_t *report = is_service ? service_read() : NULL;
    if ((is_service && report == NULL) || !key_library_init())
        return EXIT_REFUSED;
    auto_free char *config = memory_format("%s/node.conf", reset.data != NULL ? reset.data : "");
    if (is_service ? new_node_cluster_line(report) == NULL
                   : reset.data == NULL || access(config, F_OK) != 0)
        return reset_again(request, &reset);
    json_auto_t *running = control_look(reset.data, "status");
    reset.stranded_count = json_integer_value(json_object_get(running, "stranded_messages"));
    backup_name(&reset);
    plan_show(&reset, report);
    if (!is_confirmed(request, &reset))
        return EXIT_REFUSED;
    enum exit_status status = is_service ? reset_service(&reset, report) : reset_own(&reset);
    if (status == EXIT_DONE)
        puts("This machine has left its cluster, and can accept another invitation.\n"
             "To remove its old entry, run `sudo aurora forget NAME` on one of the other nodes.");
    return status;
}

const struct command command_reset = {
    .name = "reset",
    .arguments = "[--purge | --template] [--yes]",
    .summary = "Permanently remove this machine from its cluster",
    .help =
        "The node becomes a standalone node with a new key and identity, and can accept another\n"
        "invitation. The command lists its changes first and, on a terminal, asks you to confirm\n"
        "them. The old key and data are kept as a backup.\n"
        "\n"
        "  --purge          delete the old key and data, and all earlier backups\n"
        "  --template       like --purge, but stop the node, so that the machine can be cloned\n"
        "  --yes            skip the confirmation. Without a terminal, it is required for\n"
        "                   --purge, and if the node has the only copy of a queued message\n"
        "\n"
        "example: sudo aurora reset",
    .options = "",
    .flags = "purge template yes ",
    .run = run_reset,
};
