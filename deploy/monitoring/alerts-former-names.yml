# The rules of alerts.yml, under the names that they were first released with.
# Load this file instead of alerts.yml if your routes or silences use those names.
#
# Prometheus alerting rules for Orrery. The scrape's job label names the cluster. All servers report the same
# job metrics, so max picks the most recent value.
groups:
  - name: orrery
    rules:
      - alert: OrreryNoLeader
        expr: max by (job) (orrery_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: nothing is being scheduled"
          description: A majority of the servers must be up, connected and able to write. Run `orrery status` on a server to see which are missing.

      - alert: OrreryGone
        expr: absent(orrery_leader)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape any Orrery member
          description: Either all members are down or the scrape is rejected. An API with tokens needs a token with the role read, or metrics-anonymous.

      - alert: OrreryMemberFailed
        expr: |
          max by (job, member) (orrery_member_failed) == 1
            unless on (job, member) label_replace(orrery_problem{topic=~"member|worker"} == 0, "member", "$1", "subject", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} has failed"
          description: Restart it, or remove it with `orrery member delete {{ $labels.member }}`.

      - alert: OrreryServerBehind
        expr: max by (job) (orrery_state_index offset 1m) - on (job) group_right () orrery_state_index > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is missing {{ $value }} log entries that are more than a minute old"
          description: If another server fails, scheduling waits until this one has caught up. Check its disk and its network.

      - alert: OrreryServerNotVoting
        expr: orrery_voting == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Server {{ $labels.instance }} is not a voter"
          description: "`orrery status` shows why: it cannot write, has not caught up, was removed, belongs to another cluster, or its release is too old."

      - alert: OrreryClockWrong
        expr: abs(orrery_clock_ahead_seconds) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: Synchronize it (`timedatectl`, `chronyc tracking`). Jobs follow the median clock, so they start at the wrong time once most clocks are wrong.

      - alert: OrreryDiskFull
        expr: orrery_disk_free_bytes / orrery_disk_size_bytes < 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The data-dir disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
          description: A server with a full disk soon drops out of the quorum. Job output takes up to spool-max-bytes.

      - alert: OrreryCannotWrite
        expr: orrery_disk_unwritable == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its data-dir"
          description: "`orrery status` shows why. Job output is being lost, and a server drops out of the quorum once its log cannot grow. Free some space, or restart the agent if its data-dir was deleted."

      - alert: OrreryOutputNotArchived
        expr: orrery_output_waiting_seconds > 900 or increase(orrery_output_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The job output of {{ $labels.instance }} does not reach the archive"
          description: Its log has the cause. Output waits on the member until spool-max-bytes or spool-max-age removes it.

      - alert: OrreryCertificateEnds
        expr: orrery_certificate_end_timestamp_seconds - time() < 30 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate in {{ $labels.key }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the file and reload the agent with SIGHUP. Members and clients reject an expired certificate.

      - alert: OrreryPaused
        expr: |
          max by (job) (orrery_schedule_paused) == 1
            unless on (job) orrery_problem{topic="schedule-paused"} == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The schedule of {{ $labels.job }} has been paused for an hour
          description: No scheduled job starts until you run `orrery resume`.

      - alert: OrreryCalendarRunsOut
        expr: |
          max by (job) (orrery_calendars_running_out) > 0
            unless on (job) max by (job) (orrery_problem{topic="calendar"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Calendars of {{ $labels.job }} run out of dates: {{ $value }}"
          description: "`orrery status` names them. Add the missing year, or their jobs will run on holidays, or not at all."

      - alert: OrreryProblem
        expr: max by (job, topic, subject) (orrery_problem{topic=~"pause|unreadable-pause|writes-paused|drained|resource|secret|scope|snapshot|full|share|both-sides|early|dropped|orphan"}) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had a problem for an hour: {{ $labels.topic }} {{ $labels.subject }}"
          description: "`orrery problem list` shows the cause and the cure, and `orrery problem acknowledge` resolves the alert meanwhile."

      - alert: OrreryJobFailing
        expr: |
          max by (job, job_name) (orrery_job_failing) == 1
            unless on (job, job_name) orrery_job_attention{kind=~"failed|paused"} == 0
        labels: {severity: warning}
        annotations:
          summary: "The last execution of {{ $labels.job_name }} failed"
          description: "`orrery execution why {{ $labels.job_name }}` shows the cause, and `orrery job retry {{ $labels.job_name }}` repairs it. The alert resolves when the job succeeds, is acknowledged or is disabled."

      - alert: OrreryJobNeedsAttention
        expr: |
          max by (job, job_name, kind, cure, cure_job) (orrery_job_attention{kind!="approval"}) == 1
            unless on (job, job_name, kind) (orrery_job_attention{kind="failed"} and on (job, job_name) orrery_job_failing == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.job_name }}
            {{- if eq $labels.kind "late" }} is late for its finish_by
            {{- else if eq $labels.kind "paused" }} was paused by its failures
            {{- else if eq $labels.kind "held" }} has bookings that a restore holds
            {{- else if eq $labels.kind "failed" }} has runs or bookings that failed
            {{- else if eq $labels.kind "missed" }} missed a run
            {{- else if eq $labels.kind "unplaced" }} has no member that can run it
            {{- else if eq $labels.kind "stranded" }} is stranded behind {{ $labels.cure_job }}
            {{- else if eq $labels.kind "waiting" }} has waited too long
            {{- else if eq $labels.kind "stuck" }} has a run that is stuck
            {{- else if eq $labels.kind "secret" }} needs a secret that is not set
            {{- else if eq $labels.kind "disabled" }} is disabled, and keeps other jobs from running
            {{- else }} has a {{ $labels.kind }} that does not work{{ end }}
          description: >-
            {{ if eq $labels.cure "retry" }}Run `orrery job retry {{ $labels.cure_job }}`.
            {{ else if eq $labels.cure "release_bookings" }}Check `orrery booking list {{ $labels.cure_job }} --held`, and release or discard each.
            {{ else if eq $labels.cure "retry_bookings" }}Run `orrery booking retry {{ $labels.cure_job }} --failed`.
            {{ else if eq $labels.cure "run" }}Run `orrery job run {{ $labels.cure_job }}`.
            {{ end }}`orrery job list --status attention` shows the cause and the cure, and `orrery job acknowledge {{ $labels.job_name }}` resolves the alert meanwhile.

      # In alerts.yml: OrreryJobNotScheduled.
      - alert: OrreryJobLate
        expr: |
          time() - max by (job, job_name) (orrery_job_next_due_timestamp_seconds) > 60
            unless on (job) max by (job) (orrery_schedule_paused) == 1
            unless on (job) max by (job) (orrery_pauses_of_all_jobs) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job_name }} was due {{ $value | humanizeDuration }} ago and has been neither started nor skipped"
          description: There is no leader, or the leader is overloaded.

      - alert: OrreryJobNotRun
        expr: |
          max by (job, job_name) (orrery_job_last_due_timestamp_seconds)
            unless max by (job, job_name) (orrery_job_last_success_timestamp_seconds) >= max by (job, job_name) (orrery_job_last_due_timestamp_seconds)
            unless max by (job, job_name) (orrery_job_last_failure_timestamp_seconds) >= max by (job, job_name) (orrery_job_last_due_timestamp_seconds)
            and max by (job, job_name) (orrery_job_running) == 0
            and max by (job, job_name) (orrery_job_next_due_timestamp_seconds)
            unless max by (job, job_name) (orrery_job_attention{kind=~"missed|unplaced"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} was due at least an hour ago and has not run"
          description: "It was skipped or cancelled: `orrery execution list {{ $labels.job_name }} --skipped` shows why."

      - alert: OrreryJobHangs
        expr: |
          max by (job, job_name) (orrery_job_running) > 0
            unless max by (job, job_name) (orrery_job_last_success_timestamp_seconds) > time() - 86400
            unless max by (job, job_name) (orrery_job_last_failure_timestamp_seconds) > time() - 86400
            unless on (job, job_name) orrery_job_attention{kind="stuck"}
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} has been running for a day"
          description: If that is unexpected, cancel it with `orrery execution cancel` and give the job a timeout.

      - alert: OrreryLate
        expr: histogram_quantile(0.99, sum by (job, le) (rate(orrery_lateness_seconds_bucket[10m]))) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Jobs of {{ $labels.job }} start {{ $value | humanizeDuration }} late
          description: Likely causes are too few slots on the eligible members, slow disks or an overloaded leader.

      - alert: OrreryNotificationsDropped
        expr: sum by (job) (increase(orrery_notifications_dropped_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} could not deliver a notification"
          description: Search the leader's log for "notification" to find the job and the reason.

      - alert: OrreryArchiveFailing
        expr: |
          max by (job) (orrery_archive_failing) == 1
            unless on (job) orrery_problem{topic="archive"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot write to its archive"
          description: Jobs still run, and their history waits. `orrery archive get` shows the cause.

      - alert: OrreryArchiveLosingHistory
        expr: max by (job) (orrery_archive_outbox_used_ratio) > 0.8 or max by (job) (increase(orrery_archive_rows_dropped_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is running out of room for the history that waits for its archive"
          description: Once it is full, the oldest executions are dropped. Repair the archive, or set another with `orrery archive set`.

      - alert: OrreryScheduleUnreadable
        expr: sum by (job) (increase(orrery_schedules_unreadable_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: A job of {{ $labels.job }} has a schedule that can no longer be parsed
          description: The job does not start until you fix its schedule. The leader's log names it.

      - alert: OrreryBug
        expr: max by (job) (orrery_commands_panicked_total) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} commands of {{ $labels.job }} hit a bug in this release and had no effect"
          description: "`orrery status` and the log show where; please report it. The alert resolves when the servers restart."

      - alert: OrreryStateDiverged
        expr: orrery_state_diverged == 1 or orrery_diverged_states_kept > 0
        labels: {severity: warning}
        annotations:
          summary: The state of server {{ $labels.instance }} diverged from that of the others
          description: "It is rebuilt automatically; `orrery status` shows how far that is. Please report it. The alert resolves when you delete the old state from `diverged` in its data-dir."

      - alert: OrreryStatesSplit
        expr: max by (job) (orrery_state_split) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The servers of {{ $labels.job }} have different states, and none has a majority
          description: "Which jobs run depends on which server leads. `orrery status` lists the states; choose one with `orrery raft choose-state SERVER`."

      - alert: OrreryJobsWithoutMetrics
        expr: max by (job) (orrery_jobs_without_metrics) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.job }} have no metrics, and so no alerts"
          description: The cluster has more jobs than metrics-jobs allows. Raise that limit.
