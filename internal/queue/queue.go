package queue

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Queue is all work that waits. It holds only data, so that recordings can contain it.
//
// Waiters stand in lines: one for all runs that ask for the same, and one for the slots of each execution. A round
// begins with the head of each, so its cost depends on the number of lines, not on their length.
type Queue[T any] struct {
	Backlog Backlog

	shapes map[string]*line[T]
	runs   map[execution.ID]inLine[T]
	slots  map[execution.ID]*line[T]

	back    age          // of a list that goes to the back now
	starved execution.ID // the run for which everything is kept; 0: none
	recheck bool         // rounds have no limit of misses, until one is finished
}

type line[T any] struct {
	waiters  []*Waiter[T]  // runs by turn, slots by number; never empty
	shape    string        // of runs
	lackedAt time.Duration // see [Queue.LackedAt]

	// Of a list.
	age     age       // zero: that of its run
	endedAt time.Time // when its latest item ended
}

type inLine[T any] struct {
	line   *line[T]
	waiter *Waiter[T]
}

// New returns an empty queue.
func New[T any]() *Queue[T] {
	return &Queue[T]{
		Backlog: Backlog{proposed: map[execution.ID]bool{}},
		shapes:  map[string]*line[T]{},
		runs:    map[execution.ID]inLine[T]{},
		slots:   map[execution.ID]*line[T]{},
	}
}

// Lines returns the number of lines. With 0, nothing waits outside the backlog.
func (q *Queue[T]) Lines() int { return len(q.shapes) + len(q.slots) }

// HasSlots reports whether any waiter is not a run.
func (q *Queue[T]) HasSlots() bool { return len(q.slots) > 0 }

// Arrived notes that an execution exists, so that a list that goes to the back comes after it.
func (q *Queue[T]) Arrived(id execution.ID) { q.back.newest = max(q.back.newest, id) }

// AddRun adds a run that is not in a line yet. Runs of one shape must ask for the same members and amounts.
func (q *Queue[T]) AddRun(w *Waiter[T], shape string) {
	l := q.shapes[shape]
	if l == nil {
		l = &line[T]{shape: shape, lackedAt: math.MinInt64}
		q.shapes[shape] = l
	}
	l.waiters = slices.Insert(l.waiters, l.findRun(w.Turn), w)
	q.runs[w.Execution] = inLine[T]{l, w}
	q.Arrived(w.Execution)
}

// Run returns the waiter of a run that is in a line, or nil.
func (q *Queue[T]) Run(id execution.ID) *Waiter[T] { return q.runs[id].waiter }

// RemoveRun takes a run out of its line, and reports whether it was in one.
func (q *Queue[T]) RemoveRun(id execution.ID) bool {
	at, waits := q.runs[id]
	if !waits {
		return false
	}
	delete(q.runs, id)
	at.line.remove(at.line.findRun(at.waiter.Turn))
	if len(at.line.waiters) == 0 {
		delete(q.shapes, at.line.shape)
	}
	return true
}

// LackedAt returns the [Moment.Boot] at which the line of a run last lacked a resource of the cluster, although some
// member suited it. It is far in the past if it never did. The run must be in a line.
func (q *Queue[T]) LackedAt(id execution.ID) time.Duration { return q.runs[id].line.lackedAt }

// PutSlot adds a waiter that is not a run, in the place of any other for its slot.
func (q *Queue[T]) PutSlot(w *Waiter[T]) {
	l := q.slots[w.Execution]
	if l == nil {
		l = &line[T]{}
		q.slots[w.Execution] = l
	}
	if i, found := l.findSlot(w.Slot); found {
		l.waiters[i] = w
	} else {
		l.waiters = slices.Insert(l.waiters, i, w)
	}
	q.Arrived(w.Execution)
}

// Slot returns the waiter for a slot, or nil.
func (q *Queue[T]) Slot(id execution.ID, slot int) *Waiter[T] {
	if l := q.slots[id]; l != nil {
		if i, found := l.findSlot(slot); found {
			return l.waiters[i]
		}
	}
	return nil
}

// Slots returns the waiters for the slots of an execution, by number. The slice is valid until one is put or removed.
func (q *Queue[T]) Slots(id execution.ID) []*Waiter[T] {
	if l := q.slots[id]; l != nil {
		return l.waiters
	}
	return nil
}

// WithSlots returns the executions of which slots wait, oldest first.
func (q *Queue[T]) WithSlots() []execution.ID { return slices.Sorted(maps.Keys(q.slots)) }

// RemoveSlot removes the waiter for a slot, which must be in the queue.
func (q *Queue[T]) RemoveSlot(w *Waiter[T]) {
	l := q.slots[w.Execution]
	i, _ := l.findSlot(w.Slot)
	l.remove(i)
	if len(l.waiters) == 0 {
		delete(q.slots, w.Execution)
	}
}

// RemoveSlots removes the waiters for the slots of an execution, from a number on.
func (q *Queue[T]) RemoveSlots(id execution.ID, from int) {
	for _, w := range slices.Backward(q.Slots(id)) {
		if w.Slot >= from {
			q.RemoveSlot(w)
		}
	}
}

// Ended notes the end of an attempt. A list without parallel then goes behind all that wait, so that even a single slot
// or a lock is taken in turns.
func (q *Queue[T]) Ended(id execution.ID, list List, now time.Time) {
	l := q.slots[id]
	if l == nil || list == NoList {
		return
	}
	l.endedAt = now
	if list == Unbounded {
		q.back.rejoined++
		l.age = q.back
	}
}

// Held notes that a pause holds the items of an execution. They will return with the age of their run, even if a retry
// has stayed in the queue.
func (q *Queue[T]) Held(id execution.ID) {
	if l := q.slots[id]; l != nil {
		l.age = age{}
	}
}

// Step follows a step of the cluster's time, so that each waiter keeps how long it has waited.
func (q *Queue[T]) Step(by time.Duration) {
	for _, at := range q.runs {
		at.waiter.Since = stepped(at.waiter.Since, by)
	}
	for _, l := range q.slots {
		l.endedAt = stepped(l.endedAt, by)
		for _, w := range l.waiters {
			w.Since = stepped(w.Since, by)
		}
	}
}

func stepped(t time.Time, by time.Duration) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(by)
}

// Recheck makes rounds examine every retry, until one is finished. Otherwise they give up after [maxMisses].
func (q *Queue[T]) Recheck() { q.recheck = true }

func (l *line[T]) findRun(turn Turn) int {
	i, _ := slices.BinarySearchFunc(l.waiters, turn.position(), func(w *Waiter[T], p position) int {
		return w.position().compare(p)
	})
	return i
}

func (l *line[T]) findSlot(slot int) (i int, found bool) {
	return slices.BinarySearchFunc(l.waiters, slot, func(w *Waiter[T], slot int) int {
		return cmp.Compare(w.Slot, slot)
	})
}

// remove takes constant time for the head.
func (l *line[T]) remove(i int) {
	if i > 0 {
		l.waiters = slices.Delete(l.waiters, i, i+1)
		return
	}
	l.waiters[0] = nil
	l.waiters = l.waiters[1:]
}
