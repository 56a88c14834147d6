// SPDX-License-Identifier: Apache-2.0
/* group_subscription.h - streams a group's messages over plain HTTP, as server-sent events */
#pragma once

#include <stdbool.h>

struct api;
struct api_call;

/* Responds with a stream of the messages to the group call->id. If the node has not completed its
 * first sync yet, the stream opens anyway and waits: a browser's EventSource would never reconnect
 * after a 503. */
void group_subscription_open(struct api *, const struct api_call *);
/* Lets clients join their groups after waiting for the node's first sync. Handles only a few at a
 * time, so call this in each loop iteration. Returns false if more clients are waiting. */
bool group_subscriptions_join(struct api *);
/* Sends keep-alives to idle streams. Call this regularly. */
void group_subscriptions_on_time(struct api *);
