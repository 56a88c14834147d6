// SPDX-License-Identifier: Apache-2.0
/* check.c - one peer's health check, and how its results change the peer's health and lease */
#include "node/registry/peers/check.h"

#include "node/registry/api/api_command.h"
#include "node/registry/peers/check_tls.h"
#include "node/registry/peers/peer_record.h"
#include "node/registry/peers/takeover.h"
#include "node/system/clock.h"
#include "node/system/net.h"

struct record check_record(const struct check *check, struct health *health)
{
    struct record record;

    statement_record_of(check->record, &record);
    (void)health_read(&record, health);
    return record;
}

/* Returns the settings of an HTTPS check, or NULL if it trusts a file that this node lacks. */
static struct ssl_ctx_st *tls_settings(struct checks *checks, struct span peer_id,
                                       const struct health *health)
{
    struct ssl_ctx_st **shared = &checks->tls[health->skips_verify];
    struct ssl_ctx_st *own =
        health->is_static ? static_services_tls(&checks->services, peer_id) : NULL;

    if (own != NULL || health->has_own_ca)
        return own;
    if (*shared == NULL)
        *shared = check_tls_settings_new(!health->skips_verify, "");
    return *shared;
}

/* Returns a valid Host header's name or IP address, without brackets or port. */
static struct span host_name(struct span host)
{
    size_t from = host.data[0] == '[' ? 1 : 0;
    const uint8_t *end = memchr(host.data, from > 0 ? ']' : ':', host.len);

    return end == NULL ? host : span_of(host.data + from, (size_t)(end - host.data) - from);
}

struct ssl_st *check_begin_tls(struct api *api, const struct check *check, int fd)
{
    struct health health;
    struct record record = check_record(check, &health);

    return check_tls_new(tls_settings(api->checks, record.peer.peer_id, &health), fd,
                         health.host.len > 0 ? host_name(health.host) : record.peer.address);
}

bool health_publish(struct api *api, const struct record *record, struct health *health,
                    unsigned sight)
{
    uint64_t now_ms = clock_wall_ms();

    if (health_state_of(health->sight) == HEALTH_UNHEALTHY && sight != SEEN_REPLACED &&
        now_ms - health->since_ms < HEALTH_KEEP_MS)
        return false;
    health->sight = sight;
    health->since_ms = now_ms;
    return peer_record_observe(api, record, health, NULL);
}

static void check_renew(struct api *api, const struct record *record)
{
    struct gossip_command command = {
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_HEARTBEAT, .peer_id = record->peer.peer_id},
    };

    (void)api_tell_core(api, &command);
}

/* Counts a result. Returns true if enough consecutive ones agree to change the peer's health. */
static bool check_count(struct check *check, const struct health *health, bool has_passed)
{
    uint8_t *count = has_passed ? &check->successes : &check->failures;

    *(has_passed ? &check->failures : &check->successes) = 0;
    if (*count < HEALTH_THRESHOLD_MAX)
        ++*count;
    return *count >= (has_passed ? health->success_threshold : health->failure_threshold);
}

void check_trust(struct check *check)
{
    check->replaced_ms = check->user.passed_ms = check->user.failed_ms = check->user.gap.node = 0;
}

bool check_resume(struct api *api, struct check *check, uint64_t interval_ms)
{
    struct health health;
    struct record record = check_record(check, &health);
    const struct view_peer *peer = view_peer_find(&api->view, record.peer.peer_id);
    uint64_t now_ms = clock_wall_ms();

    if (health.sight == SEEN_NOTHING)
        return false;
    check->user.passed_ms = now_ms;
    /* An error status does not renew the lease, which then does not show when checking stopped. */
    if (peer->lease != 0 && health.sight >= SEEN_STATUS_MIN && health_is_failed_check(health.sight))
        return false;
    uint64_t seen_ms = view_last_seen_us(&api->view, peer, now_ms * 1000) / 1000;
    uint64_t started_ms = view_wall_ms(&api->view, (int64_t)api->options.started_ms);
    /* A server's other IDs were registered at this one's first node, which a move hides. */
    uint64_t origin = health.check == CHECK_OWN ? record.home : 0;
    struct check_gap gap = {origin, seen_ms - CHECK_CRASH_MS, seen_ms};
    /* A restored lease shows the last passed check, and the node may have run until the next. */
    if (peer->lease != 0)
        gap = (struct check_gap){origin, seen_ms, seen_ms + interval_ms};
    if (seen_ms < started_ms && gap.latest_ms > started_ms)
        gap.latest_ms = started_ms;
    if (gap.earliest_ms < record.registered_at_ms)
        gap.earliest_ms = record.registered_at_ms;
    if (gap.latest_ms < record.registered_at_ms)
        gap.latest_ms = record.registered_at_ms;
    if (health.is_static || gap.latest_ms >= now_ms)
        return false;
    address_reuse_resume(&check->user, gap, now_ms);
    takeover_search_soon(api);
    return true;
}

/* Returns true if another service has the peer's address. This node then stops renewing the lease,
 * so a later heartbeat must be the peer's own, and proves that it is alive after all. */
static bool check_is_replaced(struct api *api, struct check *check, unsigned result,
                              bool has_connected)
{
    bool has_passed = health_state_of(result) == HEALTH_HEALTHY;

    if (check->replaced_ms > 0) {
        const struct view_peer *peer =
            view_peer_find(&api->view, statement_peer_id_of(blob_span(check->record)));
        const struct view_lease *lease = peer != NULL ? view_lease_of(&api->view, peer) : NULL;

        if (lease == NULL || lease->heartbeat_ms <= (int64_t)check->replaced_ms + CHECK_AGAIN_MS)
            return true;
        check_trust(check);
    }
    if (has_connected || result != SEEN_SILENT) {
        if (address_reuse_detect(&check->user, has_connected, has_passed, clock_wall_ms()))
            check->replaced_ms = clock_mono_ms();
    } else if (!check->is_reclaim) { /* the node that has taken over does reach the service */
        address_reuse_on_silence(&check->user, check->started_ms, clock_wall_ms());
    }
    return check->replaced_ms > 0;
}

void check_on_result(struct api *api, struct check *check, unsigned sight, bool has_connected)
{
    struct health health;
    struct record record = check_record(check, &health);

    if (!health.is_static && check_is_replaced(api, check, sight, has_connected))
        sight = SEEN_REPLACED;
    bool is_healthy = health_state_of(sight) == HEALTH_HEALTHY;
    bool counts = check_count(check, &health, is_healthy) || sight == SEEN_REPLACED;

    if (check->is_trial) {
        takeover_on_result(api, check, sight, counts);
        return;
    }
    if (is_healthy || (!counts && health_state_of(health.sight) != HEALTH_UNHEALTHY))
        check_renew(api, &record);
    bool is_known =
        is_healthy ? health_state_of(health.sight) == HEALTH_HEALTHY || health.sight == SEEN_FAILING
                   : health.sight == sight;
    if (counts && !is_known)
        (void)health_publish(api, &record, &health, sight);
}

void check_excuse(struct api *api, const struct check *check)
{
    struct health health;
    struct record record = check_record(check, &health);

    if (!check->is_trial && check->replaced_ms == 0 &&
        (check->successes > 0 || health_state_of(health.sight) != HEALTH_UNHEALTHY))
        check_renew(api, &record);
}

void check_claim_address(struct api *api, const struct check *check, const struct record *record)
{
    struct health health, known = {0};
    uint64_t now_ms = clock_wall_ms();

    if (!health_read(record, &health) ||
        (record->home != api->view.own_tag && net_is_loopback(&health.at)))
        return;
    if (check != NULL)
        (void)check_record(check, &known);
    if (addr_equal(&known.at, &health.at))
        return;
    /* A peer that has only repeated its registration has a result from before that. */
    uint64_t claimed_ms =
        health.since_ms < record->registered_at_ms ? health.since_ms : record->registered_at_ms;
    address_reuse_claim(&api->checks->reuse, &health.at, claimed_ms < now_ms ? claimed_ms : now_ms,
                        health.check == CHECK_OWN ? record->home : 0);
}
