// SPDX-License-Identifier: Apache-2.0
/* serve_help.h - the text of `aurora help serve` */
#pragma once

extern const char serve_help[];
