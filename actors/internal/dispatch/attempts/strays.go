package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A remote worker may lie about what it holds, so the work that it can cause is bounded.
const (
	// claimsPerBeat is how many claims of one remote worker the leader examines per heartbeat interval. A claim is the
	// mention of an attempt that is not known to be the worker's, such as one that was declared lost during an outage.
	claimsPerBeat = 64

	// maxStrays is how many strays of one remote worker are tracked, since each tick repeats their cancellations.
	// Further strays run to their end. Those that must not overlap with another start have already ended with the
	// worker's lease.
	maxStrays = 1024
)

// Strays tracks the attempts that members hold although the state does not count them as running. A member that returns
// after an outage lists its attempts, and the state may have declared some of them lost.
//
// The execution of each such stray is read. If the stray is the latest attempt of its slot, the state must get its
// result, or must resume it, before the member gets new work. That work could otherwise be the stray's own retry, or a
// run that must not overlap with it. Until then, the stray is said to block its member.
//
//	unread ──▶ reading ──▶ reporting ──Finish or Resume is applied──▶ forgotten
//	              ├──────▶ tolerated: the loss is final, but the stray may finish unless its execution is cancelled
//	              └──────▶ cancelled: the stray blocks its member until it has ended, if its result may still count
//	                       or a repair could start beside it
//
// Several methods return unblocked, which says that a stray was dealt with and none blocks its member now. A new leader
// may have waited for that to complete its takeover.
type Strays struct {
	lead    *leadership.State
	reads   *leadership.Reads
	members *members.Table
	table   *Table

	byMember map[*members.Member]map[execution.Fence]*Stray
	reading  map[execution.ID][]*Stray // the strays that wait for their execution to be read
	claims   map[*members.Member]int   // how many claims each member has made since the last tick
}

// Stray is an attempt that a member holds although the state does not count it as running.
type Stray struct {
	member *members.Member
	ref    *orrerypb.AttemptRef
	step   strayStep

	ended       bool // the member has the stray's result
	awaited     bool // the stray is cancelled, and blocks its member until it has ended
	resumeTried bool // a Resume command was applied, whether or not the state has resumed the attempt
}

type strayStep uint8

const (
	strayUnread    strayStep = iota // a coming tick asks for the stray's execution
	strayReading                    // the stray's execution is being read
	strayReporting                  // the stray's result, or a Resume command, is on its way to the state
	strayTolerated                  // the stray may run on, but stays lost
	strayCancelled                  // the member is told to stop the stray
)

func (s *Stray) blocksMember() bool {
	return s.step != strayTolerated && (s.step != strayCancelled || s.awaited)
}

func newStrays(lead *leadership.State, reads *leadership.Reads, all *members.Table, table *Table) *Strays {
	return &Strays{
		lead: lead, reads: reads, members: all, table: table,
		byMember: make(map[*members.Member]map[execution.Fence]*Stray),
		reading:  make(map[execution.ID][]*Stray),
		claims:   make(map[*members.Member]int),
	}
}

// Block reports whether strays keep a member from getting new work.
func (t *Strays) Block(m *members.Member) bool {
	strays := t.byMember[m]
	if len(strays) == 0 || t.lead.Env.Knob(actor.KnobPlaceBeforeReport) {
		return false
	}
	for _, s := range strays {
		if s.blocksMember() {
			return true
		}
	}
	return false
}

// find returns the stray of a member that ref names, or nil.
func (t *Strays) find(member string, ref *orrerypb.AttemptRef) *Stray {
	return t.byMember[t.members.Find(member)][fenceOf(ref)]
}

// removeAll forgets the strays of a member. Its next inventory lists them again if they still exist.
func (t *Strays) removeAll(m *members.Member) { delete(t.byMember, m) }

func (t *Strays) forget(m *members.Member) {
	t.removeAll(m)
	delete(t.claims, m)
}

// countClaim counts a claim of a member, and reports whether the claim may be examined now. See claimsPerBeat.
func (t *Strays) countClaim(m *members.Member) (allowed bool) {
	t.claims[m]++
	return !m.IsRemote() || t.claims[m] <= claimsPerBeat
}

// add tracks a new stray, and asks for its execution. If the member has used up its claims, the stray waits for a tick.
// But if the state could not resume it anyway, such a stray is cancelled unread, which is always safe.
func (t *Strays) add(m *members.Member, ref *orrerypb.AttemptRef, ended bool) {
	if m.IsRemote() && len(t.byMember[m]) >= maxStrays {
		return
	}
	if !ended {
		t.lead.Env.Emit(actor.ProbeStray)
	}
	if t.byMember[m] == nil {
		t.byMember[m] = make(map[execution.Fence]*Stray)
	}
	s := &Stray{member: m, ref: ref, ended: ended}
	t.byMember[m][fenceOf(ref)] = s
	if t.countClaim(m) {
		t.read(s)
	}
}

// addIfReturned makes a stray of an attempt that the state has just lost, if the member came back with the attempt
// while the loss was being committed. The attempt was still open then, so the member's inventory did not reveal the
// stray.
func (t *Strays) addIfReturned(a *Attempt, reason execution.Reason) {
	if !a.held {
		return
	}
	isAbandoned := reason == execution.ReasonShutdown
	if reason != execution.ReasonSilent && !isAbandoned {
		return
	}
	if a.member.HasSession() && !t.table.on(a.member).unreconciled {
		t.add(a.member, a.ref(), a.ended)
	}
}

// read asks for the execution of a stray.
func (t *Strays) read(s *Stray) {
	id, _ := wire.ToAttempt(s.ref)
	s.step = strayReading
	t.reading[id.Execution] = append(t.reading[id.Execution], s)
	t.reads.WantSlot(id.Execution, id.Slot)
}

// Tick renews a member's allowance of claims, and spends it on the member's unread strays.
func (t *Strays) Tick(m *members.Member) {
	delete(t.claims, m)
	strays := t.byMember[m]
	for _, fence := range sortedFences(strays) {
		if s := strays[fence]; s.step == strayUnread && t.countClaim(m) {
			t.read(s)
		}
	}
}

// noteResult records that a member has sent the result of an attempt, which may be a stray. awaited says that the
// member is blocked until the state has this result.
func (t *Strays) noteResult(member string, ref *orrerypb.AttemptRef) (awaited, unblocked bool) {
	s := t.find(member, ref)
	if s == nil {
		return false, false
	}
	if !s.blocksMember() {
		return false, t.remove(s)
	}
	s.ended = true
	if s.step == strayCancelled {
		s.step = strayReporting
	}
	return s.step == strayReporting, false
}

// ResultApplied forgets the stray whose result is now in the state, if there is such a stray.
func (t *Strays) ResultApplied(item *orrerypb.FinishItem) (unblocked bool) {
	s := t.find(item.GetMember(), item.GetAttempt())
	if s == nil || !s.ended {
		return false
	}
	return t.remove(s)
}

// Refused forgets the stray that a member says it does not have, if there is such a stray.
func (t *Strays) Refused(msg *orrerypb.AttemptRefused) (unblocked bool) {
	s := t.find(msg.GetMember(), msg.GetAttempt())
	if s == nil {
		return false
	}
	return t.remove(s)
}

// remove forgets a stray that needs no further attention.
func (t *Strays) remove(s *Stray) (unblocked bool) {
	delete(t.byMember[s.member], fenceOf(s.ref))
	return t.isUnblocked(s.member)
}

// isUnblocked reports whether no stray blocks a member any more.
func (t *Strays) isUnblocked(m *members.Member) bool { return !t.Block(m) }

// repeatCancels sends CancelAttempt for each cancelled stray of a member.
func (t *Strays) repeatCancels(m *members.Member) {
	strays := t.byMember[m]
	for _, fence := range sortedFences(strays) {
		if s := strays[fence]; s.step == strayCancelled {
			t.cancel(s)
		}
	}
}

// cancelTolerated cancels the tolerated strays for which covers returns true.
func (t *Strays) cancelTolerated(covers func(*orrerypb.AttemptRef) bool) {
	for _, m := range t.members.All() {
		strays := t.byMember[m]
		for _, fence := range sortedFences(strays) {
			if s := strays[fence]; s.step == strayTolerated && covers(s.ref) {
				t.cancel(s)
			}
		}
	}
}

func (t *Strays) cancel(s *Stray) {
	s.step = strayCancelled
	order := &orrerypb.CancelAttempt{Term: t.lead.Term, Attempt: s.ref, Reason: string(execution.ReasonSilent)}
	t.members.Send(s.member, order)
}
