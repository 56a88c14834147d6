# SPDX-License-Identifier: Apache-2.0
"""Runs the README from top to bottom as printed, and compares the output with the README's."""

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


def test_readme_repeats_the_figures_of_the_performance_page():
    _, _, section = README.partition("## Performance")
    rows = re.findall(r"^\|.*\| (\d.*) \| (\d.*) \|$", section.replace("**", ""), re.M)
    results = (ROOT / "docs/measured/performance.json").read_text(encoding="utf-8")
    assert rows
    for ours, theirs in rows:
        assert f'"{ours}", "Consul 1.7.3", "{theirs}"' in results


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
