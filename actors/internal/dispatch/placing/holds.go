package placing

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// PauseTimer says that a pause of jobs begins or ends.
type PauseTimer = pausesTurn

// pausesTurn is the name under which traces and recordings know [PauseTimer].
type pausesTurn struct{ term uint64 }

// Term returns the leadership that has set the timer.
func (t pausesTurn) Term() uint64 { return t.term }

// Holds gives the state the list of the pauses of jobs that are in force, by a Holds command. Only the leader computes
// times, so the state cannot find that out itself. A changed list is proposed ahead of any Fire or Assign command, so
// no execution starts in a pause that the state does not know.
type Holds struct {
	lead *leadership.State

	current   bool      // the latest list is for the current catalog and clock, and its command has not failed
	until     time.Time // when the latest list expires, because a pause begins or ends; zero if it never does
	inForce   bool      // the latest list contains a pause
	stored    bool      // the list in the state may contain a pause
	failed    bool      // the latest command was not applied, and is repeated only with the next tick or start
	stopTimer func()    // stops the PauseTimer; nil if the latest list has none
}

// HoldsProposal is a pending Holds command.
type HoldsProposal struct {
	empty bool // the command's list contains no pause
}

// Begin records whether earlier leaders have left a list with a pause in the state.
func (h *Holds) Begin(stored bool) { h.stored = stored }

// Invalidate has the list computed again, because the catalog or the time has changed.
func (h *Holds) Invalidate() { h.current = false }

// AllowRetry lets Propose repeat a command that was not applied.
func (h *Holds) AllowRetry() { h.failed = false }

// Stop stops the timer.
func (h *Holds) Stop() {
	if h.stopTimer != nil {
		h.stopTimer()
	}
}

// Propose proposes the pauses that are in force now, unless the state knows them. After a command has failed, it waits
// for AllowRetry to avoid a tight loop, except if the caller is about to propose assignments.
func (h *Holds) Propose(assignsFollow bool) {
	if !h.failed || assignsFollow {
		h.proposeAt(h.lead.Now())
	}
}

// proposeAt proposes the pauses that are in force at a time, unless the state knows them.
func (h *Holds) proposeAt(at time.Time) {
	upToDate := h.current && (h.until.IsZero() || at.Before(h.until))
	if h.lead.Catalog == nil || !h.lead.Has(feature.Holds) || upToDate {
		return
	}
	list, until := h.lead.Catalog.Holds(at)
	inForce := len(list.Holds) > 0
	h.Stop()
	*h = Holds{lead: h.lead, current: true, until: until, inForce: inForce, stored: h.stored || inForce}
	if !until.IsZero() {
		h.stopTimer = h.lead.Env.After(min(until.Sub(h.lead.Now()), actor.MaxWait), PauseTimer{h.lead.Term})
	}
	if h.stored { // an empty list need not replace an empty list
		command := &orrerypb.Command{
			AtNs:     wire.Nanos(at),
			Revision: h.lead.Catalog.Revision(),
			Body:     &orrerypb.Command_Holds{Holds: list},
		}
		h.lead.Submit(actor.Propose{Command: command}, HoldsProposal{empty: !inForce})
	}
}

// Proposed handles the outcome of a Holds command. A command that was committed but had no effect is not repeated: the
// catalog had changed, and the new catalog gets a list of its own.
func (h *Holds) Proposed(p HoldsProposal, outcome actor.Proposed) {
	switch {
	case actor.TookEffect(outcome):
		h.stored = h.stored && (h.inForce || !p.empty)
	case outcome.Fate != actor.FateApplied:
		h.current = false
		h.failed = true
	}
}
