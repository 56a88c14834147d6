// SPDX-License-Identifier: Apache-2.0
/* serving.c - the filter serving=true, which selects the peers that should get traffic */
#include "node/registry/lists/serving.h"

#include "base/mem.h"
#include "node/cluster/view/selection.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/watch.h"

/* Least time between a watcher's comparisons: after a change, and if only time has passed. */
#define COMPARE_CHANGED_MS   10
#define COMPARE_UNSETTLED_MS 100
/* That time grows by 1 ms for this many watched peers, which bounds the share of CPU time. */
#define COMPARE_PEERS_PER_MS 2000

/* Clients reach a peer without a port through its node, so its address does not matter. */
static enum choice_grade serving_grade_of(const struct view *view, const struct view_peer *peer)
{
    return peer_contact_of(blob_span(peer->record)).port != 0 ? choice_grade_of_server(view, peer)
                                                              : choice_grade_of(view, peer);
}

static void serving_continue_after(struct serving *serving, const struct view_peer *peer)
{
    struct span id = view_peer_id(peer);

    memcpy(serving->after, id.data, id.len);
    serving->after_len = id.len;
}

bool serving_grade(struct serving *serving, const struct api *api, const struct peer_query *query)
{
    struct selection selection;
    const struct view_peer *peer;

    if (serving->is_graded || !query->is_serving)
        return true;
    selection_begin(&selection, &api->view, query, span_of(serving->after, serving->after_len));
    for (size_t looks = 1; (peer = selection_next(&selection)) != NULL; looks++) {
        enum choice_grade grade = serving_grade_of(&api->view, peer);

        if (grade < (serving->has_peers ? serving->grade : CHOICE_NEVER) &&
            selection_takes(&selection, peer)) {
            serving->has_peers = true;
            serving->grade = grade;
            if (grade == CHOICE_GOOD)
                break;
        }
        if (looks % WATCHER_LOOKS == 0 && http_step_is_over(&api->http)) {
            serving_continue_after(serving, peer);
            return false;
        }
    }
    serving->after_len = 0;
    serving->is_graded = true;
    return true;
}

bool serving_takes(const struct serving *serving, const struct view *view,
                   const struct peer_query *query, const struct view_peer *peer)
{
    return !query->is_serving || serving_grade_of(view, peer) <= serving->grade;
}

bool serving_is_settled(const struct view *view)
{
    return (view->absent_digest[0] | view->absent_digest[1]) == 0;
}

/* --- Watching --- */

/* A peer as the client has it. */
struct sent_peer {
    struct blob *record; /* owned, or NULL once a comparison has dealt with it */
    bool is_orphaned;
};

struct serving_watch {
    struct api *api;
    const struct peer_query *query;
    enum { COMPARE_IDLE = 0, COMPARE_ADDING, COMPARE_REMOVING } phase;
    struct serving serving;
    /* Arrays of struct sent_peer, sorted by ID. A comparison moves the peers that stay from
     * `before` to `after`, so that only the removed ones are left. */
    struct buffer before, after;
    size_t at;               /* offset of the next peer in `before` */
    struct view_stamp stamp; /* of the view when the last comparison began */
    uint64_t ended_ms;
    size_t looks;      /* number of peers that it has examined */
    bool is_unsettled; /* one of them is an orphan that counts as good only for a while */
    bool is_full;
};

static struct sent_peer *sent_peer_at(const struct buffer *peers, size_t at)
{
    return at < peers->len ? (struct sent_peer *)(void *)(peers->data + at) : NULL;
}

static void sent_peers_clear(struct serving_watch *watch, struct buffer *peers)
{
    for (size_t at = 0; at < peers->len; at += sizeof(struct sent_peer))
        if (sent_peer_at(peers, at)->record != NULL) {
            blob_release(sent_peer_at(peers, at)->record);
            watch->api->watch->serving_count--;
        }
    buffer_free(peers);
}

static void comparison_begin(struct serving_watch *watch)
{
    watch->phase = COMPARE_ADDING;
    watch->serving = (struct serving){0};
    watch->stamp = view_stamp_of(&watch->api->view, watch->query->archetypes[0]);
    watch->at = watch->looks = 0;
    watch->is_unsettled = false;
    buffer_init(&watch->after, SIZE_MAX / 2);
}

/* Compares the ID at this offset in `before` with the peer's. The end counts as higher. */
static int comparison_order(const struct serving_watch *watch, size_t at,
                            const struct view_peer *peer)
{
    const struct sent_peer *sent = sent_peer_at(&watch->before, at);

    if (sent == NULL || sent->record == peer->record)
        return sent == NULL;
    return span_compare(statement_peer_id_of(blob_span(sent->record)), view_peer_id(peer));
}

/* Takes the client's version of the peer out of `before`. Its record is NULL if there is none.
 * Skips removed peers in doubling steps, because after a mass failure, that can be all of them. */
static struct sent_peer comparison_take(struct serving_watch *watch, const struct view_peer *peer)
{
    struct sent_peer taken = {0};
    int order;

    while ((order = comparison_order(watch, watch->at, peer)) < 0) {
        for (size_t step = sizeof taken; comparison_order(watch, watch->at + step, peer) < 0;
             step *= 2)
            watch->at += step;
        watch->at += sizeof taken;
    }
    struct sent_peer *sent = sent_peer_at(&watch->before, watch->at);
    if (order == 0 && sent != NULL) {
        taken = *sent;
        sent->record = NULL;
        watch->at += sizeof taken;
    }
    return taken;
}

/* Notes that the peer should get traffic. Returns SERVING_DONE if the client already has it. */
static struct serving_change comparison_keep(struct serving_watch *watch, struct view_peer *peer)
{
    struct sent_peer old = comparison_take(watch, peer);
    struct sent_peer now = {blob_retain(peer->record),
                            view_peer_is_unattended(&watch->api->view, peer)};
    struct serving_change change = {.peer = peer};

    watch->is_unsettled |= now.is_orphaned && watch->serving.grade == CHOICE_GOOD;
    buffer_add(&watch->after, &now, sizeof now);
    if (old.record == NULL && ++watch->api->watch->serving_count > WATCH_SERVING_MAX)
        watch->is_full = true;
    if (old.record == NULL)
        change.kind = SERVING_UP;
    else if (old.is_orphaned != now.is_orphaned ||
             (old.record != now.record && !watch_is_restamped(old.record, now.record)))
        change.kind = SERVING_UPDATE;
    blob_release(old.record);
    return change;
}

static struct serving_change comparison_add(struct serving_watch *watch)
{
    const struct view *view = &watch->api->view;
    struct serving *serving = &watch->serving;
    struct serving_change change = {0};
    struct selection selection;
    struct view_peer *peer;

    selection_begin(&selection, view, watch->query, span_of(serving->after, serving->after_len));
    while ((peer = selection_next(&selection)) != NULL) {
        if (serving_takes(serving, view, watch->query, peer) && selection_takes(&selection, peer))
            change = comparison_keep(watch, peer);
        if (++watch->looks % WATCHER_LOOKS == 0 && change.kind == SERVING_DONE &&
            http_step_is_over(&watch->api->http))
            change.kind = SERVING_LATER;
        if (change.kind != SERVING_DONE) {
            serving_continue_after(serving, peer);
            break;
        }
    }
    return change;
}

static struct serving_change comparison_remove(struct serving_watch *watch)
{
    struct sent_peer *sent;

    for (; (sent = sent_peer_at(&watch->before, watch->at)) != NULL; watch->at += sizeof *sent)
        if (sent->record != NULL) {
            struct serving_change change = {.kind = SERVING_DOWN, .record = sent->record};

            sent->record = NULL;
            watch->api->watch->serving_count--;
            return change;
        }
    buffer_free(&watch->before);
    watch->before = watch->after;
    watch->after = (struct buffer){0};
    watch->phase = COMPARE_IDLE;
    watch->ended_ms = watch->api->http.now_ms;
    return (struct serving_change){.kind = SERVING_DONE};
}

struct serving_watch *serving_watch_new(struct api *api, const struct peer_query *query)
{
    struct serving_watch *watch = mem_alloc(sizeof *watch);

    watch->api = api;
    watch->query = query;
    comparison_begin(watch);
    return watch;
}

void serving_watch_free(struct serving_watch *watch)
{
    if (watch == NULL)
        return;
    sent_peers_clear(watch, &watch->before);
    sent_peers_clear(watch, &watch->after);
    mem_free(watch);
}

static uint64_t comparison_due_ms(const struct serving_watch *watch)
{
    uint64_t rested_ms =
        watch->ended_ms + (watch->api->watch->serving_count + watch->looks) / COMPARE_PEERS_PER_MS;

    if (!view_is_unchanged(&watch->api->view, watch->stamp))
        return rested_ms + COMPARE_CHANGED_MS;
    /* A few inputs of a grade, such as this machine's addresses, change without an event. */
    return rested_ms + (watch->is_unsettled ? COMPARE_UNSETTLED_MS : WATCHER_KEEP_ALIVE_MS);
}

bool serving_watch_rests(const struct serving_watch *watch)
{
    uint64_t due_ms = comparison_due_ms(watch);

    if (watch->phase != COMPARE_IDLE || watch->api->http.now_ms >= due_ms)
        return false;
    if (due_ms < watch->api->watch->serving_due_ms)
        watch->api->watch->serving_due_ms = due_ms;
    return true;
}

bool serving_watch_flips(const struct serving_watch *watch, bool is_complete)
{
    return is_complete != api_has_all_peers(watch->api) &&
           (is_complete ||
            (watch->phase == COMPARE_IDLE && view_is_unchanged(&watch->api->view, watch->stamp)));
}

bool serving_watch_is_full(const struct serving_watch *watch)
{
    return watch->is_full;
}

struct serving_change serving_watch_next(struct serving_watch *watch)
{
    if (watch->phase == COMPARE_IDLE) {
        if (serving_watch_rests(watch))
            return (struct serving_change){.kind = SERVING_DONE};
        comparison_begin(watch);
    }
    if (!serving_grade(&watch->serving, watch->api, watch->query))
        return (struct serving_change){.kind = SERVING_LATER};
    if (watch->phase == COMPARE_ADDING) {
        struct serving_change change = comparison_add(watch);

        if (change.kind != SERVING_DONE)
            return change;
        if (watch->serving.has_peers && watch->after.len == 0) {
            comparison_begin(watch); /* the best peers have failed since they were graded */
            return (struct serving_change){.kind = SERVING_LATER};
        }
        watch->phase = COMPARE_REMOVING;
        watch->at = 0;
    }
    return comparison_remove(watch);
}
