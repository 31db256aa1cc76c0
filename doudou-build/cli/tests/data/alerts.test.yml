# Each service is healthy for an hour, and then has one trouble.
rule_files: [monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="shop",instance="a"}'
        values: 1x60 0x30
      - series: 'go_doudou_app_info{job="shop",instance="a"}'
        values: 1x60 stale
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouNodeDown"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'response_status{job="shop",instance="a",status="200"}'
        values: 0+60x91
      - series: 'response_status{job="shop",instance="a",status="500"}'
        values: 0+1x60 60+60x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouRequestsFail"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'http_response_time_seconds_bucket{job="shop",instance="a",method="GET",path="/",le="0.01"}'
        values: 0+60x60 3600x30
      - series: 'http_response_time_seconds_bucket{job="shop",instance="a",method="GET",path="/",le="1"}'
        values: 0+60x91
      - series: 'http_response_time_seconds_bucket{job="shop",instance="a",method="GET",path="/",le="+Inf"}'
        values: 0+60x91
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouRouteSlower"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'gdd_client_requests_total{job="shop",instance="a",service="stock",outcome="refused"}'
        values: 0+60x60 3600x30
      - series: 'gdd_client_requests_total{job="shop",instance="a",service="stock",outcome="no_node"}'
        values: 0x60 0+60x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouCalleeDead"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'job_stored{job="shop",instance="a",kind="mail",state="failed"}'
        values: 0x60 1x30
      - series: 'job_stored{job="shop",instance="a",kind="mail",state="due"}'
        values: 5x90
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouJobsFailed"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'job_oldest_retried_seconds{job="shop",instance="a",kind="mail"}'
        values: 20x60 0+60x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouJobsRetried"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'job_oldest_due_seconds{job="shop",instance="a",kind="mail"}'
        values: 5x60 0+60x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouJobsLate"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'subscription_lag_seconds{job="shop",instance="a",name="orders"}'
        values: 10x60 0+60x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouSubscriptionLags"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'db_table_changes{job="shop",instance="a",state="failed"}'
        values: 0x60 1x30
      - series: 'db_table_changes{job="shop",instance="a",state="postponed"}'
        values: 1x90
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouTableChangeStuck"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'db_pool_wait_seconds_bucket{job="shop",instance="a",le="0.5"}'
        values: 0+60x60 3600x30
      - series: 'db_pool_wait_seconds_bucket{job="shop",instance="a",le="2.5"}'
        values: 0+60x91
      - series: 'db_pool_wait_seconds_bucket{job="shop",instance="a",le="+Inf"}'
        values: 0+60x91
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouPoolFull"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'gdd_mem_deaths_total{job="shop",instance="a"}'
        values: 1x75 2x15
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouMemberGone"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'up{job="shop",instance="a",namespace="staging"}'
        values: 1x90
      - series: 'up{job="shop",instance="a"}'
        values: 1x60 stale
      - series: 'go_doudou_app_info{job="shop",instance="a"}'
        values: 1x60 stale
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouServiceGone"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'up{job="shop",instance="a"}'
        values: 1x90
      - series: 'job_stored{job="shop",instance="a"}'
        values: 0x60 stale
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouJobsUnreadable"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'db_pools_full{job="shop",instance="a"}'
        values: 1x90
      - series: 'db_pool_wait_seconds_count{job="shop",instance="a"}'
        values: 0+6000x60 360000+120x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouPoolFull"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'go_doudou_app_info{job="shop",instance="a"}'
        values: 1x90
      - series: 'up{job="shop",instance="a"}'
        values: 1x90
      - series: 'process_start_time_seconds{job="shop",instance="a"}'
        values: 1x50 2x10 3+1x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouNodeRestarts"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'up{job="shop",instance="web"}'
        values: 1x90
      - series: 'up{job="shop",instance="replaced"}'
        values: 1x30 stale
      - series: 'job_stored{job="shop",instance="replaced"}'
        values: 0x30 stale
      - series: 'up{job="shop",instance="worker"}'
        values: 1x60 stale
      - series: 'job_stored{job="shop",instance="worker"}'
        values: 0x60 stale
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouWorkersGone"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'up{job="shop",instance="web"}'
        values: 1x90
      - series: 'job_stored{job="shop",instance="web"}'
        values: 0x90
      - series: 'job_workers{job="shop",instance="worker"}'
        values: 1x60 stale
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouWorkersGone"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'http_requests_total{job="shop",method="GET",path="/"}'
        values: 0+600x91
      - series: 'http_requests_total{job="shop",method="POST",path="/"}'
        values: 0+6x91
      - series: 'http_requests_failed_total{job="shop",method="POST",path="/",status="500"}'
        values: 0x60 0+6x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouRouteFails"}', value: 1 }]
  - interval: 1m
    input_series:
      - series: 'http_requests_total{job="shop",method="GET",path="/"}'
        values: 0+600x91
      - series: 'http_requests_total{job="shop",method="POST",path="/"}'
        values: 0+6x91
      - series: 'http_requests_failed_total{job="shop",method="POST",path="/",status="429"}'
        values: 0x60 0+6x30
    promql_expr_test:
      - { expr: ALERTS, eval_time: 59m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: '{alertname="DoudouRateLimited"}', value: 1 }]
