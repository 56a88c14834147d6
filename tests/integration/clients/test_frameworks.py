# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's framework examples exactly as printed, each started as its users do."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import signal
import sys
from typing import Any, Callable, Dict, Iterator, List

import pytest
import requests

import harness
import npm
import pages
from dialogue import LINE_TIMEOUT_S, Program
from own_network import own_loopback
from python_stage import CLIENT
from test_documented_examples import FRAMEWORKS, ROOT
from test_server_recipes import launch_command

pytestmark = pytest.mark.extended("needs a browser")

SOURCES = pathlib.Path(__file__).resolve().parent / "frameworks"
GONE_S = 15
PRINTER = "printer-1"
# The sample peers that `make run` registers, and their archetypes.
SAMPLES = {PRINTER: "printer", "agent-1": "agent", "tab-7f3a": "browser"}
FACTORY = """
import json, aurora_p2p
def create_app():
    aurora_p2p.AuroraP2PClient(archetypes=["gunicorn"], port=8004)
    finder = aurora_p2p.AuroraP2PClient()
    finder.choose("printer", cached=True)
    def app(_, start_response):
        start_response("200 OK", [])
        return [json.dumps([finder.choose("printer", cached=True).to_dict()]).encode()]
    return app
"""
EXPRESS = """import(process.argv[2]).then(async ({ DiscoveryClient }) => {
  await new DiscoveryClient({ archetypes: ['express'], port: 8005 }).startHeartbeat();
  gc();
  const finder = new DiscoveryClient();
  require('express')().get('/', async (_, response) =>
    response.json([await finder.choose('printer', { cached: true })])).listen(8005);
});"""


class Place:
    """Where the example programs run: a node with the sample peers of `make run`, and a folder for
    each program."""

    def __init__(self, folder: pathlib.Path, node: harness.Node) -> None:
        self.folder = folder
        self.node = node
        self.programs: List[Program] = []

    def write(self, file: str, text: str) -> pathlib.Path:
        """Writes a file of a program. Returns its folder, where the program starts."""
        path = self.folder / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path.parent

    def start(self, *command: Any, cwd: pathlib.Path, **variables: str) -> Program:
        """Starts a program in its own process group, as a terminal does, so that Ctrl-C reaches its
        children."""
        environment = {**os.environ, "PYTHONPATH": str(CLIENT), "PYTHONUNBUFFERED": "1"}
        environment.update(HOME=str(self.folder), **variables)
        program = Program(*map(str, command), cwd=cwd, env=environment, start_new_session=True)
        self.programs.append(program)
        return program

    def press_ctrl_c(self) -> None:
        for program in self.programs:
            os.killpg(program.process.pid, signal.SIGINT)
        for program in self.programs:
            program.process.wait(LINE_TIMEOUT_S)

    def close(self) -> None:
        for program in self.programs:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(program.process.pid, signal.SIGKILL)
            program.close()

    def finds_the_printer(self, archetype: str, url: str) -> None:
        """Checks that the program is registered with this archetype, and lists the printers at this
        URL."""
        self.has(archetype)
        answer, _ = harness.wait_until(lambda: requests.get(url, timeout=5), LINE_TIMEOUT_S, url)
        assert [peer["peer_id"] for peer in answer.json()] == [PRINTER]

    def has(self, archetype: str, count: int = 1) -> None:
        """Waits until the node lists this many peers."""
        harness.wait_until(
            lambda: len(self.node.peers(archetype=archetype)) == count,
            LINE_TIMEOUT_S,
            (archetype, [program.lines for program in self.programs]),
        )


@pytest.fixture
def place(tmp_path: pathlib.Path) -> Iterator[Place]:
    folder = npm.installed(SOURCES)  # needs the network to install packages
    if not (npm.PACKAGES / "@deno").exists():
        pytest.skip("the pinned Deno and Bun are for another machine")
    library = folder / "node_modules" / "aurora-p2p"
    shutil.copytree(harness.BUILD / "web", library, dirs_exist_ok=True)
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            pytest.skip(f"no network namespaces here: {error}")
        cluster = harness.Cluster(tmp_path)
        stack.callback(cluster.close)
        node = cluster.add("red", ["--http", "127.0.0.1:4780"])
        for peer_id, archetype in SAMPLES.items():
            assert node.register(peer_id, [archetype]).ok
        made = Place(tmp_path, node)
        stack.callback(made.close)
        yield made


# Each of these functions starts a program, and returns a function that checks what its users see.


def fastapi(place: Place, text: str) -> Callable[[], None]:
    folder = place.write("fastapi/main.py", text)
    place.start(*launch_command("fastapi"), cwd=folder)

    return lambda: place.finds_the_printer("fastapi", "http://127.0.0.1:8000/printers")


def gunicorn(place: Place) -> None:
    """The worker is forked from a process that has already registered and chosen."""
    folder = place.write("gunicorn/main.py", FACTORY)
    place.start("gunicorn", "--preload", "-b", "127.0.0.1:8004", "main:create_app()", cwd=folder)
    place.finds_the_printer("gunicorn", "http://127.0.0.1:8004")


def express(place: Place) -> None:
    folder = place.write("express/main.cjs", EXPRESS)
    place.start("node", "--expose-gc", "main.cjs", harness.BUILD / "web/aurora.js", cwd=folder,
                NODE_PATH="/usr/share/nodejs")  # fmt: skip
    place.finds_the_printer("express", "http://127.0.0.1:8005")


def django(place: Place, text: str) -> Callable[[], None]:
    harness.run(sys.executable, "-m", "django", "startproject", "mysite", cwd=place.folder)
    place.write("mysite/mysite/urls.py", text)
    folder = place.folder / "mysite"
    place.start(*launch_command("django"), cwd=folder)
    return lambda: place.finds_the_printer("django", "http://127.0.0.1:8001/printers")


def celery(place: Place, text: str) -> Callable[[], None]:
    """Starts a Celery worker with a folder as message broker. Clients write tasks to data_out and
    workers read data_in, so one is a symbolic link to the other."""
    folder = place.write("celery/tasks.py", text)
    (folder / "data_in").mkdir()
    (folder / "data_out").symlink_to("data_in")
    command = [sys.executable, "-m", "celery", "-A", "tasks", "-b", "filesystem://"]
    worker = place.start(*command, "worker", "-c", "2", "-l", "INFO", cwd=folder)

    def check() -> None:
        place.has("celery", 2)
        environment = {**os.environ, "PYTHONPATH": str(CLIENT)}
        harness.run(*command, "call", "tasks.printers", cwd=folder, env=environment)
        worker.says(rf"succeeded in .*\['{PRINTER}'\]")

    return check


def deno(place: Place, text: str) -> Callable[[], None]:
    program = npm.PACKAGES / "@deno/linux-x64-glibc/deno"
    folder = place.write("deno/main.js", text)
    place.start(*launch_command("deno", program), cwd=folder)
    return lambda: place.finds_the_printer("deno", "http://127.0.0.1:8002")


def bun(place: Place, text: str) -> Callable[[], None]:
    folder = place.write("bun/main.js", text)
    (folder / "node_modules").symlink_to(npm.folder_of(SOURCES) / "node_modules")
    place.start(*launch_command("bun", npm.PACKAGES / "@oven/bun-linux-x64/bin/bun"), cwd=folder)
    return lambda: place.finds_the_printer("bun", "http://127.0.0.1:8003")


def part_of_the_page(file: str) -> Callable[[Place, str], Callable[[], None]]:
    """Returns a function that adds this file to the web page. page_shown() shows all such files
    together."""

    def write(place: Place, text: str) -> Callable[[], None]:
        place.write(f"page/{file}", text)
        return lambda: None

    return write


@contextlib.contextmanager
def page_shown(place: Place) -> Iterator[Program]:
    """Shows the page in Chromium, which prints its content."""
    folder, packages = place.folder / "page", npm.folder_of(SOURCES)
    harness.run("node", "bundle.mjs", folder, cwd=packages)
    place.write("page/index.html", "<body><script type='module' src='main.js'></script>")
    windows = ROOT / "tests/integration/console/browser/windows.mjs"
    show = ["node", windows, packages, pages.headless_chromium()]
    with pages.served(folder) as url:
        yield place.start(*show, url, 1, cwd=folder)


START: Dict[str, Callable[[Place, str], Callable[[], None]]] = {
    "framework-fastapi": fastapi,
    "framework-django": django,
    "framework-celery": celery,
    "framework-react": part_of_the_page("Printers.jsx"),
    "framework-vue": part_of_the_page("Agents.vue"),
    "framework-service-worker": part_of_the_page("worker.js"),
    "framework-deno": deno,
    "framework-bun": bun,
}


def test_programs_work_as_they_are_printed_and_their_peers_end_with_them(place: Place) -> None:
    assert FRAMEWORKS.keys() == START.keys()
    checks = [START[name](place, text) for name, ((_, text),) in FRAMEWORKS.items()]
    with page_shown(place) as window:
        gunicorn(place)
        express(place)
        for check in checks:
            check()
        for peer_id in SAMPLES:
            harness.wait_until(lambda: peer_id in str(window.lines), LINE_TIMEOUT_S, window.lines)
        place.press_ctrl_c()
    harness.wait_until(lambda: place.node.peers().keys() == SAMPLES.keys(), GONE_S, "all are gone")
