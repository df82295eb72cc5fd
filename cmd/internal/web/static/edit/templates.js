// The texts that new definitions start from.

import {addDays} from "../days.js";
import {fields} from "../time.js";

const here = Intl.DateTimeFormat().resolvedOptions().timeZone;

const timezone = `timezone: ${here && here !== "Etc/Unknown" ? here : "UTC"}`;
const today = fields(Date.now(), "UTC").date;

const head = `name: my-job
schedule: "30 2 * * *"  # minute hour day month weekday, @daily, @every 10m
${timezone}
owner: ""
`;

/** templates maps a name in the URL to a label and a text. JOB stands for the parent job. */
export const templates = /** @type {Record<string, [name: string, text: string]>} */ ({
  "": [
    "A shell command", `${head}command: |
  echo "$GREETING from $(hostname)"
env: {GREETING: hello}  # a value may be "secret://NAME"
retries: 1              # extra attempts after a failure
timeout: 30m            # for each attempt
overlap: skip           # if the job still runs: allow, skip, queue, replace
`
  ],
  http: [
    "An HTTP call", `${head}http:
  method: POST
  url: https://example.com/hook
  headers: {Content-Type: application/json}
  body: '{"hello": "world"}'
  timeout: 30s
  expectCode: 200-299   # status codes that count as success
retries: 2              # extra attempts after a failure
`
  ],
  container: [
    "A container", `${head}docker:                 # or Podman, on a member that has it enabled
  image: registry.example.com/report:3
  command: report --all # passed to the image's entrypoint
  env: {LOG_LEVEL: info}  # a value may be "secret://NAME"
  volumes: [/srv/reports:/out]
  mem_limit: 512MB
timeout: 30m            # for each attempt, including the image pull
`
  ],
  pod: [
    "A Kubernetes pod", `${head}kubernetes:             # on a member that has it enabled
  image: registry.example.com/report:3
  args: [--date, $ORRERY_DATE]
  env: {LOG_LEVEL: info}  # a value may be "secret://NAME"
  mem_limit: 512MB
  pod:                  # any pod template
    spec: {serviceAccountName: default}
timeout: 30m            # for each attempt, including the image pull
`
  ],
  after: [
    "After another job", `name: my-job
needs:                  # run after all of these jobs
- job: JOB
  on: success           # or failure, lost, always
join: all               # any: run after the first of them
owner: ""
command: echo "$ORRERY_PARENT_JOB is done"
`
  ],
  each: [
    "On each member", `${head}targets: all            # every member that is alive and has the tags
tags: {}                # such as {role: web}
command: df -h /
`
  ],
  days: [
    "On working days", `${head}days:
  except: ["SAT,SUN", 12-25]  # weekdays, dates, or names of calendars
  instead: next         # or previous, skip
for_date: same          # previous: ORRERY_DATE is the day before
command: echo "running for $ORRERY_DATE"
`
  ],
  waits: [
    "Once others are done", `${head}wait_for:               # start once these jobs have succeeded for the same date
- job: JOB
start_deadline: 3h      # skip the execution after waiting this long
finish_by: "07:00"      # notify as soon as the job cannot finish by then
command: echo "running for $ORRERY_DATE"
`
  ],
  params: [
    "With parameters", `name: my-job
params:                 # passed to the command as environment variables
  customer: {type: number, about: "required, as it has no default"}
  format: {choices: [pdf, xml], default: pdf}
command: echo "a report for $customer as $format"
`
  ],
  items: [
    "For each item", `${head}each: {customer: [acme, globex]}  # or {customer: {from: JOB.RESULT}}
parallel: 8             # items that run at the same time
stop_after: 3           # start no more items after 3 failures
command: echo "billing $customer"
`
  ],
  roll: [
    "A roll with approval", `name: my-job
params: {release: {}}
approval: true          # or {role: write, second_person: true, within: 8h}
targets: all
parallel: [1, 25%]      # one member first, then a quarter at a time
stop_after: 10%         # stop when 10% of the members have failed
command: echo "installing $release"
`
  ],
  file: [
    "For each file", `name: my-job
triggers:               # or call, kafka, nats, rabbitmq
- file: /srv/in/*.csv
params: {path: {}}
pause_after: 3          # pause the job after 3 failures in a row
command: |
  echo "rows=$(wc -l < "$path")" >> "$ORRERY_RESULTS"
`
  ],
  webhook: [
    "By webhook", `name: my-job
triggers:               # callers POST to /v1/jobs/NAME/run
- call: "secret://my-key"  # the callers' key: create it under Access, Secrets
params:                 # taken from the JSON body of the call
  commit: {from: head_commit.id}
command: echo "deploying $commit"
`
  ],
  elsewhere: [
    "A job elsewhere", `${head}executor: elsewhere     # another machine runs it, and reports by pings
start_deadline: 15m     # missed if no ping arrives within this time
deadline: 6h            # failed if it has not ended within this time
`
  ],
  scope: [
    "A scope", `scope: my-team
description: ""
run_as: [my-team]       # system users of its jobs; members list them in run-as
members: {}             # tags of the members that run its jobs
quotas: {}              # limits on jobs, executions, bookings, tokens
admin: []               # groups or email addresses of people who log in
write: []
run: []
read: []                # "*" is everyone
`
  ],
  resource: [
    "A resource", `resource: db1           # jobs request it with uses: {db1: 1}
capacity: 1             # 1 is a lock; 0 stops all jobs that use it
`
  ],
  calendar: [
    "A calendar", `calendar: holidays
dates:                  # a date or a range, then its name
- 01-01 New Year        # without a year: every year
- 12-25..12-26 Christmas
- ${addDays(today, 30)} Company outing
`
  ],
  pause: [
    "A pause", `pause: maintenance
from: ${addDays(today, 1)}T22:00:00Z
until: ${addDays(today, 2)}T02:00:00Z
jobs: ["*"]             # names or patterns; or scope: shop
missed: once            # due times missed in the pause: skip, once or all
holds: all              # due: chains and waiting executions continue
`
  ],
  weekly: [
    "A weekly pause of members", `pause: patch-night
schedule: "0 1 * * SUN"
for: 4h
${timezone}
members: {role: db}     # nothing starts on members with these tags
`
  ],
});
