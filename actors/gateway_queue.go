package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// writeQueues serializes the writes of each job at the leader. Each write is computed from the
// current job, so of several concurrent writes only one succeeds, and all others are read, computed
// and proposed again. Over a slow network, a hundred clients of one job could block everything
// else.
//
// It maps a job's name to its queue: the write in progress, then the waiting ones in order of
// arrival. The newest goes next: under overload, clients soon abandon the oldest requests, so
// serving those first would be wasted.
type writeQueues map[string][]*clientRequest

// contended returns the job for which a write competes with others.
func contended(r *orrerypb.Request) (job string, yes bool) {
	switch b := r.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		return b.PutJob.GetJob().GetName(), true
	case *orrerypb.Request_DeleteJob:
		return b.DeleteJob.GetName(), true
	case *orrerypb.Request_RenameJob:
		return b.RenameJob.GetName(), true
	case *orrerypb.Request_Toggle:
		return b.Toggle.GetName(), true
	}
	return "", false
}

// isDuplicate reports whether the same Gateway has forwarded the request before and that copy is
// still queued: one answer is enough.
func (t writeQueues) isDuplicate(r *clientRequest) bool {
	return r.origin.forwarded() && slices.ContainsFunc(t.copies(r), func(other *clientRequest) bool {
		return other.origin.to == r.origin.to && other.origin.incarnation == r.origin.incarnation
	}) && !t.contains(r)
}

func (t writeQueues) contains(r *clientRequest) bool {
	job, _ := contended(r.body)
	return slices.Contains(t[job], r)
}

// enter adds a write to its queue if it is not there yet, and reports whether it is its turn.
func (t writeQueues) enter(r *clientRequest) bool {
	job, yes := contended(r.body)
	if !yes {
		return true
	}
	if !slices.Contains(t[job], r) {
		t[job] = append(t[job], r)
	}
	return t[job][0] == r
}

// leave removes a write from its queue and returns the next one, or nil if there is none or it
// was not its turn.
func (t writeQueues) leave(r *clientRequest) (next *clientRequest) {
	job, _ := contended(r.body)
	queue := t[job]
	i := slices.Index(queue, r)
	if i < 0 {
		return nil
	}
	queue = slices.Delete(queue, i, i+1)
	if len(queue) == 0 {
		delete(t, job)
		return nil
	}
	t[job] = queue
	if i > 0 {
		return nil
	}
	newest := queue[len(queue)-1]
	copy(queue[1:], queue)
	queue[0] = newest
	return newest
}

// copies returns the waiting writes that are copies of the same request.
func (t writeQueues) copies(r *clientRequest) (same []*clientRequest) {
	job, _ := contended(r.body)
	for _, other := range t[job] {
		if other != r && other.body.GetRequestId() == r.body.GetRequestId() {
			same = append(same, other)
		}
	}
	return same
}
