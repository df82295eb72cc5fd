package store

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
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
const Version = 9

// FormerVersions lists the versions of Apply of earlier releases, from which clusters can be upgraded.
var FormerVersions = []uint32{2, 5, 6, 7, 8}

// Offers returns the newest version of Apply that the state can be raised to. Servers report this version in their
// heartbeats.
func (s *State) Offers() uint32 { return s.data.Offers }

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld = upgrade.TooOld

// NeedsVersion returns the version that the state must have for a command to take effect. The proposer writes this
// version into the log entry, and Apply relies on the entry's value: a user's text that has a special meaning in this
// release, such as the name of a new executor, may have had none in the release that accepted the command.
func NeedsVersion(c *orrerypb.Command) uint32 {
	row, body := commands.Find(c)
	return max(row.Since, row.Fields(body), row.Texts(body), row.PassedOn(body)).Version()
}

// CheckRaised returns an error if a command needs a later version than raised, the version that the state has. The code
// is Conflict, not Unavailable: retrying only helps once the last server runs the newer release, which may be next
// week.
func CheckRaised(c *orrerypb.Command, raised uint32) error {
	return checkVersion(NeedsVersion(c), raised)
}

func checkVersion(needs, raised uint32) error {
	if needs > raised {
		return check.Errorf(check.Conflict,
			"the command needs version %d of apply and the cluster is at %d; "+
				"it is raised once all servers run a release that offers it", needs, raised)
	}
	return nil
}

// neededFeature returns the newest feature that a command of the current entry needs. A feature that only a user's text
// implies counts only if the version declared in the entry includes it; see [NeedsVersion]. Every release declares a
// version, so an entry without one was built directly from this release's commands, and its texts count in full.
func neededFeature(s *txn.State, row *txn.Command, body proto.Message) feature.Feature {
	needs := max(row.Since, row.Fields(body))
	if texts := row.Texts(body); s.DeclaredVersion == 0 || s.IsTwin || feature.Has(s.DeclaredVersion, texts) {
		return max(needs, texts)
	}
	return needs
}

// requireFeature returns a refusal if the state was not yet raised to the feature that a command needs, and otherwise
// nil. If the state does not even offer the feature, it panics as the release that [OpenAs] imitates would have, which
// could not decode the command.
func requireFeature(tx *txn.Tx, needs feature.Feature) *orrerypb.Answer {
	if tx.Has(needs) {
		return nil
	}
	if !feature.Has(tx.State.Offers, needs) {
		panic(apply.UnknownCommand{})
	}
	err := checkVersion(needs.Version(), tx.Meta.Version)
	return &orrerypb.Answer{Code: string(check.CodeOf(err)), Text: err.Error()}
}

// asProposed returns a command of the current entry as the leader that proposed it understood it. During an upgrade, a
// newer member may accept a request with fields of version 6, which an older leader copies into the log without knowing
// them. The older servers ignored those fields, so they are cleared here, in a copy.
func asProposed(s *txn.State, command *orrerypb.Command) *orrerypb.Command {
	if !hasLaterFields(s, command) {
		return command
	}
	command = proto.CloneOf(command) // the entry must not be modified
	switch body := command.Body.(type) {
	case *orrerypb.Command_PutJob:
		j := body.PutJob.Job
		j.Compat = 0
		j.Days = nil
		j.ForDate = 0
		j.WaitFor = nil
		j.FinishBy = ""
		j.Params = nil
		j.Triggers = nil
		j.Uses = nil
		j.PauseAfter = 0
	case *orrerypb.Command_PutSecret:
		body.PutSecret.Scope = ""
	case *orrerypb.Command_SetClusterConfig:
		body.SetClusterConfig.Config.Compat = 0
	}
	return command
}

// hasLaterFields reports whether a command of the current entry has fields of version 6 that its proposer did not know.
func hasLaterFields(s *txn.State, command *orrerypb.Command) bool {
	if s.DeclaredVersion == 0 || feature.Has(s.DeclaredVersion, feature.Ungated) || s.Has(feature.Ungated) {
		return false
	}
	row, body := commands.Find(command)
	return max(row.Since, row.Fields(body)).Version() == feature.Ungated.Version()
}
