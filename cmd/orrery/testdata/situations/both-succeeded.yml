# https://github.com/kestra-io/kestra/issues/1917
# A flow should run once two independent flows have both succeeded in the same period, and not if either has failed.
name: import-a
schedule: "0 1 * * *"
timezone: Europe/Paris
command: import a
---
name: import-b
schedule: "0 3 * * *"
timezone: Europe/Paris
command: import b
---
name: merge
schedule: "@daily"
timezone: Europe/Paris
wait_for: [{job: import-a}, {job: import-b}]
command: merge $ORRERY_DATE
