package pod

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/podname"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	gate      = "orrery/start"
	finalizer = "orrery/result"
)

// The keys of labels and annotations. Not every name is a valid label, so an annotation has the exact one.
const (
	clusterKey   = "orrery/cluster"
	memberKey    = "orrery/member"
	jobKey       = "orrery/job"
	executionKey = "orrery/execution"
	slotKey      = "orrery/slot"
	attemptKey   = "orrery/attempt"
	fenceKey     = "orrery/fence"
	homeKey      = "orrery/home"
	leasedKey    = "orrery/leased"
	containerKey = "orrery/container" // the job's: admission may put another one first
	endsWithKey  = "orrery/ends-with" // the option
	freeTextKey  = "orrery/free-text" // "true": the termination message need not be results
	sealedKey    = "orrery/sealed"    // see sealedOf; absent in the pods of 1.2.0
)

// OfAnyCluster is the label selector of all pods that Orrery has created.
const OfAnyCluster = clusterKey

// OfCluster returns the label selector of the pods of an Orrery cluster, also from before its recoveries.
func OfCluster(id string) string { return clusterKey + "=" + label(clusterid.Origin(id)) }

// OfMember returns the label selector of the pods of members with a name, in any Orrery cluster.
func OfMember(name string) string { return memberKey + "=" + label(name) }

// Owner is the attempt that a pod belongs to.
type Owner struct {
	Cluster, Member, Job string
	Attempt              execution.AttemptID
	Fence                execution.Fence

	Home   string // the namespace of the member's own account; "": unknown
	Leased bool   // when it started, other work could take its place once it is lost
}

func ownerOf(run *orrerypb.RunAttempt, member, home string) Owner {
	id, fence := wire.ToAttempt(run.GetAttempt())
	return Owner{run.GetCluster(), member, run.GetJob(), id, fence, home, run.GetExclusive() && run.GetRestartable()}
}

// Owner returns the pod's attempt, or false if its annotations name none.
func (p *Pod) Owner() (Owner, bool) {
	notes := p.Metadata.Annotations
	var id execution.AttemptID
	_, badID := fmt.Sscanf(notes[attemptKey], "%d.%d.%d", &id.Execution, &id.Slot, &id.N)
	fence, badFence := strconv.ParseUint(notes[fenceKey], 10, 64)
	owner := Owner{
		Cluster: notes[clusterKey],
		Member:  notes[memberKey],
		Job:     notes[jobKey],
		Attempt: id,
		Fence:   execution.Fence(fence),
		Home:    notes[homeKey],
		Leased:  notes[leasedKey] == "true",
	}
	return owner, badID == nil && badFence == nil
}

func (o Owner) labels() object {
	return object{
		clusterKey:   label(clusterid.Origin(o.Cluster)),
		memberKey:    label(o.Member),
		jobKey:       label(o.Job),
		executionKey: fmt.Sprintf("%d", o.Attempt.Execution),
		slotKey:      o.slot(),
	}
}

func (o Owner) annotations() object {
	return object{
		clusterKey: o.Cluster,
		memberKey:  o.Member,
		jobKey:     o.Job,
		attemptKey: o.Attempt.String(),
		fenceKey:   fmt.Sprintf("%d", o.Fence),
		homeKey:    o.Home,
		leasedKey:  strconv.FormatBool(o.Leased),
	}
}

// slot returns the label that an attempt shares with its retries.
func (o Owner) slot() string {
	return podname.Digest(clusterid.Origin(o.Cluster), o.Job, o.Attempt.Execution, o.Attempt.Slot)
}

var labelForm = regexp.MustCompile(`^[[:alnum:]](?:[\w.-]{0,61}[[:alnum:]])?$`)

func (o Owner) podName() string { return podname.Of(o.Cluster, o.Member, o.Job, o.Attempt, o.Fence) }

// label returns a name if it is a valid label, or else its digest.
func label(name string) string {
	if labelForm.MatchString(name) {
		return name
	}
	return podname.Digest(name)
}
