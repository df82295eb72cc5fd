package sweep

import (
	"context"

	"github.com/orrery-scheduler/orrery"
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
	Member    string             `json:"member"`
	Execution orrery.ExecutionID `json:"execution"`
	Slot      int                `json:"slot"`
	N         int                `json:"n"`
	Fence     orrery.Fence       `json:"fence"`

	Leased    bool `json:"leased,omitzero"`    // a lease would end it, if it were a process
	Gated     bool `json:"gated,omitzero"`     // it has never started
	Stopped   bool `json:"stopped,omitzero"`   // it has ended, or is being deleted
	Elsewhere bool `json:"elsewhere,omitzero"` // its member is installed in another namespace than the one that asks
}

// Asker is the member that a question comes from.
type Asker struct {
	Member string
	Scope  string // of a remote worker, which learns nothing of other scopes; otherwise [orrery.AllScopes]
}

// Judge answers questions on the leader.
type Judge struct {
	Cluster string // its id

	// Presence returns what is known about the member with a name.
	Presence func(member string) Presence

	// Execution reads an execution with all its slots, linearizably. It returns nil if the state does not have it.
	Execution func(context.Context, orrery.ExecutionID) (*orrerypb.ExecutionRecord, error)
}

// Answer decides about each pod of a question. It changes nothing, so a lie affects only the liar's verdicts. After
// any error there are none.
func (j Judge) Answer(ctx context.Context, from Asker, q Question) ([]Verdict, error) {
	if q.Cluster == "" || q.Cluster != j.Cluster {
		return nil, orrery.Invalidf("pods of the cluster %.64q: expected %q", q.Cluster, j.Cluster)
	}
	if len(q.Cases) > maxCases {
		return nil, orrery.Invalidf("a question about %d pods: expected at most %d", len(q.Cases), maxCases)
	}
	verdicts := make([]Verdict, len(q.Cases))
	executions := map[orrery.ExecutionID]*orrerypb.ExecutionRecord{}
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
		if x := executions[c.Execution]; x == nil || from.Scope == orrery.AllScopes || from.Scope == x.Scope {
			verdicts[i] = decide(c, x, member)
		}
	}
	return verdicts, nil
}
