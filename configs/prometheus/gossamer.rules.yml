# Alerts for a Gossamer cluster. In prometheus.yml:
#
#   rule_files: [gossamer.rules.yml]
#   scrape_configs:
#     - job_name: gossamer
#       scheme: https # these two lines only if the peers use TLS
#       tls_config: {ca_file: gossamer-ca.crt}
#       authorization: {credentials_file: gossamer.token} # gossamer token add prometheus metrics
#       static_configs: [{targets: ["n1:7480", "n2:7480", "n3:7480"]}]
#
# Critical alerts need immediate action. Warnings can wait until working hours.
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
          summary: Some keys have no quorum
          description: "{{ $value }} partitions have too few live replicas. `gossamer status` shows which peers are down."
      - alert: GossamerPeerSilent
        expr: up{job="gossamer"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: If the peer is down, one more failure can make some keys unavailable. If it is up, check the token and certificate.
      - alert: GossamerPeerDead
        expr: max by (job) (gossamer_members{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} peers are marked dead"
          description: Restart them, or run `gossamer forget PEER` so that the other peers take over their data.
      - alert: GossamerFewerCopies
        expr: max by (job) (gossamer_partitions{state="under_replicated"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Some keys have been under-replicated for an hour
          description: "{{ $value }} partitions are affected. `gossamer jobs` shows whether their data is being copied."
      - alert: GossamerReadOnly
        expr: gossamer_store_read_only == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is read-only"
          description: The usual cause is a nearly full disk. The peer's log gives the reason.
      - alert: GossamerDiskLosesBits
        expr: increase(gossamer_store_corrupt_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data"
          description: The peer repairs the data from other replicas. Check the disk, and replace it if it is failing.
      - alert: GossamerIncident
        expr: increase(gossamer_incidents_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reported an incident"
          description: "See `gossamer events` and the peer's log for details."
      - alert: GossamerClockWrong
        expr: gossamer_clock_wrong_seconds >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}
          description: Synchronize the clock with chrony or systemd-timesyncd.
      - alert: GossamerForeignKey
        expr: increase(gossamer_security_drops_total{reason="unknown_key"}[15m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is receiving packets with an unknown cluster key"
          description: The sender missed a key rotation or belongs to another cluster. Check `gossamer keys list`.
      - alert: GossamerErrors
        expr: >
          sum by (job) (gossamer:http_requests:rate5m{code="5xx"})
          / sum by (job) (gossamer:http_requests:rate5m) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of HTTP requests are failing"
          description: Run `gossamer status`, and see docs/how-to/troubleshoot.md.
      - alert: GossamerSlow
        expr: gossamer:http_request_seconds:p99 > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}
          description: "`gossamer trace` shows where requests spend their time, and `gossamer top` shows hot keys."
      - alert: GossamerTooMuchToDo
        expr: rate(gossamer_admission_rejected_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded and rejects {{ $value | humanize }} requests per second"
          description: Add a peer, or spread the clients across all peers.
      - alert: GossamerWritesLag
        expr: max by (job) (gossamer_unconfirmed_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A replica has been missing a write for {{ $value | humanizeDuration }}
          description: Other replicas have the write. The HINTS column of `gossamer members` shows which peer is behind.
      - alert: GossamerServiceDown
        expr: max by (job) (gossamer_service_instances{state="critical"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} service instances are failing their health checks"
          description: "Run `gossamer services` to see which services are affected."
      - alert: GossamerCertificateExpired
        expr: max by (job) (gossamer_certificates{state="expired"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} certificates of the proxy have expired"
          description: Clients cannot connect to these hosts. Run `gossamer cert list` to see which they are.
      - alert: GossamerCertificateExpiring
        expr: max by (job) (gossamer_certificates{state="expiring"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} certificates of the proxy expire soon"
          description: Run `gossamer cert list`. Replace your own certificates with `gossamer cert add`.
      - alert: GossamerCertificateMissing
        expr: max by (job) (gossamer_certificates{state="pending"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} HTTPS hosts have no certificate"
          description: "`gossamer cert list` shows the hosts and the reason."
      - alert: GossamerCertificateOrdersFailing
        expr: max by (job) (gossamer_certificates_failing) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} certificates cannot be obtained or renewed"
          description: "`gossamer cert list` shows the error from the certificate authority."
      - alert: GossamerBackupOld
        expr: time() - max by (job) (gossamer_backup_verified_timestamp_seconds) > 36 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No backup of the last 36 hours has been verified
          description: "`gossamer backups show` has the outcome of the last attempt."
