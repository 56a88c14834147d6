# SPDX-License-Identifier: Apache-2.0
"""The examples in docs/SECURING.md work as printed, on a machine with the installed service."""

import json
import os
import pathlib
import re
import shlex
import shutil

import pytest

import certificates
from harness import wait_until
from hosts import OWNER, connected_hosts

pytestmark = [
    pytest.mark.extended("needs root"),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces"),
]

PAGE = (pathlib.Path(__file__).resolve().parents[3] / "docs" / "SECURING.md").read_text("utf-8")
NEW_KEY, NEW_TOKEN, _, WORKER, FIRST_DEPLOY = re.findall(r"\n\n((?:    .*\n)+)", PAGE)
TLS_LINES, DEPLOY_HOOK = re.findall(r"^```\n(.*?)^```$", PAGE, re.M | re.S)
PROGRAMS = {"sudo": 'exec env "$@"', "claude": 'echo "reviewed $(cat)"'}


@pytest.fixture(name="host")
def secured_host(tmp_path):
    with connected_hosts(tmp_path, 1) as (host,):
        host.install_like_the_packages(has_sandbox=True)
        for name, line in PROGRAMS.items():
            write_script(host.folder / "run/bin" / name, f"#!/bin/sh\n{line}\n")
        configure(host, "access = all\n")
        yield host


def write_script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def configure(host, lines):
    with open(host.folder / "etc/aurora/node.conf", "a", encoding="utf-8") as file:
        file.write(lines)
    host.sh("systemctl restart aurora")


def follow(host, start, **words):
    """Runs each command in the page's prose that starts like this, with `words` in place of its
    placeholders. Without sudo, an ordinary user runs it. Returns the last output."""
    found = set(re.findall(rf"`((?:sudo )?{start}[^`]*)`", " ".join(PAGE.split())))
    assert found
    for command in sorted(found):
        line = " ".join(words.get(word, word) for word in command.split())
        output = host.sh(line, "root" if command.startswith("sudo ") else OWNER)
    return output


def http_status(host, token):
    header = shlex.quote(f"Authorization: Bearer {token}")
    return host.sh(f"curl -so /dev/null -w '%{{http_code}}' -H {header} 127.0.0.1:4780/v1/peers")


def test_the_new_key_file_is_private_and_valid(host):
    host.sh(NEW_KEY, OWNER)
    assert host.sh("stat -c %a keys", OWNER).strip() == "600"
    host.sh("aurora-node --check --key-file keys", OWNER)
    assert "same key" in follow(host, "aurora key status")


def test_a_token_is_created_listed_and_revoked(host):
    token = host.sh(NEW_TOKEN).strip()
    assert [http_status(host, one) for one in ("", token)] == ["401", "200"]
    (row,) = (line for line in follow(host, "aurora token list").splitlines() if "Anna's" in line)
    assert "register:agent/anna-*" in row and "send:review" in row
    follow(host, "aurora token revoke", ID=re.search(r"\b[0-9a-f]{24}\b", row)[0])
    assert http_status(host, token) == "401"


def test_the_workers_token_lets_it_run_jobs_and_reply(host):
    host.sh(f"({WORKER}) >log 2>&1 &", OWNER)
    wait_until(lambda: "kai serves" in host.sh("cat log", OWNER), 30, "the worker has started")
    assert host.sh("aurora ask review this").strip() == "reviewed this"
    host.sh("aurora send kai that --from mia")
    assert "reviewed that" in host.sh("aurora read mia --wait 30")
    tokens = json.loads(host.sh("aurora token list --json"))["tokens"]
    assert [token for token in tokens if token["name"].endswith("kai")]


def test_the_deploy_hook_and_the_options_enable_https(host, tmp_path):
    name = "node1.example.net"
    authority = certificates.Authority(tmp_path / "authority")
    live = host.folder / "etc/letsencrypt/live" / name
    live.mkdir(parents=True, mode=0o700)
    for source, target in zip(authority.sign("node", f"DNS:{name}"), ("fullchain", "privkey")):
        shutil.copy(source, live / f"{target}.pem")
    (hook,) = re.findall(r"`/(etc/letsencrypt/\S+)`", PAGE)
    write_script(host.folder / hook, DEPLOY_HOOK)
    host.sh(FIRST_DEPLOY)
    for other in ("shop.example.org", f"{name}-0001", f"www.{name}"):
        (live.parent / other).mkdir()
        for source, target in zip(authority.sign(other), ("fullchain", "privkey")):
            shutil.copy(source, live.parent / other / f"{target}.pem")
        host.sh(f"RENEWED_LINEAGE=/etc/letsencrypt/live/{other} /{hook}")
    assert (host.folder / "etc/aurora/key.pem").read_text() == (live / "privkey.pem").read_text()
    configure(host, TLS_LINES)
    curl = f"curl -fsS --noproxy '*' --cacert {authority.file} --resolve {name}:4780:127.0.0.1"
    assert json.loads(host.sh(f"{curl} https://{name}:4780/health"))["status"] == "healthy"
    assert "alive" in host.sh("aurora members", OWNER)
