package members

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	// FreshBeats is how many heartbeats or grants in a row may be lost before a member gets no new work. One lost frame
	// is common, three are not.
	FreshBeats = 3

	// SilentBeats is a number of heartbeats in a row that even a poor link hardly ever loses.
	SilentBeats = 2 * FreshBeats
)

// Table holds the members that this leader has heard of: from the Roster, by a heartbeat, or as the member of an
// attempt in the state.
type Table struct {
	lead *leadership.State

	byName map[string]*Member
	sorted []*Member // the cached result of All; nil after a member was added or dropped

	hasRoster      bool
	previousLeader string

	ownLinksPoor bool // the latest result of JudgeOwnLinks

	// anyLinkProven says that some link has had a prompt round trip in this term. Until then, a slow round trip may be
	// the leader's own fault.
	anyLinkProven bool
}

// NewTable returns an empty table.
func NewTable(lead *leadership.State) *Table {
	return &Table{lead: lead, byName: make(map[string]*Member)}
}

// Find returns the member with a name, or nil.
func (t *Table) Find(name string) *Member { return t.byName[name] }

// FindOrAdd returns the member with a name, and adds the member if the table lacks it. A new member may hold a lease
// from an earlier leader, so it counts as silent only once such a lease has run out.
func (t *Table) FindOrAdd(name string) *Member {
	m := t.byName[name]
	if m == nil {
		deadline := max(t.lead.OldLeasesEnd, t.lead.Uptime().Add(t.lead.LostAfter()))
		m = &Member{Name: name, Session: Session{Deadline: deadline}}
		t.byName[name] = m
		t.sorted = nil
	}
	return m
}

// All returns the members, sorted by name. The caller must not modify the slice, but may add or drop members while
// ranging over it.
func (t *Table) All() []*Member {
	if t.sorted == nil {
		t.sorted = slices.SortedFunc(maps.Values(t.byName), func(a, b *Member) int {
			return cmp.Compare(a.Name, b.Name)
		})
	}
	return t.sorted
}

// Update stores an update from the Roster. The Roster provides tags and reports who has left. Whether a member is alive
// enough for work is decided by its session.
func (t *Table) Update(m *Member, update actor.Member) {
	if update.Incarnation != m.Roster.Incarnation {
		m.AppearedAt = t.lead.Uptime()
	}
	sameWorker := m.IsRemote() && update.Remote.Admission == m.Admission()
	if sameWorker && m.Roster.Status != placement.MemberAlive && update.Status == placement.MemberAlive {
		m.ReturnedAt = t.lead.Uptime()
	}
	m.Listed = true
	m.Roster = update
	if life := actor.LifeOf(&m.Roster); life.Drained() && t.lead.Env.Knob(actor.KnobIgnoreWorkerDrain) {
		life.IgnoreDrain()
	}
}

// NoteRosterRead records that the table has received the Roster's full list of members.
func (t *Table) NoteRosterRead(previousLeader string) {
	t.hasRoster = true
	t.previousLeader = previousLeader
}

// HasRoster reports whether the table has received the Roster's full list of members.
func (t *Table) HasRoster() bool { return t.hasRoster }

// PreviousLeader returns the last other server that is known to have led, or "".
func (t *Table) PreviousLeader() string { return t.previousLeader }

// Unlist records that the Roster no longer lists a member. The member gets no new work, but stays in the table: its
// session and its attempts end like those of any silent member.
func (t *Table) Unlist(name string) {
	if m := t.byName[name]; m != nil {
		m.Listed = false
		t.withdrawReport(m)
	}
}

// Drop removes a member that has neither a session nor attempts. The caller must also have the member removed from
// each part's [Map].
func (t *Table) Drop(m *Member) {
	t.withdrawReport(m)
	delete(t.byName, m.Name)
	t.sorted = nil
}

// Send sends a message to a member's Executor, unless the member is a remote worker that was removed.
func (t *Table) Send(m *Member, msg any) {
	if !m.IsRemoved() {
		t.lead.Env.Send(actor.AddressOn(t.lead.Env, m.Name, actor.ExecutorName), msg)
	}
}

// IsSelf reports whether m is the leader's own member.
func (t *Table) IsSelf(m *Member) bool { return m.Name == t.lead.Env.Self() }

// InTouch reports whether a member's session has recently worked in both directions.
func (t *Table) InTouch(m *Member) bool {
	now := t.lead.Uptime()
	isHeard := now.Sub(m.Session.HeardAt) < t.lead.Beats(FreshBeats)
	hears := now.Sub(m.Session.GrantSeenAt) < t.lead.Beats(FreshBeats+1) // only the next heartbeat confirms a grant
	return m.Session.Confirmed && isHeard && hears
}

// Pauses returns the pauses of members that are in force now.
func (t *Table) Pauses() pause.Pauses { return t.PausesAround(time.Time{}) }

// PausesAround returns the pauses of members that are in force at any time between now and the stamp of a command. The
// stamp may lie slightly in the future. A zero stamp means now.
func (t *Table) PausesAround(stamp time.Time) pause.Pauses {
	if t.lead.Catalog == nil || t.lead.Env.Knob(actor.KnobPlaceOnPausedMember) {
		return nil
	}
	now := t.lead.Now()
	if stamp.After(now) {
		return t.lead.Catalog.MemberPauses(now, stamp)
	}
	return t.lead.Catalog.MemberPauses(cmp.Or(stamp, now), now)
}

// IsPaused reports whether one of the pauses covers a member, and emits a probe if so. Pauses select members by tags,
// so a member whose tags gossip has lost counts as covered by every pause.
func (t *Table) IsPaused(m *Member, pauses pause.Pauses) bool {
	if len(pauses) == 0 || (!m.TagsLost() && len(pauses.OfMember(m.Roster.Tags)) == 0) {
		return false
	}
	t.lead.Env.Emit(actor.ProbeMemberPaused)
	return true
}

// Map holds what one part of the Dispatcher knows about each member. The zero value is an empty map.
type Map[T any] map[*Member]*T

// Of returns the entry of a member, and adds a zero entry if there is none.
func (s *Map[T]) Of(m *Member) *T {
	entry := (*s)[m]
	if entry == nil {
		if *s == nil {
			*s = make(Map[T])
		}
		entry = new(T)
		(*s)[m] = entry
	}
	return entry
}
