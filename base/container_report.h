// SPDX-License-Identifier: Apache-2.0
/* container_report.h - identifies the internal peers in which `aurora containers` reports faults
 *
 * A container's own peer cannot carry them, because a broken container often has none.
 * gossip/spec/formats.md describes the metadata. */
#pragma once

#define CONTAINER_REPORT_ARCHETYPE "aurora-order"      /* lookups do not list this archetype */
#define CONTAINER_REPORT_PREFIX    "container-report-" /* the container's ID follows */
/* No release lets a public token set a weight, so a site's visitors cannot forge a report. */
#define CONTAINER_REPORT_WEIGHT 2
