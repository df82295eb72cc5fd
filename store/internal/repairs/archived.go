package repairs

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution that has left the history can be repaired from its record in the archive, which the member reads and
// adds to the command. That record lacks secret values, and the output of the execution's parents.

// executionOf returns the execution whose id a command names, or nil. If only the command has its record, the result is
// a stand-in, which has Gone set and is never stored.
func executionOf(tx *txn.Tx, command *orrerypb.Repair) *txn.Execution {
	archived := command.Archived
	if x := tx.Execution(command.Execution); x != nil || archived == nil || tx.Job(archived.Uid) == nil {
		return x
	}
	def := tx.State.Definition(tx.KV, archived.Uid, archived.JobVersion)
	return &txn.Execution{Gone: true, ExecutionRecord: proto.CloneOf(archived), Def: def}
}

// refuseArchived returns a refusal if x is a stand-in for the archive's record, and the command would repeat work
// or lack a value. Otherwise it returns nil. x has passed [refuseRepair].
func refuseArchived(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	if command.Archived == nil || !x.Gone {
		return nil
	}
	refuse := func(why string, args ...any) *orrerypb.Answer {
		return apply.Refuse(check.Conflict, "execution %d is only in the archive, "+why, append([]any{x.Id}, args...)...)
	}
	j, key := tx.Job(x.Uid), facts.BookingKeyOf(x.ExecutionRecord)
	b, repair := load.Booking(tx.KV, x.Uid, key), repairOf(tx, x)
	isHandedOn := len(load.ChildIDs(tx.KV, j.Name)) > 0
	switch {
	case command.Redo, len(command.Items) > 0, x.Outcome == uint32(execution.OutcomeSucceeded):
		return refuse("so it can only be repaired as a whole, and if it has not succeeded; use orrery job run %s", j.Name)
	case repair != 0:
		return refuse("and was already repaired by execution %d", repair)
	case x.DoneBy != 0 && !command.Done:
		return refuse("and execution %d has done the work; to repeat it, use orrery job run %s", x.DoneBy, j.Name)
	case b != nil && (b.Execution != x.Id || b.Held):
		return refuse("and its booking has moved on; see orrery booking get %s %s", j.Name, key)
	case (isHandedOn || !command.Done) && lacksSecrets(x, command):
		return refuse("which keeps no secret values; give its own again in a retry, or use orrery job run %s", j.Name)
	case !command.Done && takesLostValues(j, x):
		return refuse("which lacks the output, items or secret results that it takes from the jobs before it; "+
			"use orrery job run %s", j.Name)
	}
	return nil
}

// repairOf returns the id of an execution in the state that repairs x, or 0. The member has read the archive before, so
// it misses a repair that was requested at the same time.
func repairOf(tx *txn.Tx, x *txn.Execution) uint64 {
	tx.Flush()
	for _, id := range slices.Concat(load.OpenIDs(tx.KV, x.Uid), load.RecentClosedIDs(tx.KV, x.Uid)) {
		if other := load.Execution(tx.KV, id); other.Repairs == x.Id && !facts.IsWithdrawn(other) {
			return id
		}
	}
	return 0
}

// lacksSecrets reports whether the repair of x would have a secret value that the archive has erased.
func lacksSecrets(x *txn.Execution, command *orrerypb.Repair) bool {
	all := []*orrerypb.Values{cmp.Or(command.Values, x.SharedGiven, x.Given), x.Inherited}
	for _, carried := range x.Carried {
		all = append(all, carried)
	}
	lacking := slices.DeleteFunc(all, func(values *orrerypb.Values) bool { // all are examined, as a map gave their order
		return !restore.LacksValues(&orrerypb.ExecutionRecord{Given: values})
	})
	return len(lacking) > 0
}

// takesLostValues reports whether the job j takes anything from the parents of x that the archive does not keep.
func takesLostValues(j *txn.Job, x *txn.Execution) bool {
	def := j.Def.Job
	return slices.ContainsFunc(x.Parents, func(p *orrerypb.Parent) bool {
		return p.Several || job.TakesList(def, p.Job) || job.TakesResult(def, p.Job, "output") ||
			len(def.SecretResults(p.Job)) > 0
	})
}

// archiveRepaired writes to the archive that the stand-in x has been repaired, which keeps it from being repaired again
// once its repair has left the history too. It does nothing for any other execution.
func archiveRepaired(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) {
	if outbox := tx.ArchiveOutbox(); command.Archived != nil && x.Gone && outbox.IsOn() {
		record := proto.CloneOf(command.Archived)
		record.RepairedBy = x.RepairedBy
		outbox.AddExecution(record)
	}
}
