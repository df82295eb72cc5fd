package placing

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// PauseTimer is the timer message that arrives when a pause of jobs begins or ends.
type PauseTimer = pausesTurn

// pausesTurn is the name under which traces and recordings know [PauseTimer].
type pausesTurn struct{ term uint64 }

// Term returns the Raft term in which the leader set the timer.
func (t pausesTurn) Term() uint64 { return t.term }

// Holds keeps the replicated state informed of which pauses of jobs are active, by proposing the list of active pauses
// in a Holds command. Only the leader evaluates schedules, so the state cannot compute the list itself. A changed list
// is proposed ahead of any Fire or Assign command, so that no execution starts during a pause unknown to the state.
type Holds struct {
	lead *leadership.State

	current   bool      // the latest list of pauses fits the catalog and clock, and its command has not failed
	until     time.Time // when the next pause begins or ends, which outdates the list; zero if never
	inForce   bool      // the latest computed list has at least one active pause
	stored    bool      // the replicated state may still list an active pause
	failed    bool      // the latest command was not applied; its retry waits for a tick or an assignment
	stopTimer func()    // stops the PauseTimer; nil if no timer was set
}

// HoldsProposal describes a proposed Holds command, which lists the active pauses, until its outcome is known.
type HoldsProposal struct {
	empty bool // the command's list contains no pause
}

// Begin records, for a new leader, whether the replicated state still lists an active pause from an earlier leader.
func (h *Holds) Begin(stored bool) { h.stored = stored }

// Invalidate marks the list of active pauses as outdated. Call it when the catalog, which defines the pauses, or the
// cluster's time has changed.
func (h *Holds) Invalidate() {
	h.current = false
	h.failed = false
}

// AllowRetry lets Propose repeat a command that was not applied.
func (h *Holds) AllowRetry() { h.failed = false }

// Stop cancels the timer for the next beginning or end of a pause.
func (h *Holds) Stop() {
	if h.stopTimer != nil {
		h.stopTimer()
	}
}

// Propose proposes the list of the currently active pauses, unless the state already has that list. After a failed
// command, Propose does nothing until AllowRetry is called, to avoid a tight loop. A caller that is about to propose
// assignments sets assignsFollow to retry at once.
func (h *Holds) Propose(assignsFollow bool) {
	if !h.failed || assignsFollow {
		h.proposeAt(h.lead.Now())
	}
}

// proposeAt proposes the list of the pauses that are active at the given time, unless the state already has that list.
func (h *Holds) proposeAt(at time.Time) {
	upToDate := h.current && (h.until.IsZero() || at.Before(h.until))
	if h.lead.Catalog == nil || upToDate {
		return
	}
	list, until := h.lead.Catalog.Holds(at)
	inForce := len(list.Holds) > 0
	h.Stop()
	*h = Holds{lead: h.lead, current: true, until: until, inForce: inForce, stored: h.stored || inForce}
	if !until.IsZero() {
		left := actor.Until(h.lead.Clock, h.lead.Uptime(), until)
		h.stopTimer = h.lead.Env.After(min(left, actor.MaxWait), PauseTimer{h.lead.Term})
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

// Proposed handles the outcome of a Holds command, which lists the active pauses. A command that was not applied will
// be retried. A command that was applied without effect is not retried: it was computed from outdated definitions, and
// the change of those definitions causes a new command anyway.
func (h *Holds) Proposed(p HoldsProposal, outcome actor.Proposed) {
	switch {
	case actor.TookEffect(outcome):
		h.stored = h.stored && (h.inForce || !p.empty)
	case outcome.Fate != actor.FateApplied:
		h.current = false
		h.failed = true
	}
}
