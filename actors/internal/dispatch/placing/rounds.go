package placing

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/store"
)

// Rounds gives free capacity and resources to the work that waits. A round is one pass over the waiting work, in the
// order of package queue, with one snapshot of the eligible members.
type Rounds struct {
	lead         *leadership.State
	members      *members.Table
	attempts     *attempts.Table
	eligibility  *attempts.Eligibility
	queue        *waitQueue
	reservations *Reservations
	resources    *Resources
	assigns      *Assigns
	backlog      *Backlog
	attendance   *Attendance
	affinity     *Affinity

	// The job or host that has filled a member cannot use its spare capacity, and most of the backlog may be its runs.
	// Reading the whole backlog for the few runs that can is costly, so most sweeps only look at the new ones.
	seeksSpare    bool         // this sweep reads on although only spare capacity is left
	seekSpareFrom actor.Uptime // when a tick may set seeksSpare again
}

// restPerPage is how long no sweep seeks spare capacity after one has, for each page that it has read. A page takes a few
// milliseconds, so these sweeps cost at most a few percent.
const restPerPage = 100 * time.Millisecond

func (r *Rounds) begin(candidates []placement.Candidate) *round {
	return r.queue.Round(cluster{r}, queue.Moment{Now: r.lead.Now(), Boot: r.lead.Env.Boot(), Candidates: candidates})
}

// Tick lets the next sweep seek spare capacity, unless the last one that did was too recent.
func (r *Rounds) Tick() { r.seeksSpare = r.seeksSpare || r.lead.Uptime() >= r.seekSpareFrom }

// Serve runs a round, and costs nothing if no work waits. The waiters that come before the backlog's first run are
// served at once. If capacity is left, a sweep begins, and ServePage serves the later waiters in order with the
// backlog's runs.
func (r *Rounds) Serve() {
	backlog := &r.queue.Backlog
	first, hasBacklog := backlog.First()
	if !hasBacklog && r.queue.Lines() == 0 {
		return
	}
	round := r.begin(r.eligibility.Candidates())
	if hasBacklog {
		round.Serve(first)
		if members.HaveCapacity(round.Members(first.Rank)) {
			backlog.SweepAll()
		}
	}
	if !backlog.Sweeping() {
		round.Finish()
	}
}

// ServePage places the runs of a page of the backlog. Before each run, it serves the waiters whose turn comes earlier.
func (r *Rounds) ServePage(page []store.JobExecution) {
	r.backlog.pageArrived()
	backlog := &r.queue.Backlog
	if backlog.Restart() {
		return
	}
	candidates := r.eligibility.Candidates()
	backlog.KeepFull(candidates)
	round := r.begin(candidates)
	var turn queue.Turn
	for _, je := range page {
		turn = turnOf(je.Execution)
		round.Serve(turn)
		backlog.Visit(turn, func() queue.Outcome { return r.placeRun(je, round) })
	}
	left := round.Members(turn.Rank)
	readsOn := r.hasRoom(left) || (members.HaveSpare(left) && backlog.SkipToArrival(len(page)))
	backlog.NoteFull(round.Candidates)
	ended, leftWaiting := backlog.EndPage(len(page), readsOn)
	if ended {
		r.seeksSpare = false
		round.Finish()
	}
	if leftWaiting {
		r.lead.Env.Emit(actor.ProbeNoRoom)
	}
}

// hasRoom reports whether a sweep should read another page, and accounts for one that only seeks spare capacity.
func (r *Rounds) hasRoom(candidates []placement.Candidate) bool {
	if members.HaveCapacity(candidates) {
		return true
	}
	if !r.seeksSpare || !members.HaveSpare(candidates) {
		return false
	}
	r.seekSpareFrom = max(r.seekSpareFrom, r.lead.Uptime()).Add(restPerPage)
	return true
}

// placeRun chooses all members for a run of the backlog, and queues the assignment.
func (r *Rounds) placeRun(je store.JobExecution, in *round) queue.Outcome {
	x, job := je.Execution, &je.Definition.Job
	p := r.lead.Placement(job)
	p.Host = attempts.HolderOf(job, x).Host
	if r.attendance.mustWait(p) || (r.lead.Env.Knob(actor.KnobStarveAJob) && strings.HasPrefix(job.Name, "starved")) {
		return queue.NoMembers
	}
	candidates := homeOf(x).narrow(in.Members(x.GetRank()), p)
	reserved := r.reservations.choose(in, p, candidates, x.GetId())
	if reserved == nil && p.Choose(members.Idle(candidates), x.GetId()) == nil {
		return queue.NoMembers
	}
	if reserved == nil {
		return queue.MembersFull
	}
	r.attendance.listAwayForJob(job, homeOf(x), reserved)
	item := r.assigns.firstAttempts(x.GetId(), x.GetJobVersion(), reserved)
	r.assigns.add(assignment{item: item, reserved: reserved, swept: true})
	return queue.Placed
}

// placementOf returns the placement of a waiter, with what the waiter uses of each member.
func (r *Rounds) placementOf(w *waiter) placement.Placement {
	p := r.lead.PlacementWithSlots(w.Work.job())
	p.Host = w.Work.holder.Host
	return p
}

// awaitsWithdrawal reports whether a slot without an attempt must wait while other attempts of its execution are being
// withdrawn. Once all are, the state has the whole execution placed anew. An assignment of this slot that arrived after
// that would start the execution on this one member only.
func (r *Rounds) awaitsWithdrawal(w *waiter) bool {
	return w.Kind == queue.Part &&
		slices.ContainsFunc(r.attempts.OfExecution(w.Execution), (*attempts.Attempt).IsBeingLost)
}

// cluster answers the questions of a round. It implements [queue.Cluster], which documents the methods.
type cluster struct{ rounds *Rounds }

func (c cluster) Capacity(resource string) (int64, bool) {
	return c.rounds.lead.Catalog.Capacity(resource)
}
func (c cluster) Holdings() iter.Seq[queue.Holding] { return c.rounds.resources.holdings }
func (c cluster) Running(id execution.ID) int       { return len(c.rounds.attempts.OfExecution(id)) }
func (c cluster) Uses(w *waiter) map[string]int64   { return c.rounds.lead.Catalog.Uses(w.Work.job()) }
func (c cluster) Knob(name string) bool             { return c.rounds.lead.Env.Knob(name) }

func (c cluster) Kept(what queue.Kept) {
	c.rounds.lead.Env.Emit([...]actor.Probe{
		queue.KeptResource:   actor.ProbeKeptResource,
		queue.KeptMember:     actor.ProbeKeptMember,
		queue.KeptEverything: actor.ProbeKeptSeveral,
		queue.KeptHeadroom:   actor.ProbeKeptHeadroom,
		queue.KeptMore:       actor.ProbeKeptMore,
	}[what])
}

func (c cluster) Eligible(
	w *waiter, all []placement.Candidate,
) (eligible []placement.Candidate, p placement.Placement) {
	p = c.rounds.placementOf(w)
	stays := w.Kind != queue.Run && c.rounds.affinity.staysOnMember(w)
	if w.Kind == queue.Run || w.IsNewItem() {
		all = w.Work.home.narrow(all, p)
	}
	for _, m := range all {
		if (!stays || m.Member == w.Work.previous) && !w.Work.home.excludes(m) && p.Suits(m) {
			eligible = append(eligible, m)
		}
	}
	return eligible, p
}

func (c cluster) Choose(w *waiter, candidates []placement.Candidate) []string {
	r := c.rounds
	if w.Kind == queue.Run {
		p := r.placementOf(w)
		if r.attendance.mustWait(p) {
			return nil
		}
		return p.Choose(candidates, uint64(w.Execution))
	}
	if r.awaitsWithdrawal(w) || r.affinity.awaitsBootRecord(w) ||
		(!members.HaveSpare(candidates) && !r.affinity.staysOnMember(w)) {
		return nil
	}
	chosen := r.affinity.choose(w, candidates)

	// An attempt can count twice, as load and as a reservation, between its event and the outcome of its command. A
	// good member may then seem full for a moment. That moment is worth waiting for if the alternative is a slow
	// member.
	if len(c.Uses(w)) == 0 && anySlow(chosen, candidates) &&
		!anySlow(r.affinity.choose(w, r.reservations.ignoredIn(candidates)), candidates) {
		return nil
	}
	return chosen
}

func (c cluster) Start(w *waiter, chosen []string, candidates []placement.Candidate) {
	r := c.rounds
	reserved := r.reservations.reserve(candidates, chosen, w.Work.holder, job.Cost(w.Work.job()))
	if w.Kind == queue.Run {
		r.attendance.listAwayForJob(w.Work.job(), w.Work.home, reserved)
	}
	item := r.assigns.firstAttempts(uint64(w.Execution), w.Work.version, reserved)
	item.Slots[0].Slot = uint32(w.Slot)
	item.Slots[0].N = uint32(w.Attempt)
	if len(c.Uses(w)) == 0 && w.Kind != queue.Run {
		item.JobVersion = 0 // the slot gets no resources, so an edit of the job cannot invalidate the assignment
		r.assigns.add(assignment{item: item, reserved: reserved})
		return
	}
	r.assigns.add(assignment{item: item, grant: r.resources.grantTo(w, reserved)})
}

// anySlow reports whether one of the chosen members is overloaded or behind a poor link.
func anySlow(chosen []string, candidates []placement.Candidate) bool {
	return slices.ContainsFunc(candidates, func(c placement.Candidate) bool {
		return c.Lags && slices.Contains(chosen, c.Member)
	})
}
