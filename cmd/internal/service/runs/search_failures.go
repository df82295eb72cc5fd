package runs

import (
	"slices"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gap"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A gap does not say how its executions ended. But a job knows the latest failure that it has dropped, so a search for
// failures need not warn of the runs since.

func (q Query) wantsOnlyFailures() bool {
	return len(q.States) > 0 && !slices.ContainsFunc(q.States, func(state string) bool {
		return executionStates[state] != execution.OutcomeFailed && executionStates[state] != execution.OutcomeLost
	})
}

// keptSince returns since when the state has all of a job that a search for failures selects, if that is known. An
// item may have failed although its execution has not. job may be nil.
func (q Query) keptSince(job *orrerypb.JobView) (ns int64, isKnown bool) {
	cut := job.GetState().GetCut()
	hasItems := job.GetRecord().GetJob().GetEach() != nil
	return cut.GetNotableNs(), cut != nil && q.wantsOnlyFailures() && !(q.listsItems() && hasItems)
}

// harmlessGaps returns whether a gap is known to have nothing for the query. That may be called concurrently.
func (q Query) harmlessGaps(c *gateway.Client) func(*orrerypb.ArchiveGap) bool {
	var mu sync.Mutex
	jobs := map[string]*orrerypb.JobView{}
	return func(g *orrerypb.ArchiveGap) bool {
		if gap.Cause(g.Cause) != gap.NoHistory || g.Job == "" || !q.wantsOnlyFailures() {
			return false
		}
		mu.Lock()
		defer mu.Unlock()
		job, wasRead := jobs[g.Job]
		if !wasRead {
			job, _ = c.PeekJob(g.Job) // without it, the gap counts
			jobs[g.Job] = job
		}
		sinceNs, isKnown := q.keptSince(job)
		if !isKnown || job.GetState().GetUid() != g.Uid {
			return false
		}
		missing, err := c.WithoutArchive(wire.Time(g.CreatedNs), wire.Time(sinceNs), false)
		return err == nil && missing.CompleteSince.IsZero()
	}
}
