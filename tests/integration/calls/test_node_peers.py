# SPDX-License-Identifier: Apache-2.0
"""Node.js, with the option RTCPeerConnection, as a peer of Chromium, Firefox and Python.

Each side plays one of the roles in node_peers/. A Node.js program must then exit by itself, with
status 0 and without warnings.
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any, Callable, Iterator

import pytest

import manual
import npm
from call_lab import FIREWALL, NODE_ADDRESS, Lab, in_release_check
from call_lab import shared_lab  # noqa: F401 (a fixture)
from coturn import Coturn
from harness import run, secret_file, wait_until
from releases import ROOT
from rtc_peers import TIMEOUT_S
from wide_network import Host

pytestmark = pytest.mark.extended("needs root, npm, coturn and browsers", minutes=1)

SOURCES = Path(__file__).resolve().parent / "node_peers"
WRTC = "@roamhq/wrtc"
WERIFT, NODE_DATACHANNEL = "werift", "node-datachannel/polyfill"
BROWSERS = ["chromium", "firefox"]
KINDS = [*BROWSERS, "python"]
TURN_SECRET = "north"
# The device reaches nothing but the node, and the relay's listening port.
RELAY_ONLY = f"""table ip firewall {{ chain input {{ type filter hook input priority 0;
    iifname eth0 ip saddr != {NODE_ADDRESS} drop; iifname eth0 udp sport != %d drop; }}; }}
"""
RESULTS = {
    "callee": {"close_reason": None, "further_channels": []},
    "caller": {"transfer": 6_000_000, "replies": list(range(12)), "large_reply": 100_000,
               "messages": ["one", "two", "three", 400, "last"]},
    "echo": 600,
    "burst": {"count": 600, "is_ordered": True},
    "hangup": {"code": "unavailable", "closes": ["closed", "closed"]},
    "visit": "hello",
}  # fmt: skip
# Pages get the served bundle for rooms, which lacks the adapter but must accept the option.
PAGE = """
const [role, site, name] = %r;
const roles = await import('/tests/integration/calls/node_peers/roles.mjs');
const library = { ...await import('/clients/web/aurora.js'),
                  ...await import(`${site}/clients/web/aurora_room.js`) };
const options = role === 'echo' ? { RTCPeerConnection } : {};
await new Promise((ready, fail) => {
  window.result = roles[role](library, { site, name, options, roomOptions: options, ready });
  window.result.catch(fail);
  if (['caller', 'burst', 'keyCaller'].includes(role)) ready();
});
"""


class Stage:
    """Starts roles. A player is a browser, "python", or the name of a package for Node.js."""

    def __init__(self, lab: Lab, cleanup: contextlib.ExitStack) -> None:
        self.lab, self.cleanup = lab, cleanup
        self.site, self.firewall = lab.node.url(""), FIREWALL
        self.name = f"peer-{next(lab.numbers)}"
        self.folder = npm.installed(SOURCES)

    def device(self, firewall: str) -> Host:
        host = self.lab.network.add(next(self.lab.addresses), f"device-{next(self.lab.numbers)}")
        with host.entered():
            run("ip", "address", "del", "127.0.0.2/8", "dev", "lo")  # aiortc would try it
            run("nft", "-f", "-", input=firewall)
        return host

    def start_program(self, firewall: str, *command: Any) -> tuple[subprocess.Popen[bytes], Path]:
        """Returns the process, and the file with its output and errors."""
        output = self.lab.folder / f"{next(self.lab.numbers)}.log"
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.lab.folder),
                     "PYTHONPATH": str(ROOT / "clients/python"),
                     "AURORA_NODE": self.site}  # fmt: skip
        with self.device(firewall).entered(), open(output, "wb") as file:
            process = subprocess.Popen(command, env=variables, stdout=file, stderr=file)
        self.cleanup.callback(lambda: print(f"--- {command}\n{output.read_text()}"))
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process, output

    def start(self, player: str, role: str) -> Callable[[], Any]:
        """Returns a function that waits for the role's result."""
        arguments = [role, self.site, self.name]
        if player in BROWSERS:
            page = self.lab.runtime(player)
            page.evaluate(PAGE % arguments)
            return lambda: page.evaluate("return window.result;")
        if player == "python":
            process, output = self.start_program(
                FIREWALL, sys.executable, "-B", SOURCES / "roles.py", *arguments)  # fmt: skip
        else:
            process, output = self.start_program(
                self.firewall, "node", self.folder / "main.mjs", ROOT / "clients/web", player,
                *arguments)  # fmt: skip
        if role in ("callee", "echo", "keyHolder"):
            wait_until(output.read_text, TIMEOUT_S, f"{player} is ready")

        def result() -> Any:
            assert process.wait(TIMEOUT_S) == 0
            lines = output.read_text().removeprefix("ready\n").splitlines()
            assert len(lines) == 1 or player == "python", lines
            return json.loads(lines[-1])

        return result

    def play(self, **players: str) -> None:
        """Starts the roles in this order, and checks their results."""
        results = {role: self.start(player, role) for role, player in players.items()}
        for role in reversed(results):
            assert results[role]() == RESULTS[role]


@pytest.fixture
def stage(shared_lab: Lab) -> Iterator[Stage]:  # noqa: F811
    with contextlib.ExitStack() as cleanup, shared_lab.without_delay():
        yield Stage(shared_lab, cleanup)


PAIRS = [(WRTC, kind) for kind in KINDS]
PAIRS += [in_release_check(WERIFT, browser) for browser in BROWSERS]


@pytest.mark.parametrize("package, other", PAIRS)
def test_program_calls(stage: Stage, package: str, other: str) -> None:
    callee = stage.start(other, "callee")
    stage.play(caller=package)
    seen = callee()
    if package != WRTC:  # the other side may take its close() for a lost peer
        seen["close_reason"] = None
    assert seen == RESULTS["callee"]


@pytest.mark.parametrize("package", [WRTC, in_release_check(WERIFT)])
def test_global_class_works_too(stage: Stage, package: str) -> None:
    stage.start("chromium", "callee")
    stage.play(caller=f"global:{package}")


@pytest.mark.parametrize("package, other", PAIRS)
def test_program_answers(stage: Stage, package: str, other: str) -> None:
    stage.play(callee=package, caller=other)


@pytest.mark.parametrize("package, other", [*PAIRS, in_release_check(WRTC, WRTC)])
def test_burst_crosses_a_room_with_a_password(stage: Stage, package: str, other: str) -> None:
    stage.play(echo=other, burst=package)


@pytest.mark.parametrize("package", [WRTC, in_release_check(WERIFT)])
def test_closing_the_connection_closes_its_channels(stage: Stage, package: str) -> None:
    stage.play(hangup=package)


@pytest.mark.parametrize("urls, expected", [
    ([], None), (["turn:127.0.0.1:3478"], None), (["stun:127.0.0.1:3478"], ["127.0.0.1", 3478])])
@pytest.mark.parametrize("package", [WERIFT, "werift-0.24"])  # which has no option for this
def test_werift_uses_only_listed_stun_servers(package: str, urls: list[str], expected: Any) -> None:
    program = npm.installed(SOURCES) / "stun_server.mjs"
    assert json.loads(run("node", program, ROOT / "clients/web", package, *urls)) == [expected] * 2


@pytest.mark.release_check("tests/web/call/verification.test.mjs has the rule")
@pytest.mark.parametrize("holder, caller", [
    ("chromium", WRTC), (WRTC, "chromium"), ("chromium", WERIFT), ("chromium", f"global:{WERIFT}"),
    (WERIFT, "chromium")])  # fmt: skip
def test_only_werift_cannot_verify(stage: Stage, holder: str, caller: str) -> None:
    stage.start(holder, "keyHolder")
    assert stage.start(caller, "keyCaller")() == {
        "code": "unverified" if WERIFT in caller else None,
        "holder": WERIFT not in caller, "caller": holder != WERIFT}  # fmt: skip


@pytest.mark.release_check("a further package")
@pytest.mark.parametrize("test, others", [
    *((test, [browser]) for browser in BROWSERS for test in (
        test_program_calls, test_program_answers, test_burst_crosses_a_room_with_a_password)),
    (test_global_class_works_too, []), (test_closing_the_connection_closes_its_channels, []),
], ids=lambda value: getattr(value, "__name__", None) or "".join(value))  # fmt: skip
def test_node_datachannel(stage: Stage, test: Callable[..., None], others: list[str]) -> None:
    """This is a test of its own, so that tests/retried.txt lists no other package."""
    test(stage, NODE_DATACHANNEL, *others)


@pytest.mark.release_check("repeats what the other tests check once")
@pytest.mark.parametrize("role", ["hangup", "visit"])
def test_program_exits_every_time(stage: Stage, role: str) -> None:
    for number in range(15):
        stage.name += str(number)
        stage.play(**{role: WRTC})


def test_manual_example_answers_a_page_and_exits(stage: Stage) -> None:
    program = stage.folder / f"example-{os.getpid()}.mjs"
    program.write_text(manual.example("nodejs-peer").replace(
        "'aurora-p2p'", f"'{ROOT}/clients/web/aurora.js'"))  # fmt: skip
    stage.cleanup.callback(program.unlink)
    process, output = stage.start_program(FIREWALL, "node", program)
    assert stage.lab.runtime("chromium").evaluate(f"""
        const {{ DiscoveryClient }} = await import('/clients/web/aurora.js');
        const client = new DiscoveryClient({{ endpoints: '{stage.site}', address: 'browser' }});
        while (!await client.get('/v1/peers/shouter').catch(() => null));
        const {{ data }} = await (await client.connect('shouter')).request('hello');
        await client.close();
        return data;""") == "HELLO"
    process.terminate()
    assert (process.wait(TIMEOUT_S), output.read_text()) == (0, "")


def test_pool_follows_its_workers_and_lets_the_program_exit(stage: Stage) -> None:
    process, output = stage.start_program(
        FIREWALL, "node", stage.folder / "pool.mjs", ROOT / "clients/web", stage.site,
        stage.name)  # fmt: skip
    assert (process.wait(TIMEOUT_S), output.read_text()) == (0, "done\n")


@pytest.fixture(scope="module")
def relay(shared_lab: Lab) -> Iterator[tuple[str, int]]:  # noqa: F811
    """The URL of a node that hands out a relay, and the relay's port."""
    secret = secret_file(shared_lab.folder / "turn-secret", TURN_SECRET)
    with shared_lab.server.entered():
        server = Coturn(shared_lab.folder, TURN_SECRET, NODE_ADDRESS)
    with contextlib.closing(server):
        with shared_lab.server.entered():
            node = shared_lab.cluster.add("relay", ["--turn-secret-file", str(secret)])
            node.wait_converged(TIMEOUT_S)
            node.register("turn-1", archetypes=["turn"], address=NODE_ADDRESS, port=server.port,
                          ttl_seconds=3600)  # fmt: skip
        yield node.url(""), server.port


@pytest.mark.parametrize("callee, caller", [
    ("chromium", WRTC), (WRTC, "firefox"), ("python", WRTC),
    in_release_check(WRTC, "chromium"), in_release_check("firefox", WRTC),
    in_release_check(WRTC, "python"),
])  # fmt: skip
def test_program_uses_a_relay(
    stage: Stage, relay: tuple[str, int], callee: str, caller: str
) -> None:
    stage.site, stage.firewall = relay[0], RELAY_ONLY % relay[1]
    stage.play(callee=callee, caller=caller)
