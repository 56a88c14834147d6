# SPDX-License-Identifier: Apache-2.0
"""Opens the WebAssembly modules of tests/rust/wasm in Chromium, for tests and the benchmark."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import Iterator

from harness import BUILD, run
from own_network import own_loopback
from rtc_peers import Runtime

MODULES = BUILD / "rust-wasm"
FLAGS = ("--disable-features=WebRtcHideLocalIpsWithMdns", "--js-flags=--expose-gc")
# Chromium offers only the address of its default route. This one leads nowhere.
ROUTE = ("link add eth0 type veth peer name eth1", "link set eth0 addrgenmode none",
         "link set eth1 addrgenmode none", "link set eth0 up", "link set eth1 up",
         "address add 192.0.2.1/24 dev eth0", "route add default dev eth0")  # fmt: skip
LOAD_DRIVER = """
    globalThis.rust = await import('/driver/driver.js');
    globalThis.wasm = await rust.default();
    globalThis.DiscoveryClient = (await import('/clients/web/aurora.js')).DiscoveryClient;
    globalThis.until = async (condition) => {
      while (!await condition()) await new Promise((done) => setTimeout(done, 10));
    };"""


@contextlib.contextmanager
def browser_in(folder: Path) -> Iterator[Runtime]:
    """Moves this thread to its own network, and yields a browser that is served the modules.

    Its page has wasm_driver.rs as `rust`, that module's exports as `wasm`, the JavaScript client as
    `DiscoveryClient`, and `until(condition)`."""
    assert MODULES.exists(), "the WebAssembly modules are missing: run tests/rust/wasm"
    with own_loopback():
        for line in ROUTE:
            run("ip", *line.split())
        with contextlib.closing(Runtime("chromium", folder, flags=FLAGS)) as browser:
            browser.server.folders |= dict.fromkeys(("/driver/", "/agent/"), MODULES)
            browser.evaluate(LOAD_DRIVER)
            yield browser
