# SPDX-License-Identifier: Apache-2.0
"""How a service under `aurora run` ends: stop signals, lease tickets and access tokens."""

import contextlib
import os
import signal
import socket
import subprocess

import pytest

from harness import aurora, free_port, secret_file, wait_until
from running import Running
from test_run import IDLE, TIMEOUT_S, listed, pid_in, run_alone, wait_listed
from test_run_checks import Check, record, wait_health

pytestmark = pytest.mark.extended("needs nginx and HAProxy")

DOWNLOAD_BYTES = 32 << 20  # more than the sockets between nginx and the test can buffer
NGINX = """user root; pid {folder}/{port}.pid; events {{}}
http {{ access_log off; server {{ listen 127.0.0.1:{port} sndbuf=64k; root {folder};
                                  location = / {{ return 200 {port}; }} }} }}"""
HAPROXY = """resolvers aurora
  nameserver node 127.0.0.1:{dns}
  timeout resolve 100ms
listen web
  mode http
  retries 0
  bind 127.0.0.1:{port}
  server-template web 2 _web._tcp.aurora resolvers aurora resolve-opts allow-dup-ip init-addr none
"""


def is_closed(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGQUIT])
def test_nginx_is_replaced_behind_haproxy_during_a_download(cluster, tmp_path, stop):
    dns, front, old, new = (free_port() for _ in range(4))
    node = cluster.add("n", ["--dns", f"127.0.0.1:{dns}"])
    with open(tmp_path / "big", "wb") as big:
        big.truncate(DOWNLOAD_BYTES)
    (tmp_path / "haproxy").write_text(HAPROXY.format(dns=dns, port=front))

    def get(path="", **options):
        return node.session.get(f"http://127.0.0.1:{front}/{path}", timeout=TIMEOUT_S, **options)

    def start(port):
        config = tmp_path / f"{port}.conf"
        config.write_text(NGINX.format(folder=tmp_path, port=port))
        running = stack.enter_context(Running(
            [node], "run", "--archetype=web", f"--port={port}", "--check=/", "--stop-signal=QUIT",
            "--drain-delay=3s", "nginx", "-e", "stderr", "-c", str(config), "-g", "daemon off;"))
        wait_until(lambda: get().text == str(port), TIMEOUT_S, "HAProxy uses the server")
        return running

    with contextlib.ExitStack() as stack:
        haproxy = stack.enter_context(subprocess.Popen(["haproxy", "-f", tmp_path / "haproxy"]))
        stack.callback(haproxy.kill)
        first, statuses = start(old), set()
        download = get("big", stream=True)
        start(new)
        first.process.send_signal(stop)
        wait_until(lambda: statuses.add(get().status_code) or is_closed(old), TIMEOUT_S, "the stop")
        assert statuses | {get().status_code for _ in range(4)} == {200}
        first.wait_line("to exit after SIGQUIT", of="err")
        assert len(download.content) == DOWNLOAD_BYTES
        assert first.process.wait(TIMEOUT_S) == 0


def test_server_behind_a_start_script_gets_the_stop_signal(node):
    server = "trap 'echo graceful; exit' USR1; echo ready; sleep 600 & wait"
    with Running([node], "run", "--stop-signal=sigusr1", "--drain-delay=0s",
                 "sh", "-c", 'sh -c "$0"; exit', server) as running:
        running.wait_line("ready")
        running.process.terminate()
        running.wait_line("graceful")


def test_daemon_that_forks_is_reported():
    assert "foreground" in run_alone("sh", "-c", "sleep 600 &").stderr
    assert "foreground" not in run_alone("true").stderr


@pytest.fixture
def keyed(cluster, tmp_path):
    cluster.options += ["--key-file", secret_file(tmp_path / "keys", aurora("key", "new"))]
    return cluster


@pytest.mark.parametrize("fault", ["kill", "freeze"])
def test_peer_is_removed_while_its_only_node_is_down(keyed, fault):
    own, other, _ = keyed.start(3)
    with Running([own], "run", "--archetype=web", "--ttl=9m", "--drain-delay=0s", *IDLE) as running:
        running.wait_line("is registered", of="err")
        wait_listed(other)
        getattr(own, fault)()
        assert running.ends(signal.SIGTERM, TIMEOUT_S) == -signal.SIGTERM
        assert not listed(other) and "not confirmed" not in str(running.err)
        assert other.status()["services_down"] == 0


@pytest.mark.parametrize("ending", ["revoke", "expire", "kill", "status 99"])
def test_command_check_outlasts_its_only_node(keyed, tmp_path, ending):
    keyed.options += ["--access", "write"]
    own, other = keyed.start(2)
    tokens, check = ["--node", other.http, "--data", other.data, "token"], Check(tmp_path, "true")
    token = aurora(*tokens, "new", "--can=register", "--for", "15s" if ending == "expire" else "1h")
    with Running([own], "--access-token", token, *check.words, "--ttl=9m", *IDLE) as running:
        running.wait_line("is registered", of="err")
        own.stop()
        check.set("echo disk full; false")
        assert "disk full" in wait_health(other, "unhealthy")["health_reason"]
        check.set("true")
        assert wait_health(other, "healthy")["status"] != "orphaned"
        if ending == "revoke":
            aurora(*tokens, "revoke", token)
        elif ending == "kill":
            running.process.kill()
        elif ending == "status 99":
            check.set("exit 99")
        wait_health(other, None)
        assert other.status()["services_down"] == (ending != "status 99")


def test_supervisor_runs_a_check_that_no_node_can_take_over(keyed, tmp_path):
    own, other = keyed.start(2)
    port, page = free_port(), tmp_path / "page"
    page.touch()
    with Running([own], "run", "--id=p", f"--port={port}", "--check=/page", "--check-interval=1",
                 "busybox", "httpd", "-f", "-p", f"127.0.0.1:{port}", "-h", str(tmp_path)):
        wait_health(other, "healthy")
        own.stop()
        page.unlink()
        assert "404" in wait_health(other, "unhealthy")["health_reason"]
        page.touch()
        assert wait_health(other, "healthy")["status"] != "orphaned"
        own.replace(own.program)
        wait_until(lambda: not record(other).get("check_paused"), TIMEOUT_S, "the node checks it")


def test_ticket_without_a_response_is_reported(keyed):
    own, other = keyed.start(2)
    other.freeze()
    with Running([own], "run", "--wait=none", "--ttl=9m", *IDLE) as running:
        running.wait_line("gossip ports", of="err")


def test_removal_while_the_node_is_down_lasts_until_it_returns(keyed):
    own, other = keyed.start(2)
    with Running([own], "run", "--id=p", "--archetype=web", *IDLE) as running:
        running.wait_line("is registered", of="err")
        wait_listed(other)
        own.stop()
        aurora("--node", other.http, "--data", other.data, "deregister", "p")
        assert not listed(other)
        own.replace(own.program)
        wait_listed(other)


def test_expiring_token_is_announced_and_replaced_without_a_gap(keyed, tmp_path):
    node, file = keyed.add("n", ["--access", "write"]).wait_converged(), tmp_path / "token"
    other = keyed.add("other").wait_converged()

    def grant(permission, lifetime):
        token = aurora("--node", node.http, "--data", node.data, "token", "new", "--name=deploy",
                       "--can", permission, "--for", lifetime)
        file.write_text(token + "\n")
        return token

    def wait_count(text, count):
        def has_count():
            assert listed(node)
            return str(running.err).count(text) >= count

        wait_until(has_count, TIMEOUT_S, text)

    with Running([node], "--access-token-file", str(file), "run", "--archetype=web", "--ttl=10",
                 *IDLE) as running:
        running.wait_line("cannot read", of="err")
        first = grant("register:web", "30d")
        running.wait_line("is registered", of="err")
        file.write_text("mistyped")
        wait_count("is registered", 2)
        grant("register:other", "30d")
        wait_count("is registered", 3)
        grant("register:web", "20s")
        wait_count("is registered", 4)
        aurora("--node", node.http, "--data", node.data, "token", "revoke", first)
        wait_until(lambda: other.status()["token_expires_at"], TIMEOUT_S, "the warning")
        assert node.metric("aurora_token_end_seconds") > 0
        grant("register:web", "30d")
        wait_count("is registered", 5)
        wait_until(lambda: not node.status()["token_expires_at"], TIMEOUT_S, "the warning ends")
        (line,) = node.said("token.expiring")
        assert "deploy" in line and listed(node)
        assert len(other.said("token.expiring")) == 1


@pytest.mark.parametrize("has_node", [True, False])
def test_crash_is_an_outage_with_its_exit_status(keyed, has_node):
    own, other, _ = keyed.start(3)
    with Running([own], "run", "--id=p", "--archetype=web", *IDLE) as running:
        running.wait_line("is registered", of="err")
        wait_listed(other)
        if not has_node:
            own.kill()
        os.kill(pid_in(running), signal.SIGUSR2)
        wait_until(lambda: other.status()["services_down"] == 1, TIMEOUT_S, "the outage")
        assert "SIGUSR2" in aurora("--node", other.http, "why", "p")


@pytest.mark.parametrize("port, outages", [(0, 0), (80, 1)])
def test_unrequested_exit_with_status_0_is_an_outage_only_for_a_server(node, port, outages):
    with Running([node], "run", "--archetype=web", f"--port={port}",
                 "sh", "-c", "trap 'exit 0' TERM; echo pid $$; sleep 600 & wait") as running:
        wait_listed(node)
        os.kill(pid_in(running), signal.SIGTERM)
        assert running.process.wait(TIMEOUT_S) == 0
        assert not listed(node) and node.status()["services_down"] == outages
