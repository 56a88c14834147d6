# SPDX-License-Identifier: Apache-2.0
"""Collects the command lines: accepted options, the defaults in --help, and exit statuses."""

from __future__ import annotations

import json
import pathlib
import re
import subprocess
from typing import Dict, List, Mapping, Optional

from harness import BUILD, NODE
from shape import Offer, fields, parts

SIM = BUILD / "aurora-sim"
# Matches an option and its description, which ends at the next line with less indentation.
OPTION = re.compile(r"^  (--[a-z-]+)(.*(?:\n {8,}.*)*)", re.M)
DEFAULT = re.compile(r"\((?:default: ([^;)]+)[^)]*|(\d+))\)")

SIMULATIONS = """
--version
list
help trace
help checks
help status
settings idle
run idle --nodes 3 --duration 1 --seed 2 --set loss=0 --no-memo --workers 1 --json -
run idle --nodes 3 --duration 1 --cell 0 --csv FOLDER/a.csv --svg FOLDER/a.svg --trace FOLDER/a
run idle --nodes 3 --duration 1 --set loss=1
run frob
swarm --seeds 1 --first 1 --minutes 1 --nodes 3 --workers 1 --no-memo --json FOLDER/swarm
replay 1 --minutes 1 --nodes 3 --no-memo --trace FOLDER/b
"""
PLAN = """
site A 1 node
site B 1 node
links 50 ms
registrations 20 a minute
10:00 loss 1% 10 minutes
12:00 loss 1% 1h30m
"""


def default_of(text: str) -> str:
    """Returns the option's default. Returns "" for descriptions such as "the host name", and for
    variables."""
    found = DEFAULT.search(" ".join(text.split()))
    value = (found.group(1) or found.group(2)).replace(" and ", ", ") if found else "none"
    if value == "auto":  # the description says which value it stands for, if any
        meant = re.search(r"`auto` is `?(\d+|nearby)\b|like `(\*)`", " ".join(text.split()))
        return (meant.group(1) or meant.group(2)) if meant else ""
    if value == "none" or value.startswith("AURORA_") or " " in value.replace(", ", ""):
        return ""
    return value


def options(help_text: str) -> Dict[str, str]:
    found = {name: default_of(text) for name, text in OPTION.findall(help_text)}
    return {name: value for name, value in found.items() if name not in ("--help", "--version")}


def call(
    program: pathlib.Path, words: List[str], environment: Optional[Mapping[str, str]] = None
) -> Offer:
    """Returns the exit status and what is printed: the fields of JSON, or the columns of a
    table."""
    done = subprocess.run(
        [str(program), *words],
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        timeout=60,
        check=False,
    )
    prints = fields(json.loads(done.stdout)) if done.stdout.startswith(b"{") else {}
    title = done.stdout.decode().partition("\n")[0]
    if re.fullmatch(r"[A-Z ]+", title):
        columns = enumerate(re.split(r" {2,}", title.strip()), 1)
        prints = {f"column {number}": name for number, name in columns}
    return parts(**{"exit status": str(done.returncode), "prints": prints})


def text_of(program: pathlib.Path, *words: str) -> str:
    return subprocess.run(
        [str(program), *words], stdout=subprocess.PIPE, text=True, timeout=60, check=True
    ).stdout


def daemon() -> Offer:
    calls = {words: call(NODE, words.split()) for words in ("--help", "--version", "--frob")}
    return {"calls": calls, "options": options(text_of(NODE, "--help"))}


def settings() -> Dict[str, str]:
    """Returns the settings for --set, with their defaults and accepted words."""
    found = {}
    for name, usual, taken in re.findall(
        r"^  (\w+) +(\S+) +(\S+)", text_of(SIM, "settings"), re.M
    ):
        found[name] = usual
        if "|" in taken:
            found.update({f"{name}={word}": "accepted" for word in taken.split("|")})
    return found


def plan(folder: pathlib.Path) -> Offer:
    """Returns the length that the report gives for each of the plan's events."""
    (folder / "plan").write_text(PLAN, encoding="ascii")
    words = [str(SIM), "plan", str(folder / "plan"), "--repetitions", "1", "--workers", "1"]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
    lengths = re.findall(r"^(\d\d:\d\d): loss 1% for ([\d.]+ \w+)", done.stdout, re.M)
    return {"exit status": str(done.returncode), **dict(lengths)}


def simulator(folder: pathlib.Path) -> Offer:
    calls = {}
    for line in SIMULATIONS.strip().splitlines():
        calls[line] = call(SIM, line.replace("FOLDER", str(folder)).split())
    swarm = folder / "swarm"
    sums = json.loads(swarm.read_text(encoding="utf-8")) if swarm.exists() else None
    statuses = re.findall(r"^  (\d+) +\S", text_of(SIM, "help", "status"), re.M)
    scenarios = re.findall(r"^\S+", text_of(SIM, "list"), re.M)
    return {
        "calls": calls,
        "options": {name: options(text_of(SIM, "help", name)) for name in ("run", "swarm")},
        "exit statuses": dict.fromkeys(statuses, "explained"),
        "plan": plan(folder),
        "scenarios": dict.fromkeys(scenarios, "listed"),
        "settings": settings(),
        "sums of a swarm": fields(sums),
    }
