package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runsSearched is how many of a parent's latest executions are searched for the one in a chain.
const runsSearched = 20

// aboutParents returns sentences, each with a leading space, on why the latest executions of a job's parents do not
// start it, and what does. It returns "" if they do.
func (c Cluster) aboutParents(child job.Job) (text string, err error) {
	var histories [][]*orrerypb.ExecutionRecord // of the parents whose latest execution meets the need
	for _, need := range child.Needs {
		history, err := c.State.Executions(&orrerypb.ListExecutionsRequest{Job: need.Job, Real: true}, runsSearched)
		if check.CodeOf(err) == check.NotFound { // it is of another scope
			continue
		} else if err != nil {
			return "", err
		}
		sentence := c.whyUnmet(need, history)
		if job.Followed(&child) == need.Job && len(history) > 0 && handsOnItems(history[0]) {
			sentence = ""
		}
		if sentence == "" && child.Join == job.JoinAny {
			return "", nil
		}
		text, histories = text+sentence, append(histories, history)
	}
	if text == "" {
		text = c.aboutSplit(histories)
	}
	return text, nil
}

// whyUnmet returns a sentence, with a leading space, on why a parent's latest execution, if there is one, does not
// start its child. It returns "" if the need is met.
func (c Cluster) whyUnmet(need job.Need, history []*orrerypb.ExecutionRecord) string {
	if len(history) == 0 {
		return fmt.Sprintf(" Its parent %s has not run.", need.Job)
	}
	x := history[0]
	switch outcome := execution.Outcome(x.GetOutcome()); {
	case x.GetClosedNs() == 0:
		return fmt.Sprintf(" Execution %d of its parent %s has not ended yet.", x.GetId(), need.Job)
	case !need.On.Matches(outcome):
		text := fmt.Sprintf(" Execution %d of its parent %s ended as %v at %s, but the job runs only on its %v.",
			x.GetId(), need.Job, outcome, formatNanos(x.GetClosedNs()),
			strings.Replace(need.On.String(), "lost", "loss", 1))
		if inChain := slices.IndexFunc(history, hasParents); inChain >= 0 && isBroken(history[inChain]) {
			x = history[inChain] // later runs of the parent alone continue nothing
		}
		x = c.LastRepair(x) // the history omits those that were skipped
		if need.On.Matches(execution.OutcomeSucceeded) && isBroken(x) {
			text += c.toContinue(x)
		}
		return text
	}
	return ""
}

// aboutSplit returns sentences, with a leading space, if the latest executions of the parents belong to different
// chains, and otherwise "".
func (c Cluster) aboutSplit(histories [][]*orrerypb.ExecutionRecord) string {
	var ends []string
	roots := map[uint64]bool{}
	for _, history := range histories {
		x := history[0]
		roots[x.GetRoot()] = true
		where := "on its own"
		if hasParents(x) {
			where = "in the chain of " + formatExecution(x.GetRoot())
		}
		ends = append(ends, fmt.Sprintf("%s %v %s, as %s",
			x.GetJobName(), execution.Outcome(x.GetOutcome()), where, formatExecution(x.GetId())))
	}
	if len(roots) < 2 {
		return ""
	}
	text := " It runs only if all its parents end as required in the same chain, " +
		"but their latest executions are in different chains: " + strings.Join(ends, "; ") + "."
	for _, history := range histories {
		i := slices.IndexFunc(history, func(x *orrerypb.ExecutionRecord) bool {
			return roots[x.GetRoot()] && isBroken(x)
		})
		if i >= 0 {
			return text + c.toContinue(history[i])
		}
	}
	return text
}

// handsOnItems reports whether an execution starts the jobs that follow its items, although it has not succeeded.
func handsOnItems(x *orrerypb.ExecutionRecord) bool {
	outcome := execution.Outcome(x.GetOutcome())
	return (outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost) &&
		x.GetProgress().GetSucceeded()+x.GetProgress().GetSettled() > 0
}

func hasParents(x *orrerypb.ExecutionRecord) bool { return len(x.GetParents()) > 0 }

// isBroken reports whether an execution has ended without success, and a repair can take its place.
func isBroken(x *orrerypb.ExecutionRecord) bool {
	return x.GetClosedNs() != 0 && execution.Outcome(x.GetOutcome()) != execution.OutcomeSucceeded && x.GetRepairedBy() == 0 &&
		execution.Reason(x.GetReason()) != execution.ReasonResumed
}

// toContinue returns sentences, with a leading space, with the command that repairs an execution, and with the work
// that it may repeat.
func (c Cluster) toContinue(x *orrerypb.ExecutionRecord) (text string) {
	if items.OnlyAwaits(x.GetProgress()) {
		view, _ := c.State.Job(x.GetJobName()) // without it, there is no advice
		return " It is only waiting for items of an upstream job." + c.toGetAwaited(x, JobThen(view, x))
	}
	losses := c.Losses(cmp.Or(c.peek(x.GetId()), x))
	losses.of = 0 // the text is about another job
	for _, sentence := range losses.AboutRetry() {
		text += " " + sentence
	}
	command := fmt.Sprintf("orrery execution retry %d", x.GetId())
	done := fmt.Sprintf("orrery execution done %d", x.GetId())
	switch standing := c.standingOf(x); {
	case work.StateOf(standing) == work.UnderWay:
		return fmt.Sprintf(" Execution %d is doing the work at which the chain has stopped.", standing.By)
	case work.StateOf(standing) == work.Continued:
		command = fmt.Sprintf("orrery execution retry %d", standing.By)
	case x.GetElsewhere(), work.StateOf(standing) == work.Done:
		command = done
	case losses.Succeeded.Attempt != nil:
		command = done + " if that attempt did all the work, or else " + command
	}
	return fmt.Sprintf("%s To continue the chain that stopped at %s, run %s.", text, x.GetJobName(), command)
}

// standingOf says where the work stands that a retry of x would do. It returns nil if that is unknown.
func (c Cluster) standingOf(x *orrerypb.ExecutionRecord) *orrerypb.Standing {
	if c.State == nil {
		return nil
	}
	standing, _ := c.State.Work(&orrerypb.WorkRequest{Retry: &orrerypb.Repair{Execution: x.GetId()}})
	return standing
}
