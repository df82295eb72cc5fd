package catalog

import (
	"google.golang.org/protobuf/proto"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ReindexJob updates the indices of what a job refers to: other jobs, secrets, named definitions and watched triggers.
// It removes the entries of former, which may be nil, and adds those of the current definition unless the job is
// deleted.
func ReindexJob(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
	reindexWatches(tx, j, former)
	if former != nil && j.Deleted {
		notes.End(tx, former.Job.Name)
	}
	if former != nil {
		for _, edge := range index.KeysOfDefinition(former) {
			tx.KV.Del(edge.Key)
		}
		for _, secret := range former.Record.Secrets {
			tx.KV.Del(records.SecretUsers.Key(secret, j.Uid))
		}
		for _, ref := range defs.RefsUsedBy(former) {
			tx.SetUserOfNamed(ref, j.Uid, false)
		}
	}
	if j.Deleted {
		return
	}
	for _, edge := range index.KeysOfDefinition(j.Def) {
		tx.KV.Put(edge.Key, edge.Value)
	}
	for _, secret := range j.Def.Record.Secrets {
		tx.KV.Put(records.SecretUsers.Key(secret, j.Uid), "")
	}
	for _, ref := range defs.RefsUsedBy(j.Def) {
		tx.SetUserOfNamed(ref, j.Uid, true)
	}
}

// SetNextDue sets a job's next due time, in Unix nanoseconds, or 0 for none. The leader must have computed the time
// from the current revision of the catalog. If a pause held the job's previous due time, the job is released. The
// caller saves the job.
func SetNextDue(tx *txn.Tx, j *txn.Job, next int64) {
	j.NextNs = next
	if defs.UsesCalendars(j.Def) {
		j.Revision = tx.Meta.Revision
	}
	tx.HoldDueTime(j, "", 0)
}

// ReleasePausedJobs releases every job whose due time a pause holds. The pauses themselves stay, so the Scheduler
// examines each job and holds it again if necessary.
func ReleasePausedJobs(tx *txn.Tx) {
	for _, uid := range records.AllIDs(tx.KV, records.Users.Of(wire.KindPause)) {
		tx.HoldDueTime(tx.Job(uid), "", 0)
		tx.SaveJob(tx.Job(uid))
	}
}

// AdvanceWalk records how far the leader has got in recomputing the due times of the jobs that use a changed
// definition. command.Walked is the uid of the last job examined, or 0 if the walk is complete. AdvanceWalk reports
// whether the walk was in progress.
func AdvanceWalk(tx *txn.Tx, command *orrerypb.MoveDue) bool {
	_, walking := tx.KV.Get(records.Walks.Key(command.Walk))
	if walking && command.Walked != 0 {
		tx.KV.Put(records.Walks.Key(command.Walk), records.Number(command.Walked))
	} else {
		tx.KV.Del(records.Walks.Key(command.Walk))
	}
	return walking
}

// MoveSkip moves the window of a pause that "orrery job skip" has created, so that the pause still covers the skipped
// due times after the job's schedule has changed. The new version of the pause keeps its author. MoveSkip does nothing
// if moved is nil, or if the pause was edited or deleted after the leader computed the move.
func MoveSkip(tx *txn.Tx, moved *orrerypb.MovedSkip) {
	if moved == nil {
		return
	}
	current := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, moved.Pause))
	if current == nil || current.Version != moved.Version {
		return
	}
	named := proto.CloneOf(current.Named)
	named.Pause.FromNs = moved.FromNs
	named.Pause.UntilNs = moved.UntilNs
	named.Pause.Timezone = moved.Timezone
	author := tx.Author
	tx.Author = current.Author
	PutVersion(tx, named, current, nil)
	tx.Author = author
}
