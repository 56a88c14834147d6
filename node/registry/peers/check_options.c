// SPDX-License-Identifier: Apache-2.0
/* check_options.c - parses the options of the health check in a registration */
#include "node/registry/peers/check_options.h"

#include "base/input.h"
#include "base/json_scan.h"

bool check_options_text(struct registration_body *body, const char *key, struct span *out)
{
    *out = json_scan_member(body->values[BODY_CHECK], key);
    if (span_equal(*out, span_of("null", 4)))
        out->len = 0;
    return out->len == 0 || out->data[0] != '"' || registration_body_string(body, *out, out);
}

static bool check_number(struct registration_body *body, const char *key, unsigned most,
                         uint8_t *out)
{
    struct span text;
    uint64_t number = 0;

    if (!check_options_text(body, key, &text) ||
        (text.len > 0 && (!input_number(text, most, &number) || number == 0)))
        return registration_body_refuse(body, 400, "check.%s: must be a whole number from 1 to %u",
                                        key, most);
    *out = (uint8_t)number;
    return true;
}

/* Sets *out if the member has the opposite of its default value. */
static bool check_switch(struct registration_body *body, const char *key, bool by_default,
                         bool *out)
{
    struct span text;
    bool is_read = check_options_text(body, key, &text),
         is_true = span_equal(text, span_of_text("true"));

    if (!is_read || (text.len > 0 && !is_true && !span_equal(text, span_of_text("false"))))
        return registration_body_refuse(body, 400, "check.%s: must be true or false", key);
    *out = text.len > 0 && is_true != by_default;
    return true;
}

static bool check_http_read(struct registration_body *body, struct health *health)
{
    struct span host = json_scan_member(body->values[BODY_CHECK], "host");

    if (!check_switch(body, "https", false, &health->uses_tls) ||
        !check_switch(body, "verify", true, &health->skips_verify))
        return false;
    if (host.len > 0 && !span_equal(host, span_of_text("null")) &&
        (!registration_body_string(body, host, &health->host) ||
         !health_host_is_fine(health->host)))
        return registration_body_refuse(
            body, 400,
            "check.host: must be a host name with an optional port, such as "
            "example.com:8443, of at most %d bytes",
            HEALTH_TARGET_MAX_BYTES);
    if (health->path.len == 0 && (health->uses_tls || health->host.len > 0))
        return registration_body_refuse(body, 400, "check.%s: requires check.path",
                                        health->uses_tls ? "https" : "host");
    if (health->skips_verify && !health->uses_tls)
        return registration_body_refuse(body, 400, "check.verify: requires \"https\":true");
    return health_target_fits(health) ||
           registration_body_refuse(
               body, 400,
               "check.%s: with a host or a threshold, the path and the host must be at most %d "
               "bytes in total",
               health->host.len > 0 ? "host" : "path", HEALTH_TARGET_MAX_BYTES);
}

bool check_options_read(struct registration_body *body, struct health *health)
{
    if (!check_number(body, "interval_seconds", HEALTH_INTERVAL_MAX_S, &health->interval_s) ||
        !check_number(body, "timeout_seconds", HEALTH_TIMEOUT_MAX_S, &health->timeout_s) ||
        !check_number(body, "failure_threshold", HEALTH_THRESHOLD_MAX,
                      &health->failure_threshold) ||
        !check_number(body, "success_threshold", HEALTH_THRESHOLD_MAX,
                      &health->success_threshold) ||
        !check_http_read(body, health))
        return false;
    if ((health->interval_s > 0 || health->timeout_s > 0 || health->skips_verify) &&
        health->path.len > HEALTH_TIMED_PATH_MAX_BYTES)
        return registration_body_refuse(
            body, 400, "check.path: must be at most %d bytes with an interval, timeout or verify",
            HEALTH_TIMED_PATH_MAX_BYTES);
    return check_switch(body, "keep_open", false, &health->keeps_open);
}
