// SPDX-License-Identifier: Apache-2.0
/* test_catalogue.c - searching for agents by text, even while peers come and go */
#include "addons/search/node/catalogue.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/node/answering.h"

TestSuite(catalogue, .init = stage_begin, .fini = stage_end);

static void some_peers(void)
{
    stage_peer(stage, STAGE_OWN, "surf", "report",
               "{\"about\":\"Wave heights at Australian beaches\",\"examples\":[\"Is there a "
               "swell?\",\"Where can I swim?\"]}");
    stage_peer(stage, STAGE_OTHER, "kai", "review agent", "{\"name\":\"Kai\"}");
    stage_peer(stage, STAGE_OTHER, "t:1", "", "{\"about\":\"Reviews beach hotels\"}");
    stage_peer(stage, STAGE_OTHER, "silent", "", "{}");
    stage_peer(stage, STAGE_OTHER, "order", "aurora-order", "{\"about\":\"review\"}");
}

static json_t *search(const char *body)
{
    return json_object_get(ask_json("POST", "/search", body), "results");
}

/* Returns the names that the search finds, best match first. */
static const char *names_for(const char *text)
{
    static char names[1000];
    char body[1000];
    json_t *entry;
    size_t i;

    snprintf(body, sizeof body, "{\"query\":{\"text\":\"%s\"},\"pageSize\":50}", text);
    names[0] = '\0';
    json_array_foreach(search(body), i, entry)
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s ",
                 json_string_value(json_object_get(entry, "displayName")));
    return names;
}

Test(catalogue, lists_those_who_say_what_they_can_do)
{
    some_peers();
    json_t *entries = json_object_get(ask_json("GET", "/.well-known/ard.json", NULL), "entries");

    cr_assert_eq(json_array_size(entries), 4);
    cr_assert(json_has(json_array_get(entries, 0),
                       "{\"type\":\"application/ai-registry+json\",\"url\":\"http://n1\"}"));
    cr_assert(json_has(json_array_get(entries, 1),
                       "{\"identifier\":\"urn:air:n1:kai\",\"displayName\":\"Kai\","
                       "\"url\":\"http://n1/v1/peers/kai/card\",\"tags\":[\"review\",\"agent\"]}"));
    cr_assert(
        json_has(json_array_get(entries, 2),
                 "{\"representativeQueries\":[\"Is there a swell?\",\"Where can I swim?\"]}"));
    cr_assert(json_has(json_array_get(entries, 3), "{\"identifier\":\"urn:air:n1:hex:743a31\"}"));
}

Test(catalogue, finds_peers_by_name_skill_description_and_examples)
{
    some_peers();
    cr_assert_str_eq(names_for("Can you review my code?"), "Kai t:1 ");
    cr_assert_str_eq(names_for("kai"), "Kai ");
    cr_assert_str_eq(names_for("a beach with a high wave"), "surf t:1 ");
    cr_assert_str_eq(names_for("swimming"), "surf t:1 "); /* peer "t:1" is about beach hotels */
    cr_assert_str_eq(names_for("cook"), "");
    cr_assert_str_eq(names_for("what can you do"), "");
}

Test(catalogue, finds_peers_that_mean_the_same_in_other_words)
{
    some_peers();
    cr_assert_str_eq(names_for("a vacation on the coast"), "t:1 surf ");
    cr_assert_str_eq(names_for("tides of the ocean"), "surf t:1 ");
    cr_assert_str_eq(names_for("Unterkunft"), "");
}

Test(catalogue, finds_peers_despite_typos_and_joined_words)
{
    some_peers();
    stage_peer(stage, STAGE_OTHER, "bikerental", "shop", "{}");
    cr_assert_str_eq(names_for("bicycle"), "bikerental ");
    cr_assert_str_eq(names_for("hotells"), names_for("hotels"));
}

Test(catalogue, a_word_that_most_peers_have_hardly_counts_for_the_meaning)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{\"about\":\"Hotel\"}");
    stage_peer(stage, STAGE_OTHER, "b", "", "{\"about\":\"Hotel invoices\"}");
    stage_peer(stage, STAGE_OTHER, "c", "", "{\"about\":\"Hotel jobs\"}");
    stage_peer(stage, STAGE_OTHER, "d", "", "{\"about\":\"Hotel recipes, menus and wine\"}");
    cr_assert_eq(names_for("hotel cook")[0], 'd');
}

Test(catalogue, the_whole_similarity_counts_once_a_peer_is_found)
{
    stage_peer(stage, STAGE_OTHER, "a", "", "{\"about\":\"Hotel\"}");
    stage_peer(stage, STAGE_OTHER, "b", "", "{\"about\":\"Compiler\"}");
    json_t *results = search("{\"query\":{\"text\":\"motel\"}}");

    cr_assert_eq(json_array_size(results), 1);
    cr_assert(json_has(json_array_get(results, 0), "{\"score\":100}"));
}

Test(catalogue, follows_what_happens_after_the_first_search)
{
    some_peers();
    cr_assert_str_eq(names_for("review"), "Kai t:1 ");
    stage_peer(stage, STAGE_OTHER, "t:1", "", "{\"about\":\"Cooks\"}");
    stage_peer(stage, STAGE_OTHER, "mia", "review", "{}");
    cr_assert_str_eq(names_for("review"), "mia Kai ");
    stage_peer_gone(stage, "kai", PEER_DOWN_EXPIRED);
    cr_assert_str_eq(names_for("review"), "mia ");
    stage_home(stage, STAGE_OTHER, HOME_GONE, STAGE_WALL_MS);
    cr_assert_str_eq(names_for("review"), "");
}

Test(catalogue, filters_and_scores)
{
    static const char best[] = "{\"query\":{\"text\":\"review\",\"filter\":%s},\"pageSize\":1}";
    static const struct {
        const char *filter;
        size_t found;
    } cases[] = {
        {"{}", 1},
        {"{\"tags\":\"agent\",\"publisher\":[\"x\",\"n1\"]}", 1},
        {"{\"tags\":[\"x\",\"report\"]}", 0},
        {"{\"type\":[\"application/mcp-server-card+json\"]}", 0},
        {"{\"publisher\":\"n2\"}", 0},
    };
    char body[200];

    some_peers();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        snprintf(body, sizeof body, best, cases[i].filter);
        json_t *results = search(body);
        cr_assert_eq(json_array_size(results), cases[i].found, "%s", body);
        if (cases[i].found > 0)
            cr_assert(
                json_has(json_array_get(results, 0), "{\"score\":100,\"source\":\"http://n1\"}"));
    }
}

Test(catalogue, errors_name_the_field)
{
    char body[SEARCH_MAX_BYTES + 100];

    cr_assert(answers("POST", "/search", "[]", 400, "body: must be a JSON object"));
    cr_assert(answers("POST", "/search", "{\"query\":\"x\"}", 400, "query: must be an object"));
    cr_assert(answers("POST", "/search", "{\"query\":{}}", 400, "query.text: "));
    snprintf(body, sizeof body, "{\"query\":{\"text\":\"%0*d\"}}", (int)SEARCH_MAX_BYTES + 1, 0);
    cr_assert(
        answers("POST", "/search", body, 400, "body: a search request may not exceed 16 KiB"));
    cr_assert(answers("POST", "/search", "{\"query\":{\"text\":\"x\",\"filter\":{\"x\":1}}}", 400,
                      "INVALID_ARGUMENT"));
    cr_assert(answers("POST", "/search", "{\"query\":{\"text\":\"x\"},\"pageSize\":0}", 400,
                      "pageSize: "));
    cr_assert(answers("GET", "/v1/peers/nobody/card", NULL, 404, "unknown peer"));
}

Test(catalogue, every_peer_has_a_card)
{
    some_peers();
    json_t *card = ask_json("GET", "/v1/peers/t%3a1/card", NULL);

    cr_assert(json_has(card, "{\"name\":\"t:1\",\"description\":\"Reviews beach hotels\"}"));
    cr_assert(json_has(json_array_get(json_object_get(card, "supportedInterfaces"), 0),
                       "{\"url\":\"http://n1/to/t%3a1/\",\"protocolVersion\":\"1.0\"}"));
    cr_assert_eq(json_array_size(json_object_get(card, "skills")), 1);
    cr_assert(json_has(ask_json("GET", "/v1/peers/kai/card", NULL),
                       "{\"description\":\"Skills: review, agent\"}"));
}

/* --- In steps --- */

static struct http_conn *asked(const char *text)
{
    char body[200], request[400];

    snprintf(body, sizeof body, "{\"query\":{\"text\":\"%s\"}}", text);
    snprintf(request, sizeof request,
             "POST /search HTTP/1.1\r\nHost: n1\r\nContent-Length: %zu\r\n\r\n%s", strlen(body),
             body);
    return conn_told(request);
}

Test(catalogue, many_steps_find_what_one_does)
{
    char id[32];

    for (unsigned i = 0; i < 500; i++) {
        snprintf(id, sizeof id, "p%u", i);
        stage_peer(stage, STAGE_OTHER, id, i % 7 == 0 ? "review" : "cook", "{}");
    }
    stage->api.http.until_us = 0; /* make searches take many steps */
    struct http_conn *conn = asked("review"), *leaves = asked("cook");
    size_t steps = 0;
    cr_assert_eq(catalogue_of(&stage->api)->index->by_id.count, 2,
                 "each search has indexed one peer");
    for (; stage_step(stage); steps++)
        if (steps == 3)
            stage_disconnect(leaves);
    cr_assert_gt(steps, 10);
    cr_assert(TAILQ_EMPTY(&catalogue_of(&stage->api)->searches));
    json_t *in_steps = json_in(answer_heard(conn));
    stage->api.http.until_us = UINT64_MAX;
    json_t *at_once = json_in(answer_heard(asked("review")));
    cr_assert(json_equal(in_steps, at_once));
    cr_assert_eq(json_array_size(json_object_get(at_once, "results")), SEARCH_FOUND_DEFAULT);
}

#define ONE_OF(dice, list) (list)[prng_below(dice, sizeof(list) / sizeof(list)[0])]

static void something_happens(struct prng *dice)
{
    static const char *const ids[] = {"a", "b1", "c-review", "d", "e", "f"};
    static const char *const archetypes[] = {"", "review", "cook review", "gpu"};
    static const char *const metadata[] = {"{}", "{\"about\":\"Reviews food\"}", "{\"name\":7}",
                                           "{\"about\":\"A GPU\",\"examples\":[\"cook\",1,\"\"]}"};
    const char *id = ONE_OF(dice, ids);

    if (view_peer_find(&stage->api.view, span_of_text(id)) != NULL && prng_below(dice, 3) == 0)
        stage_peer_gone(stage, id, PEER_DOWN_EXPIRED);
    else
        stage_peer(stage, STAGE_OWN, id, ONE_OF(dice, archetypes), ONE_OF(dice, metadata));
}

/* An index that has been updated many times must give the same results and scores as a new one.
 * SEED=N runs only this seed. */
Test(catalogue, an_old_index_is_as_good_as_a_new_one, .timeout = 60)
{
    const char *only = getenv("SEED");

    for (unsigned seed = 1; seed <= 300; seed++) {
        struct prng dice = dice_of(seed);

        if (only != NULL && strtoul(only, NULL, 10) != seed)
            continue;
        stage->api.http.until_us = 0;
        struct http_conn *conn = asked("cook");
        for (unsigned i = 0; i < 20; i++) {
            something_happens(&dice);
            stage_step(stage);
        }
        while (stage_step(stage))
            ;
        (void)answer_heard(conn);
        stage->api.http.until_us = UINT64_MAX;
        json_t *old = search("{\"query\":{\"text\":\"review food by gpu\"}}");
        catalogue_free(&stage->api);
        catalogue_init(&stage->api);
        cr_assert(json_equal(old, search("{\"query\":{\"text\":\"review food by gpu\"}}")),
                  "seed %u", seed);
    }
}

/* Sends valid and invalid bodies. Every response must be JSON with status 200 or 400. */
Test(catalogue, any_body_gets_an_answer, .timeout = 60)
{
    static const char *const values[] = {
        "\"review\"",   "{}",          "[]",
        "null",         "7",           "\"\"",
        "[\"review\"]", "\"\\ud800\"", "{\"tags\":[1,\"review\"]}"};

    some_peers();
    for (unsigned seed = 1; seed <= 5000; seed++) {
        struct prng dice = dice_of(seed);
        char body[300];
        int len =
            snprintf(body, sizeof body, "{\"query\":{\"text\":%s,\"filter\":%s},\"pageSize\":%s}",
                     ONE_OF(&dice, values), ONE_OF(&dice, values), ONE_OF(&dice, values));

        if (prng_below(&dice, 4) == 0)
            body[prng_below(&dice, (uint32_t)len)] = "{}[]\",:x"[prng_below(&dice, 8)];
        const char *answer = answer_to("POST", "/search", body);
        int status = answer_status(answer);
        cr_assert(status == 200 || status == 400, "seed %u: %s", seed, answer);
        (void)json_in(answer);
    }
}
