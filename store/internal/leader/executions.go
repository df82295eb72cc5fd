package leader

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// JobExecution is an execution together with the version of the job that it runs under. Definition is nil for a closed
// execution whose version is no longer kept. The records are shared and must not be modified.
type JobExecution struct {
	Execution *orrerypb.ExecutionRecord
	Job       *orrerypb.JobRecord // equal to Definition.Record; nil if Definition is nil
	*defs.Definition

	Some *SomeSlots // the slots that were read separately; nil if Execution contains all its slots

}

// SomeSlots holds the requested slots of an execution, by slot number. A slot is the part of an execution for one item
// or member.
type SomeSlots struct{ ByNumber map[int]*orrerypb.SlotRecord }

// Slots yields the slots that were read, in the order of their numbers.
func (je JobExecution) Slots() iter.Seq2[int, *orrerypb.SlotRecord] {
	if je.Some == nil {
		return slices.All(je.Execution.GetSlots())
	}
	return func(yield func(int, *orrerypb.SlotRecord) bool) {
		for _, i := range slices.Sorted(maps.Keys(je.Some.ByNumber)) {
			if !yield(i, je.Slot(i)) {
				return
			}
		}
	}
}

// Slot returns a slot by its number, or nil if it does not exist or was not read.
func (je JobExecution) Slot(i int) *orrerypb.SlotRecord {
	if je.Some != nil {
		return je.Some.ByNumber[i]
	}
	if slots := je.Execution.GetSlots(); i < len(slots) {
		return slots[i]
	}
	return nil
}

// StrandedUntil returns when an execution gives up waiting for the absent members of its remaining slots. The wait ends
// earlier if the job is due again. recorded reports whether the state already notes that the members are absent.
func (je JobExecution) StrandedUntil() (until time.Time, recorded bool) {
	patience := int64(je.Definition.Job.Retry.Patience())
	until = wire.Time(facts.AddCapped(facts.BackoffEnd(je.Execution), patience))
	return until, je.Execution.Reason == string(execution.ReasonUnplaced)
}

// Waiting returns up to limit executions that may start and wait for members, in the order in which they should be
// placed. It begins behind the turn after; 0 begins with the first execution.
func Waiting(s *txn.State, after index.Turn, limit int) []JobExecution {
	if s.Meta.Restored.GetDrill() {
		return nil
	}
	return executionsInIndex(s, records.Ready.Prefix, uint64(after), limit)
}

// Ready is like [Waiting], but begins behind the execution with the id after. If that execution is no longer kept,
// Ready begins with the first waiting execution.
func Ready(s *txn.State, after execution.ID, limit int) []JobExecution {
	turn := index.Turn(0)
	s.KV.View(func(t *kv.Tx) {
		if x := load.Execution(t, uint64(after)); x != nil {
			turn = index.TurnOf(x.Rank, after)
		}
	})
	return Waiting(s, turn, limit)
}

// Lined returns up to limit executions that are in line for resources: they use resources, and have no members yet.
// They are ordered by id, and have ids greater than after. [Waiting] omits these executions, so that they do not delay
// executions that need no resources.
func Lined(s *txn.State, after execution.ID, limit int) []JobExecution {
	if s.Meta.Restored.GetDrill() {
		return nil
	}
	return executionsInIndex(s, records.InLine.Prefix, uint64(after), limit)
}

// Assigned returns up to limit executions that have a running attempt, or an item or member whose turn has come. They
// are ordered by id, and have ids greater than after.
func Assigned(s *txn.State, after execution.ID, limit int) []JobExecution {
	return executionsInIndex(s, records.Assigned.Prefix, uint64(after), limit)
}

// Pending tells a new leader which further queries are worth making: lined reports whether any execution is in line for
// resources (see [Lined]), and watches whether any job has a trigger on files or a broker.
func Pending(s *txn.State) (lined, watches bool) {
	return s.KV.Count(records.InLine.Prefix) > 0, s.KV.Count(records.Watches.Prefix) > 0
}

// Executions returns the executions with the given ids, open or closed, with all their slots. It omits executions that
// are no longer kept.
func Executions(s *txn.State, ids []execution.ID) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		for _, id := range ids {
			if x := load.Execution(t, uint64(id)); x != nil {
				found = append(found, jobExecution(s, t, txn.LoadSlots(t, x)))
			}
		}
	})
	return found
}

// ExecutionsWith is like [Executions], but its cost does not grow with the number of items. If an execution stores its
// slots in separate records, as a fan-out does, only slot 0 and the slot numbers listed in slots are read. Use
// [JobExecution.Slots] to visit them.
func ExecutionsWith(s *txn.State, ids []execution.ID, slots map[execution.ID][]int) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		for _, id := range ids {
			x := load.Execution(t, uint64(id))
			if x == nil {
				continue
			}
			je := jobExecution(s, t, x)
			if txn.SlotsApart(x) {
				je.Some = &SomeSlots{ByNumber: map[int]*orrerypb.SlotRecord{0: load.Slot(t, x.Id, 0)}}
				for _, i := range slots[id] {
					if i < facts.CountSlots(x) && je.Slot(i) == nil {
						je.Some.ByNumber[i] = load.Slot(t, x.Id, i)
					}
				}
			}
			found = append(found, je)
		}
	})
	return found
}

// executionsInIndex returns up to limit executions from the index with the key prefix space. The keys of the index end
// in an id or a turn, and the page begins behind the number after.
func executionsInIndex(s *txn.State, space string, after uint64, limit int) (found []JobExecution) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(space, space+records.Number(after+1), func(key, _ string) bool {
			if len(found) >= limit {
				return false
			}
			id := index.Turn(records.LastNumber(key)).Execution()
			x := txn.LoadSlots(t, load.Execution(t, uint64(id)))
			found = append(found, jobExecution(s, t, x))
			return true
		})
	})
	return found
}

// jobExecution pairs an execution with the version of its job, and adds to x the results of its parents' items, if the
// job reads them from a file.
func jobExecution(s *txn.State, t *kv.Tx, x *orrerypb.ExecutionRecord) JobExecution {
	def := s.WithSchedule(t, x.Uid, x.JobVersion)
	if def == nil {
		return JobExecution{Execution: x}
	}
	chains.AddTables(t, x, &def.Job)
	return JobExecution{Execution: x, Job: def.Record, Definition: def}
}
