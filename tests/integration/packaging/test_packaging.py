# SPDX-License-Identifier: Apache-2.0
"""Tests what the packages contain besides the programs: man pages, shell completions, the default
configuration, and version numbers."""

from __future__ import annotations

import os
import pathlib
import pwd
import re
import shutil
import subprocess
import tempfile

import pytest

from certificates import Authority
from harness import AURORA, BUILD, NODE, aurora, run, wait_until
from own_network import own_network  # noqa: F401 (a fixture)

pytestmark = pytest.mark.extended("tests the packaging, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
PACKAGING = ROOT / "packaging"
SIM = BUILD / "aurora-sim"

# --- The man pages ---


@pytest.mark.parametrize("program", [NODE, AURORA, SIM, BUILD / "aurora-wake"])
def test_a_man_page_has_each_line_of_the_help_as_it_is(program: pathlib.Path) -> None:
    page = run(PACKAGING / "manual", program, "a summary")
    variables = {**os.environ, "LC_ALL": "C.UTF-8", "MANWIDTH": "120"}
    shown = run("man", "--warnings", "--local-file", "-P", "cat", "-", input=page, env=variables)
    help_text = run(program, "--help").split("\n", 2)[2]
    commands = re.findall(r"^  ([a-z]+)  +[A-Z]", help_text, re.M)
    assert bool(commands) == (program in (AURORA, SIM))
    for text in (help_text, *(run(program, "help", command) for command in commands)):
        assert text.strip() in shown


# --- Shell completion ---

# Command lines before the user presses Tab, and the arguments that the shell then passes to the
# program.
TYPED = {
    "aurora --node http://127.0.0.1:4780 mem": "--node http://127.0.0.1:4780 members",
    "aurora --node=http://127.0.0.1:4780 mem": "--node=http://127.0.0.1:4780 members",
    "aurora --json mem": "--json members",
    "aurora peers --meta zone=eu --excl": "peers --meta zone=eu --exclude",
    "aurora --data=./auth": "--data=./authority.pem",
    "aurora --ca-file ./auth": "--ca-file ./authority.pem",
    "aurora help tok": "help token",
    "aurora-node --access wr": "--access write",
    "aurora-node --access=wr": "--access=write",
    "aurora-node --tls-c": "--tls-cert",
    "aurora-sim lim": "limits",
    "aurora-sim plan ./auth": "plan ./authority.pem",
    "aurora-sim limits --repe": "limits --repetitions",
}
SHELLS = {"bash": "bash --norc -i", "zsh": "zsh -f -i", "fish": "fish --no-config -i"}
BEGIN = {
    "bash": f"source {PACKAGING}/completions/aurora",
    "zsh": f"fpath=({PACKAGING}/completions $fpath); autoload -U compinit; compinit -u -D",
    "fish": f"source {PACKAGING}/completions/aurora.fish; source ./aurora-node.fish; "
    "source ./aurora-sim.fish",
}


def noting(program: pathlib.Path, called: pathlib.Path) -> str:
    """Returns a script that runs the program and logs its arguments when called on a terminal.
    Calls by the completion itself, which reads the program's output, are not logged."""
    return f'''#!/bin/sh
[ ! -t 1 ] || echo "{program.name} $*" >>{called}
case $1 in --help | help) exec {program} "$@" ;; esac
'''


@pytest.mark.parametrize("shell", SHELLS)
def test_the_tabulator_completes(shell: str, tmp_path: pathlib.Path) -> None:
    called, screen = tmp_path / "called", tmp_path / "screen"
    called.touch()
    for program in (AURORA, NODE, SIM):
        (tmp_path / program.name).write_text(noting(program, called))
        (tmp_path / program.name).chmod(0o755)
    (tmp_path / "authority.pem").touch()
    for program in (NODE, SIM):
        shutil.copy(PACKAGING / "completions" / "aurora.fish", tmp_path / f"{program.name}.fish")
    variables = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": str(tmp_path)}
    with screen.open("wb") as output, subprocess.Popen(
        ["script", "--quiet", "--command", SHELLS[shell], "/dev/null"],
        stdin=subprocess.PIPE, stdout=output, cwd=tmp_path, env={**variables, "TERM": "xterm"},
    ) as process:  # fmt: skip
        assert process.stdin is not None
        process.stdin.write(f"{BEGIN[shell]}\n".encode())
        for count, (typed, words) in enumerate(TYPED.items(), 1):
            process.stdin.write(f"{typed}\t\n".encode())
            process.stdin.flush()
            wait_until(lambda: len(called.read_text().splitlines()) == count, 20, typed)
            assert called.read_text().splitlines()[-1] == f"{typed.split()[0]} {words}"
        process.stdin.write(b"exit\n")


# --- The installed configuration ---


@pytest.mark.usefixtures("own_network")
def test_the_check_that_the_configuration_names_knows_each_option_in_it(
    tmp_path: pathlib.Path,
) -> None:
    """Runs the --check command that node.conf suggests, with all its example options enabled. The
    command must include the options that the service adds, since tokens, for example, need a
    key."""
    run("sh", "-ec", "ip link add lan type veth peer name far; ip address add 10.0.0.1/24 dev lan;"
        "ip link set far up; ip link set lan up")  # fmt: skip
    text = (PACKAGING / "node.conf").read_text()
    config, keys = tmp_path / "node.conf", tmp_path / "keys"
    keys.write_text(aurora("key", "new"))
    chain, key = Authority(tmp_path).sign("node")
    (command,) = re.findall("`sudo aurora-node (.*--check.*)`", text)
    for path, ours in {
        "/etc/aurora/node.conf": config,
        "/etc/aurora/keys": keys,
        "/var/lib/aurora": tmp_path,
        "/etc/aurora/chain.pem": chain,
        "/etc/aurora/key.pem": key,
    }.items():
        text, command = text.replace(path, str(ours)), command.replace(path, str(ours))
    config.write_text(re.sub("^# ([a-z-]+ = )", r"\1", text, flags=re.M))
    assert "access = write" in config.read_text().splitlines()
    assert "is valid" in run(NODE, *command.split())


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can look with another user's eyes")
def test_a_check_by_root_finds_what_the_user_of_the_service_cannot_read() -> None:
    nobody = pwd.getpwnam("nobody").pw_uid
    with tempfile.TemporaryDirectory() as name:  # not tmp_path, which only root can read
        folder = pathlib.Path(name)
        folder.chmod(0o755)
        chain, key = Authority(folder).sign("node")
        (folder / "data").mkdir()
        os.chown(folder / "data", nobody, -1)
        turn = folder / "turn"
        turn.write_text("a secret of sixteen or more characters\n")
        turn.chmod(0o600)
        words = ["--data", folder / "data", "--tls-cert", chain, "--tls-key", key,
                 "--turn-secret-file", turn]  # fmt: skip
        for file in (key, turn):
            assert f"{file}: Permission denied" in run(NODE, "--check", *words, status=1)
            os.chown(file, nobody, -1)
        assert "is valid" in run(NODE, "--check", *words)


# --- Version numbers and system users ---


def test_a_package_of_a_later_commit_has_a_higher_version(tmp_path: pathlib.Path) -> None:
    """apt upgrades only to a higher version, so each later commit must get one."""
    (tmp_path / "debian").mkdir()
    shutil.copy(ROOT / "debian" / "changelog", tmp_path / "debian")
    made: list[str] = []

    def version(commit: str) -> None:
        made.append(run(ROOT / "packaging" / "version", commit, cwd=tmp_path).strip())

    version("")
    run("git", "init", "--quiet", tmp_path)
    for second in (1, 2):
        who = ["-c", "user.name=x", "-c", "user.email=x@example.net"]
        when = {"GIT_COMMITTER_DATE": f"2026-01-01T00:00:0{second}+0100"}
        run("git", "-C", tmp_path, *who, "commit", "--quiet", "--allow-empty", "-m", "x",
            env={**os.environ, **when})
        version(run("git", "-C", tmp_path, "rev-parse", "--short=7", "HEAD").strip())
    version(made[-1].rpartition(".")[2] + "-dirty")
    for older_one, newer in zip(made, made[1:]):
        run("dpkg", "--compare-versions", older_one, "lt", newer)


def test_the_user_of_a_container_is_a_number() -> None:
    """Kubernetes' runAsNonRoot rejects an image whose USER is a name instead of a numeric id."""
    text = (ROOT / "Containerfile").read_text()
    debian_user, user = re.findall("^USER (.*)", text, re.M)
    assert int(debian_user) > 0 and int(user.split(":")[0]) > 0
    assert f"aurora:x:{user}:" in (ROOT / "packaging/image").read_text()
