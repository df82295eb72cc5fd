package promise

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// booking is a request for one run, from its entry in the log.
type booking struct {
	point
	request   *orrerypb.BookRequest
	due       int64
	version   *version // current then
	former    *booking // with the same key; nil: none
	withdrawn point    // cancelled or replaced
	runs      []*executionFacts
	held      bool // it may have run before a restore, and waits for a person
}

// standsIn reports whether an execution only stands for a booking that was held in the same entry. It never runs.
func (x *executionFacts) standsIn() bool {
	return x.booking != nil && x.booking.held && x.booking.at == x.closed.at && len(x.attempts) == 0 &&
		x.outcome == execution.OutcomeSkipped && x.reason == execution.ReasonRestored
}

// endHold lets the undone work of a held booking go, which is released, discarded or replaced. b may be nil.
func (r *reader) endHold(j *jobFacts, b *booking) {
	j.backlog.remove(func(u *undone) bool { return u.x.booking == b && u.x.standsIn() })
	j.backlog.count(r.commit.Index)
}

// source returns the request of an execution's booking, or nil.
func (x *executionFacts) source() *orrerypb.BookRequest {
	if x.booking == nil {
		return nil
	}
	return x.booking.request
}

// booked enters a booking. Its request is the first one for its key that changed the state in this commit.
func (r *reader) booked(j *jobFacts, e *orrerypb.Event) {
	b := &booking{point: r.point, due: e.GetDueNs(), version: j.current(), former: j.keys[e.GetName()]}
	i := slices.IndexFunc(r.books, func(q *orrerypb.BookRequest) bool {
		return q.GetName() == j.name && q.GetKey() == e.GetName()
	})
	if i >= 0 {
		b.request = r.books[i]
		r.books = slices.Delete(r.books, i, i+1)
		b.due = cmp.Or(b.request.GetAtNs(), r.stamp)
	}
	switch execution.Reason(e.GetReason()) {
	case execution.ReasonRestored:
		b.held = b.request.GetSource() != "" || (b.request != nil && r.isUnread)
	case execution.ReasonReplaced:
		b.held = b.former == nil || b.former.held // one from before the history may be held
	}
	r.endHold(j, b.former)
	if b.former != nil && !b.former.withdrawn.happened() {
		b.former.withdrawn = r.point
	}
	j.bookings = append(j.bookings, b)
	j.keys[e.GetName()] = b
}

// booked checks that each key that was confirmed becomes one execution, in its turn, when its time has come and its
// job has room, and that each complete file and each message is booked once.
func booked(t *checker) {
	if t.Opening != nil {
		isBooked := func(x *executionFacts) bool { return x.cause == execution.CauseBooking }
		if t.comparison() == nil && slices.ContainsFunc(t.ledger().executions, isBooked) {
			t.noteOnce("earlier keys are not known")
		}
		return
	}
	w := newTimekeeping(t)
	for i := range t.Commits {
		for n, command := range t.Commits[i].Entry.GetCommands() {
			if c := &t.Commits[i]; command.GetBook() != nil && admitted(c) && c.Answers[n].GetCode() == "" {
				t.checkConfirmed(command.GetBook().GetRequest(), c.Answers[n], c.At)
			}
		}
	}
	for _, j := range t.ledger().jobs {
		if !t.covers(j.name) ||
			(j.bookings == nil &&
				!slices.ContainsFunc(j.versions, func(v *version) bool { return v.def.Triggers != nil })) {
			continue
		}
		blocked := join(slices.Concat(w.excused, t.held(j), t.withoutRoom(j)))
		for _, b := range j.bookings {
			t.checks++
			if fault := w.bookingFault(b, blocked); fault != "" {
				t.violation(b.at, "the booking %q of %s, made at %s, %s",
					b.request.GetKey(), j.name, moment(b.at), fault)
			}
		}
		t.checkFiles(j)
		w.checkSources(j, blocked)
	}
}

// checkConfirmed checks that the key of a successful request is known, with the execution in the answer.
func (t *checker) checkConfirmed(r *orrerypb.BookRequest, answer *orrerypb.Answer, at time.Duration) {
	j := t.ledger().byUID[job.UID(answer.GetUid())]
	run := t.ledger().byID[execution.ID(answer.GetExecution())]
	for run != nil && run.repairs != nil { // a booking follows its repairs
		run = run.repairs
	}
	t.checks++
	if j == nil || !slices.ContainsFunc(j.bookings, func(b *booking) bool {
		return repeatsBooking(r, b.request) && b.at <= at && (answer.GetExecution() == 0 || (b.runs != nil && b.runs[0] == run))
	}) {
		t.violation(at, "the booking %q of %s was confirmed at %s with execution %d, but not made",
			r.GetKey(), r.GetName(), moment(at), answer.GetExecution())
	}
}

// repeatsBooking reports whether two requests have a key in common, as those for one file have after an edit of targets.
func repeatsBooking(r, former *orrerypb.BookRequest) bool {
	isShared := func(key string) bool { return key != "" && (key == former.GetKey() || key == former.GetOtherKey()) }
	return isShared(r.GetKey()) || isShared(r.GetOtherKey())
}

// withoutRoom returns when a job was disabled, or had as many executions as its overlap policy allows. Without a limit,
// that is a hundred bookings that wait for members.
func (t *checker) withoutRoom(j *jobFacts) (all []span) {
	until := t.orEnd(j.deleted).at
	for _, v := range slices.Backward(j.versions) {
		limit, edges := limitOf(v), map[time.Duration]int{v.at: 0}
		if v.def.Ephemeral {
			limit = 1
		}
		for _, x := range j.executions {
			end := t.orEnd(x.closed)
			if limit == 0 && len(x.attempts) > 0 {
				end = x.attempts[0].assigned
			}
			for _, h := range x.holds { // it may have had the room until then
				edges[max(x.created.at, x.freed.at)]++
				edges[h.from.at]--
			}
			for _, turn := range x.formerTurns {
				edges[turn.from.at]++
				edges[turn.to.at]--
			}
			if x.permitted.happened() {
				edges[x.permitted.at]++
				edges[end.at]--
			}
		}
		open := 0
		for _, s := range t.periodsWhen(slices.Collect(maps.Keys(edges)), 0, func(from, _ time.Duration) bool {
			open += edges[from]
			return v.def.Disabled || open >= cmp.Or(limit, 100)
		}) {
			if s = (span{max(s.from, v.at), min(s.to, until)}); s.from <= s.to {
				all = append(all, s)
			}
		}
		until = v.at
	}
	return all
}

// bookingFault says what is wrong with a booking, or returns "".
func (w *timekeeping) bookingFault(b *booking, blocked spans) string {
	end := w.orEnd(b.withdrawn, b.version.job.deleted)
	j := b.version.job
	former := b.former
	if b.runs != nil {
		end = b.runs[0].created
	}
	switch {
	case former != nil && former.withdrawn == b.point && former.runs == nil &&
		max(former.request.GetAtNs(), b.request.GetAtNs()) > b.stamp:
		// It is replaced.
	case former != nil && former.withdrawn != b.point && former.request.GetSource() == "": // it was cancelled
	case former != nil && time.Duration(b.stamp-former.stamp) < job.BookingKept &&
		!w.unknowable.touch(former.at, b.at):
		return "repeats the one made at " + Moment(former.at)
	}
	by := blocked.calm(max(b.at, w.wall(b.due)), w.late)
	if by < min(end.at, w.requiredUntil()) && !w.unknowable.touch(b.at, b.at) {
		return "had not started by " + Moment(by) + ", although its job had room"
	}
	if b.runs == nil {
		return ""
	}
	// A step of the time moves those without a time.
	x, stepped := b.runs[0], b.set != end.set && b.request.GetAtNs() == 0
	switch v, member := j.versionAt(end), b.request.GetMember(); {
	case len(b.runs) > 1 || b.withdrawn.before(end):
		return "ran twice, or after it was withdrawn"
	case !stepped && (end.stamp < b.due || x.due != b.due):
		return "started at " + Moment(end.at) + " instead of " + Moment(w.wall(b.due))
	case v == nil || v.def.Disabled || w.ledger().pausedAt(v, end) || w.ledger().schedulerPausedAt(end):
		return "started at " + Moment(end.at) + ", while its job was paused or disabled"
	case w.orEnd(x.firstPermitted()).at > end.at && x.holds == nil &&
		x.reason != execution.ReasonStartDeadline && x.reason != execution.ReasonOver:
		return "became an execution at " + Moment(end.at) + ", when its job had no room"
	case x.chosen != nil && member != "" && x.chosen[0] != member &&
		(x.pinned || w.couldTake(member, x)):
		return "ran on " + x.chosen[0] + ", but its file is on " + member
	case slices.ContainsFunc(j.bookings, func(o *booking) bool {
		return o.before(end) && o.set == end.set && b.set == end.set && o.due < b.due &&
			!o.withdrawn.before(end) && (o.runs == nil || end.before(o.runs[0].created))
	}):
		return "started before an earlier one"
	}
	return ""
}

// couldTake reports whether a member suited an execution when that was placed, and had neither a fault nor a pause.
func (w *timekeeping) couldTake(member string, x *executionFacts) bool {
	m, p := w.member(member), x.firstAssigned()
	return w.suits(m, x.version, p) && !w.excused.touch(p.wrote, p.at) &&
		w.pausedBetween(m.coveredBy, p.wrote-w.late, p.at) == nil
}

// checkSources checks that files and messages are booked, and messages before they are acknowledged. That is due for
// all that each version of the job has selected since it arrived. It leaves out deleted jobs.
func (w *timekeeping) checkSources(j *jobFacts, blocked spans) {
	const scans = 15 * time.Second // to notice a file, and to see that it has settled
	if j.deleted.happened() {
		return
	}
	ends := w.requiredUntil()
	for _, v := range j.versions {
		if !v.def.ExpiresAt.IsZero() {
			ends = min(ends, w.wall(v.def.ExpiresAt.UnixNano())-w.skew)
		}
	}
	if j.over.happened() {
		ends = min(ends, j.over.at)
	}
	watches := func(m Member) bool {
		return !slices.ContainsFunc(j.versions, func(v *version) bool { return !w.watches(m, v) })
	}
	last := j.current()
	for _, trigger := range last.def.Triggers {
		for _, f := range w.Files {
			first := j.selectsSince(func(t job.Trigger) bool {
				matches, _ := path.Match(t.Options["file"], f.Path)
				return matches
			})
			seen := slices.ContainsFunc(f.Members, func(m string) bool { return watches(w.member(m)) })
			if trigger.Kind == option.TriggerFile && first != nil && seen && f.Begun > first.at+w.skew &&
				f.Complete >= 0 && !w.unknowable.touch(first.at, f.Complete) {
				settle, _ := time.ParseDuration(cmp.Or(trigger.Options["settle"], "10s"))
				w.checkFileBooked(j, f, settle+scans, ends)
			}
		}
		first := j.selectsSince(func(t job.Trigger) bool { return t.Options["topic"] == trigger.Options["topic"] })
		watched, reachable := slices.ContainsFunc(w.trusted(), watches), trigger.Options["brokerAddress"] == Broker
		for _, m := range w.Messages {
			if m.Topic != trigger.Options["topic"] {
				continue
			}
			w.checks++
			offered := reachable && m.Published > first.at+w.skew && !w.unknowable.touch(first.at, first.at)
			b := j.keys[m.Key]
			if acked, ok := m.Acked[j.name]; ok && watched && acked >= j.versions[0].at && (b == nil || b.at > acked) {
				w.violation(acked, "the message %s was acknowledged for %s at %s, before it was booked",
					m.Key, j.name, moment(acked))
			} else if by := blocked.calm(max(m.Published, last.at), time.Minute); b == nil &&
				watched && offered && by < ends && !j.bookedSince(by-time.Minute) {
				w.violation(by, "the message %s had not started %s by %s, although that had room",
					m.Key, j.name, moment(by))
			}
		}
	}
}

// selectsSince returns the version since which a job has always had a matching trigger, or nil if it has none now.
func (j *jobFacts) selectsSince(matches func(job.Trigger) bool) (first *version) {
	for _, v := range slices.Backward(j.versions) {
		if !slices.ContainsFunc(v.def.Triggers, matches) {
			break
		}
		first = v
	}
	return first
}

func (j *jobFacts) bookedSince(at time.Duration) bool {
	return j.bookings != nil && j.bookings[len(j.bookings)-1].at >= at
}

// watches reports whether a member watches the triggers of a job, when it is written and in the end.
func (t *checker) watches(m Member, v *version) bool {
	return t.InCore(m.Name) && t.suits(m, v, v.point) &&
		t.suits(m, v, t.orEnd()) && t.pausedBetween(m.coveredBy, 0, t.End) == nil
}

// checkFiles checks that a path has no more bookings than it has had complete files. For a job that runs on all
// members, each member counts its own.
func (t *checker) checkFiles(j *jobFacts) {
	for i, b := range j.bookings {
		source := b.request.GetSource()
		member := b.request.GetMember()
		left := 0
		sharing := []string{member}
		for _, f := range t.Files {
			if f.Path == source && slices.Contains(f.Members, member) && 0 <= f.Complete && f.Complete <= b.at {
				left++
				if b.version.def.Placement(b.version.config).Targets != placement.TargetsAll && len(f.Members) > len(sharing) {
					sharing = f.Members
				}
			}
		}
		for _, o := range j.bookings[:i+1] {
			if o.request.GetSource() == source && slices.Contains(sharing, o.request.GetMember()) {
				left--
			}
		}
		if member != "" && len(t.Files) > 0 && left < 0 {
			t.violation(b.at, "%s started %s at %s, before it was complete or for the second time",
				source, j.name, moment(b.at))
		}
	}
}

// Broker is the address of the only broker that exists.
const Broker = "broker.test:9092"

// slowScan is the longest that a scan of the simulator takes.
const slowScan = 4 * time.Second

// checkFileBooked checks that a complete file is booked within some time of a calm cluster, member and folder, unless
// it is deleted before. It settles anew after an edit.
func (w *timekeeping) checkFileBooked(j *jobFacts, f File, within, ends time.Duration) {
	w.checks++
	excused := join(append(w.faultPeriods(func(fault *Fault) bool {
		return stopsMembers(fault) &&
			slices.ContainsFunc(fault.Members, func(m string) bool { return slices.Contains(f.Members, m) })
	}), w.excused...))
	limit, until := excused.calm(max(f.Complete, j.current().at), within), cmp.Or(max(f.Deleted, 0), w.End)
	for _, at := range w.SourceFaults {
		if f.Complete-slowScan <= at && at <= limit {
			limit = max(limit, excused.calm(at+slowScan, within))
		}
	}
	booked := slices.ContainsFunc(j.bookings, func(b *booking) bool {
		return b.request.GetSource() == f.Path && f.Complete <= b.at && b.at <= limit
	})
	if !booked && limit < min(until, ends) {
		w.violation(limit, "%s was complete at %s, but had not started %s by %s",
			f.Path, moment(f.Complete), j.name, moment(limit))
	}
}
