# SPDX-License-Identifier: Apache-2.0
"""`aurora invite` prints a command that makes another machine a member. An attacker who reads or
alters the traffic between the two machines gains nothing."""

from __future__ import annotations

import contextlib
import http.server
import json
import os
import shlex
import stat
import threading
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List

import pytest
import requests

from harness import Cluster, Node, aurora, secret_file, wait_until
from hosts import Host, connected_hosts

pytestmark = pytest.mark.extended("needs root")


@pytest.fixture(name="member")
def started_member(cluster: Cluster) -> Node:
    keys = secret_file(cluster.folder / "member.keys", aurora("key", "new") + "\n")
    node: Node = cluster.add("member", ["--key-file", keys, "--cluster", "our # one"])
    return node


def invited(node: Node) -> str:
    """Returns the invitation that the node's administrator sends to the new machine."""
    program, command, invitation = shlex.split(aurora("invite", "--data", node.data))
    assert (program, command) == ("aurora", "accept")
    return invitation


@contextlib.contextmanager
def eavesdropper(
    node: Node, change: Callable[[Dict[str, str]], Dict[str, str]] = lambda body: body
) -> Iterator[Any]:
    """Passes requests on to the node, records them, and may change the answers."""
    heard: List[bytes] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            heard.append(self.rfile.read(int(self.headers["Content-Length"])))
            answer = requests.post(node.url(self.path), data=heard[-1], timeout=10)
            heard.append(json.dumps(change(answer.json())).encode())
            self.send_response(answer.status_code)
            self.send_header("Content-Length", str(len(heard[-1])))
            self.end_headers()
            self.wfile.write(heard[-1])

        def log_message(self, *_: Any) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"127.0.0.1:{server.server_port}", heard
        finally:
            server.shutdown()
            thread.join()


def test_one_line_makes_a_machine_a_member(cluster: Cluster, member: Node) -> None:
    new = cluster.folder / "new"
    said = aurora("accept", invited(member), "--data", new)
    assert said.endswith(f"aurora-node --config {new}/node.conf")
    assert stat.S_IMODE((new / "keys").stat().st_mode) == 0o600
    cluster.add("new", ["--config", str(new / "node.conf")], seeds=[])
    cluster.wait_all_alive()
    assert len(member.said("invitation.made")) == len(member.said("invitation.accepted")) == 1


def test_nodes_that_join_at_once_get_different_names(member: Node, tmp_path: Path) -> None:
    for folder in ("first", "second"):
        aurora("accept", invited(member), "--data", tmp_path / folder)
    assert "name = " not in (tmp_path / "first" / "node.conf").read_text()
    assert f'name = "{os.uname().nodename}-2"' in (tmp_path / "second" / "node.conf").read_text()


def test_a_new_node_needs_no_token_and_wants_the_same_ones(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new") + "\n")
    node = cluster.add("closed", ["--key-file", keys, "--access", "all"])
    aurora("accept", invited(node), "--data", cluster.folder / "new")
    assert 'access = "all"' in (cluster.folder / "new" / "node.conf").read_text()


def test_an_invitation_works_once(member: Node, tmp_path: Path) -> None:
    invitation = invited(member)
    aurora("accept", invitation, "--data", tmp_path / "first")
    error = aurora("accept", invitation, "--data", tmp_path / "second", status=3)
    assert "already been used" in error
    assert not list((tmp_path / "second").iterdir())


def test_a_recording_is_worth_nothing(member: Node, tmp_path: Path) -> None:
    secret = invited(member).split("/")[-1]
    key = (member.folder / "member.keys").read_text().strip()
    with eavesdropper(member) as (address, heard):
        aurora("accept", f"{address}/{secret}", "--data", tmp_path / "new")
    assert len(heard) == 2
    for text in heard:
        assert secret.encode() not in text and key.encode() not in text
    again = requests.post(member.url("/v1/accept"), data=heard[0], timeout=10)
    assert again.status_code == 410 and set(again.json()) == {"error"}


def test_a_changed_answer_is_refused(member: Node, tmp_path: Path) -> None:
    def change(body: Dict[str, str]) -> Dict[str, str]:
        text = body["answer"]
        return {"answer": text[:100] + ("A" if text[100] != "A" else "B") + text[101:]}

    secret = invited(member).split("/")[-1]
    with eavesdropper(member, change) as (address, _):
        error = aurora("accept", f"{address}/{secret}", "--data", tmp_path / "new", status=3)
    assert "changed in transit" in error
    assert not list((tmp_path / "new").iterdir())


def test_a_node_with_a_cluster_keeps_it(member: Node, tmp_path: Path) -> None:
    invitation = invited(member)
    aurora("accept", invitation, "--data", tmp_path / "new")
    before = (tmp_path / "new" / "keys").read_text()
    other = invited(member)
    output = aurora("accept", other, "--data", tmp_path / "new", status=3)
    assert "already belongs to a cluster" in output
    assert (tmp_path / "new" / "keys").read_text() == before
    # The failed attempt must not have used up the invitation.
    aurora("accept", other, "--data", tmp_path / "other")


def test_wrong_input_is_named(cluster: Cluster, member: Node, tmp_path: Path) -> None:
    new = tmp_path / "new"
    assert "not an invitation" in aurora("accept", "10.0.0.1:4780", "--data", new, status=1)
    unknown = invited(member)[:-4] + "AAAA"
    assert "no such invitation" in aurora("accept", unknown, "--data", new, status=4)
    for body in ("", "{}", '{"question":1}', '{"question":"AAAA"}'):
        answer = requests.post(member.url("/v1/accept"), data=body, timeout=10)
        assert answer.status_code == 400, body
        assert "question" in answer.json()["error"]
    invitation = invited(member)
    (tmp_path / "file").touch()
    assert "cannot write" in aurora("accept", invitation, "--data", tmp_path / "file", status=3)
    # The failed attempt must not have used up the invitation.
    aurora("accept", invitation, "--data", new)
    keyless = cluster.add("keyless", seeds=[])
    assert "--key-file" in aurora("invite", "--data", keyless.data, status=3)


# --- The service that the packages install ---


@pytest.fixture(name="installed")
def installed_hosts(tmp_path: Path) -> Iterator[List[Host]]:
    with connected_hosts(tmp_path, 3) as hosts:
        for host in hosts:
            host.install_like_the_packages()
        yield hosts


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_two_lines_make_a_cluster_of_new_installations(installed: List[Host]) -> None:
    first, second, _ = installed
    line = first.do("aurora", "invite", "--bind", "10.0.0.1").split()
    assert line[2].startswith("10.0.0.1:4780/")
    with (second.folder / "etc/aurora/node.conf").open("a") as config:
        config.write("log-level = info")  # some editors write no newline at the end
    second.do(*line)
    wait_until(lambda: first.do("aurora", "members").count("alive") == 2, 10, "both are there")
    etc = second.folder / "etc/aurora"
    assert (etc / "keys").read_text() == (first.folder / "etc/aurora/keys").read_text()
    assert stat.S_IMODE((etc / "keys").stat().st_mode) == 0o600
    assert (etc / "keys.old").exists()
    assert stat.S_IMODE((etc / "node.conf").stat().st_mode) == 0o644, "the service reads it"
    again = first.do("aurora", "invite", "--bind", "10.0.0.1").split()
    assert "already" in second.do(*again, status=3)


def invite_from(host: Host, address: str) -> List[str]:
    """Runs `aurora invite` on this host. Returns the command that it prints, split into words."""
    return shlex.split(host.do("aurora", "invite", "--bind", address))


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_a_machine_that_was_invited_invites_others(installed: List[Host]) -> None:
    first, second, third = installed
    second.do(*invite_from(first, "10.0.0.1"))
    config = second.folder / "etc/aurora/node.conf"
    before = config.read_text()
    assert "again with --bind 10.0.0.2" in second.do("sh", "-c", "aurora invite 2>&1 >/dev/null")
    assert config.read_text() == before
    third.do(*invite_from(second, "10.0.0.2"))
    added = config.read_text()[len(before) :]
    assert config.read_text().startswith(before) and "bind" not in added and "access" not in added
    wait_until(lambda: first.do("aurora", "members").count("alive") == 3, 10, "all are there")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_a_machine_that_has_moved_invites_others(installed: List[Host]) -> None:
    first, second, third = installed
    second.do(*invite_from(first, "10.0.0.1"))
    second.ip("address", "delete", "10.0.0.2/24", "dev", "lan")
    second.ip("address", "add", "10.0.0.22/24", "dev", "lan")
    third.do(*invite_from(second, "10.0.0.22"))
    assert 'seed = "10.0.0.22:4747"' in (third.folder / "etc/aurora/node.conf").read_text()
    wait_until(lambda: first.do("aurora", "members").count("alive") == 3, 10, "all are there")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_a_laptop_that_has_invited_others_keeps_working_elsewhere(installed: List[Host]) -> None:
    first, second, third = installed
    second.do(*invite_from(first, "10.0.0.1"))
    invite_from(second, "10.0.0.2")
    second.ip("address", "delete", "10.0.0.2/24", "dev", "lan")
    second.ip("address", "add", "10.0.0.22/24", "dev", "lan")
    assert "host1" in second.do("aurora", "members")
    second.do("systemctl", "restart", "aurora")
    assert "host1" in second.do("aurora", "members")
    third.do(*invite_from(second, "10.0.0.22"))
    wait_until(lambda: first.do("aurora", "members").count("alive") == 3, 10, "all are there")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_what_the_user_has_configured_stays(installed: List[Host]) -> None:
    host = installed[0]
    config = host.folder / "etc/aurora/node.conf"
    original = config.read_text()
    config.write_text(f"{original}bind = 127.0.0.1\n")
    assert "already sets `bind`" in host.do("aurora", "invite", "--bind", "10.0.0.1", status=3)
    assert config.read_text() == f"{original}bind = 127.0.0.1\n"
    before = f"{original}bind = 10.0.0.1\nhttp = 127.0.0.1\naccess = all\n"
    config.write_text(before)
    host.do("systemctl", "restart", "aurora")
    host.do("aurora", "invite", "--bind", "10.0.0.1")
    assert config.read_text() == f"{before}\n# written by `aurora invite`\nhttp = 10.0.0.1\n"


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can make namespaces")
def test_machines_with_the_same_name_get_different_nodes(installed: List[Host]) -> None:
    first, *others = installed
    for host in installed:
        host.rename("raspberrypi")
    first.do("systemctl", "restart", "aurora")
    commands = [invite_from(first, "10.0.0.1") for _ in others]
    for number, (host, command) in enumerate(zip(others, commands), 2):
        name = f"raspberrypi-{number}"
        assert f"the new node is named {name}," in host.do(*command)
        wait_until(lambda name=name: name in first.do("aurora", "members"), 10, f"{name} is there")


@pytest.mark.parametrize("words", [(), ("--bind", "127.0.0.1")])
def test_invite_without_a_node_is_a_usage_error(words: tuple[str, ...]) -> None:
    assert "--data DIR is missing" in aurora("invite", *words, status=1)
