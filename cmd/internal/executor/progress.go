package executor

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Waits returns the attempts that wait, including test runs, oldest first.
func (c *Client) Waits() (waits []task.Wait) {
	c.eachRunning(func(fence execution.Fence, a *attempt) {
		if text := a.progress.GetWait(); text != "" {
			waits = append(waits, task.Wait{
				Execution: uint64(attemptID(a).Execution),
				Fence:     fence,
				Job:       a.run.GetJob(),
				Text:      text,
				Since:     wire.Time(a.progress.GetSinceNs()),
			})
		}
	})
	slices.SortFunc(waits, func(a, b task.Wait) int { return cmp.Compare(a.Fence, b.Fence) })
	return waits
}

// Dependent returns the number of running attempts that need this member: all but the pods whose gate is open.
func (c *Client) Dependent() (n int) {
	c.eachRunning(func(_ execution.Fence, a *attempt) {
		if !a.progress.GetIndependent() {
			n++
		}
	})
	return n
}

// HandBack ends the attempts that wait before their pods can run, so that the leader places them again. It returns
// the fencing tokens that identify those attempts.
func (c *Client) HandBack() (fences []execution.Fence) {
	c.eachRunning(func(fence execution.Fence, a *attempt) {
		if a.progress.GetWait() != "" && !a.progress.GetIndependent() {
			fences = append(fences, fence)
		}
	})
	for _, fence := range fences {
		c.End(fence, execution.ReasonShutdown)
	}
	return fences
}

// Holds reports whether an attempt runs, or has a result that is not forgotten yet.
func (c *Client) Holds(fence execution.Fence) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, a := c.lookup(fence)
	return a != nil
}

func (c *Client) eachRunning(f func(execution.Fence, *attempt)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		for fence, a := range p.attempts {
			if a.running {
				f(fence, a)
			}
		}
	}
}

// started reports the start of an attempt to the Executor. Later progress stays in the client.
func (p *peer) started(s *supervisorpb.Started) {
	fence := execution.Fence(s.GetFence())
	p.c.mu.Lock()
	a := p.attempts[fence]
	known := a != nil && a.progress != nil
	withdrawn := a != nil && a.withdrawn // a call counts as started while it connects
	if a != nil && !withdrawn {
		if !known {
			a.limit(a.timeout, a.grace) // the start may have been slow
		}
		a.progress = s.GetProgress()
		if a.progress.GetNeedsSecrets() {
			p.markDirty(fence)
		}
	}
	p.c.mu.Unlock()
	if !known && !withdrawn {
		p.c.deliver(actors.ProcessStarted{Fence: fence})
	}
}
