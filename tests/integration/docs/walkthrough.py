# SPDX-License-Identifier: Apache-2.0
"""Follows a page as a reader does, by pasting its code blocks into one interactive shell."""

import os
import pathlib
import re
import shlex
import shutil
import sys
import textwrap
from typing import NamedTuple, Optional

import pytest

import harness
import refusing_proxy
from dialogue import LINE_TIMEOUT_S, Program

ROOT = pathlib.Path(__file__).resolve().parents[3]
README = (ROOT / "README.md").read_text(encoding="utf-8")

# A heading, a fenced block with its language, or an indented block.
PARTS = re.compile(r"^#+ (.+)|^ *(```|~~~)(.*)\n((?:.*\n)*?) *\2$|^\n((?:(?: {4}|\t).*\n)+)", re.M)
# Values that differ between runs: timestamps, node ids, and epochs with round-trip times.
VARYING = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+|\b[0-9a-f]{16}\b|\b\d{10} +[\d.]+")
JOB_NOTICE = re.compile(r"\[\d+\][-+ ] .*")

# The shell finds only these programs. Add only what a minimal Debian has after `make run`.
PROGRAMS = ("curl", "rm")
BLOCK_TIMEOUT_S = 300  # the simulator is slow with sanitizers on a busy machine
END = "failed commands of the block:"
TERMINAL_SETUP = """PS1= PS2=; trap 'failed+=" $?"' ERR"""
# `-o all` keeps make from rebuilding the programs while other tests use them.
SETUP = f"""{TERMINAL_SETUP}
whole_path=$PATH PATH=$PWD/bin
make() {{
    PATH=$whole_path command make -C {shlex.quote(str(ROOT))} -o all -o packages \\
        BUILD="$PWD/build" "$@"
}}
trap 'kill -9 $(jobs -p)' EXIT
test -t 1"""


class Step(NamedTuple):
    heading: str
    commands: str
    printed: Optional[str] = None


def steps_of(page):
    """Returns all command blocks in order, each with the output that the page shows for it.
    HTML and JavaScript need a browser, so test_documented_examples.py and
    test_worker_guide.py run them."""
    steps, heading = [], ""
    for title, _, language, fenced, indented in PARTS.findall(page):
        if title:
            heading = title
        elif indented or language == "sh":
            steps.append(Step(heading, textwrap.dedent(indented or fenced)))
        elif language not in ("html", "js"):
            is_output = language in ("text", "json") and steps and steps[-1].printed is None
            assert is_output, f"neither commands nor their output: {fenced}"
            steps[-1] = steps[-1]._replace(printed=fenced)
    return steps


def matches(printed, output):
    """Compares without white space and varying values. In `printed`, `...` is any text."""

    def normalised(text):
        return re.sub(r"\s+", "", VARYING.sub("*", text))

    parts = printed.split("...")
    pattern = ".*".join(re.escape(normalised(part)) for part in parts)
    return re.fullmatch(pattern, normalised(output)) is not None


class Terminal(Program):
    """Bash on a terminal, with job control. `prefix` is the command that starts the terminal."""

    def __init__(self, prefix, **options):
        bash = "stty -onlcr; exec bash --norc --noediting"
        super().__init__(*prefix, "script", "--quiet", "--echo=never", "--command", bash,
                         "/dev/null", **options)  # fmt: skip

    def run(self, commands):
        """Types commands, each of which must succeed. Returns their output and their errors."""
        start = len(self.lines)
        # `exit` reports the failure of a list with &&, which the trap for ERR does not see.
        self.tell(f'failed=\n{commands}\n(exit $?)\nprintf "\\n{END}%s\\n" "$failed"')
        statuses = self.says(f"^{END}(.*)", BLOCK_TIMEOUT_S)
        output = "\n".join(self.lines[start:]).partition(END)[0]
        assert not statuses, f"exit status{statuses}:\n{commands}\n{output}"
        return JOB_NOTICE.sub("", output)

    def interrupt(self):
        """Presses Ctrl-C, and waits until the shell takes commands again."""
        self.tell("\x03")
        self.run("")

    def wait_for(self, commands, pattern):
        harness.wait_until(lambda: re.search(pattern, self.run(commands)), LINE_TIMEOUT_S, pattern)

    def follow(self, steps, timeout_s=LINE_TIMEOUT_S):
        """A reader is slower than the nodes. This is not, so it repeats a block until the output
        is as printed. The commands must succeed every time."""
        for step in steps:
            if step.printed is None:
                self.run(step.commands)
            else:
                harness.wait_until(lambda: matches(step.printed, self.run(step.commands)),
                                   timeout_s, step)  # fmt: skip


class Shell(Terminal):
    """A terminal in a checkout, with all proxy variables set."""

    def __init__(self, folder, prefix):
        self.folder = folder
        variables = {name: text for name, text in os.environ.items() if "SAN_OPTIONS" in name}
        variables.update(PATH=os.environ["PATH"], HOME=str(folder), TMPDIR=str(folder))
        super().__init__([*prefix, sys.executable, refusing_proxy.__file__],
                         cwd=folder, env=variables)  # fmt: skip

    def provide(self, *programs):
        for name in programs:
            (self.folder / "bin" / name).symlink_to(shutil.which(name))

    def logs(self):
        return "".join(f"--- {path.name}\n{path.read_text(errors='replace')}"
                       for path in sorted(self.folder.glob("build/*.log")))  # fmt: skip

    def assert_all_stopped(self):
        """Checks that no job and no variable is left, and that no background job has failed."""
        assert self.run("jobs -pr; echo ${!AURORA*}").split() == []
        notices = "\n".join(JOB_NOTICE.findall("\n".join(self.lines)))
        assert not re.search(r"Exit \d|Aborted|Segmentation|Bus error|Illegal", notices)
        assert not re.search("Sanitizer|runtime error:", self.logs())


@pytest.fixture
def shell(in_own_network, tmp_path):
    """A shell with its own network, in a directory that stands in for a built checkout."""
    for name in ("bin", "build"):
        (tmp_path / name).mkdir()
    for name in ("aurora", "aurora-node", "aurora-sim"):
        shutil.copy(harness.BUILD / name, tmp_path / "build")
    (tmp_path / "docs").symlink_to(ROOT / "docs")
    (tmp_path / "bin" / "python3").symlink_to(sys.executable)
    with Shell(tmp_path, in_own_network) as made:
        made.provide(*PROGRAMS)
        made.run(SETUP)
        yield made
        print(*made.lines[-60:], made.logs(), sep="\n")  # pytest shows this after a failure
