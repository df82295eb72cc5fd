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

// The replay of an old log may lack writes that were confirmed: see twin.go. They are reported, and not repeated: the
// job may have been replaced by now, and would run twice.
//
// The leader puts its report into the command that raises the version to 7, which stores it. A job leaves the report
// when it is written or deleted; a note dismisses the whole report.

// storeDropped stores the leader's report, without the jobs that by now match their confirmed write.
func storeDropped(tx *txn.Tx, dropped []*orrerypb.DroppedWrite) {
	for _, d := range dropped {
		if now := tx.StoredJob(d.Job); (now == nil) != d.Deleted || (now != nil && !SameDefinition(now, d.Definition)) {
			tx.KV.Put(records.Dropped.Key(d.Job), records.Encode(d))
		}
	}
	tx.State.Dropped = nil
}

// SettleDropped ends the report for the jobs that a command has dealt with.
func SettleDropped(tx *txn.Tx, command *orrerypb.Command) {
	if len(tx.State.Dropped)+tx.KV.Count(records.Dropped.Prefix) == 0 {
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
		tx.State.Dropped = slices.DeleteFunc(slices.Clone(tx.State.Dropped), func(d *orrerypb.DroppedWrite) bool {
			return slices.Contains(names, d.Job)
		})
	}
}

// ListDropped returns the stored report or, before version 7, this server's own.
func ListDropped(s *txn.State, t *kv.Tx) []*orrerypb.DroppedWrite {
	all := slices.Clone(s.Dropped)
	t.Scan(records.Dropped.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.DroppedWrite](t, key))
		return true
	})
	return all
}

// ReportDropped lists the dropped writes, each with the job that the state has instead. They may concern any scope.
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

// ReplacedJobs returns the jobs that a command writes as a whole, or deletes.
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

// SameDefinition compares what users wrote: Legacy and Rules are inferred. Either may be nil.
func SameDefinition(a, b *orrerypb.Job) bool {
	if a != nil {
		a = proto.CloneOf(a)
		a.Legacy = b.GetLegacy()
		a.Rules = b.GetRules()
	}
	return proto.Equal(a, b)
}
