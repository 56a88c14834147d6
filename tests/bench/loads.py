# SPDX-License-Identifier: Apache-2.0
"""Runs the load generators and parses their output: our own for HTTP/1.1, h2load and
redis-benchmark.

If a parser does not find what it needs, it raises an exception, since a wrong figure is worse
than none.
"""

import csv
import io
import json
import re
import shutil
import urllib.parse

import requests

from measure import LOAD_CORE, Missing, helper, percentile, pinned, run_text

CONNECTIONS = 64
SEQUENCE = "__sequence__"  # placeholder in requests, replaced by a new 12-digit number each time
FIRST_REQUESTS = 2000  # for a short run of redis-benchmark that only estimates its speed
H2LOAD_DONE = r"^requests: \d+ total, \d+ started, (\d+) done, (\d+) succeeded, \d+ failed"


class Unreadable(Exception):
    """The output of a load generator has an unknown format, or reports errors."""


def require(program, package):
    if shutil.which(program) is None:
        raise Missing(program, package)


def one(pattern, text):
    found = re.search(pattern, text, re.M)
    if not found:
        raise Unreadable(f"no {pattern!r} in:\n{text}")
    return found


def as_sent(request, host):
    """Formats the request as HTTP/1.1, with no headers except its own and Host."""
    headers = {"Host": host, **request.headers}
    lines = [f"{request.method} {request.path_url} HTTP/1.1"]
    lines += [f"{name}: {value}" for name, value in headers.items()]
    return "\r\n".join(lines) + "\r\n\r\n" + (request.body or b"").decode()


def ask_each(
    asked, seconds, status=200, cores=LOAD_CORE, threads=1, more_ports=(), same_length=True
):
    """Sends these requests over and over. Returns {requests, rps, p50_ms, p99_ms}. Every answer
    must have this status, and by default the length of the first one. Servers on `more_ports` get
    their share of the connections."""
    prepared = [request.prepare() for request in asked]
    with requests.Session() as session:
        first = session.send(prepared[0], timeout=10)
    if first.status_code != status:
        raise Unreadable(f"{first.url}: {first.status_code}, not {status}")
    where = urllib.parse.urlsplit(first.url)
    ports = ",".join(map(str, (where.port, *more_ports)))
    command = [helper("asker"), where.hostname, ports, str(seconds), str(threads)]
    command += [str(status), str(len(first.content)) if same_length else "any"]
    given = "".join(as_sent(request, where.netloc) + "\0" for request in prepared)
    return json.loads(run_text(pinned(cores, command), given))


def ask(url, seconds, headers=None, **options):
    """Repeats one GET request, like ask_each()."""
    return ask_each([requests.Request("GET", url, headers)], seconds, **options)


def parse_h2load(text, log, bytes_each_min):
    """Parses the summary and the log of h2load, which has a line per request: start, status,
    microseconds. Returns {requests, rps, p50_ms, p99_ms}. Failed gRPC calls have the status 200,
    and report the error in trailers, which h2load ignores. They have no body, so the length shows
    them."""
    counts = one(H2LOAD_DONE, text)
    done, succeeded = int(counts[1]), int(counts[2])
    # h2load does not reopen a connection that the server has closed, so the measured rate would be
    # too low.
    if done == 0 or succeeded != done or "Process Request Failure" in text:
        raise Unreadable(text)
    data = int(one(r"\((\d+)\) data$", text)[1])
    if data < done * bytes_each_min:
        raise Unreadable(f"{data} bytes in {done} answers: expected {bytes_each_min} each\n{text}")
    rows = [line.split("\t") for line in log.splitlines()]
    if not rows or any(len(fields) != 3 or fields[1] != "200" for fields in rows):
        raise Unreadable(f"not a log of h2load: {log[:200]}")
    delays = [int(fields[2]) / 1000 for fields in rows]
    return {
        "requests": done,
        "rps": float(one(r"^finished in .*?, ([0-9.]+) req/s", text)[1]),
        "p50_ms": percentile(delays, 0.50),
        "p99_ms": percentile(delays, 0.99),
    }


def h2load(folder, url, seconds, bytes_each_min, *options):
    """Runs h2load with one request at a time on each of 64 connections. Returns its figures."""
    require("h2load", "nghttp2-client")
    log = folder / "h2load.log"
    log.unlink(missing_ok=True)
    command = ["h2load", "-t1", f"-c{CONNECTIONS}", "-m1", f"-D{round(1000 * seconds)}ms"]
    text = run_text(pinned(LOAD_CORE, [*command, *options, f"--log-file={log}", url]))
    return parse_h2load(text, log.read_text(), bytes_each_min)


def grpc(folder, url, message, seconds, bytes_each_min):
    """Sends unary gRPC calls with this message."""
    body = folder / "grpc.body"
    body.write_bytes(b"\0" + len(message).to_bytes(4, "big") + message)
    headers = ["-H", "content-type: application/grpc", "-H", "te: trailers"]
    return h2load(folder, url, seconds, bytes_each_min, "-d", str(body), *headers)


def parse_redis(text):
    """Parses the output of `redis-benchmark --csv` for one command. Returns {rps, p50_ms,
    p99_ms}."""
    rows = list(csv.DictReader(io.StringIO(text)))
    if len(rows) != 1:
        raise Unreadable(text)
    try:
        return {
            "rps": float(rows[0]["rps"]),
            "p50_ms": float(rows[0]["p50_latency_ms"]),
            "p99_ms": float(rows[0]["p99_latency_ms"]),
        }
    except (KeyError, TypeError, ValueError) as error:
        raise Unreadable(text) from error


def redis(port, seconds, command, ids=0):
    """Repeats one command. If `ids` is above 0, each __rand_int__ becomes a random number below it.
    redis-benchmark needs a number of requests, not a time, so a short first run measures its speed.
    Results are those of the second run, except `requests`, which counts both."""
    require("redis-benchmark", "redis-tools")
    base = ["redis-benchmark", "-p", str(port), "-c", str(CONNECTIONS), "--csv"]
    base += ["-r", str(ids)] if ids else []

    def run(count):
        text = run_text(pinned(LOAD_CORE, [*base, "-n", str(count), *command]))
        return {**parse_redis(text), "requests": count}

    rate = run(FIRST_REQUESTS)["rps"]
    seen = run(max(FIRST_REQUESTS, int(rate * seconds)))
    return {**seen, "requests": seen["requests"] + FIRST_REQUESTS}
