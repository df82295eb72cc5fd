package actors

import (
	"iter"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Package queue decides who is served next. The Dispatcher fills the queue from events and reads, begins a round
// whenever something may have become free, and proposes what that starts.

type (
	waiter = queue.Waiter[work]
	round  = queue.Round[work]
)

// work is what the Dispatcher has read of a waiter.
type work struct {
	def     *store.Definition
	version uint64          // of its job
	needs   orrery.Features // as in [store.JobExecution]
	home    fileHome

	overdue bool // of a run: it is being read to report that it found no member

	// Of a slot.
	read        *store.JobExecution
	previous    string        // the member of its latest attempt, or the one that it is pinned to
	absentSince time.Duration // by Boot; when it began to wait for that member; 0: it does not
}

func (k *work) job() *orrery.Job { return &k.def.Job }

// turnOf returns the turn of an execution. A roll that holds resources is served first: what a round kept for a run
// that waits for the roll would never be used.
func turnOf(x *orrerypb.ExecutionRecord) queue.Turn {
	turn := queue.Turn{Rank: x.GetRank(), Execution: orrery.ExecutionID(x.GetId())}
	if x.GetProgress().GetKeepsResources() {
		turn.Rank = 0
	}
	return turn
}

// newRound begins a round over the candidates.
func (d *Dispatcher) newRound(candidates []orrery.Candidate) *round {
	return d.queue.Round(queueCluster{d}, queue.Moment{Now: d.clock.now(), Boot: d.env.Boot(), Candidates: candidates})
}

// stepQueue moves the times of the waiters to a clock that has stepped, as the state has done with their executions.
func (d *Dispatcher) stepQueue(to Clock) {
	boot := d.env.Boot()
	if d.clock.Known() && to.Known() {
		d.queue.Step(to.At(boot).Sub(d.clock.At(boot)))
	}
}

// serveQueue offers what is free to all that wait.
func (d *Dispatcher) serveQueue() {
	backlog := &d.queue.Backlog
	first, hasBacklog := backlog.First()
	if !hasBacklog && d.queue.Lines() == 0 {
		return
	}
	round := d.newRound(d.candidates())
	if hasBacklog {
		round.Serve(first)
		if hasCapacity(round.Members(first.Rank)) {
			backlog.SweepAll()
		}
	}
	if !backlog.Sweeping() { // otherwise the sweep serves the others, in turn with its runs
		round.Finish()
	}
}

// sweep tries to place the runs of the backlog, from a given one on. Capacity that has just become free is offered to
// all of them, in order.
func (d *Dispatcher) sweep(from queue.Turn) {
	backlog := &d.queue.Backlog
	backlog.Add(from)
	if d.capacityFreed {
		from, _ = backlog.First()
	}
	if d.phase == dispatcherPlacing {
		backlog.Sweep(from)
	}
}

// readReady requests up to limit runs of the backlog, after a turn.
func (d *Dispatcher) readReady(after queue.Turn, limit int) (ref uint64) {
	return d.query(func(ref uint64) any {
		return ReadReady{ReplyTo: DispatcherName, Ref: ref, After: after.Execution, Rank: after.Rank, Limit: limit}
	})
}

// backlogRead serves a page of the backlog, and the waiters among its runs.
func (d *Dispatcher) backlogRead(page []store.JobExecution) {
	d.backlogRef = 0
	backlog := &d.queue.Backlog
	if backlog.Restart() {
		return
	}
	candidates := d.candidates()
	backlog.KeepFull(candidates)
	round := d.newRound(candidates)
	var turn queue.Turn
	for _, je := range page {
		turn = turnOf(je.Execution)
		round.Serve(turn)
		backlog.Visit(turn, func() queue.Outcome { return d.placeReady(je, round) })
	}
	backlog.NoteFull(round.Candidates)
	ended, left := backlog.EndPage(len(page), hasCapacity(round.Members(turn.Rank)))
	if ended {
		round.Finish()
	}
	if left {
		d.env.Emit(ProbeNoRoom)
	}
}

// queueCluster implements [queue.Cluster].
type queueCluster struct{ d *Dispatcher }

func (c queueCluster) Capacity(resource string) (int64, bool) { return c.d.catalog.Capacity(resource) }
func (c queueCluster) Running(id orrery.ExecutionID) int      { return len(c.d.executions[id]) }
func (c queueCluster) Uses(w *waiter) map[string]int64        { return c.d.catalog.Uses(w.Work.job()) }
func (c queueCluster) Knob(name string) bool                  { return c.d.env.Knob(name) }

func (c queueCluster) Kept(what queue.Kept) {
	c.d.env.Emit([...]Probe{
		queue.KeptResource:   ProbeKeptResource,
		queue.KeptMember:     ProbeKeptMember,
		queue.KeptEverything: ProbeKeptSeveral,
		queue.KeptHeadroom:   probeKeptHeadroom,
	}[what])
}

func (c queueCluster) Holdings() iter.Seq[queue.Holding] {
	return func(yield func(queue.Holding) bool) {
		for _, a := range c.d.attempts {
			held := queue.Holding{Execution: a.id.Execution, List: a.list, Member: a.member}
			if a.job != nil {
				held.Uses = c.d.catalog.Uses(a.job)
			}
			if !yield(held) {
				return
			}
		}
		slices.Values(c.d.holders.holdings(c.d.catalog))(yield)
	}
}

func (c queueCluster) placement(w *waiter) orrery.Placement {
	p := c.d.placementWithSlots(w.Work.job())
	p.Needs |= w.Work.needs
	return p
}

func (c queueCluster) Eligible(w *waiter, all []orrery.Candidate) (eligible []orrery.Candidate, p orrery.Placement) {
	p = c.placement(w)
	stays := w.Kind != queue.Run && c.d.staysOnMember(w)
	if w.Kind == queue.Run || w.IsNewItem() {
		all = w.Work.home.choose(all, p)
	}
	for _, m := range all {
		if (!stays || m.Member == w.Work.previous) && !w.Work.home.excludes(m) && p.Suits(m) {
			eligible = append(eligible, m)
		}
	}
	return eligible, p
}

func (c queueCluster) Choose(w *waiter, candidates []orrery.Candidate) []string {
	d := c.d
	if w.Kind == queue.Run {
		p := c.placement(w)
		if d.awaitsMember(p) {
			return nil
		}
		return p.Choose(candidates, uint64(w.Execution))
	}
	if d.awaitsWithdrawal(w) || d.awaitsBoot(w) || (!hasCapacity(candidates) && !d.staysOnMember(w)) {
		return nil
	}
	members := d.chooseForSlot(w, candidates)
	if len(c.Uses(w)) == 0 && lags(members, candidates) &&
		!lags(d.chooseForSlot(w, d.unreserved(candidates)), candidates) {
		d.awaitsRelease = true
		return nil
	}
	return members
}

func (c queueCluster) Start(w *waiter, members []string, candidates []orrery.Candidate) {
	d := c.d
	places := d.reserve(candidates, members, costOfJob(w.Work.job()))
	if w.Kind == queue.Run {
		d.noteAway(w.Work.job(), w.Work.home, places)
	}
	item := d.firstAttempts(uint64(w.Execution), w.Work.version, places)
	item.Slots[0].Slot = uint32(w.Slot)
	item.Slots[0].N = uint32(w.Attempt)
	if len(c.Uses(w)) == 0 && w.Kind != queue.Run {
		item.JobVersion = 0 // it is granted nothing that an edit could change
		d.assigns = append(d.assigns, assignment{item: item, places: places})
		return
	}
	g := &grant{def: w.Work.def, slot: w.Slot, places: places}
	d.holders.grants[w.Execution] = append(d.holders.grants[w.Execution], g)
	d.assigns = append(d.assigns, assignment{item: item, grant: g})
}
