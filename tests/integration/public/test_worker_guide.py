# SPDX-License-Identifier: Apache-2.0
"""Follows the guide "Serving a model from home" on a site of `aurora public`. The workers and the
browsers are behind separate NATs."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest

import manual
from cpu_share import ONE_AT_A_TIME, larger_cpu_share
from dialogue import Program
from harness import wait_until
from home_workers import Frame, Home, example, wait_listed
from public_lab import NAME, REQUIREMENTS, UP, Lab, public_lab
from rtc_peers import TIMEOUT_S, Runtime

pytestmark = [pytest.mark.extended("needs root, a browser and npm"), ONE_AT_A_TIME, *REQUIREMENTS]

PRINTED_ID = "^(ed25519:[0-9a-f]{64})$"
HEALTH_REPORT = 'await client.set_health("healthy")'
# Python loads this before worker.py, which so runs as printed. It logs each request, and holds one
# that begins with 100 or more until a line arrives on the worker's input.
OBSERVER = """import numpy, sys
def frombuffer(*given, original=numpy.frombuffer):
    tensor = original(*given)
    print(f"request {tensor[0]:g}", flush=True)
    if tensor[0] >= 100:
        sys.stdin.readline()
    return tensor
numpy.frombuffer = frombuffer
"""


def worker_home(lab: Lab, name: str, token: str) -> Home:
    return Home(lab, name, token, {"worker.py": example("worker-python", "python"),
                                   "worker.mjs": example("worker-node", "js"),
                                   "sitecustomize.py": OBSERVER})  # fmt: skip


def commands() -> list[str]:
    return example("worker-python", "sh").splitlines()


class Page(Frame):
    def __init__(self, browser: Runtime, name: str, text: str = "") -> None:
        super().__init__(browser, name, text or example("worker-page", "html"))

    def click(self, numbers: str = "") -> None:
        self.evaluate(f"""page.numbers.value = '{numbers}' || page.numbers.defaultValue;
            page.result.value = '';
            page.run.click();""")

    def result(self) -> str:
        return str(self.wait_for("page.result.value"))

    def run(self, numbers: str = "") -> str:
        self.click(numbers)
        return self.result()


def readme_page() -> str:
    """Returns a page that runs the README's request to a pool, and shows the reply."""
    blocks = manual.parse((manual.ROOT / "README.md").read_text(encoding="utf-8"))
    (code,) = [block.text for block in blocks if block.language == "js"]
    code = code.replace("discovery.example.net", NAME)
    return f"""<!doctype html><output id="result"></output><script type="module">{code}
        result.value = new Float32Array(data).join(' ');</script>"""


def holder_of(number: int, workers: list[Program]) -> Program:
    """Waits until one of the workers has started the request that begins with this number."""
    (worker,), _ = wait_until(lambda: [one for one in workers if f"request {number}" in one.lines],
                              TIMEOUT_S, f"a worker has request {number}")  # fmt: skip
    return worker


def check_visitor_cannot_join(home: Home) -> None:
    """Afterwards, the visitor's worker.py omits the report that the site refuses."""
    with home.running(commands()[0]) as visitor:
        assert visitor.process.wait(TIMEOUT_S) != 0
        visitor.says("/health: 403")
    code = home.folder / "worker.py"
    code.write_text(code.read_text().replace(HEALTH_REPORT, ""))


def check_requests(page: Page, workers: list[Program]) -> None:
    assert page.run() == "31 32"
    shown = page.run("1 2")
    assert "matmul" in shown and "worker.py" not in shown
    wait_until(lambda: [line for one in workers for line in one.lines if "in predict" in line],
               TIMEOUT_S, "a worker has logged the traceback")  # fmt: skip
    assert page.run("0.5 0 -1") == "-9.5 -10"
    page.evaluate("page.result.value = ''; page.numbers.value = '7 '.repeat(250001).trim();"
                  "page.run.click();")  # fmt: skip
    assert page.result().startswith("AuroraError")
    assert not any("request 7" in one.lines for one in workers)


def check_request_survives_kill(page: Page, workers: list[Program]) -> Program:
    """Returns the worker that is left."""
    page.click("100 0 0")
    killed = holder_of(100, workers)
    killed.ends(signal.SIGKILL)
    survivor = holder_of(100, [one for one in workers if one is not killed])
    survivor.tell("continue")
    assert page.result() == "100 0"
    return survivor


def check_request_survives_sigterm(page: Page, impatient: Page, worker: Program) -> None:
    page.click("200 0 0")
    holder_of(200, [worker]).process.send_signal(signal.SIGTERM)
    assert impatient.run().startswith("AuroraError")  # the worker refuses it, as it drains
    worker.tell("continue")
    assert page.result() == "200 0"
    assert worker.process.wait(TIMEOUT_S) == 0


def test_page_gets_results_from_only_its_workers(tmp_path: Path) -> None:
    with public_lab(tmp_path) as lab:
        host = lab.installed_host()
        host.public(UP)
        home = worker_home(lab, "home", host.sh(example("worker-token", "sh")).strip())
        visitor = worker_home(lab, "impostor", token="")
        check_visitor_cannot_join(visitor)
        browser = lab.browser("browser", "home NAT")
        with larger_cpu_share(browser.process.pid), visitor.running(commands()[0]) as impostor:
            impostor_id = impostor.says(PRINTED_ID)
            text = example("worker-page", "html")
            impatient = Page(browser, "impatient", text.replace("repeat: true", "wait: 1000"))
            assert impatient.run("2 0 0").startswith("AuroraError")
            # A page that names the impostor does reach it.
            named = text.replace("pool('inference')", f"pool({{ ids: ['{impostor_id}'] }})")
            assert Page(browser, "named", named).run("3 0 0") == "3 0"

            with home.running(commands()[0]) as first, home.running(commands()[1]) as second:
                ids = {worker: worker.says(PRINTED_ID) for worker in (first, second)}
                page = Page(browser, "page")
                check_requests(page, [first, second])
                assert Page(browser, "readme", readme_page()).result() == "31 32"
                relayed = lab.browser("relayed", "no UDP")  # the workers take only UDP
                assert Page(relayed, "relayed").run() == "31 32"
                survivor = check_request_survives_kill(page, [first, second])
                check_request_survives_sigterm(page, impatient, survivor)
            assert [line for line in impostor.lines if line.startswith("request")] == ["request 3"]

            host.sh(example("worker-site-can", "sh").strip() + " --yes")
            with home.running(example("worker-node", "sh")) as worker:
                wait_listed(lab, "inference", "healthy", besides=ids.values())
                assert Page(browser, "node").run() == "2 4 6"
                assert worker.ends(signal.SIGTERM) == 0
