# SPDX-License-Identifier: Apache-2.0
"""Runs commands of `aurora` that go on until Ctrl-C."""

import os
import signal
import subprocess
import threading

from dialogue import Program
from harness import AURORA, wait_until

LINE_TIMEOUT_S = 15


class Running(Program):
    """A running `aurora watch`, `listen` or the like."""

    def __init__(self, nodes, *words):
        options = [word for node in nodes for word in ("--node", f"http://{node.http}")]
        super().__init__(str(AURORA), *options, *words, stderr=subprocess.PIPE,
                         env={**os.environ, "LC_ALL": "C.UTF-8"})  # fmt: skip
        self.out, self.err = self.lines, []
        self.complaints = threading.Thread(target=self.read_errors, daemon=True)
        self.complaints.start()

    def read_errors(self):
        for line in self.process.stderr:
            self.err.append(line.rstrip("\n"))

    def wait_line(self, *words, of="out"):
        lines = self.out if of == "out" else self.err

        def found():
            return [line for line in list(lines) if all(word in line for word in words)]

        try:
            return wait_until(found, LINE_TIMEOUT_S, f"a line with {words}")[0][0]
        except AssertionError as error:
            raise AssertionError(f"{error}\nout: {self.out}\nerr: {self.err}") from error

    def stop(self):
        """Presses Ctrl-C. Returns the exit status."""
        status = self.ends(signal.SIGINT, 5)
        self.complaints.join(5)
        return status
