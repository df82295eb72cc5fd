# Checks when each alert fires and when it does not: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # no leader
  - interval: 1m
    input_series:
      - {series: 'orrery_leader{job="orrery", instance="s1:8080"}', values: '0x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname="OrreryNoLeader", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryNoLeader", alertstate="firing", severity="critical", job="orrery"}', value: 1}]}
  # one of two leads
  - interval: 1m
    input_series:
      - {series: 'orrery_leader{job="orrery", instance="s1:8080"}', values: '0x10'}
      - {series: 'orrery_leader{job="orrery", instance="s2:8080"}', values: '1x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname="OrreryNoLeader", alertstate="firing"}', exp_samples: []}
  # a leader is replaced
  - interval: 1m
    input_series:
      - {series: 'orrery_leader{job="orrery", instance="s1:8080"}', values: '1 1 1 1 1 0 1 1'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname="OrreryNoLeader", alertstate="firing"}', exp_samples: []}
  # no member can be scraped
  - interval: 1m
    input_series:
      - {series: 'up{job="orrery", instance="s1:8080"}', values: '0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryGone", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryGone", alertstate="firing", severity="critical"}', value: 1}]}
  # a member failed
  - interval: 1m
    input_series:
      - {series: 'orrery_member_failed{job="orrery", instance="s1:8080", member="a7"}', values: '0 1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryMemberFailed", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryMemberFailed", alertstate="firing", severity="warning", job="orrery", member="a7"}', value: 1}]}
  # a member restarts
  - interval: 1m
    input_series:
      - {series: 'orrery_member_failed{job="orrery", instance="s1:8080", member="a7"}', values: '0 1 1 0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryMemberFailed", alertstate="firing"}', exp_samples: []}
  # a server lags
  - interval: 1m
    input_series:
      - {series: 'orrery_state_index{job="orrery", instance="s1:8080"}', values: '89546x20'}
      - {series: 'orrery_state_index{job="orrery", instance="s2:8080"}', values: '90000x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryServerBehind", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryServerBehind", alertstate="firing", severity="warning", job="orrery", instance="s1:8080"}', value: 1}]}
  # a busy server is scraped a moment before the others
  - interval: 1m
    input_series:
      - {series: 'orrery_state_index{job="orrery", instance="s1:8080"}', values: '0+60000x20'}
      - {series: 'orrery_state_index{job="orrery", instance="s2:8080"}', values: '15000+60000x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryServerBehind", alertstate="firing"}', exp_samples: []}
  # one server has no vote, and another has caught up
  - interval: 1m
    input_series:
      - {series: 'orrery_voting{job="orrery", instance="s1:8080"}', values: '0x20'}
      - {series: 'orrery_voting{job="orrery", instance="s2:8080"}', values: '0 0 0 1x20'}
    promql_expr_test:
      - {eval_time: 15m, expr: 'ALERTS{alertname="OrreryServerNotVoting", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryServerNotVoting", alertstate="firing", severity="warning", job="orrery", instance="s1:8080"}', value: 1}]}
  # a clock is behind
  - interval: 1m
    input_series:
      - {series: 'orrery_clock_ahead_seconds{job="orrery", instance="s1:8080"}', values: '-7200x10'}
      - {series: 'orrery_clock_ahead_seconds{job="orrery", instance="s2:8080"}', values: '0.2x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname="OrreryClockWrong", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryClockWrong", alertstate="firing", severity="warning", job="orrery", instance="s1:8080"}', value: 1}]}
  # a disk is nearly full
  - interval: 1m
    input_series:
      - {series: 'orrery_disk_free_bytes{job="orrery", instance="s1:8080"}', values: '1e9x20'}
      - {series: 'orrery_disk_size_bytes{job="orrery", instance="s1:8080"}', values: '1e11x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryDiskFull", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryDiskFull", alertstate="firing", severity="critical", job="orrery", instance="s1:8080"}', value: 1}]}
  # a disk has free space
  - interval: 1m
    input_series:
      - {series: 'orrery_disk_free_bytes{job="orrery", instance="s1:8080"}', values: '5e10x20'}
      - {series: 'orrery_disk_size_bytes{job="orrery", instance="s1:8080"}', values: '1e11x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryDiskFull", alertstate="firing"}', exp_samples: []}
  # a forgotten pause
  - interval: 1m
    input_series:
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '1x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryPaused", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryPaused", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
  # a short pause
  - interval: 1m
    input_series:
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '1x30 0x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryPaused", alertstate="firing"}', exp_samples: []}
  # a calendar runs out of dates, and is extended
  - interval: 1m
    input_series:
      - {series: 'orrery_calendars_running_out{job="orrery", instance="s1:8080"}', values: '0 1x30 0x30'}
    promql_expr_test:
      - {eval_time: 20m, expr: 'ALERTS{alertname="OrreryCalendarRunsOut", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryCalendarRunsOut", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
      - {eval_time: 40m, expr: 'ALERTS{alertname="OrreryCalendarRunsOut", alertstate="firing"}', exp_samples: []}
  # a job fails
  - interval: 1m
    input_series:
      - {series: 'orrery_job_failing{job="orrery", instance="s1:8080", job_name="backup"}', values: '0 0 1x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'ALERTS{alertname="OrreryJobFailing", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobFailing", alertstate="firing", severity="warning", job="orrery", job_name="backup"}', value: 1}]}
  # a failure is acknowledged
  - interval: 1m
    input_series:
      - {series: 'orrery_job_failing{job="orrery", instance="s1:8080", job_name="backup"}', values: '1x20'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="backup", kind="failed", cure="retry", cure_job="backup"}', values: '1x9 0x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'count by (alertname) (ALERTS{alertname=~"OrreryJob.*"})', exp_samples: [{labels: '{alertname="OrreryJobFailing"}', value: 1}]}
      - {eval_time: 15m, expr: 'ALERTS{alertname=~"OrreryJob.*"}', exp_samples: []}
  # each kind of attention fires
  - interval: 1m
    input_series:
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="late", kind="late", cure="inspect", cure_job="late"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="paused", kind="paused", cure="inspect", cure_job="paused"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="failed", kind="failed", cure="inspect", cure_job="failed"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="missed", kind="missed", cure="inspect", cure_job="missed"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="unplaced", kind="unplaced", cure="inspect", cure_job="unplaced"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="stranded", kind="stranded", cure="inspect", cure_job="stranded"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="waiting", kind="waiting", cure="inspect", cure_job="waiting"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="trigger", kind="trigger", cure="inspect", cure_job="trigger"}', values: '1x9 0x10'}
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="notification", kind="notification", cure="inspect", cure_job="notification"}', values: '1x9 0x10'}
    promql_expr_test:
      - {eval_time: 5m, expr: 'count(ALERTS{alertname="OrreryJobNeedsAttention", alertstate="firing"})', exp_samples: [{labels: '{}', value: 9}]}
      - {eval_time: 15m, expr: 'ALERTS{alertname="OrreryJobNeedsAttention"}', exp_samples: []}
  # that alert names the cause and the cure
  - interval: 1m
    input_series:
      - {series: 'orrery_job_attention{job="orrery", instance="s1:8080", job_name="load", kind="stranded", cure="retry", cure_job="enrich"}', values: '1x9'}
    alert_rule_test:
      - eval_time: 5m
        alertname: OrreryJobNeedsAttention
        exp_alerts:
          - exp_labels: {severity: warning, job: orrery, job_name: load, kind: stranded, cure: retry, cure_job: enrich}
            exp_annotations:
              summary: load is stranded behind enrich
              description: Run `orrery job retry enrich`. `orrery job list --status attention` shows the cause and the cure, and `orrery job acknowledge load` resolves the alert meanwhile.
  # a job succeeds again
  - interval: 1m
    input_series:
      - {series: 'orrery_job_failing{job="orrery", instance="s1:8080", job_name="backup"}', values: '0 0 1 1 1 0x10'}
    promql_expr_test:
      - {eval_time: 9m, expr: 'ALERTS{alertname="OrreryJobFailing", alertstate="firing"}', exp_samples: []}
  # a due time passes
  - interval: 1m
    input_series:
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '120x20'}
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryJobNotScheduled", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobNotScheduled", alertstate="firing", severity="critical", job="orrery", job_name="backup"}', value: 1}]}
  # a due time passes in a pause
  - interval: 1m
    input_series:
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '120x20'}
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryJobNotScheduled", alertstate="firing"}', exp_samples: []}
  # a due time passes in a maintenance window of all jobs
  - interval: 1m
    input_series:
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '120x20'}
      - {series: 'orrery_pauses_of_all_jobs{job="orrery", instance="s1:8080"}', values: '1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryJobNotScheduled", alertstate="firing"}', exp_samples: []}
  # jobs fire on time
  - interval: 1m
    input_series:
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '60+60x20'}
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryJobNotScheduled", alertstate="firing"}', exp_samples: []}
  # a run was skipped
  - interval: 1m
    input_series:
      - {series: 'orrery_job_last_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '600x200'}
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '0x200'}
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '86400x200'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '300x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing", severity="warning", job="orrery", job_name="backup"}', value: 1}]}
  # a job never ran
  - interval: 1m
    input_series:
      - {series: 'orrery_job_last_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '600x200'}
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '0x200'}
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '86400x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing", severity="warning", job="orrery", job_name="backup"}', value: 1}]}
  # a job ran
  - interval: 1m
    input_series:
      - {series: 'orrery_job_last_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '600x200'}
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '0x200'}
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '86400x200'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '601x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing"}', exp_samples: []}
  # a job ran and failed
  - interval: 1m
    input_series:
      - {series: 'orrery_job_last_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '600x200'}
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '0x200'}
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '86400x200'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '300x200'}
      - {series: 'orrery_job_last_failure_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '601x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing"}', exp_samples: []}
  # a job still runs
  - interval: 1m
    input_series:
      - {series: 'orrery_job_last_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '600x200'}
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '1x200'}
      - {series: 'orrery_job_next_due_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '86400x200'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '300x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobNotRun", alertstate="firing"}', exp_samples: []}
  # a job hangs
  - interval: 1m
    input_series:
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '1x3000'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '60x3000'}
    promql_expr_test:
      - {eval_time: 50h, expr: 'ALERTS{alertname="OrreryJobHangs", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobHangs", alertstate="firing", severity="warning", job="orrery", job_name="backup"}', value: 1}]}
  # a job takes long
  - interval: 1m
    input_series:
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '1x600 0x600 1x600 0x1200'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '60x600 36000x1200 108000x1200'}
    promql_expr_test:
      - {eval_time: 50h, expr: 'ALERTS{alertname="OrreryJobHangs", alertstate="firing"}', exp_samples: []}
  # executions overlap, and each finishes
  - interval: 1m
    input_series:
      - {series: 'orrery_job_running{job="orrery", instance="s1:8080", job_name="backup"}', values: '1x3000'}
      - {series: 'orrery_job_last_success_timestamp_seconds{job="orrery", instance="s1:8080", job_name="backup"}', values: '60+60x3000'}
    promql_expr_test:
      - {eval_time: 50h, expr: 'ALERTS{alertname="OrreryJobHangs", alertstate="firing"}', exp_samples: []}
  # jobs start late
  - interval: 1m
    input_series:
      - {series: 'orrery_lateness_seconds_bucket{job="orrery", instance="s1:8080", le="10"}', values: '0x40'}
      - {series: 'orrery_lateness_seconds_bucket{job="orrery", instance="s1:8080", le="30"}', values: '0+10x40'}
      - {series: 'orrery_lateness_seconds_bucket{job="orrery", instance="s1:8080", le="+Inf"}', values: '0+10x40'}
    promql_expr_test:
      - {eval_time: 30m, expr: 'ALERTS{alertname="OrreryLate", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryLate", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
  # jobs start in time
  - interval: 1m
    input_series:
      - {series: 'orrery_lateness_seconds_bucket{job="orrery", instance="s1:8080", le="0.01"}', values: '0+10x40'}
      - {series: 'orrery_lateness_seconds_bucket{job="orrery", instance="s1:8080", le="+Inf"}', values: '0+10x40'}
    promql_expr_test:
      - {eval_time: 30m, expr: 'ALERTS{alertname="OrreryLate", alertstate="firing"}', exp_samples: []}
  # a notification is dropped
  - interval: 1m
    input_series:
      - {series: 'orrery_notifications_dropped_total{job="orrery", instance="s1:8080"}', values: '0 0 0 0 1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryNotificationsDropped", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryNotificationsDropped", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
  # a server restarts
  - interval: 1m
    input_series:
      - {series: 'orrery_notifications_dropped_total{job="orrery", instance="s1:8080"}', values: '7x4 _ _ 0x20'}
    promql_expr_test:
      - {eval_time: 20m, expr: 'ALERTS{alertname="OrreryNotificationsDropped", alertstate="firing"}', exp_samples: []}
  # the archive is away for five minutes, and then for long
  - interval: 1m
    input_series:
      - {series: 'orrery_archive_failing{job="orrery", instance="s1:8080"}', values: '1x5 0x4 1x30'}
      - {series: 'orrery_archive_outbox_used_ratio{job="orrery", instance="s1:8080"}', values: '0.1x34 0.9x5'}
    promql_expr_test:
      - {eval_time: 20m, expr: 'ALERTS{alertname=~"OrreryArchive.*", alertstate="firing"}', exp_samples: []}
      - {eval_time: 30m, expr: 'ALERTS{alertname=~"OrreryArchive.*", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryArchiveFailing", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
      - {eval_time: 38m, expr: 'ALERTS{alertname="OrreryArchiveLosingHistory", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryArchiveLosingHistory", alertstate="firing", severity="critical", job="orrery"}', value: 1}]}
  # a schedule cannot be read
  - interval: 1m
    input_series:
      - {series: 'orrery_schedules_unreadable_total{job="orrery", instance="s1:8080"}', values: '0 0 0 0 1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryScheduleUnreadable", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryScheduleUnreadable", alertstate="firing", severity="critical", job="orrery"}', value: 1}]}
  # a disk is unwritable
  - interval: 1m
    input_series:
      - {series: 'orrery_disk_unwritable{job="orrery", instance="s1:8080"}', values: '0 0 0 1x20'}
      - {series: 'orrery_disk_unwritable{job="orrery", instance="s2:8080"}', values: '0x23'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryCannotWrite", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryCannotWrite", alertstate="firing", severity="critical", job="orrery", instance="s1:8080"}', value: 1}]}
  # it is writable again
  - interval: 1m
    input_series:
      - {series: 'orrery_disk_unwritable{job="orrery", instance="s1:8080"}', values: '1 1 1 0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryCannotWrite", alertstate="firing"}', exp_samples: []}
  # output waits for the archive for ten minutes, and for twenty
  - interval: 1m
    input_series:
      - {series: 'orrery_output_waiting_seconds{job="orrery", instance="w1:8080"}', values: '0+60x30'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryOutputNotArchived", alertstate="firing"}', exp_samples: []}
      - {eval_time: 20m, expr: 'ALERTS{alertname="OrreryOutputNotArchived", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryOutputNotArchived", alertstate="firing", severity="warning", job="orrery", instance="w1:8080"}', value: 1}]}
  # a certificate expires in 20 days
  - interval: 1m
    input_series:
      - {series: 'orrery_certificate_end_timestamp_seconds{job="orrery", instance="s1:8080", key="tls-cert-file"}', values: '1728000x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryCertificateEnds", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryCertificateEnds", alertstate="firing", severity="warning", job="orrery", instance="s1:8080", key="tls-cert-file"}', value: 1}]}
  # it expires in 40 days
  - interval: 1m
    input_series:
      - {series: 'orrery_certificate_end_timestamp_seconds{job="orrery", instance="s1:8080", key="tls-cert-file"}', values: '3456000x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryCertificateEnds", alertstate="firing"}', exp_samples: []}
  # a command hit a bug
  - interval: 1m
    input_series:
      - {series: 'orrery_commands_panicked_total{job="orrery", instance="s1:8080"}', values: '0 0 0 2x20'}
      - {series: 'orrery_commands_panicked_total{job="orrery", instance="s2:8080"}', values: '0 0 0 2x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryBug", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryBug", alertstate="firing", severity="warning", job="orrery"}', value: 1}]}
  # none did
  - interval: 1m
    input_series:
      - {series: 'orrery_commands_panicked_total{job="orrery", instance="s1:8080"}', values: '0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryBug", alertstate="firing"}', exp_samples: []}
  # a state has diverged
  - interval: 1m
    input_series:
      - {series: 'orrery_state_diverged{job="orrery", instance="s1:8080"}', values: '0 0 1x20'}
      - {series: 'orrery_diverged_states_kept{job="orrery", instance="s1:8080"}', values: '0x22'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryStateDiverged", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryStateDiverged", alertstate="firing", severity="warning", job="orrery", instance="s1:8080"}', value: 1}]}
  # it was rebuilt between two scrapes
  - interval: 1m
    input_series:
      - {series: 'orrery_state_diverged{job="orrery", instance="s1:8080"}', values: '0x22'}
      - {series: 'orrery_diverged_states_kept{job="orrery", instance="s1:8080"}', values: '0 0 1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryStateDiverged", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryStateDiverged", alertstate="firing", severity="warning", job="orrery", instance="s1:8080"}', value: 1}]}
  # the old state was deleted
  - interval: 1m
    input_series:
      - {series: 'orrery_state_diverged{job="orrery", instance="s1:8080"}', values: '0 1 0x20'}
      - {series: 'orrery_diverged_states_kept{job="orrery", instance="s1:8080"}', values: '0 0 1 1 0x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryStateDiverged", alertstate="firing"}', exp_samples: []}
  # no state has a majority
  - interval: 1m
    input_series:
      - {series: 'orrery_state_split{job="orrery", instance="s1:8080"}', values: '0 0 1x20'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryStatesSplit", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryStatesSplit", alertstate="firing", severity="critical", job="orrery"}', value: 1}]}
  # a server was only slow to answer
  - interval: 1m
    input_series:
      - {series: 'orrery_state_split{job="orrery", instance="s1:8080"}', values: '0x9 1 0x9'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'ALERTS{alertname="OrreryStatesSplit", alertstate="firing"}', exp_samples: []}
  # more jobs than the limit
  - interval: 1m
    input_series:
      - {series: 'orrery_jobs_without_metrics{job="orrery", instance="s1:8080"}', values: '3x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobsWithoutMetrics", alertstate="firing"}', exp_samples: [{labels: 'ALERTS{alertname="OrreryJobsWithoutMetrics", alertstate="firing", severity="info", job="orrery"}', value: 1}]}
  # all jobs have metrics
  - interval: 1m
    input_series:
      - {series: 'orrery_jobs_without_metrics{job="orrery", instance="s1:8080"}', values: '0x200'}
    promql_expr_test:
      - {eval_time: 2h, expr: 'ALERTS{alertname="OrreryJobsWithoutMetrics", alertstate="firing"}', exp_samples: []}
  # acknowledged problems resolve their alerts, and no other member's
  - interval: 1m
    input_series:
      - {series: 'orrery_member_failed{job="orrery", instance="s1:8080", member="till"}', values: '1x90'}
      - {series: 'orrery_member_failed{job="orrery", instance="s1:8080", member="a7"}', values: '1x90'}
      - {series: 'orrery_schedule_paused{job="orrery", instance="s1:8080"}', values: '1x90'}
      - {series: 'orrery_calendars_running_out{job="orrery", instance="s1:8080"}', values: '1x90'}
      - {series: 'orrery_archive_failing{job="orrery", instance="s1:8080"}', values: '1x90'}
      - {series: 'orrery_problem{job="orrery", instance="s1:8080", topic="worker", subject="till"}', values: '1x70 0x20'}
      - {series: 'orrery_problem{job="orrery", instance="s1:8080", topic="pause", subject="freeze"}', values: '1x70 0x20'}
      - {series: 'orrery_problem{job="orrery", instance="s1:8080", topic="calendar", subject="holidays"}', values: '1x70 0x20'}
      - {series: 'orrery_problem{job="orrery", instance="s1:8080", topic="schedule-paused"}', values: '1x70 0x20'}
      - {series: 'orrery_problem{job="orrery", instance="s1:8080", topic="archive"}', values: '1x70 0x20'}
    promql_expr_test:
      - {eval_time: 65m, expr: 'count(ALERTS{alertname=~"OrreryProblem|OrreryMemberFailed|OrreryPaused|OrreryCalendarRunsOut|OrreryArchiveFailing", alertstate="firing"})', exp_samples: [{labels: '{}', value: 6}]}
      - {eval_time: 80m, expr: 'count(ALERTS{alertname=~"OrreryProblem|OrreryMemberFailed|OrreryPaused|OrreryCalendarRunsOut|OrreryArchiveFailing", alertstate="firing"})', exp_samples: [{labels: '{}', value: 1}]}
