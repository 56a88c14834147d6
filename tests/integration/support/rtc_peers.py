# SPDX-License-Identifier: Apache-2.0
"""Real WebRTC peers in Chromium, Firefox and Python (aiortc), with one interface.

    with host.entered():
        firefox = Runtime("firefox", folder)
    anna = firefox.peer("anna", [node.url("")])
    anna.connect("ben").ping()

A runtime is a browser with one page, or a Python process, and holds any number of peers. It stays
in the network namespace of the thread that creates it, which should have no route to the outside:
browsers contact their vendors, and WebRTC tries every address. Clients are loaded from their
sources, so they need no build. drivers/rtc_driver.mjs and rtc_driver.py implement the commands.
"""

from __future__ import annotations

import contextlib
import functools
import http.server
import itertools
import json
import os
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any, Callable, Iterator, Sequence

import pytest

from harness import TimedOut, run, wait_until
from pages import headless_chromium
from releases import ROOT, TODAY, Release

TIMEOUT_S = 120  # only ends tests that hang, so it allows for a saturated machine
DRIVERS = "tests/integration/support/drivers"
PAGE = f'<!doctype html><script type="module" src="/{DRIVERS}/rtc_driver.mjs"></script>'
CANDIDATE_FIELDS = ("port", "candidateType", "priority")
CHROMIUM_FLAGS = [
    "--headless", "--no-sandbox", "--no-first-run", "--no-proxy-server", "--disable-gpu",
    "--disable-dev-shm-usage", "--disable-background-networking", "--disable-component-update",
    "--remote-debugging-port=0",  # without it, a headless browser may exit after loading its page
]  # fmt: skip
# These save CPU time and keep dialogues away from the page. WebRTC keeps its defaults.
FIREFOX_SETTINGS = {
    "browser.aboutwelcome.enabled": False,
    "browser.newtabpage.enabled": False,
    "browser.preonboarding.enabled": False,
    "datareporting.policy.dataSubmissionEnabled": False,
    "dom.ipc.processPrelaunch.enabled": False,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.proxy.type": 0,
    "termsofuse.bypassNotification": True,
}
# A synthetic camera and microphone, which pages may use without asking. The video is small and
# slow, because that of the default camera would keep a core busy.
WIDTH, HEIGHT, FRAMES_PER_S = 160, 120, 4
CHROMIUM_CAMERA = ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream"]
FIREFOX_CAMERA = {
    "media.navigator.permission.disabled": True,
    "media.navigator.streams.fake": True,
    "media.navigator.video.default_fps": FRAMES_PER_S,
    "media.navigator.video.default_height": HEIGHT,
    "media.navigator.video.default_width": WIDTH,
}


class PeerError(Exception):
    """A command has thrown an error. `code` is that of an AuroraError."""

    def __init__(self, message: str, code: str | None = None) -> None:
        super().__init__(f"{message} (code: {code})")
        self.code = code


class CommandServer(socketserver.ThreadingTCPServer):
    """Serves a driver its numbered commands, and the repository's files. Both GET /commands/N and
    POST /results/N can be repeated, since browsers abort all requests when the network changes."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, client_root: Path, is_ipv6: bool) -> None:
        self.address_family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
        super().__init__(("::1" if is_ipv6 else "127.0.0.1", 0), CommandHandler)
        self.client_root = client_root
        self.commands: list[dict[str, Any]] = []
        self.pages = {"/": PAGE}
        self.folders = {"/clients/": client_root}  # by path prefix; the default is the repository
        self.results: dict[int, dict[str, Any]] = {}
        self.changed = threading.Condition()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class CommandHandler(http.server.SimpleHTTPRequestHandler):
    server: CommandServer
    extensions_map = {".js": "text/javascript", ".mjs": "text/javascript"}

    def log_message(self, *_: Any) -> None:
        pass

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            super().handle()

    def reply(self, text: str, content_type: str = "application/json") -> None:
        self.send_response(200)
        self.send_header("Content-Type", content_type)
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self) -> None:
        server = self.server
        if self.path in server.pages:
            is_script = self.path.partition("?")[0].endswith(".js")
            self.reply(server.pages[self.path], "text/javascript" if is_script else "text/html")
        elif self.path.startswith("/commands/"):
            number = int(Path(self.path).name)
            with server.changed:
                exists = server.changed.wait_for(lambda: number < len(server.commands), 5)
            self.reply(json.dumps(server.commands[number] if exists else None))
        else:
            self.directory = str(server.folders.get(f"/{self.path.split('/')[1]}/", ROOT))
            super().do_GET()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.results[int(Path(self.path).name)] = json.loads(body)
        self.reply("null")


def client_root(release: Release, folder: Path) -> Path:
    """Returns a folder that contains the release's clients/."""
    if release == TODAY:
        return ROOT
    if not (ROOT / ".git").exists():
        pytest.skip("released clients come from the git history, and this tree has none")
    run("git", "archive", "-o", folder / "clients.tar", release.commit, "clients", cwd=ROOT)
    shutil.unpack_archive(folder / "clients.tar", folder)
    return folder


def chromium_camera(folder: Path) -> list[str]:
    """Returns the flags for a camera that alternates between two shades. Chromium takes the size
    only from a video file."""
    video = folder / "camera.y4m"
    header = f"YUV4MPEG2 W{WIDTH} H{HEIGHT} F{FRAMES_PER_S}:1 Ip A1:1 C420jpeg\n".encode()
    frames = [b"FRAME\n" + bytes([shade]) * (WIDTH * HEIGHT * 3 // 2) for shade in (100, 150)]
    video.write_bytes(b"".join([header, *frames]))
    return [*CHROMIUM_CAMERA, f"--use-file-for-fake-video-capture={video}"]


def command_line(kind: str, folder: Path, has_camera: bool = False,
                 settings: dict[str, Any] | None = None,
                 is_full: bool = False) -> list[str]:  # fmt: skip
    if kind == "python":
        return [sys.executable, "-B", str(ROOT / DRIVERS / "rtc_driver.py")]
    if kind == "chromium":
        camera = chromium_camera(folder) if has_camera else []
        program = "chromium" if is_full else headless_chromium()
        return [program, *CHROMIUM_FLAGS, *camera, f"--user-data-dir={folder}"]
    assert kind == "firefox", kind
    firefox = shutil.which("firefox-esr") or shutil.which("firefox")
    assert firefox, "firefox is missing: make packages"
    settings = FIREFOX_SETTINGS | (FIREFOX_CAMERA if has_camera else {}) | (settings or {})
    with open(folder / "user.js", "a", encoding="utf-8") as file:
        for name, value in settings.items():
            print(f'user_pref("{name}", {json.dumps(value)});', file=file)
    return [firefox, "--headless", "--no-remote", "--profile", str(folder)]


class Runtime:
    """`kind` is chromium, firefox or python, and `folder` becomes its home and profile. `prefix`
    goes before its command line, and `flags` after it. `settings` are Firefox's preferences. The
    first command waits for the start. `is_full` selects Chromium instead of its headless shell,
    which hides its addresses even from a page with a camera."""

    def __init__(self, kind: str, folder: Path, release: Release = TODAY,
                 prefix: Sequence[str] = (), flags: Sequence[str] = (),
                 is_ipv6: bool = False, has_camera: bool = False,
                 settings: dict[str, Any] | None = None,
                 is_full: bool = False) -> None:  # fmt: skip
        folder.mkdir(parents=True, exist_ok=True)
        self.kind, self.log_path = kind, folder / "output.log"
        self.server = CommandServer(client_root(release, folder), is_ipv6)
        url = f"http://{'[::1]' if is_ipv6 else '127.0.0.1'}:{self.server.server_address[1]}/"
        variables = {"PATH": os.environ["PATH"], "HOME": str(folder),
                     "PYTHONPATH": str(self.server.client_root / "clients/python")}  # fmt: skip
        # The runtime has its own session, so tests/run could not kill it after an interruption.
        command = [*prefix, "setpriv", "--pdeathsig", "KILL"]
        command += command_line(kind, folder, has_camera, settings, is_full)
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([*command, *flags, url], env=variables, stdout=log,
                                            stderr=log, start_new_session=True)  # fmt: skip

    def start(self, name: str, *arguments: Any) -> Callable[[], Any]:
        """Starts one of the driver's commands. Returns a function that waits for its result."""
        with self.server.changed:
            self.server.commands.append({"name": name, "args": arguments})
            self.server.changed.notify_all()
            return functools.partial(self._result, len(self.server.commands) - 1)

    def _result(self, number: int) -> Any:
        def arrived() -> dict[str, Any] | None:
            assert self.process.poll() is None, f"{self.kind} has exited:\n{self.log()}"
            return self.server.results.get(number)

        result, _ = wait_until(arrived, TIMEOUT_S, f"{self.kind}: {self.server.commands[number]}")
        if "error" in result:
            raise PeerError(f"{self.kind}: {result['error']}", result.get("code"))
        return result["value"]

    def call(self, name: str, *arguments: Any) -> Any:
        return self.start(name, *arguments)()

    def evaluate(self, body: str) -> Any:
        """Runs the body of an async function in a browser's page. It can use the driver's `peers`,
        and import any of the repository's modules, by a path like '/tests/web/...'."""
        return self.call("evaluate", body)

    def peer(self, peer_id: str | None, endpoints: Sequence[str], api_key: str | None = None,
             has_admit: bool = False) -> Peer:  # fmt: skip
        """Returns a peer that is registered, and accepts calls. Without an ID, it gets a new
        identity. With `has_admit`, each caller waits for Peer.decide()."""
        own_id = self.call("create", peer_id, list(endpoints), api_key, has_admit)
        self.call("send_message", own_id, own_id, "ready")  # waits until its WebSocket is open
        return Peer(self, own_id)

    def member(self, key: str, endpoints: Sequence[str], room: str,
               api_key: str | None = None) -> Member:  # fmt: skip
        """Returns a client that has joined the room. `key` names it only in the driver."""
        return Member(self, key, self.call("create_member", key, list(endpoints), api_key, room))

    def log(self) -> str:
        return self.log_path.read_text(errors="replace")

    @contextlib.contextmanager
    def slow_signalling_thread(self) -> Iterator[None]:
        """Lets the other threads of Chromium's page preempt WebRTC's signalling thread whenever it
        wakes them, as they sometimes do on a busy machine. The page must have made a call."""
        names = {}
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # the process has exited
                if os.getsid(int(path.name)) == self.process.pid:
                    names |= {int(task.name): (task / "comm").read_text()
                              for task in (path / "task").iterdir()}  # fmt: skip
        slow = [thread for thread, name in names.items() if name.startswith("WebRTC_Signal")]
        if not slow:
            pytest.skip("this Chromium has no thread with that name")

        def schedule(cpus: set[int], policy: int) -> None:
            for thread in names:
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(thread, cpus)
                    if thread in slow:
                        os.sched_setscheduler(thread, policy, os.sched_param(0))

        schedule({min(os.sched_getaffinity(0))}, os.SCHED_IDLE)
        try:
            yield
        finally:
            schedule(os.sched_getaffinity(0), os.SCHED_OTHER)

    def freeze(self) -> None:
        os.killpg(self.process.pid, signal.SIGSTOP)

    def thaw(self) -> None:
        os.killpg(self.process.pid, signal.SIGCONT)

    def close(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.server.shutdown()
        self.server.server_close()


class Peer:
    """A client. On each of its channels, it replies to "ping X" with "pong X"."""

    def __init__(self, runtime: Runtime, peer_id: str) -> None:
        self.runtime, self.id = runtime, peer_id

    def call(self, name: str, *arguments: Any) -> Any:
        return self.runtime.call(name, self.id, *arguments)

    def start_connect(self, peer_id: str, timeout_s: float = TIMEOUT_S - 20,
                      **options: Any) -> Callable[[], Channel]:  # fmt: skip
        """Returns a function that waits for the channel. `options` go to connect() as they are."""
        index = self.runtime.start("connect", self.id, peer_id, timeout_s, options)
        return lambda: Channel(self, index())

    def connect(self, peer_id: str, **options: Any) -> Channel:
        return self.start_connect(peer_id, **options)()

    def accept(self) -> Channel:
        """Waits for the channel of the next `connection` event."""
        return Channel(self, self.call("accept"))

    def applicant(self, peer_id: str) -> dict[str, Any]:
        """Waits until `admit` is called for that peer. Returns the first such call's `index`,
        `is_verified` and `metadata`."""

        def found() -> list[dict[str, Any]]:
            return [{**each, "index": index} for index, each in enumerate(self.call("applicants"))
                    if each["peer_id"] == peer_id]  # fmt: skip

        return wait_until(found, TIMEOUT_S, f"{self.id}: admit is called for {peer_id}")[0][0]

    def decide(self, peer_id: str, admits: bool) -> None:
        self.call("decide", self.applicant(peer_id)["index"], admits)

    def close(self) -> None:
        self.call("close")


class Member(Peer):
    """A client in a room. It has a channel for each `join` event."""

    def __init__(self, runtime: Runtime, key: str, member_id: str) -> None:
        super().__init__(runtime, key)
        self.member_id = member_id

    def open_channels(self) -> list[tuple[str, Channel]]:
        """Returns the other members' IDs, and the channels to them."""
        return [(seen["peer_id"], Channel(self, index))
                for index, seen in enumerate(self.call("channels"))
                if not seen["is_closed"]]  # fmt: skip


class Channel:
    """One end of a data channel."""

    _ping_numbers = itertools.count()

    def __init__(self, peer: Peer, index: int) -> None:
        self.peer, self.index = peer, index

    def call(self, name: str, *arguments: Any) -> Any:
        return self.peer.call(name, self.index, *arguments)

    def state(self) -> dict[str, Any]:
        """Returns what the application has seen: `peer_id`, `label`, the received `texts`, the
        number of binary `bytes`, `is_closed`, and `close_reason` (None, or `code` and `error`).
        Browsers add the kinds of the received `tracks`, and the `connection`'s state."""
        return self.peer.call("channels")[self.index]

    def wait_for(self, condition: Callable[[dict[str, Any]], Any], what: str) -> dict[str, Any]:
        """Returns the first state that meets the condition. Fails if the channel closes before."""

        def reached() -> dict[str, Any] | None:
            state = self.state()
            if condition(state):
                return state
            assert not state["is_closed"], f"{self.peer.id}: closed before {what}: {state}"
            return None

        return wait_until(reached, TIMEOUT_S, f"{self.peer.id}: {what}")[0]

    def paths(self) -> list[dict[str, Any]]:
        """Returns a browser's ICE candidate pairs. Firefox lists only the latest restart's."""
        rows = {row["id"]: row for row in self.call("stats")}

        def candidate(row_id: str) -> dict[str, Any]:
            return {field: rows.get(row_id, {}).get(field) for field in CANDIDATE_FIELDS}

        return [{"local": candidate(row["localCandidateId"]),
                 "remote": candidate(row["remoteCandidateId"]),
                 "state": row["state"], "is_nominated": row.get("nominated", False)}
                for row in rows.values() if row["type"] == "candidate-pair"]  # fmt: skip

    def wait_closed(self) -> dict[str, Any]:
        return self.wait_for(lambda state: state["is_closed"], "the channel closes")

    def send(self, text: str) -> None:
        self.call("send", text)

    def start_sending(self, size: int, cancels: bool = False) -> Callable[[], None]:
        return self.peer.runtime.start("send_bytes", self.peer.id, self.index, size, cancels)

    def receive_bytes(self, max_bytes: int = 10**9, closes_client: bool = False) -> int:
        """Checks the next transfer's hash, and returns its size. Waits while it makes progress."""
        result = self.peer.runtime.start("receive_bytes", self.peer.id, self.index, max_bytes,
                                         closes_client)  # fmt: skip
        received, count = None, 0
        while received is None:
            try:
                received = result()
            except TimedOut:
                before, count = count, self.peer.call("received_bytes")
                assert count > before, f"{self.peer.id}: the transfer has stalled at {count} bytes"
        assert received["is_intact"]
        return int(received["size"])

    def ping(self) -> None:
        """Checks that the channel carries data in both directions."""
        number = next(self._ping_numbers)
        self.send(f"ping {number}")
        self.wait_for(lambda state: f"pong {number}" in state["texts"], "the reply arrives")

    def close(self) -> None:
        self.call("close_channel")
