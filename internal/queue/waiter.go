package queue

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// Waiter is work that waits for members or resources. T is what the caller knows of it besides.
type Waiter[T any] struct {
	Kind Kind
	Turn // of its run
	List List

	Slot    int    // 0 for a Run
	Attempt int    // that it waits for, from 1
	Home    string // of an item that must run on one member

	State  State
	Since  time.Time // when it began to wait
	Member string    // that was last chosen for it
	Work   T
}

// Kind says what a waiter would start.
type Kind uint8

const (
	Run   Kind = iota // an execution, on all its members at once, or with its first item
	Item              // a slot of a fan-out that has its turn: an item, or the next member of a roll
	Part              // any other slot that has no attempt: it is pinned to a member, or its attempt was withdrawn
	Retry             // the next attempt of a slot, after its back-off
)

// State says whether rounds serve a waiter.
type State uint8

const (
	Unread   State = iota // its execution must be read first
	Waiting               // they do
	Proposed              // a proposal about it is pending
)

// List says whether a run has a list of items, and what limits how many are in progress.
type List uint8

const (
	NoList    List = iota
	Bounded        // the job's "parallel" key limits the items
	Unbounded      // only the [Headroom] limits the items
)

// ListOf returns the kind of list that the runs of a job have.
func ListOf(j *job.Job) List {
	switch {
	case j.Each.IsZero():
		return NoList
	case job.LeavesHeadroom(j):
		return Unbounded
	}
	return Bounded
}

// InList reports whether w is an attempt of an item, in a run that has started.
func (w *Waiter[T]) InList() bool { return w.Kind != Run && w.List != NoList }

// IsNewItem reports whether w is the first attempt of such an item. Those of one run and Home ask for the same.
func (w *Waiter[T]) IsNewItem() bool { return w.Kind == Item && w.List != NoList }

// mayHaveStarted reports whether w was proposed for a member, and no read has shown since that it still waits.
func (w *Waiter[T]) mayHaveStarted() bool { return w.State != Waiting && w.Member != "" }
