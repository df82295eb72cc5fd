package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// aboutResources says which resources of the cluster a waiting execution lacks, or is in line for, or returns "".
func (c Cluster) aboutResources(r *orrerypb.ExecutionRecord, job orrery.Job) string {
	if c.State == nil || !WaitsForMember(r) || len(job.Uses) == 0 {
		return ""
	}
	uses, _ := c.State.ResourceUse(&orrerypb.ResourceUseRequest{Names: slices.Sorted(maps.Keys(job.Uses)), Execution: r.GetId()}) // an older release has none
	var sentences []string
	for _, use := range uses {
		need, holders := job.Uses[use.GetName()], []string{}
		if !use.GetCluster() || use.GetUsed()+need <= use.GetCapacity() && use.GetPosition() <= 1 {
			continue
		}
		for _, h := range use.GetHolders() {
			holders = append(holders, fmt.Sprintf("%s %d", h.GetJob(), h.GetExecution()))
		}
		text := fmt.Sprintf("It is waiting for %d of %s: %d of %d are in use", need, use.GetName(), use.GetUsed(), use.GetCapacity())
		if len(holders) > 0 {
			text += ", by " + firstOf(holders, int(use.GetHolding()))
		}
		if need > use.GetCapacity() {
			text += "; it cannot start until the capacity is raised"
		} else if use.GetPosition() > 0 {
			text += fmt.Sprintf("; it is number %d in line", use.GetPosition())
		}
		sentences = append(sentences, text+".")
	}
	return strings.Join(sentences, " ")
}
