# https://github.com/argoproj/argo-workflows/issues/8348
# Three schedules at 11:00 that cron cannot express: the month's second weekday, its final five days, and its last
# business day.
name: second-weekday
schedule: "0 11 W#2 * *"
command: report
---
name: final-days
schedule: "0 11 L-4,L-3,L-2,L-1,L * *"
command: report
---
name: last-business-day
schedule: "0 11 LW * *"
command: report
