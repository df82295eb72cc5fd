package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// holds tracks the command by which the Dispatcher gives the state the list of job pauses that are in force. All starts
// are proposed here, after that command, so none of them falls into a window that the state does not know.
type holds struct {
	current bool      // the latest list is that of the current catalog, and is valid up to until
	until   time.Time // when a pause next begins or ends; zero: never
	inForce bool      // the latest list has a pause
	stored  bool      // the state may have a list with a pause
	failed  bool      // that command was not applied, and is repeated with the next tick or start
	stop    func()    // the timer for until
}

// pausesTurn is a timer of the Dispatcher: a pause begins or ends.
type pausesTurn struct{ term uint64 }

// proposeHolds proposes the pauses that are in force at a time, unless the state knows them.
func (d *Dispatcher) proposeHolds(at time.Time) {
	h := &d.holds
	if d.catalog == nil || !feature.Has(d.version, feature.Holds) ||
		(h.current && (h.until.IsZero() || at.Before(h.until))) {
		return
	}
	list, until := d.catalog.Holds(at)
	if h.stop != nil {
		h.stop()
	}
	*h = holds{current: true, until: until, inForce: len(list.Holds) > 0, stored: h.stored || len(list.Holds) > 0}
	if !until.IsZero() {
		h.stop = d.env.After(min(until.Sub(d.clock.now()), maxWait), pausesTurn{d.term})
	}
	if h.stored {
		command := &orrerypb.Command{
			AtNs:     wire.Nanos(at),
			Revision: d.catalog.Revision(),
			Body:     &orrerypb.Command_Holds{Holds: list},
		}
		d.submit(Propose{Command: command}, holdsProposed{empty: !h.inForce})
	}
}

type holdsProposed struct{ empty bool }

func (p holdsProposed) settle(d *Dispatcher, outcome Proposed) {
	h := &d.holds
	switch {
	case tookEffect(outcome):
		h.stored = h.stored && (h.inForce || !p.empty)
	case outcome.Fate != FateApplied:
		// A command that was applied without effect is not repeated: the catalog had changed, and the new catalog
		// gets a list of its own.
		h.current = false
		h.failed = true
	}
}
