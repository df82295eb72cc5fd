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

// The leader's status finds problems that are in no job's attention, such as a member that does not answer. The state
// knows them only by their ids, and keeps their acknowledgements. The member that sends one has looked up its scope.

// maxKnownProblems is the most acknowledgements of one scope, or of the cluster: one for each of many remote workers.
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

// acknowledgeProblem replaces or withdraws the acknowledgement of a problem.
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
		return apply.Refuse(orrery.Conflict, "%d problems are acknowledged, the maximum: withdraw one first", len(others))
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

func loadKnownProblem(t *kv.Tx, id string) *orrerypb.KnownProblem {
	return records.Load[orrerypb.KnownProblem](t, records.KnownProblems.Key(id))
}

// KnownProblems returns all acknowledged problems, by id. The leader withdraws those that have expired.
func KnownProblems(t *kv.Tx) (all []*orrerypb.KnownProblem) {
	t.Scan(records.KnownProblems.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.KnownProblem](t, key))
		return true
	})
	return all
}
