package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/sessions"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The Roster and the members themselves report on members. This file handles the reports that more than one part of the
// Dispatcher needs.

// rosterRead fills the table of members at the start of a leadership.
func (d *Dispatcher) rosterRead(read actor.RosterRead) {
	for _, update := range read.Members {
		d.updateMember(update)
	}
	d.members.NoteRosterRead(read.Led)
	d.sessions.Announce()
	d.advanceTakeover()
}

func (d *Dispatcher) memberChanged(update actor.Member) {
	m := d.updateMember(update)
	d.sessions.Welcome(m)
	d.advanceTakeover() // the leader may have been waiting for a member that has now failed
}

// updateMember applies an update from the Roster, and returns the member.
func (d *Dispatcher) updateMember(update actor.Member) *members.Member {
	m := d.members.FindOrAdd(update.Name)
	if update.Remote.Admission != m.Admission() { // the name passes to or from a remote worker
		d.sessions.Reset(m)
		d.watches.Reset(m)
		d.boots.Reset(m)
	}
	d.presence.Track(m, update)
	d.members.Update(m, update)
	return m
}

// expireMembers deals with the members that have been silent for lost_after. Such a member first loses its session and
// its attempts. A later tick drops the member, unless it is expected back.
func (d *Dispatcher) expireMembers() {
	now := d.lead.Uptime()
	for _, m := range d.members.All() {
		switch {
		case now < m.Session.Deadline:
		case m.HasSession() || d.attempts.Table.HasAny(m):
			d.sessions.Expire(m, now)
		case m.HasLeft():
			if d.boots.IsCleared(m) { // once the member is dropped, nothing would remove its boot id from the state
				d.dropMember(m)
			}
		case !m.Listed:
			d.dropMember(m)
		}
	}
}

// dropMember removes a member from the table, and from every part that keeps something for each member.
func (d *Dispatcher) dropMember(m *members.Member) {
	d.members.Drop(m)
	d.clocks.Forget(m)
	d.succession.Forget(m)
	d.attempts.Forget(m)
	d.boots.Forget(m)
	d.presence.Forget(m)
	d.watches.Forget(m)
	d.sessions.Forget(m)
}

// heartbeat keeps a member's session open, and has its lease renewed.
func (d *Dispatcher) heartbeat(h *orrerypb.Heartbeat) {
	m := d.members.FindOrAdd(h.GetMember())
	verdict := d.sessions.Heartbeat(m, h)
	if verdict == sessions.NewlyConfirmed {
		d.advanceTakeover()
	}
	if verdict != sessions.Deaf {
		d.leases.Renew(m, h)
	}
}

// attemptRefused handles a member's word that it does not run an attempt, which may be an open attempt or a stray.
func (d *Dispatcher) attemptRefused(m *orrerypb.AttemptRefused) {
	unblocked := d.attempts.Strays.Refused(m)
	if unblocked {
		d.advanceTakeover()
	}
	d.attempts.Orders.Refused(m)
}

// attemptDone queues the result of an attempt for the log.
func (d *Dispatcher) attemptDone(m *orrerypb.AttemptDone) {
	arrival, unblocked := d.attempts.Results.Receive(m)
	if unblocked {
		d.advanceTakeover()
	}
	d.attempts.Results.Enqueue(arrival)
}
