package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The leader also finds problems that belong to no job, such as a member that does not answer. The state does not
// store these problems, only their acknowledgements, by the problem's id. So it cannot look up a problem's scope, and
// relies on the member that sends the command to name the scope.

// maxKnownProblems is how many problems can be acknowledged in each scope, and for the cluster itself. It leaves room
// to acknowledge the absence of each of many remote workers.
const maxKnownProblems = 1000

var acknowledgeProblemCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.AcknowledgeProblem]{
	Since: feature.Problems,
	Permit: func(tx *txn.Tx, command *orrerypb.AcknowledgeProblem) error {
		if !command.GetWithdraw() {
			return tx.CheckRole(orrery.RoleRun, command.GetScope(), nil)
		}
		known := loadKnownProblem(tx.KV, command.Id)
		unknown := orrery.Errorf(orrery.NotFound, "problem %q is not acknowledged", command.Id)
		if known == nil {
			return unknown
		}
		return tx.CheckRole(orrery.RoleRun, known.Acknowledgement.Scope, unknown)
	},
	Apply: acknowledgeProblem,
	Audit: func(_ *txn.Tx, command *orrerypb.AcknowledgeProblem, _ *orrerypb.Answer) *orrerypb.AuditRecord {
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
	key, former := records.KnownProblems.Key(command.Id), loadKnownProblem(tx.KV, command.Id).GetAcknowledgement()
	if command.Withdraw {
		if former == nil || cmp.Or(command.IfAtNs, former.AtNs) != former.AtNs {
			return apply.Unchanged()
		}
		tx.KV.Del(key)
		return apply.Changed()
	}
	span := cmp.Or(time.Duration(command.ForNs), attention.AcknowledgedFor)
	if err := attention.CheckAcknowledgement(command.Note, span); err != nil {
		return apply.Refusal(err)
	}
	others := slices.DeleteFunc(KnownProblems(tx.KV), func(p *orrerypb.KnownProblem) bool {
		return p.Id == command.Id || p.Acknowledgement.Scope != command.Scope
	})
	if len(others) >= maxKnownProblems {
		return apply.Refuse(orrery.Conflict,
			"%d problems are acknowledged, the maximum: withdraw one first", len(others))
	}
	lasting := command.ForNs != 0
	tx.KV.Put(key, records.Encode(&orrerypb.KnownProblem{
		Id:      command.Id,
		SinceNs: pick.If(lasting, 0, command.SinceNs),
		Acknowledgement: &orrerypb.Acknowledgement{
			Note:    command.Note,
			Who:     tx.Author.GetWho(),
			AtNs:    tx.At,
			UntilNs: facts.AddCapped(tx.At, int64(span)),
			Scope:   command.Scope,
			Lasting: lasting,
		},
	}))
	return apply.Changed()
}

// KnownProblems returns all acknowledged problems, ordered by id. Expired acknowledgements are included until the
// leader withdraws them.
func KnownProblems(t *kv.Tx) (all []*orrerypb.KnownProblem) {
	t.Scan(records.KnownProblems.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.KnownProblem](t, key))
		return true
	})
	return all
}

// loadKnownProblem returns the record of an acknowledged problem, or nil if the problem is not acknowledged.
func loadKnownProblem(t *kv.Tx, id string) *orrerypb.KnownProblem {
	return records.Load[orrerypb.KnownProblem](t, records.KnownProblems.Key(id))
}
