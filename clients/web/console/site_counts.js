// SPDX-License-Identifier: Apache-2.0
/* site_counts.js - adds up the open pages and the reported calls of all nodes */

/** @typedef {{direct: number, relayed: number, failed: number, reasons: Record<string, number>,
 *   connect_seconds: Record<string, number>}} CallCounts as in GET /v1/status */
/** @typedef {{pages: number, streams: number, limit: number, hour?: CallCounts,
 *   day?: CallCounts}} SiteCounts one node's counts */
/** @typedef {{load?: {pages?: number, streams?: number}, limits?: {streams?: number},
 *   calls_last_hour?: CallCounts, calls_last_day?: CallCounts}} SiteStatus */

/* A few calls without a path are normal: some networks block every relay. */
const NO_PATH_MIN = 5;

/** Returns undefined for a release that does not count pages and calls.
 * @param {SiteStatus} status @returns {SiteCounts|undefined} */
export function siteCountsOf({ load, limits, calls_last_hour: hour, calls_last_day: day }) {
  if (load?.pages === undefined || !limits?.streams) return undefined;
  return { pages: load.pages, streams: load.streams ?? 0, limit: limits.streams, hour, day };
}

/** @param {Record<string, number>} sum @param {Record<string, number>} counts */
function addByKey(sum, counts) {
  for (const [key, value] of Object.entries(counts)) sum[key] = (sum[key] ?? 0) + value;
}

/** @param {(CallCounts|undefined)[]} all @returns {CallCounts} */
export function sumCalls(all) {
  const sum = { direct: 0, relayed: 0, failed: 0, reasons: {}, connect_seconds: {} };
  for (const calls of all) {
    if (!calls) continue;
    sum.direct += calls.direct;
    sum.relayed += calls.relayed;
    sum.failed += calls.failed;
    addByKey(sum.reasons, calls.reasons);
    addByKey(sum.connect_seconds, calls.connect_seconds);
  }
  return sum;
}

/** @param {CallCounts} [calls] */
export function callTotal(calls) {
  return calls ? calls.direct + calls.relayed + calls.failed : 0;
}

/** Returns the bound of the bucket within which this share of the calls connected, such as "≤ 2 s".
 * @param {CallCounts|undefined} calls @param {number} share from 0 to 1 */
export function connectTime(calls, share) {
  /* JavaScript lists whole numbers before other keys, so the node's order is lost. */
  const buckets = Object.entries(calls?.connect_seconds ?? {})
    .map(([bound, number]) => ({ seconds: bound === '+Inf' ? Infinity : Number(bound), number }))
    .sort((a, b) => a.seconds - b.seconds);
  const total = buckets.reduce((sum, { number }) => sum + number, 0);
  let seen = 0;
  for (const [at, { seconds, number }] of buckets.entries()) {
    seen += number;
    if (total > 0 && seen >= share * total)
      return seconds === Infinity ? `> ${buckets[at - 1]?.seconds ?? 0} s` : `≤ ${seconds} s`;
  }
  return '–';
}

/** Rounds a share, but never to 0% or 100% unless that is exact.
 * @param {number} part @param {number} whole */
export function percentText(part, whole) {
  if (whole === 0) return '–';
  const percent = (100 * part) / whole;
  if (percent > 0 && percent < 1) return '<1%';
  return percent > 99 && percent < 100 ? '>99%' : `${Math.round(percent)}%`;
}

/** A working relay connects most calls that have no direct path. @param {CallCounts} calls */
export function suggestsBrokenRelay({ relayed, reasons }) {
  const noPath = reasons['no-path'] ?? 0;
  return noPath >= NO_PATH_MIN && noPath > relayed;
}
