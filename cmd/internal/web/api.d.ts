// What the API answers. Written by go test ./cmd/internal/httpapi -update

export interface Acknowledgement {
  by: string;
  note?: string;
  at: string;
  /** if the problem continues or happens again, or the work is owed, it needs attention again from then */
  until: string;
  /** a successful execution does not end the acknowledgement early */
  lasting?: boolean;
}

export interface Agent {
  /** name, version */
  agent: Record<string, string>;
  serf: Record<string, string>;
  tags: Record<string, string>;
}

export interface Approval {
  /** withdrawn: the execution ended before anybody approved or rejected it */
  state: "waiting" | "approved" | "rejected" | "expired" | "withdrawn";
  /** the role that is needed to approve or reject */
  role: "run" | "write" | "admin";
  second_person?: boolean;
  /** with second_person: who cannot approve */
  barred?: Array<string>;
  asked_at: string;
  /** when the request for approval expires */
  until: string;
  /** digest of what would run; send it when you approve or reject */
  digest: string;
  /** how often approval was requested again because of a change */
  asked_again?: number;
  /** the first of the items that the execution would run; its list of items has all of them, with their values */
  items?: Array<string>;
  item_count?: number;
  /** who approved or rejected the execution */
  by?: string;
  /** time of the answer */
  at?: string;
  note?: string;
  /** why the caller may not approve; only when a single waiting execution is requested */
  cannot_approve?: string;
  /** likewise */
  cannot_reject?: string;
  /** other executions of the job that are newer or have the same values, in a sentence each; only when a single waiting execution is requested */
  cautions?: Array<string>;
  /** what would run, with the arguments of the command; only when a single waiting execution is requested, and only for a caller who may approve but not write the job */
  executor_config?: Record<string, string>;
}

export interface ApprovalRule {
  /** each execution waits until somebody with this role in the job's scope approves it. For all defaults, set approval to 'true' */
  role?: "run" | "write" | "admin";
  /** the person who started the execution or last changed what the job runs cannot approve it */
  second_person?: boolean;
  /** skip an execution that nobody has approved or rejected in this time. Default: 24h */
  within?: string;
}

export interface Archive {
  /** empty if the cluster has no archive */
  url: string;
  endpoint?: string;
  region?: string;
  addressing?: string;
  sse?: string;
  sse_kms_key_id?: string;
  /** id of the cluster's history, which the storage must contain; it does not change when the archive moves or the cluster is rebuilt */
  id?: string;
  /** id under which this cluster writes to the storage */
  writer?: string;
  /** number of executions and audit entries that are not written yet */
  waiting: number;
  /** their size in the servers' memory */
  waiting_bytes: number;
  /** history that was pending at the latest flush, or that predates the archive, is still being written */
  flushing?: boolean;
  /** when the latest file was written */
  written_at?: string;
  /** number of attempts whose output waits on members; flushing does not cover it */
  output_waiting?: number;
  /** how long the oldest output has waited, in whole seconds */
  output_waited?: string;
  /** the member with the oldest output is sending, and none of its writes has failed lately */
  output_sending?: boolean;
  /** the members on which output waits */
  output_members?: Array<string>;
  /** the members that cannot be asked whether output waits */
  unreachable?: Array<string>;
  /** why the last write or check of the storage failed; it is retried indefinitely */
  error?: string;
  failing_since?: string;
  /** number of failed writes in a row */
  failures?: number;
  /** history that was dropped because too much was waiting to be archived */
  dropped?: ArchiveLoss | null;
  /** warnings about the request */
  warnings?: Array<string>;
}

export interface ArchiveLoss {
  executions: number;
  audit_entries: number;
  /** time of the earliest dropped entry */
  from: string;
  /** time of the latest dropped entry */
  to: string;
}

export interface Attempt {
  n: number;
  node_name: string;
  fence: number;
  assigned_at: string;
  ended_at?: string;
  state: "running" | "succeeded" | "failed" | "lost" | "cancelled";
  reason?: string;
  exit_code: number;
  /** the result arrived after the attempt was declared lost, and was ignored */
  late?: boolean;
  /** absent unless it ran a command, and its member saw that end */
  cost?: Cost | null;
}

export interface Attention {
  job: string;
  scope?: string;
  owner?: string;
  /** most urgent first */
  kind: "late" | "paused" | "held" | "stuck" | "failed" | "missed" | "unplaced" | "stranded" | "disabled" | "waiting" | "approval" | "secret" | "trigger" | "notification";
  /** a clause, such as: no ping arrived in time */
  cause: string;
  cure: Cure;
  /** when it began, or when the leader first saw it */
  since?: string;
  /** when it last happened; now if it continues */
  at: string;
  /** the execution that has the problem; it may no longer be in the history */
  execution?: string;
  /** stuck: the execution has started */
  running?: boolean;
  /** last line of that execution's output */
  last_line?: string;
  /** absent unless the job's last execution failed or was lost */
  failing?: Streak | null;
  /** latest executions, newest first; only in an overview */
  recent?: Array<Run>;
  /** the work is owed: an execution for another date, or with other values, does not resolve the problem */
  owed?: boolean;
  /** the date that the owed or late work is for */
  date?: string;
  /** due time of the owed work, if its date has several */
  due?: string;
  /** parameter values that were given for the owed work; secret ones are masked */
  params?: Record<string, string>;
  /** the key of the booking, file, call or message that the owed work is for */
  booking?: string;
  /** number of failed or held bookings that this entry covers */
  bookings?: number;
  /** number of older entries of the job, which appear only in the list for that job */
  more?: number;
  /** dismissing the work resolves the problem */
  dismissible?: boolean;
  /** for stranded work that has no execution: the id of an upstream execution, to use when dismissing the work */
  behind?: string;
  /** the ID of the finding that has caused it, such as member:db1; acknowledging that finding also covers this entry */
  under?: string;
  /** other jobs that can run once the same cure is applied */
  stranded?: Array<string>;
  /** the stranded jobs that would keep waiting if you started a new execution instead of applying the cure */
  joins?: Array<string>;
  /** absent unless somebody has acknowledged it */
  acknowledged?: Acknowledgement | null;
}

export interface AuditRow {
  id: number;
  at: string | null;
  /** the person, or the name of the token; anonymous if none was required */
  who: string;
  /** the provider's iss and sub, joined by #; unlike a name, it never changes */
  person?: string;
  /** how the caller was authenticated */
  way?: "login" | "token" | "pipeline" | "proxy" | "configuration" | "key" | "worker" | "anonymous";
  /** scope of what was changed */
  scope?: string;
  /** client address */
  from?: string;
  /** member that received the request */
  member: string;
  /** such as create_job, run_job or set_secret. Actions outside the replicated state, such as leave or restore_snapshot, are recorded before they run */
  action: string;
  /** affected job */
  job?: string;
  /** version of the job after the action */
  version?: number;
  /** execution that was started or cancelled */
  execution?: string;
  /** affected calendar, pause, resource, booking, secret, member or server */
  about?: string;
  /** log index of the change, as in the response to the write */
  index: number;
  /** with the way pipeline: the run of the CI system */
  run?: PipelineRun;
}

export interface AwayWorker {
  name: string;
  /** when the absence began; not set during its first seconds */
  since?: string;
}

export interface BackfillJob {
  job: string;
  /** the same for all jobs of a backfill; absent in a dry run */
  id?: string;
  /** first date */
  from?: string;
  /** last date */
  to?: string;
  /** 0 if the job has no backfill, or no execution in it */
  total: number;
  /** earliest due time; only in the response to a start */
  first?: string;
  /** latest due time; only in the response to a start */
  last?: string;
  waiting: number;
  running: number;
  succeeded: number;
  /** failed or lost */
  failed: number;
  /** cancelled or skipped */
  cancelled: number;
  /** dates on which an execution failed, or was lost, cancelled or skipped */
  failed_dates?: Array<string>;
  /** all jobs of the backfill, with those that run after the named ones */
  jobs?: Array<string>;
  /** those of the jobs that have failed_dates */
  failed_jobs?: Array<string>;
  /** at least one of those jobs has unfinished executions */
  open?: boolean;
  /** how many of the total are repairs of earlier executions; only in the response to a start */
  repairs?: number;
  /** those of failed_dates whose work has since been done or dismissed, or is under way; absent while open */
  settled_dates?: Array<string>;
  /** dates on which any of the jobs runs again unnecessarily; only in the response to a start with failed */
  repeated_dates?: Array<string>;
}

export interface Backoff {
  /** delay before the first retry; 0 disables all delays */
  initial?: string;
  /** factor by which the delay grows; at least 1 */
  factor?: number;
  /** maximum delay; 0 disables all delays */
  max?: string;
  /** random variation, as a fraction of the delay; 0 disables it */
  jitter?: number | null;
}

export interface BeginEvent {
  member: string;
  index: number;
  missed?: boolean;
}

export interface Booking {
  job: string;
  key: string;
  /** when it is due; once it has ended, when it ended */
  at: string;
  /** held: it may have run before a restore, and waits to be released or discarded */
  state: "waiting" | "held" | "started" | "succeeded" | "failed" | "lost" | "cancelled" | "skipped";
  /** the booking's execution, or the latest repair of that execution; absent while it waits, or if it was cancelled */
  execution?: string;
  /** why its execution did not succeed, as in an execution */
  reason?: string;
  /** why the values of its call, file or message do not fit the job */
  error?: string;
  /** parameter values; present while the booking waits, and after an execution that did not succeed; otherwise its execution has them */
  values?: Array<Value>;
  /** the call, file or topic; absent if a user booked it */
  source?: string;
  /** the kind of that source */
  trigger?: "webhook" | "file" | "message";
  /** who called the webhook, as in an execution */
  caller?: string;
  /** member that has the file */
  member?: string;
  /** name of the API token */
  by?: string;
  /** the booking's execution whose outcome was unknown at a restore, until the booking gets a new one; retrying that execution, or marking it as done, also resolves the booking */
  interrupted?: string;
}

export interface BulkDone {
  /** in the order of the request */
  results: Array<BulkResult>;
  /** number of jobs for which the action succeeded */
  done: number;
  /** number of jobs for which the action failed */
  failed: number;
}

export interface BulkResult {
  job: string;
  done: boolean;
  /** the job was already enabled or disabled, or the retry of another job also cures it */
  unchanged?: boolean;
  /** execution that run or retry created */
  execution?: string;
  /** why the action failed */
  error?: string;
  /** code of the error; unknown means that the action may have happened */
  code?: string;
}

export interface Chain {
  /** the job itself, then the others, nearest first */
  nodes: Array<ChainNode>;
  edges: Array<ChainEdge>;
  /** any: the job runs after the first of its needs; jobs not listed here run after all of them */
  join: Record<string, string>;
  /** more distant jobs are omitted */
  cut: boolean;
  /** absent unless the job, or one that follows it, has finish_by */
  finish?: Finish | null;
}

export interface ChainCell {
  id: string;
  state: "queued" | "running" | "backoff" | "cancelling" | "succeeded" | "failed" | "lost" | "cancelled" | "skipped";
  reason?: string;
  exit_code: number;
  /** duration in seconds */
  took?: number;
  /** number of other executions of the job in this run, such as one that was repaired; skipped ones do not count */
  earlier?: number;
  /** the date that it ran for */
  date?: string;
  /** when it ended or, while it runs, when it started */
  at?: string;
}

export interface ChainEdge {
  /** the job that runs first */
  from: string;
  to: string;
  /** required outcome of the first job */
  on: "success" | "failure" | "lost" | "always";
  /** the edge is from wait_for: the first job releases the second, but does not start it */
  waits?: boolean;
}

export interface ChainNode {
  name: string;
  disabled: boolean;
  /** outcome of the last execution */
  status: "" | "success" | "failed";
  /** state of the latest execution */
  state?: "running" | "backoff" | "cancelling" | "succeeded" | "failed" | "lost" | "cancelled";
  /** latest run */
  execution?: string;
  /** when the latest execution ended or, while it runs, when it started */
  at?: string;
  schedule_text: string;
  /** when the job must start to meet the deadline in finish */
  latest_start?: string;
  /** the job is on the critical path */
  critical?: boolean;
}

export interface ChainRow {
  name: string;
  /** 0 for a job that follows no other job of the grid, otherwise one more than the deepest job that it needs or waits for */
  depth: number;
  /** start of the job's known history; earlier runs have no data for it */
  since?: string;
}

export interface ChainRun {
  /** the first execution */
  root: string;
  /** when the earliest known execution of the run was created */
  at: string;
  /** with by_date: the date that it ran for; absent for a run from before runs had dates */
  date?: string;
  /** by job name; jobs that did not run are absent */
  executions: Record<string, ChainCell>;
}

export interface ChainRuns {
  /** in dependency order */
  jobs: Array<ChainRow>;
  /** latest first */
  runs: Array<ChainRun>;
  /** more distant jobs are omitted */
  cut: boolean;
  /** wait_for links some of the jobs, so each run of the chain consists of all executions for one date */
  by_date?: boolean;
}

export interface Change {
  /** absent for a job */
  kind?: "calendar" | "pause" | "resource" | "scope";
  name: string;
  action: "create" | "update" | "delete" | "none";
  /** fields that an update changes */
  fields?: Array<string>;
  /** why the change failed */
  error?: string;
  /** valid but probably unintended settings */
  warnings?: Array<string>;
  /** those of the warnings that say how an update changes the job, although its definition may look the same */
  cautions?: Array<string>;
  /** the parts of some warnings that name a field or a position */
  warning_parts?: Array<WarningParts>;
  /** changes of an update, by field */
  changes?: Array<FieldChange>;
  /** the same in the keys of the manual, without defaults */
  key_changes?: Array<FieldChange>;
  /** current version of the job; absent if there is none */
  version?: number;
  /** human-readable description of the schedule */
  schedule_text?: string;
  /** next due times, if requested */
  next?: Array<Occurrence>;
  /** if next is requested: the events that people are notified of, by the settings of the job, its scope or the cluster */
  notify_when?: Array<string>;
  /** number of executions that have not started: an update applies to them, and a deletion cancels them */
  waiting?: number;
  /** number of waiting bookings: an update applies to them, and a deletion cancels them */
  bookings?: number;
  /** items or members that wait for their turn in executions that have started: they keep their definition, and a deletion cancels them */
  items?: number;
  /** of a calendar: the first 200 jobs whose due times it moves */
  moves?: Array<DueMove>;
  /** total number of such jobs */
  all_moves?: number;
  /** of a pause: what it will hold in its current or next window */
  held?: Held | null;
}

export interface Child {
  job_name: string;
  execution: string;
}

export interface Claim {
  job: string;
  execution: string;
  amount: number;
  /** it is a test run, which has no execution */
  test?: boolean;
}

export interface ClusterConfig {
  zone?: string;
  lost_after?: string;
  heartbeat_every?: string;
  misfire_after?: string;
  max_clock_skew?: string;
  history_max_bytes?: number;
  history_max_age?: string;
  requests_kept?: number;
  requests_max_age?: string;
  dkron_placement: boolean;
  /** dkron: jobs that do not set compat behave as in Dkron */
  compat?: "none" | "dkron";
  /** call the members' webhooks when executions start */
  notify_before?: boolean;
  /** call the members' webhooks after no, failed or all executions */
  notify_after?: "none" | "failure" | "all";
  /** notifications for jobs that do not set notify.when; default all but slow */
  notify_when?: ("failure" | "recovery" | "missed" | "slow" | "late")[];
}

export interface Comparison {
  /** log index at which its state was found to differ; present while the state is not used */
  diverged?: number;
  /** why the latest rebuild failed */
  rebuild_error?: string;
  /** number of jobs in its state */
  jobs: number;
  /** the servers, grouped by state; present while none has a majority */
  states?: Array<Array<string>>;
  /** with states: the servers that did not answer */
  silent?: Array<string>;
  /** with states: the servers whose state is a copy, and does not count toward a majority */
  copies?: Array<string>;
  /** files in its data-dir with states that were replaced, oldest first */
  kept?: Array<string>;
}

export interface Cost {
  /** user and system time of all processes */
  cpu_seconds: number;
  /** peak resident size of the largest process */
  memory_bytes: number;
  /** the processes were too small to measure, and memory_bytes is an upper bound */
  memory_at_most?: boolean;
}

export interface Crowd {
  /** absent if the schedule is never due */
  at?: string;
  /** number of other jobs that are due in this minute, excluding frequent ones */
  jobs: number;
  /** number of frequent jobs, which are due at least hourly */
  frequent: number;
  /** a much quieter minute in the following hour, if the schedule can be shifted there */
  quiet?: QuietMinute | null;
}

export interface Cure {
  /** retry, approve or cancel the execution, or mark it as done; set the secret; retry the job's failed bookings, release or discard its held ones, run, edit or enable it, or dismiss its work; inspect: the cure is outside the cluster, or needs a decision */
  action: "retry" | "retry_bookings" | "release_bookings" | "run" | "done" | "edit" | "inspect" | "cancel" | "set_secret" | "enable" | "dismiss" | "approve";
  /** the job that the action applies to; often an upstream job */
  job: string;
  execution?: string;
  /** what to do, as a clause, where the action does not say it */
  advice?: string;
  /** the action on the command line */
  command: string;
  /** with retry: an execution of that job that has succeeded since, for another date or other values */
  newer_success?: string;
  /** with cancel: all executions of the job that wait or run, and not only that one */
  all?: boolean;
  /** with run: the date to run for; absent: today */
  date?: string;
  /** with run or retry: the values to give */
  params?: Record<string, string>;
  /** with set_secret; absent unless the caller has the role write */
  secret?: string;
}

export interface DST {
  /** for a time in the skipped hour: run at the end of the gap, or not at all */
  gap?: "shift" | "skip";
  /** for a time in the repeated hour: run at its first occurrence, its last, or both */
  repeat?: "first" | "last" | "both";
}

export interface DayCount {
  /** start of the day */
  date: string;
  success_count: number;
  failed_count: number;
}

export interface Days {
  /** run only on these dates: names of calendars, or dates as in a calendar */
  only?: Array<string>;
  /** do not run on these dates */
  except?: Array<string>;
  /** if a day of the schedule is not allowed: skip it, or run on the next or previous allowed day */
  instead?: "skip" | "next" | "previous";
}

export interface Defaults {
  /** events that people are notified of, unless a job or its scope chooses others */
  notify_when: Array<string>;
  /** what notify_when is if the cluster sets no list */
  notify_when_unset: Array<string>;
  /** how long an acknowledgement covers a problem that continues */
  acknowledge_for: string;
  /** how long a new token is valid */
  token_expires: string;
  /** concurrent executions of each job in a backfill */
  backfill_parallel: number;
  /** duration that a rehearsal assumes for jobs that have never run */
  rehearsal_takes: string;
}

export interface Digest {
  /** index of the latest log entry included */
  index: number;
  at: string;
  /** jobs that were written, deleted, enabled or disabled, or whose history was cleared */
  jobs: Array<string>;
  /** executions that changed, in their current state */
  executions: Array<ExecutionDigest>;
  /** counts of all events, including those not listed */
  counts: DigestCounts;
  /** some changes are not listed: reload lists */
  more: boolean;
  /** members, the leader, pauses or settings may have changed */
  cluster: boolean;
}

export interface DigestCounts {
  created: number;
  /** number of attempts */
  started: number;
  succeeded: number;
  /** failed or lost */
  failed: number;
  skipped: number;
}

export interface Due {
  at: string;
  count: number;
  /** some of the jobs, those with the most due times first */
  jobs: Array<string>;
}

export interface DueMove {
  job: string;
  /** absent if the job was never due */
  before?: string;
  /** absent if the job is never due again */
  after?: string;
  /** a new due time that has already passed, and does not run */
  past?: string;
  /** a past due time that took the place of the one in after; the warnings say whether that one is skipped */
  ran?: string;
}

export interface EarlyJob {
  job: string;
  first_due: string;
  last_due: string;
}

export interface EndEvent {
  /** part of the output was not kept */
  truncated: boolean;
  /** why only the end of the output, or nothing, is available */
  missing?: string;
  /** the execution at that time; another attempt may follow */
  execution?: Execution | null;
}

export interface Ends {
  succeeded: number;
  failed: number;
  lost: number;
  cancelled: number;
  skipped: number;
  /** the counts may be too low: the member restarted within the hour, and counts earlier executions only from job histories */
  cut?: boolean;
}

export interface Event {
  /** index of the log entry; several events may share it */
  index: number;
  /** time by the leader's clock */
  at: string;
  kind: string;
  job_name?: string;
  scope?: string;
  /** calendar, pause, resource, scope, or key of a booking */
  name?: string;
  version?: number;
  execution?: string;
  slot?: number;
  attempt?: number;
  node_name?: string;
  outcome?: string;
  reason?: string;
  cause?: string;
  due?: string;
  date?: string;
  backfill?: string;
  next?: string;
  skipped_to?: string;
  parent?: string;
  root?: string;
  late?: boolean;
  for?: string;
  count?: number;
  notification?: number;
}

export interface Exchanged {
  token: string;
  /** what the audit log calls the run: its pipeline, repository and branch */
  name: string;
  expires_at: string;
  /** seconds until the token expires, for clients whose clock differs */
  expires_in: number;
}

export interface Execution {
  /** execution number, followed by a dot and the slot for one of several members, or for an item */
  id: string;
  job_name: string;
  /** 0001-01-01T00:00:00Z if not started */
  started_at: string;
  /** 0001-01-01T00:00:00Z if not ended */
  finished_at: string;
  success: boolean;
  /** end of the output */
  output: string;
  node_name: string;
  /** number of the execution */
  group: number;
  /** latest attempt, from 1; 0 if there is none */
  attempt: number;
  output_truncated: boolean;
  cause: "scheduled" | "catch_up" | "manual" | "chain" | "backfill" | "boot" | "booking" | "repair" | "ping";
  state: "queued" | "running" | "backoff" | "cancelling" | "succeeded" | "failed" | "lost" | "cancelled" | "skipped";
  /** why it ended or did not run */
  reason?: string;
  created_at: string;
  due?: string;
  /** the date that the execution is for, such as 2027-05-06 */
  date?: string;
  /** backfill that the execution belongs to */
  backfill?: string;
  /** end of a skipped span that starts at due */
  skipped_to?: string;
  /** number of skipped due times that this record covers */
  skips?: number;
  exit_code: number;
  fence?: number;
  /** members on which the execution runs, by slot */
  members?: Array<string>;
  /** first execution of the chain */
  root?: string;
  /** scope of the job when it fired */
  scope?: string;
  parents?: Array<Parent>;
  /** execution that blocked this one, or whose failure has stopped its backfill */
  blocker?: string;
  attempts?: Array<Attempt>;
  warnings?: Array<string>;
  /** with targets: all, the first 100 matching members that were not available when it started. A roll lists them as items instead */
  left_out?: Array<string>;
  /** number of all such members */
  left_out_count?: number;
  /** the first 100 members that were left out and have not caught up. Once the execution has succeeded, its retry runs on them */
  lacking?: Array<string>;
  /** with the reasons start_failed and restarted, and for an HTTP call: the cause in the words of its member, such as 'HTTP 500', if that has reported one */
  failure?: string;
  /** plain text that explains a failure better than the end of output: the last lines of stdout and then of stderr, or the status and the start of an HTTP response */
  excerpt?: string;
  /** the first line of output says why it failed, and the job's own output follows */
  output_has_reason?: boolean;
  /** version of the job that it runs; edits of the job apply until the execution is assigned to members */
  job_version?: number;
  /** the condition that it waits for */
  wait?: "wait_for" | "disabled" | "pause" | "schedule_paused" | "overlap" | "backfill" | "resources" | "scope" | "member" | "retry" | "ping" | "turn" | "approval";
  /** with the wait wait_for: the jobs that have not ended as required on its date */
  awaits?: Array<string>;
  /** the wait in words */
  waits_for?: string;
  /** time of the next attempt, in state backoff */
  retry_at?: string;
  /** executions that this one triggered; only when a single execution is requested */
  children?: Array<Child>;
  /** its parameters; only for a single execution, and in lists with limit */
  values?: Array<Value>;
  /** results that its last attempt passes to the jobs that need it */
  results?: Record<string, string>;
  /** key of its booking */
  booking?: string;
  /** the call, file or topic that booked it */
  source?: string;
  /** the kind of that source */
  trigger?: "webhook" | "file" | "message";
  /** who called the webhook: the name of the secret with the key, and the address */
  caller?: string;
  /** execution that this one replaces */
  repairs?: string;
  repaired_by?: string;
  /** its work is owed: no execution for another date, or with other values, makes up for it */
  owed?: boolean;
  /** a user has dismissed its work */
  dismissed?: boolean;
  /** it was marked as done, and did not run */
  marked?: boolean;
  /** name of the API token that started, booked, retried or marked it */
  by?: string;
  /** pause that holds or skipped it, or that began because it failed */
  pause?: string;
  /** set once an execution with each, parallel or stop_after has begun. This element then stands for all its items, and has no member or attempts */
  progress?: Progress | null;
  /** set if this element is one of those items: its text, or the name of its member */
  item?: string;
  /** what is wrong with its list or its values, if that has kept all items from starting */
  problem?: string;
  /** of an item: its position in the whole list, from 0 */
  index?: number | null;
  /** of an item: its state, including the effect of earlier executions */
  item_state?: "open" | "succeeded" | "done" | "skipped" | "failed" | "lost" | "cancelled" | "not_started" | "awaited" | "away";
  /** of an item that this execution does not run: the id under which it last ran */
  earlier?: string;
  /** a person has chosen its items */
  chosen?: boolean;
  /** the chosen items or members, until the execution starts; may be absent in lists */
  chosen_items?: Array<string>;
  /** this execution, or the first of its chain, was started for chosen items only */
  part_of_list?: boolean;
  /** it is an extra execution for items that succeeded later in the upstream job */
  follow_up?: boolean;
  /** it runs on members that were unavailable for an earlier, successful execution; no downstream job runs after it */
  completes?: boolean;
  /** absent unless the execution has requested an approval */
  approval?: Approval | null;
  /** CPU time and memory of all ended attempts, and of all items if this element represents them; absent if none was measured */
  cost?: Cost | null;
}

export interface ExecutionDigest {
  execution: string;
  job_name: string;
  state: "queued" | "running" | "backoff" | "cancelling" | "succeeded" | "failed" | "lost" | "cancelled" | "skipped";
  /** member on which an attempt started or ended, if that changed */
  node_name?: string;
  /** number of that attempt */
  attempt?: number;
}

export interface FailedJob {
  job: string;
  execution?: string;
  at: string;
  why?: string;
  owner?: string;
  scope?: string;
  /** last line of the execution's output */
  last_line?: string;
  /** latest executions, newest first; only in an overview */
  recent?: Array<Run>;
  /** current streak of failures; only in an overview */
  failing?: Streak | null;
}

export interface Failure {
  /** such as 17.3 */
  id: string;
  /** name of the item, shortened */
  name: string;
  /** such as 'exit code 3' */
  ending: string;
}

export interface Failures {
  from: string;
  to: string;
  count: number;
}

export interface FieldChange {
  field: string;
  /** possible secrets are redacted, so it equals after if only they change */
  before: unknown;
  after: unknown;
}

export interface Finding {
  /** its topic and, after a colon, its subject, such as worker:branch-7 */
  id: string;
  kind: "cluster" | "job" | "pause" | "calendar" | "resource" | "scope" | "worker";
  /** the scope in which users with the role run may acknowledge the finding; absent: the whole cluster */
  scope?: string;
  /** one sentence */
  text: string;
  /** when it began, or when a leader first saw it */
  since: string;
  /** number of jobs whose entries in attention were caused by this finding, including acknowledged ones */
  jobs?: number;
  /** absent unless somebody has acknowledged it */
  acknowledged?: Acknowledgement | null;
}

export interface Finish {
  job: string;
  by: string;
  /** expected end, from median run times; absent if a job must be run again first */
  expected?: string;
  /** a job has missed its latest start */
  late: boolean;
  /** with late: that job */
  culprit?: string;
  /** the critical path, which ends with job */
  path: Array<string>;
  /** jobs with fewer than five successes, whose run time counts as 0 */
  unknown?: Array<string>;
  /** the date of the executions that the forecast is about */
  date?: string;
}

export interface FormerRules {
  /** number of the rules that the job had */
  rules: number;
  /** the day up to which they counted */
  until: string;
}

export interface Grant {
  /** * is the whole cluster */
  scope: string;
  role: "ping" | "read" | "run" | "write" | "admin";
  /** the group or address that gives it to a person; * is everyone who logs in */
  group?: string;
}

export interface Health {
  status: "healthy" | "unhealthy";
  /** whether this member is the leader */
  leader: boolean;
  reason?: string;
  /** set if only an operator can fix the cause: the member cannot write to its disk, or even to its raft log, or it needs a new certificate, or it cannot start jobs */
  trouble?: "disk" | "log" | "certificate" | "starts";
  /** with the trouble disk: only the temporary directory is affected, and not the data-dir */
  temp_only?: boolean;
  /** what needs attention although the member may be healthy, such as a certificate that expires soon */
  warning?: string;
  /** this remote worker may fail to connect after its links break or it restarts; the warning has the cause */
  link_at_risk?: boolean;
  /** why this member keeps failing to list the pods of its kubernetes-namespace */
  pods_error?: string;
  /** why this member keeps failing to reach its container engine */
  engine_error?: string;
  /** how far this member's clock is ahead of cluster time, negative if behind; absent if within tolerance */
  clock_ahead?: string;
  /** what this server has found by comparing its state with the others; absent if nothing needs attention */
  comparison?: Comparison | null;
  /** the agent's use of memory; absent unless it is near the limit of its container, service or machine */
  memory?: MemoryUse | null;
  /** this member's output that is not in the archive; absent if none waits and none was dropped in the last day */
  unsent_output?: UnsentOutput | null;
  /** this server does not find the cluster's archive at its address; its log has the cause */
  archive_away?: boolean;
  /** this server does not access the archive with the credentials that its AWS variables or files specify */
  other_credentials?: boolean;
}

export interface Held {
  /** the first 200 jobs, starting with those that lose executions */
  jobs: Array<HeldJob>;
  /** total number of jobs with such due times */
  all_jobs: number;
  due: number;
  runs: number;
  lost: number;
  /** number of due times that do not run when the pause ends, because another one holds their job */
  still_held?: number;
  /** the pause of the whole schedule holds all these jobs too */
  schedule_paused?: boolean;
}

export interface HeldJob {
  job: string;
  /** number of due times; the count stops at 10,000 */
  due: number;
  first: string;
  last: string;
  /** the policy that applies */
  missed: "skip" | "once" | "all";
  /** number of due times that run when the pause ends */
  runs: number;
  /** number of due times that will be older than the job's misfire_window */
  lost: number;
  /** another pause that still holds the job when this one ends */
  paused_by?: string;
}

export interface Holiday {
  date: string;
  calendar: string;
  name?: string;
}

export interface ImportedCalendar {
  /** its name is a suggestion, and absent if the file gives none */
  definition: Named;
  /** the first 100 entries that were left out or need a look, each with its line */
  notes: Array<string>;
  /** total number of notes */
  all_notes: number;
  /** this year and the next two */
  years: Array<Year>;
}

export interface Job {
  /** the name */
  id: string;
  /** letters and digits of any script, '_', '-' and '.'; at most 128 bytes */
  name: string;
  /** display name */
  displayname: string;
  /** time zone of the schedule, such as Europe/Berlin. Default: the zone named in the schedule, or the cluster's */
  timezone: string;
  /** when the job runs. Required unless needs, params or triggers is set. With needs, the job runs both on its schedule and after the jobs it needs */
  schedule: string;
  /** person or team responsible */
  owner: string;
  /** email addresses of the owner, comma-separated */
  owner_email: string;
  /** number of executions that succeeded */
  success_count: number;
  /** number of executions that failed or were lost */
  error_count: number;
  /** time of the last success */
  last_success: string | null;
  /** time of the last failure */
  last_error: string | null;
  /** do not schedule the job; it can still be run manually. 'job apply' without this key keeps the stored value */
  disabled: boolean;
  /** run on members with all of these tags; 'value:n' runs on n members. Empty: on any one member */
  tags: Record<string, string>;
  /** a second set of labels, which Dkron's clients see */
  metadata: Record<string, string>;
  /** number of retries after a failure */
  retries: number;
  /** jobs that run after this one */
  dependent_jobs: Array<string>;
  /** run after each success of this job instead of on a schedule */
  parent_job: string;
  /** output processors and their options */
  processors: Record<string, Record<string, string>>;
  /** Dkron's name for overlap: allow, or forbid for skip. Empty if overlap is queue or replace */
  concurrency: "" | "allow" | "forbid";
  /** name of a plugin or a built-in executor, such as elsewhere */
  executor: string;
  /** options of the executor. A definition needs it only for a plugin */
  executor_config: Record<string, string>;
  /** outcome of the last execution */
  status: "" | "success" | "failed" | "partially_failed" | "cancelled";
  /** next due time; 0001-01-01T00:00:00Z if there is none */
  next: string;
  /** run until the first success, then delete the job */
  ephemeral: boolean;
  /** from this time on, neither the schedule nor other jobs trigger the job */
  expires_at: string | null;
  /** before this time, neither the schedule nor other jobs trigger the job; @every counts from it */
  starts_at: string | null;
  /** what the job does */
  description?: string;
  /** the scope that the job belongs to. Without it, the job gets the scope of its list, or keeps its own. A new job gets its author's scope, if the author may write in only one */
  scope?: string;
  /** your own key-value pairs, by which jobs can be filtered */
  labels?: Record<string, string>;
  /** how fixed times are handled at DST transitions */
  dst?: DST | null;
  /** days on which the schedule applies */
  days?: Days | null;
  /** the date that an execution is for, seen from the day on which it is due. It is in 'ORRERY_DATE', and days and wait_for refer to it */
  for_date?: "same" | "previous" | "next";
  /** what W counts, with days and for_date: the dates that the executions are for; the days on which they start, if their date is a working day; or those days from Monday to Friday. A write without it keeps the stored value */
  working_days?: "dates" | "starts" | "weekday_starts";
  /** run on one matching member or on all of them */
  targets?: "one" | "all";
  /** run once for each item. Give a number of shards, or a parameter's name with a list of items. In place of the list, 'from' names a result, a parameter, or a job in needs that has the items */
  each?: number | Record<string, unknown> | null;
  /** how many items or members of an execution are in progress at once: a number, or a percentage such as '10%'. In a list such as [1, 25%], each step but the last is a batch that must succeed first. Default: all members, or as many items as leave a quarter of the slots free */
  parallel?: number | string;
  /** start no more items or members of an execution once this many have failed, or a percentage such as '10%'; 0 is never */
  stop_after?: number;
  /** if an earlier execution is still open: run concurrently, skip, wait in a queue, or replace it */
  overlap?: "allow" | "skip" | "queue" | "replace";
  /** maximum number of waiting executions with overlap queue; 0 means overlap skip */
  queue_limit?: number;
  /** when members are full, executions with a higher priority are placed first; -100 to 100 */
  priority?: number;
  /** when the queue is full, keep the waiting executions or the latest ones */
  queue_keep?: "first" | "latest";
  /** maximum number of concurrent executions with overlap allow; 0 is unlimited */
  max_parallel?: number;
  /** which due times to run after they were missed for lack of a leader or member: the latest, none, or all */
  misfire?: "once" | "skip" | "all";
  /** catch up only on due times missed within this period; 0 disables catch-up */
  misfire_window?: string;
  /** maximum number of missed due times to run with misfire all; 0 means misfire skip */
  misfire_max?: number;
  /** retry policy */
  retry?: Retry | null;
  /** kill an attempt after this time; 0 is unlimited */
  timeout?: string;
  /** time between SIGTERM and SIGKILL; 0 kills immediately */
  kill_grace?: string;
  /** skip an execution that could not start within this time after it was due; 0 is unlimited, or 24 hours with wait_for */
  start_deadline?: string;
  /** end the execution, retries included, this long after its creation; 0 is unlimited */
  deadline?: string;
  /** when the member that runs an attempt is unreachable for too long: try again, fail, or wait for it. With kubernetes the default is wait, unless overlap is replace */
  on_lost?: "retry" | "fail" | "wait";
  /** if it is unknown whether an attempt is still running: exclusive never runs two concurrently, at_least_once never kills one early. Default: at_least_once for http, otherwise exclusive */
  delivery?: "default" | "exclusive" | "at_least_once";
  /** jobs after which this one runs */
  needs?: Array<Need>;
  /** run after all of the needed jobs or after any of them */
  join?: "all" | "any";
  /** jobs that must have ended for the same date before a due execution starts */
  wait_for?: Array<Need>;
  /** time of day, such as '07:00', by which the job should have succeeded; notifies as soon as its chain is too late for that */
  finish_by?: string;
  /** parameters of an execution, by name; forms keep their order */
  params?: Record<string, Param>;
  /** calls, files and messages that start the job */
  triggers?: Array<Trigger>;
  /** amounts that an execution holds, by name: of a resource of the cluster, or else of the member, such as 'slots: 4' or 'memory: 2GB' */
  uses?: Record<string, string>;
  /** with uses: maximum number of due times that wait for resources; further ones are missed. Default: 10, or no limit with start_deadline */
  resource_queue?: number;
  /** pause the job after this many failures in a row; 0 is never */
  pause_after?: number;
  /** only the latest execution counts, as for a deployment: a success ends the undone work of all earlier executions, whatever their values */
  latest_only?: boolean;
  /** number of latest executions to keep, in addition to the latest failure. If it is not set, older failures, misses and repairs are kept too, by age */
  history?: number;
  /** webhooks of the job, and when to send notifications */
  notify?: Notify | null;
  /** dkron: behave like Dkron where the two differ. Default: the cluster's setting */
  compat?: "none" | "dkron";
  /** command or script to run on the member */
  command?: string;
  /** a job in needs: run on the member on which that job has run */
  member_of?: string;
  /** each execution waits until a person approves it: 'true', or these settings. A write without this key keeps the stored rule, and 'false' removes it */
  approval?: ApprovalRule | null;
  /** how the API returns the steps of parallel before the last */
  canary?: Array<string>;
  /** how the API returns a percentage in stop_after */
  stop_after_percent?: number;
  /** 8 is accepted, and means nothing. Other numbers are refused */
  rules?: number;
  /** is refused */
  legacy?: boolean;
  /** is refused */
  former_rules?: FormerRules | null;
  /** number of skipped due times */
  skip_count?: number;
  /** time of the last skip */
  last_skip?: string | null;
  /** pause that holds the job now, or its next due time */
  paused_by?: string;
  /** when that pause begins; absent if it holds the job now */
  paused_from?: string | null;
  /** when it ends; absent if it has no end */
  paused_until?: string | null;
  /** set if Orrery wrote that pause for this job: its pause_after, job skip, or job disable --until */
  pause_cause?: "failures" | "skip" | "disable";
  /** human-readable description of the schedule */
  schedule_text?: string;
  /** version of the definition, also in the ETag; use it with If-Match */
  version?: number;
  /** time of creation */
  created_at?: string;
  /** time of the last change */
  updated_at?: string;
}

export interface JobNow {
  /** latest executions, newest first */
  recent: Array<Run>;
  /** number of executions that have started and not ended */
  running: number;
  /** number of executions that have not started */
  waiting: number;
  /** what the job runs, in one line, without possible secrets */
  command: string;
  /** schedule_text without the cluster's zone at its end */
  schedule_brief: string;
  /** absent or null unless the last execution failed or was lost */
  failing?: Streak | null;
  /** why the job needs attention, most urgent first, including what has been acknowledged */
  attention?: Array<Attention>;
}

export interface Lag {
  member: string;
  /** number of missing log entries; absent if the server does not respond to the leader */
  entries?: number;
}

export interface LoginStarted {
  /** URL of the provider's login page */
  url: string;
}

export interface MatchedLine {
  /** its number in the whole output, from 1 */
  line: number;
  stream: "stdout" | "stderr";
  at: string;
  /** invalid UTF-8 is replaced */
  data: string;
  /** the original bytes in base64, if data contains replacements */
  raw?: Array<number>;
}

export interface Matches {
  /** the first lines that match: as many as limit, and up to 1 MiB */
  lines: Array<MatchedLine>;
  /** number of lines that match */
  total: number;
  /** number of bytes of output that was searched */
  bytes: number;
  /** why not all of the output was searched */
  missing?: string;
}

export interface Member {
  Name: string;
  Addr: string;
  Port: number;
  Tags: Record<string, string>;
  /** 1 alive, 2 leaving, 3 left, 4 failed */
  Status: number;
  ProtocolMin: number;
  ProtocolMax: number;
  ProtocolCur: number;
  DelegateMin: number;
  DelegateMax: number;
  DelegateCur: number;
  /** the name */
  id: string;
  statusText: "alive" | "leaving" | "left" | "failed";
  server: boolean;
  /** the member gets no new work */
  draining?: boolean;
  incarnation: number;
  /** executors that the member offers */
  executors?: Array<string>;
  /** number of jobs that can run here concurrently; an HTTP call counts as 1/32 or less; 0 is unknown */
  slots?: number;
  version?: string;
  /** the member's resources other than slots; only the leader knows */
  resources?: Record<string, number>;
  /** users that it runs jobs as, comma-separated; only the leader knows */
  run_as?: string;
  /** it runs an earlier release, and gets no new jobs until it is upgraded; only the leader knows */
  outdated?: boolean;
  /** it cannot write or start jobs, and gets only work that no healthy member can run; only the leader knows */
  sick?: boolean;
  /** the only user that a job's su may name, because the agent cannot switch to another; - if su is disabled; only the leader knows */
  only_su?: string;
  /** the pause that keeps new work from it now; only with resources=true */
  paused_by?: string;
  /** only for a remote worker, which has no address */
  remote?: RemoteWorker | null;
}

export interface MemberWhy {
  name: string;
  /** what prevents it from running the job, a phrase that follows the member's name; empty if nothing does */
  against: string;
}

export interface MemoryUse {
  /** resident memory, without the jobs' processes */
  used_bytes: number;
  limit_bytes: number;
}

export interface MissedJob {
  job: string;
  /** first missed due time; absent if there is none */
  from?: string;
  /** last missed due time */
  to?: string;
  /** executions that were running or waiting when the snapshot was taken */
  open: number;
  /** number of executions that run_missed would start */
  runs: number;
}

export interface Mistake {
  /** set if job is the name of one of these */
  kind?: "calendar" | "pause" | "resource" | "scope";
  /** name of the job; absent if it has none or the error concerns the whole text */
  job?: string;
  /** path of the field, such as retry.backoff.max */
  field?: string;
  /** line, from 1; absent if unknown */
  line?: number;
  /** column in characters, from 1 */
  column?: number;
  /** what is wrong, and what is expected */
  message: string;
}

export interface Move {
  job: string;
  /** the old schedule; nothing is changed if the job has a different one */
  from: string;
  /** the new schedule */
  to: string;
  /** next due time before the move */
  was?: string;
  /** next due time after the move */
  next?: string;
  /** one-time effect of moving the job now: it repeats the last execution, or skips the next */
  once?: "repeats" | "skips";
  /** the job's scope; the next apply of that scope undoes the move */
  scope?: string;
  /** a new due time that is skipped, because it would repeat the work of its date */
  skipped?: string;
}

export interface Moved {
  /** jobs whose schedule changes */
  moves: Array<Move>;
  /** with dry_run: jobs whose schedule cannot be shifted. Without dry_run they cause an error */
  fixed?: Array<string>;
  applied: boolean;
}

export interface Named {
  /** name of the calendar */
  calendar?: string;
  /** name of the pause */
  pause?: string;
  /** name of the resource */
  resource?: string;
  /** name of the scope; '*' is the whole cluster. A calendar or resource with a scope is only for its jobs, and a pause holds only these. Without the key, they keep their scope */
  scope?: string;
  /** what it is for */
  description?: string;
  /** '2027-05-06', '2027-12-24..2027-12-31' or yearly '12-25', each optionally followed by a name; or weekdays, such as 'SAT,SUN' or 'MON#2' */
  dates?: Array<string>;
  /** when a recurring pause begins */
  schedule?: string;
  /** with schedule or from: how long it lasts, in elapsed time */
  for?: string;
  /** when the pause begins; with schedule, no window begins earlier */
  from?: string | null;
  /** when the pause ends; with schedule, no window ends later */
  until?: string | null;
  /** time zone of schedule, and of times without an offset. Default: the cluster's */
  timezone?: string;
  /** with schedule: as for a job */
  days?: Days | null;
  /** pause the jobs with these names; '*' and '?' are wildcards. Without jobs, scope and members: all jobs */
  jobs?: Array<string>;
  /** tags of members. A scope's jobs run only on these; a pause starts nothing on them, instead of holding jobs */
  members?: Record<string, string>;
  /** which due times to run when the pause ends: none, the latest, or all. Default: the job's misfire */
  missed?: "" | "skip" | "once" | "all";
  /** all: due times, bookings, and executions that have not started. due: only due times and bookings, so chains continue. Default: all */
  holds?: "" | "all" | "due";
  /** how much of it the cluster has; 0 stops all jobs that use it */
  capacity?: string;
  /** limits on its 'jobs', concurrent 'executions', waiting 'bookings' and 'tokens'. Default: no limit */
  quotas?: Record<string, string>;
  /** system users that its jobs may run as, the default first; or 'any': as the member allows. Required */
  run_as?: Array<string>;
  /** secrets without a scope that its jobs may use */
  secrets?: Array<string>;
  /** groups and email addresses that may also change its roles, receivers and tokens, and see its audit log; '*' is everyone who logs in */
  admin?: Array<string>;
  /** those that may also change its jobs, calendars, pauses, resources and secrets */
  write?: Array<string>;
  /** those that may also run and cancel its jobs */
  run?: Array<string>;
  /** those that may see its jobs, executions, output, calendars and pauses */
  read?: Array<string>;
  /** services to notify instead of the members', each 'NAME URL' or 'NAME URL KEY' */
  notify?: Array<string>;
  /** default of its jobs' notify.when */
  notify_when?: Array<string>;
  /** default of its jobs' owner_email */
  owner_email?: string;
  /** runs of CI systems that have a role in it, by their ID tokens. Only an admin of '*' can add an issuer */
  pipelines?: Array<Pipeline>;
  /** tokens and pipelines of other scopes that have the role read in it, each 'SCOPE/NAME' or 'SCOPE/*' */
  read_tokens?: Array<string>;
}

export interface NamedView {
  kind: "calendar" | "pause" | "resource" | "scope";
  name: string;
  definition: Named;
  /** also in the ETag; use it with If-Match */
  version: number;
  written_at: string;
  /** name of the API token that wrote it */
  by?: string;
  /** human-readable description */
  text: string;
  /** valid but probably unintended settings */
  warnings?: Array<string>;
  /** of a calendar or resource: the first jobs and pauses that use it */
  users?: Array<string>;
  /** total number of jobs and pauses that use it */
  all_users?: number;
  /** of a pause: the current or next window; absent if none is left */
  window?: Window | null;
  /** of a pause that does not repeat and has ended: its window */
  ended?: Window | null;
  /** current usage; only for the current version of a resource */
  usage?: Usage | null;
  /** usage of the quotas; only for the current version of a scope */
  quotas?: Array<QuotaUse>;
  /** which entries of users are pauses; they come last in that list */
  using_pauses?: Array<string>;
  /** the parts of some warnings that name a field or a position */
  warning_parts?: Array<WarningParts>;
}

export interface Need {
  /** name of the job */
  job: string;
  /** outcome that the job must have. 'failure' includes the loss of the job's member, and 'failure_or_loss' is another name for it */
  on?: "success" | "failure" | "lost" | "always" | "failure_or_loss";
}

export interface Notify {
  /** notify always, only on failure, or never. By default the job's own webhooks get everything, and other receivers follow the cluster's settings */
  on?: "default" | "always" | "failure" | "never";
  /** notify only when an execution fails, the job recovers, an execution is missed or slow, or finish_by cannot be met. It cannot be combined with on */
  when?: ("failure" | "recovery" | "missed" | "slow" | "late")[];
  /** an execution that runs longer is slow. Default: twice the usual duration, but at least 10 minutes */
  slow_after?: string;
  /** called when an execution starts */
  before?: Webhook | null;
  /** called when an execution ends, is missed, or is slow */
  after?: Webhook | null;
  /** open an incident only after this many failed executions in a row. Events are not delayed. Default: 1, unless alert_after is set */
  alert_after_failures?: number;
  /** open an incident for failed or missed executions only after this long without a success, at most 30 days. With alert_after_failures, either one opens it */
  alert_after?: string;
  /** mail the owner every execution that has output, as cron does, and no other success except a recovery */
  output?: boolean;
}

export interface Occurrence {
  due: string;
  /** how a DST transition affects this time */
  touched?: "shifted" | "repeated";
  /** the date that the execution is for */
  date?: string;
  /** how calendars, pauses, wait_for and finish_by affect the execution, such as: instead of Thu (Ascension) */
  notes?: Array<string>;
  /** each of the notes in pieces; absent unless one names an instant */
  note_pieces?: Array<Array<Piece>>;
}

export interface Outlook {
  /** such as a calendar that runs out of dates */
  warnings: Array<string>;
  /** the current or next window of each pause that covers the job */
  pauses: Array<Window>;
  /** absent unless a backfill is in progress */
  backfill?: BackfillJob | null;
  /** number of bookings that wait */
  bookings?: number;
}

export interface OutputEvent {
  stream: "stdout" | "stderr";
  at: string;
  /** invalid UTF-8 is replaced */
  data: string;
  /** the original bytes in base64, if data contains replacements */
  raw?: Array<number>;
}

export interface Overview {
  /** there are no problems */
  well: boolean;
  /** problems that need attention, one sentence each, worst first */
  problems: Array<string>;
  /** what works, but is unsafe or will soon stop working */
  warnings?: Array<string>;
  /** source of this status: the leader, if reachable */
  member: string;
  /** number of jobs that need attention, plus the findings that nobody has acknowledged; one sentence of problems may cover several */
  all_problems?: number;
  /** total number of unacknowledged findings and entries of attention, including those that are not listed. Entries that a finding has caused are not counted */
  all_entries?: number;
  /** what each problem is about, in the same order */
  problem_kinds: ("cluster" | "job" | "pause" | "calendar" | "resource" | "scope" | "worker")[];
  /** for each problem, in the same order, the ID of the finding that caused it, or an empty string; absent if no problem has such a cause */
  problems_under?: Array<string>;
  /** the problems that are not also listed in attention */
  other_problems?: Array<string>;
  /** those problems one by one, including acknowledged ones, up to 100 of a topic */
  findings?: Array<Finding>;
  /** empty if this member knows no leader */
  leader: string;
  /** when this member learned of the leader */
  since: string;
  /** number of members, excluding those that left */
  members: number;
  /** number of servers */
  servers: number;
  /** one more server failure would lose the quorum */
  no_spare?: boolean;
  /** members that do not respond */
  failed: Array<string>;
  /** remote workers that are away as expected; they do not count as members */
  away?: Array<AwayWorker>;
  /** servers whose log is far behind the leader's; unknown without a leader */
  behind: Array<Lag>;
  /** the state of jobs is unknown: ignore the fields below */
  jobs_unknown?: boolean;
  /** due times do not fire */
  schedule_paused: boolean;
  /** jobs cannot be created or changed */
  writes_paused: boolean;
  /** pauses in force */
  pauses?: Array<Window>;
  /** why jobs need attention, most urgent first; a stranded job is part of the entry that has its cure */
  attention: Array<Attention>;
  /** total number of jobs that need attention */
  all_attention: number;
  /** those jobs by their most urgent kind */
  attention_kinds?: Record<string, number>;
  /** like attention, for what has been acknowledged; these are not problems */
  acknowledged?: Array<Attention>;
  /** total number of jobs with acknowledged problems */
  all_acknowledged?: number;
  jobs: number;
  /** number of running or waiting executions */
  open: number;
  /** executions that have waited too long to start, one for each job, longest first */
  stuck: Array<StuckRun>;
  /** enabled jobs whose latest execution failed or was lost, newest first; an overview sorts by the start of the streak */
  failed_jobs: Array<FailedJob>;
  /** total number of failed jobs */
  all_failed_jobs: number;
  /** enabled jobs whose latest due time found no member */
  unplaced_jobs?: Array<UnplacedJob>;
  /** total number of unplaced jobs */
  all_unplaced_jobs?: number;
  /** jobs that ran before their due times because the cluster's time was ahead */
  early_jobs?: Array<EarlyJob>;
  /** next due times */
  next: Array<UpcomingStart>;
  /** when the overview was computed */
  at: string;
  /** number of disabled jobs */
  disabled: number;
  /** number of executions with a running attempt */
  running: number;
  /** number of executions that have not started */
  waiting: number;
  /** number of executions between two attempts */
  retrying: number;
  /** why executions wait, most frequent reason first */
  waits: Array<Wait>;
  /** outcomes of executions */
  last_hour: Ends;
  /** the last hour in periods of ten minutes, oldest first; the last one ends with the current minute */
  failures?: Array<Failures>;
}

export interface Param {
  /** type of the value */
  type?: "text" | "number" | "boolean" | "date";
  /** the accepted values */
  choices?: Array<string>;
  /** without it, a value is required; '""' makes any type optional */
  default?: string | null;
  /** path to the value in a call, a message, the item of each or the results of a needed job, such as 'head_commit.id' or 'import.rows'; '.' is the whole body. Default: the name */
  from?: string;
  /** encrypt the value, and mask it wherever it is shown */
  secret?: boolean;
  /** whether a value may have a '/' in a URL's path. Default: refuse, which fails the execution */
  slash?: "default" | "allow" | "refuse";
  /** description, shown in forms */
  about?: string;
}

export interface Parent {
  job_name: string;
  execution: string;
  outcome: string;
}

export interface Paused {
  paused: boolean;
}

export interface Peer {
  node: string;
  id: string;
  address: string;
  leader: boolean;
  voter: boolean;
}

export interface Piece {
  text: string;
  /** the instant that the text names */
  at?: string;
  /** the execution that the text names */
  execution?: string;
  /** what a brief version has in place of the text; may be empty */
  short?: string | null;
}

export interface Pipeline {
  /** as for tokens; it appears in the audit log */
  name: string;
  /** of the ID tokens, such as https://token.actions.githubusercontent.com or https://gitlab.com */
  issuer: string;
  /** that the ID tokens must be for: the address of this cluster */
  audience: string;
  /** that the ID tokens must have, including repository, repository_id, project_path or project_id. Other values may end with * */
  claims: Record<string, string>;
  /** that the pipeline has in this scope */
  role: "read" | "run" | "write" | "admin";
}

export interface PipelineRun {
  /** the account that started it: actor at GitHub, user_login at GitLab */
  actor?: string;
  /** run_id at GitHub, pipeline_id at GitLab */
  id?: string;
  /** the claim sha */
  commit?: string;
}

export interface Plan {
  /** in the order of application: dependencies first */
  changes: Array<Change>;
  /** all changes were made */
  applied: boolean;
}

export interface Problem {
  /** urn:orrery: followed by the code */
  type: string;
  title: string;
  status: number;
  detail: string;
  code: string;
  /** jobs that need this job or use this calendar, and so prevent its deletion */
  dependents?: Array<string>;
  /** all errors in the submitted jobs, with their positions */
  errors?: Array<Mistake>;
  /** set if a start was refused because it might repeat work or change its values. Says how to start anyway: with the parameter confirmed, or only with intent=again */
  override?: "confirmed" | "again";
  /** offset of the error in the submitted schedule, in UTF-16 units from 0; absent if unknown */
  at?: number | null;
}

export interface Progress {
  /** the counts in words, such as '9 of 12 items succeeded, 3 failed' */
  text: string;
  /** what is counted */
  of: "item" | "member";
  /** number of items or members that this execution runs */
  total: number;
  succeeded: number;
  /** failed or were lost, with no retry left */
  failed: number;
  /** run, or wait to retry */
  running: number;
  /** wait for their turn, a member or resources */
  waiting: number;
  cancelled: number;
  /** ended without an attempt, as after stop_after */
  not_started: number;
  /** the first 10 that failed; absent in lists */
  failures?: Array<Failure>;
  /** not counted in total: those that succeeded earlier, or were marked as done or skipped */
  settled?: number;
  /** not counted in total: those that did not succeed earlier, and need a retry */
  left?: number;
  /** not counted in total: those that have not succeeded in the upstream job */
  awaited?: number;
  /** not counted in total: members that were absent when the roll started */
  away?: number;
  /** it is in a step of parallel that must succeed before more start */
  canary?: boolean;
}

export interface Provider {
  /** name of the identity provider; absent if none is configured */
  name?: string;
  /** URL of the web interface in which a login must begin */
  url?: string;
  /** why this browser's last login has failed; it is reported once */
  refused?: string;
}

export interface QuietMinute {
  /** absent if the schedule is never due */
  at?: string;
  /** number of other jobs that are due in this minute, excluding frequent ones */
  jobs: number;
  /** number of frequent jobs, which are due at least hourly */
  frequent: number;
  /** the schedule, shifted to that minute */
  schedule: string;
}

export interface QuotaUse {
  quota: "jobs" | "runs" | "bookings" | "tokens";
  limit: number;
  /** amount in use; it can exceed limit if the limit was lowered */
  used: number;
  /** for the quota of executions: number of executions that wait for it */
  waiting?: number;
}

export interface Receiver {
  /** name of the receiver. Receivers that the cluster does not store are named after where they are defined, such as config:mail or scope:shop:1 */
  name: string;
  service: string;
  /** the scheme, host and port of its URL, or the address of mail */
  host?: string;
  /** it gets incidents instead of events */
  incidents?: boolean;
  /** where it is defined; configuration is the leader's */
  source: "cluster" | "configuration" | "scope";
  /** scope that defines the receiver */
  scope?: string;
  /** its last error, while it does not work */
  error?: string;
}

export interface ReceiverTest {
  /** member that sent the test messages: the leader */
  member: string;
  /** the messages that were to be sent */
  messages: string;
  /** the status of the last HTTP response, and the start of its body */
  answer?: string;
  /** why a message was not accepted */
  error?: string;
}

export interface Recording {
  member: string;
  /** time of the oldest decision; absent if nothing is recorded */
  since?: string;
  bytes: number;
  /** maximum size in bytes; 0 disables the recording */
  limit: number;
}

export interface Rehearsal {
  from: string;
  to: string;
  /** time zone of the times in sentence */
  timezone: string;
  /** one-sentence summary */
  sentence: string;
  /** the summary, sentence by sentence; the first is the verdict */
  sentences?: Array<string>;
  runs: number;
  /** runs that start more than a minute after their due time */
  late: number;
  /** runs that miss their start deadline or find no member */
  missed: number;
  /** runs that the job's own policies skip */
  skipped: number;
  /** runs that are lost with their member */
  lost: number;
  /** runs that are still waiting 2 hours after the end */
  waiting: number;
  /** runs that miss finish_by */
  overdue?: number;
  /** due times that a pause skips, as planned; not counted in skipped */
  paused?: number;
  /** the 12 fullest groups of members that can run the same jobs */
  groups: Array<RehearsedGroup>;
  /** the same day without the changes, if there are any */
  before?: RehearsedDay | null;
  /** jobs with runs that do not start on time, worst first */
  jobs: Array<RehearsedJob>;
  /** number of such jobs; the list has the first 200 */
  troubled_jobs: number;
  /** number of jobs with runs */
  all_jobs: number;
  /** number of jobs whose duration is assumed because they have never run */
  assumed_jobs: number;
  /** the 50 busiest members, busiest first */
  members: Array<RehearsedMember>;
  /** with score: accuracy of the forecast for a past day */
  score?: RehearsalScore | null;
  /** with suggest: better start times, which the rehearsal applies as its changes */
  suggestion?: Suggestion | null;
}

export interface RehearsalDifference {
  job_name: string;
  due: string;
  /** predicted start; absent if it was predicted not to start */
  foretold?: string;
  /** actual start; absent if it did not start */
  started?: string;
}

export interface RehearsalProgress {
  /** from 0 to 1; 0 while it waits for another rehearsal */
  part: number;
}

export interface RehearsalScore {
  sentence: string;
  /** number of due times of the day */
  due: number;
  /** number of due times found in the history; only these are compared */
  runs: number;
  /** actual results */
  was: RehearsalTally;
  forecast: RehearsalTally;
  /** a naive forecast without any delays */
  baseline: RehearsalTally;
  /** number of runs that were late, missed or skipped */
  troubled: number;
  /** number of troubled runs that the forecast predicted */
  named: number;
  /** number of runs that started within a minute of the forecast, or correctly were predicted not to start */
  agree: number;
  /** the first 20 runs that differ from the forecast */
  differ: Array<RehearsalDifference>;
}

export interface RehearsalTally {
  late: number;
  missed: number;
  skipped: number;
  /** median error of the start times, in seconds */
  error_p50: number;
  error_p90: number;
  error_p99: number;
  error_max: number;
  /** median error of the longest delay of each job, in seconds */
  delay_error: number;
}

export interface RehearsedChart {
  /** area: slots in use */
  busy: string;
  /** area behind busy: including waiting runs; empty if none waits */
  waiting: string;
  /** line: all slots; empty if there is no limit */
  limit: string;
}

export interface RehearsedDay {
  /** one-sentence summary */
  sentence: string;
  /** the summary, sentence by sentence; the first is the verdict */
  sentences?: Array<string>;
  runs: number;
  /** runs that start more than a minute after their due time */
  late: number;
  /** runs that miss their start deadline or find no member */
  missed: number;
  /** runs that the job's own policies skip */
  skipped: number;
  /** runs that are lost with their member */
  lost: number;
  /** runs that are still waiting 2 hours after the end */
  waiting: number;
  /** runs that miss finish_by */
  overdue?: number;
  /** due times that a pause skips, as planned; not counted in skipped */
  paused?: number;
  /** the 12 fullest groups of members that can run the same jobs */
  groups: Array<RehearsedGroup>;
}

export interface RehearsedGroup {
  /** the tags that these jobs require */
  name: string;
  members: number;
  /** total number of slots; 0 is unlimited */
  slots: number;
  /** peak number of slots in use */
  busy: number;
  /** peak number of waiting runs */
  waiting: number;
  /** the longest periods in which runs wait for a slot */
  full: Array<RehearsedSpan>;
  chart: RehearsedChart;
}

export interface RehearsedJob {
  name: string;
  runs: number;
  /** runs that start more than a minute after their due time */
  late: number;
  /** runs that miss their start deadline or find no member */
  missed: number;
  /** runs that the job's own policies skip */
  skipped: number;
  /** runs that are lost with their member */
  lost: number;
  /** runs that are still waiting 2 hours after the end */
  waiting: number;
  /** runs that miss finish_by */
  overdue?: number;
  /** due times that a pause skips, as planned; not counted in skipped */
  paused?: number;
  /** without the changes, if there are any */
  before?: RehearsedRuns | null;
  /** number of missed, skipped and lost runs by reason */
  reasons?: Record<string, number>;
  /** longest delay between a due time and its start, in seconds */
  delay: number;
  /** the due time with that delay */
  delay_of?: string;
  /** longest interval without a start, in seconds */
  gap: number;
  /** start of that interval */
  gap_from?: string;
  /** longest interval between two due times, in seconds */
  usual_gap: number;
  /** the job has never run, so its duration is assumed */
  assumed?: boolean;
}

export interface RehearsedMember {
  name: string;
  /** number of started attempts */
  runs: number;
  /** 0 is unlimited */
  slots: number;
  /** peak number of slots in use */
  busy: number;
  /** average number of slots in use */
  used: number;
}

export interface RehearsedRuns {
  runs: number;
  /** runs that start more than a minute after their due time */
  late: number;
  /** runs that miss their start deadline or find no member */
  missed: number;
  /** runs that the job's own policies skip */
  skipped: number;
  /** runs that are lost with their member */
  lost: number;
  /** runs that are still waiting 2 hours after the end */
  waiting: number;
  /** runs that miss finish_by */
  overdue?: number;
  /** due times that a pause skips, as planned; not counted in skipped */
  paused?: number;
}

export interface RehearsedSpan {
  from: string;
  to: string;
  /** fraction of the period in which any run waits, from 0 to 1 */
  share: number;
}

export interface RemoteWorker {
  /** identifies this admission of the name; never reused */
  admission: number;
  /** it runs only jobs of this scope; * is any scope or none */
  scope: string;
  /** name of the token that admitted it */
  token: string;
  /** the token's tags; it runs a job only if the job or its scope names one of them */
  tags: Record<string, string>;
  admitted_at: string;
  /** the IP address from which it last connected */
  address?: string;
  /** absent while it is connected, and for the first seconds of an absence */
  away_since?: string;
  /** the worker is disconnected, and its absence is expected */
  away_as_expected?: boolean;
  /** absences up to this long are expected */
  away_up_to?: string;
  /** it is removed once it has been away for this long, and has no open attempt */
  forget_after?: string;
  /** earliest expiry of the certificates that the worker needs to connect */
  certificate_expires_at?: string;
  /** the latest use of its key from two machines */
  copy?: WorkerCopy | null;
}

export interface Rerun {
  job: string;
  /** runs the due times that have passed, up to the latest 512; absent if none has */
  backfill?: string;
  /** the job's next due time; those that are still ahead fire again when they come */
  next?: string;
}

export interface RestoreChange {
  /** most urgent first */
  effect: "run" | "hold" | "stop" | "continue" | "skip" | "unreadable" | "drop" | "revive" | "revert" | "keep";
  /** job, booking, trigger, execution, backfill, notification, secret, token, login, worker, roles, receivers, settings, calendar, pause, resource or scope */
  kind: string;
  /** job that the bookings or executions belong to; with the reason renamed, the job's present name */
  job?: string;
  count: number;
  /** up to 10,000 of them, and fewer once the plan has 100,000: keys, ids or names; of triggers, their jobs */
  names: Array<string>;
  reason?: "has_run" | "cancelled" | "not_due" | "still_waits" | "since" | "was_open" | "revoked" | "not_in_cluster" | "outdated" | "rebooked" | "retried" | "follows" | "enabled" | "renamed" | "changed" | "call_key" | "caller";
  /** the effect and its reason, as a clause */
  why: string;
}

export interface RestorePlan {
  /** the schedule is paused afterwards: it is now, or was in the snapshot */
  schedule_paused: boolean;
  /** creating and changing jobs is paused afterwards */
  writes_paused: boolean;
  /** afterwards the cluster starts no job, sends nothing and writes to no archive */
  drill?: boolean;
  /** number of jobs that have missed work since the snapshot */
  jobs: number;
  /** number of executions that run_missed would start */
  runs: number;
  /** the first 10,000 of these jobs, by name */
  missed: Array<MissedJob>;
  /** tokens of the snapshot that are valid again, as scope/name */
  tokens?: Array<string>;
  /** remote workers of the snapshot that may connect again */
  workers?: Array<string>;
  /** the snapshot is of this cluster, or of a predecessor of this cluster */
  own: boolean;
  /** whose roles, tokens, remote workers and secrets the cluster has afterwards */
  access: "cluster" | "snapshot";
  /** whether the caller is still an admin of the cluster afterwards */
  caller_access?: "kept" | "lost";
  /** address of the archive that was asked what has happened since the snapshot */
  archive?: string;
  /** the parts of the archive that could not be read */
  archive_warnings?: Array<string>;
  /** all effects but those on due times; the first 10,000 */
  changes: Array<RestoreChange>;
  /** number of effects that are not listed in changes */
  more_changes?: number;
}

export interface Retry {
  /** same as retries */
  max?: number;
  /** delay between attempts */
  backoff?: Backoff | null;
  /** retry after any unsuccessful attempt, only after failures, or only after lost ones */
  on?: "any" | "failure" | "lost";
  /** run the next attempt on any member, on the same one, or on a different one */
  node?: "any" | "same" | "different";
}

export interface Revoked {
  ids: Array<string>;
  /** logins of the person that still have a role in the caller's scopes: only an admin of the whole cluster can end them */
  logins_left?: number;
  /** remote workers that these tokens have admitted; they stay members until they are removed */
  workers?: Array<string>;
}

export interface Run {
  id: string;
  state: "running" | "backoff" | "cancelling" | "succeeded" | "failed" | "lost" | "cancelled";
  /** reason for the outcome */
  reason?: string;
  /** when it ended or, while it runs, when it started */
  at: string;
  /** duration in seconds; 0 if it has not ended or never started */
  took: number;
}

export interface ScheduleCheck {
  /** human-readable description of the schedule */
  schedule_text: string;
  /** time zone of the schedule */
  timezone: string;
  /** next due times */
  next: Array<Occurrence>;
  /** valid but probably unintended settings */
  warnings: Array<string>;
}

export interface Secret {
  name: string;
  /** only for the jobs of this scope */
  scope?: string;
  /** only for jobs written by an admin of the cluster */
  admin: boolean;
  set_at: string | null;
  /** name of the API token */
  set_by: string;
  /** jobs that refer to the secret, at most 100 */
  jobs: Array<string>;
  /** scopes whose notify refers to the secret */
  notifies?: Array<string>;
  /** number of jobs that refer to the secret */
  job_count: number;
  /** the receiver of notifications whose address it holds */
  receiver?: string;
}

export interface Session {
  /** the person, or the name of the token; anonymous if none is required */
  name: string;
  /** the provider's iss and sub, joined by #; unlike a name, it never changes */
  person?: string;
  /** where a person behind a proxy logs out, if the proxy has said so */
  logout_url?: string;
  /** how the caller was authenticated */
  way: "login" | "token" | "pipeline" | "proxy" | "configuration" | "anonymous";
  /** the highest of the roles */
  scope: "none" | "ping" | "read" | "run" | "write" | "admin";
  /** the highest role in each scope; one in * applies to all */
  roles: Array<Grant>;
  /** the defined scopes that the caller may read */
  scopes: Array<string>;
  /** false if this member requires no token: every caller is admin */
  tokens: boolean;
  /** authenticated by a cookie instead of a token */
  cookie: boolean;
  /** when the cookie, login or token expires; a request in the second half of its lifetime renews the cookie of a token */
  expires_at?: string;
  /** member that answered */
  member: string;
  /** the connection to this member does not use TLS: the token can be intercepted */
  clear?: boolean;
}

export interface SettingsPlan {
  /** lines for people about the history that would be deleted and the jobs that would move; empty if there is nothing to confirm */
  effects: Array<string>;
}

export interface Settled {
  /** how many bookings this request has released or discarded; at most 1,000 */
  settled: number;
  /** how many of the job's bookings are still held */
  held: number;
}

export interface Span {
  from: string;
  to: string;
}

export interface Stats {
  /** oldest first */
  stats: Array<DayCount>;
}

export interface Status {
  /** there are no problems */
  well: boolean;
  /** problems that need attention, one sentence each, worst first */
  problems: Array<string>;
  /** what works, but is unsafe or will soon stop working */
  warnings?: Array<string>;
  /** source of this status: the leader, if reachable */
  member: string;
  /** number of jobs that need attention, plus the findings that nobody has acknowledged; one sentence of problems may cover several */
  all_problems?: number;
  /** total number of unacknowledged findings and entries of attention, including those that are not listed. Entries that a finding has caused are not counted */
  all_entries?: number;
  /** what each problem is about, in the same order */
  problem_kinds: ("cluster" | "job" | "pause" | "calendar" | "resource" | "scope" | "worker")[];
  /** for each problem, in the same order, the ID of the finding that caused it, or an empty string; absent if no problem has such a cause */
  problems_under?: Array<string>;
  /** the problems that are not also listed in attention */
  other_problems?: Array<string>;
  /** those problems one by one, including acknowledged ones, up to 100 of a topic */
  findings?: Array<Finding>;
  /** empty if this member knows no leader */
  leader: string;
  /** when this member learned of the leader */
  since: string;
  /** number of members, excluding those that left */
  members: number;
  /** number of servers */
  servers: number;
  /** one more server failure would lose the quorum */
  no_spare?: boolean;
  /** members that do not respond */
  failed: Array<string>;
  /** remote workers that are away as expected; they do not count as members */
  away?: Array<AwayWorker>;
  /** servers whose log is far behind the leader's; unknown without a leader */
  behind: Array<Lag>;
  /** the state of jobs is unknown: ignore the fields below */
  jobs_unknown?: boolean;
  /** due times do not fire */
  schedule_paused: boolean;
  /** jobs cannot be created or changed */
  writes_paused: boolean;
  /** pauses in force */
  pauses?: Array<Window>;
  /** why jobs need attention, most urgent first; a stranded job is part of the entry that has its cure */
  attention: Array<Attention>;
  /** total number of jobs that need attention */
  all_attention: number;
  /** those jobs by their most urgent kind */
  attention_kinds?: Record<string, number>;
  /** like attention, for what has been acknowledged; these are not problems */
  acknowledged?: Array<Attention>;
  /** total number of jobs with acknowledged problems */
  all_acknowledged?: number;
  jobs: number;
  /** number of running or waiting executions */
  open: number;
  /** executions that have waited too long to start, one for each job, longest first */
  stuck: Array<StuckRun>;
  /** enabled jobs whose latest execution failed or was lost, newest first; an overview sorts by the start of the streak */
  failed_jobs: Array<FailedJob>;
  /** total number of failed jobs */
  all_failed_jobs: number;
  /** enabled jobs whose latest due time found no member */
  unplaced_jobs?: Array<UnplacedJob>;
  /** total number of unplaced jobs */
  all_unplaced_jobs?: number;
  /** jobs that ran before their due times because the cluster's time was ahead */
  early_jobs?: Array<EarlyJob>;
  /** next due times */
  next: Array<UpcomingStart>;
}

export interface Streak {
  /** when the first failed execution of the streak ended */
  since: string;
  /** number of failed or lost executions in a row */
  failures: number;
  /** the streak may be longer: after a restart, a server only knows the executions in the job's history */
  cut?: boolean;
}

export interface StuckRun {
  job: string;
  execution: string;
  since: string;
  why: string;
}

export interface Suggestion {
  /** for /v1/jobs:move; empty if no better times were found */
  moves: Array<Move>;
  /** the days checked: the requested one, and the next with a DST transition */
  days: Array<SuggestionDay>;
}

export interface SuggestionDay {
  from: string;
  /** without the moves */
  before: number;
  /** with the moves */
  after: number;
}

export interface TestRunEnd {
  state: "succeeded" | "failed";
  /** why it failed, as in an execution */
  reason?: string;
  exit_code: number;
  /** absent if it could not start */
  started_at?: string;
  finished_at: string;
}

export interface TestRunStart {
  job: string;
  /** member that runs the test */
  member: string;
  /** timeout in seconds */
  timeout: number;
}

export interface Token {
  id: string;
  /** unique in its scope; of a login, the person */
  name: string;
  /** * is the whole cluster; absent for a login */
  scope?: string;
  /** absent for a login, whose roles follow from its groups */
  role?: "ping" | "read" | "run" | "write" | "admin" | "proxy" | "worker";
  /** for a login: the person's groups */
  groups?: Array<string>;
  /** who created it */
  by: string;
  /** whose login it is, or who created it: the provider's iss and sub, joined by # */
  person?: string;
  created_at: string;
  expires_at: string;
  /** the date of its last use, in UTC; absent if there was none */
  last_used?: string;
  /** the token itself: only in the response that creates it */
  token?: string;
  /** with the role worker: the tags of the workers that it admits */
  tags?: Record<string, string>;
  /** with the role worker: the members that it has admitted */
  workers?: Array<string>;
  /** with the role worker: its workers are removed once they have been away this long */
  forget_after?: string;
}

export interface Trigger {
  /** key of the callers, as 'secret://NAME' */
  call?: string;
  /** pattern of files, such as '/srv/in/*.csv' */
  file?: string;
  /** with file: how long it must stay unchanged to count as complete */
  settle?: string;
  /** with file: size below which it is not complete */
  min_size?: string;
  /** the topic, and how to connect */
  kafka?: Record<string, string>;
  /** the subject of a JetStream stream, and how to connect */
  nats?: Record<string, string>;
  /** the queue, and how to connect */
  rabbitmq?: Record<string, string>;
}

export interface UnplacedJob {
  job: string;
  /** current reason */
  why: string;
}

export interface UnrecordedAttempt {
  /** id of the execution and its part, such as 17.0. To read its output, use - for the job */
  id: string;
  attempt: number;
  /** member that ran the attempt */
  member: string;
}

export interface UnsentOutput {
  /** number of attempts whose output waits to be sent */
  waiting: number;
  /** how long the oldest output has waited */
  waited: string;
  /** number of attempts whose output was dropped unsent since the agent started; reset to 0 a day after the last drop */
  dropped: number;
  /** output is being sent, and no write has failed lately */
  sending?: boolean;
}

export interface Upcoming {
  /** start, a whole minute */
  from: string;
  to: string;
  /** length of a bucket in seconds */
  step: number;
  /** buckets with due times, in order */
  buckets: Array<Due>;
  /** number of due times */
  total: number;
  /** unusually busy minutes, busiest first */
  busiest: Array<Due>;
  /** gaps of at least five minutes without due times, longest first */
  free: Array<Span>;
  /** the schedule is paused: nothing starts until it resumes */
  paused?: boolean;
  /** the counts are incomplete: there are too many due times */
  cut: boolean;
  /** with fold: number of frequent jobs that are omitted */
  folded?: number;
  /** dates of calendars in the period, except weekdays */
  holidays?: Array<Holiday>;
  /** windows of pauses in the period; the due times that they hold are not counted */
  pauses?: Array<Window>;
}

export interface UpcomingStart {
  job: string;
  at: string;
}

export interface Usage {
  capacity: number;
  used: number;
  /** the first 100 */
  holders: Array<Claim>;
  /** the first 100, in turn */
  waiting: Array<Claim>;
  all_waiting: number;
}

export interface Value {
  name: string;
  /** [redacted] if it is secret */
  text: string;
  secret?: boolean;
  /** given for this execution, a result of a needed job, a parameter of the chain's first execution, the default, or the item */
  source: "given" | "result" | "root" | "default" | "item";
  /** with the source result: the job that produced it */
  job?: string;
  /** with the source result: the execution that produced it */
  execution?: string;
}

export interface Version {
  version: number;
  written_at: string;
  /** name of the API token that wrote it; absent if unknown */
  by?: string;
  /** fields that differ from the previous version; absent for the oldest version kept */
  changed?: Array<string>;
  /** its definition */
  job: Job;
  /** job in the keys of the manual, without defaults */
  definition?: Record<string, unknown>;
  /** changed in the keys of the manual */
  changed_keys?: Array<string>;
}

export interface Wait {
  why: string;
  /** number of executions */
  count: number;
}

export interface WarningParts {
  /** the whole text, as in warnings */
  warning: string;
  /** the field that it begins with */
  field?: string;
  /** that field has no value */
  missing?: boolean;
  /** line in the submitted text, from 1 */
  line?: number;
  /** column in characters, from 1 */
  column?: number;
  /** the text without the field and the position */
  message: string;
}

export interface Webhook {
  /** http or https URL; can be a template */
  url: string;
  /** request headers; their values can be templates */
  headers?: Record<string, string>;
  /** template of the request body. Default: a summary in JSON */
  payload?: string;
}

export interface Why {
  /** empty if the due time has no execution */
  execution: string;
  job_name: string;
  /** requested due time */
  due?: string;
  /** state of the execution */
  state: string;
  /** the condition that it waits for */
  wait?: "wait_for" | "disabled" | "pause" | "schedule_paused" | "overlap" | "backfill" | "resources" | "scope" | "member" | "retry" | "ping" | "turn" | "approval";
  /** explanation in one or more sentences */
  text: string;
  /** field of the job that decided this, with its value */
  rule?: string;
  /** the rule is the default, not set in the job */
  unsaid?: boolean;
  /** set if its member does not respond and no other member matches the job */
  place?: string;
  /** excerpt of a failed execution's output, as plain text */
  output?: string;
  /** output is the start of an HTTP response, and not the last lines of a command */
  output_is_response?: boolean;
  /** alive members, for an execution that waits for one */
  members?: Array<MemberWhy>;
  /** the sentences of text, each in pieces */
  sentences?: Array<Array<Piece>>;
}

export interface Window {
  pause: string;
  /** absent if the pause names no beginning */
  from?: string;
  /** absent if it has no end */
  until?: string;
  /** it is in force now */
  active: boolean;
  /** human-readable description of the jobs or members that it pauses */
  whom: string;
  /** name of the API token that wrote the pause */
  by?: string;
  /** of a pause that Orrery wrote for one job: its pause_after, job skip, or job disable --until */
  cause?: "failures" | "skip" | "disable";
  /** with cause: that job */
  job?: string;
  /** with the cause skip: the last due time that is skipped; from is the first */
  last?: string;
}

export interface WorkerCopy {
  at: string;
  /** IP address of the machine that was connected */
  address?: string;
  other_address?: string;
}

export interface Year {
  year: number;
  days: number;
}
