// SPDX-License-Identifier: Apache-2.0
/* check_death.c - invariant I4: a member is declared DEAD only with a quorum of valid accusers; I8:
 * without a quorum, faulty accusers cannot kill a live, connected member
 *
 * The checker counts the accusations that a node reports in its events, including those that it
 * received as proof of a death. An accusation is valid if the accuser's own events show that it
 * made this accusation, for exactly that epoch and incarnation. The node must not consider the
 * accuser DEAD or LEFT, unless it accepted the accusation as proof. The size of the quorum is also
 * derived from the node's events. */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <inttypes.h>

/* --- Recording accusations --- */

static struct heard *heard_find(const struct node_checks *checks, uint64_t subject,
                                uint64_t accuser)
{
    const uint64_t *first = map_find(&checks->accusers, subject, 0, 0);

    for (size_t i = first != NULL ? *first : 0; i != 0; i = checks->heard[i - 1].next)
        if (checks->heard[i - 1].accuser == accuser)
            return &checks->heard[i - 1];
    return NULL;
}

static struct heard *heard_make(struct node_checks *checks, uint64_t subject, uint64_t accuser)
{
    struct heard *heard = heard_find(checks, subject, accuser);

    if (heard != NULL)
        return heard;
    uint64_t *first = map_put(&checks->accusers, subject, 0, 0);
    checks->heard = memory_grow(checks->heard, &checks->heard_capacity, checks->heard_count,
                                sizeof(*checks->heard));
    heard = &checks->heard[checks->heard_count++];
    *heard = (struct heard){.accuser = accuser, .next = *first};
    *first = checks->heard_count;
    return heard;
}

static void on_accused(struct world *world, size_t node, const struct gossip_event *event)
{
    const struct node *it = &world->nodes[node];
    uint64_t life = life_print(event->accused.epoch, event->accused.incarnation);

    if (event->accused.accuser == it->tag)
        map_put(&world->checks->said, it->tag, event->accused.subject, life);
    if (!checks_watch(world, node))
        return;
    struct heard *heard =
        heard_make(&world->checks->nodes[node], event->accused.subject, event->accused.accuser);
    heard->epoch = event->accused.epoch;
    heard->incarnation = event->accused.incarnation;
    heard->at_us = world->now_us;
    heard->is_told = event->accused.is_told;
}

/* --- Judging accusations --- */

static bool is_valid(const struct world *world, const struct heard *heard, uint64_t subject)
{
    if (heard->accuser == subject)
        return false;
    return map_find(&world->checks->said, heard->accuser, subject,
                    life_print(heard->epoch, heard->incarnation)) != NULL ||
           identity_is_byzantine(world, heard->accuser);
}

static bool is_eligible(struct world *world, size_t node, const struct heard *heard)
{
    size_t number = intern_find(&world->tags, span_of(&heard->accuser, sizeof(heard->accuser)));
    const struct seen_member *accuser = observe_member(&world->nodes[node].seen, number);

    return heard->accuser == world->nodes[node].tag || accuser->state < MEMBER_DEAD;
}

static bool is_about(const struct heard *heard, const struct gossip_event *event)
{
    return heard->epoch == event->member.epoch && heard->incarnation == event->member.incarnation;
}

static size_t count_accusers(struct world *world, size_t node, const struct gossip_event *event)
{
    const struct node_checks *checks = &world->checks->nodes[node];
    const uint64_t *first = map_find(&checks->accusers, event->member.tag, 0, 0);
    size_t valid = 0, eligible = 0;
    bool is_told = false;

    for (size_t i = first != NULL ? *first : 0; i != 0; i = checks->heard[i - 1].next) {
        const struct heard *heard = &checks->heard[i - 1];

        if (!is_about(heard, event) || !is_valid(world, heard, event->member.tag))
            continue;
        is_told |= heard->is_told;
        valid++;
        eligible += is_eligible(world, node, heard);
    }
    return is_told ? valid : eligible;
}

/* Returns how many accusers this death required, according to the node's view just before it. If
 * the node itself could not reach the member, a single accuser is enough. */
static size_t death_quorum(const struct world *world, size_t node, const struct gossip_event *event)
{
    const struct observer *seen = &world->nodes[node].seen;
    size_t number = intern_find(&world->tags, span_of(&event->member.tag, sizeof(uint64_t)));
    const struct seen_member *subject = observe_member(seen, number);
    size_t half = (seen->voters + 1) / 2;

    if (subject->state == MEMBER_UNREACHABLE || half < 1)
        return 1;
    return half < BOUND_QUORUM ? half : BOUND_QUORUM;
}

static void check_quorum(struct world *world, size_t node, const struct gossip_event *event)
{
    size_t quorum = death_quorum(world, node, event);
    size_t accusers = count_accusers(world, node, event);

    check_asked(world, I4);
    if (accusers < quorum)
        check_failed(world, node, I4,
                     "n%zd was declared dead with only %zu accusers; the quorum is %zu of %zu",
                     (ssize_t)world_node_of_tag(world, event->member.tag), accusers, quorum,
                     world->nodes[node].seen.voters);
}

/* --- Invariant I8: no false deaths --- */

/* Returns true if the node is running, is not Byzantine, and has had no fault since `since_us`. */
static bool is_honest_and_well(const struct world *world, size_t node, uint64_t since_us)
{
    return node != SIZE_MAX && world->nodes[node].core != NULL &&
           !world->nodes[node].is_byzantine && !world_node_had_fault(world, node, since_us);
}

static size_t count_faulty(const struct world *world, size_t node, const struct gossip_event *event,
                           uint64_t since_us)
{
    const struct node_checks *checks = &world->checks->nodes[node];
    const uint64_t *first = map_find(&checks->accusers, event->member.tag, 0, 0);
    size_t faulty = 0;

    for (size_t i = first != NULL ? *first : 0; i != 0; i = checks->heard[i - 1].next) {
        const struct heard *heard = &checks->heard[i - 1];

        faulty += is_about(heard, event) &&
                  !is_honest_and_well(world, world_node_of_tag(world, heard->accuser), since_us);
    }
    return faulty;
}

/* Returns true if the node delays its refutation because few others can receive it. In the
 * meantime, a node that has forgotten the death may learn of it again and report it a second time.
 * Invariant I16 checks that the delay ends. */
static bool holds_back(const struct world *world, size_t subject)
{
    struct gossip_queues queues;

    gossip_queues_now(world->nodes[subject].core, &queues);
    return queues.refutations > 0;
}

/* Checks a report that a member is dead although it is still running in the same epoch. This is an
 * error only if the member's answers could arrive: no node may have had a fault for twice the
 * lifetime of an accusation. The member itself must have been free of faults for even longer,
 * because it delays its refutation of a second death, and others may still learn of that death in
 * the meantime. */
static void on_false_death(struct world *world, size_t node, const struct gossip_event *event)
{
    size_t subject = world_node_of_tag(world, event->member.tag);
    size_t quorum = death_quorum(world, node, event);
    uint64_t counts_us = 2 * bound_suspicion_max_us(&world->config, world->options.nodes);
    uint64_t waits_us = counts_us + BOUND_READMIT_US;
    uint64_t since_us = world->now_us > counts_us ? world->now_us - counts_us : 0;
    uint64_t waited_us = world->now_us > waits_us ? world->now_us - waits_us : 0;

    if (!calm_is_mild(world, since_us) || !is_honest_and_well(world, subject, waited_us) ||
        !is_honest_and_well(world, node, since_us) || holds_back(world, subject))
        return;
    size_t faulty = count_faulty(world, node, event, since_us);
    if (faulty < quorum)
        check_failed(
            world, node, I8,
            "n%zu is running and connected, but was declared dead with only %zu faulty accusers",
            subject, faulty);
}

/* --- Called for each event and each second --- */

static bool is_news(struct world *world, size_t node, const struct gossip_event *event)
{
    uint64_t tag = event->member.tag;
    size_t number = intern_find(&world->tags, span_of(&tag, sizeof(tag)));
    const struct seen_member *before = observe_member(&world->nodes[node].seen, number);

    return !before->is_known || before->state != MEMBER_DEAD ||
           before->epoch != event->member.epoch;
}

static bool is_cut(const struct world *world, size_t a, size_t b)
{
    return network_is_cut(&world->network, a, b) || network_is_cut(&world->network, b, a);
}

/* Records suspicions between the two sides of a partition. Neither side can know whether the other
 * is alive, so a death that follows is not an error, even if it is declared or passed on after the
 * partition has healed. For each epoch and incarnation of a member, the map `parted` holds an array
 * of 64-bit words. Words 1 and up have one bit per node that suspected the member across a
 * partition. Word 0 is set once one of these nodes has declared the member dead. */
static void note_parted(struct world *world, size_t node, const struct gossip_event *event)
{
    struct map *parted = &world->checks->parted;
    uint64_t tag = event->member.tag;
    uint64_t life = life_print(event->member.epoch, event->member.incarnation);
    size_t subject = world_node_of_tag(world, tag), word = 1 + node / 64;
    uint64_t bit = UINT64_C(1) << node % 64, *suspected = map_find(parted, tag, life, word);

    if (event->member.state == MEMBER_ALIVE && suspected != NULL)
        *suspected &= ~bit;
    if (event->member.state == MEMBER_ALIVE || subject == SIZE_MAX)
        return;
    if (is_cut(world, node, subject)) {
        suspected = map_put(parted, tag, life, word);
        *suspected |= bit;
    }
    if (event->member.state == MEMBER_DEAD && suspected != NULL && (*suspected & bit) != 0)
        *map_put(parted, tag, life, 0) = true;
}

static bool is_false(const struct world *world, const struct gossip_event *event)
{
    size_t subject = world_node_of_tag(world, event->member.tag);
    uint64_t life = life_print(event->member.epoch, event->member.incarnation);

    return subject != SIZE_MAX && world->nodes[subject].core != NULL &&
           map_find(&world->checks->parted, event->member.tag, life, 0) == NULL &&
           world->nodes[subject].tag == event->member.tag &&
           world->nodes[subject].epoch == event->member.epoch;
}

void check_death_event(struct world *world, size_t node, const struct gossip_event *event)
{
    bool is_judged = world->config.variant == gossip_variant(DETECTOR_AURORA);

    if (event->kind == GOSSIP_EVENT_ACCUSED && is_judged)
        on_accused(world, node, event);
    if (event->kind == GOSSIP_EVENT_MEMBER)
        note_parted(world, node, event);
    if (event->kind != GOSSIP_EVENT_MEMBER || event->member.state != MEMBER_DEAD ||
        !is_news(world, node, event))
        return;
    bool is_mistake = is_false(world, event);
    world->false_deaths += is_mistake;
    if (!is_judged || !checks_watch(world, node))
        return;
    check_quorum(world, node, event);
    if (is_mistake)
        on_false_death(world, node, event);
}

/* Once a second, counts invariant I8 (no false deaths) as checked. It cannot be counted per event,
 * because there are no events until somebody is declared dead. */
void check_death_second(struct world *world)
{
    if (world->config.variant == gossip_variant(DETECTOR_AURORA) && world->running > 2 &&
        calm_is_mild(world, world->now_us))
        check_asked(world, I8);
}
