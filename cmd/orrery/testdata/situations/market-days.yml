# https://github.com/windmill-labs/windmill/issues/4789
# A finance team works only on days when US markets are open, and keeps a calendar for each market. Closed days must
# not leave empty runs in the history.
calendar: equities-closed
dates:
  - SAT,SUN
  - 2027-01-01 New Year
  - 2027-01-18 Martin Luther King Day
  - 2027-02-15 Washington's Birthday
  - 2027-03-26 Good Friday
  - 2027-05-31 Memorial Day
  - 2027-06-18 Juneteenth
  - 2027-07-05 Independence Day
  - 2027-09-06 Labor Day
  - 2027-11-25 Thanksgiving
  - 2027-12-24 Christmas
---
calendar: bonds-also-closed
dates: [2027-10-11 Columbus Day, 2027-11-11 Veterans Day]
---
name: equity-prices
schedule: "30 16 * * *"
timezone: America/New_York
days: {except: equities-closed}
command: load-prices equities
---
name: bond-prices
schedule: "30 17 * * *"
timezone: America/New_York
days: {except: [equities-closed, bonds-also-closed]}
command: load-prices bonds
