// SPDX-License-Identifier: Apache-2.0
/* metrics.h - gauges summed over all HTTP threads */
#pragma once

struct api;

/* Updates this thread's gauges, so that any thread can add up those of all threads. */
void api_publish(struct api *);
