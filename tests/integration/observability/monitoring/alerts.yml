# SPDX-License-Identifier: Apache-2.0
# alerts.yml - each alert of monitoring/aurora-alerts.yml, when it must come and when not
rule_files: [../../../../monitoring/aurora-alerts.yml]
evaluation_interval: 1m
tests:
  # `payments` is down, which node c has missed. Only c sees `web` as down, and `blip` recovers.
  - interval: 1m
    input_series:
      - {series: 'aurora_service_down{job="aurora",instance="a",archetype="payments"}', values: '0 0 1 1 1 0'}
      - {series: 'aurora_service_down{job="aurora",instance="b",archetype="payments"}', values: '0 0 1 1 1 0'}
      - {series: 'aurora_service_down{job="aurora",instance="c",archetype="payments"}', values: '0x5'}
      - {series: 'aurora_service_down{job="aurora",instance="a",archetype="web"}', values: '0x5'}
      - {series: 'aurora_service_down{job="aurora",instance="b",archetype="web"}', values: '0x5'}
      - {series: 'aurora_service_down{job="aurora",instance="c",archetype="web"}', values: '1x5'}
      - {series: 'aurora_service_down{job="aurora",instance="a",archetype="blip"}', values: '0 0 1 0 0 0'}
      - {series: 'aurora_service_down{job="aurora",instance="a",archetype="loop"}', values: '0 1 0 1 0 1'}
      - {series: 'aurora_service_lost_peers{job="aurora",instance="a",archetype="payments"}', values: '0 0 2 2 2 0'}
      - {series: 'aurora_service_lost_peers{job="aurora",instance="a",archetype="web"}', values: '0 0 2 2 2 0'}
      # `restarts` is back before each scrape. `web` lost five instances with one host.
      - {series: 'aurora_service_losses_total{job="aurora",instance="a",archetype="restarts"}', values: '0 1 1 2 2 3'}
      - {series: 'aurora_service_losses_total{job="aurora",instance="a",archetype="web"}', values: '0 0 4 5 5 5'}
      # `twice` has lost two instances, and the node has restarted in between.
      - {series: 'aurora_service_losses_total{job="aurora",instance="a",archetype="twice"}', values: '0 1 0 1 1 1'}
      - {series: 'aurora_service_peers{job="aurora",instance="a",archetype="web",health="failing"}', values: '0 0 2 2 2 0'}
      - {series: 'aurora_service_peers{job="aurora",instance="a",archetype="payments",health="failing"}', values: '0 0 1 1 1 0'}
      - {series: 'aurora_service_peers{job="aurora",instance="a",archetype="blip",health="maintenance"}', values: '1x5'}
      - {series: 'aurora_service_peers{job="aurora",instance="a",archetype="errors",health="failing"}', values: '2 0 2 0 2 0'}
    alert_rule_test:
      - eval_time: 3m
        alertname: AuroraInstancesFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, archetype: web}
            exp_annotations:
              summary: Service web has 2 failing instance(s)
              runbook_url: docs/operate/alerts.md#aurorainstancesfailing
      - eval_time: 3m
        alertname: AuroraInstancesLost
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, archetype: web}
            exp_annotations:
              summary: Service web has lost 2 instance(s)
              runbook_url: docs/operate/alerts.md#aurorainstanceslost
      - eval_time: 5m
        alertname: AuroraServiceFlapping
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, archetype: loop}
            exp_annotations:
              summary: Service loop keeps failing
              runbook_url: docs/operate/alerts.md#auroraserviceflapping
          - exp_labels: {severity: warning, job: aurora, archetype: errors}
            exp_annotations:
              summary: Service errors keeps failing
              runbook_url: docs/operate/alerts.md#auroraserviceflapping
          - exp_labels: {severity: warning, job: aurora, archetype: restarts}
            exp_annotations:
              summary: Service restarts keeps failing
              runbook_url: docs/operate/alerts.md#auroraserviceflapping
      - {eval_time: 2m, alertname: AuroraServiceDown, exp_alerts: []}
      - eval_time: 3m
        alertname: AuroraServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, job: aurora, archetype: payments}
            exp_annotations:
              summary: Service payments has no healthy peer
              runbook_url: docs/operate/alerts.md#auroraservicedown
      - {eval_time: 5m, alertname: AuroraServiceDown, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'up{job="aurora",instance="a"}', values: '1x9 0x20'}
      - {series: 'up{job="aurora",instance="b"}', values: '1x30'}
      - {series: 'aurora_permanent_members{job="aurora",instance="b",state="dead"}', values: '0x20 2x10'}
      - {series: 'aurora_converged{job="aurora",instance="b"}', values: '1 0 1 1 1 1 0x30'}
      - {series: 'aurora_store_errors_total{job="aurora",instance="b"}', values: '7x4 8x5 68+60x5 368x20'}
      - {series: 'aurora_logs{job="aurora",instance="b",state="diverged"}', values: '0x15 1x15'}
    alert_rule_test:
      - {eval_time: 9m, alertname: AuroraNodeGone, exp_alerts: []}
      - eval_time: 14m
        alertname: AuroraNodeGone
        exp_alerts:
          - exp_labels: {severity: critical, job: aurora, instance: a}
            exp_annotations:
              summary: "Node a cannot be scraped: it is down, unreachable, or rejecting requests"
              runbook_url: docs/operate/alerts.md#auroranodegone
      - {eval_time: 20m, alertname: AuroraMemberDead, exp_alerts: []}
      - eval_time: 28m
        alertname: AuroraMemberDead
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: 2 node(s) are dead and have not rejoined or been removed
              runbook_url: docs/operate/alerts.md#auroramemberdead
      - {eval_time: 5m, alertname: AuroraNotConverged, exp_alerts: []}
      - eval_time: 12m
        alertname: AuroraNotConverged
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, instance: b}
            exp_annotations:
              summary: Node b is out of sync and may be missing peers
              runbook_url: docs/operate/alerts.md#auroranotconverged
      - {eval_time: 6m, alertname: AuroraDiskFails, exp_alerts: []}
      - {eval_time: 20m, alertname: AuroraDiskFails, exp_alerts: []}
      - eval_time: 12m
        alertname: AuroraDiskFails
        exp_alerts:
          - exp_labels: {severity: critical, job: aurora, instance: b}
            exp_annotations:
              summary: Node b cannot write to its data directory
              runbook_url: docs/operate/alerts.md#auroradiskfails
      - {eval_time: 14m, alertname: AuroraLogDiverged, exp_alerts: []}
      - eval_time: 25m
        alertname: AuroraLogDiverged
        exp_alerts:
          - exp_labels: {severity: critical, job: aurora, instance: b, state: diverged}
            exp_annotations:
              summary: Node b has an inconsistent copy of another node's records
              runbook_url: docs/operate/alerts.md#auroralogdiverged
  - interval: 1m
    input_series:
      - {series: 'aurora_http_responses_total{instance="a",status="200"}', values: '0+900x20'}
      - {series: 'aurora_http_responses_total{instance="a",status="429"}', values: '0+60x20'}
      - {series: 'aurora_http_responses_total{instance="b",status="429"}', values: '3x20'}
      - {series: 'aurora_http_responses_total{instance="c",status="503"}', values: '0x9 900x20'}
      - {series: 'aurora_http_responses_total{instance="isolated",status="503"}', values: '0+60x20'}
      - {series: 'aurora_converged{instance="isolated"}', values: '0x20'}
      - {series: 'aurora_http_problem_reports_total{instance="a"}', values: '0+60x20'}
      - {series: 'aurora_http_responses_total{instance="a",status="503"}', values: '0+60x20'}
      - {series: 'aurora_http_problem_reports_total{instance="busy"}', values: '0+60x20'}
      - {series: 'aurora_http_responses_total{instance="busy",status="503"}', values: '0+90x20'}
      - {series: 'aurora_http_responses_total{instance="older",status="503"}', values: '0+60x20'}
      - {series: 'aurora_members{instance="a",state="unreachable"}', values: '0x5 1x15'}
      - {series: 'aurora_drops_total{instance="a",reason="unknown_key"}', values: '0x5 1+6x8 49x30'}
      - {series: 'aurora_drops_total{instance="b",reason="unknown_key"}', values: '0x8 40x30'}
      - {series: 'aurora_drops_total{instance="a",reason="replayed"}', values: '0+9x40'}
    alert_rule_test:
      - eval_time: 12m
        alertname: AuroraRegistrationsRefused
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, status: "429"}
            exp_annotations:
              summary: Node a is rejecting requests with status 429
              runbook_url: docs/operate/alerts.md#auroraregistrationsrefused
          - exp_labels: {severity: warning, instance: busy, status: "503"}
            exp_annotations:
              summary: Node busy is rejecting requests with status 503
              runbook_url: docs/operate/alerts.md#auroraregistrationsrefused
          - exp_labels: {severity: warning, instance: older, status: "503"}
            exp_annotations:
              summary: Node older is rejecting requests with status 503
              runbook_url: docs/operate/alerts.md#auroraregistrationsrefused
      - eval_time: 15m
        alertname: AuroraUnreachableMember
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, state: unreachable}
            exp_annotations:
              summary: Node a cannot reach a member, nor confirm its death
              runbook_url: docs/operate/alerts.md#auroraunreachablemember
      - {eval_time: 18m, alertname: AuroraWrongKey, exp_alerts: []}
      - eval_time: 11m
        alertname: AuroraWrongKey
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: unknown_key}
            exp_annotations:
              summary: Node a is receiving packets with an unknown cluster key
              runbook_url: docs/operate/alerts.md#aurorawrongkey
  - interval: 1m # the first sample is at the second 0
    input_series:
      - {series: 'aurora_time_seconds{instance="a"}', values: '0+60x20'}
      - {series: 'aurora_time_seconds{instance="b"}', values: '30+60x20'}
    alert_rule_test:
      - eval_time: 10m
        alertname: AuroraClocksApart
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: The clock of node b is off by 30s
              runbook_url: docs/operate/alerts.md#auroraclocksapart
  - interval: 1h
    input_series:
      - {series: 'aurora_token_end_seconds{instance="a"}', values: '0x3'}
      - {series: 'aurora_token_end_seconds{instance="b"}', values: '90000x3'}
    alert_rule_test:
      - eval_time: 1h
        alertname: AuroraTokenEnds
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: An access token that is in use expires in 1d 0h 0m 0s
              runbook_url: docs/operate/alerts.md#auroratokenends
  - interval: 1m # the token expires after 10 minutes, and is revoked after 20; c is older
    input_series:
      - {series: 'aurora_token_end_seconds{job="aurora",instance="a"}', values: '0 600x8 0x15'}
      - {series: 'aurora_token_end_seconds{job="aurora",instance="b"}', values: '0x25'}
      - {series: 'aurora_token_end_seconds{job="aurora",instance="c"}', values: '0 600x8 0x15'}
      - {series: 'aurora_token_warning{job="aurora",instance="a"}', values: '0 1x18 0x5'}
      - {series: 'aurora_token_warning{job="aurora",instance="b"}', values: '0 1x18 0x5'}
    alert_rule_test:
      - {eval_time: 0m, alertname: AuroraTokenEnds, exp_alerts: []}
      - eval_time: 9m
        alertname: AuroraTokenEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: An access token that is in use expires in 1m 0s
              runbook_url: docs/operate/alerts.md#auroratokenends
      - eval_time: 10m
        alertname: AuroraTokenEnds
        exp_alerts: &token_expired
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: An access token that is in use has expired or expires soon
              runbook_url: docs/operate/alerts.md#auroratokenends
      - {eval_time: 19m, alertname: AuroraTokenEnds, exp_alerts: *token_expired}
      - {eval_time: 20m, alertname: AuroraTokenEnds, exp_alerts: []}
  - interval: 1h # a and b are made for 90 days, c for one; d says only when it ends
    input_series:
      - {series: 'aurora_http_certificate_begin_seconds{instance="a"}', values: '-6048000x9'}
      - {series: 'aurora_http_certificate_end_seconds{instance="a"}', values: '1728000x9'}
      - {series: 'aurora_http_certificate_begin_seconds{instance="b"}', values: '-6912000x9'}
      - {series: 'aurora_http_certificate_end_seconds{instance="b"}', values: '864000x9'}
      - {series: 'aurora_http_certificate_begin_seconds{instance="c"}', values: '-57600x9'}
      - {series: 'aurora_http_certificate_end_seconds{instance="c"}', values: '28800x9'}
      - {series: 'aurora_http_certificate_end_seconds{instance="d"}', values: '864000x9'}
    alert_rule_test:
      - eval_time: 3h
        alertname: AuroraCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: The certificate of node b expires in 9d 21h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
          - exp_labels: {severity: warning, instance: d}
            exp_annotations:
              summary: The certificate of node d expires in 9d 21h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
      - eval_time: 5h
        alertname: AuroraCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: The certificate of node b expires in 9d 19h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
          - exp_labels: {severity: warning, instance: c}
            exp_annotations:
              summary: The certificate of node c expires in 3h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
          - exp_labels: {severity: warning, instance: d}
            exp_annotations:
              summary: The certificate of node d expires in 9d 19h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
      - eval_time: 9h
        alertname: AuroraCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: The certificate of node b expires in 9d 15h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
          - exp_labels: {severity: warning, instance: c}
            exp_annotations:
              summary: The certificate of node c has expired
              runbook_url: docs/operate/alerts.md#auroracertificateends
          - exp_labels: {severity: warning, instance: d}
            exp_annotations:
              summary: The certificate of node d expires in 9d 15h 0m 0s
              runbook_url: docs/operate/alerts.md#auroracertificateends
  - interval: 4m
    input_series:
      - {series: 'aurora_mixed{job="aurora",instance="a"}', values: '1x1250'}
      - {series: 'aurora_compatible{job="aurora",instance="a"}', values: '1x10 0x1240'}
    alert_rule_test:
      - {eval_time: 30m, alertname: AuroraIncompatible, exp_alerts: []}
      - eval_time: 1h
        alertname: AuroraIncompatible
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: "Some nodes are running incompatible releases"
              runbook_url: docs/operate/alerts.md#auroraincompatible
      - {eval_time: 2d, alertname: AuroraUpgradeUnfinished, exp_alerts: []}
      - eval_time: 80h
        alertname: AuroraUpgradeUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: The nodes have been running different releases for three days
              runbook_url: docs/operate/alerts.md#auroraupgradeunfinished
  # A deployment briefly costs a container on b its routes; a's middleware stays missing.
  - interval: 1m
    input_series:
      - {series: 'aurora_containers_without_routes{job="aurora",instance="a"}', values: '0x10'}
      - {series: 'aurora_containers_missing_middleware{job="aurora",instance="a"}', values: '1x7 0x2'}
      - {series: 'aurora_containers_without_routes{job="aurora",instance="b"}', values: '0x3 1x2 0x3'}
      - {series: 'aurora_containers_missing_middleware{job="aurora",instance="b"}', values: '0x10'}
      - {series: 'aurora_containers_restarting{job="aurora",instance="a"}', values: '0 1 0x8'}
      - {series: 'aurora_containers_restarting{job="aurora",instance="b"}', values: '0 1 0x8'}
      - {series: 'aurora_members_crashing{job="aurora",instance="b"}', values: '0 1 0x8'}
    alert_rule_test:
      - eval_time: 6m
        alertname: AuroraRoutesMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora, instance: a}
            exp_annotations:
              summary: The catalogue of node a cannot route to 1 container(s)
              runbook_url: docs/operate/alerts.md#auroraroutesmissing
      - {eval_time: 9m, alertname: AuroraRoutesMissing, exp_alerts: []}
      - eval_time: 1m
        alertname: AuroraContainerRestarting
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: Docker keeps restarting 1 container(s)
              runbook_url: docs/operate/alerts.md#auroracontainerrestarting
      - {eval_time: 2m, alertname: AuroraContainerRestarting, exp_alerts: []}
      - eval_time: 1m
        alertname: AuroraNodeCrashing
        exp_alerts:
          - exp_labels: {severity: warning, job: aurora}
            exp_annotations:
              summary: 1 node(s) keep crashing
              runbook_url: docs/operate/alerts.md#auroranodecrashing
      - {eval_time: 2m, alertname: AuroraNodeCrashing, exp_alerts: []}
