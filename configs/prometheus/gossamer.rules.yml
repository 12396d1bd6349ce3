# Alerts for a Gossamer cluster. In prometheus.yml:
#
#   rule_files: [gossamer.rules.yml]
#   scrape_configs:
#     - job_name: gossamer
#       authorization: {credentials_file: gossamer.token} # gossamer token add prometheus metrics
#       static_configs: [{targets: ["n1:7480", "n2:7480", "n3:7480"]}]
#
# severity critical: somebody should get up; warning: it can wait until morning.
groups:
  - name: gossamer
    rules:
      - record: gossamer:http_requests:rate5m
        expr: sum by (job, code) (rate(gossamer_http_requests_total[5m]))
      - record: gossamer:http_request_seconds:p99
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(gossamer_http_request_duration_seconds_bucket[5m])))

      - alert: GossamerKeysOutOfReach
        expr: max by (job) (gossamer_partitions{state="unavailable"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Keys cannot reach their quorum
          description: "{{ $value }} partitions have too few live owners. `gossamer status` names who is missing."
      - alert: GossamerPeerSilent
        expr: up{job="gossamer"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Its keys have two more copies. The next peer that fails takes some of them out of reach.
      - alert: GossamerPeerDead
        expr: max by (job) (gossamer_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} peers are dead for the others"
          description: Start them again, or `gossamer forget PEER` lets the others take over their share.
      - alert: GossamerFewerCopies
        expr: max by (job) (gossamer_partitions{state="under_replicated"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Some keys have had fewer copies than they should for an hour
          description: "{{ $value }} partitions. `gossamer jobs` shows whether data is on its way."
      - alert: GossamerReadOnly
        expr: gossamer_store_read_only == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes"
          description: Mostly its disk is nearly full. The log says why.
      - alert: GossamerDiskLosesBits
        expr: increase(gossamer_store_corrupt_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged rows"
          description: They are mended from other copies. Look at the disk, and replace it.
      - alert: GossamerIncident
        expr: increase(gossamer_incidents_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports an incident"
          description: "`gossamer events` and the log say what."
      - alert: GossamerClockWrong
        expr: gossamer_clock_wrong_seconds >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off
          description: Set it, and let chrony or systemd-timesyncd keep it.
      - alert: GossamerForeignKey
        expr: increase(gossamer_security_drops_total{reason="unknown_key"}[15m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} hears somebody with another cluster key"
          description: A peer that missed a rotation, or one of another cluster. `gossamer keys list` shows who has which.
      - alert: GossamerErrors
        expr: >
          sum by (job) (gossamer:http_requests:rate5m{code="5xx"})
          / sum by (job) (gossamer:http_requests:rate5m) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail"
          description: docs/how-to/troubleshoot.md begins with the questions to ask.
      - alert: GossamerSlow
        expr: gossamer:http_request_seconds:p99 > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One request in a hundred takes {{ $value | humanizeDuration }} at {{ $labels.instance }}
          description: "`gossamer trace` shows where the time goes, `gossamer top` which keys are hot."
      - alert: GossamerTooMuchToDo
        expr: rate(gossamer_admission_rejected_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests a second"
          description: Add a peer, or let clients ask all of them.
      - alert: GossamerWritesLag
        expr: max by (job) (gossamer_unconfirmed_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An owner has lacked a write for {{ $value | humanizeDuration }}
          description: The write is safe on others. `gossamer members` shows for whom hints wait.
      - alert: GossamerServiceDown
        expr: max by (job) (gossamer_service_instances{state="critical"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} instances of services fail their checks"
          description: "`gossamer services` names them."
