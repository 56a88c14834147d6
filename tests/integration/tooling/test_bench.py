# SPDX-License-Identifier: Apache-2.0
"""Tests the benchmarks' own code: parsing the output of load generators, checking demands, and
printing the table and JSON."""

import contextlib
import http.server
import itertools
import json
import pathlib
import subprocess
import sys
import threading
import time

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

import harness  # noqa: E402
import loads  # noqa: E402
import measure  # noqa: E402
import rivals  # noqa: E402
import serf  # noqa: E402
import size  # noqa: E402
import storm  # noqa: E402
import table  # noqa: E402

pytestmark = pytest.mark.extended("tests our own tools, and not the programs")

H2LOAD = """starting benchmark...
Application protocol: h2c

finished in 1.00s, 4.00 req/s, 277.60KB/s
requests: 4 total, 4 started, 4 done, 4 succeeded, 0 failed, 0 errored, 0 timeout
status codes: 4 2xx, 0 3xx, 0 4xx, 0 5xx
traffic: 277.60KB (284264) total, 187.50KB (192000) headers (space savings 51.02%), 80B (80) data
                     min         max         mean         sd        +/- sd
time for request:       35us     14.11ms       359us      1.18ms    93.60%
"""
H2LOAD_LOG = "17\t200\t1000\n18\t200\t2000\n19\t200\t3000\n20\t200\t9000\n"

REDIS = (
    '"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms",'
    '"p99_latency_ms","max_latency_ms"\n'
    '"HVALS of-100","18115.94","2.146","0.432","1.319","6.407","8.751","11.823"\n'
)

SERF = """[2026-11-22 21:58:30 +0000 UTC][G] 'serf-agent.runtime.alloc_bytes': 2298720.000
[2026-11-22 21:58:30 +0000 UTC][C] 'serf-agent.memberlist.udp.sent': Count: 9 Sum: 1284.000 Last
[2026-11-22 21:58:40 +0000 UTC][C] 'serf-agent.memberlist.udp.sent': Count: 11 Min: 1 Sum: 1116.000
[2026-11-22 21:58:40 +0000 UTC][C] 'serf-agent.memberlist.udp.received': Count: 11 Sum: 9999.000 L
[2026-11-22 21:58:50 +0000 UTC][C] 'serf-agent.memberlist.udp.sent': Count: 11 Sum: 1205.000 Last
"""
SERF_BEGIN_S = 1795384710  # 21:58:30, the time in the first line of SERF


HELLO = "GET / HTTP/1.1\r\nHost: here\r\n\r\n\0"


@contextlib.contextmanager
def answering(body_of, is_chunked=False):
    """Runs a server that answers its n-th request, counted from 0, with body_of(n). Yields its port
    and the list of requested paths."""
    numbers, paths = itertools.count(), []

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_GET(self):
            paths.append(self.path)
            body = body_of(next(numbers))
            self.send_response(200)
            if is_chunked:
                self.send_header("Transfer-Encoding", "chunked")
                body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
            else:
                self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    class Server(http.server.ThreadingHTTPServer):
        request_queue_size = 64

        def handle_error(self, *_):
            """Ignores connection errors: the client leaves when it has seen enough."""

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_port, paths
        finally:
            server.shutdown()


def ask(port, status, length, requests=HELLO, *more, seconds=0.2):
    command = [harness.BUILD / "tests/bench/asker", "127.0.0.1", str(port), str(seconds), "1"]
    command += [str(status), str(length), *more]
    return subprocess.run(command, capture_output=True, text=True, input=requests)


def test_the_asker_counts_what_was_answered():
    with answering(lambda _: b"x" * 9000) as (port, asked):
        done = ask(port, 200, 9000)
        assert done.returncode == 0, done.stderr
        seen = json.loads(done.stdout)
        assert seen["requests"] == len(asked) >= 64
        assert 0 < seen["p50_ms"] <= seen["p99_ms"]


def test_the_asker_sends_each_request_in_its_turn():
    paths = [f"/{number}" for number in range(64)]
    with answering(lambda _: b"") as (port, asked):
        done = ask(port, 200, 0, "".join(HELLO.replace("/ ", f"{path} ", 1) for path in paths))
        assert done.returncode == 0, done.stderr
        assert set(asked) == set(paths)


def test_the_asker_numbers_what_it_sends():
    with answering(lambda _: b"") as (port, asked):
        done = ask(port, 200, 0, HELLO.replace("/ ", "/__sequence__ ", 1))
        assert done.returncode == 0, done.stderr
        assert sorted(asked) == [f"/{number:012}" for number in range(len(asked))]


def test_the_asker_takes_answers_of_any_length_where_it_is_told():
    with answering(lambda number: b"x" * number) as (port, asked):
        done = ask(port, 200, "any")
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout)["requests"] == len(asked)


def test_the_asker_finds_the_end_of_chunked_responses():
    with answering(lambda number: b"0" * (1 + number * 997), is_chunked=True) as (port, asked):
        done = ask(port, 200, "any", HELLO, "200", seconds=30)
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout)["requests"] == len(asked) == 200


def test_the_asker_sends_so_many_at_their_rate():
    with answering(lambda _: b"") as (port, asked):
        began = time.monotonic()
        done = ask(port, "304,200", 0, HELLO, "30", "100", seconds=20)
        assert done.returncode == 0, done.stderr
        assert time.monotonic() - began >= 0.29
        seen = json.loads(done.stdout)
        assert seen["requests"] == seen["refused"] == len(asked) == 30


@pytest.mark.parametrize("status, length", [(304, 5), (200, 6)])
def test_the_asker_refuses_what_was_not_expected(status, length):
    with answering(lambda _: b"abcde") as (port, _):
        done = ask(port, status, length)
        assert done.returncode == 1
        assert "the answer begins:\nHTTP/1.1 200" in done.stderr


def test_the_asker_sees_one_answer_that_is_different():
    with answering(lambda number: b"abcd" if number == 70 else b"abcde") as (port, _):
        assert ask(port, 200, 5).returncode == 1


def test_h2load_is_read_with_the_delays_of_its_log():
    seen = loads.parse_h2load(H2LOAD, H2LOAD_LOG, 20)
    assert seen == {"requests": 4, "rps": 4.0, "p50_ms": 3.0, "p99_ms": 9.0}


@pytest.mark.parametrize(
    "text, log, bytes_each",
    [
        (H2LOAD.replace("4 succeeded", "3 succeeded"), H2LOAD_LOG, 20),
        (H2LOAD.replace("4 done, 4 succ", "0 done, 0 succ"), H2LOAD_LOG, 20),
        (H2LOAD + "Process Request Failure:1\n", H2LOAD_LOG, 20),
        (H2LOAD, H2LOAD_LOG, 21),  # the responses are too short, so some may have failed
        (H2LOAD, H2LOAD_LOG.replace("19\t200", "19\t500"), 20),
        (H2LOAD, "", 20),
        ("", H2LOAD_LOG, 20),
    ],
)
def test_what_h2load_did_not_do_well_is_no_figure(text, log, bytes_each):
    with pytest.raises(loads.Unreadable):
        loads.parse_h2load(text, log, bytes_each)


def test_redis_benchmark_is_read():
    assert loads.parse_redis(REDIS) == {"rps": 18115.94, "p50_ms": 1.319, "p99_ms": 8.751}


@pytest.mark.parametrize(
    "text",
    [
        "",
        REDIS.splitlines()[0] + "\n",
        REDIS.replace('"rps"', '"speed"'),
        REDIS.replace("18115.94", "ERR unknown command"),
        REDIS + REDIS.splitlines()[1] + "\n",
    ],
)
def test_what_redis_benchmark_did_not_do_well_is_no_figure(text):
    with pytest.raises(loads.Unreadable):
        loads.parse_redis(text)


def test_of_serf_the_whole_intervals_count():
    found = serf.parse_sent(SERF, SERF_BEGIN_S + 1, SERF_BEGIN_S + 30)
    assert found == [1116.0, 1205.0]
    assert serf.parse_sent(SERF, SERF_BEGIN_S + 11, SERF_BEGIN_S + 29) == []


def test_a_death_is_a_line_of_the_log_and_no_word_in_another():
    log = (
        "2026-12-20T05:48:00.355Z warning member.suspect: a member does not answer name=n2\n"
        "2026-12-20T05:48:01.199Z info    ready: the node is up name=member.dead:\n"
        "2026-12-20T05:48:02.856Z warning member.dead: enough members say that name=n2\n"
        "2026-12-20T05:48:03.856Z warning member.dead: enough members say that name=n3\n"
    )
    assert storm.deaths_in(log) == 2


def test_rounds_are_compared_one_by_one_and_the_median_counts():
    found = table.row("reads", [90, 110, 100], [40, 50, 60], "nginx", "ratio >= 1.9")
    assert (found["value"], found["rival"], found["ratio"]) == (100, 50, 2.2)
    slower_later = table.row("reads", [100, 100, 50], [100, 50, 50], "nginx", "ratio >= 0.9")
    assert slower_later["ratio"] == 1
    assert found["holds"] is True
    assert found["rounds"] == [90, 110, 100] and found["rival_rounds"] == [40, 50, 60]


@pytest.mark.parametrize(
    "demand, value, rival, expected",
    [
        ("value <= 15", 15, None, True),
        ("value <= 15", 15.1, None, False),
        ("value >= 25000", 24999, None, False),
        ("ratio <= 1.2", 12, 10, True),
        ("ratio <= 1.2", 13, 10, False),
        ("ratio >= 0.95", 5, None, None),  # the program to compare with is not installed
        ("", 5, 1, None),
    ],
)
def test_demands_mean_what_they_say(demand, value, rival, expected):
    assert table.row("x", value, rival, demand=demand)["holds"] is expected


def test_a_demand_that_nobody_understands_is_refused():
    with pytest.raises(ValueError):
        table.row("x", 1, demand="faster than light")


def test_the_table_and_the_json_show_ours_theirs_ratio_and_demand(tmp_path):
    rows = [
        table.row("reads, requests/s", [134000.0], [87400.0], "nginx", "ratio >= 0.95"),
        table.row("deaths", 0, demand="value <= 0"),
        table.row("without a rival, ms", 2.04),
    ]
    text = list(table.lines(rows))
    shown = [" ".join(line.split()) for line in text[1:]]
    assert shown == [
        "reads, requests/s 134,000 87,400 1.53 ratio >= 0.95 yes nginx",
        "deaths 0 - - value <= 0 yes",
        "without a rival, ms 2.04 - -",
    ]
    table.write_json(tmp_path / "bench.json", rows, ["no serf here"])
    written = json.loads((tmp_path / "bench.json").read_text())
    assert written["rows"] == rows and written["skipped"] == ["no serf here"]
    assert written["machine"]["cores"] >= 1
    assert 0 < written["machine"]["system_call_us"] < 1000
    assert "a system call takes" in table.machine_text()


def test_rounds_are_taken_in_turns():
    called = []
    results = measure.in_turns(
        {name: lambda name=name: called.append(name) or {"rps": 1} for name in "ab"}, 3
    )
    assert called == list("ababab")
    assert measure.column(results, "a", "rps") == [1, 1, 1]
    assert measure.column(results, "c", "rps") is None


def test_a_rival_that_is_not_installed_is_named_with_its_package(capsys):
    class Absent(rivals.Server):
        program, package = "no-such-server-anywhere", "some-package"

    assert rivals.optional(None, Absent, "/tmp") is None
    said = "no no-such-server-anywhere here; sudo apt-get install some-package"
    assert said in capsys.readouterr().err
    assert said in rivals.missing_notes


def test_protocol_buffers_and_redis_commands_are_encoded():
    assert rivals.protobuf({1: b"ab", 2: 300}) == b"\x0a\x02ab\x10\xac\x02"
    assert rivals.Etcd.range_of(b"/a/") == b"\x0a\x03/a/\x12\x03/a0"
    assert rivals.resp("GET", b"k", 12) == b"*3\r\n$3\r\nGET\r\n$1\r\nk\r\n$2\r\n12\r\n"


def test_turns_of_a_loop_are_bounded_from_above():
    before = {0.001: 10, 0.005: 10, float("inf"): 10}
    after = {0.001: 900, 0.005: 1009, float("inf"): 1010}
    assert size.turns_within_ms(before, after, 0.5) == 1
    assert size.turns_within_ms(before, after, 0.99) == 5
    assert size.turns_within_ms(before, after, 1) is None


@pytest.mark.parametrize(
    "ours, theirs, is_tie",
    [
        pytest.param([1, 1, 1, 1, 3], [2] * 5, False, id="four rounds of five"),
        pytest.param([1, 1, 1, 3, 3], [2] * 5, True, id="three rounds of five"),
        pytest.param([1, 2, 4, 8, 16], [1.5, 3, 3, 12, 24], True, id="ratio against medians"),
        pytest.param([100] * 5, [104] * 5, True, id="small difference"),
        pytest.param(100, 110, False, id="one measurement"),
        pytest.param(0, 0, True, id="both zero"),
        pytest.param(0, 3, False, id="one zero"),
    ],
)
def test_a_row_without_a_clear_winner_is_a_tie(ours, theirs, is_tie):
    for one in table.row("time", ours, theirs, "nginx"), table.row("time", theirs, ours, "nginx"):
        assert table.is_tie(one) == is_tie
        assert list(table.lines([one]))[-1].endswith(("(tie)", "(too noisy)")) == is_tie


def test_a_tie_between_distant_results_is_too_noisy():
    assert table.tie_text(table.row("rate", [100, 100, 100], [90, 119, 130], "Redis")) == "tie"
    noisy = table.row("rate", [100, 100, 100], [90, 121, 130], "Redis")
    assert list(table.lines([noisy]))[-1].endswith("Redis (too noisy)")
    assert table.tie_text(table.share_row("failed", (10, 100), (20, 200), "Consul")) == "tie"


def test_a_tie_needs_a_rival_and_compares_shares_rather_than_counts():
    assert not table.is_tie(table.row("failed", 0))
    assert table.is_tie(table.share_row("failed", (10, 100), (20, 200), "Consul"))
    assert not table.is_tie(table.share_row("failed", (10, 100), (10, 200), "Consul"))
