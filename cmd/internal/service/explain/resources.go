package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutResources says which resources of the cluster a waiting execution lacks, or is in line for, or returns "".
func (c Cluster) aboutResources(r *orrerypb.ExecutionRecord, j job.Job) string {
	needs := map[string]int64{}
	maps.Copy(needs, j.Uses)
	if r.GetUnderQuota() {
		needs[access.RunsResource(r.GetScope())] = 1
	}
	if c.State == nil || !WaitsForMember(r) || len(needs) == 0 {
		return ""
	}
	// The explanation is correct without them.
	uses, _ := c.State.ResourceUse(&orrerypb.ResourceUseRequest{
		Names:     slices.Sorted(maps.Keys(needs)),
		Execution: r.GetId(),
	})
	var sentences []string
	for _, use := range uses {
		need, holders := needs[use.GetName()], []string{}
		scope, isQuota := access.ScopeOfRuns(use.GetName())
		if !use.GetCluster() || (use.GetUsed()+need <= use.GetCapacity() && (isQuota || use.GetPosition() <= 1)) {
			// Nothing is kept of a quota.
			continue
		}
		for _, h := range use.GetHolders() {
			holders = append(holders, holderName(h))
		}
		what, limit := fmt.Sprintf("%d of %s", need, use.GetName()), "capacity"
		if isQuota {
			what, limit = "the execution quota of scope "+scope, "quota"
		}
		text := fmt.Sprintf("It is waiting for %s: %d of %d are in use", what, use.GetUsed(), use.GetCapacity())
		if len(holders) > 0 {
			text += ", by " + firstOf(holders, int(use.GetHolding()))
		}
		if need > use.GetCapacity() {
			text += "; it cannot start until the " + limit + " is raised"
		} else if use.GetPosition() > 0 {
			text += fmt.Sprintf("; it is number %d in line", use.GetPosition())
		}
		sentences = append(sentences, text+".")
	}
	return strings.Join(sentences, " ")
}

// limitsRuns reports whether the scope of a job has a quota of runs.
func (c Cluster) limitsRuns(j job.Job) (ok bool) {
	if c.Scope != nil {
		_, ok = c.Scope(j.Scope()).Quota(access.QuotaRuns)
	}
	return ok
}
