// SPDX-License-Identifier: Apache-2.0
/* version.h - the version of all programs, packages and pages
 *
 * The packages and docs/openapi.yaml need the number as a literal. `make tidy` lists any that
 * differ. */
#pragma once

#define AURORA_VERSION "2.0.0"

/* Prints the output of --version: "aurora 1.2.0 (0b120a0)", or without the commit if it is unknown.
 * Scripts read the second word. */
void version_print(const char *program);
