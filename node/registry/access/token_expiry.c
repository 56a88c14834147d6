// SPDX-License-Identifier: Apache-2.0
/* token_expiry.c - warns about access tokens that are in use and expire soon */
#include "node/registry/access/token_expiry.h"

#include <pthread.h>
#include <string.h>

#include "node/registry/access/listed.h"
#include "node/system/log.h"
#include "node/system/time_text.h"

#define DAY_S          UINT64_C(86400)
#define WARNING_MOST_S (14 * DAY_S)
/* How long a use counts. For a request, it covers the time between a client's heartbeats. */
#define REQUEST_USE_S    600
#define CONNECTION_USE_S 3
/* Further tokens get their warning once the first ones have been replaced. */
#define WARNINGS_MAX          64
#define ANNOUNCEMENTS_VERSION 9

static pthread_mutex_t warnings_lock = PTHREAD_MUTEX_INITIALIZER;
static struct token_warning {
    char id[CLAIMS_ID_SIZE];
    uint64_t ends_s, used_until_s, logged_s;
    uint64_t local_until_s; /* like used_until_s, without what other nodes have announced */
} warnings[WARNINGS_MAX];
static uint64_t announced_s;

/* Without the claim, only its lifetime and its name, "USER on HOST", identify such a token. */
bool token_expiry_is_automatic(const struct claims *claims)
{
    if (claims->renewal != RENEWAL_UNSTATED)
        return claims->renewal == RENEWAL_AUTOMATIC;
    return claims->ends_s - claims->made_s == 2 * DAY_S && strstr(claims->name, " on ") != NULL;
}

static bool token_needs_warning(const struct claims *claims, enum token_use use, uint64_t now_s)
{
    uint64_t lifetime_s = claims->ends_s - claims->made_s, left_s = claims->ends_s - now_s;

    if (claims->ends_s <= now_s || left_s > lifetime_s / 4 || left_s > WARNING_MOST_S)
        return false;
    if (token_expiry_is_automatic(claims))
        return false;
    /* Short-lived tokens, such as those of a website's visitors, are meant to expire in use. */
    return use == TOKEN_OF_SERVICE || lifetime_s > LISTED_SHORT_S;
}

/* Returns the token's slot, or NULL if all are in use. */
static struct token_warning *token_warning_of(const struct claims *claims, uint64_t now_s)
{
    struct token_warning *oldest = warnings;

    for (struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++) {
        if (strcmp(at->id, claims->id) == 0)
            return at;
        if (at->used_until_s < oldest->used_until_s)
            oldest = at;
    }
    if (oldest->used_until_s > now_s)
        return NULL;
    *oldest = (struct token_warning){.ends_s = claims->ends_s};
    memcpy(oldest->id, claims->id, sizeof oldest->id);
    return oldest;
}

static void token_warning_extend(const struct claims *claims, bool is_local, uint64_t now_s,
                                 uint64_t until_s)
{
    char time[TIME_TEXT_ISO_BYTES];

    pthread_mutex_lock(&warnings_lock);
    struct token_warning *warning = token_warning_of(claims, now_s);
    if (warning != NULL && warning->used_until_s < until_s)
        warning->used_until_s = until_s;
    if (warning != NULL && is_local && warning->local_until_s < until_s)
        warning->local_until_s = until_s;
    bool must_log = warning != NULL && now_s >= warning->logged_s + DAY_S;
    if (must_log)
        warning->logged_s = now_s;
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

/* A node sends and receives less than one announcement a second, whatever the cluster's size. */
static uint64_t announcement_interval_s(const struct view *view)
{
    return 5 + view->member_count;
}

void token_expiry_announce(const struct view *view, struct bridge_end *bridge, uint64_t now_s)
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
    for (size_t i = 0; is_due && i < view->member_count; i++) {
        const struct view_member *member = view->members[i];

        if (!member->is_self && member->state == MEMBER_ALIVE &&
            view_member_reads(member, ANNOUNCEMENTS_VERSION))
            (void)control_message_send(bridge, member->tag, 0, span_of(note, sizeof note));
    }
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

uint64_t token_expiry_next_s(uint64_t now_s)
{
    uint64_t next_s = 0;

    pthread_mutex_lock(&warnings_lock);
    for (const struct token_warning *at = warnings; at < warnings + WARNINGS_MAX; at++)
        if (at->used_until_s > now_s && at->ends_s > now_s && (next_s == 0 || at->ends_s < next_s))
            next_s = at->ends_s;
    pthread_mutex_unlock(&warnings_lock);
    return next_s;
}
