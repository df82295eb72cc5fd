package store

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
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
// Version 1 is that of a new state. The package internal/feature lists what each later one has brought.
const Version = 8

// FormerVersions are the released versions, from which clusters are upgraded.
var FormerVersions = []uint32{2, 5, 6, 7}

// FormerVersion is the oldest released version.
//
// Deprecated: Use [FormerVersions].
const FormerVersion = 2

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld string

func (t TooOld) Error() string { return string(t) }

// OpenAs is like Open for a release that offered the given version of Apply: the state behaves
// as it did there, and stops at later versions. The error is Invalid for an unknown version.
func OpenAs(version uint32) (*State, error) {
	if !feature.Has(version, feature.Basics) || version > Version {
		return nil, orrery.Invalidf("open the state: version %d of apply, want %d to %d", version, feature.Basics.Version(), Version)
	}
	content, err := records.NewMap()
	if err != nil {
		return nil, err
	}
	s := &State{offers: version}
	s.adopt(content, 0, 0)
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
		return feature.Workers.Version()
	}
	return max(fieldsNeed(c), textsNeed(c), rulesNeed(c)).Version()
}

// rulesNeed returns the version that knows the rules of the definitions in a command, and their keys that choose a rule.
// It is not part of fieldsNeed: an older leader passes these fields on, and its state stores them.
func rulesNeed(c *orrerypb.Command) feature.Feature {
	if c.GetWriteNamed().GetNamed().GetPause().GetHolds() != 0 {
		return feature.Rules
	}
	needs := jobRulesNeed(c.GetPutJob().GetJob())
	for _, put := range c.GetWriteJobs().GetPuts() {
		needs = max(needs, jobRulesNeed(put.GetJob()))
	}
	return needs
}

func jobRulesNeed(j *orrerypb.Job) feature.Feature {
	chooses := j.GetFormerRules() != 0 || j.GetResourceQueue() != 0
	for _, params := range []map[string]*orrerypb.Param{j.GetParams(), j.GetEach().GetParams()} {
		for _, p := range params {
			chooses = chooses || p.GetSlash() != 0
		}
	}
	if chooses {
		return feature.Rules
	}
	return min(feature.Of(j.GetRules()), feature.Rules) // validation refuses a later number
}

// textsNeed returns the highest textNeeds of the jobs that a command writes, alone or in a list.
func textsNeed(c *orrerypb.Command) feature.Feature {
	needs := textNeeds(c.GetPutJob().GetJob())
	for _, put := range c.GetWriteJobs().GetPuts() {
		needs = max(needs, textNeeds(put.GetJob()))
	}
	return needs
}

// textNeeds returns the version that gave a meaning to something in a job's texts, which earlier
// releases accept as well: a template, a working day, the name of an executor.
func textNeeds(j *orrerypb.Job) feature.Feature {
	if j == nil {
		return feature.Basics
	}
	switch schedule := strings.ToUpper(j.Schedule); {
	case orrery.Job{Executor: j.Executor, ExecutorConfig: j.ExecutorConfig, Legacy: j.Legacy}.HasArguments():
		return feature.Arguments
	case wire.ToWebhook(j.GetNotify().GetBefore()).NamesOrigin(), wire.ToWebhook(j.GetNotify().GetAfter()).NamesOrigin():
		return feature.NoticeOrigin
	case j.Executor == orrery.ExecutorElsewhere:
		return feature.Pings
	case strings.Contains(schedule, "W#"), strings.Contains(schedule, "LW-"):
		return feature.Dates
	case orrery.Job{ExecutorConfig: j.ExecutorConfig}.TakesParams():
		return feature.Values
	}
	return feature.Basics
}

// fieldsNeed returns the version that introduced a command, or the newest field that is set in it.
func fieldsNeed(c *orrerypb.Command) feature.Feature {
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_ClearHistory:
		return feature.ClearHistory
	case *orrerypb.Command_PutSecret, *orrerypb.Command_RemoveSecret:
		if c.GetPutSecret().GetScope() != "" {
			return feature.Scopes
		}
		return feature.Secrets
	case *orrerypb.Command_WriteWorker:
		return feature.Workers
	case *orrerypb.Command_WriteToken:
		if body.WriteToken.GetEndLogins() {
			return feature.People
		}
		return feature.Scopes
	case *orrerypb.Command_Note:
		return feature.Audit
	case *orrerypb.Command_MoveDue:
		return feature.MoveDue
	case *orrerypb.Command_Slow:
		return feature.Alerts
	case *orrerypb.Command_WriteJobs:
		if slices.ContainsFunc(body.WriteJobs.GetPuts(), func(put *orrerypb.PutJob) bool { return fansOut(put.GetJob()) }) {
			return feature.FanOut
		}
		return feature.Lists
	case *orrerypb.Command_Book, *orrerypb.Command_CancelBooking:
		return feature.Bookings
	case *orrerypb.Command_Detach:
		return feature.Detach
	case *orrerypb.Command_RenameJob:
		return feature.Rename
	case *orrerypb.Command_WriteNamed:
		if admitsPrograms(body.WriteNamed.GetNamed().GetTeam()) {
			return feature.Pipelines
		}
		if named := body.WriteNamed.GetNamed(); len(named.GetTeam().GetQuotas()) > 0 || named.GetKind() == wire.KindResource && named.GetScope() != "" {
			return feature.Quotas
		}
		return feature.Named
	case *orrerypb.Command_StartBackfill, *orrerypb.Command_CancelBackfill, *orrerypb.Command_CheckFinish:
		return feature.Dates
	case *orrerypb.Command_Repair:
		if body.Repair.GetBooking() != "" || body.Repair.GetValues() != nil {
			return feature.BookingRetries
		}
		if len(body.Repair.GetSealed()) > 0 {
			return feature.HandOver
		}
		return feature.Values
	case *orrerypb.Command_Ping:
		return feature.Pings
	case *orrerypb.Command_SetArchive, *orrerypb.Command_FlushArchive, *orrerypb.Command_CopyHistory, *orrerypb.Command_Seal, *orrerypb.Command_Archived:
		return feature.Archive
	case *orrerypb.Command_MarkOrphan:
		return feature.Orphans
	case *orrerypb.Command_Holds, *orrerypb.Command_Release:
		return feature.Holds
	case *orrerypb.Command_HoldForTest:
		return feature.TestHolds
	case *orrerypb.Command_Acknowledge:
		return feature.Acknowledge
	case *orrerypb.Command_RerunEarly:
		return feature.FiredOnce
	case *orrerypb.Command_SetClock:
		return feature.SetClock
	case *orrerypb.Command_SetClusterConfig:
		if body.SetClusterConfig.GetConfig().GetCompat() != 0 {
			return feature.Compat
		}
	case *orrerypb.Command_PutJob:
		if fansOut(body.PutJob.GetJob()) {
			return feature.FanOut
		}
		if body.PutJob.GetJob().GetCompat() != 0 {
			return feature.Compat
		}
		if usesDates(body.PutJob.GetJob()) {
			return feature.Dates
		}
		if usesValues(body.PutJob.GetJob()) {
			return feature.Values
		}
		if body.PutJob.GetJob().GetHistory() < 0 {
			return feature.NoHistory
		}
		if len(body.PutJob.GetSecrets()) > 0 {
			return feature.Secrets
		}
		if body.PutJob.GetTally() != nil {
			return feature.Tally
		}
	case *orrerypb.Command_SetPaused:
		if body.SetPaused.GetWrites() {
			return feature.PauseWrites
		}
	case *orrerypb.Command_Trigger:
		if body.Trigger.GetBoot() != nil {
			return feature.Boot
		}
	}
	return feature.Basics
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

// has reports whether the state has a feature.
func (s *State) has(f feature.Feature) bool {
	return feature.Has(s.meta.Version, f) || (s.isTwin && f == feature.Ungated)
}

// Has is [State.has] for the rules of Apply, which a knob may apply too early.
func (c *transaction) Has(f feature.Feature) bool {
	return feature.Has(c.meta.Version, f) || (feature.Has(c.s.offers, f) && c.s.knobs["apply-new-early"])
}

// unknownPanic is the panic value for a command that this release does not know. As with [TooOld], the server stops.
type unknownPanic string

const unknownCommand unknownPanic = "store: command has no body, or one that this version should know but does not"

// needs returns the version that a command of the current entry needs. The command's texts count
// only up to the version that the proposer declared. Every release declares one; an entry without
// it was built by a program from this release's commands.
func (s *State) needs(command *orrerypb.Command) feature.Feature {
	needs := fieldsNeed(command)
	if text := textsNeed(command); s.declaredVersion == 0 || s.isTwin || feature.Has(s.declaredVersion, text) {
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
	return s.declaredVersion != 0 && !feature.Has(s.declaredVersion, feature.Ungated) && !s.has(feature.Ungated) && fieldsNeed(command).Version() == feature.Ungated.Version()
}

// checkRaised rejects a command that needs a later version than the state has. A version that
// this server does not offer would have arrived without a body.
func (c *transaction) checkRaised(command *orrerypb.Command) *orrerypb.Answer {
	needs := c.s.needs(command)
	if c.Has(needs) {
		return nil
	}
	if !feature.Has(c.s.offers, needs) {
		panic(unknownCommand)
	}
	err := checkVersion(needs.Version(), c.meta.Version)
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
	gains := func(f feature.Feature) bool { return !feature.Has(former, f) && c.Has(f) }
	c.meta.Version = command.Version
	c.emit(&orrerypb.Event{Kind: EventVersionRaised, Version: uint64(command.Version)})
	c.s.versions.clear() // what a definition means depends on the version; see State.define
	c.migrateLegacy(former)
	c.migrateUsers(former)
	if gains(feature.PauseWrites) {
		c.migratePause()
	}
	if gains(feature.SetClock) && c.meta.LastAtNs > c.at {
		c.setClock(&orrerypb.SetClock{ClockSet: c.meta.ClockSet}) // an earlier leader's clock was ahead
	}
	if gains(feature.Scopes) {
		c.migrateScopes()
	}
	if gains(feature.Replay) {
		c.migrateElsewhere()
		c.storeDropped(command.Dropped)
	}
	if gains(feature.BookingRetries) {
		c.migrateFailedBookings()
	}
	if gains(feature.Sources) {
		c.renewWatches()
	}
	if gains(feature.KeptByAge) {
		c.migrateCut()
	}
	if gains(feature.Rules) {
		c.migrateRules(former)
	}
	if !feature.Has(former, feature.JobEnds) && c.keepsExpired() {
		c.migrateExpiries()
	}
	c.reviewAllHolds()
	return &orrerypb.Answer{Changed: true}
}
