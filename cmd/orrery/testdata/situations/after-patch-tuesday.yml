# https://github.com/aws-solutions/instance-scheduler-on-aws/issues/522
# Servers are patched on the weekend that follows the month's second Tuesday. That is not always its second weekend.
name: patch-saturday
schedule: "0 22 * * TUE#2"
days: {only: SAT, instead: next}
command: patch staging
---
name: patch-sunday
schedule: "0 22 * * TUE#2"
days: {only: SUN, instead: next}
command: patch production
