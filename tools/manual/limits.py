#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Prints limits.txt for docs/reference/limits.md, with the C value of each {CONSTANT}.

The unit comes from the constant's suffix: _BYTES, _MS or _S. Any other constant is a count.
"""

import pathlib
import re

from c_source import ROOT, code_of

FOLDERS = ["base", "crypto", "gossip", "http", "addons/*/http", "addons/*/scheduler", "node",
           "addons/*/node", "tools/client", "addons/*/client"]
SIZES = [(1 << 20, "MiB"), (1000000, "MB"), (1 << 10, "KiB"), (1, "bytes")]
DURATIONS_S = [(86400, "day"), (3600, "hour"), (60, "minute"), (1, "second")]


def definitions() -> dict[str, str]:
    # The headers come last, so that they take precedence over a private constant of the same name.
    sources = [path for pattern in ("*.c", "*.h") for folder in FOLDERS
               for path in sorted(ROOT.glob(f"{folder}/**/{pattern}"))]
    return dict(pair for path in sources
                for pair in re.findall(r"(?m)^#define (\w+) +(.+)", code_of(path)))


def value_of(name: str, defined: dict[str, str]) -> int:
    expression = re.sub(r"\b[A-Z]\w+", lambda match: str(value_of(match[0], defined)),
                        defined[name])
    expression = re.sub(r"(?<=\d)[ul]+", "", expression).replace("/", "//")
    if not re.fullmatch(r"[\d\s()+*/<-]+", expression):
        raise SystemExit(f"{name} is not an integer constant: {expression}")
    return int(eval(expression))  # only digits and operators are left


def formatted(name: str, value: int) -> str:
    if name.endswith("_BYTES"):
        size, unit = next(each for each in SIZES if value % each[0] == 0)
        return f"{value // size:,} {unit}"
    if not name.endswith(("_MS", "_S")):
        return f"{value:,}"
    seconds = value / 1000 if name.endswith("_MS") else value
    size, unit = next((each for each in DURATIONS_S if seconds % each[0] == 0), DURATIONS_S[-1])
    return f"{seconds / size:g} {unit}{'' if seconds == size else 's'}"


def main() -> None:
    defined = definitions()
    template = pathlib.Path(__file__).with_suffix(".txt").read_text(encoding="utf-8")
    for name in re.findall(r"\{([A-Z_]+)\}", template):
        template = template.replace(f"{{{name}}}", formatted(name, value_of(name, defined)))
    print(template)


if __name__ == "__main__":
    main()
