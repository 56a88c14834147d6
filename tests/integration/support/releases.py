# SPDX-License-Identifier: Apache-2.0
"""Lists the releases, and builds their programs from the git history."""

from __future__ import annotations

import os
import pathlib
import shutil
import subprocess
import tempfile
from typing import List, NamedTuple, Sequence

import pytest

from harness import BUILD, alone_in

ROOT = pathlib.Path(__file__).resolve().parents[3]


class Release(NamedTuple):
    version: str
    commit: str


# Sorted from old to new. Add new releases at the end.
RELEASES = [
    Release("0.1.0", "5a7336c7d71e39ed923d7184f95c4154acd2a431"),
    Release("1.1.0", "ff5b2804a96c0eb64192f35afa3a448a6370f1b9"),
    Release("1.2.0", "5bdb24ed8da9c4853cda3c6592555cf2ad6fb3d3"),
    Release("1.3.0", "1f08ed76d61a94f418e48bbfee4187bf6fb2dce4"),
    Release("1.4.0", "8d0583deddc50022a8ea4af1a232993f7ddc0189"),
    Release("1.5.0", "a78d46cfd5606939c9ae4534d509031233a560e4"),
    Release("1.6.0", "42b943778439c80263d46adbb04a33d1d72b1d81"),
    Release("1.7.0", "bdda2951f8159b2c58967d1845c2caf17ef650ee"),
    Release("1.8.0", "efbf47def0e49d8aa164f6b87bf3a6e28b874d8f"),
    Release("1.9.0", "a90cc1d9170adf9ec9cbd5f311bed44d99431336"),
    Release("1.10.0", "7a444a8e79bb504cfdb829f0cb081461c27e8df4"),
    Release("1.11.0", "9a82f8afea8fae13e20a4de8ef5549115e84cfb7"),
]
TODAY = Release("today", "")
PROGRAMS = ("aurora-node", "aurora")
# A cluster can be upgraded from this release, and rolled back to it. Its clients keep working.
PREVIOUS = RELEASES[-1]
# Only for tests of the errors about a node or client that is too old. It has protocol 8.
TOO_OLD = next(release for release in RELEASES if release.version == "1.5.0")
TESTED = (PREVIOUS, TOO_OLD)
# conftest.py limits this to TESTED. Benchmarks and tests/releases/make may build any release.
buildable: Sequence[Release] = RELEASES


def run(words: List[str], folder: pathlib.Path, when_not: str, **more: str) -> None:
    done = subprocess.run(
        words, cwd=folder, env={**os.environ, **more}, capture_output=True, text=True
    )
    if done.returncode != 0:
        pytest.fail(f"{when_not}\n{done.stdout[-3000:]}{done.stderr[-3000:]}", pytrace=False)


def unpack(release: Release, folder: pathlib.Path) -> None:
    archive = folder / "source.tar"
    run(
        ["git", "-c", "tar.umask=022", "archive", "-o", str(archive), release.commit],
        ROOT,
        f"Release {release.version} is not in the git history here. If this clone is shallow, say "
        f"`git fetch --unshallow`, or `git fetch origin {release.commit}`.",
    )
    shutil.unpack_archive(archive, folder)


def build(release: Release, kept: pathlib.Path, is_optimised: bool) -> None:
    """Builds PROGRAMS, and puts them into `kept`. Uses a temporary folder, because our own `make`
    would read any dependency files under BUILD. Clears MAKEFLAGS, which a `make` that runs these
    tests sets."""
    with tempfile.TemporaryDirectory(prefix="aurora-release-") as name:
        folder = pathlib.Path(name)
        unpack(release, folder)
        quick = ["OPTIMISE=-O0 -pipe", "HARDEN=", "WARNINGS="]  # because other tests are waiting
        flags = [f"-j{os.cpu_count()}"] if is_optimised else quick
        words = ["make", *flags, "BUILD=build", *(f"build/{name}" for name in PROGRAMS)]
        why = f"Release {release.version} cannot be built:"
        run(words, folder, why, MAKEFLAGS="", MAKELEVEL="0")
        for name in PROGRAMS:
            shutil.copy(folder / "build" / name, kept / "new")
            (kept / "new").rename(kept / name)


def program(
    release: Release, is_optimised: bool = False, name: str = "aurora-node"
) -> pathlib.Path:
    """Returns a program of the release. Building it takes up to a minute, so a test that calls this
    needs the marker `extended`. Comparisons of speed or memory need `is_optimised`."""
    if release == TODAY:
        return BUILD / name
    if release not in buildable:
        pytest.fail(f"tests do not build {release.version}; use PREVIOUS, TOO_OLD or saved data")
    if not (ROOT / ".git").exists():
        pytest.skip("releases are built from the git history, and this tree has none")
    kept = BUILD / "releases" / (release.commit + ("-O2" if is_optimised else "")) / name
    with alone_in(kept.parent):
        if not kept.exists():
            build(release, kept.parent, is_optimised)
    return kept
