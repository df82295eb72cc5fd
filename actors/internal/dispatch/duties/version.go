package duties

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// bootstrapWaitBeats is how many heartbeat intervals the leader of a new cluster waits for all servers to report their
// versions. They have just bootstrapped the cluster together, so a server is only late if it has failed since.
const bootstrapWaitBeats = 3

// Version raises the version of Apply, the rules by which log entries change the state, to the newest version that all
// voting servers support. The state never lowers its version, and ignores a raise to the version that it has.
type Version struct {
	lead    *leadership.State
	members *members.Table
	clocks  *clocks.Keeper

	proposed uint32                   // the highest version that this leader has proposed; 0 after a failure
	dropped  []*orrerypb.DroppedWrite // see [store.State.DroppedWrites]
}

// RaiseProposal is a pending RaiseVersion command.
type RaiseProposal struct{}

// NewVersion returns the duty for a new leadership.
func NewVersion(lead *leadership.State, table *members.Table, keeper *clocks.Keeper) *Version {
	return &Version{lead: lead, members: table, clocks: keeper}
}

// Begin takes this server's list of dropped writes, which the command that raises the version stores in the state.
func (v *Version) Begin(dropped []*orrerypb.DroppedWrite) { v.dropped = dropped }

// Tick proposes the newest version that all servers support. A server that is down or was never seen blocks the raise,
// because that server would have to stop if it returned with an older release.
func (v *Version) Tick() {
	if lowest, allKnown := v.lowestSupported(); allKnown {
		v.propose(lowest)
	}
}

// RaiseEmptyState raises the version of a new cluster, and reports whether that raise has yet to be applied. If a
// server does not report its version in time, the cluster begins at the oldest released version.
func (v *Version) RaiseEmptyState() (pending bool) {
	if v.lead.Version != actor.FirstVersion || !v.clocks.LastStamp().IsZero() {
		return false
	}
	lowest, allKnown := v.lowestSupported()
	if !allKnown {
		if v.lead.Since(v.lead.BeganAt) < v.lead.Beats(bootstrapWaitBeats) {
			return true
		}
		lowest = min(lowest, store.FormerVersions[0])
	}
	v.propose(lowest)
	return lowest > actor.FirstVersion
}

// lowestSupported returns the lowest version that a voting server has reported, and whether all of them have reported
// one.
func (v *Version) lowestSupported() (lowest uint32, allKnown bool) {
	servers := v.lead.Log.Servers()
	lowest, allKnown = store.Version, len(servers) > 0
	for _, name := range servers {
		if m := v.members.Find(name); m != nil && m.Session.Confirmed {
			lowest = min(lowest, m.Report.ApplyVersion)
		} else {
			allKnown = false
		}
	}
	return lowest, allKnown
}

// propose proposes a version, unless this leader has done so before. The command has no stamp while the time is
// unknown.
func (v *Version) propose(version uint32) {
	if version <= max(v.proposed, actor.FirstVersion) {
		return
	}
	v.proposed = version
	raise := &orrerypb.RaiseVersion{Version: version, Offered: store.Version, Dropped: v.dropped}
	command := &orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: raise}}
	if v.lead.Clock.Known() {
		v.lead.Stamp(command)
	}
	v.lead.Submit(actor.Propose{Command: command}, RaiseProposal{})
}

// Proposed handles the outcome of a raise, and reports whether it was applied. If not, the next tick proposes it again.
func (v *Version) Proposed(outcome actor.Proposed) (applied bool) {
	applied = actor.TookEffect(outcome)
	if !applied {
		v.proposed = 0
	}
	return applied
}
