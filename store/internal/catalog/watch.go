package catalog

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Triggers on files and brokers are watched by members. The state indexes them, and remembers since
// when a job has had each; the leader's Dispatcher hands them out.

// WatchKeys returns the index keys of a job's watched triggers.
func WatchKeys(uid uint64, job *orrerypb.Job) (keys []string) {
	for i, trigger := range job.GetTriggers() {
		if trigger.Kind != orrery.TriggerCall {
			keys = append(keys, records.Watches.Key(uid, uint64(i)))
		}
	}
	return keys
}

// maxFormerTriggers is how many replaced patterns or subjects a trigger remembers. The latest stay.
const maxFormerTriggers = 16

// TriggersSince returns since when a new version has had each of its triggers, and what these have replaced. former may
// be nil.
func TriggersSince(tx *txn.Tx, def, former *defs.Definition) (since []int64, replaced []*orrerypb.FormerTrigger) {
	if former == nil {
		return slices.Repeat([]int64{tx.At}, len(def.Job.Triggers)), nil
	}
	edit := orrery.EditTriggers(former.Job.Triggers, def.Job.Triggers)
	for i, trigger := range def.Job.Triggers {
		at, past := tx.At, []*orrerypb.FormerTrigger(nil)
		k := edit.Continues[i]
		if !tx.Has(feature.Sources) || tx.Knob("edit-restarts-trigger") {
			if k = slices.IndexFunc(former.Job.Triggers, trigger.Equal); k >= 0 {
				at = former.Record.TriggersSinceNs[k]
			}
		} else if k < 0 {
			past = replacedBy(trigger, former, edit.Ended)
		} else if at = former.Record.TriggersSinceNs[k]; tx.At-at < int64(orrery.BookingKept) {
			// Nothing older starts a run.
			past = FormerTriggers(former.Record, k)
		}
		for _, f := range past[max(len(past)-maxFormerTriggers, 0):] {
			replaced = append(replaced, &orrerypb.FormerTrigger{
				Trigger:   f.Trigger,
				SinceNs:   f.SinceNs,
				Successor: uint32(i),
			})
		}
		since = append(since, at)
	}
	return since, replaced
}

// replacedBy returns the ended triggers of a former version that a new trigger may take over from, and those that they
// had replaced.
func replacedBy(trigger orrery.Trigger, former *defs.Definition, ended []int) (all []*orrerypb.FormerTrigger) {
	for _, k := range ended {
		if old := former.Job.Triggers[k]; trigger.MayOverlap(old) {
			all = append(all, FormerTriggers(former.Record, k)...)
			all = append(all, &orrerypb.FormerTrigger{
				Trigger: wire.FromTrigger(old.Source()),
				SinceNs: former.Record.TriggersSinceNs[k],
			})
		}
	}
	return all
}

// FormerTriggers returns what the trigger at a position has replaced.
func FormerTriggers(record *orrerypb.JobRecord, position int) (all []*orrerypb.FormerTrigger) {
	for _, f := range record.FormerTriggers {
		if int(f.Successor) == position {
			all = append(all, f)
		}
	}
	return all
}

// setWatches updates the index from a job's former version, which may be nil, to the current one.
func setWatches(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
	var before, after []string
	if former != nil {
		before = WatchKeys(j.Uid, former.Record.Job)
	}
	if !j.Deleted {
		after = WatchKeys(j.Uid, j.Def.Record.Job)
	}
	for _, key := range before {
		tx.KV.Del(key)
	}
	for _, key := range after {
		tx.KV.Put(key, "")
	}
	if len(before)+len(after) > 0 {
		tx.Emit(&orrerypb.Event{Kind: event.WatchesChanged})
	}
}
