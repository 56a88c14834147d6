# SPDX-License-Identifier: Apache-2.0
"""Runs `make lint`'s script in small repositories: new files are checked, old ones are exempt."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

import harness

LINT = pathlib.Path(__file__).resolve().parents[2] / "lint" / "run"
pytestmark = [
    pytest.mark.extended("needs the linters"),
    pytest.mark.release_check("starts the linters many times"),
    pytest.mark.skipif(
        not all(map(shutil.which, ("clang-tidy-22", "mypy", "npm", "git"))),
        reason="needs the packages of make lint",
    ),
]

BAD_C = "static inline int same(int a) { return a == a; }\n"
BAD_JS = "export function twice(a) { const unused = 1; return 2 * a; }\n"
BAD_PYTHON = "import os\n\ndef twice(a):\n    return 2 * a\n"
OLD = {
    "old/bad.c": "/* source */\n" + BAD_C,
    "old/bad.h": BAD_C + "static inline int at(const int *a) { return *a; }\n",
    "old/bad.js": BAD_JS,
    "old/bad.py": BAD_PYTHON,
}


def git(folder, *words):
    identity = ["-c", "user.name=Test", "-c", "user.email=test@example.com"]
    subprocess.run(["git", *identity, *words], cwd=folder, check=True, capture_output=True,
                   env={"PATH": os.environ["PATH"]})


def write(folder, files):
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)


def commit(folder, files):
    write(folder, files)
    git(folder, "add", "--all")
    git(folder, "commit", "--message", "change")


def lint(folder, *paths):
    """Returns the findings for each file, and the whole output."""
    (harness.BUILD / "lint").mkdir(exist_ok=True)
    with harness.alone_in(harness.BUILD / "lint"):  # the first run installs the npm packages
        result = subprocess.run([LINT, harness.BUILD, *paths], cwd=folder, text=True, check=False,
                                capture_output=True, env={**os.environ, "LINT_SINCE": "release"})
    findings = {}
    for path, text in re.findall(r"^(\S+?):\d+:(.*)", result.stdout, re.M):
        findings[path] = findings.get(path, "") + text
    assert (result.returncode, result.stderr) == (1 if findings else 0, ""), result.stdout
    return findings, result.stdout


@pytest.fixture(name="repository")
def released_repository(tmp_path):
    folder = tmp_path / "repository"
    folder.mkdir()
    git(folder, "init")
    commit(folder, OLD)
    git(folder, "tag", "release")
    return folder


def test_each_linter_rejects_a_bad_new_file(repository):
    commit(repository, {"src/a.c": BAD_C, "src/a.h": BAD_C, "src/a.js": BAD_JS,
                        "src/a.py": BAD_PYTHON, "src/node": "#!/usr/bin/env node\n" + BAD_JS})
    write(repository, {"tests/a.c": BAD_C, "tests/a.mjs": BAD_JS, "tests/a.py": BAD_PYTHON,
                       "src/python script": "#!/bin/sh\n",
                       "src/python": "#!/usr/bin/python3\n" + BAD_PYTHON})
    marks = {"clang-tidy": "misc-redundant-expression", "eslint": "no-unused-vars", "tsc": "TS7006",
             "pyflakes": "imported but unused", "mypy": "no-untyped-def"}

    findings, _ = lint(repository)

    assert {path: [linter for linter, mark in marks.items() if mark in text]
            for path, text in findings.items()} == {
        "src/a.c": ["clang-tidy"], "src/a.h": ["clang-tidy"], "tests/a.c": ["clang-tidy"],
        "src/a.js": ["eslint", "tsc"], "src/node": ["eslint", "tsc"], "tests/a.mjs": ["eslint"],
        "src/a.py": ["pyflakes", "mypy"], "src/python": ["pyflakes", "mypy"],
        "tests/a.py": ["pyflakes"],
    }


def test_old_files_stay_exempt_when_they_move_and_change(repository):
    commit(repository, {"old/new.c": "/* added after the release */\n" + BAD_C})
    git(repository, "mv", "old", "moved")
    commit(repository, {"moved/bad.h": "#include <stddef.h>\n" * 50 + BAD_C})
    git(repository, "mv", "moved/bad.c", "moved/renamed.c")
    commit(repository, {})
    commit(repository, {"moved/renamed.c": "/* rewritten */\n" * 50 + BAD_C, "old/bad.c": BAD_C})
    (repository / "moved").rename(repository / "uncommitted")

    findings, output = lint(repository)

    assert set(findings) == {"uncommitted/new.c", "old/bad.c"}
    assert "2 C, 0 JavaScript and 0 Python files" in output


def test_findings_in_imported_old_files_are_not_reported(repository):
    commit(repository, {
        "old/good.c": '#include "old/bad.h"\nint crash(void) { return at(0); }\n',
        "old/good.js": "import { twice } from './bad.js';\nexport const four = twice(2);\n",
        "old/good.py": "from bad import twice\n\nFOUR: int = twice(2)\n",
    })

    assert lint(repository)[1] == "lint: 0 findings in 1 C, 1 JavaScript and 1 Python files\n"


def test_correct_and_common_c23_is_accepted(repository):
    write(repository, {"a.c": """
        #include <stdarg.h>
        #include <stdio.h>

        constexpr int TEXT_BYTES = 8;
        enum result { OPEN, CLOSED, STATUS_MIN = 100 };
        struct command { enum { GET = 1, PUT } kind; bool is_done; };

        struct command command_done(void) { return (struct command){.is_done = true}; }

        void text_format(char text[TEXT_BYTES], const char *format, ...)
        {
            va_list arguments;

            va_start(arguments, format);
            vsnprintf(text, TEXT_BYTES, format, arguments);
            va_end(arguments);
        }
    """})

    assert not lint(repository)[0]


def test_clang_tidy_knows_every_configured_check():
    """A check that clang-tidy has renamed is otherwise turned on or off without a warning."""
    subprocess.run(["clang-tidy-22", "--verify-config"], cwd=LINT.parents[2], check=True)


def test_sourced_shell_files_are_checked(repository):
    write(repository, {"a/main.bash": "source part.bash\n", "a/part.bash": "rm $1\n"})

    assert "SC2086" in lint(repository)[0]["a/part.bash"]


def test_a_file_that_does_not_parse_is_a_finding(repository):
    write(repository, {"a.c": '#include "missing.h"\n', "tests/a.js": "(\n", "tests/a.py": "(\n"})

    assert set(lint(repository)[0]) == {"a.c", "tests/a.js", "tests/a.py"}


def test_a_shallow_clone_checks_what_was_added_to_it(repository, tmp_path):
    commit(repository, {"earlier.c": BAD_C})
    git(tmp_path, "clone", "--depth=1", repository.as_uri(), "shallow")
    commit(tmp_path / "shallow", {"later.c": BAD_C})

    findings, output = lint(tmp_path / "shallow")

    assert set(findings) == {"later.c"}
    assert "git fetch --unshallow" in output


def test_an_archive_checks_only_the_files_that_are_named(tmp_path):
    write(tmp_path, OLD)

    findings, output = lint(tmp_path)

    assert not findings and "without git history" in output
    assert set(lint(tmp_path, "old/bad.c")[0]) == {"old/bad.c"}
