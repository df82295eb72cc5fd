package catalog

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Members watch folders and message brokers for the triggers of jobs. The state indexes these triggers, so that the
// leader's Dispatcher can assign them to members. It also remembers since when each trigger has existed, which decides
// whether a file or message is new enough to start a run.

// maxFormerTriggers is how many predecessors a trigger remembers: the file patterns or broker subjects that edits have
// replaced. The oldest are forgotten first.
const maxFormerTriggers = 16

// TriggersSince computes the history of the triggers in def, a new version of a job. former is the previous version,
// or nil.
//
// since has, for each trigger, the time in Unix nanoseconds from which the job has had that trigger. replaced lists
// the predecessors of the triggers. For example, if an edit widens the pattern *.csv to *, the new trigger starts now,
// and remembers since when *.csv was watched.
func TriggersSince(tx *txn.Tx, def, former *defs.Definition) (since []int64, replaced []*orrerypb.FormerTrigger) {
	if former == nil {
		return slices.Repeat([]int64{tx.At}, len(def.Job.Triggers)), nil
	}
	edit := job.EditTriggers(former.Job.Triggers, def.Job.Triggers)
	for i, trigger := range def.Job.Triggers {
		at, past := tx.At, []*orrerypb.FormerTrigger(nil)
		k := edit.Continues[i] // the trigger's position in the former version; negative: it is new
		if tx.Knob("edit-restarts-trigger") {
			if k = slices.IndexFunc(former.Job.Triggers, trigger.Equal); k >= 0 {
				at = former.Record.TriggersSinceNs[k]
			}
		} else if k < 0 {
			past = predecessorsOf(trigger, former, edit.Ended)
		} else if at = former.Record.TriggersSinceNs[k]; tx.At-at < int64(job.BookingKept) {
			// Predecessors matter only for BookingKept, because no older file or message starts a run.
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

// predecessorsOf returns the removed triggers that may have matched the same files or messages as a new trigger,
// together with their own predecessors. ended has the positions of the removed triggers in former.
func predecessorsOf(trigger job.Trigger, former *defs.Definition, ended []int) (all []*orrerypb.FormerTrigger) {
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

// FormerTriggers returns the predecessors of the trigger at a position in a job's list of triggers: the triggers that
// it has replaced through edits.
func FormerTriggers(record *orrerypb.JobRecord, position int) (all []*orrerypb.FormerTrigger) {
	for _, f := range record.FormerTriggers {
		if int(f.Successor) == position {
			all = append(all, f)
		}
	}
	return all
}

// WatchKeys returns the keys in [records.Watches] for a job's triggers on files and brokers. Triggers for HTTP calls
// need no watching, and have no key. job may be nil.
func WatchKeys(uid uint64, job *orrerypb.Job) (keys []string) {
	for i, trigger := range job.GetTriggers() {
		if trigger.Kind != option.TriggerCall {
			keys = append(keys, records.Watches.Key(uid, uint64(i)))
		}
	}
	return keys
}

// reindexWatches replaces the index keys of a job's watched triggers, and emits an event if the old or the new version
// has any. former is the old version, or nil.
func reindexWatches(tx *txn.Tx, j *txn.Job, former *defs.Definition) {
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
