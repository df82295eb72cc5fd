package queue

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// maxMisses is for how many slots a round may find no member, before it passes over the other retries that need only
// that. Thousands may wait for a member that is gone, and every attempt that ends causes a round.
const maxMisses = 64

// Round hands out what is free at one moment. The caller places the runs of the backlog and new ones itself, each after
// [Round.Serve] with its turn, on [Round.Members]. A round is void once anything else has changed the queue.
//
// No counts carry over between rounds, so none can leak.
type Round[T any] struct {
	Moment
	queue   *Queue[T]
	cluster Cluster[T]
	heads   heads[T]
	misses  int
	keptFor execution.ID // it counts as holding resources that it still lacks, so none of its slots may start

	// These are nil until a waiter needs them; see [Round.count].
	used        map[string]int64      // of the cluster's resources
	holding     map[execution.ID]bool // they have the cluster's resources for all their members
	keptMembers map[string]bool
	hasItem     map[site]bool   // an item of a list without parallel runs there
	leftFree    map[site]uint32 // the rank of the first item that only the headroom there has kept from starting
}

// head is how far a round has come in a line.
type head[T any] struct {
	position
	line    *line[T]
	index   int
	blocked []string // the homes of new items that could not start, so others with them cannot either
}

func (h *head[T]) waiter() *Waiter[T] { return h.line.waiters[h.index] }

// Round begins a round.
func (q *Queue[T]) Round(cluster Cluster[T], at Moment) *Round[T] {
	r := &Round[T]{Moment: at, queue: q, cluster: cluster, heads: make(heads[T], 0, q.Lines())}
	for _, l := range q.shapes {
		r.heads = append(r.heads, head[T]{line: l})
	}
	for id, l := range q.slots {
		r.heads = append(r.heads, head[T]{line: l, position: position{load: r.loadOf(id)}})
	}
	r.seekAll()
	if !slices.ContainsFunc(r.heads, func(h head[T]) bool { return h.waiter().Execution == q.starved }) {
		q.starved = 0
	}
	return r
}

// Serve serves the waiters that come before a run.
func (r *Round[T]) Serve(before Turn) {
	for len(r.heads) > 0 && r.heads[0].compare(before.position()) < 0 {
		couldMiss := r.mayMiss()
		r.serveHead(&r.heads[0])
		switch {
		case couldMiss && !r.mayMiss():
			r.seekAll()
		case r.seek(&r.heads[0]):
			heap.Fix(&r.heads, 0)
		default:
			heap.Pop(&r.heads)
		}
	}
}

// Finish serves all remaining waiters.
func (r *Round[T]) Finish() {
	r.Serve(Back(math.MaxUint32))
	r.queue.recheck = false
}

// serveHead makes an offer to the waiter at a head, and moves past those to which no other is due.
func (r *Round[T]) serveHead(h *head[T]) {
	w := h.waiter()
	if w.Kind == Run && r.cluster.Knob(KnobServeLatestFirst) {
		w = h.line.waiters[len(h.line.waiters)-1]
	}
	switch result := r.offer(w, h); {
	case result == started && w.Kind == Run:
		r.queue.RemoveRun(w.Execution)
	case result == started && w.InList():
		h.load++
	case result == started:
	case result == waits && w.Kind == Run:
		h.index = len(h.line.waiters)
	default:
		h.index++
		if w.IsNewItem() {
			h.blocked = append(h.blocked, w.Home)
		}
		if r.mayBePassedOver(w) {
			r.misses++
		}
	}
}

// loadOf returns how many items of an execution are in progress.
func (r *Round[T]) loadOf(id execution.ID) (load int) {
	waiters := r.queue.Slots(id)
	if !slices.ContainsFunc(waiters, (*Waiter[T]).InList) {
		return 0
	}
	for _, w := range waiters {
		if w.mayHaveStarted() {
			load++
		}
	}
	return load + r.cluster.Running(id)
}

// seek moves a head to the first waiter that is due an offer, and reports whether there is one.
func (r *Round[T]) seek(h *head[T]) bool {
	for ; h.index < len(h.line.waiters); h.index++ {
		w := h.waiter()
		blocked := w.IsNewItem() && slices.Contains(h.blocked, w.Home)
		if w.State != Waiting || blocked || (!r.mayMiss() && r.mayBePassedOver(w)) {
			continue
		}
		h.rank = w.Rank
		h.age = cmp.Or(h.line.age, w.position().age)
		if w.InList() && r.cluster.Knob(KnobOldestListFirst) {
			h.position = w.position()
		}
		return true
	}
	return false
}

func (r *Round[T]) seekAll() {
	left := r.heads[:0]
	for i := range r.heads {
		if r.seek(&r.heads[i]) {
			left = append(left, r.heads[i])
		}
	}
	r.heads = left
	heap.Init(&r.heads)
}

func (r *Round[T]) mayMiss() bool { return r.misses < maxMisses || r.queue.recheck }

func (r *Round[T]) mayBePassedOver(w *Waiter[T]) bool {
	return w.Kind != Run && !w.IsNewItem() && len(r.cluster.Uses(w)) == 0
}

// heads is a heap, by position.
type heads[T any] []head[T]

func (h heads[T]) Len() int      { return len(h) }
func (h heads[T]) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *heads[T]) Push(x any)   { *h = append(*h, x.(head[T])) }

// Less also orders a run and a slot of one execution, since the lines come from maps.
func (h heads[T]) Less(i, j int) bool {
	if order := h[i].compare(h[j].position); order != 0 {
		return order < 0
	}
	return h[i].line.shape < h[j].line.shape
}

// Pop returns nothing, which saves an allocation.
func (h *heads[T]) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}
