# What each release since 1.0.0 stores before it is upgraded. Forms that came later are in the file of their release.
# A job may have 900 due times a year. Those that begin in 2096 have the same ones whenever the test runs, so only they
# can have a line in differences.txt.

- {calendar: holidays, dates: [01-01 New Year, 05-01 Labour Day, 12-24..12-26 Christmas, 2096-04-13..2096-04-16 Easter, 11-THU#4, 05-MONL]}
- {calendar: weekend, dates: ["SAT,SUN"]}
- {calendar: audits, dates: [MON#2, 2096-02-29, 2096-08-01..2096-08-05]}

# Cron's forms.
- &job {name: daily, schedule: 30 2 * * *, starts_at: 2096-01-01T00:00:00Z, command: "true"}
- {<<: *job, name: seconds, schedule: 15 30 2 * * MON-FRI}
- {<<: *job, name: years, schedule: 0 0 12 1 */2 * 2096}
- {<<: *job, name: steps, schedule: "0 8-20/12 1-31/5 JAN,JUL *"}
- {<<: *job, name: either-day, schedule: 0 6 13 * FRI}
- {<<: *job, name: both-days, schedule: 0 6 */2 * FRI}
- {<<: *job, name: dkron-days, schedule: 0 0 6 */2 * FRI}
- {<<: *job, name: sunday-7, schedule: "0 0 6 ? * 7"}
- {<<: *job, name: leap-day, schedule: 0 0 29 2 *}
- {<<: *job, name: last-days, schedule: "0 23 L,L-3 * *"}
- {<<: *job, name: nth-weekday, schedule: ["0 9 * * MON#2", "0 17 * * 5L"]}
- {<<: *job, name: weekly, schedule: "@weekly"}
- {<<: *job, name: monthly, schedule: "@monthly", timezone: Asia/Kolkata}
- {<<: *job, name: once, schedule: "@at 2096-06-01T10:00:00+02:00"}
- {<<: *job, name: expires, expires_at: 2096-03-01T02:30:00Z}
- {<<: *job, name: local-start, timezone: America/New_York, starts_at: "2096-01-01T02:30:00"}
- {<<: *job, name: hashed, schedule: "~ ~ * * *"}
- {<<: *job, name: hashed-range, schedule: "10~20 1~5 * * ~"}
- {<<: *job, name: hashed-step, schedule: "~/30 4 ~ * *"}
- {<<: *job, name: every-hours, schedule: "@every 17h30m", timezone: Europe/Berlin}
- {<<: *job, name: every-days, schedule: "@every 2d", timezone: Europe/Berlin}
- {<<: *job, name: every-workday, schedule: "@every 1d", days: {except: [weekend]}}

# Daylight saving time.
- {<<: *job, name: berlin, timezone: Europe/Berlin}
- {<<: *job, name: berlin-skip-last, timezone: Europe/Berlin, dst: {gap: skip, repeat: last}}
- {<<: *job, name: new-york-both, schedule: 30 1 * * SUN, timezone: America/New_York, dst: {repeat: both}}
- {<<: *job, name: elapsed, schedule: "0 1-3 * 3,10 SUN", timezone: Europe/Berlin}
- {<<: *job, name: lord-howe, schedule: CRON_TZ=Australia/Lord_Howe 15 2 * * SUN}
- {<<: *job, name: santiago, schedule: "@daily", timezone: America/Santiago, for_date: previous}

# Calendars, working days and dates.
- {<<: *job, name: except, days: {except: [weekend, holidays]}}
- {<<: *job, name: only, days: {only: [audits]}}
- {<<: *job, name: instead-next, schedule: 0 8 1 * *, timezone: Europe/Berlin, days: {except: [weekend, holidays], instead: next}}
- {<<: *job, name: instead-previous, schedule: 0 8 25 * *, days: {except: [weekend, holidays], instead: previous}}
- {<<: *job, name: instead-for-date, schedule: 0 2 1 * *, for_date: previous, days: {except: [weekend], instead: next}}
- {<<: *job, name: ledger, for_date: previous, days: {except: ["SAT,SUN", holidays]}}
- {<<: *job, name: eve, for_date: next, timezone: Pacific/Auckland, days: {only: [holidays]}}
- {<<: *job, name: nearest-weekday, schedule: 0 8 15W * *}
- {<<: *job, name: w3, schedule: "0 8 W#3 * *", days: {except: [holidays]}}
- {<<: *job, name: w2-only, schedule: "0 8 W#2 * *", days: {only: [weekend]}}
- {<<: *job, name: lw, schedule: "0 8 LW,LW-1 * *", timezone: Europe/Berlin, days: {except: [holidays]}}
- {<<: *job, name: w1-previous-no-days, schedule: "0 2 W#1 * *", for_date: previous}
- {<<: *job, name: w1-previous, schedule: "0 2 W#1 * *", for_date: previous, days: {except: [weekend]}}
- {<<: *job, name: w5-previous, schedule: "0 2 W#5 * *", for_date: previous, days: {except: [weekend, holidays]}}
- {<<: *job, name: w22-previous, schedule: "0 2 W#22 * *", for_date: previous, days: {except: [holidays]}}
- {<<: *job, name: lw-next, schedule: "0 22 LW * *", for_date: next, days: {except: [weekend, holidays]}}

# Pauses.
- {pause: sundays, schedule: 0 1 * * SUN, for: 4h, timezone: Europe/Berlin, jobs: [paused-weekly], missed: once}
- {pause: closing, schedule: 0 0 LW * *, for: 2d, days: {except: [holidays]}, jobs: [paused-monthly], missed: skip}
- {pause: freeze, from: 2096-12-20, until: "2096-12-27T12:00", timezone: America/New_York, jobs: ["paused-*"], missed: all}
- {<<: *job, name: paused-weekly, timezone: Europe/Berlin}
- {<<: *job, name: paused-monthly}

# These are due from now on, so the release has stored their next due time.
- {name: now-daily, schedule: 30 2 * * *, timezone: Europe/Berlin, command: "true"}
- {name: now-hashed, schedule: "~ ~ * * MON-FRI", command: "true"}
- {name: now-every, schedule: "@every 36h", command: "true"}
- {name: now-payroll, schedule: 0 8 LW * *, days: {except: [holidays]}, command: "true"}
- {name: now-w1-previous, schedule: "0 2 W#1 * *", for_date: previous, days: {except: [weekend]}, command: "true"}
- {name: now-w22-previous, schedule: "0 2 W#22 * *", for_date: previous, days: {except: [holidays]}, command: "true"}

# Other keys, which the plan must find unchanged.
- {resource: db, capacity: 1}
- {<<: *job, name: keys, uses: {db: 1}, retries: 2, overlap: queue, history: 20, notify: {when: [failure]}, params: {zone: {default: eu}, all: {type: boolean, default: false}}}
- {name: call, schedule: "@weekly", starts_at: 2096-01-01T00:00:00Z, params: {repo: {default: acme/shop}}, executor: http, executor_config: {url: 'http://127.0.0.1:1/repos/{{param "repo"}}/dispatches'}}
