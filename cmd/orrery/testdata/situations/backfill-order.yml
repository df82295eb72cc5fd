# https://github.com/dagster-io/dagster/issues/2218
# The person who starts a backfill should choose whether it runs serially or in parallel, and from which end.
#
#   orrery job backfill serial --from 2026-12-01 --to 2026-12-20 --latest-first
#   orrery job backfill parallel --from 2026-12-01 --to 2026-12-20 --parallel 4
name: serial
schedule: "0 12 * * *"
command: partition $ORRERY_DATE
---
name: parallel
schedule: "0 12 * * *"
command: partition $ORRERY_DATE
