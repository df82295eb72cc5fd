package actors

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// firstVersion is the version of Apply that every server offers, and that needs no raise.
const firstVersion = 1

// raiseVersion raises the version of Apply to the newest one that all voting servers offer. A
// server that is down or was never seen blocks the raise, as it would have to stop when it
// returns. A raised state is never lowered, and raising to the current version has no effect.
func (d *Dispatcher) raiseVersion() {
	least := uint32(0)
	for _, name := range d.log.Servers() {
		m := d.members[name]
		if m == nil || !m.confirmed {
			return
		}
		if least == 0 || m.applyVersion < least {
			least = m.applyVersion
		}
	}
	if least <= max(d.raised, firstVersion) {
		return
	}
	d.raised = least
	d.propose(&orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: least}}}, raiseProposed{})
}

type raiseProposed struct{}

func (raiseProposed) settle(d *Dispatcher, p Proposed) {
	if !tookEffect(p) {
		d.raised = 0
	}
}
