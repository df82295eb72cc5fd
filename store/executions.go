package store

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
)

// JobExecution is an execution together with the version of the job that it runs under. Definition is nil for a closed
// execution whose version is no longer kept. The records are shared and must not be modified.
type JobExecution = leader.JobExecution

// SomeSlots holds the requested slots of an execution, by slot number. A slot is the part of an execution for one item
// or member.
type SomeSlots = leader.SomeSlots

// Executions returns the executions with the given ids, open or closed, with all their slots. It omits executions that
// are no longer kept.
func (s *State) Executions(ids []execution.ID) (found []JobExecution) {
	return leader.Executions(&s.data, ids)
}

// ExecutionsWith is like [State.Executions], but its cost does not grow with the number of items. If an execution
// stores its slots in separate records, as a fan-out does, only slot 0 and the slot numbers listed in slots are read.
// Use [JobExecution.Slots] to visit them.
func (s *State) ExecutionsWith(ids []execution.ID, slots map[execution.ID][]int) (found []JobExecution) {
	return leader.ExecutionsWith(&s.data, ids, slots)
}

// Turn is the place in line of an execution that waits for members: lower turns get members first. A turn combines the
// execution's rank, which follows from its job's priority, with its id. 0 is no turn.
type Turn = index.Turn

// TurnOf returns the turn of an execution, given the Rank in its record and its id.
func TurnOf(rank uint32, id execution.ID) Turn { return index.TurnOf(rank, id) }

// LastTurn returns a turn that comes after the turn of every execution with the given priority.
func LastTurn(priority int) Turn { return index.LastTurn(priority) }

// Waiting returns up to limit executions that may start and wait for members, in the order in which they should be
// placed. It begins behind the turn after; 0 begins with the first execution.
func (s *State) Waiting(after Turn, limit int) []JobExecution {
	return leader.Waiting(&s.data, after, limit)
}

// Ready is like [State.Waiting], but begins behind the execution with the id after. If that execution is no longer
// kept, Ready begins with the first waiting execution.
func (s *State) Ready(after execution.ID, limit int) []JobExecution {
	return leader.Ready(&s.data, after, limit)
}

// Lined returns up to limit executions that are in line for resources: they use resources, and have no members yet.
// They are ordered by id, and have ids greater than after. [State.Waiting] omits these executions, so that they do not
// delay executions that need no resources.
func (s *State) Lined(after execution.ID, limit int) []JobExecution {
	return leader.Lined(&s.data, after, limit)
}

// UsesResources reports whether an execution has to wait in line for resources (see [State.Lined]): its job uses
// resources, or its scope has a quota of concurrent runs. def is the job's version, and may be nil.
func UsesResources(x *orrerypb.ExecutionRecord, def *Definition) bool {
	return index.UsesResources(x, def)
}

// Assigned returns up to limit executions that have a running attempt, or an item or member whose turn has come. They
// are ordered by id, and have ids greater than after.
func (s *State) Assigned(after execution.ID, limit int) []JobExecution {
	return leader.Assigned(&s.data, after, limit)
}

// Pending tells a new leader which further queries are worth making: lined reports whether any execution is in line for
// resources (see [State.Lined]), and watches whether any job has a trigger on files or a broker.
func (s *State) Pending() (lined, watches bool) { return leader.Pending(&s.data) }

// IsOrphaned reports whether a slot has an open attempt on a machine whose member name another machine has taken. The
// attempt may still be running.
func IsOrphaned(slot *orrerypb.SlotRecord) bool { return facts.IsOrphaned(slot) }

// BookingKeyOf returns the key of the booking that an execution was created for, or "" if there is none. A repair has
// the key of the execution that it repairs.
func BookingKeyOf(x *orrerypb.ExecutionRecord) string { return facts.BookingKeyOf(x) }

// CurrentParents returns the parents of an execution with the current names of their jobs, which may have been renamed
// since. needed holds the states of the jobs that the execution's job needs. uidOf returns the uid of an execution's
// job, or 0 if it is unknown. parents is not modified.
func CurrentParents(
	parents []*orrerypb.Parent, needed []*orrerypb.JobState, uidOf func(execution uint64) uint64,
) []*orrerypb.Parent {
	return chains.CurrentParents(parents, needed, uidOf)
}
