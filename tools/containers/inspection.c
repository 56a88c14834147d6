// SPDX-License-Identifier: Apache-2.0
/* inspection.c - reads times and health from the engine's description of a container */
#include "tools/containers/inspection.h"

#include <string.h>
#include <time.h>

#include "tools/client/json_text.h"

#define NS_PER_S INT64_C(1000000000)

int64_t inspection_time_ns(const char *text)
{
    struct tm time = {0}, zone = {0};
    int64_t fraction_ns = 0, unit_ns = NS_PER_S;
    const char *rest = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &time) : NULL;

    if (rest != NULL && *rest == '.')
        for (rest++; *rest >= '0' && *rest <= '9'; rest++)
            fraction_ns += (*rest - '0') * (unit_ns /= 10);
    if (rest == NULL || strptime(rest, "%z", &zone) == NULL)
        return 0;
    int64_t seconds = timegm(&time) - zone.tm_gmtoff;
    return seconds > 0 && seconds < INT64_MAX / NS_PER_S ? seconds * NS_PER_S + fraction_ns : 0;
}

/* Nodes compare these texts to order containers by age, so all have one length and time zone. */
json_t *inspection_creation_time(const json_t *container)
{
    int64_t ns = inspection_time_ns(json_text_of(container, "Created"));
    time_t seconds = (time_t)(ns / NS_PER_S);
    char text[32];
    struct tm time;

    (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &time));
    return json_sprintf("%s.%09dZ", text, (int)(ns % NS_PER_S));
}

json_t *inspection_health_report(const json_t *state)
{
    const char *health = json_text_in(json_object_get(state, "Health"), "Status");
    const char *reason = json_is_true(json_object_get(state, "Paused")) ? "the container is paused"
                         : strcmp(health, "unhealthy") == 0 ? "the container's health check fails"
                                                            : NULL;

    if (strcmp(health, "starting") == 0)
        return NULL;
    return json_pack("{s:s, s:s*}", "health", reason ? "unhealthy" : "healthy", "reason", reason);
}
