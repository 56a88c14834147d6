// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits used throughout the daemon, and the reasons for them */
#pragma once

/* Maximum length of an error message. Paths and values in it are truncated to fit. */
#define ERROR_MAX_BYTES 512

/* Larger texts are passed on without being copied. Allocating memory to copy a megabyte would take
 * half a millisecond. */
#define TEXT_COPIED_MAX_BYTES (64u << 10)

/* Longer texts are read and written by a background thread (background.h). Handling this many bytes
 * takes up to 0.7 ms on a slow processor. */
#define BACKGROUND_TEXT_BYTES (16u << 10)
/* Maximum number of tasks waiting for a background thread (background.h). This is enough, because
 * other limits allow only about 1,000 large messages at a time. Must be a power of two. */
#define BACKGROUND_TASKS_MAX 1024

#define LOG_LINE_MAX_BYTES 1024 /* longer lines are truncated, but are still valid JSON */
#define LOG_QUEUE_MAX      1024 /* maximum number of lines waiting to be written */
/* Minimum interval between log lines of the same kind, for events that strangers can cause. */
#define LOG_SELDOM_MS 60000
