// SPDX-License-Identifier: Apache-2.0
/* bodies.c - passes the messages (bodies) that arrive over streams to the modules that handle them,
 * and tells modules whether the bodies that they sent were delivered */
#include "gossip/bodies.h"

#include "gossip/core/letter.h"
#include "gossip/groups/presence.h"
#include "gossip/groups/publish.h"
#include "gossip/host_note.h"
#include "gossip/lease/reissue.h"
#include "gossip/letters/arrival.h"
#include "gossip/letters/sending.h"
#include "gossip/records/range.h"
#include "gossip/state.h"

static void bodies_on_log(struct gossip *g, struct member *from, struct span body)
{
    struct wire_reader reader = {.rest = span_of(body.data + 1, body.len - 1)};
    struct wire_message message;
    if (reader.rest.len > LOG_MESSAGE_MAX_BYTES ||
        wire_read_next(&reader, &message) != WIRE_NEXT_MESSAGE)
        drop_count(g, DROP_MALFORMED);
    else if (message.type == WIRE_SPREAD_BATCH)
        spread_on_batch(g, from, &message);
    else if (message.type == WIRE_RANGE)
        range_on_message(g, from, &message, reissue_saved_mask(g, &message.range.batch));
    else
        drop_count(g, DROP_UNKNOWN_TYPE);
}

void bodies_on_part(struct gossip *g, struct member *from, const struct stream_part *part)
{
    struct stream_peer *peer = stream_on_part(g, from, part);
    struct span body;
    bool may_wait = true;
    if (peer == NULL)
        return;
    while (stream_next_body(peer, part, &body)) {
        /* A note (a message between host programs) is usually answered soon, so its acknowledgement
         * can wait and share the answer's packet. */
        may_wait &= body.data[0] == BODY_NOTE;
        switch (body.data[0]) {
        case BODY_HERE: presence_on_here(g, from, body); break;
        case BODY_GROUP: publish_on_message(g, from, body); break;
        case BODY_LETTER: arrival_on_run(g, from, body); break;
        case BODY_LETTER_FATE: sending_on_run_fate(g, from, body); break;
        case BODY_NOTE: host_note_on_body(g, from, body); break;
        case BODY_LOG: bodies_on_log(g, from, body); break;
        default: drop_count(g, DROP_UNKNOWN_TYPE); /* sent by a newer protocol version */
        }
    }
    stream_ack(g, peer, may_wait);
}

static void bodies_on_ends(struct gossip *g)
{
    uint64_t tag;
    struct body body;
    while (stream_next_end(g, &tag, &body)) {
        switch (body.head[0]) {
        case BODY_HERE: presence_on_end(g, tag, &body); break;
        case BODY_GROUP: publish_on_end(g, tag, &body); break;
        case BODY_LETTER: sending_on_run_end(g, &body); break;
        case BODY_NOTE: host_note_on_end(g, tag, &body); break;
        }
        letter_release(body.letter);
    }
}

void bodies_on_member(struct gossip *g, uint64_t tag)
{
    stream_on_member(g, tag);
    presence_on_member(g, tag);
}

void bodies_follow(struct gossip *g)
{
    if (g->streams->over != NULL)
        bodies_on_ends(g);
}
