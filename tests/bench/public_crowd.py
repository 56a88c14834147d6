# SPDX-License-Identifier: Apache-2.0
"""Runs the generator of open pages (pages/) against a site, and collects its events."""

from __future__ import annotations

import collections
import json
import math
import subprocess
import threading
import time
from typing import Any, Callable

from harness import BUILD
from measure import Missing, progress
from public_clients import guide_options
from public_hosts import PAGE_NETWORK, Host, Site

PROGRAM = BUILD / "bench-pages"
SLOTS_PER_PROCESS = 5000  # a page may have three sockets, and a process only 20,000 files
VISIT_S = 600
FILL_PER_S = 400  # more would queue up on two cores, and the queues would count as memory
FILL_GRACE_S = 20
TICK_S = 0.25
PROGRESS_S = 5
AUDIT_PER_S = 3000
AUDIT_GRACE_S = 15
FINISH_S = 40  # longer than a call's timeout
PEERJS_HEARTBEAT_S = 5
# As in clients/web/src/transport/crowd.js.
KEEPALIVE_MIN_S, KEEPALIVE_S_PER_PAGE = 2, 0.008

Event = dict[str, Any]


class Generator:
    """One process."""

    def __init__(self, process: subprocess.Popen[bytes], slots: int, events: list[Event]) -> None:
        self.process, self.slots, self.events = process, slots, events
        self.state: Event = {}
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        assert self.process.stdout
        with self.process.stdout as lines:
            for line in lines:
                if not line.endswith(b"\n"):  # the process was killed
                    return
                event = json.loads(line)
                if event["event"] == "state":
                    self.state = event
                self.events.append(event)

    def tell(self, line: str) -> None:
        assert self.process.stdin
        self.process.stdin.write(f"{line}\n".encode())
        self.process.stdin.flush()


class Crowd:
    """Can grow to `most` pages. `on_tick` is called regularly during every wait. The pages use
    Aurora's client, unless `is_peerjs` is set or the server is PeerServer."""

    def __init__(self, site: Site, most: int, is_peerjs: bool = False) -> None:
        if not PROGRAM.exists():
            raise Missing(PROGRAM, command="make bench-programs")
        self.site, self.most = site, most
        self.is_peerjs = is_peerjs or site.is_peerserver
        self.size = 0
        self.generators: list[Generator] = []
        self.events: list[Event] = []
        self.on_tick: Callable[[], None] = lambda: None

    def launch(self, slots: int) -> Generator:
        site = self.site
        process = site.launch(
            "pages", PROGRAM, "--server", "peerjs" if self.is_peerjs else "aurora", "--tls",
            "--endpoints", ",".join(f"{host.address}:443" for host in site.hosts),
            "--max-keepalive-ms", guide_options()["maxKeepaliveMs"], "--slots", slots,
            "--first-slot", self.size, "--total-slots", self.most, "--seed", self.size + 1,
            "--source", PAGE_NETWORK.replace("0/15", "1"), "--shared", site.folder / "shared",
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        )  # fmt: skip
        self.size += slots
        self.generators.append(Generator(process, slots, self.events))
        return self.generators[-1]

    def grow(self, pages: int) -> bool:
        """Adds pages that call nobody, and returns whether all pages are registered."""
        count = math.ceil(pages / SLOTS_PER_PROCESS)
        for index in range(count):
            generator = self.launch((pages + index) // count)
            generator.tell(f"greet 0\nrates {FILL_PER_S / count} 0 0")
        return self.wait(f"opening {self.size:,} pages", pages / FILL_PER_S + FILL_GRACE_S,
                         lambda: self.registered() == self.size)  # fmt: skip

    def fill(self) -> None:
        began_s = time.monotonic()
        if not self.grow(self.most):
            raise RuntimeError(f"only {self.registered():,} of {self.most:,} pages have "
                               f"registered: {self.troubles(began_s)}")  # fmt: skip

    def set_rates(self, has_visits: bool = False, calls_per_s: float = 0) -> None:
        """With visits, pages leave, and each is replaced by one that calls five others."""
        for each in self.generators:
            replaced_per_s = each.slots / VISIT_S if has_visits else 0
            each.tell(f"rates 0 {replaced_per_s} {calls_per_s * each.slots / self.size}")

    def keepalive_s(self) -> float:
        """Returns the interval between an idle page's heartbeats."""
        if self.is_peerjs:
            return PEERJS_HEARTBEAT_S
        wanted_s = KEEPALIVE_S_PER_PAGE * self.size / len(self.site.living())
        return float(min(guide_options()["maxKeepaliveMs"] / 1000, max(KEEPALIVE_MIN_S, wanted_s)))

    def total(self, name: str) -> int:
        return sum(each.state.get(name, 0) for each in self.generators)

    def at(self, host: Host) -> int:
        index = self.site.hosts.index(host)
        return sum(each.state["up"][index] for each in self.generators if each.state)

    def registered(self) -> int:
        return sum(map(self.at, self.site.living()))

    def down(self) -> int:
        """Includes the pages that have not yet noticed their host's death."""
        return self.total("down") + sum(self.at(h) for h in self.site.hosts if not h.is_alive)

    def since(self, began_s: float, kind: str) -> list[Event]:
        return [one for one in self.events if one["event"] == kind and one["t"] >= began_s]

    def late_s(self, began_s: float) -> float:
        return float(max((one["late"] for one in self.since(began_s, "state")), default=0))

    def calls(self, began_s: float) -> tuple[int, int]:
        """Returns the failed calls and all calls, except those whose pages have left."""
        outcomes = [one["outcome"] for one in self.since(began_s, "call")
                    if one["began"] >= began_s and one["outcome"] != "left"]  # fmt: skip
        return len(outcomes) - outcomes.count("ok"), len(outcomes)

    def troubles(self, began_s: float) -> dict[str, int]:
        """Counts everything unusual, by its cause."""
        causes = [f"drop {one['cause']}" for one in self.since(began_s, "drop")]
        causes += [f"{one['what']} {one['status']}" for one in self.since(began_s, "problem")]
        causes += [f"call {one['outcome']}" for one in self.since(began_s, "call")
                   if one["outcome"] not in ("ok", "left")]  # fmt: skip
        causes += ["fallback to HTTP"] * len(self.since(began_s, "fallback"))
        return dict(collections.Counter(causes))

    def steps(self, began_s: float, page: int) -> str:
        """Describes what the page has waited for. Times count from `began_s`."""
        names = {index: f" at {host.name}" for index, host in enumerate(self.site.hosts)}
        return "; ".join(
            f"{one['t'] - began_s:.1f} s{names.get(one['endpoint'], '')}: {one['what']}"
            for one in self.since(began_s, "step") if one["page"] == page)  # fmt: skip

    def wait(self, title: str, most_s: float, is_done: Callable[[], bool] = lambda: False) -> bool:
        """Shows progress until the condition holds or the time is over. Returns the condition."""
        began_s = shown_s = time.monotonic()
        while (left_s := began_s + most_s - time.monotonic()) > 0:
            time.sleep(min(TICK_S, left_s))
            if any(each.process.poll() is not None for each in self.generators):
                log = (self.site.folder / "pages.log").read_text()
                raise RuntimeError(f"the generator has exited: {log[-300:]}")
            self.on_tick()
            if is_done():
                return True
            if time.monotonic() >= shown_s + PROGRESS_S:
                shown_s = time.monotonic()
                spread = " + ".join(f"{self.at(host):,}" for host in self.site.living())
                progress(f"{title}, {shown_s - began_s:.0f} s: {spread} pages, {self.down():,} "
                         f"down, {self.total('arriving'):,} arriving")  # fmt: skip
        return False

    def finish_calls(self) -> None:
        self.wait("last calls", FINISH_S, lambda: self.total("calls") + self.total("arriving") == 0)

    def unreachable(self) -> int:
        """Sends every page a message from another one. Returns how many have not received it,
        except for newcomers that register only after the audit has begun."""
        self.set_rates()
        began_s, sending_s = time.monotonic(), math.ceil(self.size / AUDIT_PER_S)
        for each in self.generators:
            each.tell(f"audit {sending_s}")

        def missing() -> int:
            found = self.since(began_s, "reached") + self.since(began_s, "new")
            return max(0, self.size - len({one["page"] for one in found}))

        self.wait("audit", sending_s + AUDIT_GRACE_S, lambda: missing() == 0)
        return missing()
