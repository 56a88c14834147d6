#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Prints the tables of metrics for docs/reference/metrics.md.

It reads the source instead of querying a node, because some metrics exist only with HTTPS.
"""

import re
from typing import Iterator

from c_source import ROOT, STRING, code_of, print_table, text_of

METRICS_C = ROOT / "node/observability/metrics.c"
# X macros that list metrics: file, macro, pattern of the name, type.
LISTS = [
    ("node/observability/metrics.c", "GOSSIP_COUNTERS", "{}_total", "counter"),
    ("node/system/counters.h", "COUNTERS", "{}_total", "counter"),
    ("node/http/http_stats.h", "HTTP_COUNTERS", "http_{}_total", "counter"),
    ("node/registry/api/api_stats.h", "API_COUNTERS", "http_{}_total", "counter"),
    ("node/registry/api/api_stats.h", "API_GAUGES", "{}", "gauge"),
    ("node/observability/node_problems.h", "PROBLEM_GAUGES", "{}", "gauge"),
]
# A metric is listed under the first heading whose pattern matches the start of its name.
SECTIONS = {
    "Node": "info|start_time|time_|epoch|leaving|loop_|log_lines|commands_",
    "Membership and failure detection":
        "members|cut_off|mixed|compatible|health|probes|indirect|nacks|accusations|refutations|"
        "deaths|resolve",
    "Service health": "service|containers",
    "HTTP and WebSocket": "http_|view_",
    "Messages and jobs": "letters|messages|published|jobs",
    "WebRTC calls": "call",
    "Network": "packets|bytes|udp|drops|outbox|stream|parts|channels",
    "Storage": "store",
    "DNS and STUN": "dns|stun",
    "Registry and replication": "",
}


def metrics() -> Iterator[tuple[str, str, str]]:
    """Yields the name (without "aurora_"), type and description of each metric."""
    for path, macro, pattern, kind in LISTS:
        (entries,) = re.findall(rf"#define {macro}\(X\)(.*)", code_of(ROOT / path))
        for name, text in re.findall(rf'(\w+),\s*(?:"[\w-]+",\s*)?({STRING})\)', entries):
            yield pattern.format(name), kind, text_of(text)
    code = code_of(METRICS_C)
    for kind, name, text in re.findall(rf'(gauge|counter)_put\(out,\s*"(\w+)",\s*({STRING})', code):
        yield name, kind, text_of(text)
    for name, kind, text in re.findall(rf'head_put\(out,\s*"(\w+)",\s*"(\w+)",\s*({STRING})', code):
        yield name, kind, text_of(text)
    for addon in (ROOT / "addons").rglob("*_addon.c"):
        row = rf'\{{\s*METRIC_[\w#]+,\s*"(\w+)",\s*"(\w+)",\s*({STRING})'
        for name, kind, text in re.findall(row, code_of(addon)):
            yield name, kind, text_of(text)


def main() -> None:
    rows: dict[str, list[list[str]]] = {heading: [] for heading in SECTIONS}
    for name, kind, text in sorted(metrics()):
        heading = next(each for each, pattern in SECTIONS.items() if re.match(pattern, name))
        rows[heading].append([f"`aurora_{name}`", kind, text])
    for heading, table in rows.items():
        print(f"\n## {heading}\n")
        print_table(["Metric", "Type", "Description"], table)


if __name__ == "__main__":
    main()
