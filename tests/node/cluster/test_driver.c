// SPDX-License-Identifier: Apache-2.0
/* test_driver.c - a flood of packets does not hold up the gossip thread's other work */
#include "node/cluster/driver.h"

#include <criterion/criterion.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/system/log.h"
#include "node/system/net.h"
#include "tests/node/core_sample.h"

/* Number of joining nodes. The node has to verify and sign something for each, so it needs more
 * than one time slice (RECEIVE_US) for all of them. */
#define JOINERS 150

struct scene {
    struct loop *loop;
    struct driver *driver;
    struct udp udp;
    struct bridge *bridge;
    int fd; /* socket that all joining nodes send from */
    uint64_t received;
    size_t turns; /* loop iterations in which packets were received */
};

/* Runs at the end of each loop iteration, after all timers that were due. */
static void count_turn(void *context)
{
    struct scene *scene = context;
    struct gossip_status status;

    driver_status(scene->driver, &status);
    scene->turns += status.stats.packets_in > scene->received;
    scene->received = status.stats.packets_in;
    if (scene->received >= JOINERS)
        loop_stop(scene->loop);
}

/* Sends the JOIN packet of a new node from the socket `fd`. */
static void send_join(int fd, const struct addr *own, uint8_t number, const struct addr *to)
{
    const char name[] = {'j', (char)('a' + number / 16), (char)('a' + number % 16), '\0'};
    struct gossip *joiner = core_sample(name, number, own, to);
    uint8_t bytes[PACKET_MAX_BYTES];
    struct sockaddr_storage system;
    struct addr addr;
    size_t len;

    gossip_tick(joiner, driver_now());
    cr_assert(gossip_next_packet(joiner, driver_now(), &addr, bytes, &len));
    cr_assert(addr_equal(&addr, to));
    socklen_t system_len = net_to_system(to, &system);
    cr_assert_eq(sendto(fd, bytes, len, 0, (struct sockaddr *)&system, system_len), (ssize_t)len);
    gossip_free(joiner);
}

/* Starts a node whose socket already contains the packets of `joiners` new nodes. */
static void scene_begin(struct scene *scene, uint8_t joiners)
{
    struct addr addr = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}}, strangers = addr, failed;

    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    cr_assert(key_library_init());
    scene->loop = loop_new();
    scene->bridge = bridge_new(1);
    scene->fd = net_open(SOCK_DGRAM, &strangers);
    cr_assert(scene->fd >= 0 && udp_open(&scene->udp, &addr, 1, &failed));
    const struct addr *own = &scene->udp.addrs[0];
    scene->driver = driver_new(scene->loop, core_sample("node", 0, own, NULL), &scene->udp,
                               scene->bridge, NULL);
    for (uint8_t i = 1; i <= joiners; i++)
        send_join(scene->fd, &strangers, i, own);
    driver_start(scene->driver);
}

static void scene_end(struct scene *scene)
{
    driver_free(scene->driver);
    bridge_free(scene->bridge);
    udp_close(&scene->udp);
    close(scene->fd);
    loop_free(scene->loop);
}

Test(driver, a_flood_of_datagrams_leaves_time_for_the_timers, .timeout = 60)
{
    static struct scene scene;
    struct loop_idle idle;

    scene_begin(&scene, JOINERS);
    loop_idle_init(&idle, scene.loop, count_turn, &scene);
    loop_run(scene.loop);
    cr_assert_gt(scene.turns, 1);
    loop_idle_stop(&idle);
    scene_end(&scene);
}

/* Packets must be read before timers run, because one of them may be the answer that a timer is
 * waiting for. */
Test(driver, what_has_come_is_read_before_the_timers_have_their_turn, .timeout = 60)
{
    static struct scene scene;
    struct gossip_status status;

    scene_begin(&scene, 1);
    driver_status(scene.driver, &status);
    cr_assert_eq(status.stats.packets_in, 1U);
    scene_end(&scene);
}
