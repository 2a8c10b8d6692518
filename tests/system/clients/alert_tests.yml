# For `promtool test rules`. Each test lists all alerts that fire: none at first, some during the fault, and none after it.
# Most faults last from minute 5 to minute 24.
rule_files: [../../../hivemind-node/packaging/monitoring/alerts.yml]
tests:
  - name: one of two clusters is not scraped
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_is_voter{job="d", instance="a"}', values: 1x4 stale _x19 1x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: &firing 'sum without (alertstate) (ALERTS{alertstate="firing"})' }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindNoVoterScraped", severity="critical", job="d"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a lost quorum is not also a lack of tolerance
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="eu"}', values: 1x4 0x19 1x40 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="eu"}', values: 1x4 0x19 1x40 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="eu"}', values: 3x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindQuorumLost", severity="critical", job="c", group="eu"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a single voter is not expected to tolerate a failure
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="eu"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="eu"}', values: 1x4 0x19 1x40 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="eu"}', values: 3x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="one"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="one"}', values: 0x70 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="one"}', values: 1x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindNoFailureTolerated", severity="warning", job="c", group="eu"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a voter that is cut off neither causes nor hides an alert
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_is_voter{job="c", instance="b"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="b"}', values: 1x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="eu"}', values: 1x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="b", group="eu"}', values: 0x70 }
      - series: 'hivemind_problem{job="c", instance="b", id="host/a/down", kind="absent_host", subject="host/a", severity="critical"}'
        values: 1x70
      - series: 'hivemind_problem{job="c", instance="a", id="service/db/unhealthy", kind="role", subject="service/db", severity="critical"}'
        values: _x5 1x19 stale
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindServiceLost", severity="critical", job="c", service="db"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a host that is down has one alert, and an ephemeral one has none
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_host_down{job="c", instance="a", host="db1", ephemeral="false"}', values: _x5 1x19 stale }
      - series: 'hivemind_problem{job="c", instance="a", id="host/db1/down", kind="absent_host", subject="host/db1", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="service/db/unhealthy", kind="role", subject="service/db", severity="critical", cause="host/db1/down"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="region/eu/no-leader", kind="region", subject="region/eu", severity="critical", cause="host/db1/down"}'
        values: _x5 1x19 stale
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="eu"}', values: 1x4 0x19 1x40 }
      - { series: 'hivemind_host_down{job="c", instance="a", host="spot1", ephemeral="true"}', values: 1x70 }
      - { series: 'hivemind_service_instances{job="c", instance="a", service="web", state="down"}', values: 1x70 }
      - { series: 'hivemind_service_lost{job="c", instance="a", service="web"}', values: 0x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindHostDown", severity="critical", job="c", host="db1"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: each problem has one alert
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_host_problems{job="c", instance="a", host="h", kind="disk_full"}', values: _x5 1x19 stale }
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/disk-full", kind="disk_full", subject="host/h", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/disk-hangs", kind="disk_hangs", subject="host/h", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/nginx", kind="role", subject="host/h", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="role/nginx/expiry/a.org", kind="role", subject="role/nginx", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/clock", kind="clock", subject="host/h", severity="warning"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/down", kind="absent_host", subject="host/h", severity="warning"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="service/db/drained", kind="role", subject="service/db", severity="notice"}'
        values: _x5 1x19 stale
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindProxyFailing", severity="critical", job="c", host="h"}', value: 1 }
          - { labels: '{alertname="HivemindCertificateExpiring", severity="critical", job="c", name="a.org"}', value: 1 }
          - { labels: '{alertname="HivemindDiskFull", severity="critical", job="c", host="h"}', value: 1 }
          - labels: '{alertname="HivemindUrgentProblem", severity="critical", job="c", host="h", kind="disk_hangs", id="host/h/disk-hangs", subject="host/h"}'
            value: 1
          - labels: '{alertname="HivemindProblem", severity="warning", job="c", host="h", kind="clock", id="host/h/clock", subject="host/h"}'
            value: 1
          - labels: '{alertname="HivemindProblem", severity="warning", job="c", host="h", kind="absent_host", id="host/h/down", subject="host/h"}'
            value: 1
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a lost site has one alert, and an allowed voyage has none
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - series: 'hivemind_problem{job="c", instance="a", id="site/oslo/cut-off", kind="absent_host", subject="site/oslo", severity="critical"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/down", kind="absent_host", subject="host/h", severity="critical", cause="site/oslo/cut-off"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="site/vega/cut-off", kind="absent_host", subject="site/vega", severity="warning"}'
        values: _x5 1x19 stale
      - series: 'hivemind_problem{job="c", instance="a", id="site/aurora/cut-off", kind="absent_host", subject="site/aurora", severity="notice"}'
        values: _x5 1x19 stale
      - { series: 'hivemind_host_down{job="c", instance="a", host="bridge", ephemeral="false"}', values: 1x70 }
      - { series: 'hivemind_service_lost{job="c", instance="a", service="radar"}', values: 1x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindSiteCutOff", severity="critical", job="c", site="oslo"}', value: 1 }
          - { labels: '{alertname="HivemindSiteCutOff", severity="warning", job="c", site="vega"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: the lost quorum of the cluster has one alert
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="control plane"}', values: 1x4 0x19 1x40 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="global"}', values: 1x4 0x19 1x40 }
      - series: 'hivemind_problem{job="c", instance="a", id="cluster/quorum", kind="no_quorum", subject="cluster", severity="critical"}'
        values: _x5 1x19 stale
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindQuorumLost", severity="critical", job="c", group="control plane"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a region is unknown
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_unknown{job="c", instance="a", part="region", region="eu"}', values: 0x4 1x19 0x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindStateUnknown", severity="warning", job="c", part="region", region="eu"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a vote moves to a host that is not scraped
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_voters{job="c", instance="a"}', values: 2x70 }
      - { series: 'hivemind_is_voter{job="c", instance="b"}', values: 1x4 0x19 1x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindVoterNotScraped", severity="warning", job="c"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: instances fail
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_service_instances{job="c", instance="a", service="web", state="failing"}', values: 0x4 1x19 0x40 }
      - { series: 'hivemind_service_lost{job="c", instance="a", service="web"}', values: 0x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindInstancesFailing", severity="warning", job="c", service="web"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: room runs out
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_disk_free_bytes{job="c", instance="a", host="h"}', values: 11x4 9x19 11x40 }
      - { series: 'hivemind_disk_size_bytes{job="c", instance="a", host="h"}', values: 100x70 }
      - { series: 'hivemind_region_bytes{job="c", instance="a", region="eu"}', values: 84x4 86x19 84x40 }
      - { series: 'hivemind_region_max_bytes{job="c", instance="a", region="eu"}', values: 100x70 }
      - { series: 'hivemind_region_sessions{job="c", instance="a", region="eu"}', values: 40000x4 40001x19 40000x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindDiskLow", severity="warning", job="c", host="h"}', value: 1 }
          - { labels: '{alertname="HivemindRegionAlmostFull", severity="warning", job="c", region="eu"}', value: 1 }
          - { labels: '{alertname="HivemindManySessions", severity="warning", job="c", region="eu"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a consumer that is behind but advances is not stuck
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_consumer_lag{job="c", instance="a", region="eu", stream="s", consumer="stuck"}', values: 0x70 }
      - { series: 'hivemind_consumer_pending{job="c", instance="a", region="eu", stream="s", consumer="stuck"}', values: 0x4 1x19 0x40 }
      - { series: 'hivemind_consumer_revision{job="c", instance="a", region="eu", stream="s", consumer="stuck"}', values: 7x70 }
      - { series: 'hivemind_consumer_lag{job="c", instance="a", region="eu", stream="s", consumer="busy"}', values: 900x70 }
      - { series: 'hivemind_consumer_pending{job="c", instance="a", region="eu", stream="s", consumer="busy"}', values: 9x70 }
      - { series: 'hivemind_consumer_revision{job="c", instance="a", region="eu", stream="s", consumer="busy"}', values: 0+1x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindConsumerStuck", severity="warning", job="c", region="eu", stream="s", consumer="stuck"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a consumer misses records
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_consumer_gaps_total{job="c", instance="a", region="eu", stream="s", consumer="slow"}', values: 3x9 4x60 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindConsumerMissedRecords", severity="warning", job="c", region="eu", stream="s", consumer="slow"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: leaders change
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_raft_term{job="c", instance="a"}', values: 1x4 2+1x19 21x40 }
      - { series: 'hivemind_region_term{job="c", instance="a", region="eu"}', values: 1x4 2+1x19 21x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindFrequentElections", severity="warning", job="c"}', value: 1 }
          - { labels: '{alertname="HivemindFrequentElections", severity="warning", job="c", region="eu"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a node is slow
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_sync_duration_seconds_bucket{job="c", instance="a", log="regions", le="0.25"}', values: 0+60x4 240x19 300+60x40 }
      - { series: 'hivemind_sync_duration_seconds_bucket{job="c", instance="a", log="regions", le="2.5"}', values: 0+60x65 }
      - { series: 'hivemind_sync_duration_seconds_bucket{job="c", instance="a", log="regions", le="+Inf"}', values: 0+60x65 }
      - { series: 'hivemind_commit_duration_seconds_bucket{job="c", instance="a", log="regions", le="0.25"}', values: 0+60x4 240x19 300+60x40 }
      - { series: 'hivemind_commit_duration_seconds_bucket{job="c", instance="a", log="regions", le="2.5"}', values: 0+60x65 }
      - { series: 'hivemind_commit_duration_seconds_bucket{job="c", instance="a", log="regions", le="+Inf"}', values: 0+60x65 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindSlowSyncs", severity="warning", job="c", instance="a", log="regions"}', value: 1 }
          - { labels: '{alertname="HivemindSlowCommits", severity="warning", job="c", instance="a", log="regions"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: requests fail
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_http_responses_total{job="c", instance="a", class="2xx"}', values: 0+100x70 }
      - { series: 'hivemind_http_responses_total{job="c", instance="a", class="5xx"}', values: 0x4 10+10x19 200x40 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindRequestsFailing", severity="warning", job="c", instance="a"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: only the open files of hivemind count
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_build_info{job="c", instance="a"}', values: 1x70 }
      - { series: 'process_open_fds{job="c", instance="a"}', values: 89x4 91x19 89x40 }
      - { series: 'process_max_fds{job="c", instance="a"}', values: 100x70 }
      - { series: 'process_open_fds{job="other", instance="a"}', values: 99x70 }
      - { series: 'process_max_fds{job="other", instance="a"}', values: 100x70 }
    promql_expr_test:
      - { eval_time: 5m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindTooManyOpenFiles", severity="warning", job="c", instance="a"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: no voter has ever been scraped
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 0x24 1x40 }
    promql_expr_test:
      - { eval_time: 1m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindNoVoterScraped", severity="critical"}', value: 1 }
      - { eval_time: 45m, exp_samples: [], expr: *firing }

  - name: a planned reboot has no alert until it is overdue, and hides no other group
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x70 }
      - { series: 'hivemind_is_voter{job="c", instance="b"}', values: 1x70 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x70 }
      - { series: 'hivemind_voters{job="c", instance="a"}', values: 3x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="control plane"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="control plane"}', values: 0x70 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="control plane"}', values: 3x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="eu"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="eu"}', values: 0x14 1x55 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="eu"}', values: 3x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="global"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="global"}', values: 0x14 1x55 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="global"}', values: 3x70 }
      - { series: 'hivemind_group_has_quorum{job="c", instance="a", group="us"}', values: 1x70 }
      - { series: 'hivemind_group_tolerated_failures{job="c", instance="a", group="us"}', values: 0x9 1x60 }
      - { series: 'hivemind_group_voters{job="c", instance="a", group="us"}', values: 3x70 }
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/down", subject="host/h", severity="notice"}'
        values: 1x14 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/not-following", subject="host/h", severity="notice", cause="host/h/down"}'
        values: _x2 1x12 stale
      - series: 'hivemind_problem{job="c", instance="a", id="region/eu/voter-down/h", subject="region/eu", severity="notice", cause="host/h/down"}'
        values: _x2 1x12 stale
      - series: 'hivemind_problem{job="c", instance="a", id="host/h/down", subject="host/h", severity="critical"}'
        values: _x15 1x55
    promql_expr_test:
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindNoFailureTolerated", severity="warning", job="c", group="us"}', value: 1 }
      - { eval_time: 14m, exp_samples: [], expr: *firing }
      - eval_time: 26m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindHostDown", severity="critical", job="c", host="h"}', value: 1 }
          - { labels: '{alertname="HivemindVoterNotScraped", severity="warning", job="c"}', value: 1 }
          - { labels: '{alertname="HivemindNoFailureTolerated", severity="warning", job="c", group="control plane"}', value: 1 }

  - name: the alert for a problem of a service names its hosts
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x20 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x20 }
      - { series: 'hivemind_problem{job="c", instance="a", id="service/web/rollout", severity="warning"}', values: 1x20 }
      - { series: 'hivemind_problem_host{job="c", instance="a", id="service/web/rollout", host="web1"}', values: 1x20 }
      - { series: 'hivemind_problem_host{job="c", instance="a", id="service/web/rollout", host="web2"}', values: 1x20 }
      - { series: 'hivemind_problem{job="c", instance="a", id="service/db/unhealthy", subject="service/db", severity="critical"}', values: 1x20 }
      - { series: 'hivemind_problem_host{job="c", instance="a", id="service/db/unhealthy", host="db1"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: HivemindProblem
        exp_alerts:
          - exp_labels: { job: c, id: service/web/rollout, severity: warning }
            exp_annotations:
              summary: The cluster has the problem service/web/rollout on web1, web2.
              description: '`hivemind problems` says what to do.'
      - eval_time: 15m
        alertname: HivemindServiceLost
        exp_alerts:
          - exp_labels: { job: c, service: db, severity: critical }
            exp_annotations:
              summary: The service db has no healthy instance. Reported by db1.
              description: '`hivemind services` shows the reason for each instance.'

  - name: the errors of an instance are summed over the proxies, and replace the alert for their problem
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x50 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x50 }
      # Neither proxy sees 10 errors in 5 minutes.
      - series: 'hivemind_instance_requests_total{job="c", instance="p", service="web", host="web1", service_instance="web:80"}'
        values: 0+5x50
      - series: 'hivemind_instance_errors_total{job="c", instance="p", service="web", host="web1", service_instance="web:80"}'
        values: 0x4 1.5+1.5x19 30x25
      - series: 'hivemind_instance_requests_total{job="c", instance="q", service="web", host="web1", service_instance="web:80"}'
        values: 0+5x50
      - series: 'hivemind_instance_errors_total{job="c", instance="q", service="web", host="web1", service_instance="web:80"}'
        values: 0x4 1.5+1.5x19 30x25
      - series: 'hivemind_instance_requests_total{job="c", instance="p", service="web", host="web2", service_instance="web:80"}'
        values: 0+600x50
      - series: 'hivemind_instance_errors_total{job="c", instance="p", service="web", host="web2", service_instance="web:80"}'
        values: 0x50
      - { series: 'hivemind_problem{job="c", instance="a", id="service/web/errors", severity="warning"}', values: _x6 1x18 stale }
    promql_expr_test:
      - { eval_time: 15m, exp_samples: [], expr: *firing }
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - labels: '{alertname="HivemindInstanceErrors", severity="warning", job="c", service="web", host="web1", service_instance="web:80"}'
            value: 1
      - { eval_time: 45m, exp_samples: [], expr: *firing }
    alert_rule_test:
      - eval_time: 24m
        alertname: HivemindInstanceErrors
        exp_alerts:
          - exp_labels: { job: c, service: web, host: web1, service_instance: 'web:80', severity: warning }
            exp_annotations:
              summary: The instance web:80 on web1 fails 30% of its requests.
              description: '`hivemind services NAME` shows the errors of each instance, and `hivemind releases NAME` what has changed.'

  - name: little traffic, a small share of errors and a short outage cause no alert
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x50 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x50 }
      - series: 'hivemind_instance_requests_total{job="c", instance="p", service="web", host="quiet", service_instance="web:80"}'
        values: 0+1x50
      - series: 'hivemind_instance_errors_total{job="c", instance="p", service="web", host="quiet", service_instance="web:80"}'
        values: 0+1x50
      - series: 'hivemind_instance_requests_total{job="c", instance="p", service="web", host="busy", service_instance="web:80"}'
        values: 0+600x50
      - series: 'hivemind_instance_errors_total{job="c", instance="p", service="web", host="busy", service_instance="web:80"}'
        values: 0+12x50
      - series: 'hivemind_instance_requests_total{job="c", instance="p", service="web", host="outage", service_instance="web:80"}'
        values: 0+600x50
      - series: 'hivemind_instance_errors_total{job="c", instance="p", service="web", host="outage", service_instance="web:80"}'
        values: 0x9 600 1200x39
    promql_expr_test:
      - { eval_time: 14m, exp_samples: [], expr: *firing }
      - { eval_time: 24m, exp_samples: [], expr: *firing }

  - name: failing requests are a problem if the proxies are not scraped
    interval: 1m
    input_series:
      - { series: 'hivemind_is_voter{job="c", instance="a"}', values: 1x50 }
      - { series: 'hivemind_degraded{job="c", instance="a"}', values: 0x50 }
      - { series: 'hivemind_problem{job="c", instance="a", id="service/web/errors", severity="warning"}', values: _x5 1x19 stale }
    promql_expr_test:
      - eval_time: 24m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="HivemindProblem", severity="warning", job="c", id="service/web/errors"}', value: 1 }
