package merge

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/store"
)

// assigned is an attempt as the log has it.
type assigned struct {
	event    *orrerypb.Event
	from, to time.Duration // of its assignment and of the first report of its end; to < 0: none
	result   *orrerypb.Result
}

// ran returns the processes of the executions that began in the known part of the log. What a
// member did while it was not recorded, it has reported to the log.
func (r *Run) ran(h *promise.History) (all []promise.Process) {
	log := readAttempts(h)
	newest := orrery.Fence(h.Opening.Meta.GetLastFence())
	for fence := range log {
		newest = max(newest, fence)
	}
	for _, p := range r.started {
		a := log[p.Fence]
		if uint64(p.Attempt.Execution) <= h.Opening.Meta.GetLastExecution() || len(h.Commits) == 0 {
			continue
		}
		if p.Fence > newest {
			continue // the servers' recordings lack their end, and the assignment with it
		}
		if p.Ended < 0 && a != nil && a.to >= 0 {
			p.end(r, wire.ToResult(a.result))
		}
		if p.Ended < 0 && r.unwatched(p) {
			p.Ended, p.PowerLost = max(p.Started, p.life.to), true // nobody knows
		}
		all = append(all, p.Process)
	}
	for fence, a := range log {
		if a.to >= 0 && a.result.GetStartedNs() != 0 && r.processes[processKey{a.event.GetMember(), fence}] == nil {
			all = append(all, r.reported(fence, a))
		}
	}
	r.setClocks(all, log)
	slices.SortStableFunc(all, func(a, b promise.Process) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Fence, b.Fence))
	})
	return all
}

// unwatched reports whether a process may have ended without a trace: its agent ended, and no
// later one was recorded to the end.
func (r *Run) unwatched(p *process) bool {
	return p.life.to < r.end()-lastSecond
}

// lastSecond is what a recording may lack of its end.
const lastSecond = 2 * time.Second

// end returns the time of the last recorded step.
func (r *Run) end() (last time.Duration) {
	for _, l := range r.Lives {
		last = max(last, l.to)
	}
	return last
}

func readAttempts(h *promise.History) map[orrery.Fence]*assigned {
	log := map[orrery.Fence]*assigned{}
	for i := range h.Commits {
		c := &h.Commits[i]
		for _, e := range c.Events {
			if e.GetKind() == store.EventAttemptAssigned && e.GetExecution() > h.Opening.Meta.GetLastExecution() {
				log[orrery.Fence(e.GetAttempt().GetFence())] = &assigned{event: e, from: c.At, to: -1}
			}
		}
		for _, command := range c.Entry.GetCommands() {
			for _, item := range command.GetFinish().GetItems() {
				if a := log[orrery.Fence(item.GetAttempt().GetFence())]; a != nil && a.to < 0 {
					a.to, a.result = c.At, item.GetResult()
				}
			}
		}
	}
	return log
}

// reported returns a process that only the log knows.
func (r *Run) reported(fence orrery.Fence, a *assigned) promise.Process {
	id, _ := wire.ToAttempt(a.event.GetAttempt())
	p := process{Process: promise.Process{
		Member: a.event.GetMember(), Incarnation: a.event.GetIncarnation(), Attempt: id, Fence: fence,
		Job: a.event.GetJob(), UID: orrery.UID(a.event.GetUid()), Exclusive: r.orders[uint64(fence)].GetExclusive(),
	}}
	p.end(r, wire.ToResult(a.result))
	return p.Process
}

// apart is by how much clocks that are set by a time server may differ.
const apart = 100 * time.Millisecond

// setClocks moves the processes of each member to the time of the log. An attempt starts after its
// assignment and ends before its report, which bounds the difference of the clocks from both
// sides. What remains below the usual difference is put right, so that only more counts.
func (r *Run) setClocks(all []promise.Process, log map[orrery.Fence]*assigned) {
	type bounds struct{ low, high time.Duration }
	ahead := map[string]*bounds{}
	for i := range all {
		p := &all[i]
		a := log[p.Fence]
		if a == nil || a.event.GetMember() != p.Member {
			continue
		}
		b := ahead[p.Member]
		if b == nil {
			b = &bounds{-1 << 62, 1 << 62}
			ahead[p.Member] = b
		}
		b.low = max(b.low, a.from-p.Started)
		if a.to >= 0 && p.Ended >= 0 {
			b.high = min(b.high, a.to-p.Ended)
		}
	}
	for i := range all {
		p := &all[i]
		b, a := ahead[p.Member], log[p.Fence]
		if b == nil || a == nil {
			continue
		}
		shift := min(max(0, b.low), max(b.high, 0))
		if b.high < 0 {
			shift = max(b.high, min(0, b.low))
		}
		p.Started += shift
		if p.Ended >= 0 {
			p.Ended += shift
		}
		if early := a.from - p.Started; early > 0 && early < apart {
			p.Started = a.from
		}
		if a.to >= 0 && p.Ended > a.to && p.Ended-a.to < apart {
			p.Ended = a.to
		}
		if p.Ended >= 0 {
			p.Ended = max(p.Ended, p.Started)
		}
	}
}
