# https://github.com/dagster-io/dagster/issues/17464
# There are data for Monday to Friday. Friday's should be processed as soon as Friday is over, not on Monday.
name: positions
schedule: "0 0 * * *"
timezone: Etc/GMT-2
for_date: previous
days: {only: MON-FRI}
command: positions $ORRERY_DATE
