package attempts

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// finishEvery is the usual minimum time between two Finish commands. Results are less urgent than due times. Under
	// load they share entries, which leaves the log and the disks free for starts.
	finishEvery = 20 * time.Millisecond

	// maxResults bounds the results that wait for the log to what fits into a few entries. Further results are dropped,
	// and their members repeat them.
	maxResults = 16 * leadership.MaxItems
)

// FinishTimer says that finishEvery has passed, so the next Finish command may be proposed.
type FinishTimer = finishTurn

// finishTurn is the name under which traces and recordings know [FinishTimer].
type finishTurn struct{ term uint64 }

// Term returns the leadership that has set the timer.
func (t finishTurn) Term() uint64 { return t.term }

// Results carries the results of attempts into the log, in one Finish command at a time. A member keeps and repeats a
// result until the leader acknowledges it, and the leader does so only once the result is in the state.
type Results struct {
	lead        *leadership.State
	members     *members.Table
	table       *Table
	strays      *Strays
	eligibility *Eligibility

	known  map[resultKey]bool     // the results that are queued, pending or failed, so that repetitions are ignored
	queue  []*orrerypb.FinishItem // the results for the next commands
	failed []*orrerypb.FinishItem // the results whose command was not applied; the next tick queues them again
	urgent bool                   // further slots of a fan-out wait for a result in the queue

	pending    bool         // a Finish command awaits its outcome
	proposedAt actor.Uptime // when the latest Finish command was proposed
	stopDelay  func()       // stops the FinishTimer; nil if that timer is not set

	arrived   int // how many results of quick attempts have arrived since countedAt
	countedAt actor.Uptime
	perSecond int
}

// quickAttempt is the run time from which a result does not count toward [Results.PerSecond]. Thousands of calls that
// time out together show that their host is the limit, and not the servers.
const quickAttempt = 5 * time.Second

// resultKey identifies a result. It includes the sender, so that a forged result does not displace the true one.
type resultKey struct {
	member string
	fence  execution.Fence
}

// Arrival is a result between [Results.Receive] and [Results.Enqueue].
type Arrival struct {
	done    *orrerypb.AttemptDone
	awaited bool // the result is that of a stray which blocks its member
}

// Receive is the first step of handling a result: it updates the stray that the result belongs to, if there is one. The
// caller reacts to unblocked, which [Strays] explains, and then passes the arrival to Enqueue.
func (r *Results) Receive(done *orrerypb.AttemptDone) (arrival Arrival, unblocked bool) {
	if r.lead.Env.Knob(actor.KnobAckBeforeCommit) {
		r.sendAck(done.GetMember(), done.GetAttempt())
	}
	awaited, unblocked := r.strays.noteResult(done.GetMember(), done.GetAttempt())
	return Arrival{done, awaited}, unblocked
}

// Enqueue queues a result for the log, even if its attempt is no longer open. The state decides what a late result
// means.
func (r *Results) Enqueue(arrival Arrival) {
	done := arrival.done
	refused := done.GetRefused()
	avoidable := false
	if a := r.table.subjectOf(done); a != nil {
		if refused {
			a.member.FailedStartAt = r.lead.Uptime()
			avoidable = r.eligibility.isRefusalAvoidable(a)
		}
		a.ended = true
		r.table.setHeld(a, true)
		if done.GetRefused() && a.job != nil && a.job.Executor == option.ExecutorDocker {
			r.eligibility.noteNoEngine(a.member)
		}
		p := a.execution.GetProgress()
		r.urgent = r.urgent || p.GetWaiting()+p.GetDue() > 0
	} else {
		if members.FromRemote(done) && !arrival.awaited && !r.admitClaim(done.GetMember()) {
			return
		}
		if r.table.IsComplete() {
			r.lead.Env.Emit(actor.ProbeResultLate)
		}
	}
	key := resultKey{done.GetMember(), fenceOf(done.GetAttempt())}
	if r.known[key] || len(r.known) >= maxResults {
		return
	}
	r.known[key] = true
	if took := done.GetResult().GetFinishedNs() - done.GetResult().GetStartedNs(); time.Duration(took) < quickAttempt {
		r.arrived++
	}
	r.queue = append(r.queue, &orrerypb.FinishItem{
		Attempt: done.GetAttempt(), Result: done.GetResult(), Member: done.GetMember(), Admission: done.GetAdmission(),
		Refused: refused, Avoidable: avoidable,
	})
}

// admitClaim counts a remote worker's result for an attempt that the worker is not known to have, and reports whether
// to queue it. Such results may be invented, so they must not crowd out expected ones. The worker repeats a dropped
// result.
func (r *Results) admitClaim(worker string) bool {
	sender := r.members.Find(worker)
	if sender == nil {
		return false
	}
	allowed := r.strays.countClaim(sender)
	return allowed && len(r.known) < leadership.MaxItems
}

// Haste says whether the next Finish command waits for finishEvery to pass.
type Haste uint8

// The degrees of haste.
const (
	Paced    Haste = iota // the command waits, unless slots of a fan-out wait for one of its results
	AtOnce                // the command does not wait, because other runs need the capacity that it frees
	WithNext              // the command does not wait, and shares its entry with the caller's next proposal
)

// FinishProposal is a pending Finish command.
type FinishProposal struct{ batch []*orrerypb.FinishItem }

// Propose proposes as many queued results as fit into one command, unless a Finish command is pending.
func (r *Results) Propose(haste Haste) {
	mayWait := r.stopDelay != nil && haste == Paced && !r.urgent
	if r.pending || len(r.queue) == 0 || mayWait {
		return
	}
	if r.stopDelay != nil {
		r.stopDelay()
		r.stopDelay = nil
	}
	// The bytes are bounded as well as the count, because a result may hold a long list.
	n := 0
	for most, size := min(r.lead.BatchSize(), len(r.queue)), 0; n < most && size < actor.MaxEntryBytes; n++ {
		size += codec.Size(r.queue[n])
	}
	batch := r.queue[:n:n]
	r.queue = r.queue[n:]
	r.pending = true
	r.proposedAt = r.lead.Uptime()
	r.urgent = r.urgent && len(r.queue) > 0
	command := &orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: batch}}}
	r.lead.Submit(actor.Propose{Command: r.lead.Stamp(command), More: haste == WithNext}, FinishProposal{batch})
}

// Proposed handles the outcome of a Finish command, and returns the results that are now in the state. The caller must
// pass each to Acknowledge. An applied command proves that the state has its results, even if it changed nothing.
func (r *Results) Proposed(p FinishProposal, outcome actor.Proposed) (applied []*orrerypb.FinishItem) {
	r.pending = false
	if left := finishEvery - r.lead.Since(r.proposedAt); left > 0 {
		r.stopDelay = r.lead.Env.After(left, FinishTimer{r.lead.Term})
	}
	if !actor.TookEffect(outcome) {
		r.lead.Env.Emit(actor.ProbeResultAgain)
		r.failed = append(r.failed, p.batch...)
		return nil
	}
	return p.batch
}

// Acknowledge tells a member that the state has one of its results, so that the member may forget the result.
func (r *Results) Acknowledge(item *orrerypb.FinishItem) {
	delete(r.known, resultKey{item.GetMember(), fenceOf(item.GetAttempt())})
	r.sendAck(item.GetMember(), item.GetAttempt())
}

func (r *Results) sendAck(member string, ref *orrerypb.AttemptRef) {
	to := actor.AddressOn(r.lead.Env, member, actor.ExecutorName)
	r.lead.Env.Send(to, &orrerypb.AttemptDoneAck{Fence: ref.GetFence()})
}

// EndDelay handles a [FinishTimer].
func (r *Results) EndDelay() { r.stopDelay = nil }

// RequeueFailed queues the results again whose command was not applied.
func (r *Results) RequeueFailed() {
	r.queue = append(r.queue, r.failed...)
	r.failed = nil
}

// MeasureRate ends one period of counting results, and begins the next.
func (r *Results) MeasureRate() {
	now := r.lead.Uptime()
	r.perSecond = int(time.Duration(r.arrived) * time.Second / max(now.Sub(r.countedAt), 1))
	r.arrived = 0
	r.countedAt = now
}

// PerSecond returns the rate at which new results of quick attempts arrived between the last two calls of MeasureRate.
func (r *Results) PerSecond() int { return r.perSecond }
