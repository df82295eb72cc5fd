# https://github.com/rundeck/rundeck/issues/3549
# Backups must stay off during one weekend of patching, and come back at a set time without anybody switching them on.
pause: patching
from: 2027-03-27T00:00:00+01:00
until: 2027-03-29T06:00:00+02:00
jobs: ["backup-*"]
missed: skip
---
name: backup-full
schedule: "0 20 * * SAT"
timezone: Europe/Berlin
command: backup --full
---
name: backup-incremental
schedule: "0 4 * * *"
timezone: Europe/Berlin
command: backup
---
name: rotate-logs
schedule: "0 5 * * *"
timezone: Europe/Berlin
command: logrotate /etc/logrotate.conf
