// Package feature lists what each version of the replicated state has brought. [Has] is the only way to ask whether a
// state has reached a version: code names what it needs, and never a number.
//
// A gate on a feature stays forever, because the logs of earlier releases are replayed under their own rules.
package feature

// Feature is something that a version has brought. Features are distinct, and sort by their version, so the greatest
// of several needs the latest one. The zero value is no feature, which every version has.
type Feature uint32

// perVersion bounds the features of one version.
const perVersion = 1 << 8

// Has reports whether a state of that version has the feature. For a release, pass the version that it offers.
func Has(version uint32, f Feature) bool { return version >= f.Version() }

// Version returns the version that brought f, as log entries and messages name it.
func (f Feature) Version() uint32 { return uint32(f / perVersion) }

// Of returns a feature that stands for a whole version, for a number that a definition or a release names.
func Of(version uint32) Feature { return Feature(min(version, 1<<24-1) * perVersion) }

// Basics is what a new state has, before its first raise.
const Basics Feature = 1 * perVersion

// Version 2: commit 1879a41.
const (
	_ Feature = 2*perVersion + iota

	ClearHistory // ClearHistory; jobs record when their counters start
	DayCounts    // counts by day
	StartNotices // notifications of starts, and only of wanted ends
)

// Version 3 was never released, nor was 4: both are part of 5. Their numbers must stay, because servers of version 5
// write them into log entries and into stored answers.
const (
	_ Feature = 3*perVersion + iota

	SkipsApart   // skips are kept and counted apart from runs; the latest failure is kept
	JobEnds      // expired jobs are kept; ephemeral jobs end with their first success
	PauseWrites  // writes of jobs can be paused separately
	Tally        // jobs can import their counters
	Boot         // @reboot jobs
	Unplaced     // a due time that finds no member in time is missed
	NoticeRecord // notifications contain the execution that they report
	Audit        // the audit log
	Secrets      // secrets
)

// Version 4.
const (
	_ Feature = 4*perVersion + iota

	MoveDue        // next due times follow new zone data and the cluster's zone
	FormerVersions // earlier versions of jobs are kept, with their authors
)

// Version 5: commit 48d6b2b.
const (
	_ Feature = 5*perVersion + iota

	Spans    // jobs record how long their attempts ran
	Priority // waiting executions are placed by priority
	Alerts   // alerts: missed, slow, recovered
)

// Version 6: release 1.0.0.
const (
	_ Feature = 6*perVersion + iota

	Withdrawals   // attempts that never started are placed again
	Stranding     // slots whose member does not return are ended
	StartDeadline // executions past their start_deadline are skipped, not failed
	Lists         // a list of jobs is written atomically
	OwnChildren   // a deleted job triggers no dependents
	SetClock      // the cluster's time can be stepped
	Compat        // jobs can follow Dkron's rules
	StartsAt      // a job does not run after others before its starts_at
	NoHistory     // jobs can keep no history
	Named         // calendars, pauses and resources
	Bookings      // bookings
	Dates         // runs have dates; wait_for, finish_by; backfills have a record and a lane
	Values        // parameters, results, repairs, pause_after
	NoticeSlots   // notifications contain the outcome of each slot
	Scopes        // scopes can be defined, and their rights are checked; tokens and logins
	Ungated       // rules that 1.0.0 applied at every version: see store/twin.go
	Pings         // jobs elsewhere
)

// Version 7: release 1.1.0.
const (
	_ Feature = 7*perVersion + iota

	Archive         // the archive and its outbox
	Compare         // servers compare their states
	Replay          // jobs elsewhere from before version 6 are indexed; dropped writes are recorded
	MissedAlerts    // missed runs are notified by default
	RepairPrefers   // the repair of a file's run goes to the member that has the file
	KeptWaiters     // overlap: replace cancels no catch-up or repair that was waiting
	Legacy          // records say whether their job is legacy
	FiredOnce       // a due time that has fired stays decided when the time steps back
	Orphans         // attempts stay open when another machine takes their member's name
	Arguments       // containers have args and an entrypoint
	NoticeOrigin    // notifications contain the values, key and file of their run
	SignedExit      // the exit code of a ping has a sign
	BookingRetries  // bookings keep what a retry needs, and follow it; a retry can have other values
	HandOver        // the next jobs get 4 KiB of output, stdout, and secret results sealed
	Sources         // an edited trigger keeps its start; a file's run stays where it was seen; only_asks
	Starter         // runs by hand and those of backfills record who started them
	People          // a person is iss and sub; an address is no group; a proxy's token is checked
	Acknowledge     // the problems of a job can be acknowledged
	NotifySecrets   // the notify of a scope keeps a secret from being removed
	AuditMoves      // manual bookings have an audit row, and so has the scope that something leaves
	RunTime         // executions record their run time
	Shares          // no scope uses up a shared table; logins have their own limit
	Detach          // the team of a job can end the dependencies of other scopes on it
	Rename          // jobs can be renamed
	Pipelines       // scopes give roles to pipelines, and to the tokens of other scopes
	KeptNeeds       // a job keeps its dependencies on jobs that its author may not read
	Reach           // commands leave alone the scopes in which their author lacks the role
	JobLimit        // a cluster has at most MaxJobs jobs
	PackedSnapshots // the snapshots of a large state are compressed
	Quotas          // scopes have quotas; resources can belong to a scope
	ReservedUsers   // the scopes of a new cluster keep other jobs off their users
	KeptByAge       // by default 100 runs are kept, and failures, misses and repairs by age; cuts are recorded
	ReadyStamp      // executions record since when they wait for members
	Resumed         // an edit or a ping that was computed during a pause does not outlast it
	FanOut          // each, parallel and stop_after; a repair keeps the indices of its members
	Workers         // remote workers; a result counts only from the member of its attempt
	Holds           // pauses hold starts; waiting executions follow edits; a date is open while runs are due
	Searches        // descriptions and the keys of bookings are searched
	Lineage         // an agent knows the incarnations of its data directory
	Offers          // an Executor answers offers
)

// Version 8: release 1.2.0.
const (
	_ Feature = 8*perVersion + iota

	Rules         // definitions record their rules; the keys holds, resource_queue and slash
	KeptFits      // a waiting execution keeps its version if its values do not fit an edit
	TestHolds     // test runs hold resources
	Restores      // a restore holds bookings, carries runs over, and lets versions jump
	Resume        // an attempt is no longer lost if its member comes back with it before another is assigned
	Owed          // runs know whether they are owed, and jobs what they have left undone
	OwedWaits     // an owed run gives way only to a run for the same work
	Rechecks      // conditions are asked at every start; a release waives only what held the run
	CurrentValues // a value is whole and current, or its run fails
	Stuck         // runs that are stuck are notified
	Problems      // problems of the cluster can be acknowledged; refused calls are counted
	ItemRows      // items continue in the next job, and can be handled alone; canaries; member_of
	Approvals     // runs wait for a person
	Claims        // a ping waits for all past due times; an edit can add some before the one that it has claimed
	Steps         // edits and notifications follow a step of the time; an early run that is skipped is due again
	ReplacerFirst // no booking takes the room that a run has made by replacing another
	ExactSpans    // the due times of a new schedule do not count as fired between those of the former
	ArchiveID     // the archive has an identity
	ArchiveGaps   // all that the archive lacks is a row, its files are linked, and teams share its outbox
	FormerScopes  // a deleted scope's history is closed to the next scope of that name
	KeptValues    // an execution keeps its values when its version of the job is dropped
	LeftNames     // a rename does not reach the ended executions in a scope that the job has left
	WorkerLives   // remote workers record absences and copies of their key; they can be drained, forgotten, or resign
	Receivers     // secrets can be receivers of notifications; a scope can notify a webhook
	LeftOut       // a run on all members records those that it has left out
	Costs         // executions and jobs add up the CPU time and memory of their attempts
	SettingsMatch // a change of the settings can name those that it replaces
)

// Version 9: this build. New features can join it until it is released.
const (
	_ Feature = 9*perVersion + iota

	Abandoned       // the attempt of a deleted member can be resumed, and with on_lost: wait is not retried
	MovedSkips      // when an edit moves a due time that `orrery job skip` has skipped, it stays skipped
	KeptHolds       // a pause from release 1.0.0 keeps that release's semantics when it is edited
	ShortOutput     // before rules 8, output that is too long for a parameter is cut instead of failing the run
	Refusals        // an attempt that its machine could not start is placed again, a bounded number of times
	PassedTurns     // with member_of, an item whose member is away passes its turn to an item of another member
	LateSlots       // a run on all members keeps a slot for a member that has only just lost touch
	OneStart        // an execution whose attempts were withdrawn does not notify its start again
	LateCancel      // the jobs after an execution are cancelled if it has succeeded although a user had cancelled it
	TakenResults    // an attempt learns whether the jobs after it may take values from its results
	Work            // work is told apart by due time and by chain; items are settled one by one; a retry has an intent
	TakenRetries    // a run that a person starts takes over from the automatic retries of the same work
	Redo            // a success can run again in its chain; a job that ran before a repair is listed as outdated
	PausedEdits     // an edit keeps the due times that the pause of the whole scheduler holds
	RemovedTriggers // a file or a message starts no job that has lost its trigger
	Approvers       // marking an unapproved run as done needs an approver; an edit of the description bars nobody
	LackingMembers  // the members that a run on all members has left out are undone work, which a retry does
	QueuedBoots     // a run for a boot waits for its turn instead of being skipped
	ReadDates       // a date is owed if a command reads it
	DroppedWork     // dropped work stays undone unless its reason lets it go; a drop by overlap is notified
	RestoredWork    // what a restore cannot prove done is undone work; accepted work is archived; an archive is read late
	DelayedAlerts   // a job can delay its incidents with notify.alert_after_failures and notify.alert_after
	ServerSettings  // the state remembers the settings in each server's configuration, so that only a change applies
	AuditSettings   // the audit row of a change of the settings has their names and values
	ScopeNotes      // the admin of a scope can record an action in it, such as the test of a receiver
	SSE             // the setting of the archive can ask for server-side encryption
	FailedFlushes   // a write that fails after a flush of the archive is audited
	UnsentOutput    // the output that a remote worker gives up with its key is recorded
	Sightings       // the leader records the problems that only it can find
	Drills          // a cluster that has restored a snapshot for practice starts nothing and sends nothing
	ArchiveChoice   // a restore that leaves the archive off asks for a decision; deleting the archive is one
	RedatedRestores // after a step back of the time, a restore under the former time refuses no new requests
	ArchivedRepairs // an execution that only the archive has can be retried or marked as done
	Excerpts        // the excerpt of a failure gives way in a full record
	StuckAlways     // only notify.on: never turns off the notification of a stuck execution
	AwayAlerts      // a roll that succeeds without members that were away is notified as missed
	QuietMarks      // a repair that runs nothing and leaves items undone is not notified as another failure
	Incidents       // what each receiver of incidents was last sent is stored
	Piles           // the report of a stuck execution counts those that run beside it
	RetryAfter      // the server of a failed call can prolong its back-off
	LongHistories   // a job that keeps at least the default number of runs also keeps its older failures
	FailureOrLoss   // a need can have on: failure_or_loss
	OutputMail      // a job can have notify.output
	Positions       // a row of the outbox keeps which of its receivers are done with it, and a deleted job's last webhook
	HeadsWanted     // a request to recompute all next due times is recorded, and restarts a recomputation
	LateOnce        // a job remembers the promise that it has reported as late
	StaleStamps     // a command from before a step forward of the time is computed again; steps keep early runs exact
	NamedWaits      // the report that an execution has no member names the wait that it is about
	CalendarSpans   // the edit of a calendar ends a span of fired due times
	KeptPromises    // a job that is enabled again before its finish_by keeps the promise that it had
	BootFailures    // the failure of a run for a boot stays undone until the job succeeds on that member
	TakenNames      // the name of a partial result is kept if a dependent job has a parameter of that name
	MovedPauses     // the pauses of `orrery job skip` and `job disable --until` move with their job to another scope
	RunsByHand      // a catch-up is skipped if a person has run its date since it was due
)
