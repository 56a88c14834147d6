// SPDX-License-Identifier: Apache-2.0
/* roster.c - sending the member list: entries with their evidence, in pages for a joiner.
 *
 *     [class, age_ms, [ALIVE]]                       neither DEAD nor LEFT here
 *     [class, age_ms, [ALIVE, accusation...]]        DEAD: accusations by a quorum
 *     [class, age_ms, [ALIVE, LEFT]]
 *
 * The last two can end with flags. SUSPECT and UNREACHABLE are not sent, because each node decides
 * them for itself. */
#include "gossip/membership/roster.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/suspicion.h"

/* If more packets than this are queued, a request for the member list is answered with a single
 * page (QUEUE_SHORT), or not at all (QUEUE_LONG). */
#define QUEUE_SHORT 128
#define QUEUE_LONG  1024
/* Maximum size of a MEMBERS message without its entries. */
#define MEMBERS_OVERHEAD_BYTES 40

/* Collects the accusations that prove a death. Those by live members come first, because a receiver
 * that still considers the subject alive ignores all others. */
static size_t evidence_of(const struct gossip *g, const struct member *member,
                          const struct blob *out[QUORUM_MAX])
{
    const struct suspicion *s = member_suspicion(member);
    size_t count = 0;
    assert(s != NULL);
    for (int wanted = 1; wanted >= 0; wanted--)
        for (size_t i = 0; i < s->count && count < QUORUM_MAX; i++) {
            const struct member *accuser = members_find(g, s->held[i].accuser);
            bool is_live = accuser != NULL && member_class_of(accuser->state) == CLASS_ALIVE;
            if (is_live == (wanted == 1))
                out[count++] = s->held[i].blob;
        }
    return count;
}

/* A dismissed member that is only UNREACHABLE is reported as DEAD without evidence, which a joining
 * node takes as UNREACHABLE. If it were reported as alive, that node would refuse to forget it, and
 * its lookups would wait for the member until its own suspicion timed out. */
static enum member_class entry_class(const struct member *member)
{
    bool is_unproven = member->is_dismissed && member->state == MEMBER_UNREACHABLE;
    return is_unproven ? CLASS_DEAD : member_class_of(member->state);
}

/* Writes one member's entry. Returns false and writes nothing if there is no room. */
static bool put_with(const struct gossip *g, struct wire_writer *writer,
                     const struct member *member, const struct blob *const *extra,
                     size_t extra_count)
{
    enum member_class class = entry_class(member);
    int64_t age_ms = (int64_t)g->now.mono_ms - member->since_ms;
    size_t before = writer->len;
    uint64_t flags = member->is_dismissed ? ROSTER_DISMISSED : 0;
    if (class != CLASS_ALIVE && member_logs(member) != NULL)
        flags |= ROSTER_HAS_LOGS;
    wire_put_array(writer, flags != 0 ? 4 : 3);
    wire_put_uint(writer, class);
    wire_put_uint(writer, class == CLASS_ALIVE ? 0 : (uint64_t)age_ms);
    wire_put_array(writer, (uint32_t)(1 + extra_count));
    wire_put_bin(writer, blob_span(member->life->statement));
    for (size_t i = 0; i < extra_count; i++)
        wire_put_bin(writer, blob_span(extra[i]));
    if (flags != 0)
        wire_put_uint(writer, flags);
    if (!writer->overflowed)
        return true;
    writer->len = before;
    writer->overflowed = false;
    return false;
}

/* If an entry is too long even for an empty page, leaves out some of the accusations. This can
 * happen because other members may sign longer statements than we do, up to STATEMENT_MAX_BYTES. */
bool roster_put_entry(const struct gossip *g, struct wire_writer *writer,
                      const struct member *member)
{
    const struct blob *extra[QUORUM_MAX] = {0};
    size_t extra_count = 0;
    enum member_class class = member_class_of(member->state);
    if (class == CLASS_DEAD)
        extra_count = evidence_of(g, member, extra);
    else if (class == CLASS_LEFT)
        extra[extra_count++] = member->dossier->left;
    bool fits = put_with(g, writer, member, extra, extra_count);
    while (!fits && writer->len == 0 && extra_count > 0)
        fits = put_with(g, writer, member, extra, --extra_count);
    return fits;
}

void roster_send(struct gossip *g, struct member *to, uint64_t after, uint64_t through,
                 const struct wire_writer *entries, uint32_t count)
{
    struct wire_message message = {
        .type = WIRE_MEMBERS,
        .members = {.after = after, .through = through, .entries = wire_list_of(entries, count)}};
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &message);
}

/* Writes the page of the member list that begins after this tag. Only its first entry may exceed
 * `room`. Returns the highest tag that it covers. */
static uint64_t page_write(struct gossip *g, const struct member *to, uint64_t after, size_t room,
                           struct wire_writer *entries, uint32_t *count_out)
{
    uint32_t count = 0;
    uint64_t through = after;
    size_t i = members_index(g->members, after + 1);
    for (; i < g->members->count && count < WIRE_LIST_MAX; i++) {
        const struct member *member = g->members->ring[i];
        /* Dismissed members are included, because joining nodes must verify their logs. */
        bool is_listed = member != to;
        size_t before = entries->len;
        if (is_listed && !roster_put_entry(g, entries, member))
            break;
        if (count > 0 && entries->len > room) {
            entries->len = before;
            break;
        }
        count += is_listed;
        through = member->life->tag;
    }
    if (i == g->members->count)
        through = UINT64_MAX;
    assert(through > after && "an entry always fits an empty page");
    *count_out = count;
    return through;
}

static uint64_t send_page(struct gossip *g, struct member *to, uint64_t after)
{
    uint8_t bytes[MESSAGE_MAX_BYTES - MEMBERS_OVERHEAD_BYTES];
    struct wire_writer entries = {bytes, 0, sizeof bytes, false};
    uint32_t count;
    size_t room = mtu_room(g, to) - MEMBERS_OVERHEAD_BYTES;
    uint64_t through = page_write(g, to, after, room, &entries, &count);
    roster_send(g, to, after, through, &entries, count);
    return through;
}

void roster_offer(struct gossip *g, struct member *to, const struct addr *addr, size_t room)
{
    uint8_t bytes[MESSAGE_MAX_BYTES - MEMBERS_OVERHEAD_BYTES];
    struct wire_writer entries = {bytes, 0, sizeof bytes, false};
    uint64_t after = to->life->tag;
    uint32_t count;
    struct wire_message message = {.type = WIRE_MEMBERS};
    if (room > MEMBERS_OVERHEAD_BYTES && after != UINT64_MAX) {
        room -= MEMBERS_OVERHEAD_BYTES;
        uint64_t through = page_write(g, to, after, room, &entries, &count);
        if (entries.len <= room) {
            message.members.after = after;
            message.members.through = through;
            message.members.entries = wire_list_of(&entries, count);
        }
    }
    outbox_send_to(g, addr, after, PRIORITY_PROBE, &message);
}

/* The answer is much larger than the request, so it is sent only to a verified address. A busy node
 * sends a single page, so that the joining node learns of other members that it can ask. If the
 * queue is long it sends nothing, and the joining node repeats its request. */
void roster_on_pull(struct gossip *g, struct member *from, const struct wire_message *message)
{
    uint64_t through = message->members_pull.after;
    if (!probes_may_answer(g, from))
        return;
    /* In a mass start, the seed needs its time for JOINs. */
    bool is_busy_seed = g->policy.load->spares_seed && member_dossier(from)->join_request != 0;
    int pages = g->outbox->count < QUEUE_SHORT && !is_busy_seed ? ROSTER_PAGES : 1;
    if (g->outbox->count > QUEUE_LONG)
        return;
    outdated_pass_on(g, from);
    for (int i = 0; i < pages && through != UINT64_MAX; i++)
        through = send_page(g, from, through);
}
