// SPDX-License-Identifier: Apache-2.0
/* test_container.c - random histories of a container, compared with what has really happened */
#include "tools/containers/container.h"

#include <criterion/criterion.h>
#include <signal.h>

#include "base/prng.h"
#include "tools/client/json_text.h"
#include "tools/containers/listings.h"

enum { HISTORIES = 300, STEPS = 40, DRAIN_MS = 5000 };

/* An engine with one container, a registry, and the command between them. */
struct world {
    struct container_list list;
    int runs, exit_code, stop_signal, grace_s;
    bool is_running, is_stopping, is_sick, misses_events;
    json_t *listed; /* the registration that the registry has */
    int losses;
    long now_ms;
};

static struct container *only(struct world *world)
{
    return container_get(&world->list, "ab");
}

static void world_open(struct world *world, int stop_signal)
{
    *world = (struct world){.stop_signal = stop_signal, .grace_s = 10, .now_ms = 1};
    TAILQ_INIT(&world->list);
}

static void world_close(struct world *world)
{
    container_free(&world->list, only(world));
    json_decref(world->listed);
}

/* Run N starts N seconds after 1970, and has the port 30000 + N. */
static void inspect(struct world *world)
{
    auto_free char *text = memory_format(
        "{\"Id\":\"ab\",\"Name\":\"/one\",\"Config\":{\"StopSignal\":\"%d\",\"StopTimeout\":%d,"
        "\"Labels\":{\"aurora.service\":\"web\"}},\"State\":{\"Status\":\"%s\",\"ExitCode\":%d,"
        "\"StartedAt\":\"1970-01-01T00:00:%02dZ\",\"Health\":{\"Status\":\"%s\"}},"
        "\"NetworkSettings\":{\"Ports\":{\"80/tcp\":[{\"HostPort\":\"%d\"}]}}}",
        world->stop_signal, world->grace_s, world->is_running ? "running" : "exited",
        world->exit_code, world->runs, world->is_sick ? "unhealthy" : "healthy",
        30000 + world->runs);
    json_auto_t *inspection = json_loads(text, 0, NULL);
    const struct container_facts facts = {
        inspection, inspection,    NULL,  "h",
        DRAIN_MS,   world->now_ms, false, {"10.0.0.1", "fd00::1", false},
        NULL,       NULL};

    only(world)->needs_inspection = false;
    json_decref(container_on_inspection(only(world), &facts));
}

static void publish(struct world *world)
{
    struct container *container = only(world);

    if (container->needs_inspection)
        inspect(world);
    if (container_removal(container) != NULL) {
        world->losses += strcmp(container_removal(container), "stopped") != 0;
        container_set_listed(container, NULL, "");
        json_decref(world->listed);
        world->listed = NULL;
    }
    if (container_needs_registration(container)) {
        container->exit[0] = '\0';
        container_set_listed(container, container->peer_id, container->revision);
        json_decref(world->listed);
        world->listed = json_loads(container->registration, 0, NULL);
    }
}

static void emit_of_run(struct world *world, int run, const char *action, int number)
{
    json_auto_t *text = json_sprintf("%d", number);
    json_auto_t *event =
        json_pack("{s:s, s:I, s:{s:{s:O, s:O}}}", "Action", action, "timeNano",
                  run * 1000000000LL + 1, "Actor", "Attributes", "signal", text, "exitCode", text);

    if (world->misses_events)
        return;
    container_on_event(only(world), event, world->now_ms);
    publish(world);
}

static void emit(struct world *world, const char *action, int number)
{
    emit_of_run(world, world->runs, action, number);
}

static void start(struct world *world)
{
    world->runs++;
    world->is_running = true;
    world->is_stopping = false;
    emit(world, "start", 0);
}

static void compare(struct world *world)
{
    auto_free char *containers =
        memory_format("[{\"Id\":\"ab\",\"Status\":\"Up (%d)\",\"Ports\":[{\"PublicPort\":%d}]}]",
                      world->is_sick, world->runs);
    json_auto_t *list = json_pack("{s:[O*]}", "peers", world->listed);
    auto_free char *peers = json_dumps(list, 0);

    cr_assert(listing_apply_peers(&world->list, span_of_text(peers), false));
    cr_assert(listing_apply_containers(&world->list,
                                       span_of_text(world->is_running ? containers : "[]")));
    publish(world);
}

/* Lets something happen. Returns true if it was a crash. */
static bool step(struct world *world, struct prng *prng)
{
    uint32_t choice = prng_below(prng, 5);

    if (!world->is_running) {
        start(world);
    } else if (choice == 0) {
        world->is_stopping = !world->misses_events || world->is_stopping;
        emit(world, "kill", prng_below(prng, 2) ? world->stop_signal : SIGKILL);
    } else if (choice == 1) {
        emit(world, "kill", SIGHUP);
    } else if (choice == 2) {
        world->is_sick = !world->is_sick;
        emit(world, "health_status", 0);
    } else if (choice == 3 && world->runs > 1) {
        emit_of_run(world, world->runs - 1, prng_below(prng, 2) ? "die" : "kill", SIGKILL);
    } else {
        world->is_running = false;
        world->exit_code = (int)prng_below(prng, 3);
        emit(world, "die", world->exit_code);
        return world->exit_code != 0 && !world->is_stopping;
    }
    return false;
}

static void expect_truth(const struct world *world, int history)
{
    const char *health = json_text_in(json_object_get(world->listed, "health_report"), "health");

    cr_assert_eq(world->listed != NULL, world->is_running && !world->is_stopping, "%d", history);
    if (world->listed == NULL)
        return;
    cr_assert_eq(json_integer_value(json_object_get(world->listed, "port")), 30000 + world->runs);
    cr_assert_str_eq(health, world->is_sick ? "unhealthy" : "healthy", "history %d", history);
}

static void play(int history, bool misses_events)
{
    uint8_t seed[32] = {(uint8_t)history, (uint8_t)(history >> 8), 1};
    struct world world;
    struct prng prng;
    int crashes = 0;

    prng_seed(&prng, seed);
    world_open(&world, history % 2 ? SIGTERM : SIGCONT);
    for (int i = 0; i < STEPS; i++) {
        world.misses_events = misses_events && prng_below(&prng, 2);
        crashes += step(&world, &prng);
        if (misses_events && prng_below(&prng, 3) > 0)
            continue;
        if (misses_events)
            compare(&world);
        expect_truth(&world, history);
        cr_assert(misses_events || world.losses == crashes, "history %d", history);
    }
    world_close(&world);
}

Test(container, with_all_events_the_registry_is_always_right_and_only_crashes_are_losses)
{
    for (int history = 0; history < HISTORIES; history++)
        play(history, false);
}

Test(container, one_comparison_makes_up_for_any_missed_events)
{
    for (int history = 0; history < HISTORIES; history++)
        play(history, true);
}

Test(container, a_drain_ends_within_the_grace_period_and_never_reaches_the_next_run)
{
    for (int grace_s = 1; grace_s < 12; grace_s++) {
        struct world world;

        world_open(&world, SIGCONT);
        world.grace_s = grace_s;
        start(&world);
        emit(&world, "kill", SIGCONT);
        long delay_ms = only(&world)->run.signal_at_ms - world.now_ms;
        cr_assert(grace_s > 5 ? delay_ms == DRAIN_MS : delay_ms > 0 && delay_ms < grace_s * 1000L);
        start(&world);
        cr_assert_eq(only(&world)->run.signal_at_ms, 0);
        world_close(&world);
    }
}

Test(container, one_that_ignores_its_stop_signal_is_listed_again)
{
    struct world world;

    world_open(&world, SIGTERM);
    start(&world);
    emit(&world, "kill", SIGTERM);
    world.now_ms += 60000;
    compare(&world);
    cr_assert_null(world.listed);
    world.now_ms += 60000;
    compare(&world);
    cr_assert_not_null(world.listed);
    world_close(&world);
}

Test(container, sigterm_explains_only_an_exit_that_follows_soon_in_the_same_run)
{
    enum { SOON, LATE, NEXT_RUN };

    for (int when = SOON; when <= NEXT_RUN; when++) {
        struct world world;

        world_open(&world, SIGCONT);
        start(&world);
        emit(&world, "kill", SIGTERM);
        cr_assert_not_null(world.listed);
        world.now_ms += when == LATE ? 120000 : 9000;
        if (when == NEXT_RUN)
            start(&world);
        world.is_running = false;
        emit(&world, "die", 143);
        cr_assert_eq(world.losses, when != SOON);
        world_close(&world);
    }
}

Test(container, signals_have_the_names_that_images_use)
{
    cr_assert_eq(container_signal_number("SIGQUIT"), SIGQUIT);
    cr_assert_eq(container_signal_number("winch"), SIGWINCH);
    cr_assert_eq(container_signal_number("2"), SIGINT);
    cr_assert_eq(container_signal_number("SIGRTMIN+3"), 37);
    cr_assert_eq(container_signal_number(""), SIGTERM);
}
