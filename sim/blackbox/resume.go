package blackbox

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
)

// versionsKept is how many versions of a job the cluster keeps. A run that has ended cannot continue under an older
// one.
const versionsKept = 20

// resumeForResults requires that results end the attempts whose loss is provisional. Successes come first, since they
// may withdraw a repair. A late result shows that the history still has the execution.
func (j *judge) resumeForResults(items []*orrerypb.FinishItem, e *effects) {
	for _, failed := range []bool{false, true} {
		for _, item := range items {
			if item.GetResult().GetSucceeded() != failed {
				j.resume(item.GetAttempt(), failed, e)
			}
		}
	}
	var lates []*orrerypb.Event
	for _, item := range items {
		late := e.take("attempt_ended", func(e *orrerypb.Event) bool {
			return e.GetLate() && e.GetAttempt().GetFence() == item.GetAttempt().GetFence()
		})
		if late != nil {
			j.checkLate(late, e)
			lates = append(lates, late)
		}
	}
	for _, late := range lates {
		j.staysLost(e.commit, late)
	}
}

// checkLate requires that the loss of an attempt was final, since its result has changed nothing.
func (j *judge) checkLate(late *orrerypb.Event, e *effects) {
	part := j.attempts.lost[late.GetAttempt().GetFence()]
	if part == nil || part.Run.PredatesRestore {
		return
	}
	r, reason := part.Run, reportedResult(e.commit, late).Reason
	outdated := r.Phase == reference.Closed && r.Job.Number-r.Def.Number >= versionsKept
	if part.Provisional(int(late.GetAttempt().GetN()), reason != "") && reference.Decides(reason) && !outdated {
		j.breach("%s stayed lost, although %s came back with its result before another attempt was assigned",
			j.name(r), part.Member)
	}
}

// staysLost notes that a lost attempt has a late result.
func (j *judge) staysLost(c *promise.Commit, late *orrerypb.Event) {
	ref := late.GetAttempt()
	if part := j.attempts.lost[ref.GetFence()]; part != nil {
		delete(j.attempts.lost, ref.GetFence())
		j.ref.StaysLost(part, int(ref.GetN()), reportedResult(c, late))
	}
}

// resume takes back the loss of an attempt if the cluster has, and then returns its part.
func (j *judge) resume(ref *orrerypb.AttemptRef, failed bool, e *effects) *reference.Part {
	part := j.attempts.lost[ref.GetFence()]
	if part == nil || e.take("attempt_resumed", withFence(ref.GetFence())) == nil {
		return nil
	}
	j.matchClosed(e) // the entry may have closed its run
	j.check(j.resumePart(part, ref, failed), "%s was resumed on %s", j.name(part.Run), part.Member)
	return part
}

// recallResume is like resume, for a reference that only follows.
func (j *judge) recallResume(c *promise.Commit, e *orrerypb.Event) {
	part := j.attempts.lost[e.GetAttempt().GetFence()]
	if part == nil {
		return
	}
	part.Run.Recalled = true
	part.Run.Job.Recalled = true
	_ = j.resumePart(part, e.GetAttempt(), false) // a run that is recalled is not judged
	if slices.ContainsFunc(c.Entry.GetCommands(), func(command *orrerypb.Command) bool {
		return command.GetResume().GetAttempt().GetFence() == e.GetAttempt().GetFence()
	}) {
		j.ref.ReclaimTurn(part.Run)
	}
}

func (j *judge) resumePart(part *reference.Part, ref *orrerypb.AttemptRef, failed bool) error {
	ps, fence := &j.attempts, ref.GetFence()
	delete(ps.lost, fence)
	ps.parts[fence] = part
	p, launched := ps.byFence[fence], j.now
	if p != nil {
		launched = p.Started
	}
	err := j.ref.ResumeAttempt(part, int(ref.GetN()), launched, failed)
	if p != nil && p.Ended >= 0 && p.Ended <= j.now {
		j.ref.Exit(part)
	}
	return err
}

// reportedResult returns the result behind a late end. The event has the reason of the loss.
func reportedResult(c *promise.Commit, late *orrerypb.Event) reference.Result {
	for _, command := range c.Entry.GetCommands() {
		for _, item := range command.GetFinish().GetItems() {
			if item.GetMember() == late.GetMember() && item.GetAttempt().GetFence() == late.GetAttempt().GetFence() {
				return reference.Result{Reason: item.GetResult().GetReason(), Results: item.GetResult().GetResults()}
			}
		}
	}
	return reference.Result{Reason: late.GetReason()}
}
