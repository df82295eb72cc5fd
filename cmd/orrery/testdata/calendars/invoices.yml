calendar: holidays
dates: [05-06 Founders Day, 12-25..12-26 Christmas]
---
name: invoices
schedule: "0 8 6 * *"
timezone: Europe/Berlin
days: {except: ["SAT,SUN", holidays], instead: next}
command: send-invoices
---
name: ledger
schedule: "0 2 * * *"
timezone: UTC
for_date: previous
days: {except: ["SAT,SUN", holidays]}
command: ledger
