// SPDX-License-Identifier: Apache-2.0
/* test_narrate.c - log events have the names and levels in docs/reference/log-events.md */
#include "node/cluster/narrate.h"

#include <criterion/criterion.h>
#include <glob.h>
#include <regex.h>
#include <stdio.h>
#include <string.h>

#include "tests/gossip/samples.h"
#include "tests/node/log_heard.h"

#define OWN   1u
#define OTHER 2u

static struct narrator *narrator;

/* The level and event name of each line logged so far, such as "info member.alive". */
static char said[256][64];
static size_t said_count;

static void note(const char *level, const char *event)
{
    char line[sizeof said[0]];

    snprintf(line, sizeof line, "%s %s", level, event);
    for (size_t i = 0; i < said_count; i++)
        if (strcmp(said[i], line) == 0)
            return;
    memcpy(said[said_count++], line, sizeof line);
}

static void begin(void)
{
    log_listen(LOG_LEVEL_DEBUG, LOG_FORMAT_TEXT);
    cr_assert(key_library_init());
    narrator = narrator_new(OWN);
}

static void end(void)
{
    narrator_free(narrator);
}

TestSuite(narrate, .init = begin, .fini = end);

/* Returns the level and event name of the latest line, or "" if nothing new was logged. */
static const char *heard(void)
{
    static char last[64];
    char level[16], event[48];

    last[0] = '\0';
    for (char *line = log_heard(); *line != '\0'; line = strchr(line, '\n') + 1) {
        cr_assert_eq(sscanf(line, "%*s %15s %47[^:]:", level, event), 2, "%s", line);
        note(level, event);
        snprintf(last, sizeof last, "%s %s", level, event);
    }
    return last;
}

static void says(const struct gossip_event *event, const char *expected)
{
    narrate_event(narrator, event);
    cr_assert_str_eq(heard(), expected);
}

/* --- Events in a cluster --- */

static void a_member_is(enum member_state state, const char *expected)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER,
                                 .member = {.tag = OTHER, .state = state, .epoch = 5}};

    says(&event, expected);
}

static void members(void)
{
    const struct gossip_event accused = {.kind = GOSSIP_EVENT_ACCUSED,
                                         .accused = {.accuser = OWN, .subject = OTHER}};

    a_member_is(MEMBER_ALIVE, "info member.alive");
    a_member_is(MEMBER_ALIVE, "");
    says(&accused, "info member.accused");
    a_member_is(MEMBER_SUSPECT, "warning member.suspect");
    a_member_is(MEMBER_ALIVE, "info member.refuted");
    a_member_is(MEMBER_UNREACHABLE, "warning member.unreachable");
    a_member_is(MEMBER_DEAD, "warning member.dead");
    a_member_is(MEMBER_LEFT, "info member.left");
    a_member_is(MEMBER_FORGOTTEN, "info member.forgotten");
}

/* Reports a member that can read protocol versions up to `reads`, and whose own messages can only
 * be read by version `needs` or later. Checks what is logged. */
static void a_member_says(uint64_t tag, uint64_t reads, uint64_t needs, const char *expected)
{
    const struct key_pair key = sample_pair(1);
    const struct sign_scope scope = sample_scope();
    struct alive alive = sample_alive(&key);
    struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER,
                                 .member = {.tag = tag, .is_self = tag == OWN}};

    alive.protocol_version = reads;
    alive.oldest = needs;
    event.member.epoch = reads; /* a new epoch, as after a restart */
    event.member.alive = statement_of_alive(&alive, &key, &scope);
    says(&event, expected);
    blob_release(event.member.alive);
}

static void releases(void)
{
    a_member_says(OWN, 2, 1, "");
    a_member_says(OTHER, 2, 1, "info member.alive");
    a_member_says(OTHER, 3, 1, "info cluster.mixed");
    a_member_says(OTHER, 4, 1, "info member.alive");
    a_member_says(OTHER, 5, 3, "warning cluster.incompatible");
    a_member_is(MEMBER_LEFT, "info cluster.uniform");
}

static void conflicts(void)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_CONFLICT, .conflict = {.tag = OTHER}};

    event.conflict.what = CONFLICT_NAME;
    says(&event, "error conflict.name");
    says(&event, ""); /* must not be logged again immediately */
    event.conflict.what = CONFLICT_KEY_IN_USE;
    says(&event, "error conflict.key_in_use");
    event.conflict.what = CONFLICT_KEY_HIGHER;
    says(&event, "error conflict.key_higher");
}

static void peers(void)
{
    const struct key_pair home = sample_pair(7);
    const struct sign_scope scope = sample_scope();
    const struct record record = sample_record(&home, "p");
    struct gossip_event event = {
        .kind = GOSSIP_EVENT_PEER_UP,
        .peer = {.record = statement_of_record(&record, &home, &scope), .home = OTHER}};

    says(&event, "debug peer.up");
    event.kind = GOSSIP_EVENT_PEER_UPDATE;
    says(&event, "debug peer.update");
    event.kind = GOSSIP_EVENT_PEER_DOWN;
    event.peer.reason = PEER_DOWN_EXPIRED;
    says(&event, "debug peer.down");
    blob_release(event.peer.record);
}

static void logs(void)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LOG, .log = {.tag = OTHER}};

    event.log.state = LOG_DIVERGED;
    says(&event, "warning log.diverged");
    event.log.is_restoring = true;
    says(&event, "");
    event.log.state = LOG_EQUIVOCATING;
    says(&event, "warning log.equivocating");
    event.log.is_gone = true;
    says(&event, "");
}

static void this_node(void)
{
    static const struct {
        enum gossip_event_kind kind;
        const char *expected;
    } plain[] = {
        {GOSSIP_EVENT_JOINED, "info joined"},
        {GOSSIP_EVENT_ALONE, "warning alone"},
        {GOSSIP_EVENT_NARROW, "warning packet.large_lost"},
        {GOSSIP_EVENT_EPOCH, "info epoch.raised"},
        {GOSSIP_EVENT_LEFT, "info left"},
    };
    struct gossip_status status = {.converged = false};
    struct gossip_event event = {.kind = GOSSIP_EVENT_STATUS, .status = &status};

    says(&event, "info catching_up");
    says(&event, "");
    status.converged = true;
    says(&event, "info converged");
    status.cut_off = true;
    says(&event, "warning cut_off");
    status.cut_off = false;
    says(&event, "info reconnected");
    for (int round = 0; round < 2; round++) {
        status.deletions_held = 1599999;
        says(&event, "");
        status.deletions_held++;
        says(&event, "warning deletions.quota");
        says(&event, "");
        status.deletions_held = 0;
        says(&event, "");
    }
    status.version_needed = PROTOCOL_VERSION + 1;
    says(&event, "error node.too_old");
    status.version_needed = 0;
    says(&event, "");
    status.version_needed = PROTOCOL_VERSION + 1;
    says(&event, ""); /* must be logged only once */
    status.outdated.tag = 3;
    says(&event, "warning cluster.incompatible");
    says(&event, "");
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++) {
        event = (struct gossip_event){.kind = plain[i].kind};
        says(&event, plain[i].expected);
    }
}

static void packets(void)
{
    const struct addr from = {.family = ADDR_IPV4, .ip = {10, 0, 0, 1}, .port = 5};

    narrate_drop(narrator, DROP_UNKNOWN_KEY, &from, 1000);
    cr_assert_str_eq(heard(), "warning packet.unknown_key");
    narrate_drop(narrator, DROP_UNKNOWN_KEY, &from, 1001);
    cr_assert_str_eq(heard(), "", "once a minute");
    narrate_drop(narrator, DROP_REPLAYED, &from, 1000);
    cr_assert_str_eq(heard(), "", "what happens on any network is no news");
    for (int reason = DROP_NONE + 1; reason < DROP_REASONS; reason++)
        narrate_drop(narrator, (enum gossip_drop)reason, &from, 1000);
    (void)heard();
}

static void everything(void)
{
    members();
    releases();
    conflicts();
    peers();
    logs();
    this_node();
    packets();
}

Test(narrate, what_happens_is_told_once_and_by_its_name)
{
    everything();
}

/* Reports a member with this state. All members in this test have the same name and address.
 * `is_dismissed` only matters for MEMBER_FORGOTTEN. Returns true if the log contains the words. */
static bool tells(uint64_t tag, enum member_state state, uint64_t epoch, bool is_dismissed,
                  const char *words)
{
    const struct key_pair key = sample_pair(1);
    const struct sign_scope scope = sample_scope();
    const struct alive alive = sample_alive(&key);
    struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER,
                                 .member = {.tag = tag,
                                            .state = state,
                                            .epoch = epoch,
                                            .is_dismissed = is_dismissed,
                                            .alive = statement_of_alive(&alive, &key, &scope)}};

    narrate_event(narrator, &event);
    blob_release(event.member.alive);
    return strstr(log_heard(), words) != NULL;
}

Test(narrate, who_takes_anothers_place_is_no_second_one)
{
    cr_assert(tells(2, MEMBER_ALIVE, 5, false, "a member is alive"));
    cr_assert(tells(3, MEMBER_ALIVE, 6, false, "has replaced a previous node"));
    cr_assert(tells(2, MEMBER_DEAD, 5, false, "stopped responding"));
    cr_assert(tells(3, MEMBER_LEFT, 6, false, "has left"));
    cr_assert(tells(4, MEMBER_ALIVE, 7, false, "a member is alive"), "that place was free");
}

Test(narrate, why_a_member_is_forgotten)
{
    cr_assert(tells(2, MEMBER_DEAD, 5, false, "stopped responding"));
    cr_assert(tells(2, MEMBER_FORGOTTEN, 5, false, "gone for a day"));
    cr_assert(tells(3, MEMBER_DEAD, 5, false, "stopped responding"));
    cr_assert(tells(3, MEMBER_FORGOTTEN, 5, true, "removed with `aurora forget`"));
}

/* --- docs/reference/log-events.md --- */

/* Adds to `said` all events that a source file can log. */
static void note_source(const char *path)
{
    static char text[1 << 16];
    regmatch_t match[4];
    regex_t call;
    FILE *file = fopen(path, "re");

    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    cr_assert_eq(
        regcomp(&call, "(LOG_LEVEL_([A-Z]+), |notify_failed\\()\"([a-z_.]+)\"", REG_EXTENDED), 0);
    for (char *at = text; regexec(&call, at, 4, match, 0) == 0; at += match[0].rm_eo) {
        char level[16] = "error", event[48];

        snprintf(event, sizeof event, "%.*s", (int)(match[3].rm_eo - match[3].rm_so),
                 at + match[3].rm_so);
        for (regoff_t i = match[2].rm_so; i >= 0 && i <= match[2].rm_eo; i++)
            level[i - match[2].rm_so] = i < match[2].rm_eo ? (char)(at[i] | 0x20) : '\0';
        note(level, event);
    }
    regfree(&call);
}

/* Removes the events in one row of the documentation's table from `said`. Fails if one of them was
 * never logged. */
static void take_row(char *row)
{
    char *level = strstr(row, " | ") + 3, line[sizeof said[0]];

    *strstr(level, " |") = '\0';
    for (char *name = strchr(row, '`'); name != NULL && name < level; name = strchr(name, '`')) {
        size_t len = strcspn(++name, "`"), i = 0;

        snprintf(line, sizeof line, "%s %.*s", level, (int)len, name);
        while (i < said_count && strcmp(said[i], line) != 0)
            i++;
        cr_assert_lt(i, said_count, "nobody says \"%s\"", line);
        said[i][0] = '\0';
        name += len + 1;
    }
}

Test(narrate, the_table_for_operators_has_every_event_with_its_level)
{
    FILE *file = fopen("docs/reference/log-events.md", "re");
    char row[4096];
    glob_t sources;

    everything();
    cr_assert_eq(glob("node/*.c", 0, NULL, &sources), 0);
    cr_assert_eq(glob("node/*/*.c", GLOB_APPEND, NULL, &sources), 0);
    cr_assert_eq(glob("node/*/*/*.c", GLOB_APPEND, NULL, &sources), 0);
    cr_assert_eq(glob("addons/*/node/*.c", GLOB_APPEND, NULL, &sources), 0);
    cr_assert_eq(glob("addons/*/node/*/*.c", GLOB_APPEND, NULL, &sources), 0);
    for (size_t i = 0; i < sources.gl_pathc; i++)
        note_source(sources.gl_pathv[i]);
    globfree(&sources);
    cr_assert_not_null(file);
    while (fgets(row, sizeof row, file) != NULL &&
           strcmp(row, "| Event | Level | Meaning |\n") != 0)
        continue;
    cr_assert_not_null(fgets(row, sizeof row, file));
    while (fgets(row, sizeof row, file) != NULL && row[0] == '|')
        take_row(row);
    fclose(file);
    for (size_t i = 0; i < said_count; i++)
        cr_assert_str_eq(said[i], "", "not in the table: %s", said[i]);
}
