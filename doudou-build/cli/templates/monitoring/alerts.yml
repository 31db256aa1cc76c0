# Alerts for doudou services. They expect one Prometheus job per service.
# When one fires, `doudou status` or the page /go-doudou/ shows its cause.
groups:
  - name: doudou
    rules:
      - alert: DoudouNodeDown
        expr: |
          up == 0 and on (cluster, namespace, job, instance) last_over_time(go_doudou_app_info[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} doesn't answer"

      - alert: DoudouServiceGone
        expr: |
          max by (cluster, namespace, job) (last_over_time(go_doudou_app_info[1d])) unless max by (cluster, namespace, job) (up)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no node any more"
      - alert: DoudouJobsUnreadable
        expr: |
          max by (cluster, namespace, job, instance) (last_over_time(job_stored[1d])) and on (cluster, namespace, job, instance) up == 1
          unless on (cluster, namespace, job, instance) job_stored
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} can't count its jobs; its database is down or slow"
      - alert: DoudouWorkersGone
        expr: |
          max by (cluster, namespace, job) (last_over_time(job_stored[1d])) and on (cluster, namespace, job) up == 1
          unless on (cluster, namespace, job) (last_over_time(job_stored[1d]) and on (cluster, namespace, job, instance) up == 1)
          or max by (cluster, namespace, job) (last_over_time(job_workers[1d])) and on (cluster, namespace, job) up == 1
          unless on (cluster, namespace, job) job_workers
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no worker any more, so its background jobs don't run"
      - alert: DoudouRequestsFail
        expr: |
          sum by (cluster, namespace, job, instance) (rate(response_status{status=~"5.."}[5m]))
          / sum by (cluster, namespace, job, instance) (rate(response_status[5m])) > 0.05
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Over 5% of the requests of {{ $labels.job }} fail on {{ $labels.instance }}"

      - alert: DoudouRouteFails
        expr: |
          sum by (cluster, namespace, job, method, path) (rate(http_requests_failed_total{status=~"5.."}[5m]))
          / sum by (cluster, namespace, job, method, path) (rate(http_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.method }} {{ $labels.path }} of {{ $labels.job }} fails for over 5% of its requests"

      - alert: DoudouRateLimited
        expr: |
          sum by (cluster, namespace, job, method, path) (rate(http_requests_failed_total{status="429"}[5m]))
          / sum by (cluster, namespace, job, method, path) (rate(http_requests_total[5m])) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.method }} {{ $labels.path }} of {{ $labels.job }} rejects over 25% of its requests"

      - alert: DoudouRouteSlower
        expr: |
          histogram_quantile(0.5, sum by (cluster, namespace, job, method, path, le) (rate(http_response_time_seconds_bucket{path!~".*/go-doudou/.*"}[5m])))
          > 0.05 + 2 * histogram_quantile(0.75, sum by (cluster, namespace, job, method, path, le) (rate(http_response_time_seconds_bucket[6h] offset 30m)))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.method }} {{ $labels.path }} of {{ $labels.job }} has become slower"

      - alert: DoudouCalleeDead
        expr: |
          sum by (cluster, namespace, job, service, exported_service) (rate(gdd_client_requests_total{outcome=~"broken|timeout|no_node|busy"}[5m]))
          / sum by (cluster, namespace, job, service, exported_service) (rate(gdd_client_requests_total[5m])) > 0.05
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Calls from {{ $labels.job }} to {{ or $labels.exported_service $labels.service }} get no answer"

      - alert: DoudouJobsFailed
        expr: |
          max by (cluster, namespace, job, kind) (last_over_time(job_stored{state="failed"}[3m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.kind }} have failed for good; retry or cancel them"

      - alert: DoudouJobsRetried
        expr: |
          max by (cluster, namespace, job, kind) (last_over_time(job_oldest_retried_seconds[3m])) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.kind }} keep failing"

      - alert: DoudouJobsLate
        expr: |
          max by (cluster, namespace, job, kind) (last_over_time(job_oldest_due_seconds[3m])) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.kind }} are late"

      - alert: DoudouSubscriptionLags
        expr: |
          max by (cluster, namespace, job, name) (last_over_time(subscription_lag_seconds[3m])) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The subscription {{ $labels.name }} lags"

      - alert: DoudouTableChangeStuck
        expr: |
          max by (cluster, namespace, job) (db_table_changes{state="failed"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A migration of {{ $labels.job }} has failed; see /go-doudou/tables"

      - alert: DoudouPoolFull
        expr: |
          histogram_quantile(0.95, sum by (cluster, namespace, job, instance, le) (rate(db_pool_wait_seconds_bucket[5m]))) > 0.5
          or max by (cluster, namespace, job, instance) (db_pools_full > 0 unless rate(db_pool_wait_seconds_count[2m]) >= 10)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Requests of {{ $labels.job }} wait for database connections on {{ $labels.instance }}"

      - alert: DoudouMemberGone
        expr: |
          max by (cluster, namespace) (increase(gdd_mem_deaths_total[10m])) > 0
        for: 0m
        labels: { severity: warning }
        annotations:
          summary: "A member has crashed, or the network lost it; see /go-doudou/registry"
      - alert: DoudouNodeRestarts
        expr: |
          changes(process_start_time_seconds[15m]) > 2
          and on (cluster, namespace, job, instance) last_over_time(go_doudou_app_info[15m])
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} keeps restarting"
