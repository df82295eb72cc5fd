package actors

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// firstVersion is the version of Apply of an empty state. It needs no raise.
	firstVersion = 1

	// bootstrapWaitBeats is the number of heartbeats for which the leader of a new cluster waits for
	// the offers of all servers. They have just bootstrapped the cluster together, so a server is only
	// late if it has failed since.
	bootstrapWaitBeats = 3
)

// raiseVersion raises the version of Apply to the newest one that all voting servers offer. A
// server that is down or was never seen blocks the raise, as it would have to stop when it
// returns. A raised state is never lowered, and raising to the current version has no effect.
func (d *Dispatcher) raiseVersion() {
	if least, all := d.lowestOfferedVersion(); all {
		d.proposeRaise(least)
	}
}

// raiseEmptyState raises the version before anything else happens in a new cluster, and reports
// whether that raise is still pending. Until it is applied, the leader must not find the time:
// without the time, no request is accepted and nothing fires, under this leader or the next.
//
// If a server does not report its offer in time, the cluster begins at the oldest released version.
func (d *Dispatcher) raiseEmptyState() (pending bool) {
	if d.version != firstVersion || !d.lastAt.IsZero() {
		return false
	}
	least, all := d.lowestOfferedVersion()
	if !all {
		if d.env.Boot()-d.ledAt < bootstrapWaitBeats*d.config.HeartbeatEvery {
			return true
		}
		least = min(least, store.FormerVersions[0])
	}
	d.proposeRaise(least)
	return least > firstVersion
}

// lowestOfferedVersion returns the lowest version that a voting server is known to offer, and whether all are known.
func (d *Dispatcher) lowestOfferedVersion() (least uint32, all bool) {
	servers := d.log.Servers()
	least, all = store.Version, len(servers) > 0
	for _, name := range servers {
		if m := d.members[name]; m != nil && m.confirmed {
			least = min(least, m.applyVersion)
		} else {
			all = false
		}
	}
	return least, all
}

// proposeRaise proposes a version, once. The command has no stamp if the time is not known yet.
func (d *Dispatcher) proposeRaise(version uint32) {
	if version <= max(d.proposedVersion, firstVersion) {
		return
	}
	d.proposedVersion = version
	raise := &orrerypb.RaiseVersion{Version: version, Offered: store.Version, Dropped: d.dropped}
	command := &orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: raise}}
	if d.clock.Known() {
		d.stamp(command)
	}
	d.submit(Propose{Command: command}, raiseProposed{})
}

type raiseProposed struct{}

func (raiseProposed) settle(d *Dispatcher, p Proposed) {
	if !tookEffect(p) {
		d.proposedVersion = 0
		return
	}
	d.advance()
}
