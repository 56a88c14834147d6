# SPDX-License-Identifier: Apache-2.0
"""Runs programs that tests talk to line by line."""

import re
import signal
import subprocess
import threading

from harness import wait_until

LINE_TIMEOUT_S = 60  # programs that use aiortc start slowly on a busy machine


def restore_signals():
    """A shell's background jobs ignore SIGINT, nohup ignores SIGHUP, and child processes inherit
    that. A test cannot undo it in its own process: signal.signal() works only on the main thread,
    and pytest-xdist sometimes runs a worker's tests on another one."""
    for number in (signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)


class Program:
    """A running program. `lines` collects its output."""

    def __init__(self, *command, **more):
        self.lines = []
        self._asked = 0  # number of lines that says() has already searched
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            preexec_fn=restore_signals,
            **{"stderr": subprocess.STDOUT, **more},
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def says(self, pattern, timeout_s=LINE_TIMEOUT_S):
        """Waits for the next line that matches. Returns the pattern's first group, or the whole
        line."""

        def found():
            has_ended = not self._reader.is_alive()
            while self._asked < len(self.lines):
                self._asked += 1
                match = re.search(pattern, self.lines[self._asked - 1])
                if match:
                    return match
            assert not has_ended, f"it has ended without {pattern!r}: {self.lines}"
            return None

        match = wait_until(found, timeout_s, (pattern, self.lines))[0]
        return match[1] if match.re.groups else match.string

    def tell(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def ends(self, number=None, timeout_s=LINE_TIMEOUT_S):
        """Ends the program with this signal, or by closing its input. Returns the exit status."""
        if number is None:
            self.process.stdin.close()
        else:
            self.process.send_signal(number)
        status = self.process.wait(timeout_s)
        self._reader.join()
        return status

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.process.kill()
        self._reader.join()
        with self.process:  # closes the pipes
            pass
