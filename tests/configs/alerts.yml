# promtool test rules alerts.yml: a healthy cluster keeps quiet, and each trouble raises its alert alone.
rule_files: [../../configs/prometheus/gossamer.rules.yml]
evaluation_interval: 1m
tests:
  - name: healthy
    interval: 1m
    input_series:
      - {series: 'up{job="gossamer",instance="n1"}', values: 1x180}
      - {series: 'gossamer_partitions{job="gossamer",instance="n1",state="unavailable"}', values: 0x180}
      - {series: 'gossamer_partitions{job="gossamer",instance="n1",state="under_replicated"}', values: 0x180}
      - {series: 'gossamer_members{job="gossamer",instance="n1",state="dead"}', values: 0x180}
      - {series: 'gossamer_store_read_only{job="gossamer",instance="n1"}', values: 0x180}
      - {series: 'gossamer_certificates{job="gossamer",instance="n1",state="valid"}', values: 3x180}
      - {series: 'gossamer_certificates{job="gossamer",instance="n1",state="expired"}', values: 0x180}
      - {series: 'gossamer_certificates_failing{job="gossamer",instance="n1"}', values: 0x180}
      - {series: 'gossamer_store_corrupt_total{job="gossamer",instance="n1"}', values: 0x180}
      - {series: 'gossamer_incidents_total{job="gossamer",instance="n1"}', values: 2x180}
      - {series: 'gossamer_clock_wrong_seconds{job="gossamer",instance="n1"}', values: 0x180}
      - {series: 'gossamer_security_drops_total{job="gossamer",instance="n1",reason="unknown_key"}', values: 3x180}
      - {series: 'gossamer_http_requests_total{job="gossamer",instance="n1",code="2xx"}', values: 0+60000x180}
      - {series: 'gossamer_http_requests_total{job="gossamer",instance="n1",code="5xx"}', values: 0+60x180}
      - {series: 'gossamer_http_requests_total{job="gossamer",instance="n1",code="other"}', values: 0+6000x180}
      - {series: 'gossamer_http_request_duration_seconds_bucket{job="gossamer",instance="n1",le="0.01"}', values: 0+60000x180}
      - {series: 'gossamer_http_request_duration_seconds_bucket{job="gossamer",instance="n1",le="+Inf"}', values: 0+60060x180}
      - {series: 'gossamer_admission_rejected_total{job="gossamer",instance="n1"}', values: 5x180}
      - {series: 'gossamer_unconfirmed_age_seconds{job="gossamer",instance="n1"}', values: 1x180}
      - {series: 'gossamer_service_instances{job="gossamer",instance="n1",state="critical"}', values: 0x180}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 170m}
      - expr: round(gossamer:http_requests:rate5m{code="2xx"})
        eval_time: 170m
        exp_samples: [{labels: '{job="gossamer",code="2xx"}', value: 1000}]

  - name: GossamerKeysOutOfReach
    interval: 1m
    input_series:
      - {series: 'gossamer_partitions{job="gossamer",instance="n1",state="unavailable"}', values: 12x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerKeysOutOfReach"}', value: 1}]
  - name: GossamerPeerSilent
    interval: 1m
    input_series:
      - {series: 'up{job="gossamer",instance="n1"}', values: 0x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerPeerSilent"}', value: 1}]
  - name: GossamerPeerDead
    interval: 1m
    input_series:
      - {series: 'gossamer_members{job="gossamer",instance="n1",state="dead"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerPeerDead"}', value: 1}]
  - name: GossamerFewerCopies
    interval: 1m
    input_series:
      - {series: 'gossamer_partitions{job="gossamer",instance="n1",state="under_replicated"}', values: 40x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerFewerCopies"}', value: 1}]
  - name: GossamerReadOnly
    interval: 1m
    input_series:
      - {series: 'gossamer_store_read_only{job="gossamer",instance="n1"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerReadOnly"}', value: 1}]
  - name: GossamerDiskLosesBits
    interval: 1m
    input_series:
      - {series: 'gossamer_store_corrupt_total{job="gossamer",instance="n1"}', values: 0x150 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerDiskLosesBits"}', value: 1}]
  - name: GossamerIncident
    interval: 1m
    input_series:
      - {series: 'gossamer_incidents_total{job="gossamer",instance="n1"}', values: 0x165 1x15}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerIncident"}', value: 1}]
  - name: GossamerClockWrong
    interval: 1m
    input_series:
      - {series: 'gossamer_clock_wrong_seconds{job="gossamer",instance="n1"}', values: 2x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerClockWrong"}', value: 1}]
  - name: GossamerForeignKey
    interval: 1m
    input_series:
      - {series: 'gossamer_security_drops_total{job="gossamer",instance="n1",reason="unknown_key"}', values: 0+10x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerForeignKey"}', value: 1}]
  - name: GossamerErrors
    interval: 1m
    input_series:
      - {series: 'gossamer_http_requests_total{job="gossamer",instance="n1",code="5xx"}', values: 0+600x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerErrors"}', value: 1}]
  - name: GossamerSlow
    interval: 1m
    input_series:
      - {series: 'gossamer_http_request_duration_seconds_bucket{job="gossamer",instance="n1",le="5"}', values: 0+60x180}
      - {series: 'gossamer_http_request_duration_seconds_bucket{job="gossamer",instance="n1",le="+Inf"}', values: 0+60x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerSlow"}', value: 1}]
  - name: GossamerTooMuchToDo
    interval: 1m
    input_series:
      - {series: 'gossamer_admission_rejected_total{job="gossamer",instance="n1"}', values: 0+600x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerTooMuchToDo"}', value: 1}]
  - name: GossamerWritesLag
    interval: 1m
    input_series:
      - {series: 'gossamer_unconfirmed_age_seconds{job="gossamer",instance="n1"}', values: 1000x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerWritesLag"}', value: 1}]
  - name: GossamerServiceDown
    interval: 1m
    input_series:
      - {series: 'gossamer_service_instances{job="gossamer",instance="n1",state="critical"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerServiceDown"}', value: 1}]
  - name: GossamerCertificateExpired
    interval: 1m
    input_series:
      - {series: 'gossamer_certificates{job="gossamer",instance="n1",state="expired"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerCertificateExpired"}', value: 1}]
  - name: GossamerCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'gossamer_certificates{job="gossamer",instance="n1",state="expiring"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerCertificateExpiring"}', value: 1}]
  - name: GossamerCertificateMissing
    interval: 1m
    input_series:
      - {series: 'gossamer_certificates{job="gossamer",instance="n1",state="pending"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerCertificateMissing"}', value: 1}]
  - name: GossamerCertificateOrdersFailing
    interval: 1m
    input_series:
      - {series: 'gossamer_certificates_failing{job="gossamer",instance="n1"}', values: 1x180}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{alertname="GossamerCertificateOrdersFailing"}', value: 1}]
  - name: GossamerBackupOld
    interval: 5m
    input_series:
      - {series: 'gossamer_backup_verified_timestamp_seconds{job="gossamer",instance="n1"}', values: 0x600}
      - {series: 'gossamer_backup_verified_timestamp_seconds{job="gossamer",instance="n2"}', values: 7200x600}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 38h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40h
        exp_samples: [{labels: '{alertname="GossamerBackupOld"}', value: 1}]
