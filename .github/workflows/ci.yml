# SPDX-License-Identifier: Apache-2.0
# Runs each job of .ci/run on its own machine. Add checks to that script, so that they also run locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.job }}
    strategy:
      fail-fast: false
      matrix:
        job: [fresh, extended, compatibility, simulations, rust, sanitizers, fuzzers, lint]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: buildpack-deps:bookworm # Debian 12 with git and make, which installs Clang 22
      options: --privileged --init # the tests create namespaces and mounts
    env:
      # The checkout belongs to another user than the container's root.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the previous release is built from the history
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: .ci/run ${{ matrix.job }}
