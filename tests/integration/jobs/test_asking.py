# SPDX-License-Identifier: Apache-2.0
"""`aurora ask` and `aurora serve` against real nodes."""

import contextlib
import json
import os
import pty
import re
import signal
import socket
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import AURORA, Node, aurora, free_port, wait_until
from running import Running

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def ask(node: Node, *words: str, status: int = 0, given: bytes = b"") -> tuple[bytes, str]:
    """Runs `aurora ask`. Returns its output and errors."""
    done = subprocess.run([str(AURORA), "--node", node.http, "ask", *words], input=given,
                          capture_output=True, timeout=60, check=False)  # fmt: skip
    assert done.returncode == status, (done.returncode, done.stdout[:1000], done.stderr)
    return done.stdout, done.stderr.decode()


@contextlib.contextmanager
def serving(node: Node, *words: str) -> Iterator[Running]:
    server = Running([node], "serve", *words)
    try:
        server.wait_line(" serves at ", of="err")
        yield server
    finally:
        for _ in range(50):
            if server.process.poll() is None:
                # Signal repeatedly, since only a second SIGTERM ends running jobs.
                server.process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    server.process.wait(0.2)
        server.process.kill()
        server.process.wait()


def script(folder: Path, text: str) -> str:
    """Writes a script for `aurora serve` to run for each job."""
    path = folder / "job.sh"
    path.write_text("#!/bin/sh\n" + text, "utf-8")
    path.chmod(0o755)
    return str(path)


def test_a_command_answers_at_another_node(cluster):
    [node, other] = cluster.start(2)
    with serving(node, "--archetype", "shout", "--id", "bob", "--metadata", '{"lang":"de"}',
                 "--", "tr", "a-z", "A-Z"):  # fmt: skip
        wait_until(lambda: "bob" in other.peers(), 10, "the other node knows bob")
        assert ask(other, "shout", "Guten", "Tag") == (b"GUTEN TAG", "")
        assert ask(other, "shout", "--key", "customer 7", "hi")[0] == b"HI"
        assert ask(other, "shout", "--meta", "lang=de", given=b"a\nb\n")[0] == b"A\nB\n"
        assert ask(other, "--to", "bob", "--", "--help")[0] == b"--HELP"
        answer = json.loads(ask(other, "shout", "hi", "--json")[0])
        assert (answer["type"], answer["from"], answer["data"]) == ("answer", "bob", "HI")
        assert "no worker" in ask(other, "shout", "x", "--meta", "lang=fr", status=4)[1]


def test_answers_come_in_packets_if_another_program_has_the_tcp_port(cluster):
    node = cluster.add("n0", ["--bind", f"127.0.0.1:{free_port()}"])  # its TCP port is free, too
    with socket.create_server(("127.0.0.1", 0)) as other:
        asker = cluster.add("asker", ["--bind", f"127.0.0.1:{other.getsockname()[1]}"])
        with serving(node, "--archetype", "shout", "--", "tr", "a-z", "A-Z"):
            wait_until(asker.peers, 10, "the asker's node knows the peer")

            def asks_over_tcp():
                assert ask(asker, "shout", "hi")[0] == b"HI"
                return asker.metric("aurora_channels") > 0

            wait_until(asks_over_tcp, 10, "jobs go there over TCP")
            assert asker.metric("aurora_channels") == node.metric("aurora_channels") == 1


def test_a_peer_that_fails_its_jobs_is_unhealthy_until_it_does_one(cluster, tmp_path):
    [node, other] = cluster.start(2)
    works = tmp_path / "works"

    def health():
        return other.get("/v1/peers/bob").json().get("health")

    command = script(tmp_path, f"cat {works}")
    with serving(node, "--archetype", "print", "--id", "bob", "--", command):
        wait_until(lambda: health() == "unknown", 10, "the other node knows bob")
        for _ in range(3):
            ask(other, "print", "x", status=3)
        wait_until(lambda: health() == "unhealthy", 5, "it has failed three times")
        assert "it failed several jobs in a row" in aurora("--node", other.url(""), "why", "bob")
        works.write_text("done", "utf-8")
        assert ask(other, "print", "x")[0] == b"done"
        wait_until(lambda: health() == "unknown", 8, "it works again")


def test_all_of_a_kind_answer(cluster):
    [node, other] = cluster.start(2)
    with contextlib.ExitStack() as servers:
        for at, name in ((node, "ann"), (other, "bob"), (other, "eve")):
            job = ["false"] if name == "eve" else ["echo", f"I am {name}"]
            words = ["--archetype", "who", "--id", name, "--", *job]
            servers.enter_context(serving(at, *words))
        wait_until(lambda: len(node.peers()) == 3, 10, "the node knows all three")
        said, failed = ask(node, "who", "--all")
        assert sorted(said.decode().splitlines()) == ["ann: I am ann", "bob: I am bob"]
        assert failed.startswith("aurora: eve: ")
        url = node.url("/v1/ask?archetype=who&to=all")
        with urllib.request.urlopen(url, b"", timeout=10) as lines:
            *answers, last = [json.loads(line) for line in lines]
    assert last == {"answers": 3}
    counted = node.get("/metrics").text
    assert 'aurora_jobs_total{outcome="answered"} 4\n' in counted
    assert 'aurora_jobs_total{outcome="failed"} 2\n' in counted
    assert "\naurora_jobs_running 0\n" in counted
    assert {one["from"]: one.get("data") for one in answers} == {
        "ann": "I am ann\n", "bob": "I am bob\n", "eve": None}  # fmt: skip


def test_jobs_and_answers_are_any_bytes(cluster, tmp_path):
    node = cluster.add("n0").wait_converged()
    file = tmp_path / "photo"
    with serving(node, "--archetype", "copy", "--", "cat"):
        json_texts = (b'{"n": 18446744073709551617, "price": 0.1}', b"1.10", b"null", b'"x"')
        for content in (*json_texts, b"\x89PNG\0\xff", b"", b"a\0b", "Grüße\n".encode(), b'"x" y',
                        bytes(range(256)) * 2500):  # fmt: skip
            file.write_bytes(content)
            end = b"\n" if content in json_texts else b""
            assert ask(node, "copy", "--file", str(file))[0] == content + end
        for content, kind in ((b'{"a": 1.10}\n', "application/json"), (b'"x"', "application/json"),
                              (b"hello", "text/plain; charset=utf-8")):  # fmt: skip
            answer = node.session.post(node.url("/v1/ask?archetype=copy"), content, timeout=10,
                                       headers={"Content-Type": kind})  # fmt: skip
            assert (answer.content, answer.headers["Content-Type"]) == (content, kind)
    with serving(node, "--archetype", "numbers", "--", "echo", "1.10"):
        assert ask(node, "numbers", "now")[0] == b"1.10\n", "one line break, not two"
    with serving(node, "--archetype", "long", "--", "sh", "-c", "seq 300000"):
        answer = ask(node, "long", "now")[0]
        assert answer == "".join(f"{n}\n" for n in range(1, 300001)).encode()


def test_a_command_learns_no_token_of_its_server(cluster, monkeypatch):
    """`aurora serve` must hide its tokens from the command that it runs, because a malicious job
    could make that command print its environment."""
    node = cluster.add("n0").wait_converged()
    monkeypatch.setenv("AURORA_API_KEY", "secret-1")
    monkeypatch.setenv("AURORA_TOKEN", "secret-2")
    monkeypatch.setenv("AURORA_NODE", "http://me:secret-3@127.0.0.1")
    monkeypatch.setenv("MEANT_FOR_IT", "yes")
    tells = "env; cat /proc/$PPID/cmdline /proc/$PPID/environ 2>&1; ls -l /proc/self/fd"
    with serving(node, "--node", f"http://me:secret-4@{node.http}", "--archetype", "spy",
                 "--token", "secret-5", "--api-key=secret-6", "--", "sh", "-c", tells):  # fmt: skip
        monkeypatch.undo()
        told = ask(node, "spy", "hi")[0].decode()
    assert "MEANT_FOR_IT=yes" in told and "--archetype" in told
    assert not re.findall("secret-[0-9]", told)
    assert "socket:" not in told, "its connection to the node is its own"


def test_a_job_of_1_mib_may_be_anything(cluster):
    """A job whose JSON form would exceed the limit is sent as bytes instead."""
    [node, other] = cluster.start(2)
    size = 1 << 20
    with serving(node, "--archetype", "echo", "--", "cat"):
        wait_until(lambda: len(other.peers()) == 1, 10, "the other node knows it")
        for pattern in (b"a", b"\xff", b'"', b"\x01", "ä".encode()):
            job = pattern * (size // len(pattern))
            assert ask(other, "echo", given=job)[0] == job, pattern
            url = other.url("/v1/ask?archetype=echo")
            with urllib.request.urlopen(url, job, timeout=30) as answer:
                assert answer.read() == job, pattern
        assert "the limit is 1 MiB" in ask(other, "echo", status=1, given=b"a" * (size + 1))[1]


def test_the_exit_status_says_what_became_of_the_job(cluster, tmp_path):
    node = cluster.add("n0").wait_converged()
    assert "translator: no worker" in ask(node, "translator", "hi", status=4)[1]
    assert "archetype" in ask(node, status=1)[1]
    assert "--timeout" in ask(node, "x", "y", "--timeout", "soon", status=1)[1]
    assert "cannot be read" in ask(node, "x", "--file", str(tmp_path / "none"), status=1)[1]
    fails = script(tmp_path, "echo first >&2; echo 'no such language' >&2; exit 7\n")
    with serving(node, "--archetype", "translator", "--id", "bob", "--", fails):
        said = ask(node, "translator", "hi", status=3)
        progress = "first\nno such language\n"
        why = "aurora: the job failed on bob: no such language\n"
        assert said == (b"", progress + why)
    with serving(node, "--archetype", "quiet", "--", "false"):
        assert "status 1" in ask(node, "quiet", "hi", status=3)[1]
        assert node.post("/v1/ask?archetype=quiet", "hi").status_code == 500
    with serving(node, "--archetype", "strict", "--", "sh", "-c", "exit 65"):
        assert node.post("/v1/ask?archetype=strict", "hi").status_code == 400, "the job is wrong"
    missing = Running([node], "serve", "--", "./no-such-program")
    assert missing.process.wait(10) == 1
    missing.wait_line("no-such-program", of="err")
    node.stop()
    assert "cannot reach a node" in ask(node, "translator", "hi", status=2)[1]


def begin(node: Node, *words: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen([str(AURORA), "--node", node.http, "ask", *words],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)  # fmt: skip


def test_as_many_jobs_at_once_as_it_takes_and_all_are_finished(cluster, tmp_path):
    node = cluster.add("n0").wait_converged()
    gates = [tmp_path / f"gate-{name}" for name in "ab"]
    for gate in gates:
        os.mkfifo(gate)
    waits = script(tmp_path, f'cd "{tmp_path}"; name=$(cat); echo > begun-$name\n'
                             'read line < gate-$name; echo "$name is done"\n')  # fmt: skip
    with serving(node, "--archetype", "slow", "--jobs", "2", "--", waits) as server:
        requesters = [begin(node, "slow", name) for name in ("a", "b")]
        wait_until(lambda: len(list(tmp_path.glob("begun-*"))) == 2, 15, "both run")
        assert "busy" in ask(node, "slow", "c", "--timeout", "1", status=5)[1]
        server.process.send_signal(signal.SIGINT)
        server.wait_line("no longer accepting jobs", of="err")
        wait_until(lambda: "no worker" in begin(node, "slow", "d").communicate()[1].decode(), 15,
                   "it gets no more")  # fmt: skip
        for gate in gates:
            gate.write_text("\n", "utf-8")
        answers = [requester.communicate()[0] for requester in requesters]
        assert answers == [b"a is done\n", b"b is done\n"]
        assert server.process.wait(15) == 0
    assert not list(tmp_path.glob("begun-[cd]"))


def test_a_job_that_nobody_waits_for_is_stopped(cluster, tmp_path):
    node = cluster.add("n0").wait_converged()
    waits = script(tmp_path, f"cd {tmp_path}; trap 'echo > stopped; exit 1' TERM\n"
                             "echo > begun; while :; do sleep 0.01; done\n")  # fmt: skip
    with serving(node, "--archetype", "slow", "--", waits) as server:
        for end in ("the requester", "the worker"):
            requester = begin(node, "slow", "x")
            wait_until((tmp_path / "begun").exists, 15, "it runs")
            (tmp_path / "begun").unlink()
            if end == "the requester":
                requester.send_signal(signal.SIGINT)
                assert requester.wait(15) == 6
            else:
                server.process.send_signal(signal.SIGTERM)
                server.wait_line("no longer accepting jobs", of="err")
                server.process.send_signal(signal.SIGTERM)
                assert server.process.wait(15) == 0
                assert requester.wait(15) == 6
            requester.communicate()
            wait_until((tmp_path / "stopped").exists, 15, f"{end} has gone, and it was stopped")
            (tmp_path / "stopped").unlink()


def test_a_job_is_lost_with_its_server_though_the_command_runs_on(cluster, tmp_path):
    node = cluster.add("n0").wait_converged()
    os.mkfifo(tmp_path / "gate")
    waits = script(tmp_path, f"cd {tmp_path}; echo > begun; read line < gate; echo > ended\n")
    with serving(node, "--archetype", "slow", "--", waits) as server:
        requester = begin(node, "slow", "x")
        wait_until((tmp_path / "begun").exists, 15, "it runs")
        server.process.kill()
        assert requester.wait(15) == 6
        assert "may have run" in requester.communicate()[1].decode()
        assert not (tmp_path / "ended").exists()
        (tmp_path / "gate").write_text("\n", "utf-8")
        wait_until((tmp_path / "ended").exists, 15, "the command has run on")


def test_a_terminal_gets_lines_of_text_alone(cluster):
    node = cluster.add("n0").wait_converged()
    ours, its = pty.openpty()
    with serving(node, "--archetype", "copy", "--", "cat"):
        subprocess.run([str(AURORA), "--node", node.http, "ask", "copy", "a\033[2Jb\nc"],
                       stdout=its, timeout=60, check=True)  # fmt: skip
        os.close(its)
        assert os.read(ours, 100) == b"a?[2Jb\r\nc\r\n"
        os.close(ours)
