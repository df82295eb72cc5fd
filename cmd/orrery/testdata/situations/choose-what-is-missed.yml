# https://github.com/kestra-io/kestra/pull/17618, and https://github.com/kestra-io/kestra/pull/16722
# When schedules come back after an upgrade, each one's own setting decides whether none, the last or all of its missed
# runs follow. A run that was still to come must not be lost.
pause: upgrade
from: 2027-06-12T07:00:00Z
until: 2027-06-12T15:00:00Z
scope: shop
---
name: none
schedule: "0 8,11,14 * * *"
misfire: skip
metadata: {orrery/scope: shop}
command: refresh-cache
---
name: last
schedule: "0 8,11,14 * * *"
misfire: once
metadata: {orrery/scope: shop}
command: sync-stock
---
name: all
schedule: "0 8,11,14 * * *"
misfire: all
metadata: {orrery/scope: shop}
command: export-orders
---
name: evening
schedule: "0 18 * * *"
metadata: {orrery/scope: shop}
command: close-day
---
name: other-team
schedule: "0 11 * * *"
metadata: {orrery/scope: office}
command: send-digest
