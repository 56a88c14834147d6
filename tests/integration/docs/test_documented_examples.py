# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of the API pages and the console exactly as printed, against the nodes of
`make run`."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from typing import Any, Callable, Dict, Iterator, List, Tuple

import pytest

import harness
import manual
import npm
import pages
from dialogue import LINE_TIMEOUT_S, Program
from own_network import own_loopback, own_network  # noqa: F401 (a fixture)
from python_stage import CLIENT

pytestmark = pytest.mark.extended("needs a browser")

ROOT = pathlib.Path(__file__).resolve().parents[3]
BROWSER = pathlib.Path(__file__).resolve().parents[1] / "console" / "browser"
HELLO = ROOT / "clients" / "examples"
DEMO_PAGES = "http://127.0.0.1:4783"
TRIED = re.compile(r'<pre data-language="(\w+)">\n(.*?)</pre>', re.S)

# This file runs every example whose name begins with one of these topics.
TOPICS = ("http", "websocket", "messages", "jobs", "python", "javascript", "webrtc")
HELLO_EXAMPLES = ("hello-start", "hello-curl", "hello-script", "hello-page")
# Languages of output, transcripts and configuration files.
NOT_PROGRAMS = ("text", "console", "json", "ini", "nginx")
# Commands that install from the network, or in which the reader must fill in a value.
NOT_RUN = re.compile("pip install |AURORA_NODE=HOST:")
TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+")

# Examples that run until they are stopped, with patterns for the output that the page
# does not show.
ENDLESS = {
    "messages-publishsubscribe-groups": ["^published"],
    "python-watch": [],
    "javascript-register": [],
}
# Examples that continue an earlier one.
CONTINUES = {
    "http-heartbeat": "http-register",
    "http-discover": "http-register",
}


def examples(*topics: str) -> Dict[str, List[Tuple[str, str]]]:
    """Returns {name: [(language, text), ...]} for all examples of these topics."""
    names = [block.name for page in manual.pages().values() for block in manual.parse(page)]
    return {name: [(block.language, block.text) for block in manual.blocks(name)]
            for topic in topics for name in names if name.startswith(f"{topic}-")}  # fmt: skip


EXAMPLES = examples(*TOPICS)
FRAMEWORKS = examples("framework")  # test_frameworks.py runs these
LAUNCHES = examples("launch")  # test_frameworks.py and test_server_recipes.py run these
RETRIES = examples("retry")  # test_retry_examples.py runs these
RECEIVERS = dict(EXAMPLES.pop("messages-receiving-in-a-program"))  # these need a sender


class Programs:
    """The programs of one section, and their output."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.all: List[Program] = []

    def start(self, *command: Any, cwd: Any = None, **variables: str) -> Program:
        path = f"{harness.BUILD}:{npm.search_path(self.folder)}"
        environment = {**os.environ, "PATH": path, "HOME": str(self.folder), **variables}
        environment["PYTHONUNBUFFERED"] = "1"
        self.all.append(Program(*command, cwd=cwd or self.folder, env=environment))
        return self.all[-1]

    def lines(self) -> List[str]:
        return [line for program in self.all for line in program.lines]

    def print_all(self, patterns: List[str]) -> None:
        def have_printed() -> bool:
            return all(any(re.search(one, line) for line in self.lines()) for one in patterns)

        outputs = [program.lines for program in self.all]  # these grow during the wait
        harness.wait_until(have_printed, LINE_TIMEOUT_S, (patterns, outputs))

    def end(self, are_endless: bool, expected_error: str = "(?!)") -> None:
        """Checks that all programs succeed. Endless ones are stopped with Ctrl-C."""
        errors = [line for line in self.lines() if "Error" in line]
        assert not [line for line in errors if not re.search(expected_error, line)], self.lines()
        for program in self.all:
            if are_endless and program.process.poll() is None:
                program.ends(signal.SIGINT)
            else:
                assert program.process.wait(LINE_TIMEOUT_S) == 0, self.lines()


@pytest.fixture
def programs(tmp_path: pathlib.Path) -> Iterator[Programs]:
    made = Programs(tmp_path)
    yield made
    for program in made.all:
        program.close()


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[pathlib.Path]:
    """Runs `make run` in a network namespace where its ports are free. All examples share this
    cluster, as they would for a reader who tries one after the other. Yields the folder of its
    pages, which is a copy."""
    npm.installed(BROWSER)  # may download packages, which needs the machine's network
    folder = tmp_path_factory.mktemp("demo")
    for program in (harness.NODE, harness.AURORA):
        (folder / program.name).symlink_to(program)
    examples_copy = shutil.copytree(HELLO, folder / "clients" / "examples")
    (folder / "tools").mkdir()
    for name in ("demo.sh", "demo_pages.py"):
        shutil.copy(ROOT / "tools" / name, folder / "tools")
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(own_loopback())
        except PermissionError as error:
            pytest.skip(f"no network namespaces here: {error}")
        add_a_card()
        environment = {**os.environ, "BUILD": str(folder), "TMPDIR": str(folder)}
        script = Program(str(folder / "tools" / "demo.sh"), env=environment)
        stack.enter_context(script).says("^Ctrl-C stops")
        assert not [line for line in script.lines if "in use" in line]
        yield examples_copy
        script.ends(signal.SIGTERM)


def add_a_card() -> None:
    """Adds a network interface with the default route, since WebRTC between browsers uses that
    one."""
    for words in ("link add lan type veth peer name wire", "link set wire up", "link set lan up",
                  "address add 198.51.100.1/24 dev lan",
                  "route add default via 198.51.100.2"):  # fmt: skip
        subprocess.run(["ip", *words.split()], check=True)


def run_python(programs: Programs, text: str) -> None:
    (programs.folder / "example.py").write_text(text)
    programs.start(sys.executable, "example.py", PYTHONPATH=str(CLIENT))


def run_sh(programs: Programs, text: str) -> None:
    programs.start("sh", "-ec", text)


def run_js(programs: Programs, text: str) -> None:
    shutil.copytree(harness.BUILD / "web", programs.folder / "node_modules" / "aurora-p2p")
    (programs.folder / "example.mjs").write_text(text)
    programs.start("node", "example.mjs", NODE_OPTIONS="")


def open_page(programs: Programs, url: str, windows: int, **variables: str) -> None:
    show = [BROWSER / "windows.mjs", npm.installed(BROWSER), pages.headless_chromium()]
    programs.start("node", *map(str, show), url, str(windows), **variables)


RUN: Dict[str, Callable[[Programs, str], None]] = {
    "python": run_python,
    "sh": run_sh,
    "js": run_js,
}


def is_shown(shown: str, lines: List[str]) -> bool:
    """Compares without white space and timestamps. In `shown`, `...` stands for any text.
    Notices of the `aurora` command, which go to standard error, are not compared."""
    lines = [line for line in lines if not line.startswith("aurora: ")]

    def normalised(text: str) -> str:
        return re.sub(r"\s+", "", TIME.sub("TIME", text))

    pattern = ".*".join(map(re.escape, normalised(shown).split("...")))
    return re.fullmatch(pattern, normalised("".join(lines))) is not None


def test_every_program_in_the_api_pages_has_a_name_that_is_run() -> None:
    assert [topic for topic in TOPICS if not examples(topic)] == []
    tested = {*examples(*TOPICS), *FRAMEWORKS, *LAUNCHES, *RETRIES, *HELLO_EXAMPLES}
    tested.add("transfer-tensor")  # calls/test_transfers.py runs it
    tested.add("nodejs-peer")  # calls/test_node_peers.py runs it
    tested.add("public-site-page")  # test_webrtc_guides_page_connects_two_browsers runs it
    for path, page in manual.pages().items():
        blocks = manual.parse(page)
        if path.stem in TOPICS or any(block.name in tested for block in blocks):
            untested = [block.text for block in blocks
                        if block.name not in tested and block.language not in NOT_PROGRAMS
                        and not NOT_RUN.search(block.text)]  # fmt: skip
            assert untested == [], f"add <!-- example: TOPIC-NAME --> in {path}"


@pytest.mark.parametrize("section", [name for name in EXAMPLES if name not in ENDLESS])
def test_example_prints_the_documented_output(demo: None, programs: Programs, section: str) -> None:
    blocks = EXAMPLES.get(CONTINUES.get(section, ""), []) + EXAMPLES[section]
    assert {language for language, _ in blocks[1::2]} == {"text"} and len(blocks) % 2 == 0
    for (language, text), (_, shown) in zip(blocks[::2], blocks[1::2]):
        if "curl " in text:  # curl prints no progress meter on a terminal
            text = 'node=http://127.0.0.1:4780; curl() { command curl -s "$@"; }\n' + text
        RUN[language](programs, text)
        program = programs.all[-1]
        assert program.ends() == 0, program.lines
        assert is_shown(shown, program.lines), program.lines


def test_commands_of_the_examples_get_a_token_where_writes_need_one(
    own_network: None, cluster: harness.Cluster, programs: Programs  # noqa: F811
) -> None:
    keys = harness.secret_file(programs.folder / "keys", harness.aurora("key", "new"))
    node = cluster.add("n0", ["--access", "write", "--key-file", keys]).wait_converged()
    scripts = [text for blocks in EXAMPLES.values() for language, text in blocks
               if language == "sh" and "aurora " in text and "curl " not in text]  # fmt: skip
    assert len(scripts) >= 3
    for text in scripts:
        assert programs.start("sh", "-ec", text, AURORA_DATA=str(node.data)).ends() == 0, text


@pytest.mark.parametrize("section", ENDLESS)
def test_endless_example_prints_the_documented_lines(
    demo: None, programs: Programs, section: str
) -> None:
    patterns = list(ENDLESS[section])
    for language, text in EXAMPLES[section]:
        if language == "text":
            patterns += [f"^{re.escape(line)}$" for line in text.splitlines()]
        else:
            RUN[language](programs, text)
    assert patterns
    programs.print_all(patterns)
    programs.end(are_endless=True)


def test_readme_connects_two_browsers(demo: None, programs: Programs) -> None:
    """test_example_pages.py checks that both READMEs print this page."""
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    (url,) = re.findall(r"<(http://\S+\.html)>", readme)
    open_page(programs, url, windows=2, AURORA_TEST_TRACE="1")
    programs.print_all(["^window 0: hello from ", "^window 1: hello from "])
    programs.end(are_endless=True)


def test_webrtc_guides_page_connects_two_browsers(demo: pathlib.Path, programs: Programs) -> None:
    page = manual.example("public-site-page")
    page = page.replace("https://discovery.example.net", "http://127.0.0.1:4780")
    (demo / "call.html").write_text(page)
    open_page(programs, f"{DEMO_PAGES}/call.html", windows=2, AURORA_TEST_TRACE="1")
    programs.print_all(["^window 0: hello from ", "^window 1: hello from "])
    # A page also calls the demo's sample tab, which never answers, and warns of that after 10 s.
    programs.end(are_endless=True, expected_error=r"^window \d: AuroraError: tab-7f3a\b")


@pytest.mark.parametrize("language", RECEIVERS)
def test_example_receives_a_message(demo: None, programs: Programs, language: str) -> None:
    send = f"aurora read kai; aurora send kai {language} --from mia"
    assert programs.start("sh", "-ec", send).ends() == 0, programs.lines()
    RUN[language](programs, RECEIVERS[language])
    programs.print_all([f"^mia {language}$"])


def test_the_tutorial_prints_the_two_programs_that_it_starts() -> None:
    script, page = manual.example("hello-script"), manual.example("hello-page")
    assert script == (HELLO / "hello.py").read_text(encoding="utf-8")
    assert page == (HELLO / "hello.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("first", ["script", "page"])
def test_a_page_asks_and_a_script_answers(demo: None, programs: Programs, first: str) -> None:
    def start_script() -> Program:
        script = programs.start("sh", "-ec", manual.example("hello-start"), cwd=ROOT, PYTHONPATH="")
        script.says("^Press Enter")
        return script

    if first == "script":
        script = start_script()
        open_page(programs, f"{DEMO_PAGES}/hello.html", windows=1)
    else:
        open_page(programs, f"{DEMO_PAGES}/hello.html", windows=1)
        script = start_script()
    programs.print_all(["^asked to shout hello$", "^window 0: HELLO!$"])
    assert programs.start("sh", "-ec", manual.example("hello-curl")).says("HELLO!")
    script.tell("")
    assert script.ends() == 0, script.lines


def test_the_console_shows_how_to_try_the_same_without_it(demo: None, programs: Programs) -> None:
    page = ROOT / "clients" / "web" / "console" / "console.html"
    worker = programs.start("aurora", "serve", "--archetype", "shout", "--", "tr", "a-z", "A-Z")
    for language, text in TRIED.findall(page.read_text(encoding="utf-8")):
        RUN[language](programs, text.replace("curl ", "curl -fsSw '\\n' "))
    programs.print_all(['"data":"hello"', "^python-1 hello$", "^{ from: 'js-1', data: 'hello' }"])
    harness.wait_until(lambda: programs.lines().count("HELLO") == 3, LINE_TIMEOUT_S, "3 answers")
    worker.ends(signal.SIGINT)
    programs.end(are_endless=False)


def test_examples_run_with_the_documented_token_where_writes_need_one(
    own_network: None, cluster: harness.Cluster, programs: Programs  # noqa: F811
) -> None:
    keys = harness.secret_file(programs.folder / "keys", harness.aurora("key", "new"))
    options = ["--access", "write", "--key-file", keys, "--http", "127.0.0.1:4780"]
    node = cluster.add("n0", options).wait_converged()
    setup = manual.example("token-for-curl").replace("sudo aurora", f"aurora --data {node.data}")
    (_, text), (_, shown) = EXAMPLES["http-register"][:2]
    run_sh(programs, f"node=http://{node.http}\n{setup}{text}")
    assert programs.all[-1].ends() == 0 and is_shown(shown, programs.lines()), programs.lines()
