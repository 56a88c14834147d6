// SPDX-License-Identifier: Apache-2.0
/* health.c - a peer's health, encoded in its record as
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
 * `last` is an enum job_outcome in the lower half of the byte, and idle_days in the upper half. */
#include "node/cluster/view/health.h"

#include <assert.h>
#include <stdio.h>

#include "crypto/number.h"
#include "jobs/limits.h"
#include "node/system/net.h"

#define ADDRESS_AT       21
#define HAS_REPUTATION   0x10
#define REPUTATION_BYTES 11
static_assert(ADDRESS_AT + 16 + HEALTH_PATH_MAX_BYTES <= OBSERVED_MAX_BYTES, "room for any path");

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

bool health_of_seen(struct span seen, uint64_t by, struct health *health)
{
    const uint8_t *at = seen.data;

    *health = (struct health){0};
    if (seen.len >= 8 + REPUTATION_BYTES && number_from_bytes(at) == ~by) {
        health->reputation = reputation_read(at + 8);
        return false;
    }
    if (seen.len < ADDRESS_AT || number_from_bytes(at) != by)
        return false;
    uint8_t family = at[20] & (uint8_t)~HAS_REPUTATION;
    size_t ip_bytes = address_bytes(family);
    size_t other_bytes = (at[20] & HAS_REPUTATION) != 0 ? REPUTATION_BYTES : 0;
    if (seen.len < ADDRESS_AT + other_bytes + ip_bytes)
        return false;
    if (other_bytes > 0)
        health->reputation = reputation_read(at + ADDRESS_AT);
    health->by = by;
    health->since_ms = number_from_bytes(at + 8);
    health->sight = short_read(at + 16);
    if (ip_bytes == 0)
        return true;
    health->at.port = (uint16_t)short_read(at + 18);
    health->at.family = family;
    at += ADDRESS_AT + other_bytes;
    memcpy(health->at.ip, at, ip_bytes);
    health->path = span_of(at + ip_bytes, (size_t)(seen.data + seen.len - at) - ip_bytes);
    if (health_path_is_fine(health->path))
        return true;
    *health = (struct health){0};
    return false;
}

bool health_read(const struct record *record, struct health *health)
{
    return health_of_seen(statement_observed(record), record->home, health);
}

struct span health_write(const struct health *health, uint8_t room[OBSERVED_MAX_BYTES])
{
    size_t ip_bytes = address_bytes(health->at.family), len = ADDRESS_AT;
    bool has_reputation =
        health->reputation.jobs > 0 &&
        len + REPUTATION_BYTES + ip_bytes + health->path.len <= OBSERVED_MAX_BYTES;

    assert(len + ip_bytes + health->path.len <= OBSERVED_MAX_BYTES);
    if (health->sight == SEEN_NOTHING && ip_bytes == 0) {
        number_to_bytes(~health->by, room);
        if (has_reputation)
            reputation_write(&health->reputation, room + 8);
        return span_of(room, has_reputation ? 8 + REPUTATION_BYTES : 0);
    }
    number_to_bytes(health->by, room);
    number_to_bytes(health->since_ms, room + 8);
    short_write(health->sight, room + 16);
    short_write(health->at.port, room + 18);
    room[20] = health->at.family;
    if (has_reputation) {
        room[20] |= HAS_REPUTATION;
        reputation_write(&health->reputation, room + len);
        len += REPUTATION_BYTES;
    }
    memcpy(room + len, health->at.ip, ip_bytes);
    len += ip_bytes;
    if (health->path.len > 0)
        memcpy(room + len, health->path.data, health->path.len);
    return span_of(room, len + health->path.len);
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

enum health_state health_of_record(const struct record *record)
{
    struct health health;

    return health_read(record, &health) ? health_state_of(health.sight) : HEALTH_UNKNOWN;
}

const char *health_name(enum health_state state)
{
    static const char *const names[HEALTH_STATES] = {"unknown", "healthy", "unhealthy"};

    assert(state < HEALTH_STATES);
    return names[state];
}

char *health_text(const struct health *health, char out[HEALTH_TEXT_BYTES])
{
    static const char *const texts[] = {
        [SEEN_NOTHING] = "has no result yet",    [SEEN_OPEN] = "was connected",
        [SEEN_CLOSED] = "found the port closed", [SEEN_SILENT] = "got no answer in time",
        [SEEN_STRANGE] = "got no HTTP answer",
    };
    char address[NET_TEXT_BYTES], status[32];
    const char *text = status;

    if (health->sight == SEEN_FAILING) {
        snprintf(out, HEALTH_TEXT_BYTES,
                 "is unhealthy: it failed several jobs in a row, or did not answer them in time");
        return out;
    }
    snprintf(status, sizeof status, "answered %u", health->sight);
    if (health->sight < sizeof texts / sizeof texts[0])
        text = texts[health->sight];
    snprintf(out, HEALTH_TEXT_BYTES, "is %s: its check of %s://%s%.*s %s",
             health_name(health_state_of(health->sight)), health->path.len > 0 ? "http" : "tcp",
             net_text(&health->at, address), (int)health->path.len, (const char *)health->path.data,
             text);
    return out;
}
