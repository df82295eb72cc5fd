package txn

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A slot is the part of an execution for one member or item. Most executions have their slots in their own record. But
// a fan-out, an execution with a Progress, may have a thousand slots, and rewriting them all at the end of each attempt
// would take quadratic time. So while a fan-out is open, each slot has its own record, and Progress only counts the
// slots. The other fields that grow with the number of slots, the large fields, are in one further record. When the
// execution closes, the slots and large fields return to the execution's record.

// MaxSlotsBytes limits the total size of a fan-out's slots, not counting their items and results. Each slot gets an
// equal share.
const MaxSlotsBytes = 1 << 20

// StoredSlot is a slot of an open fan-out that a transaction has loaded or created.
type StoredSlot struct {
	*orrerypb.SlotRecord
	Number  int       // the slot's position in its execution, from 0
	Counted SlotCount // what the slot currently contributes to the execution's Progress
	Timer   index.Key // the slot's back-off timer as currently stored; zero if there is none
	dirty   bool      // the slot is in Execution.dirtySlots
}

// Slot returns slot i of an execution, wherever the slot is stored. The slot must exist. After changing the slot, call
// [Tx.SaveSlot].
func (tx *Tx) Slot(x *Execution, i int) *orrerypb.SlotRecord {
	if !SlotsApart(x.ExecutionRecord) {
		return x.Slots[i]
	}
	if x.LoadedSlots[i] == nil {
		slot := load.Slot(tx.KV, x.Id, i)
		x.AddLoadedSlot(&StoredSlot{
			SlotRecord: slot,
			Number:     i,
			Counted:    SlotCountOf(slot),
			Timer:      index.BackoffTimer(x.ExecutionRecord, i, slot),
		})
	}
	return x.LoadedSlots[i].SlotRecord
}

// Slots returns all slots of an execution. For a fan-out that means loading every slot, so use Slots in steps that
// happen once per execution, and [Tx.Slot] in steps that happen once per slot.
func (tx *Tx) Slots(x *Execution) []*orrerypb.SlotRecord {
	if !SlotsApart(x.ExecutionRecord) {
		return x.Slots
	}
	all := make([]*orrerypb.SlotRecord, x.Progress.Slots)
	for i := range all {
		all[i] = tx.Slot(x, i)
	}
	return all
}

// SaveSlot updates the execution's Progress and the back-off timer after slot i has changed, and marks the slot for
// [Tx.Flush]. It does nothing for a slot within the execution's own record. In both cases, the caller must also save
// the execution.
func (tx *Tx) SaveSlot(x *Execution, i int) {
	s := x.LoadedSlots[i]
	if s == nil {
		return
	}
	s.Counted.AddTo(x.Progress, -1)
	s.Counted = SlotCountOf(s.SlotRecord)
	s.Counted.AddTo(x.Progress, 1)
	if timer := index.BackoffTimer(x.ExecutionRecord, i, s.SlotRecord); timer != s.Timer {
		if s.Timer.Key != "" {
			tx.KV.Del(s.Timer.Key)
		}
		s.Timer = timer
		if timer.Key != "" {
			tx.KV.Put(timer.Key, timer.Value)
		}
	}
	if !s.dirty {
		s.dirty = true
		x.dirtySlots = append(x.dirtySlots, s)
	}
}

// AddLoadedSlot adds a slot to those that are loaded for the execution, so that [Tx.Slot] and [Tx.SaveSlot] find it.
func (x *Execution) AddLoadedSlot(s *StoredSlot) {
	if x.LoadedSlots == nil {
		x.LoadedSlots = map[int]*StoredSlot{}
	}
	x.LoadedSlots[s.Number] = s
}

// flushSlots writes the saved slots of an execution.
func (tx *Tx) flushSlots(x *Execution) {
	for _, s := range x.dirtySlots {
		s.dirty = false
		tx.KV.Put(records.Slots.Key(x.Id, uint64(s.Number)), records.Encode(s.SlotRecord))
	}
	x.dirtySlots = nil
}

// SlotsApart reports whether x lacks its slots, because they are stored in records of their own.
func SlotsApart(x *orrerypb.ExecutionRecord) bool { return len(x.Slots) < facts.CountSlots(x) }

// LoadSlots fills in the slots and large fields of an open fan-out from their separate records, and returns x. It
// leaves any other execution unchanged, and accepts nil.
func LoadSlots(t *kv.Tx, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	if x == nil || !SlotsApart(x) {
		return x
	}
	for i := range int(x.Progress.Slots) {
		x.Slots = append(x.Slots, load.Slot(t, x.Id, i))
	}
	addLargeFields(t, x)
	return x
}

// CreateSlotRecords stores the initial slots of a fan-out, and its large fields, in separate records. x.Progress must
// be new, and all slots must be waiting. The caller must save the execution.
func (tx *Tx) CreateSlotRecords(x *Execution, slots []*orrerypb.SlotRecord) {
	x.Progress.Slots = uint32(len(slots))
	x.Progress.Waiting = uint32(len(slots))
	for i, slot := range slots {
		x.AddLoadedSlot(&StoredSlot{SlotRecord: slot, Number: i})
		tx.SaveSlot(x, i)
	}
	tx.setLargeFieldsApart(x)
}

// GatherSlots moves the slots and large fields of a closing fan-out back into the execution's record, and deletes their
// separate records.
func (tx *Tx) GatherSlots(x *Execution) {
	x.Slots = tx.Slots(x)
	x.LoadedSlots = nil
	x.dirtySlots = nil
	for i := range x.Slots {
		tx.KV.Del(records.Slots.Key(x.Id, uint64(i)))
	}
	addLargeFields(tx.KV, x.ExecutionRecord)
	tx.KV.Del(records.LargeFields.Key(x.Id))
}

// ScatterSlots moves the slots and large fields of a reopened fan-out into separate records again. It is the inverse of
// [Tx.GatherSlots].
func (tx *Tx) ScatterSlots(x *Execution) {
	for i, slot := range x.Slots {
		x.AddLoadedSlot(&StoredSlot{SlotRecord: slot, Number: i, Counted: SlotCountOf(slot)})
		tx.SaveSlot(x, i)
	}
	x.Slots = nil
	tx.setLargeFieldsApart(x)
}

// setLargeFieldsApart moves the fields that grow with the number of slots into [records.LargeFields]. The execution
// keeps a shortened copy of its parents, from which its attempts get their values.
func (tx *Tx) setLargeFieldsApart(x *Execution) {
	large := &orrerypb.ExecutionRecord{Members: x.Members, Carried: x.Carried, Others: x.Others}
	if short := withoutLists(&x.Def.Job, x.Parents); short != nil {
		large.Parents = x.Parents
		x.Parents = short
	}
	x.Members = nil
	x.Carried = nil
	x.Others = nil
	if proto.Size(large) > 0 {
		tx.KV.Put(records.LargeFields.Key(x.Id), records.Encode(large))
	}
}

// withoutLists returns a copy of parents without the lists LeftOut, and without the long results that the job's
// attempts do not take, such as a list of a thousand items. It returns nil if there is nothing to remove.
func withoutLists(j *job.Job, parents []*orrerypb.Parent) (short []*orrerypb.Parent) {
	for i, p := range parents {
		results := maps.Clone(p.Results)
		maps.DeleteFunc(results, func(name, text string) bool {
			return len(text) > job.MaxValueBytes && !job.TakesResult(*j, p.Job, name)
		})
		if len(results) == len(p.Results) && len(p.LeftOut) == 0 {
			continue
		}
		if short == nil {
			short = slices.Clone(parents)
		}
		short[i] = proto.CloneOf(p)
		short[i].Results, short[i].LeftOut = results, nil
	}
	return short
}

// addLargeFields reads the fields that setLargeFieldsApart has moved out back into x.
func addLargeFields(t *kv.Tx, x *orrerypb.ExecutionRecord) {
	if large := records.Load[orrerypb.ExecutionRecord](t, records.LargeFields.Key(x.Id)); large != nil {
		x.Members = large.Members
		x.Carried = withLateResults(large.Carried, x.Carried)
		x.Others = large.Others
		if large.Parents != nil {
			x.Parents = large.Parents
		}
	}
}

// withLateResults adds to the carried results of a fan-out those that it has got since its start, which are in the
// execution's own record. It may modify carried.
func withLateResults(carried, late map[string]*orrerypb.Values) map[string]*orrerypb.Values {
	if carried == nil {
		return late
	}
	maps.Copy(carried, late)
	return carried
}

// SlotCount has the properties of a slot that determine which counters of a Progress include the slot. The zero value
// is a waiting slot.
type SlotCount struct {
	state             execution.State
	outcome           execution.Outcome
	started, orphaned bool
}

// SlotCountOf returns how a slot in its current state is counted.
func SlotCountOf(slot *orrerypb.SlotRecord) SlotCount {
	return SlotCount{execution.State(slot.State), execution.Outcome(slot.Outcome), slot.N > 0, facts.IsOrphaned(slot)}
}

// AddTo adds the slot to the counters of p if sign is 1, and subtracts the slot if sign is -1.
func (s SlotCount) AddTo(p *orrerypb.Progress, sign int) {
	by := uint32(sign)
	switch {
	case s.state == execution.StateQueued:
		p.Waiting += by
	case s.state == execution.StateRunning:
		p.Running += by
	case s.state == execution.StateBackoff && s.started:
		p.Backoff += by
	case s.state == execution.StateBackoff:
		p.Due += by
	case s.outcome == execution.OutcomeSucceeded:
		p.Succeeded += by
	case s.outcome == execution.OutcomeLost, s.outcome == execution.OutcomeFailed && s.started:
		p.Failed += by
	case s.started:
		p.Cancelled += by
	default:
		p.Unstarted += by
	}
	if s.started {
		p.Started += by
	}
	if s.orphaned {
		p.Orphaned += by
	}
}
