package promise

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// listing is what attention has said about a job.
type listing struct {
	uid      job.UID
	name     string
	work     []listed
	stranded []schedule.Date // its chain has left it behind with the regular work for these
	bookings int             // that have failed; they share one entry
	held     int             // the bookings that a restore holds; so do they
	unplaced bool            // it has found no member, which stands for its other misses
	cut      bool            // older work is only counted
}

// listed is how attention names undone work.
type listed struct {
	execution execution.ID  // 0 for a miss without values: skips in a row share a record
	date      schedule.Date // 0 unless it is owed
	owed      bool
	missed    bool
}

// identity leaves out what does not tell one piece of work from another.
func (l listed) identity(hasSubject bool) listed {
	if l.missed && !hasSubject {
		l.execution = 0
	}
	if !l.owed {
		l.date = 0
	}
	return l
}

func (l listed) String() string {
	text := "a failure"
	if l.missed {
		text = "a miss"
	}
	if l.execution != 0 {
		text += fmt.Sprintf(" of execution %d", l.execution)
	}
	if l.owed {
		return text + " that is owed for " + l.date.String()
	}
	return text + " that is not owed"
}

// watchedJob is a job that has had an end other than a success, follows such a job, or has left members out.
type watchedJob struct {
	name string
	rest int // how many of its changes pass before attention is asked again
}

// concernsPerChange keeps the cost of a run linear: after a longer answer, attention is asked less often.
const concernsPerChange = 16

// askAttention returns what the replica lists about the jobs whose undone work a commit may have changed.
func (h *History) askAttention(replica *store.State, c *Commit) (all []listing) {
	if h.watched == nil {
		h.watched = map[job.UID]*watchedJob{}
	}
	var changed []job.UID
	leavesOut := c.leavesMembersOut()
	for _, e := range c.Events {
		uid := job.UID(e.GetUid())
		switch e.GetKind() {
		case store.EventExecutionClosed, store.EventSkipped:
			if h.watched[uid] == nil && execution.Outcome(e.GetOutcome()) != execution.OutcomeSucceeded {
				h.watched[uid] = &watchedJob{name: e.GetJob()}
			}
		case store.EventOutboxAdded:
			if h.watched[uid] == nil && len(changed) > 0 { // a repair of its parent may outdate it
				h.watched[uid] = &watchedJob{name: e.GetJob()}
			}
			continue
		case store.EventAttemptAssigned:
			if h.watched[uid] == nil && leavesOut && len(c.AwayOf(e)) > 0 {
				h.watched[uid] = &watchedJob{name: e.GetJob()}
			}
			continue
		case store.EventAcknowledged, store.EventHistoryCleared, store.EventJobPut, store.EventJobDisabled:
		default:
			continue
		}
		if j := h.watched[uid]; j != nil {
			j.name = e.GetJob()
			changed = append(changed, uid)
		}
	}
	slices.Sort(changed)
	for _, uid := range slices.Compact(changed) {
		h.watched[uid].rest--
		if h.watched[uid].rest < 0 {
			all = h.appendListing(all, replica, uid, c.At)
		}
	}
	return all
}

// leavesMembersOut reports whether a commit names any member as away.
func (c *Commit) leavesMembersOut() (does bool) {
	for _, command := range c.Entry.GetCommands() {
		for _, item := range command.GetFire().GetItems() {
			does = does || (len(item.GetMembers()) > 0 && len(item.Members[0].GetAway()) > 0)
		}
		for _, item := range command.GetAssign().GetItems() {
			does = does || (len(item.GetSlots()) > 0 && len(item.Slots[0].GetPlace().GetAway()) > 0)
		}
	}
	return does
}

// askAllAttention returns what the replica lists about all watched jobs at the end.
func (h *History) askAllAttention(replica *store.State) (all []listing) {
	for _, uid := range slices.Sorted(maps.Keys(h.watched)) {
		all = h.appendListing(all, replica, uid, h.End)
	}
	return all
}

// appendListing adds what the replica lists about a watched job, unless that is gone.
func (h *History) appendListing(all []listing, replica *store.State, uid job.UID, at time.Duration) []listing {
	l := listing{uid: uid, name: h.watched[uid].name}
	response := replica.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{Job: l.name, NowNs: h.stamp(at)}},
	})
	if check.Code(response.GetAnswer().GetCode()) == check.NotFound {
		return all
	}
	h.watched[uid].rest = len(response.GetConcerns()) / concernsPerChange
	for _, c := range response.GetConcerns() {
		if c.GetJob() == l.name {
			l.add(c)
		}
	}
	return append(all, l)
}

func (l *listing) add(c *orrerypb.Concern) {
	if c.GetKind() == "held" {
		l.held += int(c.GetBookings())
		return
	}
	l.bookings += int(c.GetBookings())
	l.unplaced = l.unplaced || c.GetKind() == "unplaced"
	l.cut = l.cut || c.GetDropped() > 0
	switch u, kind := c.GetUndone(), c.GetKind(); {
	case u == nil, u.GetFormer():
	case kind == "stranded" && u.GetBehind() != 0 && u.GetSubject() == 0:
		l.stranded = append(l.stranded, schedule.Date(u.GetDate()))
	case kind == "failed", kind == "paused", kind == "missed", kind == "unplaced" && u.GetMissed():
		named := listed{execution.ID(u.GetExecution()), schedule.Date(u.GetDate()), u.GetOwed(), u.GetMissed()}
		l.work = append(l.work, named.identity(u.GetSubject() != 0))
	}
}

// inspection is a listing with what the log says about its job at that point.
type inspection struct {
	point
	listing
	version *version
	undone  []*undone
	partial bool // see backlog
}

// inspect enters the listings that were taken after the current commit.
func (r *reader) inspect(all []listing) {
	for _, l := range all {
		j := r.byUID[l.uid]
		if j != nil && j.current() != nil && j.current().def.Name == l.name {
			b := &j.backlog
			r.inspections = append(r.inspections, inspection{r.point, l, j.current(), slices.Clone(b.undone), b.partial})
		}
	}
}

// owedVisible compares what attention has listed with the work that the log leaves undone. It reports only the first
// differences of each job.
func owedVisible(t *checker) {
	t.checkRestoredWork()
	for _, x := range t.ledger().executions {
		if x.silentDrop && t.covers(x.job.name) {
			t.violation(x.closed.at, "execution %d of %s was skipped at %s with reason %q, and its work was lost silently",
				x.id, x.job.name, moment(x.closed.at), x.reason)
		}
	}
	differs := map[job.UID]bool{}
	for _, in := range t.ledger().inspections {
		if t.covers(in.name) && !differs[in.uid] {
			before := len(t.found)
			t.checkListing(in)
			differs[in.uid] = len(t.found) > before
		}
	}
}

func (t *checker) checkListing(in inspection) {
	t.checks++
	extra, bookings := slices.Clone(in.work), in.bookings
	held := in.held
	// Misses of one date look alike, so work that needs no entry must not use up the entry of work that does.
	var needed, optional []*undone
	for _, u := range in.undone {
		if in.mayOmit(u) {
			optional = append(optional, u)
		} else {
			needed = append(needed, u)
		}
	}
	for _, u := range append(needed, optional...) {
		want := listed{u.x.id, u.day, u.owed, u.missed}.identity(u.subject != "")
		switch i := slices.Index(extra, want); {
		case i >= 0:
			extra = slices.Delete(extra, i, i+1)
		case in.mayOmit(u):
		case held > 0 && u.x.standsIn():
			held--
		case bookings > 0 && !u.missed && u.x.original().cause == execution.CauseBooking:
			bookings--
		default:
			t.violation(in.at, "execution %d of %s left its work for %s undone at %s, but at %s attention did not list %s",
				u.x.id, in.name, u.task, moment(u.at), moment(in.at), want)
		}
	}
	if len(extra) > 0 && !in.partial {
		t.violation(in.at, "attention listed for %s at %s %s, but no such work was undone",
			in.name, moment(in.at), extra[0])
	}
}

// mayOmit reports whether undone work needs no entry of its own: a run is taking care of it, or another entry shows it.
func (in inspection) mayOmit(u *undone) bool {
	switch {
	case in.cut, u.forgotten, u.x.openAt(in.point):
		return true
	case !u.owed && (u.leftOut || u.outdated):
		isOpen := func(x *executionFacts) bool { return x.openAt(in.point) }
		return in.version.def.Disabled || in.partial || in.unplaced || slices.ContainsFunc(u.x.job.executions, isOpen)
	case !u.owed:
		return (u.missed && u.member == "") || in.version.def.Disabled || in.partial
	case !u.missed:
		return false
	case in.partial: // an older failure may stand for it
		return true
	case u.subject == "" && slices.Contains(in.stranded, u.day):
		return true
	}
	for _, x := range slices.Backward(u.x.job.executions) {
		if x.task == u.task && x.openAt(in.point) {
			return true
		}
	}
	return false
}
