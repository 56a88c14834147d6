// SPDX-License-Identifier: Apache-2.0
/* instructions.h - counts the instructions that a thread executes, whatever the machine's load
 *
 * The thread is single-stepped, since virtual machines rarely have performance counters. Each step
 * takes microseconds, so count only short pieces of code. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Returns false except on x86-64 without sanitizers. */
bool instructions_can_count(void);
void instructions_begin(void);
/* Returns the number of instructions since instructions_begin. */
size_t instructions_end(void);
