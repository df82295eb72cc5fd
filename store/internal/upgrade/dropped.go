package upgrade

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Before version 7, each server has its own list of dropped writes, outside the replicated records. The leader puts its
// list into the command that raises the state to that version or beyond, and all servers then store the same report.

// ReportDropped returns copies of the dropped writes for a query. If a job of the same name exists now, Found has its
// uid and version. The writes may belong to any scope, so a reader who cannot see all scopes gets nil.
func ReportDropped(q txn.Query) (all []*orrerypb.DroppedWrite) {
	if !q.SeesAll() {
		return nil
	}
	for _, d := range ListDropped(q.State, q.KV) {
		d = proto.CloneOf(d)
		if uid, ok := load.UID(q.KV, d.Job); ok {
			d.Found = &orrerypb.JobBase{Uid: uid, Version: load.Job(q.KV, uid).Version}
		}
		all = append(all, d)
	}
	return all
}

// ListDropped returns the dropped writes in the stored report or, before version 7, in this server's own list. The
// caller must not modify them.
func ListDropped(s *txn.State, t *kv.Tx) []*orrerypb.DroppedWrite {
	all := slices.Clone(s.DroppedWrites)
	t.Scan(records.Dropped.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.DroppedWrite](t, key))
		return true
	})
	return all
}

// ResolveDropped is called after each command that has changed the state, and removes the dropped writes that the
// command has dealt with. Writing or deleting a job resolves the job's entry. Enabling or disabling the job does so
// only if the job then equals the dropped definition. An explicit dismissal clears the whole report.
func ResolveDropped(tx *txn.Tx, command *orrerypb.Command) {
	if len(tx.State.DroppedWrites)+tx.KV.Count(records.Dropped.Prefix) == 0 {
		return
	}
	names := ReplacedJobs(command)
	if toggle := command.GetSetEnabled(); toggle != nil || command.GetNote().GetAction() == action.DismissDropped {
		for _, d := range ListDropped(tx.State, tx.KV) {
			if toggle == nil || (toggle.Name == d.Job && SameDefinition(tx.StoredJob(d.Job), d.Definition)) {
				names = append(names, d.Job)
			}
		}
	}
	for _, name := range names {
		tx.KV.Del(records.Dropped.Key(name))
	}
	if len(names) > 0 {
		report := slices.Clone(tx.State.DroppedWrites)
		tx.State.DroppedWrites = slices.DeleteFunc(report, func(d *orrerypb.DroppedWrite) bool {
			return slices.Contains(names, d.Job)
		})
	}
}

// storeDropped stores the leader's list of dropped writes, and discards this server's own list. It leaves out a write
// whose effect the state has by now: the job has the dropped definition or, for a deletion, is gone.
func storeDropped(tx *txn.Tx, dropped []*orrerypb.DroppedWrite) {
	for _, d := range dropped {
		stored := tx.StoredJob(d.Job)
		if (stored == nil) != d.Deleted || (stored != nil && !SameDefinition(stored, d.Definition)) {
			tx.KV.Put(records.Dropped.Key(d.Job), records.Encode(d))
		}
	}
	tx.State.DroppedWrites = nil
}

// ReplacedJobs returns the names of the jobs that a command deletes, or for which it carries a whole definition. It
// returns nil for other commands, including those that enable, disable or rename a job.
func ReplacedJobs(c *orrerypb.Command) (names []string) {
	switch body := c.Body.(type) {
	case *orrerypb.Command_PutJob:
		names = append(names, body.PutJob.GetJob().GetName())
	case *orrerypb.Command_DeleteJob:
		names = append(names, body.DeleteJob.GetName())
	case *orrerypb.Command_WriteJobs:
		for _, put := range body.WriteJobs.GetPuts() {
			names = append(names, put.GetJob().GetName())
		}
		for _, d := range body.WriteJobs.GetDeletes() {
			names = append(names, d.GetName())
		}
	}
	return names
}

// SameDefinition reports whether two definitions of a job are equal apart from Legacy and Rules, which the store may
// have inferred. Either definition may be nil, and nil equals only nil.
func SameDefinition(a, b *orrerypb.Job) bool {
	if a != nil {
		a = proto.CloneOf(a)
		a.Legacy = b.GetLegacy()
		a.Rules = b.GetRules()
	}
	return proto.Equal(a, b)
}
