# SPDX-License-Identifier: Apache-2.0
"""Formats results as a table and as JSON: our figure, the rival's, their ratio, and the demand (the
target that the figure should meet)."""

import datetime
import json
import os
import platform
import re
import statistics
import time

DEMAND = re.compile(r"(ratio|value) (>=|<=) ([0-9.]+)")
# What a side needs to win a row. tests/bench/README.md states this rule for its readers.
WIN_FACTOR = 1.05
WIN_SHARE_OF_ROUNDS = 0.8  # so that one disturbed round of five does not decide
TIE_FACTOR_MAX = 1.2  # if the results differ by more, a row without a winner is too noisy


def row(what, value, rival=None, of="", demand="", slowness=None):
    """Makes a row. `value` and `rival` are figures, or lists with one per round, of which the
    median counts. `of` describes the rival. `demand` is a condition such as `ratio >= 0.95` or
    `value <= 15`. For a figure that depends on the processor alone, `slowness` has the slowness()
    of each round."""
    ours, theirs = middle(value), middle(rival)
    ratio = ratio_of(value, rival)
    return {
        "what": what,
        "value": ours,
        "rounds": value if isinstance(value, list) else None,
        "rival": theirs,
        "rival_rounds": rival if isinstance(rival, list) else None,
        "of": of,
        "ratio": ratio,
        "demand": demand,
        "holds": holds(demand, ours, ratio),
        **at_par(value, demand, slowness),
    }


def share_row(what, ours, theirs, of):
    """Makes a row of two pairs (count, total). Its ratio is that of the two shares."""
    ratio = ours[0] * theirs[1] / (ours[1] * theirs[0]) if ours[1] and theirs[0] else None
    return {**row(what, ours[0], theirs[0], of), "ratio": ratio, "totals": [ours[1], theirs[1]]}


def ratio_of(value, rival):
    """Returns our figure divided by the rival's. With several rounds, takes the median of each
    round's ratio, since the machine's speed may change by a quarter between rounds."""
    are_rounds = isinstance(value, list) and isinstance(rival, list) and len(value) == len(rival)
    if are_rounds and all(rival):
        return middle([ours / theirs for ours, theirs in zip(value, rival, strict=True)])
    return middle(value) / middle(rival) if middle(rival) else None


def comparable_results(one):
    """Returns both results of a row, scaled to the same total if they are shares."""
    our_total, their_total = one.get("totals", (1, 1))
    return one["value"] * their_total, one["rival"] * our_total


def is_tie(one):
    """Returns whether a row has a rival, but no winner. A winner is ahead by WIN_FACTOR in both the
    results and the ratio, and is ahead in WIN_SHARE_OF_ROUNDS of the rounds."""
    if one["value"] is None or one["rival"] is None:
        return False
    results = [comparable_results(one)]
    if one["ratio"] is not None:
        results.append((one["ratio"], 1))
    ours, theirs = one.get("rounds") or [], one.get("rival_rounds") or []
    rounds = list(zip(ours, theirs, strict=True)) if len(ours) == len(theirs) else []

    def is_higher(side, other):
        is_clear = all(pair[side] > pair[other] * WIN_FACTOR for pair in results)
        higher_count = sum(pair[side] > pair[other] for pair in rounds)
        return is_clear and higher_count >= len(rounds) * WIN_SHARE_OF_ROUNDS

    return not is_higher(0, 1) and not is_higher(1, 0)


def tie_text(one):
    """Returns "tie" or "too noisy" for a row without a winner, and otherwise an empty string."""
    if not is_tie(one):
        return ""
    results = comparable_results(one)
    return "too noisy" if max(results) > min(results) * TIE_FACTOR_MAX else "tie"


def at_par(value, demand, slowness):
    """Scales a figure to the reference machine for which the targets were set, where a signature
    takes SIGNATURE_US. If this machine is slower, rates become higher and times shorter."""
    if slowness is None:
        return {}
    is_rate = ">=" in demand
    pairs = zip(value, slowness, strict=True)
    figure = middle([one * slow if is_rate else one / slow for one, slow in pairs])
    return {
        "slowness": slowness,
        "at_par": figure,
        "holds_at_par": holds(demand, figure, None),
    }


def par_text(one):
    """Returns the note at the end of a row that gives its figure scaled to the reference machine
    (see at_par), or an empty string."""
    if "at_par" not in one:
        return ""
    verdict = "yes" if one["holds_at_par"] else "no"
    slow = middle(one["slowness"])
    return f"{verdict} at full speed: {figure_text(one['at_par'])} (here x{slow:.2f} slower)"


def middle(value):
    return statistics.median(value) if isinstance(value, list) else value


def holds(demand, value, ratio):
    """Returns whether a target such as `ratio >= 0.95` is met, or None if there is nothing to
    compare. A missed target is only reported, and does not fail the run."""
    if not demand:
        return None
    matched = DEMAND.fullmatch(demand)
    if not matched:
        raise ValueError(f"not a demand: {demand}")
    figure = ratio if matched[1] == "ratio" else value
    if figure is None:
        return None
    wanted = float(matched[3])
    return figure >= wanted if matched[2] == ">=" else figure <= wanted


def figure_text(figure):
    if figure is None:
        return "-"
    if figure == 0:
        return "0"
    return format(figure, ",.0f" if abs(figure) >= 1000 else ".3g" if abs(figure) < 100 else ".0f")


def ratio_text(ratio):
    return format(ratio, ".2f" if ratio >= 0.1 else ".2g")


HEADER = ("what", "here", "rival", "ratio", "demand", "", "rival is")
WIDTHS = (10, 10, 6, 15, 3)  # of all columns except the first and the last


def lines(rows, width=0):
    """Yields the lines of the table, with at least `width` characters in the first column."""
    cells = [HEADER]
    for one in rows:
        mark = {None: "", True: "yes", False: "no"}[one["holds"]]
        ratio = "-" if one["ratio"] is None else ratio_text(one["ratio"])
        figures = (figure_text(one["value"]), figure_text(one["rival"]), ratio)
        rival = f"{one['of']} ({tie_text(one)})" if is_tie(one) else one["of"]
        cells.append((one["what"], *figures, one["demand"], mark, rival or par_text(one)))
    first = max(width, *(len(what) for what, *_ in cells))
    for what, here, rival, ratio, demand, mark, of in cells:
        yield (
            f"{what:<{first}} {here:>{WIDTHS[0]}} {rival:>{WIDTHS[1]}} {ratio:>{WIDTHS[2]}}  "
            f"{demand:<{WIDTHS[3]}} {mark:<{WIDTHS[4]}} {of}"
        ).rstrip()


def system_call_us():
    """Returns the time of a trivial system call from Python. Where it is high, servers spend most
    of their time on system calls, whatever they do."""
    count = 2000
    rounds = []
    for _ in range(20):
        started = time.perf_counter()
        for _ in range(count):
            os.getppid()
        rounds.append((time.perf_counter() - started) / count * 1e6)
    return round(min(rounds), 2)


def machine():
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        models = re.findall(r"model name\s*: (.*)", file.read())
    pages = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return {
        "cores": os.cpu_count(),
        "cpu": models[0] if models else platform.machine(),
        "memory_gib": round(pages / 2**30, 1),
        "kernel": platform.release(),
        "system_call_us": system_call_us(),
        "date": datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="seconds"),
    }


def machine_text():
    here = machine()
    return (
        f"{here['cpu']}, {here['cores']} cores, Linux {here['kernel']}; "
        f"a system call takes {here['system_call_us']} us"
    )


def write_json(path, rows, skipped):
    path.write_text(
        json.dumps({"machine": machine(), "rows": rows, "skipped": skipped}, indent=1) + "\n"
    )
