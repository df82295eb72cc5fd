calendar: holidays
dates: [2027-02-30]
---
calendar: holidays
dates: [12-25]
---
pause: nightly
schedule: "@daily"
missed: never
---
name: holidays
schedule: "0 8 * * SAT"
days: {except: ["SAT,SUN"]}
command: "true"
