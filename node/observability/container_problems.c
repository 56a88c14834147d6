// SPDX-License-Identifier: Apache-2.0
/* container_problems.c - the problems in the reports of `aurora containers` */
#include "node/observability/container_problems.h"

#include <inttypes.h>

#include "base/container_report.h"
#include "base/json_scan.h"
#include "node/observability/crashes.h"

/* Enough for the longest text that the command sends, with every byte escaped. */
#define REPORT_TEXT_BYTES 2048

struct report_reader {
    const struct view *view;
    struct peer_order_place place;
    const struct blob *peer;
    struct record record;
    struct span container;
    uint8_t room[REPORT_TEXT_BYTES];
};

/* Returns an empty span unless the member is a string that fits. */
static struct span report_text(const struct record *record, const char *key,
                               uint8_t room[REPORT_TEXT_BYTES])
{
    struct span value = json_scan_member(record->peer.metadata, key), text;

    return value.len > 0 && value.len <= REPORT_TEXT_BYTES && json_scan_text(value, room, &text)
               ? text
               : span_of("", 0);
}

static void report_begin(struct report_reader *reader, const struct view *view)
{
    reader->view = view;
    reader->place = peer_order_after(&view->peers, span_of_text(CONTAINER_REPORT_PREFIX));
}

/* The peers are sorted by ID, so the reports are next to each other. */
static bool report_next(struct report_reader *reader)
{
    struct span prefix = span_of_text(CONTAINER_REPORT_PREFIX);
    const struct view_peer *peer;

    while ((peer = peer_order_next(&reader->view->peers, &reader->place)) != NULL) {
        struct span id = view_peer_id(peer);

        if (id.len < prefix.len || !span_equal(span_of(id.data, prefix.len), prefix))
            break;
        if (!peer->is_unlisted)
            continue;
        reader->peer = peer->record;
        statement_record_of(peer->record, &reader->record);
        if (reader->record.peer.weight != CONTAINER_REPORT_WEIGHT)
            continue;
        reader->container = report_text(&reader->record, "container", reader->room);
        if (reader->container.len > 0)
            return true;
    }
    return false;
}

/* The command ends its report, because the series' times are from its host's clock. */
void container_problems_find_restarts(const struct api *api, struct node_problems *list)
{
    struct report_reader reader;

    for (report_begin(&reader, &api->view); report_next(&reader);) {
        struct restart_series series =
            crashes_read_series(json_scan_member(reader.record.peer.metadata, "restarts"));
        struct fault fault = {"container-restarting",
                              "container keeps restarting",
                              "find out why it exits, with `docker logs` on its host",
                              .member = view_member_find(&api->view, reader.record.home),
                              .subject = reader.container,
                              .series = &series};

        if (series.count > 1 && fault.member != NULL)
            node_problems_report(list, &fault, "%.*s: Docker has restarted it %" PRIu64 " times",
                                 (int)reader.container.len, (const char *)reader.container.data,
                                 series.count);
    }
}

/* Traefik's Docker provider reads the labels on its own host, so those containers need no routes
 * from the catalogue. */
void container_problems_find_routes(const struct api *api, struct node_problems *list)
{
    struct report_reader reader;
    uint8_t room[REPORT_TEXT_BYTES];

    for (report_begin(&reader, &api->view); report_next(&reader);) {
        struct span reason = report_text(&reader.record, "route_fault", room);
        struct fault fault = {"routes-refused", "container gets no routes",
                              "correct its labels or ports, and recreate it",
                              .subject = reader.container, .peer = reader.peer};

        if (reason.len > 0 && reader.record.home != api->view.own_tag)
            node_problems_report(list, &fault, "%.*s: %.*s", (int)reader.container.len,
                                 (const char *)reader.container.data, (int)reason.len,
                                 (const char *)reason.data);
    }
}
