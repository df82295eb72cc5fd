# https://github.com/kestra-io/kestra/issues/2629
# A monthly flow belongs on the 1st. If that is a weekend or a public holiday, it should move to the next business day.
calendar: de-holidays
dates:
  - 01-01 New Year
  - 2027-03-26 Good Friday
  - 2027-03-29 Easter Monday
  - 05-01 Labour Day
  - 2027-05-06 Ascension
  - 2027-05-17 Whit Monday
  - 10-03 German Unity
  - 12-25..12-26 Christmas
---
name: invoices
schedule: "0 8 1 * *"
timezone: Europe/Berlin
days: {except: ["SAT,SUN", de-holidays], instead: next}
command: send-invoices
