// SPDX-License-Identifier: Apache-2.0
/* uninstall.c - aurora uninstall: runs the script that the installer has left for this */
#include <errno.h>
#include <unistd.h>

#include "tools/client/command.h"
#include "tools/client/local.h"
#include "tools/client/memory.h"
#include "tools/setup/program.h"

static enum exit_status run_uninstall(const struct request *request)
{
    auto_free char *script = program_beside("../lib/aurora/uninstall");
    auto_free char *folder = program_beside("");
    bool purges = request_option(request, "purge") != NULL;
    folder[strlen(folder) - 1] = '\0';
    if (request->data != NULL && strcmp(request->data, SERVICE_DATA) != 0 &&
        !local_is_own_folder(request->data))
        return request_refuse(request, "--data: %s is not the directory of an installed node",
                              request->data);
    if (access(script, F_OK) == 0) {
        execl("/bin/sh", "sh", script, folder, purges ? "--purge" : "--keep",
              request_option(request, "yes") != NULL ? "--yes" : "--ask", (char *)NULL);
        output_say("cannot run %s: %s", script, strerror(errno));
    } else if (strcmp(folder, "/usr/bin") == 0) {
        output_say("Aurora was installed as a package; on Debian, remove it with: sudo apt-get %s "
                   "aurora-node aurora",
                   purges ? "purge" : "remove");
    } else {
        output_say("this program was not installed by Aurora's installer. After `make install`, "
                   "run `sudo make uninstall%s` in the source directory",
                   purges ? " PURGE=1" : "");
    }
    return EXIT_REFUSED;
}

const struct command command_uninstall = {
    .name = "uninstall",
    .arguments = "[--purge] [--yes]",
    .summary = "Remove Aurora from this machine",
    .help =
        "Stops the node, and removes the programs and the service. The command lists what it\n"
        "will delete and, on a terminal, asks you to confirm. The configuration, key and data\n"
        "are kept.\n"
        "\n"
        "  --purge          also delete the configuration, key and data, and the user and groups\n"
        "  --yes            skip the confirmation; required for --purge without a terminal\n"
        "\n"
        "example: sudo aurora uninstall",
    .options = "",
    .flags = "purge yes ",
    .run = run_uninstall,
};
