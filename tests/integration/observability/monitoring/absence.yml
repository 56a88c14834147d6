# SPDX-License-Identifier: Apache-2.0
# absence.yml - when the alerts of monitoring/aurora-absence-alerts.yml must fire, and when not
rule_files: [../../../../monitoring/aurora-absence-alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'aurora_service_missing_peers{instance="a",archetype="absent"}', values: '1x9 0'}
      - {series: 'aurora_service_expected_peers{instance="a",archetype="absent"}', values: '1x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="failing"}', values: '1x9 0'}
      - {series: 'aurora_service_peers{instance="a",archetype="failing",health="failing"}', values: '1x10'}
      - {series: 'aurora_service_peers{instance="a",archetype="failing",health="healthy"}', values: '0x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="healthy"}', values: '1x10'}
      - {series: 'aurora_service_peers{instance="a",archetype="healthy",health="healthy"}', values: '1x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="unknown"}', values: '1x10'}
      - {series: 'aurora_service_peers{instance="a",archetype="unknown",health="unknown"}', values: '1x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="maintenance"}', values: '1x10'}
      - {series: 'aurora_service_peers{instance="a",archetype="maintenance",health="maintenance"}', values: '1x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="omitted"}', values: '1x10'}
      - {series: 'aurora_service_expected_peers{instance="a",archetype="omitted"}', values: '2x10'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="restarted"}', values: '1x3 0 1x3 0'}
      - {series: 'aurora_service_missing_peers{instance="a",archetype="minority"}', values: '1x10'}
      - {series: 'aurora_service_missing_peers{instance="b",archetype="minority"}', values: '0x10'}
      - {series: 'aurora_service_missing_peers{instance="c",archetype="minority"}', values: '0x10'}
      - {series: 'aurora_permanent_members{instance="a",state="left"}', values: '1x9 0'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="AuroraServiceAbsent",archetype="absent",severity="critical"}', value: 1}
          - {labels: '{alertname="AuroraServiceAbsent",archetype="failing",severity="critical"}', value: 1}
          - {labels: '{alertname="AuroraMemberLeft",severity="warning"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
