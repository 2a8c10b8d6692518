# Alert rules for Prometheus. Scrape the voters and the proxies, with one job for each cluster.
# All voters export the same figures of the cluster, so the rules combine them by job.
groups:
  - name: hivemind
    rules:
      # A voter that is partitioned sees all other hosts as down. It counts only if no voter has a quorum.
      - record: hivemind:informed_voter
        expr: |
          hivemind_is_voter == 1
          and hivemind_degraded == on (job) group_left min by (job) (hivemind_degraded and hivemind_is_voter == 1)

      # One series for each cause. Its subject also becomes the label `host`, `service` or `site`.
      - record: hivemind:problem
        expr: |
          label_replace(label_replace(label_replace(
            max by (job, id, kind, subject, severity) (hivemind_problem{cause=""} and on (job, instance) hivemind:informed_voter),
            "host", "$1", "subject", "host/(.+)"), "service", "$1", "subject", "service/(.+)"), "site", "$1", "subject", "site/(.+)")

      # The voters of each group that are away for a planned reboot, which makes their absence a notice.
      - record: hivemind:rebooting_voters
        expr: |
          count by (job, group) (label_replace(label_replace(
            group by (job, id) (
              hivemind_problem{id=~"host/[^/]+/not-following|region/[^/]+/voter-down/.+", severity="notice"}
              and on (job, instance) hivemind:informed_voter
            ),
            "group", "control plane", "id", "host/.+"), "group", "$1", "id", "region/([^/]+)/.+"))

      # The share of errors of each instance whose requests fail. Each proxy counts its own requests, so they are summed.
      # With little traffic, a few errors are a large share, so it needs 10 of them.
      - record: hivemind:failing_requests
        expr: |
          (sum by (job, service, host, service_instance) (increase(hivemind_instance_errors_total[5m])) >= 10)
          / sum by (job, service, host, service_instance) (increase(hivemind_instance_requests_total[5m]))
          > 0.05

      - alert: HivemindNoVoterScraped
        # Fires if Prometheus reaches no voter.
        expr: |
          (group by (job) (max_over_time(hivemind_is_voter[1d]) == 1) unless on (job) hivemind_is_voter == 1)
          or on () absent(hivemind_is_voter == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus reaches no voter, so no other alert can fire.'
          description: 'Check the voters, their setting http.metrics_listen, and the targets of Prometheus.'

      # A region has no alert of its own if the control plane, a host or a site is the cause.
      - alert: HivemindQuorumLost
        # Fires if the control plane, a region or a state machine has no quorum.
        expr: |
          max by (job, group) (hivemind_group_has_quorum{group="control plane"}) == 0
          or on (job) (
            max by (job, group) (hivemind_group_has_quorum) == 0
            unless on (job, group) label_replace(
              hivemind_problem{id=~"region/.+/no-leader", cause!=""} and on (job, instance) hivemind:informed_voter,
              "group", "$1", "subject", "region/(.+)")
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The group "{{ $labels.group }}" has no quorum, and accepts no writes.'
          description: 'Start its voters. `hivemind voters` shows which ones are missing, and `hivemind problems` why a replica has stopped.'
          content: '{{ with printf "hivemind_group_info{job=%q,group=%q}" $labels.job $labels.group | query }}{{ . | first | label "content" }}{{ end }}'

      - alert: HivemindServiceLost
        # Fires if a service has lost its last healthy instance.
        expr: max by (job, service) (hivemind:problem{id=~"service/.+/unhealthy", severity="critical"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            The service {{ $labels.service }} has no healthy instance
            {{- range $i, $one := printf "group by (host) (hivemind_problem_host{job=%q,id=%q})" $labels.job (printf "service/%s/unhealthy" $labels.service) | query | sortByLabel "host" }}
            {{- if $i }},{{ else }}. Reported by{{ end }} {{ $one.Labels.host }}{{ end }}.
          description: '`hivemind services` shows the reason for each instance.'

      - alert: HivemindHostDown
        # Fires if a host is down, unless it is ephemeral.
        expr: max by (job, host) (hivemind:problem{id=~"host/[^/]+/down", severity="critical"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The host {{ $labels.host }} is down.'
          description: 'Start it. `hivemind problems` shows what is lost with it, and how to remove it if it is gone for good.'

      # For a ship, it is a warning unless the ship is overdue, or a service is lost with it.
      - alert: HivemindSiteCutOff
        # Fires if a site is partitioned, unless it is a ship within its allowed time away.
        expr: max by (job, site, severity) (hivemind:problem{id=~"site/.+/cut-off", severity!="notice"})
        for: 2m
        annotations:
          summary: 'The voters have no contact with the site {{ $labels.site }}.'
          description: 'Check its link. `hivemind problems` shows what is lost with it, and how to allow a ship to be away.'

      - alert: HivemindProxyFailing
        # Fires if nginx is down on a proxy, or gets no changes.
        expr: max by (job, host) (hivemind:problem{id=~"host/[^/]+/nginx"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'nginx on {{ $labels.host }} is down, or gets no changes.'
          description: '`hivemind problems` says what to do.'

      - alert: HivemindCertificateExpiring
        # Fires if an automatic certificate is near its end, because it was not renewed.
        expr: max by (job, name) (label_replace(hivemind:problem{id=~"role/nginx/expiry/.+"}, "name", "$1", "id", "role/nginx/expiry/(.+)"))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The certificate of {{ $labels.name }} expires soon, or has expired.'
          description: '`hivemind acme` shows why it was not renewed.'

      - alert: HivemindDiskFull
        # Fires if any host has less than its `min_free_space`.
        expr: max by (job, host) (hivemind_host_problems{kind="disk_full"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk with the data directory of {{ $labels.host }} is almost full.'
          description: 'Free some space. Regions that it leads accept only deletions, and the daemon stops when the disk is full.'

      - alert: HivemindUrgentProblem
        # Fires if there is another critical problem, such as a disk that hangs.
        expr: |
          hivemind:problem{
            severity="critical", kind!="disk_full",
            id!~"cluster/quorum|region/.+/no-leader|service/.+/unhealthy|host/[^/]+/(down|nginx)|site/.+/cut-off|role/nginx/expiry/.+"
          }
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            The cluster has the problem {{ $labels.id }}
            {{- range $i, $one := printf "group by (host) (hivemind_problem_host{job=%q,id=%q})" $labels.job $labels.id | query | sortByLabel "host" }}
            {{- if $i }},{{ else }} on{{ end }} {{ $one.Labels.host }}{{ end }}.
          description: '`hivemind problems` says what to do.'

      # Failing checks have an alert of their own. So do failing requests, if the proxies are scraped.
      - alert: HivemindProblem
        # Fires if there is another problem with the severity `warning`.
        expr: |
          hivemind:problem{severity="warning", id!~"site/.+/cut-off"}
          unless on (job, id) label_replace(hivemind_service_instances{state="failing"} > 0, "id", "service/$1/unhealthy", "service", "(.+)")
          unless on (job, id) label_replace(hivemind:failing_requests, "id", "service/$1/errors", "service", "(.+)")
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            The cluster has the problem {{ $labels.id }}
            {{- range $i, $one := printf "group by (host) (hivemind_problem_host{job=%q,id=%q})" $labels.job $labels.id | query | sortByLabel "host" }}
            {{- if $i }},{{ else }} on{{ end }} {{ $one.Labels.host }}{{ end }}.
          description: '`hivemind problems` says what to do.'

      - alert: HivemindStateUnknown
        # Fires if no voter can collect a part of the metrics.
        expr: min by (job, part, region) (hivemind_unknown and on (job, instance) hivemind:informed_voter) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The voters lack the metrics of this part, so its alerts cannot fire: {{ $labels.part }} {{ $labels.region }}'
          description: 'See "Unknown parts" in /usr/share/doc/hivemind/reference/metrics.md.'

      - alert: HivemindVoterNotScraped
        # Fires if Prometheus reaches only some voters.
        expr: |
          sum by (job) (hivemind_is_voter == 1 or hivemind:rebooting_voters{group="control plane"})
          < max by (job) (hivemind_voters and on (job, instance) hivemind:informed_voter)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus does not reach all voters.'
          description: 'Votes can move. Compare `hivemind voters` with the targets of Prometheus.'

      - alert: HivemindNoFailureTolerated
        # Fires if a Raft group with several voters tolerates no further failure.
        expr: |
          max by (job, group) (hivemind_group_tolerated_failures) == 0
          and on (job, group) hivemind_group_has_quorum == 1
          and on (job, group) hivemind_group_voters > 1
          unless on (job, group) (
            # The region global has the voters of the control plane.
            hivemind:rebooting_voters or label_replace(hivemind:rebooting_voters{group="control plane"}, "group", "global", "", "")
          ) >= floor((max by (job, group) (hivemind_group_voters) - 1) / 2)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The group "{{ $labels.group }}" loses its quorum if one more voter fails.'
          description: 'Do not restart its voters now. `hivemind voters` shows which ones are missing or behind.'
          content: '{{ with printf "hivemind_group_info{job=%q,group=%q}" $labels.job $labels.group | query }}{{ . | first | label "content" }}{{ end }}'

      - alert: HivemindInstancesFailing
        # Fires if a service has both healthy and failing instances.
        expr: |
          max by (job, service) (hivemind_service_instances{state="failing"} and on (job, instance) hivemind:informed_voter) > 0
          and on (job, service) hivemind_service_lost == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            Some instances of the service {{ $labels.service }} fail their checks
            {{- range $i, $one := printf "group by (host) (hivemind_problem_host{job=%q,id=%q})" $labels.job (printf "service/%s/unhealthy" $labels.service) | query | sortByLabel "host" }}
            {{- if $i }},{{ else }} on{{ end }} {{ $one.Labels.host }}{{ end }}.
          description: '`hivemind services` shows the reason for each instance.'

      - alert: HivemindInstanceErrors
        # Fires if more than 5 % of the requests to an instance fail, and at least 10 in 5 minutes.
        expr: hivemind:failing_requests
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The instance {{ $labels.service_instance }} on {{ $labels.host }} fails {{ $value | humanizePercentage }} of its requests.'
          description: '`hivemind services NAME` shows the errors of each instance, and `hivemind releases NAME` what has changed.'

      - alert: HivemindDiskLow
        # Fires if a voter of any Raft group has less than 10 % of its disk free.
        expr: min by (job, host) (hivemind_disk_free_bytes / hivemind_disk_size_bytes) < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Less than 10 % of the disk of {{ $labels.host }} is free.'
          description: 'Free some space, or lower the limits of large streams.'

      - alert: HivemindRegionAlmostFull
        # Fires if a region has reached 85 % of its limit.
        expr: max by (job, region) (hivemind_region_bytes / hivemind_region_max_bytes) > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The region {{ $labels.region }} has reached 85 % of its limit.'
          description: 'Delete records, lower the limits of large streams, or give its voters larger disks.'

      - alert: HivemindConsumerStuck
        # Fires if a consumer has records left, and has not advanced for 5 minutes.
        expr: |
          min by (job, region, stream, consumer) (hivemind_consumer_lag + hivemind_consumer_pending) > 0
          unless on (job, region, stream, consumer) changes(hivemind_consumer_revision[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The consumer {{ $labels.consumer }} of {{ $labels.region }}/{{ $labels.stream }} has records left, and does not advance.'
          description: 'Start its readers, or delete the consumer if nothing needs it.'

      # The counter is replicated and survives restarts. If it falls, the consumer is a new one.
      - alert: HivemindConsumerMissedRecords
        # Fires if retention limits removed records before a consumer read them.
        expr: max by (job, region, stream, consumer) (delta(hivemind_consumer_gaps_total[30m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The consumer {{ $labels.consumer }} of {{ $labels.region }}/{{ $labels.stream }} has missed records.'
          description: 'The limits of the stream removed them first. Raise the limits, or add readers.'

      - alert: HivemindManySessions
        # Fires if a region has more than 40,000 sessions.
        expr: max by (job, region) (hivemind_region_sessions) > 40000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The region {{ $labels.region }} has more than 40,000 sessions.'
          description: 'One credential can have 50,000. Look for a client that does not end its sessions.'

      # The daily timer has a random delay of an hour.
      - alert: HivemindBackupOld
        # Fires if the last backup is older than 26 hours.
        expr: time() - (max by (job) (hivemind_last_backup_timestamp_seconds) > 0) > 26 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The last backup is older than 26 hours.'
          description: 'See the log of hivemind-backup.service.'

      - alert: HivemindNoBackup
        # Fires if the voters know of no backup.
        expr: max by (job) (hivemind_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: { severity: warning }
        annotations:
          summary: 'The voters know of no backup.'
          description: 'Enable hivemind-backup.timer on a voter.'

      - alert: HivemindFrequentElections
        # Fires if a scraped voter saw more than 4 elections in 15 minutes.
        expr: |
          max by (job) (changes(hivemind_raft_term[15m])) > 4
          or max by (job, region) (changes(hivemind_region_term[15m])) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Leader elections are too frequent.'
          description: 'Check the network between them, their disks and their load.'

      - alert: HivemindSlowSyncs
        # Fires if 1 % of a node's fsync calls take more than 0.5 s.
        expr: histogram_quantile(0.99, sum by (job, instance, log, le) (rate(hivemind_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow.'
          description: 'Each write waits for it. Give the data directory a faster disk, or one of its own.'

      - alert: HivemindSlowCommits
        # Fires if 1 % of the commits through a node take more than 1 s.
        expr: histogram_quantile(0.99, sum by (job, instance, log, le) (rate(hivemind_commit_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Writes through {{ $labels.instance }} are slow.'
          description: 'Check the disks of the voters, the network between them, and the rate of writes.'

      - alert: HivemindRequestsFailing
        # Fires if 5 % of a node's HTTP responses are server errors.
        expr: |
          sum by (job, instance) (rate(hivemind_http_responses_total{class="5xx"}[5m]))
          / sum by (job, instance) (rate(hivemind_http_responses_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'More than 5 % of the HTTP requests to {{ $labels.instance }} fail.'
          description: 'Its log has the paths and the statuses.'

      - alert: HivemindTooManyOpenFiles
        # Fires if a node has reached 90 % of its limit of open files.
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) hivemind_build_info
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has reached 90 % of its limit of open files.'
          description: 'Raise the limit, or look for a client that does not close its connections.'
