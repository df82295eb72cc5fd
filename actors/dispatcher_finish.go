package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// finishes queues results for the log, each once.
type finishes struct {
	known     map[orrery.Fence]bool
	queue     []finish
	failed    []finish      // not applied; proposed again at the next tick
	busy      bool          // a Finish is pending
	since     time.Duration // by Boot; when the last one was proposed
	stopDelay func()        // stops the wait for finishEvery; nil: that has passed
}

// finishTurn is a timer of the Dispatcher: the next Finish may be proposed.
type finishTurn struct{ term uint64 }

// finishEvery is the minimum time between two Finishes. Ends are less urgent than due times: under load
// they share entries, which leaves the log and the disks to starts. The minimum does not apply to results
// that can share an entry with a Fire, or that free capacity for which other executions wait.
const finishEvery = 20 * time.Millisecond

type finish struct {
	item   *orrerypb.FinishItem
	member string // receives the acknowledgement
}

// maxFinishes bounds the pending results to a few entries' worth. Further ones are dropped, and
// repeated by their members.
const maxFinishes = 16 * maxItems

// requeue moves the results that were not applied back into the queue.
func (f *finishes) requeue() {
	f.queue = append(f.queue, f.failed...)
	f.failed = nil
}

// attemptDone submits a result, even a late one: the state decides what it means. The member
// keeps it until then.
func (d *Dispatcher) attemptDone(m *orrerypb.AttemptDone) {
	_, fence := wire.ToAttempt(m.GetAttempt())
	if d.env.Knob(KnobAckBeforeCommit) {
		d.acknowledge(m.GetMember(), fence)
	}
	delete(d.strays, fence)
	if a := d.current(m.GetAttempt(), m.GetMember()); a != nil {
		a.ended = true
		d.setHeld(a, true)
	} else if d.mirrored {
		d.env.Emit(ProbeResultLate)
	}
	if d.finishes.known[fence] || len(d.finishes.known) >= maxFinishes {
		return
	}
	d.finishes.known[fence] = true
	d.finishes.queue = append(d.finishes.queue, finish{
		item:   &orrerypb.FinishItem{Attempt: m.GetAttempt(), Result: m.GetResult()},
		member: m.GetMember(),
	})
}

// proposeFinish proposes the results, one Finish at a time: those that arrive until finishEvery
// has passed share the next one. more says that a Fire or an Assign follows at once, in the same entry.
func (d *Dispatcher) proposeFinish(more bool) {
	f := &d.finishes
	if f.busy || len(f.queue) == 0 || f.stopDelay != nil && !more && !d.ready.backlogged {
		return
	}
	if f.stopDelay != nil {
		f.stopDelay()
		f.stopDelay = nil
	}
	n := min(d.batchSize(), len(f.queue))
	batch := f.queue[:n:n]
	f.queue, f.busy, f.since = f.queue[n:], true, d.env.Boot()
	command := &orrerypb.Finish{}
	for _, one := range batch {
		command.Items = append(command.Items, one.item)
	}
	d.submit(Propose{Command: d.stamp(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: command}}), More: more}, finishProposed{batch})
}

type finishProposed struct{ batch []finish }

// settle acknowledges results that are in the state. Only an applied Finish proves that, even
// if it changed nothing; otherwise it is proposed again.
func (f finishProposed) settle(d *Dispatcher, p Proposed) {
	d.finishes.busy = false
	if left := d.finishes.since + finishEvery - d.env.Boot(); left > 0 {
		d.finishes.stopDelay = d.env.After(left, finishTurn{d.term})
	}
	if !tookEffect(p) {
		d.env.Emit(ProbeResultAgain)
		d.finishes.failed = append(d.finishes.failed, f.batch...)
		return
	}
	for _, f := range f.batch {
		fence := orrery.Fence(f.item.GetAttempt().GetFence())
		delete(d.finishes.known, fence)
		d.acknowledge(f.member, fence)
	}
}

func (d *Dispatcher) acknowledge(member string, fence orrery.Fence) {
	d.env.Send(memberAddress(d.env, member, ExecutorName), &orrerypb.AttemptDoneAck{Fence: uint64(fence)})
}
