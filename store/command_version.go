package store

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// NeedsVersion returns the version that the state must have for a command to take effect. It is for the proposer, which
// writes it into the entry. Apply relies on the entry: a text to which this release gives a meaning may have had none
// for the release that accepted it.
func NeedsVersion(c *orrerypb.Command) uint32 {
	row, body := commands.Find(c)
	return max(row.Since, row.Fields(body), row.Texts(body), row.PassedOn(body)).Version()
}

// neededFeature returns the feature that a command of the current entry needs. The command's texts count only up to the version
// that the proposer declared. Every release declares one; an entry without it was built by a program from this
// release's commands.
func neededFeature(s *txn.State, row *txn.Command, body proto.Message) feature.Feature {
	needs := max(row.Since, row.Fields(body))
	if texts := row.Texts(body); s.DeclaredVersion == 0 || s.IsTwin || feature.Has(s.DeclaredVersion, texts) {
		return max(needs, texts)
	}
	return needs
}

// checkRaised rejects a command that needs a feature that the state lacks. The command of a version that this server
// does not offer would have arrived without a body.
func checkRaised(tx *txn.Tx, needs feature.Feature) *orrerypb.Answer {
	if tx.Has(needs) {
		return nil
	}
	if !feature.Has(tx.State.Offers, needs) {
		panic(apply.UnknownCommand{})
	}
	err := checkVersion(needs.Version(), tx.Meta.Version)
	return &orrerypb.Answer{Code: string(orrery.CodeOf(err)), Text: err.Error()}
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

// asProposed returns a command of the current entry as its proposer understood it. A leader passes on
// fields that it does not know, if a member of a later release has accepted the request.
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
