# SPDX-License-Identifier: Apache-2.0
"""Finds out which peers belong to a pool.

The rule: a member is a key that the program has named, or a key that matches the filter and is
healthy. Only a private token can report health, so a visitor cannot become a member.
"""

from __future__ import annotations

import collections
import math
import urllib.parse
from typing import Any, Mapping

from ..base.errors import AuroraArgumentError, AuroraError, AuroraRefused
from ..base.loop import now_s
from ..messaging.signatures import KEY_ID
from ..registry import arguments
from ..registry.arguments import Texts
from ..registry.finding import WITH_HEALTH, _records_in
from ..registry.identity import KEY_PREFIX
from ..registry.watch import SERVING
from ..transport.nodes import Params
from .site import Site

Record = Mapping[str, Any]

SAMPLE = 32  # a different one for each caller, so that all workers of a large pool get work
FINDINGS_SAMPLE = 100


def _strings(name: str, value: Any) -> list[str]:
    listed = [] if value is None else [value] if isinstance(value, str) else value
    if not isinstance(listed, (list, tuple, set, frozenset)) or not all(
        one and isinstance(one, str) for one in listed
    ):
        raise AuroraArgumentError(
            f"{name}: must be a non-empty string or a list of them, not {value!r:.80}"
        )
    return list(listed)


def _unavailability(record: Record) -> str | None:
    if record.get("maintenance"):
        return "in maintenance"
    return "unhealthy" if record.get("health") == "unhealthy" else None


def _objection(record: Record) -> str | None:
    """Returns why a peer that matches the filter is no member."""
    if not KEY_ID.fullmatch(str(record.get("peer_id"))):
        return "without an identity"
    is_reported = record.get("health") == "healthy" and not record.get("visitor")
    return _unavailability(record) or (None if is_reported else "without a health report")


class Members:
    def __init__(
        self, site: Site, archetype: Texts = None, metadata: Mapping[str, Any] | None = None,
        exclude: Texts = None, ids: Texts = None,
    ) -> None:
        archetypes = _strings("archetype", archetype)
        if ids is None and any(one.startswith(KEY_PREFIX) for one in archetypes):
            archetypes, ids = [], archetypes
        self.ids = list(dict.fromkeys(_strings("ids", ids)))
        if ids is not None and (archetypes or metadata or exclude):
            raise AuroraArgumentError("ids: cannot be combined with an archetype or a filter")
        if metadata is not None and not isinstance(metadata, Mapping):
            raise AuroraArgumentError(f"metadata: must be a dictionary, not {metadata!r:.80}")
        if not (self.ids or archetypes or metadata):
            raise AuroraArgumentError("pool: specify an archetype, metadata, or at least one ID")
        for one in self.ids:
            if not KEY_ID.fullmatch(one):
                raise AuroraArgumentError(
                    f"ids: {one!r:.80} cannot be verified; use the ID of a worker with an "
                    f"identity, which is {KEY_PREFIX} and 64 hexadecimal digits"
                )
        self.listed_at = -math.inf if ids is None else math.inf
        self.findings = ""  # why the list has no member
        self.error: AuroraError | None = None  # of the last list
        self.lookup_failed_at = -math.inf
        self._site, self._keys = site, list(metadata or ())
        self._filter = arguments.filters(archetypes, metadata, None)
        self._filter += [("exclude", one) for one in _strings("exclude", exclude)]
        self._traits: dict[str, Any] = {}  # what the filter depends on, as each member was listed

    async def _list(self, query: Params) -> list[dict[str, Any]]:
        answer = await self._site.get("/discover", [*self._filter, WITH_HEALTH, *query])
        return [one for one in _records_in(answer) if one.get("peer_id") != self._site.own_id()]

    def _traits_of(self, record: Record) -> Any:
        metadata = record.get("metadata") or {}
        return sorted(record.get("archetypes") or ()), [metadata.get(key) for key in self._keys]

    async def refresh(self) -> None:
        """Keeps the old list if the site fails."""
        try:
            records = await self._list([("health", "healthy"), SERVING, ("sample", str(SAMPLE))])
            found = {one["peer_id"]: self._traits_of(one) for one in records if not _objection(one)}
            self._traits.update(found)
            self.ids, self.error = list(found), None
            self.findings = "" if found else await self._explain()
        except AuroraError as error:
            self.error = error
        finally:
            self.listed_at = now_s()

    async def _explain(self) -> str:
        any_health = arguments.filters(None, None, None, health="any")
        records = await self._list([*any_health, ("sample", str(FINDINGS_SAMPLE))])
        counts = collections.Counter(filter(None, map(_objection, records)))
        found = ", ".join(f"{count} {objection}" for objection, count in sorted(counts.items()))
        if counts.keys() & {"without an identity", "without a health report"}:
            found += ' (a worker needs the option identity, and must call set_health("healthy"))'
        return f"found {found}" if found else "no peer matches"

    def forget(self, peer_id: str) -> None:
        self._traits.pop(peer_id, None)

    async def look_up(self, peer_id: str) -> Record | None:
        """Returns None if the peer is not registered. Raises AuroraError if the site fails."""
        try:
            return await self._site.get(f"/v1/peers/{urllib.parse.quote(peer_id, safe='')}", ())
        except AuroraError as error:
            if isinstance(error, AuroraRefused) and error.status == 404:
                return None
            self.lookup_failed_at = now_s()
            raise

    def veto(self, peer_id: str, record: Record) -> str | None:
        """Returns why a member must get no request now."""
        listed = self._traits.get(peer_id)
        has_changed = listed is not None and listed != self._traits_of(record)
        return _unavailability(record) or ("no longer in the pool" if has_changed else None)
