# SPDX-License-Identifier: Apache-2.0
"""Collects the exports of the clients: the Python package, the ES module and its types."""

from __future__ import annotations

import json
import os
import pathlib
import re
import subprocess
import sys
from typing import Dict

from harness import BUILD
from shape import Offer, parts

HERE = pathlib.Path(__file__).resolve().parent
WEB = BUILD / "web"
DECLARED = re.compile(r"^export (?:declare )?(?:class|function|interface|type|const) (\w+)", re.M)
MEMBER = re.compile(r"^  (?:readonly |static )*(\[?[\w.]+\]?)\??[:(]", re.M)


def python(source: pathlib.Path) -> Offer:
    """Returns the Python package's public names. Collects them in a separate process, because this
    one may have imported another version."""
    done = subprocess.run(
        [sys.executable, str(HERE / "python_names.py")],
        env={**os.environ, "PYTHONPATH": str(source)},
        stdout=subprocess.PIPE,
        timeout=60,
        check=True,
    )
    return dict(json.loads(done.stdout))


def types(text: str) -> Offer:
    """Returns each exported declaration of aurora.d.ts, with the names of its members."""
    starts = [*DECLARED.finditer(text)]
    ends = [start.start() for start in starts[1:]] + [len(text)]
    found: Dict[str, Offer] = {}
    for start, end in zip(starts, ends):
        body = text[start.end() : end].partition("\n}\n")[0]
        found.setdefault(start.group(1), {}).update(dict.fromkeys(MEMBER.findall(body), "member"))
    return found


def web() -> Offer:
    """Returns the web client's exports. Omits members that aurora.d.ts does not declare, since
    those are private."""
    done = subprocess.run(
        ["node", str(HERE / "web_names.mjs"), str(WEB)],
        stdout=subprocess.PIPE,
        timeout=60,
        check=True,
    )
    found = json.loads(done.stdout)
    declared = types((WEB / "aurora.d.ts").read_text(encoding="utf-8"))
    for name, exported in found["aurora.js"].items():
        known = declared.get(name, {})
        members = {each: "member" for each in exported["members"] if each in known}
        found["aurora.js"][name] = parts(kind=exported["kind"], members=members)
    return {**found, "aurora.d.ts": declared}
