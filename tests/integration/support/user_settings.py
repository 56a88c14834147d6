# SPDX-License-Identifier: Apache-2.0
"""Hides the user's AURORA_* variables from the tests, and from every program that they start.

With them, a test's command would act on the user's node, and a test's node would join the user's
cluster. The tests' own settings stay. tests/support/user_settings.c does the same for C tests.
"""

import os
import re

# Name a new setting of the tests AURORA_TEST_*. AURORA_SEED is a random seed if it is a number, and
# otherwise a list of nodes to join.
TEST_SETTING = re.compile(
    r"AURORA_SEED=[0-9]+|AURORA_(TEST_\w+|BENCH_\w+|BUILD|AGENTS|AGENTS_TIMEOUT_S|LLAMA_SERVER"
    r"|CRASH_WORLDS|MODEL_SEEDS|MODEL_STEPS|ROUNDS)=.*",
    re.S,
)


def is_test_setting(name: str, value: str) -> bool:
    return TEST_SETTING.fullmatch(f"{name}={value}") is not None


def remove() -> None:
    for name, value in list(os.environ.items()):
        if name.startswith("AURORA_") and not is_test_setting(name, value):
            del os.environ[name]
