package reference

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Part is the part of a run for one member or item: its attempts, one after the other.
type Part struct {
	Item
	Run    *Run
	Member string // of the latest attempt
	N      int    // how many attempts it has had
	State  State

	assigned, launched, exited time.Duration
	retryAt, retryBy           time.Duration
	stranded                   bool   // the member that its retry needs is gone
	passed                     bool   // its retry has passed its turn, and has not begun since
	retried                    bool   // an attempt did not succeed
	resumed                    bool   // its latest attempt had been lost
	final                      bool   // and had ended it, so no other follows
	provisional                bool   // its latest attempt is lost, and its member has not reported on it
	retriedBefore              bool   // retried, before that loss
	runsAtLoss                 int    // how many runs there were at that loss; 0 once the attempt is known to run on
	former                     string // the member of the attempt before
	result                     Result
	outcome                    Outcome
	reason                     string

	standing  standing
	marker    *Run          // the repair with which a person has marked it as done
	taker     *Run          // it does the same work, so the part gets no further attempt
	source    *Part         // its row in the run that its own follows; nil: that follows none
	cancelled time.Duration // when a person cancelled it alone; 0: nobody has
}

// stopping returns why a part gets no further attempts, or "".
func (p *Part) stopping() string {
	if p.Run.stopping == "" && p.cancelled != 0 {
		return "user"
	}
	return p.Run.stopping
}

// stopped returns since when a part is stopping.
func (p *Part) stopped() time.Duration { return cmp.Or(p.cancelled, p.Run.stopped) }

// State is the state of the latest attempt of a part.
type State int

// The states, in their order.
const (
	Assigned State = iota
	Running
	Exited  // and the scheduler does not know yet
	Idle    // the next attempt has no member yet
	Pending // the first attempt waits for its turn
	Ended
)

// Result is how a process has ended.
type Result struct {
	Reason  string // "": it succeeded
	Exit    int
	Results map[string]string
	Took    time.Duration // by its member's clock
}

// Assign gives a ready run to some members; one with items, its first item. The parts that are due are then
// Assigned. It fails if the run may not start there.
func (s *Scheduler) Assign(r *Run, members []string) error {
	defer s.settle(r.Job)
	if r.Phase != Ready {
		return errors.New("it may not start yet")
	}
	if s.WaitsAgain(r) {
		return errors.New("its wait_for was no longer met")
	}
	if r.hasDueTime() && s.Now > s.expiry(r) {
		return errors.New("its start deadline had passed")
	}
	err := s.checkChoice(r, nil, members)
	if r.LacksItems() {
		s.endWithoutItems(r)
	} else {
		s.start(r, members)
	}
	return err
}

func (s *Scheduler) start(r *Run, members []string) {
	r.Phase = Started
	r.started = s.Now
	r.unplaced = false
	r.starved = false
	r.addParts(members)
	first := r.Parts[r.firstAtHome(members[0]):]
	for i, p := range first[:min(len(members), r.StartsWith(len(members)))] {
		p.Member = members[i]
		p.N = 1
		p.State = Assigned
		p.assigned = s.Now
	}
	s.makePartsDue(r)
	s.keepResources(r)
	s.notifyStart(r)
}

// RetryAt returns when the next attempt of an idle part is due at the earliest.
func (p *Part) RetryAt() time.Duration { return p.retryAt }

// Retry gives the next attempt of a part to a member. It fails if none is due, or if it may not run there.
func (s *Scheduler) Retry(p *Part, member string) error {
	switch {
	case p.State == Pending:
		return errors.New("it was not its turn")
	case p.State != Idle:
		return errors.New("no further attempt is due")
	case s.holdsPart(p):
		return errors.New("it was held")
	}
	err := s.checkChoice(p.Run, p, []string{member})
	if r := p.Run; r.started == 0 {
		r.started = s.Now
		s.keepResources(r)
		s.notifyStart(r)
	}
	p.former = p.Member
	p.Member = member
	p.N = p.N + 1
	p.State = Assigned
	p.assigned = s.Now
	p.stranded = false
	p.passed = false
	p.resumed = false
	return err
}

// processStep says what a member must do next for an attempt.
func (s *Scheduler) processStep(p *Part) Step {
	r := p.Run
	of := Subject{Job: r.Job, Run: r, Part: p}
	_, err := p.Values()
	switch {
	case r.Def.Elsewhere || p.State >= Idle:
		return step(of, Never)
	case p.State == Exited:
		of.Kind = Report
		return step(of, p.exited)
	case p.State == Running:
		at, _ := p.Limit()
		// Without a limit it still ends, when it will.
		of.Kind = Kill
		at = min(at, Never-1)
		return Step{of, at, min(at+r.Def.KillGrace, Never)}
	case p.stopping() != "":
		of.Kind = Report
		return step(of, p.stopped())
	case s.memberIsFull(p):
		return step(of, Never)
	case err != nil:
		of.Kind = Report
		return step(of, p.assigned)
	}
	of.Kind = Launch
	return step(of, p.assigned)
}

// memberIsFull reports whether an attempt must wait for a slot on the member that it was given to.
func (s *Scheduler) memberIsFull(p *Part) bool {
	m := s.member(p.Member)
	has, limited := m.Has[slots]
	if !limited {
		return false
	}
	used := amounts{}
	for _, r := range s.open {
		for _, o := range r.Parts {
			isAhead := o.State == Running || (o.State == Assigned && o.assigned < p.assigned)
			if o != p && o.Member == p.Member && isAhead {
				s.take(used, r, []string{m.Name}, true)
			}
		}
	}
	_, needs := s.uses(p.Run)
	return used[site{m.Name, slots}]+needs[slots] > has+used.spareFor(m.Name, p.Run.Job.Name)
}

// Limit returns when and why a running process gets TERM. KILL follows after the job's kill_grace.
func (p *Part) Limit() (at time.Duration, reason string) {
	at, reason = Never, ""
	if p.Run.Def.Timeout > 0 {
		at, reason = p.launched+p.Run.Def.Timeout, "timeout"
	}
	if p.stopping() != "" && p.stopped() < at {
		at, reason = max(p.stopped(), p.launched), p.stopping()
	}
	return at, reason
}

// Exit notes that a process has ended.
func (s *Scheduler) Exit(p *Part) {
	p.State = Exited
	p.exited = s.Now
}

// lossReasons are those for which a process ends through no fault of its own.
var lossReasons = []string{"cut_off", "shutdown", "restarted", "silent", "refused"}

// Report records the end of an attempt, or that it is lost. It fails if nothing explains that end.
func (s *Scheduler) Report(p *Part, result Result) error {
	r, err := p.Run, p.explains(result.Reason)
	if p.State >= Idle {
		return errors.New("it has no attempt")
	}
	defer s.settle(r.Job)
	s.free(p)
	p.result = result
	p.provisional = false
	outcome := Failed
	switch {
	case result.Reason == "":
		if !r.FansOut() {
			r.Job.trouble.succeeded(s.Now-p.assigned, result.Took)
		}
		s.endPart(p, Succeeded, "")
		s.withdrawManualRun(p)
		return err
	case result.Reason == "start_deadline":
		s.reportMissed(r)
		if p.stopping() == "" {
			s.endPart(p, Skipped, result.Reason)
			return err
		}
	case slices.Contains(lossReasons, result.Reason):
		outcome = Lost
	}
	p.retried = true
	p.outcome = outcome
	switch {
	case p.stopping() != "":
		s.endPart(p, stopOutcome(p.stopping()), p.stopping())
	case r.retries(p, outcome) && p.passed:
		p.State = Pending
		s.makePartsDue(r)
	case r.retries(p, outcome) && p.resumed: // the back-off after its loss continues
		p.State = Idle
		p.retryBy = max(p.retryBy, s.Now)
	case r.retries(p, outcome):
		delay := r.Def.backoff(p.N)
		jitter := delay * time.Duration(r.Def.Backoff.Jitter) / time.Duration(scenario.Always)
		p.State = Idle
		p.retryAt = s.Now + delay - jitter
		p.retryBy = s.Now + delay + jitter
	default:
		s.endPart(p, outcome, result.Reason)
	}
	return err
}

// explains returns an error if an attempt cannot have ended for a reason.
func (p *Part) explains(reason string) error {
	r := p.Run
	_, unfit := p.Values()
	switch reason {
	case "", "exit", "timeout":
		if p.State == Assigned {
			return errors.New("it had no process")
		}
		if reason == "timeout" && r.Def.Timeout == 0 {
			return errors.New("it has no timeout")
		}
	case "user", "deadline", "replaced", "deleted":
		if p.stopping() == "" {
			return errors.New("nothing had stopped it")
		}
	case "parameters":
		if unfit == nil {
			return errors.New("each parameter has a value")
		}
	case "start_deadline":
		if r.Def.StartDeadline == 0 || p.State != Assigned || p.N > 1 || r.backfill != nil || r.FansOut() {
			return errors.New("that attempt had no start deadline")
		}
	case "cut_off":
		if r.Def.Delivery == scenario.AtLeastOnce {
			return errors.New("its delivery is at least once")
		}
	case "silent":
		if r.Def.OnLost == scenario.LostWaits && p.stopping() == "" {
			return fmt.Errorf("it waits for %s", p.Member)
		}
	}
	return nil
}

func (r *Run) retries(p *Part, outcome Outcome) bool {
	if p.N > r.Def.Retries || p.final || p.taker != nil || r.Job.deleted || r.superseded ||
		p.result.Reason == "parameters" {
		return false
	}
	if outcome == Lost {
		return r.Def.RetryAfter != scenario.RetryAfterFailure && r.Def.OnLost != scenario.LostFails
	}
	return r.Def.RetryAfter != scenario.RetryAfterLoss
}

// backoff returns the delay after attempt n, without jitter.
func (v *Version) backoff(n int) time.Duration {
	delay := v.Backoff.Initial
	for range n - 1 {
		delay = min(delay*time.Duration(v.Backoff.Factor)/1000, v.Backoff.Max)
	}
	return delay
}

// Withdraw takes back an attempt that certainly never started. It uses no retry, and is placed again.
func (s *Scheduler) Withdraw(p *Part) {
	r := p.Run
	defer s.settle(r.Job)
	s.free(p)
	p.State = Idle
	p.N = p.N - 1
	started := r.started
	if !slices.ContainsFunc(r.Parts, func(o *Part) bool { return o.N > 0 }) { // it has not begun after all
		r.older = false
		r.started = 0
	}
	p.retryAt = s.Now
	p.retryBy = s.Now
	p.Member = cmp.Or(p.former, p.Member)
	switch {
	case p.AwaitsLateMember() && (p.stopping() != "" || r.Job.deleted):
		s.dropLate(r)
	case p.stopping() != "":
		s.endPart(p, stopOutcome(p.stopping()), p.stopping())
	case r.Job.deleted:
		s.endPart(p, Cancelled, "deleted")
	case r.FansOut():
		s.moveOn(r)
	case r.pinned == nil && !slices.ContainsFunc(r.Parts, func(o *Part) bool { return o.N > 0 || o.State != Idle }):
		since := started // what it has waited for until then was not a member
		if r.Cause == Scheduled && started == r.Created {
			since = r.Due
		}
		r.Parts = nil
		r.Phase = Ready
		r.ready = s.Now
		s.followEdit(r)
		if (r.hasDueTime() || r.Cause == Booked) && s.Now > s.expiry(r) {
			s.expire(r)
		} else {
			held := s.hold(r)
			if !held && r.followsMisfire() && s.Now-since >= s.misfireAfter() {
				s.miss(r)
			}
		}
	}
}

// deadline returns when a run is stopped, retries included.
func (r *Run) deadline() time.Duration {
	if r.Def.Deadline == 0 || r.stopping != "" || r.heldSince != 0 {
		return Never
	}
	return min(r.began+r.heldFor+r.Def.Deadline, Never)
}

// stop prevents further attempts of a run. It ends at once, unless it has processes: their ends must be known first.
func (s *Scheduler) stop(r *Run, reason string) {
	if r.Phase == Closed || r.stopping != "" {
		return
	}
	r.stopping = reason
	r.stopped = s.Now
	switch {
	case r.Phase != Started:
		s.close(r, stopOutcome(reason), reason)
	case r.Def.Elsewhere:
		s.endPart(r.Parts[0], stopOutcome(reason), reason)
	default:
		s.endIdleParts(r, stopOutcome(reason), reason)
	}
}

func stopOutcome(reason string) Outcome {
	if reason == "deadline" {
		return Failed
	}
	return Cancelled
}

func (s *Scheduler) endIdleParts(r *Run, outcome Outcome, reason string) {
	s.dropLate(r)
	for _, p := range where(r.Parts, (*Part).waits) {
		s.endPart(p, outcome, reason)
	}
}
