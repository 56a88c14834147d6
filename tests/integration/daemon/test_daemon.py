# SPDX-License-Identifier: Apache-2.0
"""The daemon's options, signals, files and keys, tested with one or two nodes."""

import json
import os
import pathlib
import re
import signal
import socket
import stat
import subprocess
import time

import pytest
import requests
from harness import BUILD, NODE, aurora, ended, free_port, signal_twice, wait_until


def run(*options):
    """Runs a node that should exit by itself. Returns (status, output)."""
    done = ended(NODE, *options, stderr=subprocess.STDOUT, timeout=10)
    return done.returncode, done.stdout


@pytest.mark.parametrize("program", ["aurora", "aurora-node", "aurora-sim"])
def test_the_version_is_the_second_word_and_a_commit_may_follow(program):
    said = subprocess.check_output([str(BUILD / program), "--version"], text=True)
    assert re.fullmatch(rf"{program} \d+\.\d+\.\d+( \([0-9a-f]{{7,}}(-dirty)?\))?\n", said)


def test_a_port_in_use_and_a_directory_in_use_are_named(node, tmp_path):
    status, output = run("--bind", node.gossip, "--http", "127.0.0.1:0")
    assert status == 1
    assert f"--bind {node.gossip}" in output
    status, output = run("--bind", "127.0.0.1:0", "--http", node.http)
    assert status == 1
    assert f"--http {node.http}" in output
    status, output = run("--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", str(node.data))
    assert status == 1
    assert "in use by another node" in output and str(node.process.pid) in output


def test_json_log_lines_and_ports_file_say_the_chosen_ports(cluster):
    node = cluster.add("n0", ["--log-format", "json"])
    wait_until(lambda: '"event":"ready"' in node.log(), 5, "ready is logged")
    lines = [json.loads(line) for line in node.log().splitlines()]
    ready = next(line for line in lines if line["event"] == "ready")
    assert ready["gossip"] == node.gossip and ready["http"] == node.http
    assert not node.http.endswith(":0")
    assert stat.S_IMODE((node.data / "identity").stat().st_mode) == 0o600
    assert stat.S_IMODE((node.data / "control.sock").stat().st_mode) == 0o600


def test_sigterm_leaves_within_two_seconds_and_tidies_up(cluster):
    nodes = cluster.start(2)
    started = time.monotonic()
    assert nodes[1].stop() == 0
    assert time.monotonic() - started < 2
    assert not (nodes[1].data / "ports.json").exists()
    assert not (nodes[1].data / "control.sock").exists()
    wait_until(lambda: nodes[0].members().get("n1") == "left", 2, "n1 is known to have left")


def test_a_second_signal_stops_at_once(cluster):
    node = cluster.start(2)[0]
    signal_twice(node.process)
    assert node.process.wait(10) == 0
    assert node.said("leaving") and "stopping immediately" in node.log()
    assert not node.said("left")


def test_sighup_reads_seeds_and_log_level_again(cluster, tmp_path):
    first = cluster.add("n0")
    config = tmp_path / "node.conf"
    config.write_text("log-level = info\n")
    second = cluster.add("n1", ["--config", str(config), "--rejoin-interval", "0.2"], seeds=[])
    third = cluster.add("n2", seeds=[])
    assert second.members() == {"n1": "alive"}
    config.write_text(f"log-level = debug\nseed = {first.gossip}\nseed = {third.gossip}\n")
    second.process.send_signal(signal.SIGHUP)
    # The node tries one seed per --rejoin-interval, here 0.2 s, so it soon reaches both new seeds.
    wait_until(lambda: second.sees_alive(["n0", "n1", "n2"]), 5, "the new seeds are asked")
    assert first.register("p").status_code == 200
    wait_until(lambda: "peer.up" in second.log(), 5, "debug lines")
    config.write_text("ttl = never\n")
    second.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "reload.failed" in second.log(), 5, "the mistake is named")
    assert f"{config}:1: ttl" in second.log()
    assert second.sees_alive(["n0", "n1"])


def test_sighup_names_what_needs_a_restart(cluster, tmp_path):
    config = tmp_path / "node.conf"
    config.write_text("log-level = info\nttl = 60\n")
    node = cluster.add("n0", ["--config", str(config)])
    config.write_text("log-level = debug\nttl = 70\nzone = west\n")
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "reload.restart_needed" in node.log(), 5, "it says so")
    lines = [line for line in node.log().splitlines() if "reload.restart_needed" in line]
    assert len(lines) == 1
    assert lines[0].endswith('options="zone, ttl"')


def test_any_ipv6_address_takes_clients_of_both_families(needs_ipv6, cluster):
    node = cluster.add("n0", ["--http", "[::]:0"])
    port = node.http.rsplit(":", 1)[1]
    for host in ("127.0.0.1", "[::1]"):
        answer = requests.get(f"http://{host}:{port}/health", timeout=5)
        assert answer.json() == {"status": "healthy"}


def test_http_may_have_the_port_number_of_the_packets(cluster):
    addr = f"127.0.0.1:{free_port()}"
    node = cluster.add("n0", ["--bind", addr, "--http", addr])
    assert node.gossip == node.http == addr
    assert node.get("/health").json() == {"status": "healthy"}


def test_the_control_socket_tells_how_the_node_is(cluster):
    url = 'http://node.example.net/"a"'
    node = cluster.add("n0", ["--http-url", url])
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(str(node.data / "control.sock"))
        link.sendall(b'{"command":"status"}\n')
        status = json.loads(link.makefile().readline())
    assert status["ok"] and status["members"] == 1 and status["http_url"] == url


def test_two_nodes_with_one_name_both_say_so_and_run_on(cluster, tmp_path):
    first = cluster.add("same")
    (tmp_path / "other").mkdir()
    cluster.folder = tmp_path / "other"
    second = cluster.add("same", seeds=[first])
    for node in (first, second):
        wait_until(lambda n=node: "conflict.name" in n.log(), 10, "the conflict is logged")
        assert node.is_running()


def test_a_copied_identity_ends_with_a_status_of_its_own(cluster, tmp_path):
    first = cluster.add("n0")
    other = cluster.add("n1")
    wait_until(lambda: first.sees_alive(["n0", "n1"]), 10, "two")
    copy = tmp_path / "copy"
    copy.mkdir()
    (copy / "identity").write_bytes((other.data / "identity").read_bytes())
    status, output = run(
        *["--name", "copy", "--data", str(copy), "--seed", first.gossip],
        *["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--cluster", cluster.name],
    )
    assert status == 3
    assert "conflict.key_in_use" in output and other.gossip in output
    assert other.is_running()


def test_a_copy_of_its_own_seed_reports_the_conflict(cluster, tmp_path):
    """This happens when the first machine is cloned to make a second one."""
    first = cluster.add("n0")
    copy = tmp_path / "copy"
    copy.mkdir()
    (copy / "identity").write_bytes((first.data / "identity").read_bytes())
    status, output = run(
        *["--name", "copy", "--data", str(copy), "--seed", first.gossip],
        *["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--cluster", cluster.name],
    )
    assert status == 3
    assert "conflict.key_in_use" in output and first.gossip in output
    assert first.is_running()


def test_a_disk_that_refuses_changes_stops_no_start_and_is_used_when_it_takes_them(cluster):
    """Directories block the files that the node wants to write, which has the effect of a full
    disk."""
    node = cluster.add("n0").wait_converged()
    assert node.stop() == 0
    node.options += ["--bind", node.gossip, "--http", node.http]
    in_the_way = [node.data / name for name in ("snapshot.tmp", "ports.json.tmp", "control.sock")]
    for path in in_the_way:
        path.mkdir()
    node.start(wait=False)
    wait_until(lambda: node.said("store.write_failed"), 10, "the log says so")
    wait_until(lambda: node.said("ports.failed") and node.said("control.failed"), 10, "both fail")
    node.wait_converged()
    assert node.register("late").status_code == 200 and "late" in node.peers()
    told = aurora("--node", node.url(""), "status")
    assert re.search("^storage +failing$", told, re.M), told
    for path in in_the_way:
        path.rmdir()
    wait_until(lambda: node.said("store.recovered"), 10, "it can be written again")
    node.wait_ready()
    node.wait_saved("late")
    assert re.search("^storage +ok$", aurora("--data", str(node.data), "status"), re.M)
    wait_until((node.data / "control.sock").is_socket, 10, "the control socket is there")
    aurora("--data", str(node.data), "leave")
    assert node.process.wait(10) == 0


def test_without_data_a_node_runs_and_says_that_nothing_is_kept(tmp_path):
    log = tmp_path / "log"
    with open(log, "wb") as output:
        process = subprocess.Popen(
            [str(NODE), "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-format", "json"],
            stderr=output,
            cwd=tmp_path,
        )
    try:
        wait_until(lambda: '"event":"ready"' in log.read_text(), 10, "it is up")
        lines = [json.loads(line) for line in log.read_text().splitlines()]
        assert "data.none" in [line["event"] for line in lines]
        http = next(line for line in lines if line["event"] == "ready")["http"]
        assert requests.get(f"http://{http}/health", timeout=5).json() == {"status": "healthy"}
    finally:
        process.terminate()
        assert process.wait(5) == 0
    assert [path.name for path in pathlib.Path(tmp_path).iterdir()] == ["log"]


def test_a_log_that_nobody_reads_stops_nothing(tmp_path):
    """Standard error is a full pipe. The node must still answer."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    try:
        while True:
            os.write(writer, b"x" * 65536)
    except BlockingIOError:
        pass
    os.set_blocking(writer, True)
    data = tmp_path / "data"
    process = subprocess.Popen(
        [str(NODE), "--name", "n", "--data", str(data), "--log-level", "debug"]
        + ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"],
        stderr=writer,
    )
    try:
        ports = data / "ports.json"
        wait_until(lambda: ports.exists() and json.loads(ports.read_text()), 10, "it is up")
        url = "http://" + json.loads(ports.read_text())["http"]
        wait_until(lambda: requests.get(url + "/v1/status", timeout=5).ok, 10, "it answers")
        for i in range(50):
            body = {"peer_id": f"p{i}", "address": "10.0.0.1", "port": 1}
            assert requests.post(url + "/register", json=body, timeout=5).status_code == 200
    finally:
        process.terminate()
        assert process.wait(10) == 0
        os.close(reader)
        os.close(writer)
