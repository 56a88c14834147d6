# SPDX-License-Identifier: Apache-2.0
"""Changes signatures in a copy of the JavaScript library, and expects lint to report each one."""

import pathlib
import re
import shutil

import pytest

from test_lint import LINT, lint

pytestmark = [
    pytest.mark.extended("needs the linters"),
    pytest.mark.skipif(shutil.which("npm") is None, reason="needs npm"),
]

ROOM, TRANSFERS = "src/room/room.js", "src/channel/transfers.js"
# Each row has a file, a text, its replacement, and the start of the finding. TypeScript's own check
# accepts most of these.
IN_CODE = [
    (ROOM, "addStream(stream, label = '')", "addStream(stream)", "addStream: has 1 parameters"),
    (ROOM, "  leave() {", "  leave(force = false) {", "leave: has 1 parameters"),
    (ROOM, "{MediaStreamTrack} oldTrack", "{any} oldTrack", "replaceTrack: parameter 1 is any"),
    (ROOM, "{unknown} data", "{string} data", "send: parameter 1 is string"),
    (ROOM, "HandlerOptions} [options]", "HandlerOptions} options",
     "handleRequests: parameter 2 is published as optional"),
    (ROOM, "  removeStream(", "  dropStream(", "removeStream: is published, but not implemented"),
    (ROOM, "  dropStream(", "  dropAll(", "dropAll: is not published"),
    (TRANSFERS, "async (data, options = {})", "async (data)", "sendBytes: has 1 parameters"),
    ("aurora_room.js", "(site, name, options) {", "(site, name) {", "joinRoom: has 2"),
    ("src/client.js", "  leave(group) {", "  leave(group, why = '') {", "leave: has 2 parameters"),
    ("src/client.js", "  set ttlSeconds(", "  set ttl(", "ttlSeconds: is published as writable"),
    ("src/client.js", "  set ttl(", "  set lease(", "lease: is not published"),
    ("src/jobs/requester.js", "interactions() {", "interactions(max = 1) {", "interactions: has 1"),
]
TYPES = "aurora.d.ts"
IN_TYPES = [
    (TYPES, "Promise<string[]>;", "Promise<number>;", "send: returns Promise<string[]>"),
    (TYPES, "readonly memberId: string;", "readonly memberId: number;", "memberId: is string"),
    (TYPES, "label?: string): void;", "label: string): void;",
     "addStream: parameter 2 is published as required"),
    (TYPES, "request(data: unknown, options?: RequestOptions",
     "request(data: string, options?: RequestOptions", "request: parameter 1 is unknown"),
    (TYPES, "interface TransferMethods {", "interface TransferMethods { flush(): void;",
     "flush: is published, but not implemented"),
]


@pytest.mark.parametrize("changes", [IN_CODE, IN_TYPES], ids=["code", "types"])
def test_changed_signatures_fail_lint(tmp_path: pathlib.Path, changes: list) -> None:
    library = shutil.copytree(LINT.parents[2] / "clients/web", tmp_path / "clients/web")
    for name, old, new, _ in changes:
        text = (library / name).read_text()
        assert text.count(old) == 1, old
        (library / name).write_text(text.replace(old, new))

    _, output = lint(tmp_path, f"clients/web/{TYPES}")  # as if all sources were exempt

    found = re.findall(r"^\S+ (.*) \[signature\]$", output, re.M)
    expected = [start for *_, start in changes]
    assert [start for start in expected if not any(one.startswith(start) for one in found)] == []
    # joinRoom() returns a Room, and create() a DiscoveryClient.
    affected = {start.split(":")[0] for start in expected} | {"joinRoom", "create"}
    assert {one.split(":")[0] for one in found} <= affected
