# https://github.com/apache/airflow/issues/18031
# A task has a deadline in a local time zone. The alert must come even if the task is still running, or is blocked and
# has never started.
name: prices
schedule: "0 10 * * *"
command: load-prices
---
name: risk
schedule: "0 7 * * *"
timezone: America/New_York
wait_for: [{job: prices}]
start_deadline: 8h
finish_by: "09:00"
command: compute-risk $ORRERY_DATE
