package life

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// EditorOf returns who has last edited a job with approval as of a version, or nil.
func EditorOf(record *orrerypb.JobRecord) *orrerypb.Author {
	return chains.IdentityOf(cmp.Or(record.Editor, record.Author))
}

// barredFrom returns who may not approve the open question of an execution. Nobody leaves that list.
func barredFrom(tx *txn.Tx, j *txn.Job, x *txn.Execution) []*orrerypb.Author {
	if !x.Approval.Rule.SecondPerson {
		return nil
	}
	barred := gate.AddPeople(x.Approval.Barred, load.BriefTree(tx.KV, x.Root).GetStarters()...)
	return gate.AddPeople(barred, chains.IdentityOf(x.Author), EditorOf(x.Def.Record), EditorOf(j.Def.Record))
}

func IsApproved(x *txn.Execution) bool {
	return gate.ApprovalStateOf(x.ExecutionRecord) == gate.Approved
}
