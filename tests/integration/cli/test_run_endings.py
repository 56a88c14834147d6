# SPDX-License-Identifier: Apache-2.0
"""What the nodes learn from `aurora run` about a command that crashes, or is never registered."""

import os
import pathlib
import signal
from typing import Any

import pytest

from harness import Cluster, Node, aurora, free_port, secret_file, wait_until
from running import Running
from test_run import TIMEOUT_S, listed, pid_in, run_alone, wait_listed

pytestmark = pytest.mark.extended("has more cases than `make test` has time for")

WEB = ["run", "--archetype=web", "--port=9", "--drain-delay=0s"]
REFUSED = "aurora_starts_refused_total"


def server(on_stop: str) -> list[str]:
    """A command that runs this line of shell on SIGTERM, and exits with 0 on SIGQUIT."""
    return ["sh", "-c", f"ulimit -c 0; trap '{on_stop}' TERM; trap 'exit 0' QUIT; echo pid $$; "
                        "sleep 600 & while :; do wait; done"]  # fmt: skip


def services(node: Node) -> list[dict[str, Any]]:
    return list(node.get("/v1/services").json()["services"])


def test_server_that_is_killed_just_before_the_stop_is_lost(node: Node) -> None:
    """systemd stops a unit when the kernel kills its server, which is still freeing its memory."""
    large = ("import os, signal; memory = b'x' * (200 << 20); "
             "print('pid', os.getpid(), flush=True); signal.pause()")  # fmt: skip
    with Running([node], *WEB, "python3", "-c", large) as running:
        wait_listed(node)
        os.kill(pid_in(running), signal.SIGKILL)
        assert running.ends(signal.SIGTERM, TIMEOUT_S) == -signal.SIGKILL
    assert "was killed by SIGKILL" in str(services(node))
    assert node.metric("aurora_service_down") == node.metric("aurora_service_losses_total") == 1


@pytest.mark.parametrize("on_stop, is_lost", [
    ("kill -SEGV $$", True), ("kill -KILL $$", True), ("kill -USR2 $$", True),
    ("trap - TERM; kill -TERM $$", False), ("kill -INT $$", False), ("exit 3", False),
])  # fmt: skip
def test_only_a_foreign_signal_during_a_stop_is_a_crash(node: Node, on_stop: str,
                                                        is_lost: bool) -> None:  # fmt: skip
    with Running([node], *WEB, *server(on_stop)) as running:
        wait_listed(node)
        pid_in(running)
        running.ends(signal.SIGTERM, TIMEOUT_S)
    assert not listed(node) and node.metric("aurora_service_lost_peers") == is_lost


def test_signal_that_is_passed_on_during_a_stop_is_no_crash(node: Node) -> None:
    with Running([node], *WEB, *server("echo stopping")) as running:
        wait_listed(node)
        pid_in(running)
        running.process.terminate()
        running.wait_line("stopping")
        assert running.ends(signal.SIGUSR2, TIMEOUT_S) == -signal.SIGUSR2
    assert not services(node)


def test_success_status_covers_the_stop_signal_of_an_image(node: Node) -> None:
    with Running([node], *WEB, "--success-status=0", *server("exit")) as running:
        wait_listed(node)
        pid_in(running)
        assert running.ends(signal.SIGQUIT, TIMEOUT_S) == 0
    assert not services(node)


@pytest.mark.parametrize("status, is_lost", [(0, False), (143, False), (1, True)])
def test_success_status_covers_a_one_off_command(node: Node, status: int, is_lost: bool) -> None:
    aurora("--node", node.http, *WEB, "--check-command=false", "--success-status=0",
           "--success-status=143", "sh", "-c", f"exit {status}", status=status)  # fmt: skip
    assert node.metric("aurora_service_lost_peers") == is_lost


@pytest.mark.parametrize("is_stopping", [False, True])
@pytest.mark.parametrize("status, is_lost", [(137, False), (9, True)])
def test_success_status_covers_a_signal(node: Node, status: int, is_lost: bool,
                                        is_stopping: bool) -> None:  # fmt: skip
    with Running([node], *WEB, f"--success-status={status}", *server("kill -KILL $$")) as running:
        wait_listed(node)
        pid = pid_in(running)
        os.kill(running.process.pid if is_stopping else pid, signal.SIGTERM)
        assert running.process.wait(TIMEOUT_S) == -signal.SIGKILL
    assert not listed(node) and node.metric("aurora_service_lost_peers") == is_lost


@pytest.mark.parametrize("status", ["", "-1", "256", "0,1", "TERM"])
def test_invalid_success_status_is_refused(status: str) -> None:
    done = run_alone(f"--success-status={status}", "echo", "started")
    assert (done.returncode, done.stdout) == (1, "") and "--success-status" in done.stderr


@pytest.mark.parametrize("access, permission", [
    ("write", "register:web"), ("write", None), ("all", None),
])  # fmt: skip
def test_refused_start_is_logged_and_counted(cluster: Cluster, tmp_path: pathlib.Path, access: str,
                                             permission: str | None) -> None:  # fmt: skip
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n", ["--key-file", keys, "--access", access])
    local = ["--data", str(node.data)]
    node.session.headers["X-Api-Key"] = aurora(*local, "token", "new", "--can=read").split()[-1]
    node.wait_converged()
    # This one gets 401 too, before it requests a token from the node.
    with Running([], *local, "run", "--archetype=accepted", "sleep", "600"):
        wait_listed(node, "accepted")
        assert node.metric(REFUSED) == 0
        token = permission and aurora(*local, "token", "new", "--can", permission).split()[-1]
        with Running([node], *WEB, "--archetype=v2", *(["--access-token", token] if token else []),
                     "sleep", "600"):  # fmt: skip
            wait_until(lambda: node.metric(REFUSED) >= 2, TIMEOUT_S, "it is refused twice")
        (line,), _ = wait_until(lambda: node.said("service.start_refused"), TIMEOUT_S, "a warning")
        assert " warning " in line and "service=web " in line and "access token" in line
        assert [service["name"] for service in services(node)] == ["accepted"]


def test_refused_start_recovers_with_a_valid_token(cluster: Cluster,
                                                   tmp_path: pathlib.Path) -> None:  # fmt: skip
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n", ["--key-file", keys, "--access", "write"]).wait_converged()
    token = secret_file(tmp_path / "token", "wrong")
    with Running([node], *WEB, "--access-token-file", token, "sleep", "600") as running:
        wait_until(lambda: str(running.err).count("did not register") > 1, TIMEOUT_S, "a retry")
        valid = aurora("--data", str(node.data), "token", "new", "--can=register").split()[-1]
        secret_file(tmp_path / "token", valid)
        wait_listed(node)


def test_only_register_makes_a_peer_permanent(node: Node) -> None:
    register = ["--node", node.http, "register", "p", "--permanent"]
    assert "--check" in aurora(*register, status=1)
    aurora(*register, f"--port={free_port()}", "--check=tcp")
    assert node.get("/v1/peers/p").json()["permanent"]
    with Running([node], "run", "--id=q", "--archetype=web", "--permanent", "--check=/health",
                 "--address", node.http):  # fmt: skip
        wait_listed(node)
        assert "permanent" not in node.get("/v1/peers/q").json()


def test_inherited_maintenance_is_printed(node: Node) -> None:
    words = [*WEB, "--id=p", "--token=secret-of-the-lease", "--check-command=true"]
    with Running([node], *words) as running:
        wait_listed(node)
        aurora("--node", node.http, "maintenance", "p", "on", "--token=secret-of-the-lease")
        running.ends(signal.SIGTERM, TIMEOUT_S)
    with Running([node], *words) as running:
        running.wait_line("warning", "maintenance", of="err")
