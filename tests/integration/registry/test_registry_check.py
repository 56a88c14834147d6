# SPDX-License-Identifier: Apache-2.0
"""The checker of registry_history.py detects each lasting anomaly, and accepts correct runs."""

import pytest

from registry_check import INCONSISTENCIES, LASTING, Checker
from registry_clients import Client, Recording

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")


def request(kind, time, version=1, outcome="ok", ttl_s=60, server="a", confirmed=2):
    return {"kind": kind, "began": time - 0.01, "time": time, "peer": "p", "version": version,
            "ttl_s": ttl_s, "outcome": outcome, "server": server,
            "confirmed": confirmed}  # fmt: skip


def report(time, value=True, field="maintenance", outcome="ok"):
    return [{**request("report", time, outcome=outcome), "field": field, "value": value}]


def heartbeat_before_crash(lead_s):
    """The lease then ends as if the heartbeat had never arrived."""
    return [request("heartbeat", 20 - lead_s), *fault("kill", 20), {"kind": "crash", "time": 20},
            *watch(62, None, "expired")]  # fmt: skip


def watch(time, version, reason=None, nodes=(0, 1)):
    return [{"kind": "watch", "time": time, "node": node, "peer": "p", "version": version,
             "reason": reason} for node in nodes]  # fmt: skip


def update(time, version=2):
    return [request("register", time, version), *watch(time, version)]


def fault(name, time, is_whole=True, seconds=5, recovery_s=0):
    """A fault of node 1, whose address is "b"."""
    ended = time + seconds
    return [{"kind": "fault", "time": time, "name": name, "node": 1},
            {"kind": "healed", "time": ended + recovery_s, "ended": ended, "is_whole": is_whole}]


def lists(versions):
    return [{} if version is None else {"p": version} for version in versions]


def checkpoint(*versions, time=40, watched=None, then=None, **fields):
    """The two nodes show `versions` in the first sample, and `then` or the same in the second."""
    samples = [{"began": time - 1, "lists": lists(each), "watched": lists(watched or each)}
               for each in (versions, then or versions)]  # fmt: skip
    return [{"kind": "checkpoint", "time": time, "samples": samples, "exited": [],
             "digests_match": True, **fields}]  # fmt: skip


def showing(version, time=40, **fields):
    """A checkpoint at which both nodes show this version, maintenance and health."""
    events = checkpoint(version, version, time=time)
    for sample in events[0]["samples"]:
        sample["reports"] = lists([fields, fields])
    return events


def audits(times, *versions):
    return [{"kind": "audit", "time": time, "lists": lists(versions)} for time in times]


def check(events, **settings):
    """Each history begins with the registration of version 1, with a TTL of 60 s."""
    setup = {"kind": "setup", "time": 0, "nodes": 2, "http": ["a", "b"], **settings}
    start = [setup, request("register", 1), *watch(1, 1)]
    return Checker(sorted(start + events, key=lambda event: event["time"])).run()


# The partition outlasts the TTL, and only node 0 receives a heartbeat.
PARTITION = fault("isolate-15", 5, seconds=70) + [request("heartbeat", 50)]
REFUSED = [request("delete", 8, outcome="not found")] + checkpoint(2, 2)
WRITE_AT_NODE_1 = [request("register", 6, 2, server="b", confirmed=1)]
WRONG = [
    ("report lost", report(5) + update(5) + showing(2, maintenance=False)),
    ("report lost", report(5) + report(6, False) + showing(1, maintenance=True)),
    ("report lost", report(5, field="unhealthy") + report(6, False, outcome="unknown")
     + fault("replace", 7) + showing(1, maintenance=False, unhealthy=False)),
    ("report lost", report(5) + [request("delete", 6)] + update(7) + showing(2, maintenance=True)),
    ("update lost", report(5) + update(5) + showing(1, maintenance=True)),
    ("deleted peer listed", report(5) + [request("delete", 5)] + showing(1, maintenance=True)),
    ("update lost", update(5) + fault("kill-all", 5.01) + checkpoint(1, 1)),
    ("deleted peer listed", [request("delete", 5)] + fault("kill-all", 5.01) + checkpoint(1, 1)),
    ("live peer missing", update(59) + fault("kill-all", 59.5) + checkpoint(None, None, time=80)),
    ("delete got 404, peer listed", fault("loss-30", 5) + WRITE_AT_NODE_1 + REFUSED),
    ("delete got 404, peer listed", fault("isolate-4", 5, seconds=2) + WRITE_AT_NODE_1 + REFUSED),
    ("delete got 404, peer listed",
     fault("isolate-4", 5) + [request("register", 6, 2, server="b")] + REFUSED),
    ("delete got 404, peer listed", fault("isolate-4", 5) + [request("register", 6, 2, confirmed=1),
     request("delete", 8, outcome="not found", server="b")] + checkpoint(2, 2)),
    ("update lost", update(5) + checkpoint(1, 1)),
    ("update lost", update(5) + fault("kill-all", 7) + checkpoint(1, 1)),
    ("update lost", update(5) + fault("kill", 5.1) + checkpoint(1, 1)),
    ("deleted peer listed", [request("delete", 5)] + checkpoint(1, 1)),
    ("delete got 404, peer listed", [request("delete", 5, outcome="not found")] + checkpoint(1, 1)),
    ("live peer missing", checkpoint(None, None)),
    ("live peer missing", fault("kill-wipe", 5) + fault("kill-all", 20) + checkpoint(None, None)),
    ("live peer missing", [request("heartbeat", 50)] + checkpoint(None, None, time=100)),
    ("live peer missing", fault("kill-wipe", 5) + [request("heartbeat", 15)]
     + fault("kill-all", 20) + checkpoint(None, None)),
    ("live lease destroyed", fault("isolate-4", 5) + watch(20, None, "expired")),
    ("live lease destroyed", PARTITION + watch(61, None, "expired", nodes=[0])),
    ("live lease destroyed", PARTITION + watch(76, None, "expired", nodes=[1])),
    ("live lease destroyed", fault("isolate-4", 5, recovery_s=70) + [request("heartbeat", 50)]
     + watch(61, None, "expired", nodes=[1])),
    ("live lease destroyed",
     [request("heartbeat", 48)] + fault("kill-all", 50) + watch(61, None, "expired")),
    ("live lease destroyed", heartbeat_before_crash(0.5)),
    ("expiry early", watch(20, None, "expired")),
    ("expiry late", checkpoint(1, 1, time=64)),
    ("expiry late", fault("kill", 50) + fault("kill-wipe", 110) + checkpoint(1, 1, time=160)),
    ("expiry late", fault("kill", 58) + fault("kill", 110) + checkpoint(1, 1, time=160)),
    ("nodes differ", [request("register", 5, 2, "unknown")] + checkpoint(1, 2)),
    ("nodes differ", checkpoint(1, 1, digests_match=False)),
    ("nodes differ", fault("kill", 5) + audits(range(6, 10), 1, None)),
    ("watch differs from list", checkpoint(1, 1, watched=(1, None))),
    ("watch missed a change", [request("register", 5, 2), *watch(5, 2, nodes=[0])]
     + checkpoint(2, 2)),
    ("node exited", checkpoint(1, 1, exited=["n0"])),
    ("cluster did not recover", fault("kill", 5, is_whole=False)),
]  # fmt: skip
RIGHT = {
    "orphaned twice": fault("kill", 58) + fault("kill-wipe", 110) + checkpoint(1, 1, time=160),
    "report and update": report(5) + update(5) + showing(2, maintenance=True),
    "hidden report": report(5, field="unhealthy") + report(6) + showing(1, maintenance=True),
    "late report": report(5, outcome="unknown") + report(6, False) + showing(1, maintenance=True),
    "report that expired": report(5) + update(70) + showing(2, time=80, maintenance=False),
    "update": update(5) + checkpoint(2, 2),
    "delete": [request("delete", 5), *watch(5, None, "left")] + checkpoint(None, None),
    "expiry": watch(61, None, "expired") + checkpoint(None, None, time=64),
    "renewal": [request("heartbeat", 50)] + checkpoint(1, 1, time=100),
    "failed write": [request("register", 5, 2, "failed")] + checkpoint(1, 1),
    "unknown outcome": [request("delete", 5, outcome="unknown")] + checkpoint(1, 1),
    "change between samples": update(39.5) + checkpoint(2, 1, then=(2, 2)),
    "brief difference": audits([6, 7, 8], 1, None) + audits([9], 1, 1) + audits([10], 1, None),
    "difference during a partition": fault("isolate-4", 5) + audits(range(6, 10), 1, None),
}
KNOWN_LIMITS = [
    ("live lease destroyed", heartbeat_before_crash(0.05)),
    ("live lease destroyed",
     [request("heartbeat", 49.5)] + fault("kill-all", 50) + watch(61, None, "expired")),
    ("live lease destroyed", PARTITION + watch(61, None, "expired", nodes=[1])),
    ("live lease destroyed",
     PARTITION + [request("register", 6, 2, server="b")] + watch(76, None, "expired")),
    ("delete got 404, peer listed", fault("isolate-4", 5) + WRITE_AT_NODE_1 + REFUSED),
]


@pytest.mark.parametrize("kind, events", WRONG, ids=[kind for kind, _ in WRONG])
def test_anomaly_is_detected(kind, events):
    checker = check(events)
    assert [anomaly.kind for anomaly in checker.anomalies if anomaly.kind in LASTING] == [kind]
    assert kind in [anomaly.kind for anomaly in checker.violations()]


def test_every_lasting_anomaly_has_an_example():
    assert {kind for kind, _ in WRONG} == set(LASTING)


def test_permitted_expiry_does_not_hide_one_on_the_other_side():
    events = PARTITION + watch(61, None, "expired", [1]) + watch(76, None, "expired", [0])
    assert [anomaly.time for anomaly in check(events).violations()] == [76]


@pytest.mark.parametrize("name", RIGHT)
def test_correct_history_has_no_anomaly(name):
    assert check(RIGHT[name]).anomalies == []


@pytest.mark.parametrize("kind, events", KNOWN_LIMITS, ids=[kind for kind, _ in KNOWN_LIMITS])
def test_known_limit_is_counted_but_is_no_violation(kind, events):
    checker = check(events)
    assert [anomaly.kind for anomaly in checker.anomalies if anomaly.kind in LASTING] == [kind]
    assert checker.violations() == []


INCONSISTENT = {
    "own write not read (calm)": request("read", 5.1),
    "404 right after a write (calm)": request("heartbeat", 5.1, outcome="not found"),
    "404 for a live peer (calm)": request("delete", 6, outcome="not found"),
}


@pytest.mark.parametrize("kind", INCONSISTENCIES)
@pytest.mark.parametrize("confirmed, is_violation", [(2, True), (None, True), (1, False)])
def test_inconsistency_fails_unless_a_node_missed_the_write(kind, confirmed, is_violation):
    checker = check([request("register", 5, 2, confirmed=confirmed), INCONSISTENT[kind]])
    assert kind in [anomaly.kind for anomaly in checker.anomalies]
    assert [anomaly.kind for anomaly in checker.violations()] == [kind] * is_violation


@pytest.mark.parametrize("confirmed, is_violation", [(2, True), (1, False)])
def test_read_after_a_delete_depends_on_the_confirmation_of_the_delete(confirmed, is_violation):
    events = [request("delete", 5, confirmed=confirmed), request("read", 5.1)]
    assert bool(check(events).violations()) == is_violation


def test_unconfirmed_write_does_not_excuse_a_much_later_404():
    events = [request("register", 5, 2, confirmed=1), request("heartbeat", 9, outcome="not found")]
    assert check(events).violations()


@pytest.mark.parametrize("kind", INCONSISTENCIES)
def test_inconsistency_is_permitted_during_a_fault(kind):
    events = update(5) + [INCONSISTENT[kind]]
    assert check(events + fault("loss-30", 4)).violations() == []


@pytest.mark.parametrize("events, is_late", [
    (checkpoint(1, 1, time=120), False),
    (checkpoint(1, 1, time=125), True),
    (fault("kill", 100) + checkpoint(1, 1, time=220), False),
])  # fmt: skip
def test_consul_may_expire_a_peer_two_ttls_after_the_last_fault(events, is_late):
    assert bool(check(events, system="consul").violations()) == is_late


def test_delayed_delete_is_not_a_lost_consul_session():
    events = [request("delete", 5), request("register", 5.1, 2), *watch(5.5, None, "expired")]
    events += watch(5.6, 2)
    assert check(events, system="consul").anomalies == []
    assert check(events + watch(9, None, "expired"), system="consul").violations()


def test_client_repeats_a_heartbeat_after_503_but_not_a_write():
    client = Client(Recording(), 1, 0, ["a"], is_sticky=False)
    responses = iter([(503, {}, b""), (200, {}, b""), (503, {}, b"")])
    client.attempt = lambda kind, address: next(responses)
    assert client.heartbeat() and not client.register()
    assert [event["outcome"] for event in client.recording.events] == ["unknown", "ok", "unknown"]
