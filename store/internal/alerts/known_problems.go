package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The leader also finds problems that belong to no job, such as a member that does not answer. The state stores
// two things by the id of such a problem: a person's acknowledgement, and the leader's sighting, from which the next
// leader learns when the problem began. The state cannot look up a problem's scope, and relies on the member that sends
// the command to name the scope.

// maxKnownProblems is how many problems can be acknowledged in each scope, and for the cluster itself. It leaves room
// to acknowledge the absence of each of many remote workers.
const maxKnownProblems = 1000

var acknowledgeProblemCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.AcknowledgeProblem]{
	Permit: func(tx *txn.Tx, command *orrerypb.AcknowledgeProblem) error {
		if hasSightings(command) {
			return tx.CheckAdmin()
		}
		if !command.GetWithdraw() {
			return tx.CheckRole(access.RoleRun, command.GetScope(), nil)
		}
		known := loadKnownProblem(tx.KV, command.Id)
		unknown := check.Errorf(check.NotFound, "problem %q is not acknowledged", command.Id)
		if !hasAcknowledgement(known) {
			return unknown
		}
		return tx.CheckRole(access.RoleRun, known.Acknowledgement.Scope, unknown)
	},
	Apply: acknowledgeProblem,
	Audit: func(_ *txn.Tx, command *orrerypb.AcknowledgeProblem, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		if hasSightings(command) {
			return nil
		}
		return &orrerypb.AuditRecord{
			Action: pick.If(command.Withdraw, action.Unacknowledge, action.Acknowledge),
			About:  strings.TrimSuffix(command.Id+": "+command.Note, ": "),
		}
	},
})

// acknowledgeProblem stores or withdraws the acknowledgement of a problem. With a duration, the acknowledgement also
// covers recurrences of the problem. Without one, it covers only the current occurrence, for at most the default time.
// A withdrawal with IfAtNs applies only to the acknowledgement that was made at that time.
func acknowledgeProblem(tx *txn.Tx, command *orrerypb.AcknowledgeProblem) *orrerypb.Answer {
	if hasSightings(command) {
		return recordSightings(tx, command)
	}
	if answer := notes.Acknowledge(tx, command); answer != nil {
		return answer
	}
	known := loadKnownProblem(tx.KV, command.Id)
	if command.Withdraw {
		at := known.GetAcknowledgement().GetAtNs()
		if !hasAcknowledgement(known) || cmp.Or(command.IfAtNs, at) != at {
			return apply.Unchanged()
		}
		saveKnownProblem(tx.KV, &orrerypb.KnownProblem{Id: command.Id, Sighting: known.Sighting})
		return apply.Changed()
	}
	span := cmp.Or(time.Duration(command.ForNs), attention.AcknowledgedFor)
	if err := attention.CheckAcknowledgement(command.Note, span); err != nil {
		return apply.Refusal(err)
	}
	others := slices.DeleteFunc(KnownProblems(tx.KV), func(p *orrerypb.KnownProblem) bool {
		return p.Id == command.Id || !hasAcknowledgement(p) || p.Acknowledgement.Scope != command.Scope
	})
	if len(others) >= maxKnownProblems {
		return apply.Refuse(check.Conflict,
			"%d problems are acknowledged, the maximum: withdraw one first", len(others))
	}
	lasting := command.ForNs != 0
	saveKnownProblem(tx.KV, &orrerypb.KnownProblem{
		Id:       command.Id,
		Sighting: known.GetSighting(),
		SinceNs:  pick.If(lasting, 0, command.SinceNs),
		Acknowledgement: &orrerypb.Acknowledgement{
			Note:    command.Note,
			Who:     tx.Author.GetWho(),
			AtNs:    tx.At,
			UntilNs: facts.AddCapped(tx.At, int64(span)),
			Scope:   command.Scope,
			Lasting: lasting,
		},
	})
	return apply.Changed()
}

// hasSightings reports whether a command is the leader's report, and not an acknowledgement.
func hasSightings(command *orrerypb.AcknowledgeProblem) bool {
	return len(command.GetSeen())+len(command.GetEnded()) > 0
}

// recordSightings deletes the sightings of the problems that have ended, and stores the others of the command, as far
// as [attention.MaxSightings] allows. Acknowledgements stay as they are.
func recordSightings(tx *txn.Tx, command *orrerypb.AcknowledgeProblem) *orrerypb.Answer {
	for _, id := range command.Ended {
		if known := loadKnownProblem(tx.KV, id); known != nil {
			known.Sighting = nil
			saveKnownProblem(tx.KV, known)
		}
	}
	isUnseen := func(p *orrerypb.KnownProblem) bool { return p.Sighting == nil }
	count := len(slices.DeleteFunc(KnownProblems(tx.KV), isUnseen))
	for _, seen := range command.Seen {
		known := cmp.Or(loadKnownProblem(tx.KV, seen.GetId()), &orrerypb.KnownProblem{Id: seen.GetId()})
		if known.Id == "" || (isUnseen(known) && count >= attention.MaxSightings) {
			continue
		}
		if isUnseen(known) {
			count++
		}
		known.Sighting = proto.CloneOf(seen)
		known.Sighting.RecordedNs = tx.At
		saveKnownProblem(tx.KV, known)
	}
	return apply.Changed()
}

// hasAcknowledgement reports whether a record, which may be nil, has an acknowledgement, even an expired one.
func hasAcknowledgement(p *orrerypb.KnownProblem) bool {
	return p.GetAcknowledgement().GetUntilNs() != 0
}

// saveKnownProblem stores a record, or deletes it if it has neither an acknowledgement nor a sighting.
func saveKnownProblem(t *kv.Tx, p *orrerypb.KnownProblem) {
	key := records.KnownProblems.Key(p.Id)
	if !hasAcknowledgement(p) && p.Sighting == nil {
		t.Del(key)
		return
	}
	p.Acknowledgement = cmp.Or(p.Acknowledgement, &orrerypb.Acknowledgement{})
	t.Put(key, records.Encode(p))
}

// KnownProblems returns all problems that are acknowledged or have a sighting, ordered by id. Expired acknowledgements
// are included until the leader withdraws them.
func KnownProblems(t *kv.Tx) (all []*orrerypb.KnownProblem) {
	t.Scan(records.KnownProblems.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.KnownProblem](t, key))
		return true
	})
	return all
}

// loadKnownProblem returns the record of a problem, or nil if it has none.
func loadKnownProblem(t *kv.Tx, id string) *orrerypb.KnownProblem {
	return records.Load[orrerypb.KnownProblem](t, records.KnownProblems.Key(id))
}
