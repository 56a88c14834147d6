# SPDX-License-Identifier: Apache-2.0
# service_alerts.yml - when the alert of monitoring/aurora-service-alerts.yml must fire, and when not
rule_files: [../../../../monitoring/aurora-service-alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      # `billing` does not return after minute 4, which node c has missed. Only c misses `web`.
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="billing"}', values: '0x4 2x30 0x40'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="b",archetype="billing"}', values: '0x4 2x30 0x40'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="c",archetype="billing"}', values: '0x75'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="web"}', values: '0x75'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="b",archetype="web"}', values: '0x75'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="c",archetype="web"}', values: '1x75'}
      # Two slow deployments, a service that is declared before it starts, and one that is retired.
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="deployed"}', values: '1x9 0 1x12 0x50'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="declared"}', values: '_x10 3x12 0x50'}
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="retired"}', values: '0x3 1x10 stale'}
      # `crashed` is down until its loss is forgotten after an hour.
      - {series: 'aurora_service_missing_peers{job="aurora",instance="a",archetype="crashed"}', values: '1x75'}
      - {series: 'aurora_service_down{job="aurora",instance="a",archetype="crashed"}', values: '1x59 stale'}
    alert_rule_test:
      - {eval_time: 19m, alertname: AuroraInstancesMissing, exp_alerts: []}
      - eval_time: 21m
        alertname: AuroraInstancesMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, archetype: billing}
            exp_annotations:
              summary: Service billing has lacked 2 instance(s) for 15 minutes
              runbook_url: docs/operate/alerts.md#aurorainstancesmissing
      - {eval_time: 36m, alertname: AuroraInstancesMissing, exp_alerts: []}
      - eval_time: 60m
        alertname: AuroraInstancesMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, archetype: crashed}
            exp_annotations:
              summary: Service crashed has lacked 1 instance(s) for 15 minutes
              runbook_url: docs/operate/alerts.md#aurorainstancesmissing
