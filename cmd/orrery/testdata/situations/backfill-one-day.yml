# https://github.com/kestra-io/kestra/issues/2042
# Saturday's data turn out to be missing. That one day should be loaded again, with no later one and without editing the flow.
#
#   orrery job backfill extract --from 2026-12-26 --to 2026-12-26
name: extract
schedule: "0 6 * * *"
command: extract $ORRERY_DATE
---
name: load
needs: [{job: extract}]
command: load $ORRERY_DATE
