# https://github.com/apache/airflow/issues/1060
# A job should wait for another one's run of the same day without knowing at what time that is scheduled. A maintainer
# adds that a success for a later day must not count.
name: events
schedule: "0 4,23 * * *"
for_date: previous
command: load-events $ORRERY_DATE
---
name: sessions
schedule: "0 2 * * *"
for_date: previous
wait_for: [{job: events}]
start_deadline: 30h
command: build-sessions $ORRERY_DATE
