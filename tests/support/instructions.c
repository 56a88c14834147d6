// SPDX-License-Identifier: Apache-2.0
/* instructions.c - counts the instructions that a thread executes, whatever the machine's load */
#include "tests/support/instructions.h"

#include <signal.h>

#if defined(__x86_64__) && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__) && \
    !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer) &&                  \
    !__has_feature(memory_sanitizer)
#define CAN_STEP 1
#else
#define CAN_STEP 0
#endif

#define TRAP_FLAG 0x100

static volatile sig_atomic_t is_counting, step_count;

static void instructions_on_trap(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)info;
    (void)context;
#if CAN_STEP
    greg_t *flags = &((ucontext_t *)context)->uc_mcontext.gregs[REG_EFL];
    *flags = is_counting ? *flags | TRAP_FLAG : *flags & ~TRAP_FLAG;
#endif
    step_count++;
}

void instructions_begin(void)
{
    const struct sigaction action = {.sa_sigaction = instructions_on_trap, .sa_flags = SA_SIGINFO};

    (void)sigaction(SIGTRAP, &action, NULL);
    step_count = 0;
    is_counting = true;
    (void)raise(SIGTRAP);
}

size_t instructions_end(void)
{
    is_counting = false;
    return (size_t)step_count;
}

bool instructions_can_count(void)
{
    return CAN_STEP;
}
