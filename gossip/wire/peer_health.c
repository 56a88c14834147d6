// SPDX-License-Identifier: Apache-2.0
/* peer_health.c - a peer's health, encoded in its record as
 *
 *    0      8           16      18      20     21                  25 or 37
 *   +------+-----------+-------+-------+------+-------------------+-------+
 *   | home | since, ms | sight | port  | 4, 6 | address           | path  |
 *   +------+-----------+-------+-------+------+-------------------+-------+
 *
 * `home` is the node that runs the health check, `sight` the result (enum health_result), and
 * "4, 6" the IP version.
 *
 * If the peer has done jobs, its reputation precedes the address, and "4, 6" has the bit
 * HAS_REPUTATION. Release 1.2.0 then reads the result, but no address. Without a health check, only
 * `home` precedes the reputation, with all bits inverted, so that 1.2.0 ignores everything.
 *
 *    0      1          2       3       4      5            9        11
 *   +------+----------+-------+-------+------+------------+--------+
 *   | jobs | answered | share | usual | last | last_ms, s | askers |
 *   +------+----------+-------+-------+------+------------+--------+
 *
 * `last` is an enum job_outcome in the lower half of the byte, and idle_days in the upper half.
 *
 * If the peer uses anything that release 1.3.0 lacks, "4, 6" has the bit HAS_MORE, and this follows
 * the reputation. Older releases then read `sight`, which includes the report, but no address.
 *
 *    0              2       3
 *   +--------------+-------+-------------------+----------------+
 *   | check result | flags | interval, timeout | length, reason |
 *   +--------------+-------+-------------------+----------------+
 *
 * The last two parts are present only with HEALTH_FLAG_TIMES and HEALTH_FLAG_REASON.
 *
 * If the check is paused, the IP version in "4, 6" is 0, and the real one precedes the address.
 * The same is done for a check with options that release 1.4.0 lacks, which follow the address:
 *
 *    0                   1                   2
 *   +-------------------+-------------------+--------------+
 *   | failure threshold | success threshold | length, host |
 *   +-------------------+-------------------+--------------+ */
#include "gossip/wire/peer_health.h"

#include <assert.h>
#include <string.h>

#include "base/digits.h"
#include "base/utf8.h"
#include "crypto/number.h"

/* The fixed part ends with the address family, which shares its byte with these two bits. */
#define ADDRESS_AT       21
#define HAS_REPUTATION   0x10
#define HAS_MORE         0x20
#define REPUTATION_BYTES 11
#define MORE_BYTES       3 /* ends with the flags */
/* If the fixed part has no address family, the real one precedes the address, with these bits. */
#define HEALTH_DATA_FAMILY        0x0f
#define HEALTH_DATA_HAS_HEARTBEAT 0x10 /* the check is paused, and the peer is alive */
#define HEALTH_DATA_TAKEN_OVER    0x20 /* the host program runs the paused check anyway */
#define HEALTH_DATA_HAS_OPTIONS   0x40
#define HEALTH_DATA_IS_RUNNING    0x80

enum {
    HEALTH_FLAG_REPORTED = 3, /* two bits for the reported health */
    HEALTH_FLAG_MAINTENANCE = 4,
    HEALTH_FLAG_STATIC = 8,
    HEALTH_FLAG_TLS = 16,
    HEALTH_FLAG_KEEPS_OPEN = 32,
    HEALTH_FLAG_TIMES = 64,
    HEALTH_FLAG_REASON = 128,
};

#define USABLE_BYTES (OBSERVED_MAX_BYTES - 1) /* the last one is for pausing the check */
static_assert(ADDRESS_AT + MORE_BYTES + 16 + HEALTH_PATH_MAX_BYTES <= USABLE_BYTES,
              "room for any path");
#define OPTIONS_BYTES 3
static_assert(ADDRESS_AT + MORE_BYTES + 2 + 1 + 16 + OPTIONS_BYTES + HEALTH_TARGET_MAX_BYTES <=
                  USABLE_BYTES,
              "room for any path and host");
/* These bits share the byte of the timeout. As options, they would hide the check of an existing
 * static service from release 1.4.0, and take room from its path. */
#define SKIPS_VERIFY 0x80
#define HAS_OWN_CA   0x40

bool health_host_is_fine(struct span host)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    char text[HEALTH_TARGET_MAX_BYTES + 1];
    uint64_t port;

    if (host.len == 0 || host.len >= sizeof text)
        return false;
    memcpy(text, host.data, host.len);
    text[host.len] = '\0';
    size_t len = strspn(text, letters);
    if (text[0] == '[') {
        len = 1 + strspn(text + 1, "0123456789abcdefABCDEF:.");
        if (len == 1 || text[len++] != ']')
            return false;
    }
    return len == host.len ||
           (len > 0 && text[len] == ':' &&
            digits_read(span_of(text + len + 1, host.len - len - 1), UINT16_MAX, &port));
}

static bool has_options(const struct health *health)
{
    return health->host.len > 0 || health->failure_threshold > 1 || health->success_threshold > 1;
}

bool health_target_fits(const struct health *health)
{
    return !has_options(health) || health->path.len + health->host.len <= HEALTH_TARGET_MAX_BYTES;
}

bool health_path_is_fine(struct span path)
{
    for (size_t i = 0; i < path.len; i++)
        if (path.data[i] <= ' ' || path.data[i] > '~')
            return false;
    return path.len == 0 || (path.data[0] == '/' && path.len <= HEALTH_PATH_MAX_BYTES);
}

static size_t address_bytes(uint8_t family)
{
    return family == ADDR_IPV4 ? 4 : family == ADDR_IPV6 ? 16 : 0;
}

static unsigned short_read(const uint8_t *at)
{
    return (unsigned)at[0] << 8 | at[1];
}

static void short_write(unsigned value, uint8_t *at)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

/* Returns zeros if a value is impossible. The bytes come from another node, which may be faulty. */
static struct reputation reputation_read(const uint8_t at[REPUTATION_BYTES])
{
    struct reputation reputation = {
        .jobs = at[0],
        .answered = at[1],
        .share = at[2],
        .usual = at[3],
        .last = at[4] & 15,
        .idle_days = (uint8_t)(at[4] >> 4),
        .askers = (uint16_t)short_read(at + 9),
        .last_ms = ((int64_t)short_read(at + 5) << 16 | short_read(at + 7)) * 1000,
    };

    return at[0] == 0 || at[0] > HISTORY_JOBS_MAX || at[1] > at[0] || at[2] > 100 ||
                   reputation.last >= OUTCOMES || reputation.idle_days > REPUTATION_FADE_DAYS
               ? (struct reputation){0}
               : reputation;
}

static void reputation_write(const struct reputation *reputation, uint8_t at[REPUTATION_BYTES])
{
    uint64_t last_s = (uint64_t)reputation->last_ms / 1000;

    at[0] = reputation->jobs;
    at[1] = reputation->answered;
    at[2] = reputation->share;
    at[3] = reputation->usual;
    at[4] = (uint8_t)(reputation->idle_days << 4 | (int)reputation->last);
    short_write((unsigned)(last_s >> 16), at + 5);
    short_write((unsigned)last_s, at + 7);
    short_write(reputation->askers, at + 9);
}

/* Removes `len` bytes from the front of `rest`. Returns them, or NULL if there are fewer. */
static const uint8_t *field_take(struct span *rest, size_t len)
{
    const uint8_t *at = rest->data;

    if (rest->len < len)
        return NULL;
    *rest = span_of(at + len, rest->len - len);
    return at;
}

bool health_reason_is_fine(struct span reason)
{
    for (size_t i = 0; i < reason.len; i++)
        if (reason.data[i] < ' ' || reason.data[i] == 0x7f)
            return false;
    return reason.len <= HEALTH_REASON_MAX_BYTES && utf8_is_valid(reason);
}

static bool more_read(struct span *rest, struct health *health)
{
    const uint8_t *at = field_take(rest, MORE_BYTES);

    if (at == NULL)
        return false;
    unsigned flags = at[2];
    health->sight = short_read(at);
    health->report.is_kept = (flags & HEALTH_FLAG_REPORTED) == HEALTH_KEPT;
    health->report.state = health->report.is_kept ? HEALTH_UNHEALTHY : flags & HEALTH_FLAG_REPORTED;
    health->report.is_in_maintenance = (flags & HEALTH_FLAG_MAINTENANCE) != 0;
    health->is_static = (flags & HEALTH_FLAG_STATIC) != 0;
    health->uses_tls = (flags & HEALTH_FLAG_TLS) != 0;
    health->keeps_open = (flags & HEALTH_FLAG_KEEPS_OPEN) != 0;
    if ((flags & HEALTH_FLAG_TIMES) != 0) {
        if ((at = field_take(rest, 2)) == NULL)
            return false;
        health->interval_s = at[0];
        health->timeout_s = at[1] & (uint8_t) ~(SKIPS_VERIFY | HAS_OWN_CA);
        health->skips_verify = (at[1] & SKIPS_VERIFY) != 0;
        health->has_own_ca = (at[1] & HAS_OWN_CA) != 0;
    }
    if ((flags & HEALTH_FLAG_REASON) == 0)
        return true;
    const uint8_t *len = field_take(rest, 1);
    if (len == NULL || (at = field_take(rest, *len)) == NULL)
        return false;
    health->report.reason = span_of(at, *len);
    return health_reason_is_fine(health->report.reason);
}

static bool options_read(struct span *rest, struct health *health)
{
    const uint8_t *at = field_take(rest, OPTIONS_BYTES), *host;

    if (at == NULL || (host = field_take(rest, at[2])) == NULL)
        return false;
    health->failure_threshold = at[0];
    health->success_threshold = at[1];
    health->host = span_of(host, at[2]);
    return health->host.len == 0 || health_host_is_fine(health->host);
}

static bool has_times(const struct health *health)
{
    return health->interval_s > 0 || health->timeout_s > 0 || health->skips_verify ||
           health->has_own_ca;
}

static bool fields_read(struct span rest, struct health *health)
{
    const uint8_t *head = field_take(&rest, ADDRESS_AT), *at;
    uint8_t family = head[20] & (uint8_t) ~(HAS_REPUTATION | HAS_MORE);
    size_t ip_bytes = address_bytes(family);
    bool reads_options = false;

    health->since_ms = number_from_bytes(head + 8);
    health->sight = short_read(head + 16);
    if ((head[20] & HAS_REPUTATION) != 0) {
        if ((at = field_take(&rest, REPUTATION_BYTES)) == NULL)
            return false;
        health->reputation = reputation_read(at);
    }
    if (family != ADDR_NONE && ip_bytes == 0) /* a later release's format */
        return true;
    if ((head[20] & HAS_MORE) != 0 && !more_read(&rest, health))
        return false;
    if (family == ADDR_NONE && (at = field_take(&rest, 1)) != NULL) {
        health->check = (*at & HEALTH_DATA_IS_RUNNING) != 0      ? CHECK_OWN
                        : (*at & HEALTH_DATA_TAKEN_OVER) != 0    ? CHECK_TAKEN_OVER
                        : (*at & HEALTH_DATA_HAS_HEARTBEAT) != 0 ? CHECK_PAUSED_ALIVE
                                                                 : CHECK_PAUSED;
        reads_options = (*at & HEALTH_DATA_HAS_OPTIONS) != 0;
        family = *at & HEALTH_DATA_FAMILY;
        ip_bytes = address_bytes(family);
    }
    if (ip_bytes == 0)
        return true;
    if ((at = field_take(&rest, ip_bytes)) == NULL)
        return false;
    health->at.port = (uint16_t)short_read(head + 18);
    health->at.family = family;
    memcpy(health->at.ip, at, ip_bytes);
    if (reads_options && !options_read(&rest, health))
        return false;
    health->path = rest;
    return health_path_is_fine(rest) && health_target_fits(health) &&
           (rest.len <= HEALTH_TIMED_PATH_MAX_BYTES || !has_times(health));
}

bool health_of_seen(struct span seen, uint64_t by, struct health *health)
{
    *health = (struct health){0};
    if (seen.len >= 8 + REPUTATION_BYTES && number_from_bytes(seen.data) == ~by) {
        health->reputation = reputation_read(seen.data + 8);
        return false;
    }
    if (seen.len < ADDRESS_AT || number_from_bytes(seen.data) != by)
        return false;
    health->by = by;
    if (fields_read(seen, health))
        return true;
    *health = (struct health){0};
    return false;
}

bool health_read(const struct record *record, struct health *health)
{
    return health_of_seen(statement_observed(record), record->home, health);
}

static unsigned health_flags(const struct health *health)
{
    return (health->report.is_kept ? HEALTH_KEPT : (unsigned)health->report.state) |
           (health->report.is_in_maintenance ? HEALTH_FLAG_MAINTENANCE : 0u) |
           (health->is_static ? HEALTH_FLAG_STATIC : 0u) |
           (health->uses_tls ? HEALTH_FLAG_TLS : 0u) |
           (health->keeps_open ? HEALTH_FLAG_KEEPS_OPEN : 0u) |
           (has_times(health) ? HEALTH_FLAG_TIMES : 0u);
}

/* Writes the part that HAS_MORE announces, and returns its length. The reason may take up to
 * `spare_bytes`. */
static size_t more_write(const struct health *health, uint8_t *at, size_t spare_bytes)
{
    struct span reason = health->report.reason;
    size_t len = MORE_BYTES;

    short_write(health->sight, at);
    at[2] = (uint8_t)health_flags(health);
    if ((at[2] & HEALTH_FLAG_TIMES) != 0) {
        at[len++] = health->interval_s;
        at[len++] = (uint8_t)(health->timeout_s | (health->skips_verify ? SKIPS_VERIFY : 0) |
                              (health->has_own_ca ? HAS_OWN_CA : 0));
    }
    while (reason.len > 0 && (reason.len >= spare_bytes || !utf8_is_valid(reason)))
        reason.len--;
    if (reason.len == 0)
        return len;
    at[2] |= HEALTH_FLAG_REASON;
    at[len++] = (uint8_t)reason.len;
    memcpy(at + len, reason.data, reason.len);
    return len + reason.len;
}

/* Returns a result from which older releases derive the same health as health_overall. */
static unsigned sight_for_older(const struct health *health)
{
    enum health_state state = health_overall(health);

    if (state == health_state_of(health->sight))
        return health->sight;
    return state == HEALTH_HEALTHY ? SEEN_OPEN : SEEN_REPORTED;
}

/* Writes the check's address, options and path, and returns their length. */
static size_t target_write(const struct health *health, bool writes_options, uint8_t *at)
{
    size_t len = 0, ip_bytes = address_bytes(health->at.family);
    static const uint8_t bits[] = {[CHECK_OWN] = HEALTH_DATA_IS_RUNNING,
                                   [CHECK_TAKEN_OVER] = HEALTH_DATA_TAKEN_OVER,
                                   [CHECK_PAUSED] = 0,
                                   [CHECK_PAUSED_ALIVE] = HEALTH_DATA_HAS_HEARTBEAT};

    if (writes_options || health->check != CHECK_OWN)
        at[len++] = (uint8_t)(health->at.family | bits[health->check] |
                              (writes_options ? HEALTH_DATA_HAS_OPTIONS : 0));
    memcpy(at + len, health->at.ip, ip_bytes);
    len += ip_bytes;
    if (writes_options) {
        at[len++] = health->failure_threshold;
        at[len++] = health->success_threshold;
        at[len++] = (uint8_t)health->host.len;
        if (health->host.len > 0)
            memcpy(at + len, health->host.data, health->host.len);
        len += health->host.len;
    }
    if (health->path.len > 0)
        memcpy(at + len, health->path.data, health->path.len);
    return len + health->path.len;
}

struct span health_write(const struct health *health, uint8_t room[OBSERVED_MAX_BYTES])
{
    unsigned flags = health_flags(health);
    size_t ip_bytes = address_bytes(health->at.family), len = ADDRESS_AT;
    size_t more_bytes =
        (flags != 0 ? MORE_BYTES : 0u) + ((flags & HEALTH_FLAG_TIMES) != 0 ? 2u : 0u);
    bool writes_options = ip_bytes > 0 && has_options(health);
    size_t needed_bytes = len + more_bytes + ip_bytes + health->path.len +
                          (writes_options ? 1 + OPTIONS_BYTES + health->host.len : 0);
    bool has_reputation =
        health->reputation.jobs > 0 && needed_bytes + REPUTATION_BYTES <= USABLE_BYTES;

    assert(needed_bytes <= USABLE_BYTES);
    if (health->sight == SEEN_NOTHING && ip_bytes == 0 && flags == 0 &&
        health->check != CHECK_PAUSED) {
        number_to_bytes(~health->by, room);
        if (has_reputation)
            reputation_write(&health->reputation, room + 8);
        return span_of(room, has_reputation ? 8 + REPUTATION_BYTES : 0);
    }
    number_to_bytes(health->by, room);
    number_to_bytes(health->since_ms, room + 8);
    short_write(sight_for_older(health), room + 16);
    short_write(health->at.port, room + 18);
    room[20] =
        health->check != CHECK_OWN || writes_options ? (uint8_t)ADDR_NONE : health->at.family;
    if (has_reputation) {
        room[20] |= HAS_REPUTATION;
        reputation_write(&health->reputation, room + len);
        len += REPUTATION_BYTES;
        needed_bytes += REPUTATION_BYTES;
    }
    if (flags != 0) {
        room[20] |= HAS_MORE;
        len += more_write(health, room + len, USABLE_BYTES - needed_bytes);
    }
    return span_of(room, len + target_write(health, writes_options, room + len));
}

#define DEFAULT_INTERVAL_MS 5000
#define DEFAULT_TIMEOUT_MS  2000 /* a slower peer is useless to clients */
#define FAILING_MIN_MS      3000

uint32_t health_check_interval_ms(const struct health *health)
{
    return health->interval_s > 0 ? health->interval_s * 1000u : DEFAULT_INTERVAL_MS;
}

uint32_t health_check_timeout_ms(const struct health *health)
{
    return health->timeout_s > 0 ? health->timeout_s * 1000u : DEFAULT_TIMEOUT_MS;
}

bool health_check_can_move(const struct record *record, const struct health *health)
{
    return addr_is_routable(&health->at) && !record->peer.placement.is_pinned &&
           !health->has_own_ca;
}

bool health_set_result(struct health *health, unsigned result, uint64_t wall_ms)
{
    if (health_state_of(health->sight) == HEALTH_UNHEALTHY && result != SEEN_REPLACED &&
        wall_ms - health->since_ms < FAILING_MIN_MS)
        return false;
    health->sight = result;
    health->since_ms = wall_ms;
    return true;
}

bool health_is_same_check(const struct health *a, const struct health *b)
{
    return addr_equal(&a->at, &b->at) && span_equal(a->path, b->path) &&
           a->uses_tls == b->uses_tls && span_equal(a->host, b->host) &&
           a->skips_verify == b->skips_verify;
}

bool health_is_node_managed(const struct record *record)
{
    struct health health;

    return health_read(record, &health) && (health.at.family != ADDR_NONE || health.is_static);
}

struct reputation reputation_of_record(const struct record *record)
{
    struct health health;

    (void)health_read(record, &health);
    return health.reputation;
}

enum health_state health_state_of(unsigned sight)
{
    if (sight == SEEN_NOTHING)
        return HEALTH_UNKNOWN;
    return sight == SEEN_OPEN || sight / 100 == 2 ? HEALTH_HEALTHY : HEALTH_UNHEALTHY;
}

bool health_is_failed_check(unsigned result)
{
    return health_state_of(result) == HEALTH_UNHEALTHY && result != SEEN_FAILING &&
           result != SEEN_REPORTED;
}

bool health_is_pending(const struct health *health)
{
    return health->at.family != ADDR_NONE && health->sight == SEEN_NOTHING;
}

enum health_state health_overall(const struct health *health)
{
    if (health->report.is_in_maintenance || health->report.state == HEALTH_UNHEALTHY)
        return HEALTH_UNHEALTHY;
    if (health_is_pending(health))
        return HEALTH_UNKNOWN;
    return health->sight == SEEN_NOTHING ? health->report.state : health_state_of(health->sight);
}

enum health_state health_of_record(const struct record *record)
{
    struct health health;

    return health_read(record, &health) ? health_overall(&health) : HEALTH_UNKNOWN;
}

const char *health_name(enum health_state state)
{
    static const char *const names[HEALTH_STATES] = {"unknown", "healthy", "unhealthy"};

    assert(state < HEALTH_STATES);
    return names[state];
}
