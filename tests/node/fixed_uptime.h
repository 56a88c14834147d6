// SPDX-License-Identifier: Apache-2.0
/* fixed_uptime.h - the uptime at which each test starts */
#pragma once

/* 60 days. In milliseconds, that does not fit into 32 bits. */
#define FIXED_UPTIME_S 5184000
