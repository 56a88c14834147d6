# SPDX-License-Identifier: Apache-2.0
"""Runs the README from top to bottom as printed, and compares the output with the README's."""

import json
import os
import re
import signal

import pytest

from harness import wait_until
from own_network import in_own_network  # noqa: F401
from test_demo import is_running
from walkthrough import README, ROOT, Step, matches, shell, steps_of  # noqa: F401

QUICK_START, *STEPS = steps_of(README)


def test_comparison_ignores_only_varying_values():
    assert matches("...\na  2026-12-26T07:38:49.7\n", "title\na 2027-01-01T00:00:00.1")
    assert not matches('{"count":1}', '{"count":0}')
    assert not matches("a alive\nb alive\n", "a alive")


def test_every_code_block_is_a_command_or_its_output():
    page = "# A\n\n```sh\n# one\n```\n\n```text\n1\n```\n\n## B\n\n    two\n\n  ```sh\n  3\n  ```\n"
    assert steps_of(page) == [Step("A", "# one\n", "1\n"), Step("B", "two\n"), Step("B", "3\n")]
    for language in ("", "console", "text"):
        with pytest.raises(AssertionError):
            steps_of(f"```{language}\nthree\n```\n")


def run_quick_start(shell):  # noqa: F811
    """Only CI can run the first and the last line, which it does on a new system."""
    install, run, test = [line.split("#")[0].strip() for line in QUICK_START.commands.splitlines()]
    assert install.startswith("sudo apt-get ") and test == "make test"
    shell.tell(run)
    shell.says("http://127.0.0.1:4780/")
    shell.says("^Ctrl-C stops")
    shell.interrupt()


def test_readme_works_from_top_to_bottom_twice(shell):  # noqa: F811
    # The simulator is slow, and leaves nothing behind that could affect its second run.
    for steps in STEPS, [step for step in STEPS if "aurora-sim" not in step.commands]:
        run_quick_start(shell)
        shell.follow(steps)
        shell.assert_all_stopped()


def test_closing_the_terminal_stops_the_cluster(shell):  # noqa: F811
    shell.run("trap - EXIT")  # the fixture's own cleanup
    shell.follow(step for step in STEPS if step.heading == "Start a cluster with a seed list")
    nodes = [int(pid) for pid in shell.run("jobs -p").split()]
    assert len(nodes) == 3
    shell.process.kill()
    try:
        wait_until(lambda: not any(map(is_running, nodes)), 30, "all nodes have stopped")
    finally:
        for pid in filter(is_running, nodes):
            os.kill(pid, signal.SIGKILL)


MEASURED = json.loads((ROOT / "docs/measured/performance.json").read_text(encoding="utf-8"))
CONSUL = "consul-requests consul-detection"
# For each row of the README's tables: the performance page's table, and the result's name there.
SOURCES = {
    "Time to connect directly (ms)": ("connect", "home NAT: call (ms)"),
    "Time to connect through a relay (ms)": ("connect", "symmetric NAT: call (ms)"),
    "Time from opening a new page to its first message (ms)":
        ("connect", "home NAT: new page (ms)"),
    "Server's memory with 10,000 idle pages (MB)":
        ("public-cost", "10,000 pages, one node: memory with idle pages (MB)"),
    "Server's CPU time per idle page (µs per second)":
        ("public-cost", "10,000 pages, one node: CPU per idle page (µs per second)"),
    "Memory per node with 100 instances (MB)":
        (CONSUL, "memory per node with 100 instances (PSS, MB)"),
    "Writes and heartbeats that failed in a run with faults":
        ("faults", "writes and heartbeats that failed or timed out"),
    "Stale reads during a fault": ("faults", "stale reads during a fault"),
}  # fmt: skip


def measured(table: str, name: str) -> list[str]:
    """Returns Aurora's figure, the rival, its figure, and the ratio."""
    (result,) = [rest for what, *rest in MEASURED[table]["results"] if what == name]
    return result


def expected_row(title: str) -> str:
    """The winner is bold. A tie has a word instead of its ratio, and a rival's 0 has no ratio."""
    if SOURCES[title][0] not in MEASURED:
        return f"| {title} | unmeasured | unmeasured |"
    ours, _, theirs, ratio = measured(*SOURCES[title])
    if ratio[:1].isalpha():
        return f"| {title} | {ours} | {theirs} |"
    if ratio != "" and float(ratio.replace(",", "")) < 1:
        return f"| {title} | **{ours}** | {theirs} |"
    return f"| {title} | {ours} | **{theirs}** |"


def test_readme_repeats_the_figures_of_the_performance_page():
    section = README.partition("## Performance")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (?!.*\| Aurora \|).*", section, re.M)
    expected = [expected_row(title) for title in SOURCES]
    assert rows == expected, "\n".join(["README.md needs these rows:", *expected])
    pages = measured("public-maximum", "one host: pages in the last good step")[0]
    assert f" {pages} simulated pages" in section


LOOKUP = """import dns.message, dns.query
print(dns.query.udp(dns.message.make_query("_web._tcp.aurora", "SRV"), "127.0.0.1", 5, 4753))
"""


def test_cluster_supports_run_dns_weights_maintenance_and_takeover(shell):  # noqa: F811
    (shell.folder / "lookup.py").write_text(LOOKUP)
    shell.follow(step for step in STEPS if step.heading == "Start a cluster with a seed list")
    shell.follow(step for step in STEPS if "aurora run" in step.commands)
    curl = "curl --noproxy '*' -s"
    peer = f"{curl} 127.0.0.1:4781/v1/peers/web-2"
    shell.wait_for("python3 lookup.py", " 8080 ")
    shell.run(f"{curl} --fail 127.0.0.1:8080/")
    shell.run("build/aurora weight web-2 5")
    shell.wait_for(peer, '"weight":5')
    shell.run("build/aurora maintenance web-2 on")
    shell.wait_for(peer, '"maintenance":true')
    shell.run("build/aurora maintenance web-2 off; kill -9 %1")
    shell.wait_for(peer, '"home":"[bc]"')
    shell.wait_for(f"{curl} '127.0.0.1:4782/discover?serving=true'", "web-2")
    shell.run("kill $!; wait $! || test $? = 143")
    shell.follow(step for step in STEPS if step.heading == "Stop the cluster")
    shell.assert_all_stopped()
