package txn

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// An execution usually has its slots in its record. One with a Progress may have a thousand, so while it is open each
// is a record of its own, and the execution only counts them: the end of an attempt reads and writes one slot. Whatever
// else grows with their number is in a record of large fields. When it closes, all return to its record.

// StoredSlot is a slot with a record of its own, within a transaction.
type StoredSlot struct {
	*orrerypb.SlotRecord
	Number  int
	Counted SlotCount // its contribution to the Progress
	Timer   index.Key // zero: none
	dirty   bool
}

// SlotCount is what the counts of a Progress depend on.
type SlotCount struct {
	state             orrery.State
	outcome           orrery.Outcome
	started, orphaned bool
}

func CountOf(slot *orrerypb.SlotRecord) SlotCount {
	return SlotCount{orrery.State(slot.State), orrery.Outcome(slot.Outcome), slot.N > 0, facts.IsOrphaned(slot)}
}

// AddTo counts a slot in a Progress, or with -1 takes it out.
func (s SlotCount) AddTo(p *orrerypb.Progress, sign int) {
	by := uint32(sign)
	switch {
	case s.state == orrery.StateQueued:
		p.Waiting += by
	case s.state == orrery.StateRunning:
		p.Running += by
	case s.state == orrery.StateBackoff && s.started:
		p.Backoff += by
	case s.state == orrery.StateBackoff:
		p.Due += by
	case s.outcome == orrery.OutcomeSucceeded:
		p.Succeeded += by
	case s.outcome == orrery.OutcomeLost, s.outcome == orrery.OutcomeFailed && s.started:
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

// SlotsApart reports whether the slots of an execution are missing from this record of it.
func SlotsApart(x *orrerypb.ExecutionRecord) bool { return len(x.Slots) < facts.CountSlots(x) }

// Whole completes a stored execution with its slots and its large fields, and returns it. x may be nil.
func Whole(t *kv.Tx, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	if x == nil || !SlotsApart(x) {
		return x
	}
	for i := range int(x.Progress.Slots) {
		x.Slots = append(x.Slots, load.Slot(t, x.Id, i))
	}
	addLargeFields(t, x)
	return x
}

// Slot returns a slot of an execution. After changing it, call [Tx.SaveSlot].
func (tx *Tx) Slot(x *Execution, i int) *orrerypb.SlotRecord {
	if !SlotsApart(x.ExecutionRecord) {
		return x.Slots[i]
	}
	if x.Stored[i] == nil {
		slot := load.Slot(tx.KV, x.Id, i)
		x.Keep(&StoredSlot{
			SlotRecord: slot,
			Number:     i,
			Counted:    CountOf(slot),
			Timer:      index.BackoffTimer(x.ExecutionRecord, i, slot),
		})
	}
	return x.Stored[i].SlotRecord
}

func (x *Execution) Keep(s *StoredSlot) {
	if x.Stored == nil {
		x.Stored = map[int]*StoredSlot{}
	}
	x.Stored[s.Number] = s
}

// Slots returns all slots of an execution. It is for what happens once to an execution, not once to each slot.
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

// SaveSlot updates the counts and the timer of a slot that has a record of its own, and schedules that for writing. The
// execution must be saved as well.
func (tx *Tx) SaveSlot(x *Execution, i int) {
	s := x.Stored[i]
	if s == nil {
		return
	}
	s.Counted.AddTo(x.Progress, -1)
	s.Counted = CountOf(s.SlotRecord)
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
		s.dirty, x.dirtySlots = true, append(x.dirtySlots, s)
	}
}

// flushSlots writes the saved slots of an execution.
func (tx *Tx) flushSlots(x *Execution) {
	for _, s := range x.dirtySlots {
		s.dirty = false
		tx.KV.Put(records.Slots.Key(x.Id, uint64(s.Number)), records.Encode(s.SlotRecord))
	}
	x.dirtySlots = nil
}

// SetApart gives an execution with a new Progress its slots, all of them waiting.
func (tx *Tx) SetApart(x *Execution, slots []*orrerypb.SlotRecord) {
	x.Progress.Slots = uint32(len(slots))
	x.Progress.Waiting = uint32(len(slots))
	for i, slot := range slots {
		x.Keep(&StoredSlot{SlotRecord: slot, Number: i})
		tx.SaveSlot(x, i)
	}
	tx.setLargeFieldsApart(x)
}

// Scatter is the inverse of [Tx.Gather], for an execution that is reopened.
func (tx *Tx) Scatter(x *Execution) {
	for i, slot := range x.Slots {
		x.Keep(&StoredSlot{SlotRecord: slot, Number: i, Counted: CountOf(slot)})
		tx.SaveSlot(x, i)
	}
	x.Slots = nil
	tx.setLargeFieldsApart(x)
}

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

// withoutLists returns parents without the long lists that no attempt of a job needs, or nil if they have none.
func withoutLists(job *orrery.Job, parents []*orrerypb.Parent) (short []*orrerypb.Parent) {
	for i, p := range parents {
		results := maps.Clone(p.Results)
		maps.DeleteFunc(results, func(name, text string) bool {
			return len(text) > orrery.MaxValueBytes && !orrery.TakesResult(*job, p.Job, name)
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

func addLargeFields(t *kv.Tx, x *orrerypb.ExecutionRecord) {
	if large := records.Load[orrerypb.ExecutionRecord](t, records.LargeFields.Key(x.Id)); large != nil {
		x.Members = large.Members
		x.Carried = large.Carried
		x.Others = large.Others
		if large.Parents != nil {
			x.Parents = large.Parents
		}
	}
}

// Gather returns the slots and the large fields of a closing execution to its record.
func (tx *Tx) Gather(x *Execution) {
	x.Slots = tx.Slots(x)
	x.Stored = nil
	x.dirtySlots = nil
	for i := range x.Slots {
		tx.KV.Del(records.Slots.Key(x.Id, uint64(i)))
	}
	addLargeFields(tx.KV, x.ExecutionRecord)
	tx.KV.Del(records.LargeFields.Key(x.Id))
}

const MaxSlotsBytes = 1 << 20 // of its slots, without their items and results
