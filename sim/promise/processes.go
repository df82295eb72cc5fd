package promise

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// forever is the end of anything that outlasts the run.
const forever = time.Duration(1<<63 - 1)

// until returns the end of a process.
func (p *Process) until() time.Duration {
	if p.Ended < 0 {
		return forever
	}
	return p.Ended
}

// oneAttemptAtATime checks processes. Each must belong to an assignment that was
// committed before it started, each assignment may lead to at most one process, and
// processes of one slot must not overlap. The exception is a lost attempt of a job with
// at-least-once delivery, which may finish.
func oneAttemptAtATime(t *checker) {
	l := t.ledger()
	for _, a := range l.fencedTwice {
		t.violation(a.assigned.at, "attempts %v and %v of %s were assigned under the same fence, %d",
			l.byFence[a.fence].id, a.id, a.x.job.name, a.fence)
	}
	for _, x := range l.executions {
		if running := l.processes[x.id]; len(running) > 0 && t.covers(x.job.name) {
			t.checkSlots(running)
		}
	}
	for i := range t.Processes {
		if p := &t.Processes[i]; t.covers(p.Job) {
			t.checks++
			t.checkStart(p)
		}
	}
}

// checkStart checks the origin of a process.
func (t *checker) checkStart(p *Process) {
	a := t.ledger().assignmentOf(p)
	switch {
	case a == nil:
		t.violation(p.Started,
			"attempt %v of %s was started on %s at %s under fence %d, which was never assigned to it",
			p.Attempt, p.Job, p.Member, moment(p.Started), p.Fence)
	case a.member != p.Member:
		t.violation(p.Started, "attempt %v of %s was started on %s at %s; it was assigned to %s",
			p.Attempt, p.Job, p.Member, moment(p.Started), a.member)
	case a.assigned.at > p.Started:
		t.violation(p.Started, "attempt %v of %s was started on %s at %s; it was not committed before %s",
			p.Attempt, p.Job, p.Member, moment(p.Started), moment(a.assigned.at))
	}
}

// checkSlots compares the processes of one execution, slot by slot.
func (t *checker) checkSlots(running []*Process) {
	if len(running) < 2 {
		return
	}
	bySlot := slices.SortedStableFunc(slices.Values(running), func(a, b *Process) int {
		return cmp.Or(cmp.Compare(a.Attempt.Slot, b.Attempt.Slot), cmp.Compare(a.Started, b.Started))
	})
	for i, p := range bySlot {
		for _, former := range bySlot[:i] {
			if former.Attempt.Slot == p.Attempt.Slot {
				t.checkPair(former, p)
			}
		}
	}
}

// checkPair compares two processes of one slot; former started first.
func (t *checker) checkPair(former, p *Process) {
	switch {
	case former.Attempt == p.Attempt:
		t.violation(p.Started, "attempt %v of %s was started on %s at %s, and on %s at %s before",
			p.Attempt, p.Job, p.Member, moment(p.Started), former.Member, moment(former.Started))
	case former.until() > p.Started && !t.mayOverlap(former, p.Started):
		t.violation(p.Started, "attempt %v of %s was started on %s at %s, while attempt %v ran on %s %s",
			p.Attempt, p.Job, p.Member, moment(p.Started), former.Attempt, former.Member, t.span(former))
	}
}

// mayOverlap reports whether a process may overlap with one that starts at the given time:
// it was lost by then, and its job has at-least-once delivery.
func (t *checker) mayOverlap(p *Process, at time.Duration) bool {
	return !p.Exclusive && t.lostBy(p, at)
}

// lostBy reports whether the attempt of a process was declared lost by a given time.
func (t *checker) lostBy(p *Process, at time.Duration) bool {
	a := t.ledger().assignmentOf(p)
	return a != nil && a.firstLost.happened() && a.firstLost.at <= at
}

// span formats the time during which a process ran.
func (h *History) span(p *Process) string {
	if p.Ended < 0 {
		return fmt.Sprintf("from %s on", moment(p.Started))
	}
	return fmt.Sprintf("from %s to %s", moment(p.Started), moment(p.Ended))
}

// processOf returns the process of an attempt, or nil.
func (l *ledger) processOf(id execution.AttemptID, fence execution.Fence) *Process {
	for _, p := range l.processes[id.Execution] {
		if p.Attempt == id && p.Fence == fence {
			return p
		}
	}
	return nil
}

// noOverlap checks processes of different executions of a job that ran at the same time.
// An execution is permitted to run at one moment, under the policy of that moment; it may
// then run together with fewer than the limit of executions permitted earlier. A lost
// attempt whose process continued does not count if it did not have to be stopped: its job
// has at-least-once delivery, or its member could not learn of the limit.
func noOverlap(t *checker) {
	l := t.ledger()
	running := map[job.UID][]*Process{} // perhaps still running, by start
	for i := range t.Processes {
		p := &t.Processes[i]
		x := l.byID[p.Attempt.Execution]
		if x == nil || !t.covers(p.Job) || !everLimited(x.job) {
			continue
		}
		t.checks++
		alive := slices.DeleteFunc(running[p.UID], func(o *Process) bool { return o.until() <= p.Started })
		running[p.UID] = append(alive, p)
		t.checkConcurrent(x, p, alive)
	}
}

// checkConcurrent checks the start of a process next to others of its job. For each current
// execution it counts the others that were permitted earlier.
func (t *checker) checkConcurrent(x *executionFacts, p *Process, alive []*Process) {
	if t.exceedsLimit(x, p, alive) {
		return
	}
	for _, other := range alive {
		// p may belong to the older execution, if this is a late retry.
		y := t.ledger().byID[other.Attempt.Execution]
		if y != x && x.permitted.before(y.permitted) && t.exceedsLimit(y, other, append(slices.Clone(alive), p)) {
			return
		}
	}
}

// exceedsLimit reports whether an execution runs together with more earlier ones than its
// policy allows.
func (t *checker) exceedsLimit(x *executionFacts, p *Process, alive []*Process) bool {
	limit := limitOf(x.policy)
	if limit == 0 || x.ignoresOverlap() {
		return false
	}
	beside := map[execution.ID]bool{}
	var first *Process
	for _, other := range alive {
		y := t.ledger().byID[other.Attempt.Execution]
		if y == x || !y.permitted.before(x.permitted) || t.excused(y, other, p) {
			continue
		}
		if first == nil {
			first = other
		}
		beside[y.id] = true
	}
	if len(beside) < limit {
		return false
	}
	at := max(p.Started, first.Started)
	t.violation(at, "execution %d of %s ran on %s at %s, while %d ran on %s %s; %s",
		x.id, p.Job, p.Member, moment(at), first.Attempt.Execution,
		first.Member, t.span(first), limitText(x.policy, 1+len(beside)))
	return true
}

// excused reports whether a process of y does not count against a later execution.
func (t *checker) excused(y *executionFacts, other, p *Process) bool {
	if !t.lostBy(other, max(other.Started, p.Started)) {
		return false
	}
	return !other.Exclusive || (!limitsLost(y.version) && !t.couldLearnOfLimit(t.ledger().assignmentOf(other)))
}

// couldLearnOfLimit reports whether a leader could reach the member of a lost attempt for a heartbeat, between the
// edit that has limited the overlap of its job and the loss.
func (t *checker) couldLearnOfLimit(a *attempt) bool {
	edited := forever
	for _, v := range a.x.job.versions {
		switch {
		case a.firstLost.before(v.point):
		case !limitsLost(v):
			edited = forever
		default:
			edited = min(edited, v.at)
		}
	}
	if edited == forever {
		return false
	}
	cfg := t.Config.WithDefaults()
	learned := t.outOfReach(a.member).calm(max(edited, a.assigned.at), cfg.HeartbeatEvery)
	return learned < a.firstLost.at-cfg.LostAfter+cfg.HeartbeatEvery // by then it was silent
}

// limitOf returns how many executions may run concurrently under a version; 0: no limit.
func limitOf(v *version) int {
	switch {
	case v == nil:
		return 0
	case v.def.Overlap != job.OverlapAllow:
		return 1
	}
	return v.def.MaxParallel
}

// limitsLost reports whether a version of a job limits its concurrent executions, and counts lost attempts against that
// limit.
func limitsLost(v *version) bool {
	return limitOf(v) > 0
}

// everLimited reports whether any version of a job limits overlap.
func everLimited(j *jobFacts) bool {
	return slices.ContainsFunc(j.versions, func(v *version) bool { return limitOf(v) > 0 || v.def.Ephemeral })
}

// limitText describes the policy under which an execution was permitted to run.
func limitText(v *version, ran int) string {
	switch v.def.Overlap {
	case job.OverlapSkip:
		return "its overlap policy was skip"
	case job.OverlapQueue:
		return "its overlap policy was queue"
	case job.OverlapReplace:
		return "its overlap policy was replace"
	}
	return fmt.Sprintf("at most %d may run concurrently, and %d did", v.def.MaxParallel, ran)
}

// targetsRespected checks on which members, and on how many, an execution ran.
func targetsRespected(t *checker) {
	tags := map[string]map[string]string{}
	for _, m := range t.Members {
		tags[m.Name] = m.Tags
	}
	l := t.ledger()
	for i := range t.Processes {
		p := &t.Processes[i]
		x := l.byID[p.Attempt.Execution]
		if x == nil || x.version == nil || !t.covers(p.Job) {
			continue
		}
		t.checks++
		if x.version.def.MemberOf != "" {
			t.checkHome(x, p)
		}
		if where := x.placement; !where.Matches(tags[p.Member]) {
			t.violation(p.Started, "attempt %v of %s ran on %s at %s, which does not match %v",
				p.Attempt, p.Job, p.Member, moment(p.Started), where.Tags)
		}
	}
	for _, x := range l.executions {
		if x.version != nil && len(x.attempts) > 0 && !x.pinned && !x.hasItems() && t.covers(x.job.name) {
			t.checks++
			t.checkCount(x)
		}
	}
}

// checkHome checks that a process of a job with member_of runs where that job has run. The reference scheduler knows
// the member of each item.
func (t *checker) checkHome(x *executionFacts, p *Process) {
	for _, parent := range t.parentsOf(x) {
		var homes []string
		for y := parent; y != nil && parent.job.name == x.version.def.MemberOf; y = y.repairs {
			if y.marked != nil {
				return // what a person has marked as done may have run nowhere
			}
			for _, a := range y.attempts {
				homes = append(homes, a.member)
			}
		}
		if homes != nil && !parent.elsewhere() && !slices.Contains(homes, p.Member) {
			t.violation(p.Started, "attempt %v of %s ran on %s at %s, but %s had run on %v",
				p.Attempt, p.Job, p.Member, moment(p.Started), parent.job.name, homes)
		}
	}
}

// checkCount checks the first attempts of an execution, which determine its slots: each
// must be on its own member, and no more than requested. The reference scheduler demands enough.
func (t *checker) checkCount(x *executionFacts) {
	begun := x.attempts[0].assigned
	members := x.chosen
	for i, m := range members {
		if slices.Contains(members[:i], m) {
			t.violation(begun.at, "execution %d of %s has two slots on %s", x.id, x.job.name, m)
		}
	}
	if asked := x.placement.Count(); asked > 0 && len(members) > asked {
		t.violation(begun.at, "execution %d of %s was started on %d members at %s (%v); %d were requested",
			x.id, x.job.name, len(members), moment(begun.at), members, asked)
	}
}

// resultKept compares the recorded results of attempts with their processes, and checks
// that the result of each ended process was recorded.
func resultKept(t *checker) {
	l := t.ledger()
	for _, x := range l.executions {
		if !t.covers(x.job.name) {
			continue
		}
		for _, a := range x.attempts {
			if a.ended.happened() && !x.elsewhere() {
				t.checks++
				t.checkRecord(a, l.processOf(a.id, a.fence))
			}
		}
	}
	for i := range t.Processes {
		p := &t.Processes[i]
		if a := l.assignmentOf(p); a != nil && t.covers(p.Job) {
			t.checkResultRecorded(a, p)
		}
	}
}

// checkRecord compares a recorded result with the process, which is nil if there was none.
func (t *checker) checkRecord(a *attempt, p *Process) {
	result := wire.ToResult(a.result)
	fail := func(format string, args ...any) {
		args = append([]any{a.id, a.x.job.name, moment(a.ended.at)}, args...)
		t.violation(a.ended.at, "attempt %v of %s was recorded at %s "+format, args...)
	}
	switch {
	case p == nil:
		if result.Succeeded {
			fail("as succeeded, but it never had a process")
		}
	case p.until() > a.ended.at:
		fail("as ended, but its process on %s ran %s", p.Member, t.span(p))
	case p.PowerLost && !result.Succeeded && result.Reason == execution.ReasonRestarted:
		// The power failed before the end of the process could be reported.
	case p.PowerLost && differ(result, p.Result) != "":
		fail("as %s, but its process died at %s in a power loss on %s", resultText(result), moment(p.Ended), p.Member)
	case differ(result, p.Result) != "":
		fail("with %s", differ(result, p.Result))
	case !result.Started.IsZero() && !p.PowerLost &&
		(result.Finished.Sub(result.Started)-(p.Ended-p.Started)).Abs() > time.Second+(p.Ended-p.Started)/4 && !t.API:
		// More than clocks may drift.
		fail("with a run time of %v, but its process ran %s", result.Finished.Sub(result.Started), t.span(p))
	case a.outcome != execution.OutcomeLost && (a.outcome == execution.OutcomeSucceeded) != p.Result.Succeeded:
		fail("with outcome %d, but its process %s", a.outcome, resultText(p.Result))
	}
}

// differ describes how a recorded result differs from the process, or returns "".
func differ(recorded, real execution.Result) string {
	switch {
	case recorded.Succeeded != real.Succeeded, recorded.ExitCode != real.ExitCode, recorded.Reason != real.Reason:
		return fmt.Sprintf("the end %q, but its process ended with %q", resultText(recorded), resultText(real))
	case !bytes.Equal(recorded.Output, real.Output) || recorded.Truncated != real.Truncated:
		return fmt.Sprintf("the output %.40q (%d bytes), but its process wrote %.40q (%d bytes)",
			recorded.Output, len(recorded.Output), real.Output, len(real.Output))
	case !maps.Equal(recorded.Results, real.Results):
		return fmt.Sprintf("the results %v, but its process wrote %v", recorded.Results, real.Results)
	case !recorded.Started.Equal(real.Started) || !recorded.Finished.Equal(real.Finished):
		return fmt.Sprintf("a run of %v, but its process ran for %v",
			recorded.Finished.Sub(recorded.Started), real.Finished.Sub(real.Started))
	}
	return ""
}

func resultText(r execution.Result) string {
	switch {
	case r.Succeeded:
		return "succeeded"
	case r.Reason == execution.ReasonExit:
		return fmt.Sprintf("exit %d", r.ExitCode)
	}
	return fmt.Sprintf("%s, exit %d", r.Reason, r.ExitCode)
}

// checkResultRecorded checks that the result of an ended process was recorded. A result reported
// after a loss may be missing, because the history may have been removed. So may that of a
// member that the last heal left broken.
func (t *checker) checkResultRecorded(a *attempt, p *Process) {
	t.checks++
	if a.ended.happened() || p.PowerLost || p.Abandoned > 0 || p.until() > t.requiredUntil() || !t.InCore(p.Member) {
		return
	}
	switch {
	case !a.reported.happened():
		t.violation(p.Ended,
			"attempt %v of %s ended on %s at %s (%s), but its result was never committed; the run ended at %s",
			a.id, p.Job, p.Member, moment(p.Ended), resultText(p.Result), moment(t.End))
	case !a.lost.happened():
		t.violation(a.reported.at, "the result of attempt %v of %s was committed at %s but not recorded",
			a.id, p.Job, moment(a.reported.at))
	}
}
