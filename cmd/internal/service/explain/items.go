package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxFailuresNamed is how many failed items an explanation names.
const maxFailuresNamed = 5

// whyItems explains an execution that fans out over items or members.
func (c Cluster) whyItems(r *orrerypb.ExecutionRecord, j job.Job) (sentence string, decided rule) {
	p, counts := api.ProgressOf(r), r.GetProgress()
	if p.Total+p.Settled+p.Left+p.Awaited+p.Away == 0 {
		return "It succeeded with nothing to do: its list is empty.", rule{}
	}
	parts := []string{capitalize(p.Text) + "."}
	if names := p.NameFailures(maxFailuresNamed); names != "" {
		parts, decided = append(parts, "Failed: "+names+"."), retriesRule(j)
	}
	if line := FirstPodFailure(r, j); line != "" {
		parts = append(parts, "The first that failed: "+line+".")
	}
	reason := execution.Reason(cmp.Or(r.GetCancelling(), r.GetReason()))
	switch {
	case r.GetCancelling() != "" || reason == execution.ReasonDeadline || reason == execution.ReasonDeleted:
		parts, decided = append(parts, "It was stopped"+because(string(reason), "")+"."), ruleForReason(reason, j)
	case counts.GetStopped() && p.Canary:
		parts = append(parts, fmt.Sprintf("No more %ss were started, as the canary did not succeed.", p.Of))
		decided = parallelRule(j)
	case counts.GetStopped():
		parts = append(parts, fmt.Sprintf("No more %ss were started after %s.",
			p.Of, check.Plural(max(job.FailureLimit(&j, int(r.GetTotal())), 1), "failure")))
		decided = stopAfterRule(j)
	case counts.GetHeld() != "" && p.Waiting > 0:
		parts, decided = append(parts, whyItemsHeld(r)), rule{}
	case counts.GetDue() > 0:
		parts = append(parts, fmt.Sprintf("The next %s is waiting for %s.", p.Of, c.lackOfItems(r, j)))
		decided = rule{}
	case counts.GetWaiting() > 0 && p.Canary:
		parts = append(parts, "The others wait until the canary has succeeded.")
		decided = parallelRule(j)
	case counts.GetWaiting() > 0:
		parts = append(parts, fmt.Sprintf("The others wait for their turn: %d at a time.", counts.GetParallel()))
		decided = parallelRule(j)
	}
	if i := slices.IndexFunc(r.GetSlots(), c.silent); i >= 0 {
		about, _ := c.whySilent(r.GetSlots()[i], j)
		parts = append(parts, fmt.Sprintf("%s is running%s.", api.ExecutionID(r, i), about))
	}
	parts = slices.Concat(parts, c.aboutOthers(r, j), c.toRepairItems(r, p))
	return strings.Join(parts, " "), decided
}

func parallelRule(j job.Job) rule {
	if j.Parallel == (job.Parallel{}) {
		return rule{}
	}
	if len(j.Canary) == 0 {
		return ruleOf("parallel", j.Parallel, false)
	}
	steps := ""
	for _, step := range j.Canary {
		steps += step.String() + ", "
	}
	return ruleOf("parallel", "["+steps+j.Parallel.String()+"]", false)
}

func stopAfterRule(j job.Job) rule {
	if j.StopAfterPercent != 0 {
		return ruleOf("stop_after", fmt.Sprint(j.StopAfterPercent, "%"), false)
	}
	return ruleOf("stop_after", j.StopAfter, false)
}

func whyItemsHeld(r *orrerypb.ExecutionRecord) string {
	clause := api.DescribeWait(gate.Wait(r.GetProgress().GetHeld()))
	if pause := r.GetProgress().GetHeldBy(); pause != "" {
		clause = "the pause " + pause + " holds it"
	}
	return "No more items or members start while " + clause + "." + releaseAdvice(r)
}

// lackOfItems returns what the slots lack that are due, as a noun phrase.
func (c Cluster) lackOfItems(r *orrerypb.ExecutionRecord, j job.Job) string {
	if !r.GetProgress().GetItems() {
		return "its turn on a member that is full, paused or absent"
	}
	if homes := dueHomes(r); len(homes) > 0 {
		return api.ListNames(homes) + ", where it has to run (member_of)"
	}
	short := cmp.Or(c.lacksFile(r, j), c.lacksWorker(c.placement(j)), c.placement(j).Shortfall(c.Members))
	if short != "" && len(c.Members) > 0 {
		return "a member: " + short
	}
	if len(j.Uses) > 0 || r.GetUnderQuota() {
		return "a free member, or for its resources"
	}
	return "a free member"
}

// dueHomes returns the members that the items ask for which have their turn, and no attempt.
func dueHomes(r *orrerypb.ExecutionRecord) (homes []string) {
	for _, s := range r.GetSlots() {
		if s.N == 0 && execution.State(s.State) == execution.StateBackoff && s.Item.GetHome() != "" {
			homes = append(homes, s.Item.Home)
		}
	}
	slices.Sort(homes)
	return slices.Compact(homes)
}

// Item explains one item of an execution. The error has code NotFound if there is no such part.
func (c Cluster) Item(r *orrerypb.ExecutionRecord, slot int) (api.Why, error) {
	row := api.RowAt(r, slot)
	if row == nil {
		return api.Why{}, api.NoSuchPart(r, slot)
	}
	view, err := c.State.Job(r.GetJobName())
	if err != nil && check.CodeOf(err) != check.NotFound {
		return api.Why{}, err
	}
	x := api.AllItems(r)[slot]
	var s *orrerypb.SlotRecord
	if slot < len(r.GetSlots()) {
		s = r.GetSlots()[slot]
	}
	job := JobThen(view, r)
	w := api.Why{Execution: x.ID, JobName: x.JobName, State: x.State, Wait: x.Wait}
	setOutput(&w, s, job)
	var decided rule
	switch outcome := execution.Outcome(s.GetOutcome()); {
	case s == nil:
		w.Text = c.whyRow(r, row, x, job)
	case s.GetCancelling() && outcome == execution.OutcomeNone:
		w.Text = "A user cancelled it individually, and it is being stopped on " + s.GetMember() + "."
	case s.GetCancelling() && outcome == execution.OutcomeCancelled:
		w.Text = "A user cancelled it individually." + toRetryItem(r, row, "To run it")
	case len(s.GetAttempts()) > 0 && execution.State(s.GetState()) != execution.StateQueued:
		c = c.withPods(r, job)
		w.Text, decided = c.whySlot(r, s, job)
		w.Text = strings.Join(append([]string{w.Text}, whyRetried(s, job)...), " ")
		w.Text += c.pods.of(r, s).describe(r) + c.aboutPod(r, job, slices.Index(r.GetSlots(), s)) + c.aboutUnattended(job, s)
	case outcome == execution.OutcomeSkipped && r.GetProgress().GetCanary():
		w.Text, decided = "It never started: the canary did not succeed.", parallelRule(job)
	case outcome == execution.OutcomeSkipped:
		w.Text, decided = "It never started"+because(x.Reason, "")+".", stopAfterRule(job)
	case outcome == execution.OutcomeLost:
		w.Text = "It never started: " + s.GetMember() + " was not available when its turn came."
	case outcome != execution.OutcomeNone:
		w.Text, decided = whyUnstarted(r, s, job)
	case r.GetProgress().GetHeld() != "":
		w.Text = whyItemsHeld(r)
	case execution.State(s.GetState()) == execution.StateQueued && r.GetProgress().GetCanary():
		w.Text, decided = "It is waiting until the canary has succeeded.", parallelRule(job)
	case execution.State(s.GetState()) == execution.StateQueued:
		w.Text, decided = fmt.Sprintf("It is waiting for its turn: %d run at a time, in the order of the list.",
			r.GetProgress().GetParallel()), parallelRule(job)
	case s.GetItem().GetHome() != "":
		w.Text = "It is waiting for " + s.GetItem().GetHome() + ", where it has to run."
		decided = ruleOf("member_of", job.MemberOf, false)
	default:
		w.Text = "It is waiting for " + c.lackOfItems(r, job) + "." + c.aboutRoom(r, job)
	}
	w.Text += fmt.Sprintf(" It is the %s %s of %s.",
		api.ProgressOf(r).Of, api.ShortItem(x.Item), formatExecution(r.GetId()))
	if view != nil {
		w.Rule = decided.text
		w.RuleIsDefault = decided.isDefault
	}
	return finish(w), nil
}
