package store

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Version is the newest version of Apply that this build offers. Every change to the effect of
// an entry needs a new version. A server stops at an entry that needs a later version than it
// offers: skipping the entry would make its state diverge.
//
// Apply behaves according to the version that the state was raised to, never the one that the
// server offers, so servers of two releases that apply the same entries have the same state. The
// leader raises the state to the lowest version that the servers offer.
//
// An entry that a release accepted has the same effect in every later release. So Apply gives a
// meaning to a user's text, such as an executor's name, only from the version that introduced it.
//
// A command that panics has no effect. Fixing such a bug therefore changes the effect of an entry
// and needs a new version, below which the command still panics. Panics in releases up to version
// 5 are exempt: they crashed the server, so no state exists from after such an entry.
//
//	1  a new state, before its first raise
//	2  released
//	3  never released; part of 5
//	4  never released; part of 5
//	5  released
//	6  released as 1.0.0
//	7  released as 1.1.0
//	8  this build; new rules can join it until it is released
const Version = 8

// FormerVersions are the released versions, from which clusters are upgraded.
var FormerVersions = []uint32{2, 5, 6, 7}

// FormerVersion is the oldest released version.
//
// Deprecated: Use [FormerVersions].
const FormerVersion = 2

const firstVersion = 1

// Features of version 2.
const (
	versionClearHistory = 2 // ClearHistory; jobs record when their counters start
	versionDayCounts    = 2 // counts by day
	versionNotify       = 2 // notifications of starts, and only of wanted ends
)

// Features of version 5. No cluster of released servers is ever at 3 or 4, but these numbers must
// stay: servers of version 5 write them into log entries and into the stored text of [CheckRaised].
const (
	versionSkips        = 3 // skips are kept and counted apart from runs; the latest failure is kept
	versionEnds         = 3 // expired jobs are kept; ephemeral jobs end with their first success
	versionPauseWrites  = 3 // writes of jobs can be paused separately
	versionTally        = 3 // jobs can import their counters
	versionBoot         = 3 // @reboot jobs
	versionPlacement    = 3 // a due time that finds no member in time is missed
	versionNoticeRecord = 3 // notifications contain the execution that they report
	versionAudit        = 3 // the audit log
	versionSecrets      = 3 // secrets
	versionMoveDue      = 4 // next due times follow new zone data and the cluster's zone
	versionFormer       = 4 // earlier versions of jobs are kept, with their authors
	versionSpans        = 5 // jobs record how long their attempts ran
	versionPriority     = 5 // waiting executions are placed by priority
	versionNews         = 5 // alerts: missed, slow, recovered
)

// Features of version 6.
const (
	versionWithdrawn     = 6 // attempts that never started are placed again
	versionStranded      = 6 // slots whose member does not return are ended
	versionStartDeadline = 6 // executions past their start_deadline are skipped, not failed
	versionLists         = 6 // a list of jobs is written atomically
	versionOwnChildren   = 6 // a deleted job triggers no dependents
	versionSetClock      = 6 // the cluster's time can be stepped
	versionCompat        = 6 // jobs can follow Dkron's rules
	versionEarly         = 6 // a job does not run after others before its starts_at
	versionNoHistory     = 6 // jobs can keep no history
	versionNamed         = 6 // calendars, pauses and resources
	versionBookings      = 6 // bookings
	versionDates         = 6 // runs have dates; wait_for, finish_by; backfills have a record and a lane
	versionValues        = 6 // parameters, results, repairs, pause_after
	versionNoticeSlots   = 6 // notifications contain the outcome of each slot
	versionScopes        = 6 // scopes can be defined, and their rights are checked; tokens and logins
	versionUngated       = 6 // the release that introduced it applied some of these at every version; see dropped.go
	versionPings         = 6 // jobs elsewhere
)

// Features of version 7.
const (
	versionArchive       = 7 // the archive and its outbox
	versionCompare       = 7 // servers compare their states
	versionReplay        = 7 // jobs elsewhere from before version 6 are indexed; dropped writes are recorded
	versionMissedNews    = 7 // missed runs are notified by default
	versionRepairPrefers = 7 // the repair of a file's run goes to the member that has the file
	versionKeptTurn      = 7 // overlap: replace cancels no catch-up or repair that was waiting for its turn
	versionLegacy        = 7 // records say whether their job is legacy
	versionFiredOnce     = 7 // a due time that has fired stays decided when the time steps back
	versionOrphans       = 7 // attempts stay open when another machine takes their member's name
	versionArguments     = 7 // containers have args and an entrypoint
	versionNoticeOrigin  = 7 // notifications contain the values, key and file of their run
	versionSignedExit    = 7 // the exit code of a ping has a sign
	versionRetries       = 7 // bookings keep what a retry needs, and follow it; a retry can have other values
	versionHandOver      = 7 // the jobs after an execution get 4 KiB of its output, its stdout, and its secret results sealed
	versionSources       = 7 // an edited trigger keeps its start; a file's run stays with those that have seen it; only_asks
	versionStarter       = 7 // runs by hand and those of backfills record who started them
	versionPeople        = 7 // a person is iss and sub; an address is no group; a proxy's token is checked; see people.go
	versionAcknowledge   = 7 // the problems of a job can be acknowledged
	versionNotifySecrets = 7 // the notify of a scope keeps a secret from being removed
	versionAuditMoves    = 7 // bookings by hand have a row in the audit log, and so has the scope that something leaves
	versionTook          = 7 // executions record their run time
	versionShares        = 7 // no scope uses up a shared table; logins have their own room
	versionDetach        = 7 // the team of a job can end the dependencies of other scopes on it
	versionRename        = 7 // jobs can be renamed
	versionPipelines     = 7 // scopes give roles to pipelines, and to the tokens of other scopes
	versionKeptNeeds     = 7 // a job keeps its dependencies on jobs that its author may not read
	versionReach         = 7 // commands leave alone what belongs to scopes in which their author lacks the role
	versionJobLimit      = 7 // a cluster has at most MaxJobs jobs
	versionPacked        = 7 // the snapshots of a large state are compressed
	versionQuotas        = 7 // scopes have quotas; resources can belong to a scope
	versionReservedUsers = 7 // the scopes of a new cluster keep other jobs off their users
	versionKeptByAge     = 7 // jobs without a history keep 100 runs, and failures, misses and repairs by age; cuts are recorded
	versionReadyStamp    = 7 // executions record since when they wait for members
	versionResumed       = 7 // an edit or a ping that was computed during a pause does not outlast it
	versionFanOut        = 7 // each, parallel and stop_after; a repair keeps the indices of its members
	versionWorkers       = 7 // remote workers; a result counts only from the member of its attempt
	versionGate          = 7 // pauses hold starts; waiting executions follow edits; a date is open while runs are due for it
)

// Features of version 8.
const (
	versionRules    = 8 // definitions record their rules; holds of a pause, resource_queue of a job, slash of a parameter
	versionKeptFits = 8 // a waiting execution keeps its version if its values do not fit an edit
)

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld string

func (t TooOld) Error() string { return string(t) }

// OpenAs is like Open for a release that offered the given version of Apply: the state behaves
// as it did there, and stops at later versions. The error is Invalid for an unknown version.
func OpenAs(version uint32) (*State, error) {
	if version < firstVersion || version > Version {
		return nil, orrery.Invalidf("open the state: version %d of apply, want %d to %d", version, firstVersion, Version)
	}
	records, err := openKV()
	if err != nil {
		return nil, err
	}
	s := &State{offers: version}
	s.adopt(records, 0, 0)
	return s, nil
}

// Offers returns the version of Apply that the state can be raised to. Servers report it in
// their heartbeats.
func (s *State) Offers() uint32 { return s.offers }

// NeedsVersion returns the version that the state must have for a command to take effect. It is for
// the proposer, which writes it into the entry. Apply relies on the entry: a text to which this
// release gives a meaning may have had none for the release that accepted it.
func NeedsVersion(c *orrerypb.Command) uint32 {
	if c.GetWriteToken().GetCreate().GetWorker() { // not in fieldsNeed: an older leader passes the field on, and its state refuses the role
		return versionWorkers
	}
	return max(fieldsNeed(c), textsNeed(c), rulesNeed(c))
}

// rulesNeed returns the version that knows the rules of the definitions in a command, and their keys that choose a rule.
// It is not part of fieldsNeed: an older leader passes these fields on, and its state stores them.
func rulesNeed(c *orrerypb.Command) uint32 {
	if c.GetWriteNamed().GetNamed().GetPause().GetHolds() != 0 {
		return versionRules
	}
	needs := jobRulesNeed(c.GetPutJob().GetJob())
	for _, put := range c.GetWriteJobs().GetPuts() {
		needs = max(needs, jobRulesNeed(put.GetJob()))
	}
	return needs
}

func jobRulesNeed(j *orrerypb.Job) uint32 {
	chooses := j.GetFormerRules() != 0 || j.GetResourceQueue() != 0
	for _, params := range []map[string]*orrerypb.Param{j.GetParams(), j.GetEach().GetParams()} {
		for _, p := range params {
			chooses = chooses || p.GetSlash() != 0
		}
	}
	if chooses {
		return versionRules
	}
	return min(j.GetRules(), versionRules) // validation refuses a later number
}

// textsNeed returns the highest textNeeds of the jobs that a command writes, alone or in a list.
func textsNeed(c *orrerypb.Command) uint32 {
	needs := textNeeds(c.GetPutJob().GetJob())
	for _, put := range c.GetWriteJobs().GetPuts() {
		needs = max(needs, textNeeds(put.GetJob()))
	}
	return needs
}

// textNeeds returns the version that gave a meaning to something in a job's texts, which earlier
// releases accept as well: a template, a working day, the name of an executor.
func textNeeds(j *orrerypb.Job) uint32 {
	if j == nil {
		return firstVersion
	}
	switch schedule := strings.ToUpper(j.Schedule); {
	case orrery.Job{Executor: j.Executor, ExecutorConfig: j.ExecutorConfig, Legacy: j.Legacy}.HasArguments():
		return versionArguments
	case wire.ToWebhook(j.GetNotify().GetBefore()).NamesOrigin(), wire.ToWebhook(j.GetNotify().GetAfter()).NamesOrigin():
		return versionNoticeOrigin
	case j.Executor == orrery.ExecutorElsewhere:
		return versionPings
	case strings.Contains(schedule, "W#"), strings.Contains(schedule, "LW-"):
		return versionDates
	case orrery.Job{ExecutorConfig: j.ExecutorConfig}.TakesParams():
		return versionValues
	}
	return firstVersion
}

// fieldsNeed returns the version that introduced a command, or the newest field that is set in it.
func fieldsNeed(c *orrerypb.Command) uint32 {
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_ClearHistory:
		return versionClearHistory
	case *orrerypb.Command_PutSecret, *orrerypb.Command_RemoveSecret:
		if c.GetPutSecret().GetScope() != "" {
			return versionScopes
		}
		return versionSecrets
	case *orrerypb.Command_WriteWorker:
		return versionWorkers
	case *orrerypb.Command_WriteToken:
		if body.WriteToken.GetEndLogins() {
			return versionPeople
		}
		return versionScopes
	case *orrerypb.Command_Note:
		return versionAudit
	case *orrerypb.Command_MoveDue:
		return versionMoveDue
	case *orrerypb.Command_Slow:
		return versionNews
	case *orrerypb.Command_WriteJobs:
		if slices.ContainsFunc(body.WriteJobs.GetPuts(), func(put *orrerypb.PutJob) bool { return fansOut(put.GetJob()) }) {
			return versionFanOut
		}
		return versionLists
	case *orrerypb.Command_Book, *orrerypb.Command_CancelBooking:
		return versionBookings
	case *orrerypb.Command_Detach:
		return versionDetach
	case *orrerypb.Command_RenameJob:
		return versionRename
	case *orrerypb.Command_WriteNamed:
		if admitsPrograms(body.WriteNamed.GetNamed().GetTeam()) {
			return versionPipelines
		}
		if named := body.WriteNamed.GetNamed(); len(named.GetTeam().GetQuotas()) > 0 || named.GetKind() == wire.KindResource && named.GetScope() != "" {
			return versionQuotas
		}
		return versionNamed
	case *orrerypb.Command_StartBackfill, *orrerypb.Command_CancelBackfill, *orrerypb.Command_CheckFinish:
		return versionDates
	case *orrerypb.Command_Repair:
		if body.Repair.GetBooking() != "" || body.Repair.GetValues() != nil {
			return versionRetries
		}
		if len(body.Repair.GetSealed()) > 0 {
			return versionHandOver
		}
		return versionValues
	case *orrerypb.Command_Ping:
		return versionPings
	case *orrerypb.Command_SetArchive, *orrerypb.Command_FlushArchive, *orrerypb.Command_CopyHistory, *orrerypb.Command_Seal, *orrerypb.Command_Archived:
		return versionArchive
	case *orrerypb.Command_MarkOrphan:
		return versionOrphans
	case *orrerypb.Command_Holds, *orrerypb.Command_Release:
		return versionGate
	case *orrerypb.Command_HoldForTest:
		return versionTestHolds
	case *orrerypb.Command_Acknowledge:
		return versionAcknowledge
	case *orrerypb.Command_RerunEarly:
		return versionFiredOnce
	case *orrerypb.Command_SetClock:
		return versionSetClock
	case *orrerypb.Command_SetClusterConfig:
		if body.SetClusterConfig.GetConfig().GetCompat() != 0 {
			return versionCompat
		}
	case *orrerypb.Command_PutJob:
		if fansOut(body.PutJob.GetJob()) {
			return versionFanOut
		}
		if body.PutJob.GetJob().GetCompat() != 0 {
			return versionCompat
		}
		if usesDates(body.PutJob.GetJob()) {
			return versionDates
		}
		if usesValues(body.PutJob.GetJob()) {
			return versionValues
		}
		if body.PutJob.GetJob().GetHistory() < 0 {
			return versionNoHistory
		}
		if len(body.PutJob.GetSecrets()) > 0 {
			return versionSecrets
		}
		if body.PutJob.GetTally() != nil {
			return versionTally
		}
	case *orrerypb.Command_SetPaused:
		if body.SetPaused.GetWrites() {
			return versionPauseWrites
		}
	case *orrerypb.Command_Trigger:
		if body.Trigger.GetBoot() != nil {
			return versionBoot
		}
	}
	return firstVersion
}

// usesDates reports whether a job has keys that a leader before version 6 would ignore.
func usesDates(j *orrerypb.Job) bool {
	return j.GetDays() != nil || j.GetForDate() != 0 || len(j.GetWaitFor()) > 0 || j.GetFinishBy() != ""
}

// usesValues is like usesDates, for parameters and what builds on them.
func usesValues(j *orrerypb.Job) bool {
	return len(j.GetParams())+len(j.GetTriggers())+len(j.GetUses()) > 0 || j.GetPauseAfter() != 0
}

// fansOut reports whether a job has keys that a leader before version 7 would ignore.
func fansOut(j *orrerypb.Job) bool {
	return j.GetEach() != nil || j.GetParallel() != 0 || j.GetStopAfter() != 0
}

// KnowsFanOut reports whether jobs can have each, parallel and stop_after in a state of that version.
func KnowsFanOut(version uint32) bool { return version >= versionFanOut }

// KnowsTally reports whether a state of that version keeps counts that a job imports.
func KnowsTally(version uint32) bool { return version >= versionTally }

// KnowsPauseOfWrites reports whether a state of that version has two pauses.
func KnowsPauseOfWrites(version uint32) bool { return version >= versionPauseWrites }

// KnowsUnplaced reports whether a state of that version handles executions without a member.
func KnowsUnplaced(version uint32) bool { return version >= versionPlacement }

// KnowsLists reports whether a state of that version can write a list of jobs atomically.
func KnowsLists(version uint32) bool { return version >= versionLists }

// KnowsSetClock reports whether a state of that version can follow a step of the leader's time.
func KnowsSetClock(version uint32) bool { return version >= versionSetClock }

// KnowsDates reports whether a state of that version has dates, waits, backfills and finish_by.
func KnowsDates(version uint32) bool { return version >= versionDates }

// KnowsOrphans reports whether a state of that version records orphaned attempts.
func KnowsOrphans(version uint32) bool { return version >= versionOrphans }

// KnowsHolds reports whether a state of that version holds and releases executions, and knows the dates of backfills.
func KnowsHolds(version uint32) bool { return version >= versionGate }

// KnowsRetries reports whether a state of that version lists and retries failed bookings.
func KnowsRetries(version uint32) bool { return version >= versionRetries }

// KnowsSearches reports whether all servers of a state of that version search descriptions and the keys of bookings.
func KnowsSearches(version uint32) bool { return version >= versionRetries }

// KnowsSealedResults reports whether a state of that version hands on sealed results.
func KnowsSealedResults(version uint32) bool { return version >= versionHandOver }

// knowsPings reports whether the executor "elsewhere" has its meaning.
func (s *State) knowsPings() bool { return s.rulesOfVersion6() }

// KnowsCompat reports whether jobs can have a Compat in a state of that version.
func KnowsCompat(version uint32) bool { return version >= versionCompat }

// KnowsScopes reports whether a state of that version can have scopes and tokens.
func KnowsScopes(version uint32) bool { return version >= versionScopes }

// KnowsPipelines reports whether the scopes of a state of that version can have pipelines and read_tokens.
func KnowsPipelines(version uint32) bool { return version >= versionPipelines }

// CheckRaised rejects a command that needs a later version than the state has. The code is
// Conflict, not Unavailable: retrying only helps once the last server runs the newer release,
// which may be next week.
func CheckRaised(c *orrerypb.Command, raised uint32) error {
	return checkVersion(NeedsVersion(c), raised)
}

func checkVersion(needs, raised uint32) error {
	if needs > raised {
		return orrery.Errorf(orrery.Conflict,
			"the command needs version %d of apply and the cluster is at %d; it is raised once all servers run a release that offers it", needs, raised)
	}
	return nil
}

// raisedTo reports whether the state has at least that version.
func (c *transaction) raisedTo(version uint32) bool {
	return version <= c.meta.Version || version <= c.s.offers && c.s.knobs["apply-new-early"]
}

// unknownPanic is the panic value for a command that this release does not know. As with [TooOld], the server stops.
type unknownPanic string

const unknownCommand unknownPanic = "store: command has no body, or one that this version should know but does not"

// needs returns the version that a command of the current entry needs. The command's texts count
// only up to the version that the proposer declared. Every release declares one; an entry without
// it was built by a program from this release's commands.
func (s *State) needs(command *orrerypb.Command) uint32 {
	needs := fieldsNeed(command)
	if text := textsNeed(command); s.declaredVersion == 0 || s.isTwin || text <= s.declaredVersion {
		return max(needs, text)
	}
	return needs
}

// asProposed returns a command of the current entry as its proposer understood it. A leader passes on
// fields that it does not know, if a member of a later release has accepted the request.
func (s *State) asProposed(command *orrerypb.Command) *orrerypb.Command {
	if !s.hasLaterFields(command) {
		return command
	}
	command = proto.CloneOf(command) // the entry must not be modified
	switch body := command.Body.(type) {
	case *orrerypb.Command_PutJob:
		j := body.PutJob.Job
		j.Compat, j.Days, j.ForDate, j.WaitFor, j.FinishBy = 0, nil, 0, nil, ""
		j.Params, j.Triggers, j.Uses, j.PauseAfter = nil, nil, nil, 0
	case *orrerypb.Command_PutSecret:
		body.PutSecret.Scope = ""
	case *orrerypb.Command_SetClusterConfig:
		body.SetClusterConfig.Config.Compat = 0
	}
	return command
}

// hasLaterFields reports whether a command of the current entry has fields of version 6 that its proposer did not know.
func (s *State) hasLaterFields(command *orrerypb.Command) bool {
	return s.declaredVersion != 0 && s.declaredVersion < versionUngated && !s.rulesOfVersion6() && fieldsNeed(command) == versionUngated
}

// checkRaised rejects a command that needs a later version than the state has. A version that
// this server does not offer would have arrived without a body.
func (c *transaction) checkRaised(command *orrerypb.Command) *orrerypb.Answer {
	needs := c.s.needs(command)
	if c.raisedTo(needs) {
		return nil
	}
	if needs > c.s.offers {
		panic(unknownCommand)
	}
	err := checkVersion(needs, c.meta.Version)
	return &orrerypb.Answer{Code: string(orrery.CodeOf(err)), Text: err.Error()}
}

func (c *transaction) raiseVersion(command *orrerypb.RaiseVersion) *orrerypb.Answer {
	if command.Version > c.s.offers {
		panic(TooOld(fmt.Sprintf("store: the cluster was raised to version %d of apply, this server offers %d", command.Version, c.s.offers)))
	}
	if command.Version <= c.meta.Version {
		return unchanged()
	}
	former := c.meta.Version
	c.meta.Version = command.Version
	c.emit(&orrerypb.Event{Kind: EventVersionRaised, Version: uint64(command.Version)})
	c.s.versions.clear() // what a definition means depends on the version; see State.define
	c.migrateLegacy(former)
	c.migrateUsers(former)
	if former < versionPauseWrites && c.raisedTo(versionPauseWrites) {
		c.migratePause()
	}
	if former < versionSetClock && c.raisedTo(versionSetClock) && c.meta.LastAtNs > c.at {
		c.setClock(&orrerypb.SetClock{ClockSet: c.meta.ClockSet}) // an earlier leader's clock was ahead
	}
	if former < versionScopes && c.raisedTo(versionScopes) {
		c.migrateScopes()
	}
	if former < versionReplay && c.raisedTo(versionReplay) {
		c.migrateElsewhere()
		c.storeDropped(command.Dropped)
	}
	if former < versionRetries && c.raisedTo(versionRetries) {
		c.migrateFailedBookings()
	}
	if former < versionSources && c.raisedTo(versionSources) {
		c.renewWatches()
	}
	if former < versionKeptByAge && c.raisedTo(versionKeptByAge) {
		c.migrateCut()
	}
	if former < versionRules && c.raisedTo(versionRules) {
		c.migrateRules(former)
	}
	if former < versionEnds && c.keepsExpired() {
		c.migrateExpiries()
	}
	c.reviewAllHolds()
	return &orrerypb.Answer{Changed: true}
}

// Withdraws reports whether a state of that version withdraws attempts that never started.
func Withdraws(version uint32) bool { return version >= versionWithdrawn }

// Strands reports whether a state of that version ends slots whose member does not return.
func Strands(version uint32) bool { return version >= versionStranded }
