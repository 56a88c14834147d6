# SPDX-License-Identifier: Apache-2.0
"""Measures requests between two Rust agents in Chromium, beside two JavaScript clients.

    sudo tests/rust/wasm                 builds the WebAssembly modules first
    make bench-rust                      as root
    make bench-page ONLY=rust            the same, and updates the table
"""

from __future__ import annotations

import functools
import os
from pathlib import Path
from typing import Any, Iterator, Optional

from loads import require
from measure import Missing, in_turns
from nodes import cluster_in
from rust_page import MODULES, browser_in
from table import row

# The size in bytes, the requests in a round, and the rounds. Many short rounds even out the noise.
SIZES = {"1 kB": (1000, 100, 25), "10 MB": (10**7, 1, 5)}
# Each way is a function of the size, which returns a function that sends that many requests.
SET_UP = """
    const worker = new DiscoveryClient({ endpoints: url, peerId: 'js-worker' });
    worker.handleRequests(({ data }) => data);
    await worker.startHeartbeat();
    await worker.registered;
    const channel = await new DiscoveryClient({ endpoints: url }).connect('js-worker');
    globalThis.agents = ['rust-worker', 'rust-caller'].map((id) => new rust.Client(url, id));
    await agents[0].serve();
    const link = await agents[1].connect('rust-worker');
    globalThis.ways = {
      javascript(size) {
        const data = new Uint8Array(size).fill(1);
        return async (count) => {
          let isSame = true;
          while (count-- > 0) isSame &&= (await channel.request(data)).data.byteLength === size;
          return isSame;
        };
      },
      rust(size) {
        link.fill(size);
        return (count) => link.echo(count, false);
      },
    };"""


def requests(folder: Path, _seconds: Optional[float]) -> Iterator[dict[str, Any]]:
    if os.geteuid() != 0:
        raise Missing("network namespaces", command="sudo make bench-rust")
    if not MODULES.exists():
        raise Missing("the WebAssembly modules", command="sudo make test-wasm")
    require("chromium", "chromium")
    with browser_in(folder / "home") as browser, cluster_in(folder, ["--cors-origin", "*"]) as made:
        browser.evaluate(f"const url = '{made.start(1)[0].url('')}'; {SET_UP}")

        def round_trip_ms(way: str, size: int, count: int) -> float:
            return float(browser.evaluate(f"""
                const send = ways.{way}({size});
                gc(); /* so that no way pays for the garbage of the other */
                const began = performance.now();
                if (!await send({count})) throw new Error('a reply has another size');
                return (performance.now() - began) / {count};"""))

        for name, (size, count, rounds) in SIZES.items():
            ways = {way: functools.partial(round_trip_ms, way, size, count)
                    for way in ("rust", "javascript")}  # fmt: skip
            in_turns(ways, rounds // 5)  # lets the browser optimize each way's code
            times = in_turns(ways, rounds)
            yield row(f"round trip of {name} (ms)", times["rust"], times["javascript"],
                      "JavaScript", "ratio <= 1.1")  # fmt: skip
