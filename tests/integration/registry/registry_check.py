# SPDX-License-Identifier: Apache-2.0
"""Finds the anomalies in a history that registry_history.py has recorded.

A history is a list of events in the order of their `time`. By `kind`, they are:

    setup       `nodes`: their number, and `http`: their addresses; `system` is aurora or consul
    fault       `name` begins at `node`
    healed      all nodes have converged since the fault `ended`, or if not `is_whole`, failed to
    register, heartbeat, delete
                a request for `peer` from `began` to `time`, with its `version`, `ttl_s` and
                `outcome`: ok, not found, failed (it had no effect) or unknown; `server` has the
                addresses that were tried, and `confirmed` the number of nodes that show a write
    report      an operator's request, like those above, to set the `field` maintenance or
                unhealthy to `value`
    read        the client has looked up its `peer`, and got `version` or None
    watch       the watcher of `node` has seen `peer` change to `version`, or to None for a `reason`
    audit       `lists`: each node's peers, or None if it is down or does not claim convergence
    checkpoint  two `samples` of all `lists`, of those fields in `reports`, and of what the watchers
                have `watched`, taken after a fault; the nodes that have `exited`; and whether all
                `digests_match`
"""

import bisect
import collections
import dataclasses
import itertools
import math
from typing import NamedTuple, Optional

# These anomalies remain after all nodes report convergence, or occur without a fault.
LASTING = {
    "update lost": "both samples show another version than the last acknowledged one",
    "report lost": "both samples show another maintenance or health than was last acknowledged",
    "deleted peer listed": "both samples show a peer whose DELETE was acknowledged",
    "delete got 404, peer listed": "both samples show a registered peer whose DELETE got 404",
    "live peer missing": "both samples lack a peer whose acknowledged lease has not run out",
    "live lease destroyed": "a watcher saw such a peer expire, within one TTL of a fault",
    "expiry early": "a watcher saw such a peer expire, without a fault",
    "expiry late": "a silent peer is listed 1.5 s after its TTL",
    "nodes differ": "connected, converged nodes show the same difference twice, or for 3 s",
    "watch differs from list": "both samples show the same difference",
    "watch missed a change": "a version lasted a second without a fault, and a watcher missed it",
    "node exited": "a node has stopped by itself",
    "cluster did not recover": "a node did not converge after a fault",
}
# These anomalies pass by themselves, but one database would not show them.
INCONSISTENCIES = ("own write not read (calm)", "404 right after a write (calm)",
                   "404 for a live peer (calm)")  # fmt: skip
# The faults during which all running nodes can reach each other.
CONNECTED = ("none", "kill", "kill-wipe", "term", "kill-all", "replace", "upgrade", "rollback")
# The faults during which one node receives nothing from the others.
PARTITIONS = ("isolate-4", "isolate-15", "one-way")

CALM_S = 3  # a cluster is calm this long after a fault
FRESH_S = 0.15  # a write is fresh for this long
MARGIN_S = 0.5  # a lease is not checked this close to its end
DIFFERENCE_MAX_S = 3
EXPIRY_DELAY_MAX_S = 1.5
FAULT_DELAY_MAX_S = 20  # how much later than its client's last request a fault may restart a TTL
RECONNECT_S = 5  # how long the sides of a partition may stay apart once the network works again
CATCH_UP_S = 3  # how long a node that has not confirmed a write may lack it, without a fault
UNSAVED_S = 1.5  # a node saves a heartbeat within a second, and needs some time for the disk
UNWRITTEN_S = 0.3  # a node writes a heartbeat within 100 ms, and then it survives kill -9


class Anomaly(NamedTuple):
    kind: str
    fault: str  # the latest one when the anomaly was noticed, which need not be its cause
    peer: Optional[str]
    time: float
    exception: Optional[str]  # why it is outside the registry's guarantees, if it is


@dataclasses.dataclass
class Expected:
    """What a peer's client knows about it."""

    state: str = "new"  # or live, deleted, or refused if its DELETE got 404
    version: Optional[int] = None
    written: float = 0  # when the last write was acknowledged
    write: Optional[dict] = None  # the last acknowledged write
    refusal: Optional[dict] = None  # the DELETE that got 404
    lease_end: float = 0  # the earliest time at which the lease may end
    contacted: float = 0  # the last request that may have renewed the lease
    ttl_s: float = 0

    def is_live(self, time):
        return self.state == "live" and time < self.lease_end - MARGIN_S


def is_unsaved(acknowledged, crash, delay_s):
    """A response may still be on its way to the client when the nodes are killed."""
    return -FRESH_S < crash - acknowledged < delay_s


def format_counts(counter):
    return ", ".join(f"{name} {number}" for name, number in counter.most_common())


class Checker:
    def __init__(self, history):
        self.history = history
        self.is_consul = history[0].get("system") == "consul"
        self.faults, self.healed = self.events("fault"), self.events("healed")
        self.fault_times = [fault["time"] for fault in self.faults]
        self.requests = collections.defaultdict(list)
        self.changes = collections.defaultdict(list)
        for event in self.events("register", "heartbeat", "delete", "read"):
            self.requests[event["peer"]].append(event)
        self.reports = collections.defaultdict(list)
        for event in self.events("report"):
            self.reports[event["peer"], event["field"]].append(event)
        for event in self.events("watch"):
            self.changes[event["peer"]].append(event)
        self.anomalies, self.reported = [], set()
        self.checked = collections.Counter()  # how often each kind of anomaly could have occurred

    def events(self, *kinds):
        return [event for event in self.history if event["kind"] in kinds]

    def report(self, kind, peer, time, once=None, exception=None):
        """Adds an anomaly, unless it was reported for this peer with the same value of `once`."""
        if once is not None and (kind, peer, once) in self.reported:
            return
        self.reported.add((kind, peer, once))
        self.anomalies.append(Anomaly(kind, self.fault_name(time), peer, round(time, 3), exception))

    # --- Faults ---

    def fault_name(self, time):
        index = bisect.bisect(self.fault_times, time) - 1
        return self.faults[index]["name"] if index >= 0 else "none"

    def fault_end(self, time, ignored=("none",)):
        """Returns when the latest fault before `time` ended, or `time` itself during a fault."""
        for index in reversed(range(bisect.bisect(self.fault_times, time))):
            if self.faults[index]["name"] not in ignored:
                return min(time, self.healed[index]["time"])
        return -math.inf

    def is_calm(self, began, ended):
        return self.fault_end(ended) < began - CALM_S

    def periods(self, name):
        return [(fault["time"], healed["time"])
                for fault, healed in zip(self.faults, self.healed) if fault["name"] == name]

    # --- What clients were told ---

    def expected(self, peer, time):
        """Returns None if a write is under way at `time`, or has had an unknown outcome."""
        known = Expected()
        for event in self.requests[peer]:
            if event["began"] > time:
                break
            if event["kind"] == "read" or event["outcome"] == "failed":
                continue
            is_open = event["outcome"] == "unknown" or event["time"] > time
            if is_open and event["kind"] != "heartbeat":
                return None
            if event["kind"] == "delete":
                if event["outcome"] == "ok":
                    known.state, known.write = "deleted", event
                else:
                    known.state, known.refusal = "refused", event
                known.written = event["time"]
                continue
            known.contacted, known.ttl_s = event["time"], event["ttl_s"]
            if is_open or event["outcome"] != "ok":
                continue
            if event["kind"] == "register":
                known.state, known.version, known.written = "live", event["version"], event["time"]
                known.write = event
            if event["kind"] == "register" or event["time"] < known.lease_end:
                known.lease_end = event["began"] + event["ttl_s"]
        return known

    def may_have_expired(self, peer, began, ended):
        """A client that registers again hides an expiry, but the peer's reports have ended."""
        for event in self.requests[peer]:
            if event["kind"] == "register" and began < event["time"] < ended:
                known = self.expected(peer, event["began"] - 1e-7)
                if not known or not known.is_live(event["time"]):
                    return True
                if self.crash_limit(peer, event["time"]):
                    return True
        return any(began < each["time"] < ended and each["reason"] == "expired"
                   for each in self.changes[peer])  # fmt: skip

    def expected_report(self, peer, field, began, ended):
        """Returns the field's value during this period, or None if it is uncertain."""
        reports = [each for each in self.reports[peer, field] if each["began"] < ended
                   and each["outcome"] in ("ok", "unknown")]  # fmt: skip
        if not reports or any(each["outcome"] != "ok" or each["time"] > began for each in reports):
            return None
        last = reports[-1]
        deletes = [each for each in self.requests[peer] if each["kind"] == "delete"
                   and each["outcome"] == "ok" and last["began"] < each["time"] < ended]
        if deletes:
            return False if deletes[-1]["began"] > last["time"] else None
        return None if self.may_have_expired(peer, last["began"], ended) else last["value"]

    # --- The known limits of the registry ---

    def node_of(self, request):
        return self.history[0]["http"].index(request["server"].rpartition(", ")[2])

    def renewals(self, peer, time):
        return [each for each in self.requests[peer] if each["time"] <= time
                and each["kind"] in ("register", "heartbeat") and each["outcome"] == "ok"]

    def partition_limit(self, peer, known, time, watcher=None):
        """Returns why a partition may end a live lease, or None. Each side knows only the requests
        that it has received, so it must expire a peer that it has not seen for a whole TTL."""
        index = bisect.bisect(self.fault_times, time) - 1
        if index < 0 or self.faults[index]["name"] not in PARTITIONS:
            return None
        fault, healed = self.faults[index], self.healed[index]
        end = min(time, healed["time"], healed["ended"] + RECONNECT_S)
        renewals = self.renewals(peer, time)

        def has_run_out_at(node):
            is_isolated = node == fault["node"]
            received = [each for each in renewals if each["time"] < fault["time"]
                        or (self.node_of(each) == fault["node"]) == is_isolated]  # fmt: skip
            return all(each["began"] + each["ttl_s"] - MARGIN_S < end for each in received)

        if watcher is not None and time == end and has_run_out_at(watcher):
            return "renewed only on the other side of a partition"
        write = next(each for each in renewals if each["time"] == known.written)
        was_renewed_since = renewals[-1]["began"] > end
        is_unshared = write["time"] > fault["time"] and not was_renewed_since
        if is_unshared and has_run_out_at(self.node_of(write)):
            return "only an older version was renewed during a partition"
        return None

    def crash_limit(self, peer, time):
        """Returns a reason if only heartbeats that no node had saved kept the lease alive."""
        crashes = [(began, UNSAVED_S, "all nodes") for began, _ in self.periods("kill-all")]
        crashes += [(each["time"], UNWRITTEN_S, "a node") for each in self.events("crash")]
        for crash, delay_s, who in crashes:
            saved_ends = [each["began"] + each["ttl_s"] for each in self.renewals(peer, time)
                          if each["kind"] == "register"
                          or not is_unsaved(each["time"], crash, delay_s)]  # fmt: skip
            if crash < time and max(saved_ends, default=0) - MARGIN_S < time:
                return f"renewed just before {who} crashed"
        return None

    def is_unconfirmed(self, write):
        """A missing header excuses nothing, or a node that never sends it would pass."""
        return write.get("confirmed") in range(self.history[0]["nodes"])

    def refusal_limit(self, known):
        """Returns why a DELETE may get 404 for a registered peer, or None. A node does not ask
        members that it considers dead. The isolated node itself must return 503, because no fault
        outlasts its grace period."""
        index = bisect.bisect(self.fault_times, known.refusal["time"]) - 1
        if index < 0 or self.faults[index]["name"] not in (*PARTITIONS, "isolate-kill"):
            return None
        if known.write is None or known.refusal["began"] > self.healed[index]["time"]:
            return None
        isolated, write = self.faults[index]["node"], known.write
        is_unshared = write.get("confirmed") == 1 and self.node_of(write) == isolated
        if is_unshared and self.node_of(known.refusal) != isolated:
            return "only an unreachable node had the peer"
        return None

    def inconsistency_limit(self, event, known):
        """Returns the limit that explains a stale read or a false 404 without a fault, or None."""
        if self.is_unconfirmed(known.write) and event["began"] - known.written < CATCH_UP_S:
            return "a node had not confirmed the write"
        if event["kind"] == "read":
            return None
        return self.exception("live peer missing", event["peer"], known, event["began"])

    def exception(self, kind, peer, known, time):
        """Returns the limit that explains an anomaly in the nodes' lists, or None."""
        if self.is_consul:
            return None
        if kind == "delete got 404, peer listed":
            return self.refusal_limit(known)
        if kind != "live peer missing":
            return None
        if limit := self.partition_limit(peer, known, time):
            return limit
        return self.crash_limit(peer, time)

    # --- Requests and watches ---

    def check_request(self, event):
        peer, kind = event["peer"], event["kind"]
        known = self.expected(peer, event["began"] - 1e-7)
        if known is None or not (known.state == "deleted" or known.is_live(event["time"])):
            return
        situation = "calm" if self.is_calm(event["began"], event["time"]) else "fault"
        is_fresh = event["began"] - known.written < FRESH_S
        if kind == "read":
            name = f"own write not read ({situation})"
            is_wrong = event["version"] != (known.version if known.state == "live" else None)
        elif kind == "register":
            if event["outcome"] == "ok" and not is_fresh:
                self.check_watchers_saw(event)
            return
        elif event["outcome"] in ("ok", "not found") and known.state == "live":
            name = f"404 {'right after a write' if is_fresh else 'for a live peer'} ({situation})"
            is_wrong = event["outcome"] == "not found"
        else:
            return
        self.checked[name] += 1
        if is_wrong:
            limit = self.inconsistency_limit(event, known) if situation == "calm" else None
            self.report(name, peer, event["time"], exception=limit)

    def check_confirmation(self, write):
        """Counts the writes that could excuse an inconsistency, to show how strict the run was."""
        if write.get("confirmed") is not None and self.is_calm(write["began"], write["time"]):
            self.checked["write not confirmed by all (calm)"] += 1
            if self.is_unconfirmed(write):
                self.report("write not confirmed by all (calm)", write["peer"], write["time"])

    def check_watchers_saw(self, write):
        peer, version, later = write["peer"], write["version"], write["time"] + 1
        known = self.expected(peer, later)
        if known is None or (known.state, known.version) != ("live", version):
            return
        if not self.is_calm(write["began"], later) or later >= self.history[-1]["time"]:
            return
        seen_at = {change["node"] for change in self.changes[peer] if change["version"] == version}
        self.checked["watch missed a change"] += self.history[0]["nodes"]
        if len(seen_at) < self.history[0]["nodes"]:
            self.report("watch missed a change", peer, write["time"], version)

    def is_delayed_delete(self, change):
        """Consul gives no reason for a removal, and a watcher may receive a deregistration after
        the client has registered the peer again."""
        seen = [each["version"] for each in self.changes[change["peer"]]
                if each["node"] == change["node"] and each["time"] < change["time"]]  # fmt: skip
        return bool(seen) and any(
            each["kind"] == "delete" and each["began"] < change["time"]
            and each["version"] >= (seen[-1] or 0) for each in self.requests[change["peer"]]
        )  # fmt: skip

    def check_removal(self, change):
        peer, time = change["peer"], change["time"]
        known = self.expected(peer, time)
        if known is None or not known.is_live(time) or time - known.written < FRESH_S:
            return
        if self.is_consul and self.is_delayed_delete(change):
            return
        if change["reason"] == "expired":
            is_calm = self.is_calm(time - known.ttl_s, time)
            kind = "expiry early" if is_calm else "live lease destroyed"
            # A permitted expiry on one side must not hide a later one on the other side.
            exception = (self.partition_limit(peer, known, time, change["node"])
                         or self.crash_limit(peer, time))  # fmt: skip
            exception = None if self.is_consul else exception
            self.report(kind, peer, time, (known.version, exception), exception)
        elif change["reason"] != "left":
            self.report("live peer hidden from a watcher", peer, time, known.version)

    # --- The nodes' lists ---

    def check_audits(self):
        """Compares the nodes between the checkpoints, too: while one of them is down, and while
        clients write."""
        since = {}
        for audit in self.events("audit"):
            time, differences = audit["time"], {}
            lists = [each for each in enumerate(audit["lists"]) if each[1] is not None]
            if self.fault_end(time, ignored=CONNECTED) < time:
                self.checked["nodes differ"] += 1
                for (a, left), (b, right) in itertools.combinations(lists, 2):
                    for peer, _ in left.items() ^ right.items():
                        difference = (peer, a, b, left.get(peer), right.get(peer))
                        differences[difference] = since.get(difference, time)
            since = differences
            for (peer, *_), began in since.items():
                if time - began >= DIFFERENCE_MAX_S:
                    self.report("nodes differ", peer, time, began)

    def check_checkpoint(self, point):
        time, samples = point["time"], point["samples"]
        for node in point["exited"]:
            self.report("node exited", node, time)
        if any(None in sample["lists"] for sample in samples):
            self.report("cluster did not recover", None, time)
            return
        if not point["digests_match"]:
            self.report("nodes differ", None, time)
        for peer in list(self.requests):
            first, second = ([peers.get(peer) for peers in each["lists"]] for each in samples)
            watched = [[peers.get(peer) for peers in each["watched"]] for each in samples]
            if first == second and len(set(first)) > 1:
                self.report("nodes differ", peer, time)
            if first == second and watched[0] == watched[1] != first:
                self.report("watch differs from list", peer, time)
            steady = [one for one, other in zip(first, second) if one == other]
            self.check_listing(peer, steady, samples[0]["began"], time)
        for peer, field in self.reports:
            self.check_report(peer, field, samples, time)

    def check_report(self, peer, field, samples, time):
        first, second = ([peers.get(peer, {}).get(field) for peers in each["reports"]]
                         for each in samples)  # fmt: skip
        shown = {one for one, other in zip(first, second) if one == other} - {None}
        if not shown or self.expected(peer, time) is None:
            return
        value = self.expected_report(peer, field, samples[0]["began"] - MARGIN_S, time)
        if value is not None:
            self.checked["report lost"] += 1
            if shown != {value}:
                self.report("report lost", peer, time, (field, value))

    def check_listing(self, peer, versions, began, time):
        """Compares what nodes have shown from `began` to `time` with what the client was told."""
        before, known = self.expected(peer, began - MARGIN_S), self.expected(peer, time)
        if not before or not known:
            return
        if (before.state, before.version) != (known.state, known.version):
            return
        listed = [version for version in versions if version is not None]
        self.checked["update lost"] += known.is_live(time)
        self.checked["deleted peer listed"] += known.state == "deleted"
        for kind, is_wrong in (
            ("deleted peer listed", known.state == "deleted" and listed),
            ("delete got 404, peer listed", known.state == "refused" and listed),
            ("live peer missing", known.is_live(time) and None in versions),
            ("update lost", known.is_live(time) and set(listed) - {known.version}),
        ):
            if is_wrong:
                exception = self.exception(kind, peer, known, time)
                self.report(kind, peer, time, known.version, exception)
        if known.state == "live" and listed and began > self.latest_expiry(before, known, began):
            self.report("expiry late", peer, time, once=0)

    def latest_expiry(self, before, known, time):
        restarted = max(known.contacted, self.fault_end(time)) + EXPIRY_DELAY_MAX_S
        if self.is_consul:  # it waits for twice the TTL, and each new leader starts again
            return restarted + 2 * before.ttl_s
        # A fault may restart the TTL, for example by orphaning the peer, but only once.
        due = known.contacted + before.ttl_s
        if self.is_orphaned_twice(due, time):
            due += before.ttl_s
        return min(restarted, due + FAULT_DELAY_MAX_S) + before.ttl_s

    def is_orphaned_twice(self, due, time):
        """A lease that is due while its node is down lasts as long as its orphan would. If the node
        is then wiped, the others cannot know that lease's age, and begin a grace period."""
        crashes = [*self.periods("kill"), *self.periods("isolate-kill")]
        wipes = [*self.periods("kill-wipe"), *self.periods("replace")]
        return (any(began < due < ended for began, ended in crashes)
                and any(due < began < time for began, _ in wipes))  # fmt: skip

    def run(self):
        for event in itertools.chain(*self.requests.values()):
            self.check_request(event)
            self.check_confirmation(event)
        for change in self.events("watch"):
            if change["version"] is None and change["peer"] in self.requests:
                self.check_removal(change)
        for healed in self.healed:
            if not healed["is_whole"]:
                self.report("cluster did not recover", None, healed["time"])
        self.check_audits()
        for point in self.events("checkpoint"):
            self.check_checkpoint(point)
        return self

    # --- The result ---

    def violations(self):
        kinds = (*LASTING, *INCONSISTENCIES)
        return [each for each in self.anomalies if each.kind in kinds and each.exception is None]

    def summary(self):
        """Returns a table of all anomalies, with the faults during which they were noticed."""
        requests = self.events("register", "heartbeat", "delete", "report")
        failed = collections.Counter(
            "calm" if self.is_calm(each["began"], each["time"]) else self.fault_name(each["time"])
            for each in requests if each["outcome"] in ("failed", "unknown"))  # fmt: skip
        lines = [f"{len(requests)} writes and heartbeats, of which {failed.total()} failed or "
                 f"timed out: {format_counts(failed)}".rstrip(": ")]  # fmt: skip
        transient = ({each.kind for each in self.anomalies} | set(self.checked)) - set(LASTING)
        for kind in [*LASTING, *sorted(transient)]:
            causes = collections.Counter(f"[{each.exception}]" if each.exception else each.fault
                                         for each in self.anomalies if each.kind == kind)
            total = f" of {self.checked[kind]}" if self.checked[kind] else ""
            count = f"{sum(causes.values())}{total}"
            lines.append(f"{kind:34} {count:14} {format_counts(causes)}".rstrip())
        return "\n".join(lines)
