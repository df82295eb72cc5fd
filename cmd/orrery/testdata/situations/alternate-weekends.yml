# https://github.com/apache/airflow/issues/9096
# One workflow runs on every second weekend, but on no holiday. Another runs weekly, holidays included, apart from
# Christmas and New Year.
calendar: holidays
dates: [01-01 New Year, 2027-03-28 Easter, 05-01 Labour Day, 07-04 Independence Day, 12-25 Christmas]
---
name: saturday
schedule: "@every 2w from 2027-01-02T06:00"
timezone: America/Chicago
days: {except: holidays}
command: reindex
---
name: sunday
schedule: "@every 2w from 2027-01-03T06:00"
timezone: America/Chicago
days: {except: holidays}
command: reindex
---
name: weekly
schedule: "0 9 * * SAT"
timezone: America/Chicago
days: {except: [12-25, 01-01]}
command: summarize
