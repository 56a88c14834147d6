# SPDX-License-Identifier: Apache-2.0
"""Every command does its main job on real nodes, for an ordinary user. The other files in this
folder have the details, and `make test` runs only some of them."""

import contextlib
import json
import re
import shlex
import shutil
import signal

import pytest

import harness
import manual
from dialogue import Program
from harness import AURORA, secret_file, wait_until
from mock_engine import Command, mock_engine
from running import Running

TIMEOUT_S = 30
tested = set()


def uses(*commands):
    """Records the commands that a test shows to work."""
    tested.update(commands)
    return lambda test: test


def aurora(node, line, status=0):
    return harness.aurora("--data", node.data, *shlex.split(line), status=status)


def aurora_json(node, line):
    return json.loads(aurora(node, f"--json {line}"))


def wait_for(condition, what):
    return wait_until(condition, TIMEOUT_S, what)[0]


@pytest.fixture
def pair(cluster):
    """Two nodes with a cluster key."""
    keys = secret_file(cluster.folder / "keys", harness.aurora("key", "new"))
    cluster.options = ["--key-file", keys]
    return cluster.start(2)


def test_every_command_in_the_help_is_tested():
    assert set(re.findall(r"^  ([a-z]+) +[A-Z]", harness.aurora("--help"), re.M)) == tested


@uses("register", "peers", "heartbeat", "deregister", "why", "watch")
def test_peer_is_registered_found_and_removed(pair):
    first, second = pair
    with Running([second], "--json", "watch") as watch:
        watch.wait_line("snapshot")
        token = aurora_json(first, "register web-1 --archetype web --port 80")["lease_token"]
        watch.wait_line("web-1")
    (peer,) = aurora_json(second, "peers --archetype web")["peers"]
    assert (peer["peer_id"], peer["port"]) == ("web-1", 80)
    aurora(first, f"heartbeat web-1 --token={token}")
    aurora(first, f"deregister web-1 --token={token}")
    wait_for(lambda: not second.peers(), "the peer is gone")
    aurora(first, f"heartbeat web-1 --token={token}", status=4)
    assert "deregistered" in aurora(first, "why web-1")


@uses("problems")
def test_problems_are_listed_and_set_the_exit_status(pair):
    node, other = pair
    wait_for(lambda: node.get("/v1/problems").ok, "a complete view")
    assert aurora(node, "problems --for 0 --warnings").strip() == "no problems"
    assert other.register("web-1", ["web"]).ok
    aurora(node, "services --expect web=2")
    wait_for(lambda: aurora_json(node, "problems")["warnings"] == 1, "the missing instance")
    assert "--expect web=" in aurora(node, "problems --for 0")
    aurora(node, "problems --for 0 --warnings", status=8)

    assert other.post("/v1/peers/web-1/health", {"health": "unhealthy", "reason": "disk full"}).ok
    wait_for(lambda: aurora_json(node, "problems")["critical"] == 1, "the outage")
    command = [AURORA, "--data", node.data, "problems", "--for", "0"]
    text, as_json = harness.ended(*command), harness.ended(*command, "--json")
    assert (text.returncode, as_json.returncode, text.stderr) == (8, 8, "")
    assert "disk full" in text.stdout and f"machine  {other.name}" in text.stdout
    assert json.loads(as_json.stdout)["problems"][0]["status"] == "down"
    job = manual.example("problems-cron").split(" root ")[1].splitlines()[0]
    for options, mailed in (("", False), ("--for 0", True)):
        define = f'aurora() {{ "$0" --data "{node.data}" "$@" {options}; }}'
        assert bool(harness.ended("sh", "-c", f"{define}; {job}", AURORA).stdout) == mailed
    aurora(node, "problems --for soon", status=1)


def test_service_that_stops_during_maintenance_is_critical_only_afterwards(node):
    token = aurora_json(node, "register db-1 --archetype db --port 80")["lease_token"]
    aurora(node, "services --expect db=1")
    aurora(node, "maintenance --machine on")
    wait_for(lambda: node.get("/v1/problems").json()["warnings"] == 1, "the maintenance")
    aurora(node, f"deregister db-1 --token={token}")
    assert "warning: service db (absent" in aurora(node, "problems --for 0")
    aurora(node, "maintenance --machine off")
    wait_for(lambda: node.get("/v1/problems").json()["critical"] == 1, "the outage")


@uses("health", "maintenance", "weight", "services")
def test_peer_is_taken_out_of_service_and_put_back(node):
    token = aurora_json(node, "register web-1 --archetype web --port 80")["lease_token"]
    for line, healthy in (("health web-1 unhealthy", 0), ("health web-1 healthy", 1),
                          ("maintenance web-1 on", 0), ("maintenance web-1 off", 1),
                          ("weight web-1 5", 1)):  # fmt: skip
        aurora(node, f"{line} --token={token}")
        (service,) = aurora_json(node, "services")["services"]
        assert (service["name"], service["healthy"]) == ("web", healthy), line


@uses("run")
def test_command_is_listed_while_it_runs(node):
    with Running([node], "run", "--id", "job", "--drain-delay", "0", "--", "cat") as run:
        wait_for(lambda: "job" in node.peers(), "the peer is listed")
        assert run.ends() == 0
    assert not node.peers()


@uses("listen", "send", "publish", "read")
def test_messages_reach_a_listener_and_an_offline_peer(node):
    with Running([node], "listen", "alice", "--group", "team") as alice:
        alice.wait_line("alice listens", of="err")
        aurora(node, "send alice hello --from bob")
        alice.wait_line("bob", "hello")
        aurora(node, "publish team lunch")
        alice.wait_line("lunch")
    aurora(node, "send bob queued --from carol")
    assert "queued" in aurora(node, "read bob")


@uses("serve", "ask")
def test_job_is_answered_by_a_command(node):
    with Running([node], "serve", "--archetype", "upper", "--", "tr", "a-z", "A-Z") as worker:
        worker.wait_line("serves at", of="err")  # it is listed a moment before it accepts jobs
        assert node.peers(archetype="upper")
        assert aurora(node, "ask upper hello") == "HELLO"
        assert worker.ends(signal.SIGINT) == 0


@uses("mcp")
def test_agent_lists_peers(node):
    node.register("printer-1")
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_peers"}}
    with Program(AURORA, "mcp", "--node", node.url(""), "--name", "kai") as server:
        server.tell(json.dumps(call))
        assert "printer-1" in server.says('"id": ?1')


@uses("key", "token")
def test_key_is_shared_and_token_is_revoked(pair):
    first, second = pair
    assert all(node.name in aurora(first, "key status") for node in pair)
    token = aurora(first, "token new --can read --name kai")
    wait_for(lambda: "kai" in aurora(second, "token list"), "the token is listed")
    aurora(first, f"token revoke {token}")
    wait_for(lambda: "revoked" in aurora(second, "token list"), "the token is revoked")


@uses("join", "members", "status", "leave", "forget", "drain")
def test_node_joins_leaves_and_is_forgotten(cluster, pair):
    first, second = pair
    third = cluster.add("n2", seeds=[]).wait_converged()
    aurora(third, f"join {first.gossip}")
    cluster.wait_all_alive()
    assert {one["name"] for one in aurora_json(third, "members")["members"]} == {"n0", "n1", "n2"}
    assert aurora_json(third, "status --wait")["converged"]
    for node, command in ((third, "leave"), (second, "drain")):
        aurora(node, command)
        assert node.process.wait(TIMEOUT_S) == 0
        wait_for(lambda gone=node: first.members()[gone.name] == "left", f"{node.name} has left")
    aurora(first, "forget n2")
    wait_for(lambda: "n2" not in first.members(), "n2 is forgotten")


@uses("invite", "accept", "reset")
def test_invited_node_joins_and_is_reset(cluster, pair, tmp_path):
    own = tmp_path / ".local/share/aurora"
    *_, invitation = aurora(pair[0], "invite").split()
    harness.aurora("accept", invitation, "--data", own)
    cluster.options, cluster.folder = [], own.parent
    new = cluster.add("aurora", ["--config", str(own / "node.conf")], seeds=[])
    cluster.wait_all_alive()
    harness.aurora("reset", "--yes", "--data", own, XDG_DATA_HOME=f"{own.parent}/")
    assert new.process.wait(TIMEOUT_S) == 0
    assert not (own / "keys").exists()


def test_reset_abandons_queued_messages_only_with_consent(cluster, pair, tmp_path):
    own = tmp_path / ".local/share/aurora"
    *_, invitation = aurora(pair[0], "invite").split()
    harness.aurora("accept", invitation, "--data", own)
    cluster.options, cluster.folder = [], own.parent
    new = cluster.add("aurora", ["--config", str(own / "node.conf")], seeds=[])
    cluster.wait_all_alive()
    token = aurora_json(new, "register kai")["lease_token"]
    aurora(new, f"deregister kai --lease-token {token}")
    assert aurora_json(new, "send kai invoice")["state"] == "waiting"
    reset = [AURORA, "reset", "--data", own]
    env = harness.environment(XDG_DATA_HOME=f"{own.parent}/")
    refused = harness.ended(*reset, env=env, input="")
    assert (refused.returncode, new.is_running()) == (3, True)
    assert "1 queued message" in refused.stdout
    harness.run(*reset, "--yes", env=env, input="")
    assert new.process.wait(TIMEOUT_S) == 0


@pytest.mark.parametrize("script, mode", [
    ("umask 022; KEY >keys", 0o600),
    ("umask 002; KEY --json >keys", 0o600),
    ("umask 027; KEY >keys", 0o640),
    ("umask 022; echo >keys; KEY >>keys", 0o644),  # a running node may need to read that file
])  # fmt: skip
def test_new_key_file_is_not_readable_by_everybody(tmp_path, script, mode):
    harness.run("sh", "-c", script.replace("KEY", f"{AURORA} key new"), cwd=tmp_path)
    assert (tmp_path / "keys").stat().st_mode & 0o777 == mode
    assert re.search("[0-9a-f]{64}", (tmp_path / "keys").read_text())


@uses("uninstall")
def test_uninstall_runs_the_script_of_the_installation(tmp_path):
    """The real script needs root and an installed machine, as in packaging/test_installing.py."""
    for folder in ("bin", "lib/aurora"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "lib/aurora/uninstall").write_text('echo "$@"')
    program = shutil.copy(AURORA, tmp_path / "bin")
    output = harness.run(program, "uninstall", "--yes", env=harness.environment())
    assert output.split() == [str(tmp_path / "bin"), "--keep", "--yes"]


@uses("public")
def test_public_runs_the_script_of_the_installation(tmp_path):
    """The real script needs root and an installed machine, as in public/test_public_host.py."""
    for folder in ("bin", "lib/aurora/public"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "lib/aurora/public/main.bash").write_text('echo "${@:2}"')
    program = shutil.copy(AURORA, tmp_path / "bin")
    output = harness.run(program, "public", "up", "a.test", "--can=read", env=harness.environment())
    assert output == "up can=read -- a.test\n"


@uses("containers")
def test_containers(node):
    with mock_engine() as engine, contextlib.closing(Command(node, engine)):
        engine.run("web-1", {"aurora.service": "web"})
        wait_for(lambda: "n0-web-1" in node.peers(archetype="web"), "the container is listed")
