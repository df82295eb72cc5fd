package placing

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

type (
	waitQueue = queue.Queue[work]
	waiter    = queue.Waiter[work]
	round     = queue.Round[work]
)

// work is what this package has read from the state about a run or a slot that waits in the queue.
type work struct {
	def     *store.Definition
	version uint64           // the version of the job that the execution runs
	holder  placement.Holder // whom the attempts are charged to
	home    fileHome

	overdue bool // the run's wait for a member has timed out, and its execution is being read to report that

	// These fields are set only for a slot.
	read        *store.JobExecution // the slot's execution, as last read
	previous    string              // the member of the slot's latest attempt, or the member that the slot is pinned to
	absentSince actor.Uptime        // since when that member has been absent or unsuitable; 0 while it is available

	reportedAway []string // the absent members with which the slot was last reported; see slots_turns.go
}

func (k *work) job() *job.Job { return &k.def.Job }

// fansOut reports whether a slot belongs to a fan-out.
func (k *work) fansOut() bool { return k.read.Execution.GetProgress() != nil }

// shape returns a text that is equal for runs that ask for the same members and the same amounts of resources. Such
// runs share a line: if the first cannot start, the others need not be tried.
func (k *work) shape(config job.ClusterConfig) string {
	job := k.job()
	shape := fmt.Sprintf("%v %q %q %v %d %d %t",
		job.Uses, job.Tags, job.Executor, k.home, job.Targets, job.Compat, job.Each.IsZero())
	if scope := job.Scope(); scope != "" { // even an undefined scope counts, as it may be defined while the run waits
		shape += fmt.Sprintf(" %q %q", scope, job.ExecutorConfig["su"])
	}
	return shape
}

// turnOf returns an execution's place in the order of the queue.
//
// A fan-out over members that keeps its resources between members is served first, whatever its priority. Otherwise a
// round could set a member aside for a run that needs those resources, and each would wait for the other.
func turnOf(x *orrerypb.ExecutionRecord) queue.Turn {
	turn := queue.Turn{Rank: x.GetRank(), Execution: execution.ID(x.GetId())}
	if x.GetProgress().GetKeepsResources() {
		turn.Rank = 0
	}
	return turn
}

// describeWaiter completes a waiter from its execution, so that rounds can serve it.
func describeWaiter(w *waiter, je *store.JobExecution) {
	x := je.Execution
	w.Turn = turnOf(x)
	w.List = queue.ListOf(&je.Definition.Job)
	w.Since = wire.Time(max(x.GetCreatedNs(), x.GetReleasedNs()))
	w.Work.def = je.Definition
	w.Work.version = x.GetJobVersion()
	w.Work.holder = attempts.HolderOf(w.Work.job(), x)
	w.Work.home = homeOf(x)
	if w.State == queue.Unread {
		w.State = queue.Waiting
	}
}

// describeSlot is describeWaiter for the waiter of a single slot.
func describeSlot(w *waiter, je *store.JobExecution, slot *orrerypb.SlotRecord) {
	describeWaiter(w, je)
	w.Work.read = je
	w.Work.previous = slot.GetMember()
	w.Home = slot.GetItem().GetHome()
	if w.Home != "" {
		w.Work.home = fileHome{members: []string{w.Home}, strict: true}
	}
	if w.InList() {
		w.Since = wire.Time(slot.GetBackoffSetNs())
	}
}

// fileHome says where a run that was triggered by a file can read that file. It is zero for other runs.
type fileHome struct {
	members []string // the members that have seen the file, in the order in which they saw it

	// strict says that the run must wait for one of those members. Otherwise any other member may stand in.
	strict bool
}

func homeOf(x *orrerypb.ExecutionRecord) fileHome {
	if len(x.GetSeenBy()) == 0 && x.GetPrefers() != "" {
		return fileHome{members: []string{x.GetPrefers()}}
	}
	return fileHome{x.GetSeenBy(), len(x.GetSeenBy()) > 0}
}

// excludes reports whether the run must not go to a candidate, because the candidate has not seen the file.
func (h fileHome) excludes(c placement.Candidate) bool {
	return h.strict && !slices.Contains(h.members, c.Member)
}

// narrow reduces the candidates to the first member that has seen the file and suits p, and prefers a healthy one.
// If there is no such member, it returns nil for a strict home, and all candidates otherwise.
func (h fileHome) narrow(candidates []placement.Candidate, p placement.Placement) []placement.Candidate {
	var firstSick []placement.Candidate
	for _, member := range h.members {
		i := slices.IndexFunc(candidates, func(c placement.Candidate) bool { return c.Member == member && p.Suits(c) })
		switch {
		case i < 0:
		case !placement.IsSickFor(&p, &candidates[i]):
			return candidates[i : i+1]
		case firstSick == nil:
			firstSick = candidates[i : i+1]
		}
	}
	if h.strict || firstSick != nil {
		return firstSick
	}
	return candidates
}
