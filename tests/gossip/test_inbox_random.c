// SPDX-License-Identifier: Apache-2.0
/* test_inbox_random.c - no random message from a member may crash a node
 *
 * The actors have the cluster's key and sign random statements in their own names. Numbers are
 * often ones that the node has just used, or the highest possible ones. SEED=N runs only the test
 * with this seed. */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/prng.h"
#include "gossip/core/letter.h"
#include "gossip/records/log.h"
#include "gossip/records/logs.h"
#include "gossip/wire/wire_shape.h"
#include "tests/gossip/lone.h"
#include "tests/scenario/scene.h"

#define WORLDS 40
#define STEPS  1000
#define ACTORS 6

TestSuite(inbox_random, .fini = cast_end, .timeout = 300);

/* --- Random choices --- */

static struct prng dice;
static unsigned seed;
static struct cast *cast;
/* Request numbers that the node has used recently, by message type. The node accepts only answers
 * that contain one of them. */
static struct question {
    uint64_t number;
    size_t actor;
} asked[WIRE_TYPES][4];
static size_t asked_count;
static size_t speaker; /* actor that sends the next message */

static unsigned roll(unsigned sides)
{
    return (unsigned)prng_below(&dice, sides);
}

/* Prints the seed when the node aborts, so that the failure can be repeated. */
static void on_abort(int number)
{
    static const char words[] = "test_inbox_random: it ended with SEED=";
    char digits[] = {(char)('0' + seed / 1000 % 10), (char)('0' + seed / 100 % 10),
                     (char)('0' + seed / 10 % 10), (char)('0' + seed % 10), '\n'};
    (void)!write(STDERR_FILENO, words, sizeof words - 1);
    (void)!write(STDERR_FILENO, digits, sizeof digits);
    signal(number, SIG_DFL);
    raise(number);
}

static uint64_t some_tag(void)
{
    size_t actor = roll(ACTORS + 1);
    return actor == ACTORS ? cast->core->tag : cast->actors[actor].tag;
}

static uint64_t some_number(void)
{
    switch (roll(7)) {
    case 0: return some_tag();
    case 1: return CAST_EPOCH + roll(3);
    case 2: return UINT64_MAX - roll(3);
    case 3: return STATEMENT_NUMBER_MAX - roll(3);
    case 4: return UINT64_C(1) << roll(64);
    default: return roll(12);
    }
}

/* Returns a request number for an answer, usually a valid one. The answer then comes from the actor
 * that received this request. */
static uint64_t some_answer(enum wire_type type)
{
    struct question question = asked[type][roll(4)];
    if (roll(6) == 0)
        return some_number();
    speaker = question.actor;
    return question.number + (roll(20) == 0);
}

static struct span some_peer(void)
{
    static const char *const ids[] = {"own-0", "own-1", "p0", "p1", "p2", "p3"};
    return span_of_text(ids[roll(6)]);
}

static struct span some_bytes(size_t most)
{
    static const uint8_t zeros[STATEMENT_MAX_BYTES];
    static const uint8_t kinds[] = {BODY_HERE,        BODY_GROUP, BODY_LETTER,
                                    BODY_LETTER_FATE, BODY_NOTE,  77};
    static uint8_t bytes[STATEMENT_MAX_BYTES];
    memcpy(bytes, zeros, sizeof bytes);
    bytes[0] = kinds[roll(sizeof kinds)];
    for (size_t i = 1; i < 32; i++)
        bytes[i] = roll(3) == 0 ? (uint8_t)roll(256) : (uint8_t)roll(3);
    return span_of(bytes, roll((unsigned)most + 1));
}

/* --- Statements --- */

static struct blob *some_operation(const struct actor *actor, uint64_t version)
{
    struct record record = {.home = actor->tag,
                            .epoch = actor->epoch,
                            .version = version,
                            .peer = lone_registration("p0", 10 + roll(300)).peer,
                            .seq = CAST_WALL_MS + roll(100000),
                            .registered_at_ms = CAST_WALL_MS};
    struct deletion deletion = {.home = actor->tag,
                                .epoch = actor->epoch,
                                .version = version,
                                .peer_id = some_peer(),
                                .seq = CAST_WALL_MS + roll(100000),
                                .ttl_s = 10 + roll(100),
                                .reason = 1 + roll(5)};
    record.peer.peer_id = some_peer();
    return roll(3) == 0 ? statement_of_deletion(&deletion, &actor->pair, &cast->scope)
                        : statement_of_record(&record, &actor->pair, &cast->scope);
}

static struct blob *some_later(const struct actor *actor)
{
    struct later_operation operation = {.home = actor->tag,
                                        .epoch = actor->epoch,
                                        .version = 1 + roll(20),
                                        .peer_id = some_peer(),
                                        .seq = CAST_WALL_MS + roll(100000),
                                        .ttl_s = 10 + roll(100)};
    struct later_news news = {.signer = actor->tag, .epoch = actor->epoch};
    return roll(2) == 0
               ? statement_of_later_operation(64 + roll(32), &operation, &actor->pair, &cast->scope)
               : statement_of_later_news(96 + roll(32), &news, &actor->pair, &cast->scope);
}

static struct blob *some_command(const struct actor *actor)
{
    struct command command = {.origin = actor->tag,
                              .target = some_tag(),
                              .request = some_number(),
                              .kind = 1 + roll(3),
                              .peer_id = some_peer(),
                              .target_epoch = roll(2) == 0 ? cast->core->epoch : some_number(),
                              .conn_set = roll(4),
                              .is_farewell = roll(4) == 0};
    return statement_of_command(&command, &actor->pair, &cast->scope);
}

/* Returns NULL if the random values cannot be encoded. */
static struct blob *some_statement(size_t index)
{
    const struct actor *actor = &cast->actors[index];
    /* Drastic values are rare, because an actor that uses the highest number, leaves or is accused
     * has little effect afterwards. */
    bool is_drastic = roll(seed % 3 == 0 ? 8 : 60) == 0;
    uint64_t epoch = is_drastic ? some_number() : actor->epoch + (roll(30) == 0);
    uint64_t incarnation = is_drastic ? some_number() : actor->incarnation + roll(2);
    struct head head = {.home = actor->tag,
                        .epoch = epoch,
                        .version = roll(4) == 0 ? some_number() : roll(20),
                        .root = {{(uint8_t)roll(3)}}};
    switch (roll(8)) {
    case 0:
    case 1: return cast_alive(cast, index, epoch, incarnation);
    case 2: return is_drastic ? cast_left(cast, index, epoch, incarnation) : NULL;
    case 3: {
        const struct member *subject = members_find(cast->core, some_tag());
        return subject == NULL || roll(8) > 0
                   ? NULL
                   : cast_accusation(cast, index, subject->life->tag, subject->life->epoch,
                                     subject->life->incarnation,
                                     some_number() % STATEMENT_NUMBER_MAX);
    }
    case 4: return statement_of_head(&head, &actor->pair, &cast->scope);
    case 5: return some_later(actor);
    case 6: return some_command(actor);
    default: return some_operation(actor, 1 + some_number() % STATEMENT_NUMBER_MAX);
    }
}

static struct blob *some_long_statement(void)
{
    size_t index = roll(ACTORS);
    struct blob *blob = some_statement(index);
    bool may_grow = blob != NULL && blob->len < 500 && !statement_has_path(blob->bytes) &&
                    (blob->bytes[statement_front_bytes(blob->bytes)] & 0xf) <= 11 &&
                    blob->bytes[statement_front_bytes(blob->bytes)] < 0xa0;
    return may_grow && roll(4) == 0
               ? cast_longer(cast, index, blob, blob->len + 20u + roll(980u - blob->len))
               : blob;
}

/* --- Lists --- */

struct some_list {
    uint8_t bytes[PACKET_PLAIN_MAX_BYTES];
    struct wire_writer writer;
};

static struct wire_list some_statements(struct some_list *list)
{
    uint32_t count = 0;
    list->writer = (struct wire_writer){list->bytes, 0, sizeof list->bytes, false};
    for (unsigned left = roll(5); left > 0; left--) {
        struct blob *blob = some_long_statement();
        if (blob != NULL && list->writer.len + blob->len < 1100) {
            wire_put_bin(&list->writer, blob_span(blob));
            count++;
        }
        blob_release(blob);
    }
    return wire_list_of(&list->writer, count);
}

static struct wire_list some_numbers(struct some_list *list, uint32_t count)
{
    list->writer = (struct wire_writer){list->bytes, 0, sizeof list->bytes, false};
    for (uint32_t i = 0; i < count; i++)
        wire_put_uint(&list->writer, some_number());
    return wire_list_of(&list->writer, count);
}

/* Writes a random list. Each entry has `width` numbers, the first two of which are a tag and an
 * epoch. */
static struct wire_list some_entries(struct some_list *list, uint32_t width)
{
    uint32_t count = roll(8);
    list->writer = (struct wire_writer){list->bytes, 0, sizeof list->bytes, false};
    for (uint32_t i = 0; i < count; i++) {
        wire_put_array(&list->writer, width);
        wire_put_uint(&list->writer, some_tag());
        wire_put_uint(&list->writer, roll(3) == 0 ? some_number() : CAST_EPOCH);
        for (uint32_t k = 2; k < width; k++)
            wire_put_uint(&list->writer, some_number());
    }
    return wire_list_of(&list->writer, count);
}

static struct wire_list some_members(struct some_list *list)
{
    uint32_t count = 0;
    list->writer = (struct wire_writer){list->bytes, 0, sizeof list->bytes, false};
    for (unsigned left = roll(4); left > 0; left--) {
        struct blob *statements[4];
        uint32_t held = 0;
        for (unsigned more = roll(4) + 1; more > 0; more--)
            if ((statements[held] = some_statement(roll(ACTORS))) != NULL)
                held++;
        if (list->writer.len > 500)
            while (held > 0)
                blob_release(statements[--held]);
        cast_put_entry(&list->writer, (enum member_class)roll(4), some_number(), statements, held);
        count++;
    }
    return wire_list_of(&list->writer, count);
}

/* --- Messages --- */

/* Continues the node's copy of this home node's log, usually without a gap, so that the batch is
 * often applied. */
static void continue_log(struct wire_batch *batch, struct some_list *list, const struct actor *home)
{
    const struct log *log = logs_find(cast->core, home->tag, home->epoch);
    uint32_t count = 0;
    batch->v0 = (log != NULL ? log->applied : 0) + (roll(4) == 0 ? roll(3) : 0);
    batch->v1 = batch->v0;
    list->writer = (struct wire_writer){list->bytes, 0, sizeof list->bytes, false};
    for (unsigned left = roll(4); left > 0; left--) {
        struct blob *blob = some_operation(home, ++batch->v1);
        if (list->writer.len + blob->len < 1000 && roll(10) > 0) {
            wire_put_bin(&list->writer, blob_span(blob));
            count++;
        }
        blob_release(blob);
    }
    batch->statements = wire_list_of(&list->writer, count);
}

static struct wire_batch some_batch(struct some_list *list)
{
    const struct actor *home = &cast->actors[roll(ACTORS)];
    struct wire_batch batch = {.home = home->tag,
                               .epoch = home->epoch,
                               .v0 = roll(20),
                               .applied = some_number(),
                               .floor = roll(3) == 0 ? some_number() : 0,
                               .statements = some_statements(list)};
    batch.v1 = roll(4) == 0 ? UINT64_MAX : batch.v0 + roll(20);
    if (roll(4) > 0)
        continue_log(&batch, list, home);
    return batch;
}

static void fill_records(struct wire_message *message, struct some_list *list)
{
    switch (message->type) {
    case WIRE_ANNOUNCE: message->announce.entries = some_entries(list, 3); break;
    case WIRE_HEAD_PULL: message->announce.entries = some_entries(list, 2); break;
    case WIRE_LOGS_HASHES:
        message->hashes.hashes = some_numbers(list, roll(2) == 0 ? 1 : COMPARE_BUCKETS);
        break;
    case WIRE_LOGS_LIST:
        message->list.flags = roll(64);
        message->list.buckets = some_number();
        message->list.entries = some_entries(list, 5 + roll(2));
        break;
    case WIRE_PULL:
        message->pull.request = some_number();
        message->pull.home = some_tag();
        message->pull.epoch = CAST_EPOCH;
        message->pull.after = some_number();
        message->pull.window_bytes = some_number();
        message->pull.is_reset = roll(2) == 0;
        break;
    case WIRE_MANIFEST:
        message->manifest.request = some_answer(WIRE_PULL);
        message->manifest.hashes = some_bytes(1000);
        message->manifest.signature = span_of(asked, SIGN_BYTES);
        break;
    default:
        message->range.request = some_answer(WIRE_PULL);
        message->range.is_reset = roll(2) == 0;
        message->range.is_last = roll(2) == 0;
        message->range.batch = some_batch(list);
        break;
    }
}

static void fill_membership(struct wire_message *message, struct some_list *list)
{
    static struct blob *alive;
    switch (message->type) {
    case WIRE_NEWS: message->news.statements = some_statements(list); break;
    case WIRE_JOIN_REPLY:
        blob_release(alive);
        alive = cast_alive(cast, roll(ACTORS), CAST_EPOCH, 1);
        message->join_reply.request = some_answer(WIRE_JOIN);
        message->join_reply.remembered_epoch = some_number();
        message->join_reply.seen_address = some_bytes(18);
        message->join_reply.statement = blob_span(alive);
        break;
    case WIRE_MEMBERS:
        message->members.after = some_number();
        message->members.through = some_number();
        message->members.entries = some_members(list);
        break;
    case WIRE_MEMBERS_HASHES:
        message->hashes.flags = roll(4) == 0 ? some_number() : 0;
        message->hashes.hashes = some_numbers(list, COMPARE_BUCKETS);
        break;
    case WIRE_MEMBERS_LIST:
        message->list.flags = roll(4) == 0 ? some_number() : 0;
        message->list.buckets = some_number();
        message->list.entries = some_entries(list, 4);
        break;
    default: /* a PING or ACK, of which only ACK_MOVED has an address */
        message->probe.random = some_answer(roll(2) == 0 ? WIRE_PING : WIRE_PING_REQUEST);
        message->probe.members_digest = some_number();
        message->probe.records_digest = some_number();
        message->probe.address = some_bytes(18);
        break;
    }
}

static void fill_stream(struct wire_message *message)
{
    struct span text = some_bytes(900);
    if (message->type == WIRE_STREAM) {
        message->stream = (struct stream_part){.epoch = cast->core->epoch,
                                               .lane = roll(9),
                                               .session = 1 + roll(2),
                                               .number = some_number(),
                                               .size = roll(2) == 0 ? text.len : some_number(),
                                               .bytes = text};
    } else {
        message->stream_ack = (struct stream_ack){.lane = roll(9),
                                                  .session = some_answer(WIRE_STREAM),
                                                  .upto = some_answer(WIRE_STREAM_ACK),
                                                  .bits = some_number(),
                                                  .room = some_number()};
    }
}

static void fill_rest(struct wire_message *message, struct some_list *list, struct blob **command)
{
    switch (message->type) {
    case WIRE_SPREAD_BATCH:
    case WIRE_SPREAD_NEWS:
        message->spread.token = some_number();
        message->spread.arc_low = some_number();
        message->spread.arc_high = roll(2) == 0 ? message->spread.arc_low : some_number();
        if (message->type == WIRE_SPREAD_BATCH)
            message->spread.batch = some_batch(list);
        else
            message->spread.statements = some_statements(list);
        break;
    case WIRE_HOP_ACKS: message->hop_acks.tokens = some_numbers(list, roll(20)); break;
    case WIRE_FORWARD:
        *command = some_command(&cast->actors[roll(ACTORS)]);
        if (*command != NULL)
            message->forward.statement = blob_span(*command);
        break;
    case WIRE_FORWARD_REPLY:
        message->forward_reply.origin = cast->core->tag;
        message->forward_reply.request = some_answer(WIRE_FORWARD);
        message->forward_reply.target = cast->actors[speaker].tag;
        message->forward_reply.result = roll(4) == 0 ? some_number() : roll(RESULTS + 1);
        message->forward_reply.expires_in_ms = some_number();
        message->forward_reply.seq = some_number();
        break;
    case WIRE_CONFIRM:
        message->confirm = (struct wire_confirm){some_number(), some_tag(), CAST_EPOCH + roll(2),
                                                 some_number(), roll(2) == 0 ? 0 : some_number()};
        break;
    case WIRE_REPEAT:
        message->repeat.request = some_number();
        message->repeat.peer_id = span_of(asked, roll(4));
        message->repeat.digest = some_number();
        break;
    case WIRE_CONFIRMED:
        message->confirmed.request = some_answer(WIRE_CONFIRM);
        message->confirmed.has_more = roll(4) == 0;
        message->confirmed.logs = some_entries(list, 3);
        message->confirmed.is_shown = roll(4) > 0;
        break;
    default: fill_membership(message, list); break;
    }
}

static void fill(struct wire_message *message, struct some_list *list, struct blob **command)
{
    if (message->type == WIRE_STREAM || message->type == WIRE_STREAM_ACK)
        fill_stream(message);
    else if ((message->type >= WIRE_ANNOUNCE && message->type <= WIRE_HEAD_PULL) ||
             message->type == WIRE_MANIFEST)
        fill_records(message, list);
    else
        fill_rest(message, list, command);
}

static bool fits(const struct wire_message *message)
{
    uint8_t bytes[PACKET_PLAIN_MAX_BYTES];
    struct wire_writer writer = {bytes, 0, MESSAGE_MAX_BYTES, false};
    return wire_write_message(&writer, message);
}

static void say_something(void)
{
    struct some_list list;
    struct blob *command = NULL;
    struct wire_message message = {.type = (enum wire_type)(1 + roll(WIRE_TYPES - 1))};
    speaker = roll(ACTORS);
    if (message.type != WIRE_JOIN && wire_shape_of(message.type) != NULL) {
        fill(&message, &list, &command);
        if (fits(&message))
            cast_say(cast, speaker, &message);
    }
    blob_release(command);
}

/* --- The node --- */

static void remember(enum wire_type type, uint64_t number, size_t actor)
{
    asked[type][asked_count++ % 4] = (struct question){number, actor};
}

static void listen_to(const struct wire_message *message, size_t to)
{
    struct command command;
    switch (message->type) {
    case WIRE_PING: remember(message->type, message->probe.random, to); break;
    case WIRE_PING_REQUEST: remember(message->type, message->ping_request.random, to); break;
    case WIRE_JOIN: remember(message->type, message->join.request, to); break;
    case WIRE_PULL: remember(message->type, message->pull.request, to); break;
    case WIRE_SPREAD_BATCH:
    case WIRE_SPREAD_NEWS: remember(message->type, message->spread.token, to); break;
    case WIRE_CONFIRM: remember(message->type, message->confirm.request, to); break;
    case WIRE_STREAM:
        remember(WIRE_STREAM, message->stream.session, to);
        remember(WIRE_STREAM_ACK, message->stream.number, to);
        break;
    case WIRE_FORWARD:
        if (statement_read_command(message->forward.statement, &command))
            remember(message->type, command.request, to);
        break;
    default: break;
    }
}

static size_t actor_at(const struct addr *addr)
{
    size_t index = 0;
    while (index + 1 < ACTORS && !addr_equal(&cast->actors[index].addr, addr))
        index++;
    return index;
}

/* Reads what the node has sent: remembers its requests, accepts its letters, and moves actors to
 * the epoch and incarnation in which the node believes them to be. */
static void listen(void)
{
    for (size_t i = 0; i < cast->packet_count; i++) {
        struct wire_reader reader;
        struct wire_header header;
        struct wire_message message;
        struct span plain = span_of(cast->packets[i].plain, cast->packets[i].len);
        cr_assert(wire_read_header(&reader, plain, &header));
        while (wire_read_next(&reader, &message) == WIRE_NEXT_MESSAGE)
            listen_to(&message, actor_at(&cast->packets[i].to));
    }
    for (size_t i = 0; i < cast->event_count; i++)
        if (cast->events[i].kind == GOSSIP_EVENT_LETTER)
            gossip_letter_answer(cast->core, cast->now, cast->events[i].letter.number,
                                 roll(2) == 0);
    for (size_t i = 0; i < ACTORS; i++) {
        const struct member *member = cast_member(cast, i);
        cast->actors[i].epoch = member != NULL ? member->life->epoch : CAST_EPOCH;
        cast->actors[i].incarnation = member != NULL ? member->life->incarnation : 1;
        cast->actors[i].answers = roll(20) > 0;
    }
    cast_forget(cast);
}

static void ask_something(void)
{
    struct gossip *core = cast->core;
    struct gossip_registration own = lone_registration("own-0", 10 + roll(100));
    struct group_name group = {{(uint8_t)roll(3)}};
    struct gossip_command command = {.request = ++cast->requests};
    own.peer.peer_id = some_peer();
    switch (roll(6)) {
    case 0: gossip_register(core, cast->now, command.request, &own); return;
    case 1: gossip_heartbeat(core, cast->now, command.request, some_peer(), NULL); return;
    case 2:
        gossip_send(core, cast->now, command.request, span_of_text("own-0"), some_peer(),
                    some_bytes(900), roll(2) == 0);
        return;
    case 3:
        command.kind = GOSSIP_SET_GROUP;
        command.attendance = (struct gossip_group_size){group, roll(3), 0};
        break;
    case 4:
        command.kind = GOSSIP_PUBLISH;
        command.publication = (struct gossip_publication){
            group, span_of_text("own-0"), some_bytes(900), roll(3), roll(3) == 0 ? some_tag() : 0};
        break;
    default:
        command.kind = GOSSIP_TELL_HOST;
        command.note = (struct gossip_note){some_tag(), roll(3), some_bytes(900)};
        break;
    }
    gossip_command(core, cast->now, &(struct gossip_command *){&command}, 1);
}

static void play(unsigned number)
{
    const uint8_t bytes[32] = {(uint8_t)number, (uint8_t)(number >> 8)};
    seed = number;
    prng_seed(&dice, bytes);
    memset(asked, 0, sizeof asked);
    cast = cast_new(NULL, ACTORS, ACTORS);
    for (int i = 0; i < STEPS && !cast->core->is_stopped; i++) {
        if (roll(8) == 0)
            ask_something();
        else
            say_something();
        listen();
        lone_run_for(cast, roll(20) == 0 ? roll(20000) : roll(30));
        listen();
    }
    cr_assert_not(cast->core->is_stopped, "seed %u: nobody has its key", number);
    cast_end();
}

Test(inbox_random, nothing_that_a_member_says_ends_a_node)
{
    const char *given = getenv("SEED");
    signal(SIGABRT, on_abort);
    if (given != NULL)
        play((unsigned)strtoul(given, NULL, 10));
    for (unsigned world = 0; given == NULL && world < (scene_is_thorough() ? WORLDS : 5); world++)
        play(world);
}
