# https://github.com/dagster-io/dagster/issues/2209
# A large backfill should use what capacity is left, and not starve the scheduled jobs.
#
#   orrery job backfill aggregate --from 2026-01-01 --to 2026-12-31
name: aggregate
schedule: "30 2 * * *"
overlap: skip
command: aggregate $ORRERY_DATE
---
name: orders
schedule: "0 6,12,18 * * *"
command: load-orders
