# SPDX-License-Identifier: Apache-2.0
# aurora-service-alerts.yml - Prometheus alerting rule for services that lack an instance
#
# List this file under `rule_files:`, next to aurora-alerts.yml. It is separate, so that upgrading
# Aurora starts no alert that you have not asked for.
groups:
  - name: aurora-services
    rules:
      # Half of the nodes must agree. The 15 minutes are in the expression and not in `for:`, so that
      # this alert follows at once when AuroraServiceDown ends after an hour without a repair.
      - alert: AuroraInstancesMissing
        expr: >
          ceil(quantile by (job, archetype) (0.5, aurora_service_missing_peers)) > 0
          and quantile by (job, archetype) (0.5, min_over_time(aurora_service_missing_peers[15m])) > 0
          and quantile by (job, archetype) (0.5, aurora_service_missing_peers offset 15m) > 0
          unless avg by (job, archetype) (aurora_service_down) >= 0.5
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.archetype }} has lacked {{ $value }} instance(s) for 15 minutes"
          runbook_url: docs/operate/alerts.md#aurorainstancesmissing
