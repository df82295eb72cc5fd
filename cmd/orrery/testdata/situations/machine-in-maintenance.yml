# https://github.com/ironmansoftware/powershell-universal/issues/2024, and https://github.com/ironmansoftware/powershell-universal/issues/4337
# A computer in maintenance should get no jobs, and a job that needs it should not stay queued forever.
pause: rack-a
schedule: "0 1 * * SUN"
for: 4h
members: {rack: a}
---
name: anywhere
schedule: "0 2 * * *"
command: clean-up
---
name: on-rack-a
schedule: "0 3 * * *"
tags: {rack: a}
command: check-disks
