// SPDX-License-Identifier: Apache-2.0
/* fresh_random.h - random bytes that are safe even if the virtual machine is cloned
 *
 * If a program generates random bytes in advance and its machine is then cloned, both copies use
 * the same bytes. So each packet needs new ones from the system. Since Linux 6.11, the vDSO
 * provides them without a system call, 20 times as fast. glibc has only used it since version 2.41,
 * and Debian 12 has an older one, so we call the vDSO ourselves. */
#pragma once

#include <stddef.h>

void fresh_random(void *out, size_t length);
