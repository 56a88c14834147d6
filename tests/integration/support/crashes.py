# SPDX-License-Identifier: Apache-2.0
"""Detects nodes that have crashed, and the reports of sanitizers. A cluster keeps serving without
one of its nodes, so a test's own assertions may notice neither."""

import contextlib
import os
import pathlib
import re
import signal
import tempfile
import threading

# Tests end nodes with other signals, such as SIGKILL.
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGPIPE,
                 signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP)
REPORT = re.compile(r"ERROR: \w+Sanitizer|\w+Sanitizer:DEADLYSIGNAL|\S+:\d+: runtime error: ")
EXCERPT_CHARACTERS = 6000

watched = []
report_folders = []
checking = threading.Lock()  # some tests close clusters in several threads


class Watch:
    """One run of a node, whose output is appended to `log` from `offset` on."""

    def __init__(self, process, log, offset):
        self.process, self.log, self.offset = process, log, offset

    def read_log(self):
        if not self.log.is_file():
            return ""
        with open(self.log, "rb") as file:
            file.seek(self.offset)
            return file.read().decode(errors="replace")

    def failure(self):
        status, text = self.process.poll(), self.read_log()
        if report := REPORT.search(text):
            return f"sanitizer report in {self.log}:\n{text[report.start():][:EXCERPT_CHARACTERS]}"
        for number in CRASH_SIGNALS:
            if status in (-number, 128 + number):  # the latter if a shell has started the node
                return f"{self.log.stem} crashed with {number.name}:\n{text[-EXCERPT_CHARACTERS:]}"
        return None


def watch(process, log, offset):
    watched.append(Watch(process, log, offset))


@contextlib.contextmanager
def collecting_reports():
    """Makes sanitizers write their reports to a folder. That also covers the command, and nodes
    that a script starts, whose output a test may discard."""
    with tempfile.TemporaryDirectory(prefix="aurora-sanitizers-") as folder:
        os.chmod(folder, 0o1777)  # some tests run programs as other users
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS"):
            os.environ[name] = f"{os.environ.get(name, '')}:log_path='{folder}/report'"
        report_folders.append(pathlib.Path(folder))
        yield
        report_folders.pop()


def take_failures():
    failures = []
    for one in list(watched):
        has_ended = one.process.poll() is not None
        if failure := one.failure():
            failures.append(failure)
        if failure or has_ended:
            watched.remove(one)
    for path in [path for folder in report_folders for path in folder.iterdir()]:
        if REPORT.search(text := path.read_text(errors="replace")):
            failures.append(f"sanitizer report:\n{text[:EXCERPT_CHARACTERS]}")
            path.unlink()
    return failures


def assert_none():
    """Fails for every crash and report that no earlier call has failed for."""
    with checking:
        failures = take_failures()
    assert not failures, "\n".join(failures)
