# SPDX-License-Identifier: Apache-2.0
"""The tests ignore the user's settings, and CI notices if they touch the user's node or files."""

import json
import os
import pathlib
import sys

import pytest

from harness import BUILD, ended, environment, run

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
USERS = {"AURORA_DATA": "/data", "AURORA_KEY_FILE": "/key", "AURORA_NODE": "192.0.2.1:4780",
         "AURORA_ZONE": "", "AURORA_BUILDING": "1", "AURORA_TESTING": "1"}  # fmt: skip
SEEDS = pytest.mark.parametrize("seed, is_kept", [
    ("42", True), ("192.0.2.1", False), ("192.0.2.1:4747", False), ("42,a", False), ("", False),
])  # fmt: skip


def with_seed(variables, seed):
    return {**variables, "AURORA_SEED": seed}


@SEEDS
def test_c_program_keeps_only_the_tests_settings(tmp_path, seed, is_kept):
    own = {"AURORA_TEST_SEEDS": "all", "AURORA_CRASH_WORLDS": "9", "OTHER": "AURORA_DATA=1"}
    source = '#include <unistd.h>\nint main(void) { return execlp("env", "env", NULL); }\n'
    (tmp_path / "main.c").write_text(source)
    run("cc", "-D_GNU_SOURCE", "-o", tmp_path / "main", tmp_path / "main.c",
        ROOT / "tests/support/user_settings.c")  # fmt: skip
    output = run(tmp_path / "main", env=with_seed({**USERS, **own}, seed))
    seen = dict(line.split("=", 1) for line in output.splitlines())
    assert seen == (with_seed(own, seed) if is_kept else own)


@SEEDS
def test_harness_keeps_only_the_tests_settings(seed, is_kept):
    own = {"AURORA_TEST_SEEDS": "all", "AURORA_BUILD": "b", "AURORA_MODEL_SEEDS": "1,2",
           "AURORA_BENCH_PEERS": "9", "AURORA_ROUNDS": "9"}  # fmt: skip
    code = "import harness, json, os; print(json.dumps(dict(os.environ)))"
    output = run(sys.executable, "-c", code, cwd=ROOT / "tests/integration/support",
                 env=environment(**with_seed({**USERS, **own}, seed)))  # fmt: skip
    seen = {name: text for name, text in json.loads(output).items() if "AURORA" in name}
    assert seen == (with_seed(own, seed) if is_kept else own)


def test_temporary_folder_is_not_named_after_the_user():
    """With such a name, this test could neither set the node's clock nor reach its socket."""
    name = "john smith@" + "example." * 8
    variables = {key: text for key, text in environment().items() if "PYTEST" not in key}
    test = "tests/integration/upgrades/test_saved_data.py::test_local_commands_keep_their_token"
    run(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", f"{test}[1.8.0]", cwd=ROOT,
        env={**variables, "AURORA_BUILD": str(BUILD), "LOGNAME": name, "USER": name})  # fmt: skip


# --- Beside a node with the default ports, in a network namespace ---

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


def beside_node(home, *command):
    variables = {name: text for name, text in environment().items() if "PYTEST" not in name}
    variables.update(AURORA_BUILD=str(BUILD), HOME=str(home), PATH=f"{BUILD}:{os.environ['PATH']}")
    return ended("unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh",
                 ROOT / ".ci/beside-node", *command, cwd=ROOT, env=variables,
                 timeout=300)  # fmt: skip


@needs_root
def test_pytest_leaves_the_users_node_alone(tmp_path):
    """The first test runs `aurora drain`, and the second starts a node."""
    test = "tests/integration/daemon/test_ignored_settings.py::test_"
    done = beside_node(tmp_path, sys.executable, "-m", "pytest", "-p", "no:cacheprovider",
                       f"{test}drain_explains_that_it_cannot_use_aurora_node",
                       f"{test}overrides_are_logged_at_every_log_level")  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr


@needs_root
@pytest.mark.parametrize("script, fault", [
    ("false", "status 1"),
    ("aurora drain", "the node has exited"),
    ("aurora register p --port 80 --archetype a", "aurora_peers is 1"),
    ("env -u AURORA_DATA aurora members", "aurora_http_connections_accepted_total"),
    ("aurora-node --data none --bind 0 --http 0 & aurora status --wait --min-nodes 2; kill $!",
     "aurora_members is 2"),
    ("touch ~/new", "new has changed"),
    ('rm "$AURORA_KEY_FILE"', "cluster.key has changed"),
])  # fmt: skip
def test_ci_notices_a_command_that_touches_the_users_node_or_files(tmp_path, script, fault):
    done = beside_node(tmp_path, "sh", "-c", script)
    assert done.returncode == 1 and fault in done.stdout, done.stdout + done.stderr
