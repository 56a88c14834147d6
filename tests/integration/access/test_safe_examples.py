# SPDX-License-Identifier: Apache-2.0
"""Nothing that Aurora prints or documents leads to an open node, or to a worker that is root."""

import pathlib
import re

import pytest

import manual
from harness import NODE, aurora, run

ROOT = pathlib.Path(__file__).resolve().parents[3]
# An IP address other than loopback, or a placeholder for one.
NETWORK = r"(?!127\.|\[::1\])(?:\d+\.\d+\.\d+\.\d+|\[[0-9a-f:]+\]|ADDRESS|HOST)"
# A container whose command is `aurora run` has a service, and no node.
NODE_CONTAINER = r"(?:podman|docker) run (?![^;&|]* aurora run ).*(?:-p |--publish)"
STARTS_NODE = re.compile(rf"aurora-node .*--(?:http|bind)[ =]{NETWORK}|{NODE_CONTAINER}")
PROTECTS = ("--access |AURORA_ACCESS=", "--key-file |AURORA_KEY_FILE=")
ADVISES = re.compile(rf"--http[ =]{NETWORK}|\bhttp = {NETWORK}|--bind(?:,| and) --http")
AS_ROOT = re.compile(r"sudo (?:-\S+ |\w+=\S+ )*(?:\S*/)?aurora\b[^\n`|)]* serve\b|`sudo aurora` in")


def faults(text):
    """Returns the commands and paragraphs of a text that are not safe to follow."""
    lines = re.sub(r"\\\n", " ", text).splitlines()
    found = [line for line in lines if AS_ROOT.search(line)]
    found += [
        line
        for line in lines
        if STARTS_NODE.search(line) and not all(re.search(option, line) for option in PROTECTS)
    ]
    paragraphs = [" ".join(part.split()) for part in re.split(r"\n\n|\n(?=- |\| )", text)]
    return found + [
        part
        for part in paragraphs
        if ADVISES.search(part) and not re.search(r"--access\b|\baccess = ", part)
    ]


def messages_in(source):
    """Returns the string literals of a C file as paragraphs. Adjacent literals are joined."""
    code = re.sub(r"/\*.*?\*/", "", source, flags=re.S)
    literals = re.findall(r'"((?:[^"\\\n]|\\.)*)"', re.sub(r'"\s*\n\s*"', "", code))
    return "\n\n".join(literals).replace("\\n", "\n").replace("\\\\", "\\")


@pytest.mark.parametrize(
    "text",
    [
        "aurora-node --key-file k \\\n  --bind 10.0.0.1:4747 --seed 10.0.0.2",
        "aurora-node --name a --http 0.0.0.0",
        "podman run -p 4780:4780 aurora --key-file /keys",
        "podman run -p 4780:4780 -e AURORA_KEY_FILE=/keys aurora",
        "podman run --publish 4780:4780 aurora && aurora run ./server",
        "Add `http = 10.0.0.2` to the file.",
        messages_in('say("restart your own node with --bind "\n    "and --http");'),
        "sudo aurora --data /var/lib/aurora serve -- claude -p",
    ],
)
def test_unsafe_advice_is_detected(text):
    assert faults(text)


def test_help_is_safe():
    commands = re.findall(r"^  ([a-z]+)  ", aurora("--help"), re.M)
    assert "serve" in commands
    texts = [run(NODE, "--help"), aurora("--help"), *(aurora("help", name) for name in commands)]
    assert [fault for text in texts for fault in faults(text)] == []


def test_messages_are_safe():
    sources = [*ROOT.glob("tools/**/*.c"), *ROOT.glob("node/**/*.[ch]"),
               *ROOT.glob("addons/**/*.[ch]")]  # fmt: skip
    texts = [messages_in(path.read_text(encoding="utf-8")) for path in sources]
    assert any("--access write" in text for text in texts)
    assert [fault for text in texts for fault in faults(text)] == []


def test_documentation_is_safe():
    patterns = ("README.md", "SECURITY.md", "clients/*/README.md", "packaging/README.md",
                "packaging/*.conf")  # fmt: skip
    paths = [*manual.pages(), *(path for pattern in patterns for path in ROOT.glob(pattern))]
    assert {"machines.md", "options.md", "node.conf"} <= {path.name for path in paths}
    assert [(path.name, fault) for path in paths for fault in faults(path.read_text("utf-8"))] == []
