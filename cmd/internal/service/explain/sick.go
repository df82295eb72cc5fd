package explain

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// whyFull returns the clause for an execution that waits although some members could run it. sick are those among them
// that get no work while a healthy member matches.
func whyFull(sick []string) string {
	if len(sick) == 0 {
		return "all matching members are full"
	}
	return "all matching members are full or sick (sick: " + api.ListNames(sick) + ")"
}

// sickMembers returns the names of the sick members that suit a placement.
func (c Cluster) sickMembers(p placement.Placement) (names []string) {
	for _, m := range c.Members {
		if m.Sick && p.Suits(m) {
			names = append(names, m.Member)
		}
	}
	return names
}

// OnlySick returns a clause if some members could run a job, and all of them are sick. Otherwise it returns "".
func (c Cluster) OnlySick(j job.Job) string {
	p := c.placement(j)
	sick := c.sickMembers(p)
	if len(sick) == 0 || slices.ContainsFunc(c.Members, func(m placement.Candidate) bool { return !m.Sick && p.Suits(m) }) {
		return ""
	}
	return "every matching member is sick: " + api.ListNames(sick)
}

func (c Cluster) isSick(member string) bool {
	return slices.ContainsFunc(c.Members, func(m placement.Candidate) bool { return m.Member == member && m.Sick })
}

// whyOnSickMember explains a running slot whose member is sick. The state cannot tell whether the command has begun.
func whyOnSickMember(s *orrerypb.SlotRecord) string {
	doubt := "so the command may not have begun, or may have ended"
	if n := s.GetRefusals(); n > 0 {
		doubt = fmt.Sprintf("and the start was refused in %d of at most %d tries", n, health.MaxRefusals+1)
	}
	return fmt.Sprintf("It counts as running on %s, but that member is sick, %s. For the cause: orrery status.",
		s.GetMember(), doubt)
}
