// SPDX-License-Identifier: Apache-2.0
/* arguments.h - checks the arguments of a tool call against the tool's schema (schema.h) */
#pragma once

#include "addons/mcp/node/rpc.h"
#include "base/buffer.h"

/* Returns false if an argument is misspelled, missing or of the wrong type, and explains this in
 * `fault`. If `is_strict`, also rejects any other unknown argument: a model that invents one
 * expects an effect, whereas a script may rely on the schema, which allows it. The tool must
 * exist. */
bool arguments_check(struct span tool, const struct rpc_arguments *, bool is_strict,
                     struct buffer *fault);
