# https://github.com/apache/airflow/issues/873
# Most failures are fixed by a retry and should wake nobody. The engineer on call is paged only if the result will not
# be there in time.
name: pipeline
schedule: "0 1 * * *"
retries: 2
finish_by: "06:00"
notify: {when: [late]}
command: pipeline
