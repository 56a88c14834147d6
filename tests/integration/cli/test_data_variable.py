# SPDX-License-Identifier: Apache-2.0
"""AURORA_DATA, which both the node and the `aurora` command read."""

import pathlib

import pytest

from harness import AURORA, NODE, Cluster, Node, aurora, ended, environment, run, secret_file

ANY_PORTS = ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]


@pytest.fixture(name="config")
def config_with_data(tmp_path: pathlib.Path) -> pathlib.Path:
    (tmp_path / "node.conf").write_text(f"data = {tmp_path / 'file'}\n")
    return tmp_path / "node.conf"


@pytest.mark.parametrize("value", ["{}/variable", "none"])
def test_node_does_not_start_if_the_file_names_another_directory(config: pathlib.Path,
                                                                 value: str) -> None:  # fmt: skip
    value = value.format(config.parent)
    for words, variables in [(["--config", config], {}), (["--check", "--config", config], {}),
                             ([], {"AURORA_CONFIG": str(config)})]:  # fmt: skip
        done = ended(NODE, *ANY_PORTS, *words, env=environment(AURORA_DATA=value, **variables))
        assert done.returncode == 2
        assert all(word in done.stderr for word in (value, str(config.parent / "file"), "--data"))
    assert list(config.parent.iterdir()) == [config]


def test_option_decides_between_the_variable_and_the_file(config: pathlib.Path) -> None:
    chosen = str(config.parent / "option")
    variables = environment(AURORA_DATA=str(config.parent / "variable"))
    assert chosen in run(NODE, "--check", "--config", config, "--data", chosen, env=variables)


def test_variable_and_file_may_name_the_same_directory(config: pathlib.Path) -> None:
    def check(name: str) -> None:
        variables = environment(AURORA_DATA=f"{config.parent}/{name}")
        run(NODE, "--check", "--config", config, env=variables)

    check("file")
    (config.parent / "file").mkdir(mode=0o700)
    (config.parent / "link").symlink_to("file")
    check("link/")


def test_second_node_does_not_start_in_the_directory_of_the_first(node: Node) -> None:
    done = ended(NODE, *ANY_PORTS, env=environment(AURORA_DATA=str(node.data)))
    assert done.returncode == 1 and "--data none" in done.stderr and "AURORA_DATA" in done.stderr


def test_invitation_is_accepted_while_the_variable_names_another_node(cluster: Cluster) -> None:
    keys = secret_file(cluster.folder / "keys", aurora("key", "new"))
    first = cluster.add("n0", ["--key-file", keys]).wait_converged()
    variables = environment(AURORA_DATA=str(first.data))
    invitation = run(AURORA, "invite", env=variables).split()[-1]
    run(AURORA, "accept", invitation, "--data", cluster.folder / "second", env=variables)
    assert (cluster.folder / "second/identity").exists()
