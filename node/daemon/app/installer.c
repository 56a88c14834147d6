// SPDX-License-Identifier: Apache-2.0
/* installer.c - lets other machines install Aurora from this node */
#include "node/daemon/app/installer.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/daemon/app/pages.h"
#include "node/registry/access/invitations.h"
#include "node/registry/api/api_answer.h"

#define LENGTH_DIGITS 8
#define LENGTH_BYTES  (2 + LENGTH_DIGITS + 1) /* "# 00012345\n" */

bool installer_split(struct span file, struct span *programs, struct span *script)
{
    size_t len = 0;

    if (file.len < LENGTH_BYTES)
        return false;
    const uint8_t *last = file.data + file.len - LENGTH_BYTES;
    if (last[0] != '#' || last[1] != ' ' || last[LENGTH_BYTES - 1] != '\n')
        return false;
    for (size_t i = 0; i < LENGTH_DIGITS; i++) {
        if (last[2 + i] < '0' || last[2 + i] > '9')
            return false;
        len = 10 * len + last[2 + i] - '0';
    }
    if (len < LENGTH_BYTES || len >= file.len)
        return false;
    *programs = span_of(file.data, file.len - len);
    *script = span_of(file.data + file.len - len, len);
    return true;
}

/* Maps a program's file into memory until the process ends. This is safe because the file cannot
 * change or shrink: Linux forbids writing to a running program, and dpkg replaces files whole. */
static struct span file_map(const char *path)
{
    struct stat about;
    void *data = MAP_FAILED;
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return span_of(NULL, 0);
    if (fstat(fd, &about) == 0 && about.st_size > 0)
        data = mmap(NULL, (size_t)about.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    return data == MAP_FAILED ? span_of(NULL, 0) : span_of(data, (size_t)about.st_size);
}

/* Finds the static program that the Debian package has for other machines: for /usr/bin/aurora-node
 * it is /usr/lib/aurora/aurora-node. */
static struct span packaged_program(void)
{
    char own[PATH_MAX] = "", path[PATH_MAX + 32];

    if (readlink("/proc/self/exe", own, sizeof own - 1) < 0)
        return span_of(NULL, 0);
    snprintf(path, sizeof path, "%s/../lib/aurora/aurora-node", dirname(own));
    return file_map(path);
}

static bool installer_take(struct installer *installer, struct span program)
{
    struct span programs, script;

    if (!installer_split(program, &programs, &script)) {
        if (program.len > 0)
            munmap((void *)(uintptr_t)program.data, program.len);
        return false;
    }
    installer->programs = shared_text_lasting(programs);
    installer->script = shared_text_lasting(script);
    return true;
}

static bool installer_find(struct installer *installer)
{
    return installer->script.len > 0 || installer_take(installer, file_map("/proc/self/exe")) ||
           installer_take(installer, packaged_program());
}

static void installer_answer(struct api *api, const struct api_call *call, struct shared_text *body,
                             const char *type)
{
    if (!invitations_are_open(api->options.invitations, api_now_s(api)))
        api_error(api, call->exchange, 404, "no invitation is open; `aurora invite` makes one");
    else if (!installer_find(&api->pages->installer))
        api_error(api, call->exchange, 404,
                  "this node has no programs for other machines: build it with `make static` or "
                  "`make deb`");
    else
        api_answer(
            api, call->exchange,
            &(struct api_answer){.status = 200, .type = type, .body = shared_text_retain(body)});
}

void api_install(struct api *api, const struct api_call *call)
{
    installer_answer(api, call, &api->pages->installer.script, "text/plain; charset=utf-8");
}

void api_install_programs(struct api *api, const struct api_call *call)
{
    installer_answer(api, call, &api->pages->installer.programs, "application/octet-stream");
}
