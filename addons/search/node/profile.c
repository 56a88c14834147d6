// SPDX-License-Identifier: Apache-2.0
/* profile.c - reads a peer's capabilities from its record */
#include "addons/search/node/profile.h"

#include "base/json_scan.h"
#include "node/system/unlisted.h"

/* Decodes a JSON string. Returns an empty string for any other value. */
static struct span profile_text(struct profile *profile, struct span value)
{
    struct span text;

    if (value.len > sizeof profile->room - profile->room_used ||
        !json_scan_text(value, profile->room + profile->room_used, &text))
        return span_of("", 0);
    profile->room_used += value.len;
    return text;
}

static void profile_read_examples(struct profile *profile, struct span list)
{
    struct json_members elements;
    struct span value;

    if (!json_scan_elements_begin(&elements, list))
        return;
    while (profile->example_count < PROFILE_EXAMPLES_MAX &&
           json_scan_elements_next(&elements, &value)) {
        struct span example = profile_text(profile, value);

        if (example.len > 0)
            profile->examples[profile->example_count++] = example;
    }
}

bool profile_read(struct profile *profile, const struct blob *record)
{
    struct peer_description *peer = &profile->record.peer;
    struct json_members members;
    struct json_member member;

    statement_record_of(record, &profile->record);
    profile->name = profile->about = profile->keywords = span_of("", 0);
    profile->example_count = profile->room_used = 0;
    if (json_scan_members_begin(&members, peer->metadata))
        while (json_scan_members_next(&members, &member)) {
            if (json_scan_equals(member.key, span_of_text("name")))
                profile->name = profile_text(profile, member.value);
            else if (json_scan_equals(member.key, span_of_text("about")))
                profile->about = profile_text(profile, member.value);
            else if (json_scan_equals(member.key, span_of_text("keywords")))
                profile->keywords = profile_text(profile, member.value);
            else if (json_scan_equals(member.key, span_of_text("examples")))
                profile_read_examples(profile, member.value);
        }
    if (profile->name.len == 0)
        profile->name = peer->peer_id;
    return !is_unlisted(peer->archetypes, peer->archetype_count) && !peer->is_visitor &&
           (peer->archetype_count > 0 || profile->about.len > 0 || profile->keywords.len > 0);
}
