# SPDX-License-Identifier: Apache-2.0
# aurora-absence-alerts.yml - Prometheus alerting rules for services and nodes that do not return
#
# List this file under `rule_files:`, next to aurora-alerts.yml. It is separate, so that upgrading
# Aurora starts no alert that you have not asked for.
groups:
  - name: aurora-absence
    rules:
      # Half of the nodes must agree. The comparison with the expected number covers services that
      # aurora_service_peers omits.
      - alert: AuroraServiceAbsent
        expr: >
          count by (job, archetype) (
            aurora_service_missing_peers > 0
            unless aurora_service_missing_peers < aurora_service_expected_peers
            unless ignoring (health) aurora_service_peers{health!="failing"} > 0
          ) / count by (job, archetype) (aurora_service_missing_peers) >= 0.5
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.archetype }} is expected, but has no working instance"
          runbook_url: docs/operate/alerts.md#auroraserviceabsent
      # AuroraMemberDead covers nodes that have failed.
      # Ephemeral nodes may go.
      - alert: AuroraMemberLeft
        expr: max by (job) (aurora_permanent_members{state="left"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} node(s) were shut down and have not rejoined or been removed"
          runbook_url: docs/operate/alerts.md#auroramemberleft
