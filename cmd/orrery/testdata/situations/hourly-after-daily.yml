# https://github.com/kestra-io/kestra/issues/810
# A daily flow takes some hours, and nobody knows how many. An hourly flow, from 09:00 to 22:00, must hold off until it
# has ended, whether it succeeded or not.
name: daily
schedule: "0 7 * * *"
timezone: Europe/Paris
command: rebuild
---
name: hourly
schedule: "0 9-22 * * *"
timezone: Europe/Paris
wait_for: [{job: daily, on: always}]
command: update
