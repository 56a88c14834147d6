# SPDX-License-Identifier: Apache-2.0
"""Overridden settings are reported, and `--check` passes only what can start."""

import contextlib
import json
import os
import pathlib
import pwd
import signal
import socket
import subprocess
import tempfile

import pytest
from harness import NODE, aurora, ended, environment, secret_file, wait_until
from own_network import own_network  # noqa: F401

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")


def check(*options, **variables):
    return ended(NODE, "--check", *options, env=environment(**variables))


def starts(*options, **more):
    with subprocess.Popen([NODE, *options], stderr=subprocess.PIPE, text=True, env=environment(),
                          **more) as node:  # fmt: skip
        is_ready = any(" ready: " in line for line in node.stderr)
        node.kill()
    return is_ready


def test_check_names_each_overridden_value_and_its_source(tmp_path):
    config = tmp_path / "node.conf"
    config.write_text("zone = one\nzone = two\nseed = ::1\nseed = ::2\nttl = 5m\nttl = 300\n")
    done = check("--config", config, "--zone", "four", "--seed", "::3", AURORA_ZONE="three")
    zone, seed = done.stderr.splitlines()
    assert done.returncode == 0 and zone.index('"four" (command line)') < zone.index('"one"')
    for value, source in (("one", ":1"), ("two", ":2"), ("three", "AURORA_ZONE")):
        assert zone.split(f'"{value}" (')[1].split(")")[0].endswith(source)
    assert '"::1, ::2"' in seed and '"::3"' in seed
    assert check("--http", "4790", AURORA_DEFAULT_HTTP="127.0.0.1").stderr == ""


def test_node_logs_overridden_settings_at_startup_and_at_a_reload(cluster, tmp_path):
    config = tmp_path / "node.conf"
    config.write_text("data = /nowhere\n")
    node = cluster.add("node", ["--config", config, "--log-format", "json"])

    def logged(event, field):
        lines = [json.loads(line) for line in node.log().splitlines(True) if line.endswith("\n")]
        return [line[field] for line in lines if line["event"] == event]

    wait_until(lambda: logged("data.directory", "path") == [str(node.data)], 5, "it is logged")
    assert logged("config.overridden", "option") == ["data"]
    config.write_text("log-level = debug\nlog-level = info\n")
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: logged("config.overridden", "option") == ["data", "log-level"], 5, "again")


@pytest.mark.usefixtures("own_network")
@pytest.mark.parametrize("line, can_start", [
    ("--bind 10.9.9.9", False), ("--http 10.9.9.9", False), ("--dns 10.9.9.9", False),
    ("--stun 10.9.9.9", False), ("--dns 4747", False), ("--http 127.0.0.1,0.0.0.0", False),
    ("--http 127.0.0.1,10.9.9.9", True), ("--http 4747 --dns off --stun 4780", True),
])  # fmt: skip
def test_check_agrees_with_the_node_about_addresses(line, can_start):
    words = [*line.split(), "--access", "open"]
    assert starts(*words) == can_start
    assert check(*words).returncode == (0 if can_start else 1)


def test_check_tolerates_only_the_running_nodes_own_ports(cluster, tmp_path):
    node = cluster.add("node")
    assert check("--data", node.data, "--http", node.http, "--bind", node.gossip).stderr == ""
    assert node.http in check("--data", tmp_path / "other", "--http", node.http).stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can check as another user")
@pytest.mark.parametrize("name", ["node.conf", "data/identity", "data/lock", "data/snapshot"])
def test_check_by_root_agrees_with_the_node_about_files(name):
    user = pwd.getpwnam("nobody").pw_uid
    with tempfile.TemporaryDirectory() as text:  # not tmp_path, which only root can read
        folder = pathlib.Path(text)
        (folder / "node.conf").write_text("bind = 127.0.0.1:0\nhttp = 127.0.0.1:0\n")
        options = ["--config", folder / "node.conf", "--data", folder / "data"]
        os.chown(folder, user, -1)
        assert starts(*options, user=user)
        (folder / name).touch()
        os.chown(folder / name, user, -1)
        assert check(*options).returncode == 0
        os.chown(folder / name, 0, 0)
        (folder / name).chmod(0o600)
        assert check(*options).returncode == 1 and not starts(*options, user=user)


@pytest.mark.parametrize("words", [["drain"], ["leave"], ["join", "127.0.0.1:1"], ["invite"]])
def test_local_commands_refuse_to_act_for_another_node(cluster, words):
    local, other = cluster.add("local", seeds=[]), cluster.add("other", seeds=[])
    aurora(*words, "--node", other.url(""), "--data", local.data, status=1)
    assert local.is_running() and not local.said("leaving")


def test_drain_accepts_another_address_of_the_local_node(cluster):
    node = cluster.add("node", ["--http", "127.0.0.1:0", "--http", "127.0.0.2:0"])
    aurora("drain", "--node", node.http.replace("127.0.0.1", "127.0.0.2"), "--data", node.data)
    assert not node.is_running()


@pytest.mark.usefixtures("own_network")
def test_shared_random_port_avoids_those_in_use(cluster):
    pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").write_text("40000 40999")
    with contextlib.ExitStack() as stack:
        for port in range(40000, 41000, 3):
            stack.enter_context(socket.create_server(("127.0.0.2", port)))
        for number in range(12):
            node = cluster.add(f"n{number}", ["--http", "127.0.0.1:0", "--http", "127.0.0.2:0"], [])
            assert (int(node.http.split(":")[1]) - 40000) % 3 != 0
            node.kill()


def test_a_node_that_has_lost_its_cluster_does_not_report_agreement(cluster, tmp_path):
    seed = cluster.add("seed", ["--key-file", secret_file(tmp_path / "new", aurora("key", "new"))])
    old = secret_file(tmp_path / "old", aurora("key", "new"))
    lost = cluster.add("lost", ["--key-file", old, "--join-wait", "0.1"], seeds=[seed])
    wait_until(lambda: lost.status()["trouble"], 10, "it is alone")
    aurora("members", "--all", "--data", lost.data, status=7)


def test_the_log_counts_no_internal_peers(cluster, tmp_path):
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", aurora("key", "new"))]
    seed = cluster.add("seed")
    seed.register("p")
    aurora("token", "new", "--can", "read", "--data", seed.data)
    wait_until(lambda: seed.get("/v1/peers?archetype=aurora-order").json()["peers"], 5, "listed")
    late = cluster.add("late")
    lines, _ = wait_until(lambda: late.said("converged"), 10, "it has converged")
    assert "peers=1" in lines[0]


@pytest.mark.parametrize("data", ["link", "link/a", "new/LONG", "lock", "snapshot"])
def test_check_refuses_a_data_directory_that_cannot_be_made_or_used(tmp_path, data):
    (tmp_path / "link").symlink_to("gone/x")
    for name in ("lock", "snapshot"):
        (tmp_path / name / name).mkdir(parents=True)
    path = tmp_path / data.replace("LONG", "x" * 256)
    options = "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", path
    done = check(*options)
    assert done.returncode == 1 and "--data" in done.stderr
    assert not starts(*options)


def test_check_names_a_repeated_setting_of_a_service():
    service = "web 127.0.0.1:80 archetype=a archetype=b check=http check-port=81 path=/id=a id=a"
    assert check("--service", service).stderr == ""
    done = check("--service", service + " ID=b")
    assert done.returncode == 0 and "id=a" in done.stderr and "ID=b" in done.stderr
