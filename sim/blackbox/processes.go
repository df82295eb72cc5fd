package blackbox

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// processes connects the attempts of the reference with the processes that really ran.
type processes struct {
	byFence map[uint64]*promise.Process
	parts   map[uint64]*reference.Part // by the fence of their attempt, until that has ended
	lost    map[uint64]*reference.Part // by the fence of a lost attempt, until that is resumed
	prompt  map[*reference.Part]bool   // see mustBePrompt
	coming  []sighting                 // the latest first
}

// sighting is the start or the end of a process.
type sighting struct {
	at    time.Duration
	end   bool
	fence uint64
}

func processesOf(h *promise.History) processes {
	ps := processes{
		byFence: map[uint64]*promise.Process{},
		parts:   map[uint64]*reference.Part{},
		lost:    map[uint64]*reference.Part{},
		prompt:  map[*reference.Part]bool{},
	}
	ps.follow(h.Processes, 0)
	return ps
}

// follow replaces the known processes by those of a longer history, and expects what they do from a time on.
func (ps *processes) follow(all []promise.Process, from time.Duration) {
	clear(ps.byFence)
	ps.coming = nil
	for i := range all {
		p, fence := &all[i], uint64(all[i].Fence)
		ps.byFence[fence] = p
		if ps.parts[fence] != nil && p.Started >= from {
			ps.push(sighting{p.Started, false, fence})
		}
		if ps.parts[fence] != nil && p.Ended >= from {
			ps.push(sighting{p.Ended, true, fence})
		}
	}
}

func (ps *processes) next() time.Duration {
	if len(ps.coming) == 0 {
		return reference.Never
	}
	return ps.coming[len(ps.coming)-1].at
}

func (ps *processes) pop() sighting {
	last := ps.coming[len(ps.coming)-1]
	ps.coming = ps.coming[:len(ps.coming)-1]
	return last
}

func (ps *processes) push(s sighting) {
	i, _ := slices.BinarySearchFunc(ps.coming, s.at, func(o sighting, at time.Duration) int {
		return cmp.Compare(at, o.at)
	})
	ps.coming = slices.Insert(ps.coming, i, s)
}

// mustBePrompt says on which of some members the attempts of a step must start within the limit. In a steady cluster
// that is all of them, unless the step could only be taken with a faulty member, or the cluster cannot know of the
// fault yet.
func (j *judge) mustBePrompt(step reference.Subject, members ...string) func(member string) bool {
	faulty := func(member string) bool { return j.members[member].Faulty }
	avoidable := j.steady && !slices.Contains(members, j.periods[0].changing) &&
		slices.ContainsFunc(members, faulty) && j.ref.Avoidable(step)
	return func(member string) bool { return avoidable || !faulty(member) }
}

// expectProcess notes the new attempt of a part.
func (j *judge) expectProcess(part *reference.Part, fence uint64, prompt bool) {
	ps := &j.attempts
	ps.parts[fence] = part
	ps.prompt[part] = prompt
	if p := ps.byFence[fence]; p != nil {
		ps.push(sighting{p.Started, false, fence})
		if p.Ended >= 0 {
			ps.push(sighting{max(p.Ended, p.Started), true, fence})
		}
	}
}

// orphaned reports whether another machine has taken the name of the one that has a part's process.
func (j *judge) orphaned(part *reference.Part) bool {
	for fence, other := range j.attempts.parts {
		if p := j.attempts.byFence[fence]; other == part && p != nil {
			return p.Abandoned != 0 && p.Abandoned <= j.now
		}
	}
	return false
}

// observe tells the reference of a process, unless its attempt has ended.
func (j *judge) observe(s sighting) {
	part, p := j.attempts.parts[s.fence], j.attempts.byFence[s.fence]
	switch {
	case part == nil:
	case s.end && part.State == reference.Running:
		j.checkLimits(part, p)
		j.ref.Exit(part)
	case !s.end && part.State == reference.Assigned:
		j.checkLaunch(part, p)
		j.ref.Take(reference.Subject{Kind: reference.Launch, Part: part})
	}
}

// checkLaunch compares what a process was given.
func (j *judge) checkLaunch(part *reference.Part, p *promise.Process) {
	r := part.Run
	if j.steady && !j.recall.on && part == r.Parts[0] && part.N == 1 {
		j.judged++
	}
	switch {
	case p.Member != part.Member:
		j.breach("%s started on %s instead of %s", j.name(r), p.Member, part.Member)
	case dateOf(int32(p.Date)) != r.Date:
		j.breach("%s got the date %s instead of %s", j.name(r).under(scenario.Waits), p.Date, r.Date)
	case p.Cause.String() != string(r.Cause) && !r.Recalled && !j.history.RealTime:
		j.breach("%s got the cause %s", j.name(r), p.Cause)
	default:
		j.checkValues(part, p)
	}
}

// checkValues compares the item and the parameters of a process. Real ones do not log their index.
func (j *judge) checkValues(part *reference.Part, p *promise.Process) {
	values, err := part.Values()
	run, item := j.name(part.Run), part.Run.Def.Each.Name
	switch {
	case err != nil:
		j.breach("%s started, but %v", run.under(scenario.Handed), err)
	case p.Params[item] != values[item]:
		j.breach("%s got the item %q instead of %q", run.under(scenario.EachItemOnce), p.Params[item], values[item])
	case !maps.Equal(p.Params, values):
		j.breach("%s got the values %v instead of %v", run.under(scenario.Handed), p.Params, values)
	case p.Total != 0 && (p.Index != part.Index || p.Total != part.Total) && (part.Run.FansOut() || !part.Run.Recalled):
		j.breach("%s got the index %d of %d instead of %d of %d",
			run.under(scenario.EachItemOnce), p.Index, p.Total, part.Index, part.Total)
	}
}

// checkLimits requires that a timeout has neither ended a process early nor let it run on, and that only an exclusive
// one ends with its lease. No fault matters to that, since the supervisor needs no cluster. A clock may run a tenth too
// fast or too slow.
func (j *judge) checkLimits(part *reference.Part, p *promise.Process) {
	def, ran := part.Run.Def, p.Ended-p.Started
	switch {
	case p.Result.Reason == "cut_off" && def.Delivery == scenario.AtLeastOnce:
		j.breach("%s was ended because %s was cut off, but its delivery is at least once", j.name(part.Run), p.Member)
	case def.Timeout == 0:
	case p.Result.Reason == "timeout" && ran < def.Timeout*9/10-j.limit:
		j.breach("%s was ended by its timeout of %v after %v", j.name(part.Run), def.Timeout, ran)
	case ran > (def.Timeout+def.KillGrace)*11/10+j.limit:
		j.breach("%s ran for %v, but its timeout is %v", j.name(part.Run), ran, def.Timeout)
	}
}

// end returns the part of an attempt that is over. On real machines, its process may be dated after that.
func (j *judge) end(fence uint64) *reference.Part {
	part := j.attempts.parts[fence]
	if p := j.attempts.byFence[fence]; part != nil && p != nil && j.history.RealTime {
		j.observe(sighting{fence: fence})
	}
	delete(j.attempts.parts, fence)
	delete(j.attempts.prompt, part)
	return part
}

func (j *judge) finish(fence uint64, w *orrerypb.Result) {
	result := reference.Result{Reason: w.GetReason(), Exit: int(w.GetExitCode()), Results: w.GetResults()}
	result.Took = time.Duration(w.GetFinishedNs() - w.GetStartedNs())
	if part := j.end(fence); part != nil {
		j.check(
			j.ref.Report(part, result),
			"%s ended on %s with %q",
			j.name(part.Run).under(byReason[result.Reason]...),
			part.Member,
			cmp.Or(result.Reason, "success"),
		)
		if result.Reason == "start_deadline" {
			j.notBefore(j.ref.StartsBy(part.Run), part.Run, reference.Expire)
		}
	}
}

// refuse takes the withdrawal of an attempt that its machine could not start, if the cluster has withdrawn it.
func (j *judge) refuse(fence uint64, e *effects) {
	if event := e.take("attempt_withdrawn", withFence(fence)); event != nil {
		j.lose(event)
	}
}

// lose takes the loss or the withdrawal of an attempt. That never happens to one that a healthy member got.
func (j *judge) lose(e *orrerypb.Event) {
	fence := e.GetAttempt().GetFence()
	prompt := j.attempts.prompt[j.attempts.parts[fence]]
	part := j.end(fence)
	switch {
	case part == nil:
	case e.GetKind() == "attempt_withdrawn":
		j.ref.Withdraw(part)
	case prompt && !j.members[part.Member].Faulty:
		j.breach("%s was lost (%s), but %s was healthy", j.name(part.Run), e.GetReason(), part.Member)
	default:
		j.attempts.lost[fence] = part
		j.check(j.ref.Lose(part, e.GetReason()), "%s was lost (%s)", j.name(part.Run), e.GetReason())
	}
}
