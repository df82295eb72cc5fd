package duties

import (
	"math"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Version raises the version of Apply, the rules by which log entries change the state, to the newest version that all
// voting servers support. The state never lowers its version, and ignores a raise to the version that it has. Each
// leader proposes one nonetheless: its stamp tells the next leader up to when there was one, even if nothing else has
// happened.
type Version struct {
	lead    *leadership.State
	members *members.Table

	proposed uint32 // the highest version that this leader has proposed; 0 after a failure
}

// RaiseProposal is a pending RaiseVersion command.
type RaiseProposal struct{}

// NewVersion returns the duty for a new leadership.
func NewVersion(lead *leadership.State, table *members.Table) *Version {
	return &Version{lead: lead, members: table}
}

// Tick proposes the newest version that all servers support. A server that is down or was never seen blocks the raise,
// because that server would have to stop if it returned with an older release.
func (v *Version) Tick() {
	servers := v.lead.Log.Servers()
	lowest := uint32(math.MaxUint32)
	for _, name := range servers {
		m := v.members.Find(name)
		if m == nil || !m.Session.Confirmed {
			return
		}
		lowest = min(lowest, m.Report.ApplyVersion)
	}
	if len(servers) == 0 || lowest <= v.proposed {
		return
	}
	v.proposed = lowest
	raise := &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: lowest}}
	v.lead.Propose(&orrerypb.Command{Body: raise}, RaiseProposal{})
}

// Proposed handles the outcome of a raise. If it has failed, the next tick proposes it again.
func (v *Version) Proposed(outcome actor.Proposed) {
	if !actor.TookEffect(outcome) {
		v.proposed = 0
	}
}
