# https://github.com/apache/dolphinscheduler/issues/17836
# A pipeline feeds business reports and has to be done by 08:00. If an upstream task holds it up, the alert should come
# before that hour. The misses should be countable afterwards.
name: extract
schedule: "0 2 * * *"
timezone: Asia/Shanghai
command: extract
---
name: transform
needs: [{job: extract}]
command: transform
---
name: publish
needs: [{job: transform}]
timezone: Asia/Shanghai
finish_by: "08:00"
command: publish
