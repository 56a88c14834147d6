# SPDX-License-Identifier: Apache-2.0
"""A mock proxy that refuses every connection, so that a program fails if it uses the proxy.

To have it in another network namespace, run `python3 refusing_proxy.py COMMAND...` there.
"""

import contextlib
import os
import signal
import socket
import sys


@contextlib.contextmanager
def refusing_proxy():
    """Yields the environment variables that send all requests to the proxy."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        reserved.set_inheritable(True)
        url = f"http://127.0.0.1:{reserved.getsockname()[1]}"
        variables = {"http_proxy": url, "https_proxy": url, "all_proxy": url, "no_proxy": ""}
        yield {**variables, **{name.upper(): value for name, value in variables.items()}}


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and so would the command
    with refusing_proxy() as proxy:
        os.execvpe(sys.argv[1], sys.argv[1:], {**os.environ, **proxy})
