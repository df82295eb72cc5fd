package sweep

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// maxCases bounds the reads that one question causes.
	maxCases = 100

	// MaxMessage bounds the JSON of a question or an answer, in bytes.
	MaxMessage = maxCases << 10
)

// Question asks the leader what happens to some pods. The answer has a [Verdict] for each, in their order.
type Question struct {
	Cluster string `json:"cluster"` // the id on the pods
	Cases   []Case `json:"cases"`
}

// Case describes a pod. A member asks about its own only if none of its supervisors holds it.
type Case struct {
	Member    string          `json:"member"`
	Execution execution.ID    `json:"execution"`
	Slot      int             `json:"slot"`
	N         int             `json:"n"`
	Fence     execution.Fence `json:"fence"`

	Leased    bool `json:"leased,omitzero"`    // a lease would end it, if it were a process
	Gated     bool `json:"gated,omitzero"`     // it has never started
	Pending   bool `json:"pending,omitzero"`   // none of its containers has started yet
	Runs      bool `json:"runs,omitzero"`      // it has not ended; release 1.2.0 does not say
	Former    bool `json:"former,omitzero"`    // it is from before a recovery of the quorum
	Stale     bool `json:"stale,omitzero"`     // it has been gated or ended for a day
	Stopped   bool `json:"stopped,omitzero"`   // it has ended, or is being deleted
	Elsewhere bool `json:"elsewhere,omitzero"` // its member is installed in another namespace than the one that asks

	End *End `json:"end,omitzero"` // nil: it has not ended, or the member that asks has release 1.2.0
}

// End describes a pod that has ended.
type End struct {
	Deleted   bool `json:"deleted,omitzero"`   // only the finalizer keeps it, and a drain of its node waits for that
	Overdue   bool `json:"overdue,omitzero"`   // its member should have reported it by now, and another can read all of it
	Succeeded bool `json:"succeeded,omitzero"` // it has certainly done its work
	InDoubt   bool `json:"in_doubt,omitzero"`  // it has exited with 0, perhaps because it was deleted

	// After the verdict [Report], the member asks again with one of these.
	Result     []byte `json:"result,omitzero"`     // an encoded AttemptDone
	Unreadable bool   `json:"unreadable,omitzero"` // it has results with secrets, which this member cannot mask
}

// Asker is the member that a question comes from.
type Asker struct {
	Member string
	Scope  string // of a remote worker, which learns nothing of other scopes; otherwise [access.AllScopes]
	Remote bool   // it is a remote worker, which is not believed about the end of an attempt that it does not hold
}

// Judge answers questions on the leader.
type Judge struct {
	Cluster string // its id

	// Presence returns what is known about the member with a name.
	Presence func(member string) Presence

	// Execution reads an execution with all its slots, linearizably. It returns nil if the state does not have it.
	Execution func(context.Context, execution.ID) (*orrerypb.ExecutionRecord, error)

	// Finish passes a result to the Dispatcher. It may be lost, and a repetition is harmless.
	Finish func(*orrerypb.AttemptDone)
}

// Answer decides about each pod of a question, and records the results in it. A remote worker's lie affects only its own
// verdicts. After any error there are none.
func (j Judge) Answer(ctx context.Context, from Asker, q Question) ([]Verdict, error) {
	if q.Cluster == "" || q.Cluster != j.Cluster {
		return nil, check.Invalidf("pods of the cluster %.64q: expected %q", q.Cluster, j.Cluster)
	}
	if len(q.Cases) > maxCases {
		return nil, check.Invalidf("a question about %d pods: expected at most %d", len(q.Cases), maxCases)
	}
	verdicts := make([]Verdict, len(q.Cases))
	executions := map[execution.ID]*orrerypb.ExecutionRecord{}
	for i, c := range q.Cases {
		member := asking
		if c.Member != from.Member {
			member = j.Presence(c.Member)
		}
		if member == Present {
			continue
		}
		if _, read := executions[c.Execution]; !read {
			x, err := j.Execution(ctx, c.Execution)
			if err != nil {
				return nil, err
			}
			executions[c.Execution] = x
		}
		x := executions[c.Execution]
		if x != nil && from.Scope != access.AllScopes && from.Scope != x.Scope {
			continue
		}
		if from.Remote || !needsReport(c, x, member) {
			verdicts[i] = decide(c, x, member)
			continue
		}
		verdicts[i] = Verdict{Report, "it has ended, and its member cannot report that"}
		if err := j.finish(c, x); err != nil {
			return nil, err
		}
	}
	return verdicts, nil
}

// finish records the result of a case in the name of the pod's member, if the case has one.
func (j Judge) finish(c Case, x *orrerypb.ExecutionRecord) error {
	if len(c.End.Result) == 0 {
		return nil
	}
	done := new(orrerypb.AttemptDone)
	if err := proto.Unmarshal(c.End.Result, done); err != nil {
		return check.Invalidf("the result of a pod: %v", err)
	}
	a := attemptOf(c, x)
	if progressOf(c, x) == cancelling && done.Result.GetReason() == string(execution.ReasonRestarted) {
		done.Result.Reason = cmp.Or(x.Cancelling, string(execution.ReasonUser)) // a sweep has deleted the pod for that
	}
	done.Member = a.Member
	done.Admission = a.Admission
	done.Attempt = &orrerypb.AttemptRef{Execution: x.Id, Slot: uint32(c.Slot), N: a.N, Fence: a.Fence}
	j.Finish(done)
	return nil
}
