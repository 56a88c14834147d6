// SPDX-License-Identifier: Apache-2.0
/* input.h - loads the snapshot file */
#pragma once

#include "node/storage/mirror.h"
#include "node/storage/unread.h"

/* Returns 0, even if the file is missing or damaged, or else the errno of a failed read. */
int input_load(int dir, struct mirror *, struct unread *);
/* Returns true if the snapshot in this directory has a member. Changes no file and takes no lock,
 * so a node may be running there. */
bool input_has_members(const char *directory);
