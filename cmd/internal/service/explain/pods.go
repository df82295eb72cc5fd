package explain

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/podname"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A pod differs from a process in three ways: it may wait while its attempt counts as running, it outlives its member,
// and only Kubernetes' own words say why it has ended.

// podWaits is what the members of an execution say about its pods.
type podWaits struct {
	causes []*podwait.Cause
	silent []string // members that have not answered
}

// withPods returns the cluster with what the pods of an execution wait for.
func (c Cluster) withPods(r *orrerypb.ExecutionRecord, j job.Job) Cluster {
	if c.AskPods != nil && job.RunsPods(&j) && r.GetClosedNs() == 0 {
		c.pods.causes, c.pods.silent = c.AskPods(r)
	}
	return c
}

// of returns what concerns one slot of an execution.
func (w podWaits) of(r *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord) (own podWaits) {
	slot := slices.Index(r.GetSlots(), s)
	for _, cause := range w.causes {
		if slices.Contains(cause.Slots, slot) {
			own.causes = []*podwait.Cause{{Text: cause.Text, Members: []string{s.GetMember()}}}
		}
	}
	if podwait.Running(s) != nil && slices.Contains(w.silent, s.GetMember()) {
		own.silent = []string{s.GetMember()}
	}
	return own
}

// describe returns a sentence for each of the most frequent causes. Each begins with a space.
func (w podWaits) describe(r *orrerypb.ExecutionRecord) (text string) {
	others := 0
	for i, cause := range w.causes {
		if i < maxNamed {
			text += " " + capitalize(PodWait(r, cause)) + "."
		} else {
			others += len(cause.Slots)
		}
	}
	if others > 0 {
		text += fmt.Sprintf(" Other pods that wait: %d.", others)
	}
	if len(w.silent) > 0 {
		text += " Whether a pod is waiting is unknown: " + firstOf(w.silent, len(w.silent)) + " did not answer."
	}
	return text
}

// PodWait says in a clause which pods of an execution wait, and why. It names who says so, since that may be a remote
// worker.
func PodWait(r *orrerypb.ExecutionRecord, cause *podwait.Cause) string {
	which := ""
	if n := len(cause.Slots); n > 0 && r.GetProgress().GetItems() {
		var names []string
		for _, slot := range cause.Slots[:min(n, maxNamed)] {
			names = append(names, api.ShortItem(api.ItemName(r, slot)))
		}
		which = fmt.Sprintf(" for %s (%s)", check.Plural(n, "item"), firstOf(names, n))
	}
	return fmt.Sprintf("reported by %s%s: %s", firstOf(cause.Members, len(cause.Members)), which, cause.Text)
}

// PodsContinue says in a clause what becomes of the pods of a member that does not respond, and what to do.
func PodsContinue(member string) string {
	return "pods that have started continue without " + member + ", which collects their results when it returns; " +
		"if it is gone for good, " + DeleteWithPods(member)
}

// ListPods is the command that lists pods. It asks Kubernetes itself.
const ListPods = "orrery pod list --namespace NAME --kubeconfig FILE"

// DeleteWithPods says in a clause how to delete a member that has pods.
func DeleteWithPods(member string) string {
	return "run " + ListPods + " to see which pods have finished, and then run orrery member delete " + member
}

// aboutUnseenEnd returns what to add to the loss of an attempt whose pod nobody has seen end, or "".
func aboutUnseenEnd(a *orrerypb.AttemptRecord, j job.Job) string {
	if !job.RunsPods(&j) || a.GetResult() != nil {
		return ""
	}
	return ", but its pod may have done the work"
}

// aboutOnlyPod is [Cluster.aboutPod] for an execution with one slot, and "" for any other.
func (c Cluster) aboutOnlyPod(r *orrerypb.ExecutionRecord, j job.Job) string {
	if len(r.GetSlots()) != 1 || api.HasItems(r) {
		return ""
	}
	return c.aboutPod(r, j, 0)
}

// aboutPod returns a sentence, with a leading space, that names the pod of a slot's latest attempt. It is "" if there may be none,
// or if the job or the cluster may have had another name then.
func (c Cluster) aboutPod(r *orrerypb.ExecutionRecord, j job.Job, slot int) string {
	if c.ID == "" || !job.RunsPods(&j) || j.Name != r.GetJobName() || slot < 0 || len(r.GetSlots()[slot].GetAttempts()) == 0 {
		return ""
	}
	all := r.GetSlots()[slot].GetAttempts()
	a := all[len(all)-1]
	mayPredateID := c.ID != clusterid.Origin(c.ID) || wire.Time(a.GetAssignedNs()).Before(c.RestoredAt)
	hasEnded := a.GetEndedNs() != 0
	mayBeAdopted := slices.ContainsFunc(all[:len(all)-1], func(earlier *orrerypb.AttemptRecord) bool { // its pod may have done the work
		return execution.Outcome(earlier.GetOutcome()) == execution.OutcomeLost && (earlier.GetResult() == nil || earlier.GetLate())
	})
	if hasEnded && (mayPredateID || mayBeAdopted || a.GetResult().GetStartedNs() == 0) {
		return ""
	}
	id := execution.AttemptID{Execution: execution.ID(r.GetId()), Slot: slot, N: int(a.GetN())}
	name := podname.Of(c.ID, a.GetMember(), r.GetJobName(), id, execution.Fence(a.GetFence()))
	if hasEnded {
		return " Its pod was " + name + "."
	}
	return " The name of its pod is " + name + "."
}

// aboutUnattended returns a sentence, with a leading space, if a pod among some slots has a silent member.
func (c Cluster) aboutUnattended(j job.Job, slots ...*orrerypb.SlotRecord) string {
	i := slices.IndexFunc(slots, c.silent)
	switch {
	case !job.RunsPods(&j) || i < 0:
		return ""
	case c.wasRemoved(slots[i]):
		return " If its pod has started, it continues until another member with that kubernetes-namespace deletes it."
	case c.isUnlisted(slots[i]) && j.OnLost == job.OnLostWait:
		return " If its pod has started, it continues. If " + slots[i].GetMember() +
			" was deleted, another member with that kubernetes-namespace stops the pod."
	case j.OnLost != job.OnLostWait:
		return " Its pod may continue. A further attempt in that namespace deletes it before it starts."
	}
	return " " + capitalize(PodsContinue(slots[i].GetMember())) + "."
}

// describePodFailure is [describeFailure] in the words of the member. It returns "" if these add nothing. Without its
// job, an attempt may have been a pod.
func describePodFailure(a *orrerypb.AttemptRecord, j job.Job) string {
	line, reason := api.FailureLine(a), execution.Reason(a.GetReason())
	cause := ". The cause: " + line // it may be long, and the first sentence is a page's heading
	switch {
	case line == "":
	case reason == execution.ReasonRestarted && (job.RunsPods(&j) || j.Name == ""):
		return "was lost on " + a.GetMember() + cause
	case !job.RunsPods(&j):
	case reason == execution.ReasonExit:
		return fmt.Sprintf("failed on %s with exit code %d%s", a.GetMember(), a.GetResult().GetExitCode(), cause)
	case reason == execution.ReasonTimeout:
		return "timed out on " + a.GetMember() + cause
	case reason == execution.ReasonStartFailed:
		return "could not start its pod on " + a.GetMember() + cause
	case reason == execution.ReasonResults:
		return "failed on " + a.GetMember() + cause
	}
	return ""
}

// isAllSaid reports whether the output of an attempt adds nothing to [describePodFailure]. That of a pod that has not
// started is a list of its waits.
func isAllSaid(a *orrerypb.AttemptRecord, j job.Job) bool {
	output := a.GetResult().GetOutput()
	hasOwn := len(spool.Written(output)) < len(output) && execution.Reason(a.GetReason()) != execution.ReasonStartFailed
	return describePodFailure(a, j) != "" && !hasOwn
}

// FirstPodFailure returns the member's words on the first failed pod of an execution, if [api.Execution.Ending] lacks
// them: that exit code 137 was for lack of memory, say. Otherwise it returns "". r may be nil.
func FirstPodFailure(r *orrerypb.ExecutionRecord, j job.Job) string {
	for _, s := range r.GetSlots() {
		if execution.Outcome(s.GetOutcome()) != execution.OutcomeFailed || len(s.GetAttempts()) == 0 {
			continue
		}
		last := s.GetAttempts()[len(s.GetAttempts())-1]
		if api.IsVague(execution.Reason(last.GetReason())) || describePodFailure(last, j) == "" {
			return ""
		}
		return api.FailureLine(last)
	}
	return ""
}
