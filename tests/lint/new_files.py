# SPDX-License-Identifier: Apache-2.0
"""Finds the files that were added after a commit, as opposed to older ones that were moved."""

import os
import re
import subprocess

CHANGES = ("--name-status", "--diff-filter=ADR", "--find-renames", "-l0", "-z")
CHANGE = re.compile(r"R\d+\0([^\0]+)\0([^\0]+)\0|([AD])\0([^\0]+)\0")


def git(*words: str) -> str:
    return subprocess.run(["git", *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def has_commit(commit: str) -> bool:
    """Returns true if the commit is in the history of HEAD. A shallow clone may lack it."""
    command = ["git", "merge-base", "--is-ancestor", commit, "HEAD"]
    return subprocess.run(command, stderr=subprocess.DEVNULL, check=False).returncode == 0


def oldest_commit() -> str:
    return git("rev-list", "--first-parent", "--max-parents=0", "HEAD").strip()


def apply_changes(new: set[str], changes: str) -> None:
    """Updates the set of new files with the changes of one commit.

    Git overlooks a move if half of the file has changed, as in a short header whose includes moved
    too. So a file that is deleted in one folder and added in another also counts as moved."""
    found = CHANGE.findall(changes)
    moves = [(source, target) for source, target, _, _ in found if source]
    deleted = [path for _, _, status, path in found if status == "D"]
    added = set()
    for path in (path for _, _, status, path in found if status == "A"):
        sources = [old for old in deleted if os.path.basename(old) == os.path.basename(path)]
        if sources:
            deleted.remove(sources[0])
            moves.append((sources[0], path))
        else:
            added.add(path)
    added |= {target for source, target in moves if source in new}
    new.difference_update(deleted, (source for source, _ in moves))
    new.update(added)


def added_since(commit: str) -> list[str]:
    """Follows each commit separately, so that a move is found however much the file changes later.
    Includes uncommitted and untracked files."""
    log = git("log", "--reverse", "--first-parent", "-m", "--format=%x01", *CHANGES,
              f"{commit}..HEAD")
    untracked = git("ls-files", "--others", "--exclude-standard", "-z").split("\0")[:-1]
    uncommitted = git("diff", *CHANGES, "HEAD") + "".join(f"A\0{path}\0" for path in untracked)
    new: set[str] = set()
    for changes in [*log.split("\1"), uncommitted]:
        apply_changes(new, changes)
    return sorted(path for path in new if os.path.isfile(path) and not os.path.islink(path))
