# SPDX-License-Identifier: Apache-2.0
# aurora-alerts.yml - Prometheus alerting rules for an Aurora cluster
#
# List this file under `rule_files:`, and scrape /metrics on every node at least once a minute, in a
# job named `aurora`. Each alert links to its runbook in the manual.
#
# Alerts should reflect the current state. increase() stays above 0 for the length of its window, so
# the windows are short, and `for:` is longer than the window so that a single event does not alert.
groups:
  - name: aurora
    rules:
      - alert: AuroraNodeGone
        expr: up{job="aurora"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot be scraped: it is down, unreachable, or rejecting requests"
          runbook_url: docs/operate/alerts.md#auroranodegone
      # Ephemeral nodes may go.
      - alert: AuroraMemberDead
        expr: max by (job) (aurora_permanent_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} node(s) are dead and have not rejoined or been removed"
          runbook_url: docs/operate/alerts.md#auroramemberdead
      # Every node reports every service. Half of them must agree, so that one node that is out of
      # sync can neither raise nor suppress the alert.
      - alert: AuroraServiceDown
        expr: avg by (job, archetype) (aurora_service_down) >= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.archetype }} has no healthy peer"
          runbook_url: docs/operate/alerts.md#auroraservicedown
      - alert: AuroraInstancesLost
        expr: >
          ceil(quantile by (job, archetype) (0.5, aurora_service_lost_peers)) > 0
          unless avg by (job, archetype) (aurora_service_down) >= 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.archetype }} has lost {{ $value }} instance(s)"
          runbook_url: docs/operate/alerts.md#aurorainstanceslost
      - alert: AuroraInstancesFailing
        expr: >
          ceil(quantile by (job, archetype) (0.5, aurora_service_peers{health="failing"})) > 0
          unless avg by (job, archetype) (aurora_service_down) >= 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.archetype }} has {{ $value }} failing instance(s)"
          runbook_url: docs/operate/alerts.md#aurorainstancesfailing
      # In a crash loop, each restart ends the outage before the alerts above fire.
      - alert: AuroraServiceFlapping
        expr: >
          quantile by (job, archetype) (0.5, resets(aurora_service_down[10m])) >= 2
          or quantile by (job, archetype) (0.5, changes(aurora_service_losses_total[10m])
            - resets(aurora_service_losses_total[10m])) >= 3
          or quantile by (job, archetype)
            (0.5, resets(aurora_service_peers{health="failing"}[10m])) >= 3
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.archetype }} keeps failing"
          runbook_url: docs/operate/alerts.md#auroraserviceflapping
      # The node has counted two restarts already, so these two rules need no waiting time.
      - alert: AuroraContainerRestarting
        expr: max by (job) (aurora_containers_restarting) > 0
        labels: {severity: warning}
        annotations:
          summary: "Docker keeps restarting {{ $value }} container(s)"
          runbook_url: docs/operate/alerts.md#auroracontainerrestarting
      - alert: AuroraNodeCrashing
        expr: max by (job) (aurora_members_crashing) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} node(s) keep crashing"
          runbook_url: docs/operate/alerts.md#auroranodecrashing
      # During a deployment, a name can briefly have two definitions, or none.
      - alert: AuroraRoutesMissing
        expr: aurora_containers_without_routes + aurora_containers_missing_middleware > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The catalogue of node {{ $labels.instance }} cannot route to {{ $value }} container(s)"
          runbook_url: docs/operate/alerts.md#auroraroutesmissing
      - alert: AuroraNotConverged
        expr: aurora_converged == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is out of sync and may be missing peers"
          runbook_url: docs/operate/alerts.md#auroranotconverged
      - alert: AuroraLogDiverged
        expr: aurora_logs{state=~"diverged|equivocating"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has an inconsistent copy of another node's records"
          runbook_url: docs/operate/alerts.md#auroralogdiverged
      - alert: AuroraUnreachableMember
        expr: aurora_members{state="unreachable"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot reach a member, nor confirm its death"
          runbook_url: docs/operate/alerts.md#auroraunreachablemember
      # A node that is isolated or syncing responds with 503 by design, and has its own alert.
      - alert: AuroraRegistrationsRefused
        expr: >
          sum by (instance, status) (rate(aurora_http_responses_total{status=~"429|503"}[3m])) > 0.1
          unless on (instance) min_over_time(aurora_converged[4m]) == 0
          unless on (instance, status) rate(aurora_http_responses_total{status="503"}[3m])
          - ignoring (status) group_left rate(aurora_http_problem_reports_total[3m]) <= 0.1
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is rejecting requests with status {{ $labels.status }}"
          runbook_url: docs/operate/alerts.md#auroraregistrationsrefused
      - alert: AuroraDiskFails
        expr: increase(aurora_store_errors_total[3m]) > 10 # the node retries every second
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot write to its data directory"
          runbook_url: docs/operate/alerts.md#auroradiskfails
      - alert: AuroraClocksApart
        expr: abs(aurora_time_seconds - timestamp(aurora_time_seconds)) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          runbook_url: docs/operate/alerts.md#auroraclocksapart
      # Most certificates are renewed when a third of their lifetime is left, whether that lifetime is
      # 90 days or one day.
      - alert: AuroraCertificateEnds
        expr: >
          aurora_http_certificate_end_seconds - time() < 14 * 86400
          unless aurora_http_certificate_end_seconds - time() >
          (aurora_http_certificate_end_seconds - aurora_http_certificate_begin_seconds) / 6
        labels: {severity: warning}
        annotations:
          summary: "The certificate of node {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}"
          runbook_url: docs/operate/alerts.md#auroracertificateends
      # The first metric has the time, but falls to 0 at the expiry. Both halves have the same
      # labels, so one alert continues until the warning ends.
      - alert: AuroraTokenEnds
        expr: >-
          min by (job) (aurora_token_end_seconds > 0) - time()
          or 0 * max by (job) (aurora_token_warning > 0)
        labels: {severity: warning}
        annotations:
          summary: "An access token that is in use {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired or expires soon{{ end }}"
          runbook_url: docs/operate/alerts.md#auroratokenends
      - alert: AuroraWrongKey
        expr: increase(aurora_drops_total{reason="unknown_key"}[3m]) > 0
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is receiving packets with an unknown cluster key"
          runbook_url: docs/operate/alerts.md#aurorawrongkey
      - alert: AuroraIncompatible
        expr: min by (job) (aurora_compatible) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some nodes are running incompatible releases"
          runbook_url: docs/operate/alerts.md#auroraincompatible
      - alert: AuroraUpgradeUnfinished
        expr: max by (job) (aurora_mixed) == 1
        for: 3d
        labels: {severity: warning}
        annotations:
          summary: "The nodes have been running different releases for three days"
          runbook_url: docs/operate/alerts.md#auroraupgradeunfinished
