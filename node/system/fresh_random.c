// SPDX-License-Identifier: Apache-2.0
/* fresh_random.c - random bytes that are safe even if the virtual machine is cloned */
#include "node/system/fresh_random.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/types.h>

#include "crypto/key.h"

/* Same as Linux's struct vgetrandom_opaque_params, which describes the memory that each thread must
 * provide. */
struct state_kind {
    uint32_t bytes, protection, flags, reserved[13];
};

/* Type of the vDSO's getrandom function. It works like getrandom(2), but needs the thread's own
 * memory in `state`. If `bytes` is SIZE_MAX, it fills in a struct state_kind instead. */
typedef ssize_t quick_random(void *out, size_t length, unsigned flags, void *state, size_t bytes);

static pthread_once_t is_sought = PTHREAD_ONCE_INIT;
static quick_random *quick; /* NULL if the system does not provide this function */
static struct state_kind kind;

static void seek(void)
{
    void *system = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
    void *found = system == NULL ? NULL : dlvsym(system, "__vdso_getrandom", "LINUX_2.6");

    memcpy(&quick, &found, sizeof quick);
    if (quick != NULL && quick(NULL, 0, 0, &kind, SIZE_MAX) != 0)
        quick = NULL;
}

/* Returns the memory in which the vDSO's getrandom keeps this thread's state, or MAP_FAILED. */
static void *own_state(void)
{
    static _Thread_local void *state;

    if (state == NULL)
        state = mmap(NULL, kind.bytes, (int)kind.protection, (int)kind.flags, -1, 0);
    return state;
}

void fresh_random(void *out, size_t length)
{
    pthread_once(&is_sought, seek);
    if (quick == NULL || own_state() == MAP_FAILED ||
        quick(out, length, 0, own_state(), kind.bytes) != (ssize_t)length)
        key_random(out, length);
}
