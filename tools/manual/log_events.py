#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Prints the table for docs/reference/log-events.md, with the messages that the node logs.

tests/node/cluster/test_narrate.c checks the table against the events that are actually logged.
"""

import re
from typing import Iterator

from c_source import ROOT, STRING, code_of, print_table, text_of

LEVELS = ["error", "warning", "info", "debug"]
NAME = r'"([a-z_.]+)"'
LEVEL = r"LOG_LEVEL_([A-Z]+)"
# A call of log_say, or an entry in a table, which may have a code before the message.
PLAIN = rf'{LEVEL},\s*{NAME},\s*(?:(?:NULL|"[a-z-]+"),\s*)?({STRING})?'
# A call that chooses between two events, and possibly between two levels and messages.
EITHER = (rf"{LEVEL}(?:\s*:\s*{LEVEL})?,[^,;]*\?\s*{NAME}\s*:\s*{NAME},"
          rf'[^,;"]*({STRING})(?:\s*:\s*({STRING}))?')
# Events whose message is composed at run time, has several wordings, names a release, or is unclear
# without the fields that follow it.
MEANINGS = {
    "alone": "no other node has responded; the node is running standalone and will keep retrying",
    "bind.failed": "the node cannot listen on one of its addresses; the message gives the cause",
    "config.overridden": "one setting of an option overrides another; the message names both",
    "data.directory": "the data directory that the node uses, and where it was set",
    "bind.moved": "the host no longer has a configured address, so the node uses its "
                  "[new address](addresses.md#roaming-and-dhcp)",
    "certificate.out_of_time": "the TLS certificate has expired or is not valid yet",
    "cluster.incompatible": "some members run "
                            "[incompatible releases](compatibility.md#supported-releases)"
                            "; the message names one, and the release to install",
    "service.too_large": "a static service's large metadata exceeds the cluster's quota",
    "consul.name_conflict": "two sites define the same Traefik router, service or middleware, "
                            "and [the older one keeps it](consul.md#one-definition-for-each-name)",
    "consul.label_replaced": "a container gets [another instance's Traefik labels]"
                             "(consul.md#one-definition-for-each-name), which differ from its own",
    "consul.tag_queried": "a client gets an empty list, because it asks for a service whose name "
                          "is [only a tag](consul.md#services-and-statuses)",
    "consul.router_unguarded": "a container gets no routes, because its router [could bypass a "
                               "login](consul.md#missing-middlewares-and-services)",
    "config.warning": "an option or environment variable is probably a mistake, but the node can "
                      "still start",
    "control.failed": "the node cannot open a control socket, which commands such as "
                      "`aurora leave` need; it keeps trying",
    "cut_off": "the node receives no packets from any member, so its data may be stale",
    "data.unusable": "the node cannot start, because it cannot use the data directory",
    "http.absent": "the host does not currently have an --http address, which is served "
                   "[once it arrives](addresses.md#floating-addresses)",
    "http.no_thread": "the node cannot start, because it cannot create its HTTP threads",
    "join.failed": "no seed has responded; the message lists each seed and the likely cause",
    "journal.damaged": "the node skipped incomplete, damaged or unknown records in a "
                       "[journal](../../gossip/spec/formats.md#journal-format)",
    "journal.not_cut": "the node cannot remove a failed write from a journal, and keeps trying",
    "journal.not_read": "the node cannot read a journal, and starts without its content",
    "journal.not_saved": "the node cannot append to a journal, and keeps trying",
    "journal.not_shortened": "the node cannot compact a journal, but still appends to it",
    "member.forgotten": "a member was removed with `aurora forget` or --forget-after, or because "
                        "it had been gone for a day",
    "peer.up": "a peer was added to the registry",
    "peer.update": "a peer's record was updated",
    "reload.failed": "the reload failed, so the previous configuration stays in effect",
    "reload.restart_needed": "some of the changed options require a restart",
    "store.no_thread": "the node cannot start its storage thread, so nothing is written to --data",
}


def events() -> Iterator[tuple[str, str, str]]:
    """Yields the level, name and message of each place that logs an event."""
    for path in sorted([*ROOT.glob("node/**/*.c"), *ROOT.glob("addons/*/node/**/*.c")]):
        code = code_of(path)
        subject = "a member " if path.name == "member_event.c" else ""
        for level, name, text in re.findall(PLAIN, code):
            yield level, name, subject + text_of(text)
        for level, other_level, name, other, text, other_text in re.findall(EITHER, code):
            yield level, name, text_of(text)
            yield other_level or level, other, text_of(other_text or text)
        for name, text in re.findall(rf"notify_failed\({NAME},\s*({STRING})?", code):
            yield "error", name, text_of(text)
        if path.name == "narrate.c":
            for reason, text in re.findall(rf"\[DROP_(\w+)\]\s*=\s*({STRING})", code):
                yield "warning", f"packet.{reason.lower()}", text_of(text)
            for name, text in re.findall(rf"event.name = {NAME};\s*event.text = ({STRING})", code):
                yield "info", name, f"a member {text_of(text)}"


def main() -> None:
    found: dict[tuple[int, str], str] = {}
    for level, name, text in events():
        found.setdefault((LEVELS.index(level.lower()), name), MEANINGS.get(name, text))
    rows = []
    for (rank, name), text in sorted(found.items()):
        if not text:
            raise SystemExit(f"{name} has no fixed message: describe it in MEANINGS in {__file__}")
        code_or_option = r"`([^`]*)`|(?<![\w-])(--[a-z-]+)"
        text = re.sub(code_or_option, r"`\1\2`", text)
        rows.append([f"`{name}`", LEVELS[rank], f"{text[0].upper()}{text[1:]}."])
    print_table(["Event", "Level", "Meaning"], rows)


if __name__ == "__main__":
    main()
