package edits

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var setClusterConfigCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetClusterConfig]{
	AdminOnly: true,
	Apply:     setClusterConfig,
	NoAudit:   apply.WritesOwnRows, // the row needs the former values
})

// setClusterConfig replaces the cluster's settings. If command.Replaces is set, it is a compare-and-swap: the command
// is refused unless the current settings equal Replaces.
func setClusterConfig(tx *txn.Tx, command *orrerypb.SetClusterConfig) *orrerypb.Answer {
	current := wire.ToConfig(tx.Meta.Config).WithDefaults()
	if command.Replaces != nil && wire.ToConfig(command.Replaces).WithDefaults() != current {
		return apply.Refuse(check.Conflict, "the settings have changed meanwhile: read them again")
	}
	wanted := wire.ToConfig(command.Config).WithDefaults()
	rememberConfigured(tx, command.Configured)
	if len(command.Configured) == 0 || wanted != current { // a mere report must not have all due times examined
		replaceSettings(tx, command.Config)
	}
	tx.Emit(&orrerypb.Event{Kind: event.ConfigSet})
	row := &orrerypb.AuditRecord{Action: action.SetConfig, Scope: tx.Scope}
	row.About = job.DescribeSettingChanges(current, wanted)
	tx.Audit(row)
	return apply.Changed()
}

// maxConfigured bounds the records of servers' configurations. A cluster has at most a handful of servers; the rest is
// room for those that were replaced, whose records are the oldest.
const maxConfigured = 32

// rememberConfigured stores what servers have reported of their configurations.
func rememberConfigured(tx *txn.Tx, reports []*orrerypb.ConfiguredSettings) {
	for _, report := range reports {
		all := slices.DeleteFunc(slices.Clone(tx.Meta.Configured), func(former *orrerypb.ConfiguredSettings) bool {
			return former.Server == report.Server
		})
		all = append(all, report)
		tx.Meta.Configured = all[max(0, len(all)-maxConfigured):]
	}
}

func replaceSettings(tx *txn.Tx, config *orrerypb.ClusterConfig) {
	// Members may still hold leases that were granted under the old lost_after. Remember the longest such value until
	// those leases have run out, so that a shorter setting declares no attempt lost too early.
	former, until := int64(tx.State.Config().LostAfter), tx.Meta.FormerUntilNs
	if tx.At < until {
		former = max(former, tx.Meta.FormerLostAfterNs)
	}
	tx.Meta.FormerLostAfterNs = former
	tx.Meta.FormerUntilNs = max(until, tx.At+former)
	rulesChange := tx.Meta.Config.GetCompat() != config.GetCompat()
	if rulesChange {
		tx.State.Versions.Clear()
	}
	dueTimesChange := rulesChange || tx.Meta.Config.GetZone() != config.GetZone()
	tx.Meta.Config = config
	if dueTimesChange {
		tx.WantHeads()
		tx.Meta.ZoneSet = tx.Index
		reloadCatalog(tx)
	}
}

var setPausedCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.SetPaused]{
	Permit: func(tx *txn.Tx, _ *orrerypb.SetPaused) error {
		return tx.CheckRole(access.RoleWrite, "", nil)
	},
	Apply: setPaused,
	Audit: func(_ *txn.Tx, command *orrerypb.SetPaused, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.OfPause(command.Paused, command.Writes)}
	},
})

// setPaused begins or ends one of the two cluster-wide pauses. Pausing the schedule stops due times from firing.
// Pausing writes stops the creation and editing of jobs; as in Dkron, jobs still run, and can be deleted, enabled and
// disabled.
func setPaused(tx *txn.Tx, command *orrerypb.SetPaused) *orrerypb.Answer {
	schedule, writes := command.Paused, tx.Meta.WritesPaused
	if command.Writes {
		schedule, writes = tx.Meta.Paused, command.Paused
	}
	if schedule == tx.Meta.Paused && writes == tx.Meta.WritesPaused {
		return apply.Unchanged()
	}
	setClusterPauses(tx, schedule, writes)
	life.ReviewAllHolds(tx)
	return apply.Changed()
}

// setClusterPauses sets the pause of the schedule and the pause of writes, and emits an event for each pause that
// begins or ends.
func setClusterPauses(tx *txn.Tx, schedule, writes bool) {
	emit := func(former, now bool, paused, unpaused string) {
		switch {
		case now && !former:
			tx.Emit(&orrerypb.Event{Kind: paused})
		case former && !now:
			tx.Emit(&orrerypb.Event{Kind: unpaused})
		}
	}
	emit(tx.Meta.Paused, schedule, event.Paused, event.Unpaused)
	emit(tx.Meta.WritesPaused, writes, event.WritesPaused, event.WritesUnpaused)
	tx.Meta.Paused = schedule
	tx.Meta.WritesPaused = writes
}

// WritesPausedText is the error text for a write of a job while writes are paused. Clients of Dkron match this text.
const WritesPausedText = "New job submissions are currently paused"

// refusedByPause returns the refusal for a write of a job while writes are paused. The code Unavailable normally
// invites a retry, so the flag WritesPaused tells callers that retrying only helps after the pause.
func refusedByPause() *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(check.Unavailable), Text: WritesPausedText, WritesPaused: true}
}

// writesPaused reports whether jobs may currently not be created or edited.
func writesPaused(tx *txn.Tx) bool {
	return tx.Meta.WritesPaused && !tx.Knob("ignore-writes-paused")
}
