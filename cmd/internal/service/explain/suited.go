package explain

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// FirstSuited returns the name of the first of some members that could run an execution of a job if the member were
// alive, or "" if none could. With a nil execution, only the job's definition counts.
func (c Cluster) FirstSuited(members []placement.Candidate, j job.Job, r *orrerypb.ExecutionRecord) string {
	p := c.about(r).placement(j)
	allows := func(only []string, member string) bool { return len(only) == 0 || slices.Contains(only, member) }
	for _, m := range members {
		if p.Suits(m) && allows(r.GetSeenBy(), m.Member) && allows(r.GetMembers(), m.Member) {
			return m.Member
		}
	}
	return ""
}
