// SPDX-License-Identifier: Apache-2.0
/* fuzz_departures.c - departures that other nodes send: counted correctly, whatever they say
 *
 * Random text hardly ever contains a record, so each line of the input becomes a departure. Its
 * first bytes choose the peer and its losses, and the rest overwrites the end of the encoding. */
#include "crypto/key.h"
#include "node/registry/api/departure_line.h"
#include "node/registry/api/loss_sync.h"
#include "node/registry/api/losses.h"
#include "tests/fuzz/fuzz.h"

enum { ID, ARCHETYPES, TIME, REASON, LOST, ENDED, CHOICES };

static const char names[] = "abcd"; /* of both peers and archetypes */

static struct span name_at(unsigned index)
{
    return span_of(names + index % 4, 1);
}

static void line_add(struct buffer *note, struct departures *departures, struct span line)
{
    const uint8_t *choices = line.data;
    struct statement_draft draft = {0};
    struct record record = {.home = 1,
                            .epoch = 1,
                            .version = 1,
                            .seq = choices[ID] >> 7,
                            .registered_at_ms = choices[TIME] % 4U,
                            .peer = {.archetype_count = choices[ARCHETYPES] % 4U, .ttl_s = 60}};

    record.peer.peer_id = name_at(choices[ID]);
    record.peer.address = span_of_text("192.0.2.1");
    record.peer.metadata = span_of_text("{}");
    for (unsigned i = 0; i < record.peer.archetype_count; i++)
        record.peer.archetypes[i] = name_at(choices[ARCHETYPES] / 4U + i);
    require(statement_draft_record(&draft, &record, 0));
    struct departure *departure = departure_new(
        departures, &record, (enum peer_down_reason)(choices[REASON] % 8), span_of_text("n0"));
    departure->loss.record = blob_new(
        span_of(draft.bytes + STATEMENT_PATH_BYTES, STATEMENT_SIGNATURE_BYTES + draft.body_len));
    departure->wall_ms = choices[TIME];
    departure->lost = choices[LOST];
    departure_encode(note, departure, choices[ENDED]);
    departure_free(departure);
    size_t rest = line.len - CHOICES;
    if (rest < note->len)
        memcpy(note->data + note->len - rest, choices + CHOICES, rest);
}

static void count_verify(const struct departures *departures, const struct view *view,
                         struct span service)
{
    const struct service_losses *losses = service_health_losses(view, service);
    size_t expected = 0;

    for (const struct departure *each = departures_first_lost(departures); each != NULL;
         each = TAILQ_NEXT(each, in_list))
        expected +=
            (size_t)__builtin_popcount(departure_open_losses(each) & losses_bits_of(each, service));
    require(expected == (losses != NULL ? losses->count : 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct span input = span_of(data, size);
    struct view view = {0};
    struct buffer note;

    require(key_library_init());
    service_health_init(&view.services);
    struct departures *departures = departures_new(&view, NULL);
    loss_sync_receive(departures, &view, input, 1000);
    loss_sync_begin(&note, 128);
    while (input.len > 0) {
        struct span line = take_until(&input, '\n');

        if (line.len >= CHOICES)
            line_add(&note, departures, line);
    }
    loss_sync_receive(departures, &view, buffer_span(&note), 1000);
    for (unsigned i = 0; i < 4; i++)
        count_verify(departures, &view, name_at(i));
    buffer_free(&note);
    departures_free(departures, 0);
    require(TAILQ_EMPTY(&view.services.losses));
    service_health_free(&view);
    return 0;
}
