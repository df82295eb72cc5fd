package status

import (
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The state has an attempt as running while its pod waits, and while the pod's member is away. After
// [attention.LongWait], either is a wait that needs attention. A cluster without pods pays nothing for this.

const (
	maxAbsent     = 10  // so many absent members have their executions searched, a few milliseconds each
	maxUnattended = 100 // so many executions of each are examined
)

// podMembers returns those members with a status that offer the executor kubernetes. Remote workers come last, so that
// their claims cannot push those of other members beyond a limit.
func podMembers(members []api.Member, status int) []api.Member {
	var trusted, remote []api.Member
	for _, m := range members {
		switch {
		case m.Status != status || !podwait.Offers(m):
		case m.Remote == nil:
			trusted = append(trusted, m)
		default:
			remote = append(remote, m)
		}
	}
	return append(trusted, remote...)
}

// askPods asks the members for their long waits. It is a scan of [sharedScan].
func (r *Reporter) askPods(ctx context.Context) (all []podwait.Claim, reuse bool, err error) {
	members := podMembers(r.member.Members(), api.MemberAlive)
	all, _ = podwait.Ask(ctx, r.peers, members, 0) // a member that does not answer is a problem by itself
	all = slices.DeleteFunc(all, func(c podwait.Claim) bool { return c.Waited < attention.LongWait })
	return slices.Clone(all[:min(len(all), maxChecked)]), len(members) > fewWorkers, nil
}

// addPods adds at most one concern for each job whose pods wait, or have no member.
func (s *survey) addPods(r *Reporter, only string) {
	members := s.c.Members()
	var found []*concern
	absent := podMembers(members, api.MemberFailed)
	for _, m := range absent[:min(len(absent), maxAbsent)] {
		since := r.starts.see("pods of "+m.Name, s.memory.startOf(causeOfMember(m, m.Remote != nil).id()), s.now)
		if s.now.Sub(since) >= attention.LongWait {
			found = append(found, s.unattendedPods(m.Name, since, only)...)
		}
	}
	if len(podMembers(members, api.MemberAlive)) > 0 {
		found = append(found, s.waitingPods(r.podWaits.get(s.c.Context(), briefScanWait, r.askPods), only)...)
	}
	listed := map[string]bool{}
	for _, k := range found {
		if !listed[k.Job] {
			listed[k.Job] = true
			s.concerns = append(s.concerns, k)
		}
	}
}

// waitingPods returns a concern for each execution with a claim that the state confirms, the oldest first.
func (s *survey) waitingPods(claims []podwait.Claim, only string) (all []*concern) {
	byExecution := map[uint64][]podwait.Claim{}
	for _, c := range claims {
		if only == "" || c.Job == only {
			byExecution[c.Execution] = append(byExecution[c.Execution], c)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byExecution)) {
		x, err := s.c.PeekExecution(id) // it fails if the caller may not read it
		if err != nil || (only != "" && x.GetJobName() != only) {
			continue
		}
		causes := podwait.Causes(x, byExecution[id])
		if len(causes) == 0 || s.now.Sub(causes[0].Since) < attention.LongWait {
			continue
		}
		if k, _ := s.podConcern(x, causes[0].Since); k != nil {
			k.why = explain.PodWait(x, causes[0])
			k.advice = adviceForWait(x)
			all = append(all, k)
		}
	}
	return all
}

// adviceForWait returns what to do about an execution that waits for Kubernetes. Its pod may be running all the same.
func adviceForWait(x *orrerypb.ExecutionRecord) string {
	if x.GetCancelling() != "" {
		return "it is being cancelled, but its pod may still run: fix the cause, and wait until the execution has ended"
	}
	return "fix the cause, and the execution continues; if you cancel it instead, wait until it has ended, " +
		"and retry only if its pod has not done the work"
}

// runningOn yields the executions with a running attempt on a member, the oldest first. only is a job, or "".
func runningOn(c *gateway.Client, member, only string) iter.Seq[*orrerypb.ExecutionRecord] {
	runsThere := func(slot *orrerypb.SlotRecord) bool { return podwait.Running(slot).GetMember() == member }
	return func(yield func(*orrerypb.ExecutionRecord) bool) {
		request := &orrerypb.ListExecutionsRequest{Job: only, Open: true, Member: member, Limit: maxUnattended}
		open, _, _ := c.SearchExecutions(request) // without them, the member is still a problem
		for _, x := range slices.Backward(open) {
			if api.HasItems(x) { // lists omit them
				x, _ = c.PeekExecution(x.GetId())
			}
			if slices.ContainsFunc(x.GetSlots(), runsThere) && !yield(x) {
				return
			}
		}
	}
}

// unattendedPods returns a concern for each execution that waits for the absent member of its pod, the oldest first.
func (s *survey) unattendedPods(member string, since time.Time, only string) (all []*concern) {
	for x := range runningOn(s.c, member, only) {
		if k, j := s.podConcern(x, since); k != nil && j.OnLost == job.OnLostWait {
			k.absent = member
			k.why = member + " does not respond, so it is unknown whether its pod has started or ended"
			k.advice = "bring " + member + " back; if it is gone for good, " + explain.DeleteWithPods(member)
			all = append(all, k)
		}
	}
	return all
}

// podConcern returns the concern about a waiting execution, and the version of its job. The concern is nil unless that
// runs pods, and the caller sees it.
func (s *survey) podConcern(x *orrerypb.ExecutionRecord, since time.Time) (*concern, job.Job) {
	view, err := s.c.JobWithFormer(x.GetJobName())
	j := explain.JobThen(view, x)
	if err != nil || !job.RunsPods(&j) {
		return nil, j
	}
	k := &concern{Concern: store.ConcernOf(view.GetState(), attention.Waiting, s.now), open: true}
	k.Execution = x.GetId()
	k.SinceNs = wire.Nanos(since)
	return k, j
}

// absentWithPods returns the failed members that have a running attempt with a pod, as far as the caller sees.
func absentWithPods(c *gateway.Client) map[string]bool {
	found := map[string]bool{}
	absent := podMembers(c.Members(), api.MemberFailed)
	for _, m := range absent[:min(len(absent), maxAbsent)] {
		for x := range runningOn(c, m.Name, "") {
			view, _ := c.JobWithFormer(x.GetJobName()) // without it, no pod is known
			j := explain.JobThen(view, x)
			if job.RunsPods(&j) {
				found[m.Name] = true
				break
			}
		}
	}
	return found
}

// PodLister is a [Member] that can run pods.
type PodLister interface {
	// PodsError says that it keeps failing to list its pods, and why. It is "" if that works, or the executor is off.
	PodsError() string
}

func podsErrorOf(m Member) string {
	lister, ok := m.(PodLister)
	if !ok {
		return ""
	}
	return api.PlainClause(lister.PodsError())
}

// checkPodAccess reports the members that cannot use their namespace.
func checkPodAccess(s *api.Status, members []api.Member, health []api.Health) {
	for i, m := range members {
		if health[i].PodsError != "" {
			memberTrouble.report(s, subject{name: m.Name + ":kubernetes"},
				"%s %s; %s", m.Name, health[i].PodsError, cureForPodAccess)
		}
	}
}

const cureForPodAccess = "check kubernetes-namespace, the Role and the connection to Kubernetes; " +
	"until then, such a member is given pods only if no other member can run them"

// cautionForPods returns what to consider before an execution is retried whose pod nobody has seen end, or "".
func cautionForPods(j job.Job, x *orrerypb.ExecutionRecord) string {
	unseen := func(s *orrerypb.SlotRecord) bool {
		all := s.GetAttempts()
		return execution.Outcome(s.GetOutcome()) == execution.OutcomeLost && len(all) > 0 && all[len(all)-1].GetResult() == nil
	}
	if !job.RunsPods(&j) || j.Name != x.GetJobName() || !slices.ContainsFunc(x.GetSlots(), unseen) {
		return ""
	}
	return "its pod may have finished or may still be running: check " + explain.ListPods +
		" and the data that the job writes before you retry"
}
