// SPDX-License-Identifier: Apache-2.0
/* fuzz_containers.c - what `aurora containers` reads from the engine and the node: any labels must
 * give a well-formed registration or none, and no order of inputs may corrupt a container
 *
 * Each line begins with a letter for its kind: inspection, event, containers or peers. */
#include "tests/fuzz/fuzz.h"

#include "base/json_scan.h"
#include "tools/client/json_text.h"
#include "tools/containers/listings.h"

static void check_inspection(struct container *container, const json_t *inspection)
{
    const struct container_facts facts = {inspection, inspection,
                                          inspection, "h",
                                          5000,       1,
                                          true,       {"10.0.0.1", "fd00::1", false},
                                          NULL,       json_object_get(inspection, "Project")};

    json_decref(container_on_inspection(container, &facts));
    auto_free char *report =
        report_registration(&container->report, container->id, container->report.restarts.last_ms);
    require(report == NULL || json_scan_is_valid(span_of_text(report), NULL));
    require((container->registration == NULL) == (container->peer_id == NULL));
    if (container->registration == NULL)
        return;
    require(json_scan_is_valid(span_of_text(container->registration), NULL));
    json_auto_t *body = json_text_read(container->registration, 0);
    json_int_t port = json_integer_value(json_object_get(body, "port"));
    json_t *metadata = json_object_get(body, "metadata");
    json_object_del(metadata, "compose_middlewares"); /* the node refuses it if there is no room */
    require(port > 0 && port <= UINT16_MAX);
    require(json_array_size(json_object_get(body, "archetypes")) > 0);
    require(strlen(json_text_in(metadata, "created")) == strlen("1970-01-01T00:00:00.000000000Z"));
    require(strcmp(json_text_in(json_object_get(metadata, "labels"), "traefik.enable"), "true") !=
                0 ||
            json_dumpb(metadata, NULL, 0, JSON_COMPACT) <= 8192);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct container_list list = TAILQ_HEAD_INITIALIZER(list);
    struct container *container = container_get(&list, "ab");

    for (struct span rest = span_of(data, size); rest.len > 0;) {
        struct span line = take_until(&rest, '\n');

        if (line.len == 0)
            continue;
        auto_free char *text = memory_own(strndup((const char *)line.data + 1, line.len - 1));
        json_auto_t *json = json_text_read(text, 0);
        switch (line.data[0]) {
        case 'i': check_inspection(container, json); break;
        case 'e': container_on_event(container, json, 1); break;
        case 'c': (void)listing_apply_containers(&list, span_of_text(text)); break;
        default: (void)listing_apply_peers(&list, span_of_text(text), true);
        }
        require(!container->needs_heartbeat || container->listed_id != NULL);
        require(container_removal(container) == NULL || !container_needs_registration(container));
    }
    while (!TAILQ_EMPTY(&list))
        container_free(&list, TAILQ_FIRST(&list));
    return 0;
}
