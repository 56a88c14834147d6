# SPDX-License-Identifier: Apache-2.0
"""Pools, which send each request to one of several workers. docs/reference/pools.md has the
rules, which the web client shares."""
