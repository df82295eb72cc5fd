# https://github.com/kestra-io/kestra/issues/16008
# Accounting and payroll run on the month's last working day. The working week is Monday to Friday, unless a team
# defines another one.
name: payroll
schedule: "0 18 LW * *"
command: payroll
---
name: payroll-riyadh
schedule: "0 18 LW * *"
timezone: Asia/Riyadh
days: {only: SUN-THU}
command: payroll --office riyadh
