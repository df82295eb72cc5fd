# https://github.com/ansible/ansible/issues/67837
# Systems patch and reboot themselves every morning. No scheduled job should start meanwhile, since an administrator
# has to look into each failure.
pause: morning-patches
schedule: "0 4 * * *"
for: 2h
timezone: America/Denver
missed: skip
---
name: inventory
schedule: "0 3-7 * * *"
timezone: America/Denver
command: collect-facts
---
name: compliance
schedule: "30 12 * * *"
command: check-compliance
