# SPDX-License-Identifier: Apache-2.0
"""Describes the interfaces of programs, and finds what a later version breaks.

An offer is a tree of names. Its leaves are strings: the type of a value, a default, or a status.
`|` separates alternatives.
"""

from __future__ import annotations

import re
from typing import AbstractSet, Any, Dict, List, NamedTuple, Union

Offer = Dict[str, Any]

# Fields whose strings must not change, because programs compare them. All other strings are names,
# times or sentences for people.
WORDS = {"message", "status", "issued_by", "reason", "cause", "pass"}
SENTENCES = {"unknown peer"}  # an error text that clients compare, so it must not change
# Which warnings a node lists depends on timing. logs.py promises the fields of each log event.
TYPE_ONLY = (".warnings[].message", ".warnings[].fields")
# Responses with a map, and the path of that map. Its keys are names that a scenario has registered,
# so only the shape of its values is promised.
MAPS = {"GET /v1/catalog/services": "", "GET /v1/catalog/node/n0": ".Services"}
TYPES = {bool: "boolean", int: "integer", float: "number", str: "string", type(None): "null"}


def parts(**said: Any) -> Offer:
    """Returns the keyword arguments as a dictionary, without those that are empty."""
    return {name: part for name, part in said.items() if part}


def either(one: str, other: str) -> str:
    """Joins the alternatives of two strings, without duplicates."""
    return "|".join(sorted({*one.split("|"), *other.split("|")} - {""}))


def merged(one: Any, other: Any) -> Any:
    """Returns an offer with the names and alternatives of both."""
    if isinstance(one, str):
        return either(one, other)
    return {**one, **{name: merged(one[name], each) if name in one else each
                      for name, each in other.items()}}  # fmt: skip


def type_of(value: Any, key: str, words: AbstractSet[str] = WORDS) -> str:
    is_prose = key == "cause" and " " in str(value)  # a member's cause is a sentence for people
    is_word = isinstance(value, str) and not is_prose and (key in words or value in SENTENCES)
    return f"'{value}'" if is_word else TYPES[type(value)]


def fields(value: Any, path: str = "", words: AbstractSet[str] = WORDS) -> Dict[str, str]:
    """Returns the JSON types of a value and of everything in it, by path, such as
    `.peers[].port`."""
    if path.endswith(TYPE_ONLY):
        return {path: {**TYPES, dict: "object", list: "array"}[type(value)]}
    inside: List[Any] = []
    if isinstance(value, dict):
        inside = [(f"{path}.{key}", each) for key, each in value.items()]
    elif isinstance(value, list):
        inside = [(f"{path}[]", each) for each in value]
    else:
        return {path: type_of(value, path.rpartition(".")[2], words)}
    found = {path: "object" if isinstance(value, dict) else "array"}
    for name, each in inside:
        for deeper, kind in fields(each, name, words).items():
            found[deeper] = either(found.get(deeper, ""), kind)
    return found


def is_kept(promised: str, offered: str) -> bool:
    """Returns whether a program that expects `promised` can handle `offered`. An integer is also a
    number."""
    known = set(promised.split("|"))
    if "number" in known:
        known.add("integer")
    now = set(offered.split("|")) - {""}
    return now <= known and (now != {"null"} or known == now)


def is_named_now(name: str, offered: Any) -> bool:
    """Returns whether a promised *args or **kwargs may have been replaced by named parameters. That
    breaks nothing: they were passed to a function whose parameters are promised separately."""
    return name.startswith("*") and isinstance(offered, dict) and "needs" in offered


def without_map_keys(body: Dict[str, str], map_path: str) -> Dict[str, str]:
    """Replaces each key of the map with `*`, and merges the fields of its values."""
    found: Dict[str, str] = {}
    for path, kind in body.items():
        general = re.sub(rf"^{re.escape(map_path)}\.[^.[]+", f"{map_path}.*", path)
        found[general] = either(found.get(general, ""), kind)
    return found


class Difference(NamedTuple):
    path: tuple[str, ...]
    change: str

    def __str__(self) -> str:
        return f"{' > '.join(self.path)}: {self.change}"


def broken(
    promised: Union[Offer, str], offered: Any, path: tuple[str, ...] = ()
) -> List[Difference]:
    """Returns everything that has disappeared or changed."""
    if isinstance(promised, str):
        if not isinstance(offered, str) or not is_kept(promised, offered):
            return [Difference(path, f"was {promised or 'nothing'}, is {offered or 'nothing'}")]
        return []
    request = path[-2].partition(", ")[0] if len(path) > 1 and path[-1] == "body" else ""
    if request in MAPS and isinstance(offered, dict):
        promised, offered = (without_map_keys(body, MAPS[request]) for body in (promised, offered))
    found: List[Difference] = []
    for name, each in promised.items():
        if is_named_now(name, offered):
            continue
        if not isinstance(offered, dict) or name not in offered:
            found.append(Difference((*path, name), "has disappeared"))
        else:
            found += broken(each, offered[name], (*path, name))
    return found
