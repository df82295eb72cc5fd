package attempts

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// A member that cannot start anything looks healthy and idle after each rest, and gets the first run that waits. While
// the healthy members are full, that is the same run every time. Such a refusal is avoidable, and does not count toward
// the limit at which an attempt fails. A refusal counts if the leader has chosen a sick member for lack of another, or
// if all matching members have refused starts. So a run that no member can start still fails.

// distrustFor is how long after a refused start the leader does not believe that a member is healthy. The heartbeat
// that reports the sickness may be lost, and a remote worker may never send one. The time is half of the shortest rest.
const distrustFor = 5 * time.Second

func seemsHealthy(lead *leadership.State, m *members.Member) bool {
	return !m.Report.Sick && !hasRefusedWithin(lead, m, distrustFor)
}

func hasRefusedWithin(lead *leadership.State, m *members.Member, d time.Duration) bool {
	return m.FailedStartAt != 0 && lead.Since(m.FailedStartAt) <= d
}

// isRefusalAvoidable reports whether a refused attempt went to a member that seemed healthy, and the job suits another
// member that is healthy and has refused no start since the execution was created.
func (e *Eligibility) isRefusalAvoidable(a *Attempt) bool {
	if !a.seemedHealthy || !e.lead.Placing {
		return false
	}
	p := e.lead.PlacementWithUses(a.job)
	age := max(0, e.lead.Now().Sub(wire.Time(a.execution.GetCreatedNs())))
	return p.Targets != placement.TargetsAll && slices.ContainsFunc(e.Candidates(), func(c placement.Candidate) bool {
		return !c.Sick && p.Suits(c) && !hasRefusedWithin(e.lead, e.members.Find(c.Member), age)
	})
}
