# SPDX-License-Identifier: Apache-2.0
"""The rules of the Python client's pools, with mock workers in simulated time."""

import asyncio
import collections
import math
import random
from asyncio import sleep

import pytest

import mock_pool_site
from mock_pool_site import UPLOAD_S, MockSite, MockWorker, now
from mock_room_members import simulated
from aurora_p2p import AsyncAuroraP2PClient, AuroraArgumentError, AuroraError, AuroraLinkError
from aurora_p2p import AuroraP2PClient, AuroraRefused
from aurora_p2p.channel.durations import Durations

KEY = "ed25519:" + "a" * 64
LARGE = "x" * 40_000
start = asyncio.ensure_future


@pytest.fixture(autouse=True)
def fixed_randomness():
    state = random.getstate()
    random.seed(1)
    yield
    random.setstate(state)


async def failure(request):
    with pytest.raises(AuroraLinkError) as caught:
        await request
    return caught.value


async def batch(pool, count, **options):
    requests = [pool.request(number, **options) for number in range(count)]
    return await asyncio.gather(*requests, return_exceptions=True)


async def running(site, pool, data="job", **options):
    """Returns a request that has started, and its worker."""
    request = start(pool.request(data, **options))
    while not (found := [one for one in site.workers.values() if data in one.started]):
        await sleep(0.05)
    return request, found[0]


# --- Arguments ---


@pytest.mark.parametrize("wanted, text", [
    ({}, "pool: specify"), ({"ids": []}, "pool: specify"), ({"archetype": 3}, "archetype:"),
    ({"ids": ["worker"]}, "'worker' cannot be verified"), ({"metadata": "gpu"}, "metadata:"),
    ({"archetype": [KEY, "model"]}, "'model' cannot be verified"),
    ({"archetype": "model", "ids": [KEY]}, "cannot be combined"),
])  # fmt: skip
def test_invalid_pool_is_rejected(wanted, text):
    with pytest.raises(AuroraArgumentError, match=text):
        AsyncAuroraP2PClient(auto_register=False).pool(**wanted)


@pytest.mark.parametrize("option", [{"wait": -1}, {"repeat": 3}, {"timeout": "1"}])
def test_invalid_option_is_rejected_at_the_call(option):
    pool = AsyncAuroraP2PClient(auto_register=False).pool(KEY)
    for method in (pool.request, pool.parts):
        with pytest.raises(AuroraArgumentError, match=next(iter(option))):
            method(1, **option)


async def test_pool_needs_a_registered_asyncio_client():
    with pytest.raises(AuroraError, match="AsyncAuroraP2PClient"):
        AuroraP2PClient(auto_register=False).pool("model")
    with pytest.raises(AuroraError, match="register"):
        await AsyncAuroraP2PClient(auto_register=False).pool("model").request(1)


# --- Members and calls ---


@simulated
async def test_only_healthy_keys_are_called_and_the_error_counts_the_others():
    site = MockSite()
    assert "no peer matches" in str(await failure(site.pool().request(1, timeout=1)))
    assert now() < 2
    for fields in ({"peer_id": "impostor"}, {"health": "unknown"}, {"visitor": True},
                   {"health": "unhealthy"}, {"maintenance": True}):  # fmt: skip
        MockWorker(site, **fields)
    started_at, error = now(), await failure(site.pool().request(1))
    assert error.code == "nobody" and 30 <= now() - started_at <= 31 and not site.call_counts
    assert ("found 1 in maintenance, 1 unhealthy, 2 without a health report, "
            "1 without an identity") in str(error)  # fmt: skip


@pytest.mark.parametrize("fields, has_advice", [
    ({"peer_id": "plain"}, True), ({"health": "unknown"}, True),
    ({"health": "unhealthy"}, False), ({"maintenance": True}, False),
])  # fmt: skip
def test_only_a_worker_that_is_not_set_up_causes_advice(fields, has_advice):
    @simulated
    async def check():
        site = MockSite()
        MockWorker(site, **fields)
        message = str(await failure(site.pool().request(1, timeout=1)))
        assert "found 1" in message and ("set_health" in message) == has_advice

    check()


@simulated
async def test_list_of_ids_needs_no_health_report_and_admits_nobody_else():
    site = MockSite(0.1)
    worker = MockWorker(site, health="unknown")
    assert await batch(site.pool(ids=[worker.id]), 9) == [(n, None, worker.id) for n in range(9)]


@simulated
async def test_refused_list_fails_at_once_and_an_outage_is_awaited():
    site = MockSite(0.1)
    site.error = AuroraRefused("site", 403, "the token lacks `read`")
    with pytest.raises(AuroraRefused):
        await site.pool().request(1)
    assert now() < 1
    site.go_down()
    assert "no node responds" in str(await failure(site.pool().request(1, wait=2)))
    request = start(site.pool().request(2, wait=math.inf))
    await sleep(200)
    site.error = None
    assert (await request).data == 2


@simulated
async def test_call_is_reused_and_closed_when_idle_unless_the_site_is_down():
    site = MockSite(0.1)
    pool = site.pool()
    for _ in range(3):
        await pool.request(1)
        await sleep(50)
    site.go_down()
    await sleep(200)
    started_at = now()
    await pool.request(2)
    assert now() - started_at < 0.2 and len(site.channels) == 1
    site.error = None
    await sleep(62)
    assert not site.open_calls(pool)


@simulated
async def test_site_that_hangs_delays_only_one_request():
    site = MockSite(0.1)
    pool = site.pool()
    await pool.request(1)
    site.reach = lambda *_: sleep(1000)
    started_at = now()
    for _ in range(20):
        await pool.request(2)
    assert now() - started_at < 20 * 0.15 + 0.6


@pytest.mark.parametrize("change", [{"health": "unhealthy"}, {"maintenance": True},
                                    {"archetypes": ["other"]}])  # fmt: skip
@simulated
async def test_registry_stops_requests_over_an_open_call(change):
    site = MockSite(0.1)
    pool, [worker] = site.pool(), site.listed
    await pool.request(1)
    before, reach = worker.record, site.reach
    worker.record, worker.has_site = {**before, **change}, False  # which hides it from lists
    site.reach = lambda *_: sleep(0.2)  # slower than the worker's own answer
    await sleep(1)
    assert (await failure(pool.request(2, wait=3))).code == "nobody"
    worker.record, worker.has_site, site.reach = before, True, reach
    await pool.request(3)
    assert worker.started == [1, 3]


@simulated
async def test_old_worker_is_skipped_and_named():
    site = MockSite(*[0.1] * 5)
    pool, [*others, old] = site.pool(), site.listed
    old.is_old = True
    for worker in others:
        worker.refusal = "unhealthy"
    error = await failure(pool.request(1))
    assert error.code == "nobody" and "too old" in str(error) and site.call_counts[old.id] == 1
    assert MockWorker(site).id == (await pool.request(2)).peer_id


# --- Choosing a worker ---


@pytest.mark.parametrize("at_once", [2, 40])
@simulated
async def test_three_callers_finish_near_the_ideal_time(at_once):
    async def caller(pool):
        for _ in range(40 // at_once):
            await pool.request(0)

    site = MockSite(0.2, 0.4, 0.8)
    await asyncio.gather(*(caller(pool) for pool in [site.pool() for _ in range(3)]
                           for _ in range(at_once)))  # fmt: skip
    print(now(), [len(one.started) for one in site.listed])
    assert now() <= 1.2 * 120 / (5 + 2.5 + 1.25)


@simulated
async def test_lone_requests_go_to_the_fastest_worker():
    site = MockSite(0.4, 0.1, 0.2)
    pool = site.pool()
    await batch(pool, 12)
    assert {(await pool.request(1)).peer_id for _ in range(10)} == {site.listed[1].id}


def test_duration_needs_two_runs_expires_and_is_then_replaced_by_a_faster_run():
    durations = Durations()
    durations.note_success(0, 5)
    assert (durations.answer(0, False), durations.answer(0, True)) == (None, 5)
    for _ in range(5):
        durations.note_success(0, 5)
    assert {durations.answer(9.9, False) for _ in range(100)} == {5}
    assert durations.answer(10, False) is None
    durations.note_start(10)
    durations.note_success(11, 1)
    assert [durations.answer(1000, False) for _ in range(21)] == [1] * 20 + [None]


@pytest.mark.parametrize("before, slow_count, rounds", [(0, 1, 2), (6, 1, 2), (6, 4, 40)])
@simulated
async def test_worker_gets_its_share_again_after_slow_runs(before, slow_count, rounds):
    site = MockSite(0.1, 0.1)
    worker, pool = site.listed[0], site.pool()
    own = site.pool(ids=[worker.id])
    await batch(own, before)
    worker.duration_s = 10
    await batch(own, slow_count)
    worker.duration_s = 0.1
    for _ in range(rounds):
        await batch(pool, 3)
    worker.started.clear()
    for _ in range(4):
        await batch(pool, 3)
    assert len(worker.started) >= 4


@pytest.mark.parametrize("pause_s, at_once, most", [(20, 1, 5), (0, 4, 6)])
@simulated
async def test_slow_worker_gets_a_small_share(pause_s, at_once, most):
    site = MockSite(5, 0.05)
    pool = site.pool()
    for _ in range(60):
        await batch(pool, at_once)
        await sleep(pause_s)
    assert len(site.listed[0].started) <= most


@simulated
async def test_worker_that_always_fails_attracts_no_requests():
    site = MockSite(0.2, 0.2, 0.2)
    broken = site.listed[0]
    broken.error = "failed"
    results = await batch(site.pool(), 100)
    for _ in range(10):  # new callers
        results += await batch(site.pool(), 3)
    assert {one.code for one in results if isinstance(one, Exception)} == {"failed"}
    assert len(broken.started) <= 2
    error = await failure(site.pool(ids=[broken.id]).request(1, repeat=True))
    assert (error.code, error.peer_id) == ("failed", broken.id) and len(broken.started) <= 3


@simulated
async def test_many_workers_that_all_fail_still_report_their_error():
    site = MockSite(*[0.1] * 20)
    for worker in site.listed:
        worker.error, worker.failures = "failed", 2
    assert (await failure(site.pool().request(1))).code == "failed"


@simulated
async def test_pool_adds_calls_only_while_its_workers_are_full():
    site = MockSite(*[1] * 20)
    pool = site.pool()
    for _ in range(5):
        await pool.request(1)
    assert len(site.channels) == 3
    await batch(pool, 30)
    assert len(site.channels) == 6


@simulated
async def test_pool_in_use_finds_a_faster_worker_that_joins_later():
    site = MockSite(1, 1, 1)
    pool = site.pool()
    await batch(pool, 6)
    fast = MockWorker(site, 0.1)
    while now() < 40:
        reply = await pool.request(1)
    assert reply.peer_id == fast.id


@simulated
async def test_failures_of_other_callers_count_only_once_ours_fail_too():
    site = MockSite(0.1, 1)
    pool, [fast, slow] = site.pool(), site.listed
    await batch(pool, 8)
    fast.failures = 5
    assert (await pool.request(1)).peer_id == fast.id
    fast.error = "failed"
    for _ in range(2):
        await failure(pool.request(2))
    assert (await pool.request(3)).peer_id == slow.id


@simulated
async def test_batch_at_full_workers_fails_after_wait(monkeypatch):
    """On a slow link, some request is always on its way to a refusal."""
    monkeypatch.setattr(mock_pool_site, "ONE_WAY_S", 0.4)
    site = MockSite(*[1] * 6)
    for worker in site.listed:
        worker.refusal = "busy"
    errors = await batch(site.pool(), 20)
    assert {one.code for one in errors} == {"busy"} and now() < 36


@simulated
async def test_200_callers_hold_few_calls_and_use_all_200_workers(monkeypatch):
    """Each caller picks at random, so a single burst may miss a worker or two."""
    monkeypatch.setattr(mock_pool_site, "CONNECT_S", 0.01)
    site = MockSite(*[0.1] * 200)
    pools = [site.pool() for _ in range(200)]
    for _ in range(3):
        await asyncio.gather(*(batch(pool, 4) for pool in pools))
        assert max(len(site.open_calls(pool)) for pool in pools) <= 6
        for channel in site.channels:
            channel.close()
        await sleep(4)
    assert all(one.started for one in site.listed)


@simulated
async def test_useless_calls_make_room_for_the_one_willing_worker():
    site = MockSite(*[0.1] * 20)
    for worker in site.listed:
        worker.refusal = "no-handler"
    pool = site.pool()
    await failure(pool.request(1, wait=1))
    willing = next(one for one in site.listed if not site.call_counts[one.id])
    willing.refusal = None
    assert (await pool.request(1)).peer_id == willing.id
    assert len(site.channels) > 6 >= len(site.open_calls(pool))


@simulated
async def test_long_batch_outlasts_wait_and_timeout_in_order():
    site = MockSite(40)
    assert await batch(site.pool(), 8) == [(n, None, site.listed[0].id) for n in range(8)]
    assert site.listed[0].started == list(range(8))


# --- Moving and ending requests ---


@pytest.mark.parametrize("refusal, code", [("busy", "busy"), ("draining", "busy"),
                                           ("no-handler", "nobody")])  # fmt: skip
@pytest.mark.parametrize("is_hidden", [False, True])
@simulated
async def test_refused_request_moves_or_fails_after_wait(refusal, code, is_hidden):
    site = MockSite(0.1)
    pool, [worker] = site.pool(), site.listed
    worker.refusal, worker.hides_refusal = refusal, is_hidden
    assert (await failure(pool.request(1))).code == code and 30 <= now() <= 33
    spare = MockWorker(site)
    assert {one.peer_id for one in await batch(pool, 5)} == {spare.id}


@simulated
async def test_time_in_a_queue_does_not_count_towards_wait():
    site = MockSite(50)
    _, worker = await running(site, site.pool())
    request = start(site.pool().request("queued"))
    await sleep(40)
    worker.refusal = "draining"
    await sleep(20)
    assert MockWorker(site).id == (await request).peer_id


@pytest.mark.parametrize("repeat", [False, True])
@simulated
async def test_request_at_a_killed_worker_fails_or_moves_within_10_s(repeat):
    site = MockSite(20, 20)
    request, worker = await running(site, site.pool(), repeat=repeat)
    worker.kill()
    await sleep(10)
    [other] = [one for one in site.listed if one is not worker]
    if repeat:
        assert other.started == ["job"] and (await request).peer_id == other.id
    else:
        error = request.exception()
        assert (error.code, error.peer_id, other.started) == ("lost", worker.id, [])


@simulated
async def test_worker_that_died_while_idle_gets_no_request():
    site = MockSite(0.1, 0.5)
    pool = site.pool()
    await batch(pool, 6)
    site.listed[0].kill()
    started_at = now()
    assert (await pool.request(1)).peer_id == site.listed[1].id and now() - started_at < 1


@pytest.mark.parametrize("state", [
    {"is_blocked": True, "acknowledges": False}, {"has_site": False},
    {"is_blocked": True, "has_site": False}, {"is_blocked": True, "acknowledges": False, "down": 1},
])  # fmt: skip
@simulated
async def test_worker_with_any_sign_of_life_or_without_a_site_is_not_taken_for_dead(state):
    site = MockSite(30)
    request, worker = await running(site, site.pool())
    vars(worker).update(state)
    if "down" in state:
        site.go_down()
    await sleep(60)
    worker.is_blocked = False
    assert (await request).data == "job"


@pytest.mark.parametrize("code, repeat, run_count", [
    ("drain-timeout", False, 1), ("drain-timeout", True, 3), ("failed", True, 1),
    ("too-large", True, 1), ("timeout", True, 1), ("unavailable", True, 3),
])  # fmt: skip
@simulated
async def test_only_a_lost_run_is_repeated_and_at_most_twice(code, repeat, run_count):
    site = MockSite(0.1)
    site.listed[0].error = code
    error = await failure(site.pool().request(1, repeat=repeat))
    assert error.code == code.replace("unavailable", "lost")
    assert len(site.listed[0].started) == run_count


@pytest.mark.parametrize("is_complete", [False, True])
@simulated
async def test_large_request_moves_only_if_its_upload_was_cut(is_complete):
    site = MockSite(10)
    request = start(site.pool().request(LARGE))
    await sleep(1 + UPLOAD_S * is_complete)
    site.listed[0].hang_up()
    await asyncio.wait({request})
    assert getattr(request.exception(), "code", None) == ("lost" if is_complete else None)
    assert site.listed[0].started == [LARGE]


@simulated
async def test_upload_that_is_always_cut_ends():
    site = MockSite(10)
    request = start(site.pool().request(LARGE, wait=math.inf))
    while not request.done():
        await sleep(1)
        site.listed[0].hang_up()
    assert request.exception().code == "lost" and len(site.channels) >= 10


@simulated
async def test_stream_is_not_repeated_after_a_part_and_break_cancels_it():
    site = MockSite(1)
    pool, [worker] = site.pool(), site.listed
    worker.part_count = 5
    parts = pool.parts("left")
    async for part in parts:
        assert part == ("left", None, worker.id)
        break
    await sleep(0.1)
    assert worker.cancelled == ["left"]
    with pytest.raises(AuroraLinkError) as caught:
        async for _ in pool.parts("cut", repeat=True):
            worker.hang_up()
    assert caught.value.code == "lost" and worker.started == ["left", "cut"]


@simulated
async def test_cancelled_task_frees_its_place_at_any_moment():
    site = MockSite(1)
    pool, [worker] = site.pool(), site.listed
    for turn_count in range(1, 12):
        request = start(pool.request("cancelled"))
        while not any(one.unfinished for one in pool._dispatcher._workers.values()):
            await (sleep(0) if asyncio.get_running_loop()._ready else sleep(0.01))
        for _ in range(turn_count - 1):
            await sleep(0)
        request.cancel()
        await sleep(0.1)
    waiting = [start(pool.request(number)) for number in range(5)]
    await sleep(0.5)
    for request in waiting:
        request.cancel()
    await sleep(62)
    assert worker.started == worker.cancelled == [0] and not site.open_calls(pool)


@simulated
async def test_close_aborts_running_waiting_and_later_requests():
    site = MockSite(10)
    pool = site.pool()
    results = start(batch(pool, 5, repeat=True))
    await sleep(1)
    pool.close()
    assert [one.code for one in await results + await batch(pool, 1)] == ["aborted"] * 6
    await sleep(0.1)
    assert not site.open_calls(pool) and len(asyncio.all_tasks()) == 1 and now() < 2


# --- Histories ---


async def disturb(site, chance):
    worker, pause_s = chance.choice(list(site.workers.values())), chance.uniform(1, 12)
    event = chance.choice(["join", "join", "drain", "crash", "stall", "outage"])
    if event == "join":
        MockWorker(site, chance.uniform(0.1, 1)).is_old = chance.random() < 0.2
    elif event == "drain":
        worker.refusal = "draining"
        await sleep(pause_s)
        worker.hang_up()
        worker.refusal = None
    elif event == "crash":
        worker.kill()
    elif event == "stall":
        worker.is_blocked = True
        await sleep(pause_s)
        worker.is_blocked = False
    else:
        site.go_down()
        await sleep(pause_s)
        site.error = None


@pytest.mark.parametrize("seed", range(8))
@simulated
async def test_each_request_of_a_history_ends_and_runs_at_most_once_without_repeat(seed, caplog):
    chance, site, requests, events = random.Random(seed), MockSite(0.2, 0.4, 0.8), [], []
    pools = [site.pool() for _ in range(3)]
    for number in range(200):
        requests.append(start(chance.choice(pools).request(number, repeat=number % 2 == 1)))
        if chance.random() < 0.08:
            events.append(start(disturb(site, chance)))
        if chance.random() < 0.05:
            chance.choice(requests[-10:]).cancel()
        await sleep(chance.expovariate(4))
    MockWorker(site)
    assert not (await asyncio.wait(requests + events, timeout=300))[1]
    runs = [(number, one.id) for one in site.workers.values() for number in one.started]
    counts, ends = collections.Counter(number for number, _ in runs), collections.Counter()
    for number, request in enumerate(requests):
        end = "cancelled" if request.cancelled() else getattr(request.exception(), "code", "reply")
        ends[end] += 1
        assert counts[number] <= (3 if number % 2 else 0 if end in ("busy", "nobody") else 1)
        assert end != "reply" or (request.result().data, request.result().peer_id) in runs
    assert set(ends) <= {"reply", "cancelled", "lost", "busy", "nobody"} and ends["reply"] > 100
    await sleep(130)
    assert not any(map(site.open_calls, pools)) and not caplog.records
