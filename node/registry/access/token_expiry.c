// SPDX-License-Identifier: Apache-2.0
/* token_expiry.c - warns about access tokens that clients use although they expire soon or have
 * expired */
#include "node/registry/access/token_expiry.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/digits.h"
#include "base/input.h"
#include "node/registry/access/listed.h"
#include "node/system/log.h"
#include "node/system/time_text.h"

#define DAY_S          UINT64_C(86400)
#define WARNING_MOST_S (14 * DAY_S)
/* How long a use counts. For a request, it covers the time between a client's heartbeats. */
#define REQUEST_USE_S    600
#define CONNECTION_USE_S 3
/* Further tokens get their warning once the first ones have been replaced. */
#define WARNINGS_MAX 64
/* Signatures of expired tokens that are verified per second; anybody can make such tokens up. */
#define VERIFICATIONS_PER_S 20
/* A token's last use is saved and sent at once if it has advanced by this much. */
#define USE_PRECISION_S 600
/* A last use that is further in the future comes from a wrong clock, and does not count. */
#define USE_SKEW_S 300

#define USE_PREFIX     "used "
#define USE_LINE_BYTES (sizeof USE_PREFIX + CLAIMS_ID_SIZE + 21)

static pthread_mutex_t warnings_lock = PTHREAD_MUTEX_INITIALIZER;
static struct token_warning {
    char id[CLAIMS_ID_SIZE];
    uint64_t ends_s, used_until_s, logged_s;
    uint64_t local_until_s; /* like used_until_s, without what other nodes have announced */
    uint64_t last_use_s;    /* on any node; 0 for a short-lived token */
    uint64_t saved_use_s;   /* last_use_s when a save was last requested */
} warnings[WARNINGS_MAX];
static uint64_t announced_s, uses_sent_s;
static bool must_save_uses, must_send_uses;
static struct {
    uint64_t second;
    unsigned count;
} verifications;

/* Without the claim, only its lifetime and its name, "USER on HOST", identify such a token. */
bool token_expiry_is_automatic(const struct claims *claims)
{
    if (claims->renewal != RENEWAL_UNSTATED)
        return claims->renewal == RENEWAL_AUTOMATIC;
    return claims->ends_s - claims->made_s == 2 * DAY_S && strstr(claims->name, " on ") != NULL;
}

uint64_t token_expiry_near_s(const struct claims *claims)
{
    uint64_t notice_s = (claims->ends_s - claims->made_s) / 4;

    if (notice_s > WARNING_MOST_S)
        notice_s = WARNING_MOST_S;
    return claims->ends_s > notice_s ? claims->ends_s - notice_s : 0;
}

static bool token_needs_warning(const struct claims *claims, enum token_use use, uint64_t now_s)
{
    uint64_t lifetime_s = claims->ends_s - claims->made_s;

    if (claims->ends_s <= now_s || now_s < token_expiry_near_s(claims))
        return false;
    if (token_expiry_is_automatic(claims))
        return false;
    /* Short-lived tokens, such as those of a website's visitors, are meant to expire in use. */
    return use == TOKEN_OF_SERVICE || lifetime_s > LISTED_SHORT_S;
}

static bool token_is_long_lived(const struct claims *claims)
{
    return claims->ends_s > claims->made_s + LISTED_SHORT_S && !token_expiry_is_automatic(claims);
}

/* --- The table of warnings; the caller holds the lock --- */

static bool use_is_recent(uint64_t use_s, uint64_t ends_s, uint64_t now_s)
{
    return use_s != 0 && use_s <= now_s + USE_SKEW_S && now_s < use_s + DAY_S &&
           now_s < ends_s + LISTED_EXPIRED_S;
}

static bool token_warning_is_recent(const struct token_warning *warning, uint64_t now_s)
{
    return use_is_recent(warning->last_use_s, warning->ends_s, now_s);
}

static bool token_warning_is_in_use(const struct token_warning *warning, uint64_t now_s)
{
    return warning->used_until_s > now_s && warning->ends_s > now_s;
}

/* Returns the token's slot, or NULL if all are taken. A token in use may displace one that is only
 * recently used. */
static struct token_warning *token_warning_of(const char id[CLAIMS_ID_SIZE], uint64_t ends_s,
                                              bool is_in_use, uint64_t now_s)
{
    struct token_warning *vacant = NULL, *recent = NULL;

    for (struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++) {
        if (strcmp(at->id, id) == 0)
            return at;
        if (token_warning_is_in_use(at, now_s))
            continue;
        if (token_warning_is_recent(at, now_s))
            recent = at;
        else if (vacant == NULL || at->logged_s < vacant->logged_s)
            vacant = at;
    }
    struct token_warning *slot = vacant == NULL && is_in_use ? recent : vacant;
    if (slot != NULL) {
        *slot = (struct token_warning){.ends_s = ends_s};
        memcpy(slot->id, id, sizeof slot->id);
    }
    return slot;
}

static void token_warning_use(struct token_warning *warning, uint64_t use_s, bool is_local,
                              uint64_t now_s)
{
    bool is_new = !token_warning_is_recent(warning, now_s);

    if (is_new || use_s > warning->last_use_s)
        warning->last_use_s = use_s;
    if (is_new || warning->last_use_s >= warning->saved_use_s + USE_PRECISION_S) {
        must_save_uses = true;
        must_send_uses |= is_local;
    }
}

/* Returns true once a day for each token. */
static bool token_warning_must_log(struct token_warning *warning, uint64_t now_s)
{
    if (warning == NULL || now_s < warning->logged_s + DAY_S)
        return false;
    warning->logged_s = now_s;
    return true;
}

static void token_warnings_end_revoked(struct access *access)
{
    for (struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++)
        if ((at->used_until_s != 0 || at->last_use_s != 0) && access_is_revoked(access, at->id))
            at->used_until_s = at->local_until_s = at->last_use_s = 0;
}

/* --- Uses --- */

static void token_warning_extend(const struct claims *claims, bool is_local, uint64_t now_s,
                                 uint64_t until_s)
{
    char time[TIME_TEXT_ISO_BYTES];

    pthread_mutex_lock(&warnings_lock);
    struct token_warning *warning = token_warning_of(claims->id, claims->ends_s, true, now_s);
    if (warning != NULL && warning->used_until_s < until_s)
        warning->used_until_s = until_s;
    if (warning != NULL && is_local && warning->local_until_s < until_s)
        warning->local_until_s = until_s;
    if (warning != NULL && is_local && token_is_long_lived(claims))
        token_warning_use(warning, now_s, true, now_s);
    bool must_log = token_warning_must_log(warning, now_s);
    pthread_mutex_unlock(&warnings_lock);
    if (must_log)
        log_say(LOG_LEVEL_WARNING, "token.expiring",
                "an access token that is in use expires soon; give its clients a new one",
                log_private(log_text("name", claims->name)),
                log_private(log_text("id", claims->id)),
                log_text("expires", time_text_iso(claims->ends_s * 1000000, time)));
}

void token_expiry_note(const struct claims *claims, enum token_use use, uint64_t now_s)
{
    if (token_needs_warning(claims, use, now_s))
        token_warning_extend(claims, true, now_s,
                             now_s + (use == TOKEN_OF_REQUEST ? REQUEST_USE_S : CONNECTION_USE_S));
}

static bool verification_is_allowed(uint64_t now_s)
{
    pthread_mutex_lock(&warnings_lock);
    if (verifications.second != now_s)
        verifications.count = 0;
    verifications.second = now_s;
    bool is_allowed = verifications.count < VERIFICATIONS_PER_S;
    verifications.count += is_allowed;
    pthread_mutex_unlock(&warnings_lock);
    return is_allowed;
}

void token_expiry_note_expired(struct access *access, const struct claims *claims,
                               struct span token, uint64_t now_s)
{
    char time[TIME_TEXT_ISO_BYTES];

    if (!token_is_long_lived(claims) || !use_is_recent(now_s, claims->ends_s, now_s) ||
        access_is_revoked(access, claims->id))
        return;
    /* A listed token needs no verification, so forged ones cannot hide it by using them all up. */
    if (!access_is_listed(access, claims, token) &&
        !(verification_is_allowed(now_s) && access_is_signed(access, token)))
        return;
    pthread_mutex_lock(&warnings_lock);
    struct token_warning *warning = token_warning_of(claims->id, claims->ends_s, false, now_s);
    if (warning != NULL) {
        token_warning_use(warning, now_s, true, now_s);
        if (warning->logged_s < claims->ends_s)
            warning->logged_s = 0; /* the last line only said that the token would expire */
    }
    bool must_log = token_warning_must_log(warning, now_s);
    pthread_mutex_unlock(&warnings_lock);
    if (must_log)
        log_say(LOG_LEVEL_WARNING, "token.expired",
                "clients still send an access token that has expired; give them a new one",
                log_private(log_text("name", claims->name)),
                log_private(log_text("id", claims->id)),
                log_text("expired", time_text_iso(claims->ends_s * 1000000, time)));
}

/* --- Recently used tokens as text --- */

void token_expiry_write(struct buffer *out, uint64_t now_s)
{
    char line[USE_LINE_BYTES];

    pthread_mutex_lock(&warnings_lock);
    for (const struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++) {
        if (!token_warning_is_recent(at, now_s))
            continue;
        snprintf(line, sizeof line, USE_PREFIX "%.24s %" PRIu64 "\n", at->id, at->last_use_s);
        buffer_add_text(out, line);
    }
    pthread_mutex_unlock(&warnings_lock);
}

static void use_line_read(struct span line, uint64_t now_s)
{
    const size_t id_at = sizeof USE_PREFIX - 1, time_at = id_at + CLAIMS_ID_SIZE;
    char id[CLAIMS_ID_SIZE] = "";
    uint64_t ends_s, use_s;

    if (line.len <= time_at || memcmp(line.data, USE_PREFIX, id_at) != 0 ||
        line.data[time_at - 1] != ' ')
        return;
    memcpy(id, line.data + id_at, sizeof id - 1);
    if (!claims_id_read(span_of_text(id), &ends_s) ||
        !digits_read(span_of(line.data + time_at, line.len - time_at), UINT32_MAX, &use_s) ||
        !use_is_recent(use_s, ends_s, now_s))
        return;
    pthread_mutex_lock(&warnings_lock);
    struct token_warning *warning = token_warning_of(id, ends_s, false, now_s);
    if (warning != NULL)
        token_warning_use(warning, use_s, false, now_s);
    pthread_mutex_unlock(&warnings_lock);
}

void token_expiry_read(struct span text, uint64_t now_s)
{
    struct input_lines lines = {.rest = text};
    struct span line;

    while (input_lines_next(&lines, &line))
        use_line_read(line, now_s);
}

/* --- Other nodes --- */

/* A node sends and receives less than one announcement a second, whatever the cluster's size. */
static uint64_t announcement_interval_s(const struct view *view)
{
    return 5 + view->member_count;
}

static void members_notify(const struct view *view, struct bridge_end *bridge, struct span note)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct view_member *member = view->members[i];

        if (!member->is_self && member->state == MEMBER_ALIVE)
            (void)control_message_send(bridge, member->tag, 0, note);
    }
}

/* Sends the most urgent token that this node's own clients have in use. */
static void in_use_announce(const struct view *view, struct bridge_end *bridge, uint64_t now_s)
{
    uint8_t note[CLAIMS_ID_SIZE + 1] = {NOTE_TOKEN_EXPIRING};
    const struct token_warning *first = NULL;

    pthread_mutex_lock(&warnings_lock);
    for (const struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++)
        if (at->local_until_s > now_s && at->ends_s > now_s &&
            (first == NULL || at->ends_s < first->ends_s))
            first = at;
    bool is_due = first != NULL && now_s - announced_s >= announcement_interval_s(view);
    if (is_due) {
        announced_s = now_s;
        memcpy(note + 1, first->id, CLAIMS_ID_SIZE - 1);
        /* A node without connections has no timer, so it may not repeat the announcement. */
        note[CLAIMS_ID_SIZE] = (uint8_t)((first->local_until_s - now_s) / 60);
    }
    pthread_mutex_unlock(&warnings_lock);
    if (is_due)
        members_notify(view, bridge, span_of(note, sizeof note));
}

static void recent_uses_send(const struct view *view, struct bridge_end *bridge, uint64_t now_s)
{
    char room[1 + WARNINGS_MAX * USE_LINE_BYTES];
    struct buffer note;

    buffer_init_in(&note, room, sizeof room);
    buffer_add(&note, &(uint8_t){NOTE_TOKENS_USED}, 1);
    token_expiry_write(&note, now_s);
    if (note.len > 1)
        members_notify(view, bridge, buffer_span(&note));
}

void token_expiry_on_time(const struct view *view, struct access *access, struct bridge_end *bridge,
                          uint64_t now_s)
{
    pthread_mutex_lock(&warnings_lock);
    token_warnings_end_revoked(access);
    /* The repetition is for nodes that have joined or were unreachable. */
    bool must_send = must_send_uses || now_s - uses_sent_s >= 10 * announcement_interval_s(view);
    bool must_save = must_save_uses;
    if (must_send)
        uses_sent_s = now_s;
    for (size_t i = 0; must_save && i < WARNINGS_MAX; i++)
        warnings[i].saved_use_s = warnings[i].last_use_s;
    must_send_uses = must_save_uses = false;
    pthread_mutex_unlock(&warnings_lock);
    in_use_announce(view, bridge, now_s);
    if (must_send)
        recent_uses_send(view, bridge, now_s);
    if (must_save)
        access_request_save(access);
}

void token_expiry_on_note(const struct view *view, struct access *access, struct span note,
                          uint64_t now_s)
{
    char id[CLAIMS_ID_SIZE] = "";
    uint64_t ends_s;

    if (note.len <= CLAIMS_ID_SIZE)
        return;
    memcpy(id, note.data + 1, sizeof id - 1);
    if (!claims_id_read(span_of_text(id), &ends_s) || ends_s <= now_s)
        return;
    struct claims claims = access_describe(access, id);
    claims.ends_s = ends_s;
    token_warning_extend(&claims, false, now_s,
                         now_s + UINT64_C(60) * note.data[CLAIMS_ID_SIZE] +
                             3 * announcement_interval_s(view));
}

/* --- Reports --- */

uint64_t token_expiry_next_s(uint64_t now_s)
{
    uint64_t next_s = 0;

    pthread_mutex_lock(&warnings_lock);
    for (const struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++)
        if (token_warning_is_in_use(at, now_s) && (next_s == 0 || at->ends_s < next_s))
            next_s = at->ends_s;
    pthread_mutex_unlock(&warnings_lock);
    return next_s;
}

struct token_ends token_expiry_ends(struct access *access, uint64_t now_s)
{
    struct token_ends ends = {0};

    pthread_mutex_lock(&warnings_lock);
    token_warnings_end_revoked(access);
    for (const struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++) {
        if (!token_warning_is_in_use(at, now_s) && !token_warning_is_recent(at, now_s))
            continue;
        if (at->ends_s <= now_s && at->ends_s > ends.expired_s)
            ends.expired_s = at->ends_s;
        if (at->ends_s > now_s && (ends.next_s == 0 || at->ends_s < ends.next_s))
            ends.next_s = at->ends_s;
    }
    pthread_mutex_unlock(&warnings_lock);
    return ends;
}
