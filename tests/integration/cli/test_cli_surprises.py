# SPDX-License-Identifier: Apache-2.0
"""Commands keep services and input intact, and get an access token when they need one."""

import json

from harness import AURORA, aurora, ended, environment, secret_file
from running import Running


def test_listen_refuses_the_id_of_a_service(node):
    node.register("pay-1", ["pay"])
    for more in ([], ["--archetype", "pay"], ["--archetype", "pay", "--port", "9000"]):
        aurora("--node", node.http, "listen", "pay-1", *more, status=3)
    assert node.peers()["pay-1"]["archetypes"] == ["pay"]


def test_killed_listen_can_restart_with_its_description(node):
    for more in ([], ["--archetype", "new"]):
        with Running([node], "listen", "kai", "--archetype", "chat", "--port", "1", *more) as kai:
            kai.wait_line("kai listens", of="err")
            kai.process.kill()


def test_command_can_seek_in_an_input_file(node):
    aurora("serve", "--stdin", "socket", "--", "cat", status=1)
    with Running([node], "serve", "--id", "csv", "--stdin", "file", "--", "sh", "-c",
                 "head -n 1; sort") as worker:  # fmt: skip
        worker.wait_line("csv serves", of="err")
        answer = node.session.post(node.url("/v1/peers/csv/ask"), "name\nb\na\n", timeout=30)
    assert answer.text == "name\na\nb\n"


def test_send_repeats_refused_lines_with_a_token(cluster, tmp_path):
    keys = secret_file(tmp_path / "keys", aurora("key", "new"))
    node = cluster.add("n0", ["--access", "write", "--key-file", keys]).wait_converged()
    aurora("--data", node.data, "read", "noor")
    done = ended(AURORA, "--data", node.data, "send", "noor", "--from", "mia", env=environment(),
                 input="".join(f"{number}\n" for number in range(300)))  # fmt: skip
    assert done.returncode == 0, done.stderr
    messages = json.loads(aurora("--data", node.data, "read", "noor", "--json"))["messages"]
    assert [one["data"] for one in messages] == list(range(300))
