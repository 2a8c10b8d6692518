# Like alert_tests.yml. These tests last more than a day, so they have longer steps.
rule_files: [../../../hivemind-node/packaging/monitoring/alerts.yml]
evaluation_interval: 1h
tests:
  - name: the newest backup of any voter counts
    interval: 1h
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x30 }
      - { series: 'hivemind_last_backup_timestamp_seconds{job="c", instance="a"}', values: 1x28 104400 }
      - { series: 'hivemind_last_backup_timestamp_seconds{job="c", instance="b"}', values: 0x30 }
    promql_expr_test:
      - { eval_time: 26h, exp_samples: [], expr: &firing 'sum without (alertstate) (ALERTS{alertstate="firing"})' }
      - eval_time: 28h
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindBackupOld", severity="warning", job="c"}', value: 1 }
      - { eval_time: 29h, exp_samples: [], expr: *firing }

  - name: a new cluster has a day for its first backup
    interval: 1h
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x30 }
      - { series: 'hivemind_last_backup_timestamp_seconds{job="c", instance="a"}', values: 0x28 104400 }
    promql_expr_test:
      - { eval_time: 25h, exp_samples: [], expr: *firing }
      - eval_time: 28h
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindNoBackup", severity="warning", job="c"}', value: 1 }
      - { eval_time: 29h, exp_samples: [], expr: *firing }
