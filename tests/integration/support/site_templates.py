# SPDX-License-Identifier: Apache-2.0
"""Fills in the templates of `aurora public`, for tests and benchmarks that run without systemd."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import manual

TEMPLATES = Path(__file__).resolve().parents[3] / "packaging/public"


def render(*names: str, **values: object) -> str:
    """Concatenates the templates. A placeholder without a value raises KeyError."""
    text = "".join((TEMPLATES / name).read_text() for name in names)
    return re.sub("@([A-Z_]+)@", lambda match: str(values[match[1]]), text)


def replaced(pattern: str, replacement: str, text: str) -> str:
    result, count = re.subn(pattern, replacement, text)
    if count == 0:
        raise RuntimeError(f"the template no longer has {pattern!r}")
    return result


def node_settings() -> dict[str, str]:
    """Returns the settings that are the same on all hosts, and open no port."""
    lines = re.findall(r"(?m)^([\w-]+) = ([^@\n]*)$", (TEMPLATES / "node.conf").read_text())
    return {name: value for name, value in lines if name not in ("bind", "stun")}


def haproxy(folder: Path, token: str = "none") -> str:
    """Returns the configuration for port 443, whose certificate is site.pem in the folder. It has
    no admin socket, because the folder's path may be too long for one."""
    (folder / "edge.map").write_text(f"token {token}\n")
    text = render("haproxy.cfg", "haproxy-https.cfg", STATE=folder, RUN=folder)
    return replaced(r".*stats socket.*\n", "", text)


def plain_haproxy(folder: Path, bind: str, node: str, token: str = "none") -> str:
    """Returns that configuration without TLS, and with other addresses."""
    text = replaced("bind :443.*", f"bind {bind}", haproxy(folder, token))
    return replaced(r"127\.0\.0\.1:4780", node, text)


def with_failover(config: str, run: Path, name: str, secret: str, others: list[str]) -> str:
    """Adds what `aurora public` adds to haproxy.cfg for the other hosts' addresses. `run` gets a
    Unix socket, so its path must be short."""
    servers = "".join(f"    server {address} {address}:443\n" for address in others)
    text = render("haproxy-failover.cfg", RUN=run, NAME=name, FAILOVER_SECRET=secret,
                  OTHER_HOSTS=servers)  # fmt: skip
    return replaced(r"(?m)^    server node .*\n", r"\g<0>" + text, config)


def narrow_permissions() -> list[str]:
    """Returns the options of `aurora token new` for a site that protects its own peers."""
    words = shlex.split(manual.example("public-site-can"))
    return ["--can", "public", *words[words.index("--can") :]]
