# SPDX-License-Identifier: Apache-2.0
"""Tests what decides which checks run: .ci/run, .ci/fresh, tests/changed and the workflow."""

import os
import pathlib
import re
import runpy
import shutil

import pytest
import yaml

import conda
import retried
from harness import ended, environment, run

pytestmark = pytest.mark.extended("tests the CI scripts, and not the programs")

ROOT = pathlib.Path(__file__).resolve().parents[3]
WORKFLOW = ROOT / ".github/workflows/ci.yml"


def write(path, text=""):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def with_programs_of(folder):
    return environment(PATH=f"{folder}:{os.environ['PATH']}")


def test_workflow_only_calls_each_job():
    (job,) = yaml.safe_load(WORKFLOW.read_text())["jobs"].values()
    assert job["strategy"]["matrix"]["job"] == run(ROOT / ".ci/run", "--list").split()
    assert [step["run"] for step in job["steps"] if "run" in step] == [".ci/run ${{ matrix.job }}"]


def test_workflow_passes_actionlint():
    run(conda.program("actionlint", "1.7") or pytest.skip("needs micromamba"), WORKFLOW)


def test_failed_job_fails_the_run_and_later_jobs_still_run(tmp_path):
    for name, status in {".ci/packages": 0, ".ci/fresh": 2, "make": 0}.items():
        write(tmp_path / name, f"#!/bin/sh\nexit {status}\n")
    script = shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    done = ended(script, "fresh", "fuzzers", env=with_programs_of(tmp_path))
    assert done.returncode == 1
    assert "ci: fresh FAILED" in done.stdout and "ci: fuzzers passed" in done.stdout
    assert "no job 'fuzz'" in run(script, "fuzz", status=2)


@pytest.mark.parametrize("system", ["bookworm", "trixie"])
def test_quick_integration_tests_run_once_with_sanitizers(tmp_path, system):
    for name in (".ci/packages", ".ci/fresh", ".ci/tmpfs", "make"):
        write(tmp_path / name, '#!/bin/sh\necho "$@"\n')
    write(tmp_path / "os-release", f"VERSION_CODENAME={system}\n")
    script = shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    output = run(script, "fresh", "sanitizers",
                 env={**with_programs_of(tmp_path), "OS_RELEASE": str(tmp_path / "os-release")})
    assert re.findall("--programs build-fuzz|test-sanitized", output) == [
        {"bookworm": "--programs build-fuzz", "trixie": "test-sanitized"}[system]]


def test_summary_has_the_ten_slowest_files_of_each_job(tmp_path):
    for name in (".ci/packages", "make", "tests/rust/build", "tests/rust/wasm"):
        write(tmp_path / name, "#!/bin/sh\n")
    for name, count in {".ci/fresh": 12, "tests/run": 1}.items():
        write(tmp_path / name,
              f'#!/bin/sh\n[ "$AURORA_TEST_SLOWEST" ] && seq -f "slow: %g s {name}" {count}\n')
    script = shutil.copy(ROOT / ".ci/run", tmp_path / ".ci")
    summary = run(script, "fresh", "rust", env=with_programs_of(tmp_path)).split("\n\n")[-1]
    assert [line.partition(" in ")[0] for line in summary.splitlines()[:-1]] == [
        "ci: fresh passed", *(f" {seconds} s .ci/fresh" for seconds in range(12, 2, -1)),
        "ci: rust passed", " 1 s tests/run", " 1 s tests/run"]


def test_each_retried_test_exists_and_needs_a_reason(tmp_path):
    for file, name in (test.split("::") for test in retried.read(ROOT)):
        assert any(f"def {name}(" in path.read_text()
                   for path in ROOT.glob(f"tests/integration/*/{file}")), name
    write(tmp_path / retried.PATH, "test_a.py::test_flaky: \n")
    with pytest.raises(SystemExit, match="REASON"):
        retried.read(tmp_path)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_system_that_cannot_be_set_up_fails_with_the_reason(tmp_path):
    write(tmp_path / "mmdebstrap", "#!/bin/sh\necho 'E: the mirror is down' >&2; exit 25\n")
    error = run(ROOT / ".ci/fresh", "bookworm", status=2, env=with_programs_of(tmp_path))
    assert "cannot set up Debian bookworm: E: the mirror is down" in error


def test_objects_of_the_minimal_system_are_reused_only_with_the_same_options(tmp_path):
    script = tmp_path / "outer/.ci/fresh"
    write(script, (ROOT / ".ci/fresh").read_text())
    inner, outer = tmp_path / "system/srv/aurora/build", tmp_path / "outer/build"
    for name in ("base/a.o", "base/a.d", "base/b.o", "base/b.d", "generated.o"):
        write(inner / name, "inner")
    write(outer / "base/b.o", "outer")
    write(inner / "flags", "gcc -ffile-prefix-map='/srv/aurora'=. -O2")
    system = runpy.run_path(str(script))["System"](tmp_path / "system")
    for option, objects in ("-O0", {"b.o": "outer"}), ("-O2", {"a.o": "inner", "b.o": "outer"}):
        write(outer / "flags", f"gcc -ffile-prefix-map='{outer.parent}'=. {option}")
        system.export_objects(1000)
        assert {path.name: path.read_text() for path in outer.rglob("*.o")} == objects
    assert (outer / "base/a.o").stat().st_mtime == 1000 and (outer / "base/a.d").exists()


# --- tests/changed ---

SUBJECTS = sorted({path.parent.name for path in ROOT.glob("tests/integration/*/test_*.py")})


def git(repository, *words):
    run("git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words, cwd=repository)


@pytest.fixture
def repository(tmp_path):
    """A repository with the real table, and an empty test file for each subject."""
    for subject in SUBJECTS:
        write(tmp_path / f"tests/integration/{subject}/test_{subject}.py")
    write(tmp_path / "tests/integration/cli/middle.py", "import helper\n")
    write(tmp_path / "tests/integration/jobs/test_jobs.py", "from middle import thing\n")
    write(tmp_path / "monitoring/alerts.yml", "groups: []\n")
    for pattern in re.sub("[#:].*", "", (ROOT / "tests/changed.txt").read_text()).split():
        write(tmp_path / f"{pattern}~")  # or the row could never apply
    for name in ("changed", "changed.txt"):
        shutil.copy(ROOT / "tests" / name, tmp_path / "tests")
    for words in (["init"], ["add", "."], ["commit", "-m", "base"], ["tag", "base"]):
        git(tmp_path, *words)
    return tmp_path


def selected(repository):
    listed = run(repository / "tests/changed", "--list", "base")
    return listed.replace("tests/integration/", "").split()


@pytest.mark.parametrize("path, expected", [
    ("CHANGES.md", []),
    ("tools/containers/new file.c", ["containers", "packaging"]),
    ("clients/python/README.md", SUBJECTS),
    ("gossip/lease/lease.c", SUBJECTS),
    ("tests/integration/support/harness.py", SUBJECTS),
    ("tests/integration/dns/helper.py", ["dns", "jobs/test_jobs.py"]),
])
def test_changed_file_selects_its_tests(repository, path, expected):
    write(repository / path)
    assert selected(repository) == expected


@pytest.mark.parametrize("path", [
    *(f"web/src/call/{name}.js" for name in ("rtc", "manager", "negotiation", "signals")),
    "web/src/call/ice_servers.js",
    *(f"python/aurora_p2p/{name}.py" for name in ("call/call", "channel/channel")),
    "python/aurora_p2p/call/ice_servers.py",
    "python/aurora_p2p/call/peer_connection.py",
])
def test_webrtc_code_selects_only_subjects_that_make_calls(repository, path):
    write(repository / "clients" / path)
    subjects = set(selected(repository)) - {"console", "public", "signalling"}
    assert subjects == {"calls", "clients", "docs", "networks"}


@pytest.mark.parametrize("path", [
    "docs/start/public-site.md", "addons/signalling/ice.c", "addons/messaging/send.c",
    "node/adapters/stun/stun.c", "tools/setup/setup.c", "packaging/install",
])
def test_what_the_public_site_uses_selects_its_tests(repository, path):
    write(repository / path)
    assert "docs" in selected(repository)


@pytest.mark.parametrize("path", [
    "gossip/wire/wire.h", "node/storage/snapshot.c", "node/observability/crashes.c",
    "addons/messaging/node/messages/message_note.c", "addons/jobs/scheduler/note.h",
    "tools/containers/report.c", "tests/vectors/released.txt",
])
def test_change_of_a_format_selects_all_upgrades(repository, path):
    assert (ROOT / path).exists()
    write(repository / path)
    assert selected(repository) == SUBJECTS


@pytest.mark.parametrize("name", ["room/room.py", "channel/transfers.py"])
def test_pythons_rooms_and_transfers_select_the_guides(repository, name):
    write(repository / "clients/python/aurora_p2p" / name)
    assert "docs" in selected(repository)


def test_every_row_of_the_table_can_apply():
    run(ROOT / "tests/changed", "--list", "HEAD")


@pytest.mark.parametrize("table, cause", [
    ("monitoring/ : dns\nmonitoring/alerts : cli", "monitoring/ comes first"),
    ("monitoring/ : dns\n*.md monitoring/ : cli", "monitoring/ comes first"),
    ("monitoring/ : dns\nmonitor/ : cli", "it matches no file"),
    ("monitoring/ : dns\ntests/integration/dns/ : cli", "it matches no file"),
])
def test_row_that_can_never_apply_is_an_error(repository, table, cause):
    write(repository / "tests/changed.txt", table)
    error = run(repository / "tests/changed", "--list", "base", status=1)
    assert re.search(f"changed.txt:2: .* can never apply, because {cause}", error)


def test_moved_file_selects_the_tests_of_both_folders(repository):
    git(repository, "mv", "monitoring/alerts.yml", "deploy")
    git(repository, "commit", "-m", "move")
    assert {"observability", "packaging"} <= set(selected(repository))


def test_unknown_commit_or_subject_is_an_error(repository):
    script = repository / "tests/changed"
    assert "typo" in run(script, "--list", "typo", status=1)
    write(repository / "tests/changed.txt", "addons/ : typo\n")
    assert "changed.txt:1: there are no tests in" in run(script, "--list", "base", status=1)
