package promise

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/store"
)

const (
	// clockRecovery is how long the cluster may take to follow the majority of clocks once they are correct again: it
	// must notice, set its time, and revise the decisions that it made by the wrong time.
	clockRecovery = 15 * time.Second

	// glitch is how long most clocks may be wrong without any effect on a cluster that knows the time.
	glitch = 8 * time.Second

	// syncGrace is how long after its machine has booted a clock that is behind does not count.
	syncGrace = 10 * time.Minute

	// maxWalked is the maximum number of due times compared for each version of a job.
	maxWalked = 10_000
)

// clocksDoNoHarm compares decisions and deadlines with the true time: nothing may happen early, and nothing
// late unless a fault other than a wrong clock explains it. Times when half or more of the members have wrong
// clocks are excluded, because no system can know the time then. Even then, no due time may be decided twice.
func clocksDoNoHarm(t *checker) {
	w := newTimekeeping(t)
	w.checkSteps()
	for _, j := range t.ledger().jobs {
		if t.covers(j.name) {
			w.checkJob(j)
			w.walkJob(j, false)
		}
	}
	for _, x := range t.ledger().executions {
		if t.covers(x.job.name) {
			w.checkDeadline(x)
		}
	}
}

func newTimekeeping(t *checker) *timekeeping {
	w := &timekeeping{checker: t, skew: t.Config.WithDefaults().MaxClockSkew, unknowable: t.mostlyWrong()}
	disturbed := join(t.disturbed())
	w.unknowable = slices.DeleteFunc(w.unknowable, func(s span) bool {
		return s.to-s.from < glitch+clockRecovery && !disturbed.touch(s.from, s.to)
	})
	if from, to := t.Misled(); from < to {
		w.unknowable = join(append(w.unknowable, span{from, to}))
	}
	for _, fail := range w.unknowable {
		for _, d := range disturbed { // short-lived leaders have no time to correct it
			if d.from <= fail.to && fail.to < d.to {
				w.unknowable = append(w.unknowable, span{fail.from, d.to})
			}
		}
	}
	w.unknowable = join(w.unknowable)
	w.late = w.skew + 5*t.Config.WithDefaults().HeartbeatEvery
	w.excused = join(append(t.disturbed(), w.unknowable...))
	return w
}

// isClockFault reports whether a fault only affects clocks.
func isClockFault(f *Fault) bool { return f.Verb == "skew" || f.Verb == "drift" || f.Verb == "jump" }

// stopsMembers reports whether a fault only stops members for a while.
func stopsMembers(f *Fault) bool {
	return f.Verb == "crash" || f.Verb == "power-loss" || f.Verb == "pause"
}

// timekeeping checks the times of decisions.
type timekeeping struct {
	*checker
	skew       time.Duration // how far the leader's time may be off
	late       time.Duration // how late a decision may be made
	unknowable spans         // when the true time is unknowable
	excused    spans         // when decisions may be late
}

// mostlyWrong returns the times at which wrong clocks may have misled a leader. While a new secret spreads, a majority
// of the servers may be the only members that can communicate.
func (h *History) mostlyWrong() spans {
	wrong := h.mostlyWrongAmong(h.trusted())
	if slices.ContainsFunc(h.Faults, func(f Fault) bool { return f.Verb == "rekey" }) {
		servers := slices.DeleteFunc(slices.Clone(h.Members), func(m Member) bool { return !m.Server })
		wrong = join(append(wrong, h.mostlyWrongAmong(servers)...))
	}
	return wrong
}

// mostlyWrongAmong returns the times at which the clocks of half or more of some members were wrong enough to
// mislead a leader, plus the recovery after each.
// A member that has been down or cut off for lost_after has no vote. Once all agents have restarted, a bare majority
// of the servers may find the time, and the last stamp does not tell close clocks apart. A single server that restarts
// begins with its own clock.
func (h *History) mostlyWrongAmong(members []Member) spans {
	var edges []time.Duration
	clocks := map[string][]piece{}
	for _, m := range members {
		clocks[m.Name] = h.clockOf(m.Name)
		for _, p := range clocks[m.Name] {
			edges = append(edges, p.At)
		}
	}
	leaves := slices.DeleteFunc(slices.Clone(h.Faults), func(f Fault) bool { return f.Verb != "leave" })
	var outages, cuts []Fault
	for _, f := range h.Faults {
		f.From += h.shortestWaits(h.pointAt(f.From), h.pointAt(f.until(h))).LostAfter
		switch {
		case f.From >= f.until(h):
		case stopsMembers(&f):
			outages = append(outages, f)
		case f.Verb == "partition" || f.Verb == "clog":
			cuts = append(cuts, f)
		}
	}
	restarts, restarted := h.restarts()
	for _, f := range slices.Concat(leaves, outages, cuts, restarts) {
		edges = append(edges, f.From, f.until(h))
	}
	skew := h.Config.WithDefaults().MaxClockSkew
	return h.periodsWhen(edges, clockRecovery, func(from, to time.Duration) bool {
		off := 0
		near := 0
		left := 0
		trusted := false // a single server is restarting with a wrong clock
		outvoted := 0    // among the members that have a vote: wrong clocks, less correct ones
		for name, pieces := range clocks {
			hits := func(f Fault) bool { return slices.Contains(f.Members, name) && f.From <= from && to <= f.until(h) }
			if slices.ContainsFunc(leaves, hits) {
				left++
				continue
			}
			vote := -1
			if i := slices.IndexFunc(pieces, func(p piece) bool {
				return p.At <= from && to <= p.to && max(p.ahead(from).Abs(), p.ahead(to).Abs()) > skew/2
			}); i >= 0 {
				off, vote = off+1, 1
				for _, f := range restarts {
					if h.servers() == 1 && h.member(name).Server && slices.Contains(f.Members, name) && f.From <= from {
						trusted = trusted || hits(f)
					}
				}
				if from >= restarted && pieces[i].ahead(from).Abs() < time.Minute {
					near++
				}
			}
			cutOff := func(f Fault) bool { return hits(f) && h.apartFromLeader(f, name, from, to) }
			if !slices.ContainsFunc(outages, hits) && (vote > 0 || !slices.ContainsFunc(cuts, cutOff)) {
				outvoted += vote
			}
		}
		heard := len(clocks) - left
		if slices.ContainsFunc(restarts, func(f Fault) bool { return f.From <= from && to <= f.until(h) }) {
			heard = h.servers()/2 + 1
		}
		return trusted || (off > 0 && 2*off >= len(clocks)-left) || outvoted > 0 || (near > 0 && 2*near >= heard)
	})
}

// apartFromLeader reports whether a cut separates a member from a server that led in a period.
func (h *History) apartFromLeader(cut Fault, member string, from, to time.Duration) bool {
	return slices.ContainsFunc(h.Leaders, func(l Leadership) bool {
		led := l.From <= to && (l.To < 0 || from <= l.To)
		return led && slices.Contains(cut.Members, l.Member) &&
			slices.Contains(cut.Others, l.Member) != slices.Contains(cut.Others, member)
	})
}

// restarts returns the faults that restart agents, and when they had hit all members, or the end of the run.
func (h *History) restarts() (faults []Fault, all time.Duration) {
	faults = slices.DeleteFunc(slices.Clone(h.Faults), func(f Fault) bool { return !f.Restarts() })
	for _, m := range h.trusted() {
		i := slices.IndexFunc(faults, func(f Fault) bool { return slices.Contains(f.Members, m.Name) })
		if i < 0 {
			return faults, h.End
		}
		all = max(all, faults[i].From)
	}
	return faults, all
}

func (h *History) servers() (n int) {
	for _, m := range h.Members {
		if m.Server {
			n++
		}
	}
	return n
}

// Misled returns the period in which a lone member may distrust its correct clock; it is empty if there is none. That
// clock was ahead shortly before a power loss. Afterwards it is behind the log, like one that is not synchronized yet.
func (h *History) Misled() (from, to time.Duration) {
	if len(h.trusted()) > 1 {
		return 0, 0
	}
	for _, f := range h.Faults {
		if (f.Verb == "power-loss" || f.Verb == "tear") &&
			slices.ContainsFunc(h.clockOf(h.Members[0].Name), func(p piece) bool {
				return p.At <= f.until(h) && f.From-clockRecovery <= p.to &&
					p.ahead(p.to) > h.Config.WithDefaults().MaxClockSkew
			}) {
			from, to = cmp.Or(from, f.From), f.until(h)+syncGrace+clockRecovery
		}
	}
	return from, to
}

// disturbed returns the times when faults other than those of clocks may delay decisions. A minority of
// stopped servers delays them only when they stop, and when they return.
func (h *History) disturbed() []span {
	rest, servers := CalmBound(h.Config, Params{}), h.servers()
	all := h.faultPeriods(func(f *Fault) bool { return !isClockFault(f) && !stopsMembers(f) })
	var edges []time.Duration
	for i := range h.Faults {
		if f := &h.Faults[i]; stopsMembers(f) {
			edges = append(edges, f.From, f.until(h))
			all = append(all, span{f.From, f.From + rest}, span{f.until(h), f.until(h) + rest})
		}
	}
	return append(all, h.periodsWhen(edges, rest, func(from, to time.Duration) bool {
		down := 0
		for _, m := range h.Members {
			if m.Server && slices.ContainsFunc(h.Faults, func(f Fault) bool {
				return stopsMembers(&f) && slices.Contains(f.Members, m.Name) && f.From <= from && to <= f.until(h)
			}) {
				down++
			}
		}
		return 2*down >= servers
	})...)
}

// periodsWhen returns the periods in which is reports true, each extended by rest. Its result changes only
// at the edges.
func (h *History) periodsWhen(edges []time.Duration, rest time.Duration, is func(from, to time.Duration) bool) spans {
	edges = append(edges, h.End)
	slices.Sort(edges)
	edges = slices.Compact(edges)
	var all []span
	for i, to := range edges[1:] {
		if is(edges[i], to) {
			all = append(all, span{edges[i], to + rest})
		}
	}
	return join(all)
}

// checkJob checks the decisions of a job.
func (w *timekeeping) checkJob(j *jobFacts) {
	latest := int64(0)
	versions := j.versions
	for _, d := range j.decisions {
		for ; len(versions) > 0 && versions[0].seq < d.seq; versions = versions[1:] {
			if versions[0].overtakes {
				latest = versions[0].stamp
			}
		}
		if d.undone {
			w.undone(j, d)
			latest = d.stamp
		}
		for _, e := range d.elements {
			w.checks++
			if e.due <= latest {
				w.violation(d.at, "%s was decided for %s at %s again, after it had been decided up to %s",
					j.name, moment(w.wall(e.due)), moment(d.at), moment(w.wall(latest)))
				continue
			}
			latest = max(latest, e.due, e.to)
			w.early(j, d, max(e.due, e.to))
		}
	}
}

// walkJob checks that a job's due times were decided in time: those that a pause held, or the others.
func (w *timekeeping) walkJob(j *jobFacts, paused bool) {
	held := w.held(j)
	for i, v := range j.versions {
		end := w.decisionsRequiredUntil(held)
		if i+1 < len(j.versions) {
			end = min(end, j.versions[i+1].at)
		}
		if j.deleted.happened() {
			end = min(end, j.deleted.at)
		}
		if !v.def.Disabled {
			w.walk(v, end, held, paused)
		}
	}
}

// undone checks that only future due times are made undecided again.
func (w *timekeeping) undone(j *jobFacts, d *decision) {
	if next := w.wall(d.next); next < d.at-w.skew && !w.unknowable.touch(d.at, d.at) {
		w.violation(d.at, "%s was made due again at %s for %s, which had been decided",
			j.name, moment(d.at), moment(next))
	}
}

// lead returns how long before its due time a decision may be made. A ping may make it a minute early.
func (w *timekeeping) lead(d *decision) time.Duration {
	if d.version != nil && d.version.def.Elsewhere() {
		return w.skew + time.Minute
	}
	return w.skew
}

// early checks that a decision was not made before its last due time.
func (w *timekeeping) early(j *jobFacts, d *decision, last int64) {
	if due := w.wall(last); due-d.at > w.lead(d) && !w.unknowable.touch(d.at, d.at) {
		w.violation(d.at, "%s was decided for %s at %s, %v before it was due, although most clocks were correct",
			j.name, moment(due), moment(d.at), due-d.at)
	}
}

// walk checks that each due time of a version was decided when it came, or when its pause ended.
func (w *timekeeping) walk(v *version, end time.Duration, held spans, paused bool) {
	o, err := w.ledger().timetableOf(v)
	if err != nil {
		return // the calendar reports it
	}
	decisions := v.job.decisions
	due := o.next(w.stamp(v.at + w.late))
	for range maxWalked {
		at := w.wall(due)
		if due == 0 || at+w.late >= end {
			return
		}
		for len(decisions) > 0 && decisions[0].at < at-w.lead(decisions[0]) {
			decisions = decisions[1:]
		}
		by := held.calm(at, w.late)
		if paused == (by > at+w.late) && by < min(w.requiredUntil(), w.orEnd(v.job.deleted, v.job.over).at) &&
			!w.excused.touch(by-w.late, by) && !w.unknowable.touch(at, by) {
			w.checks++
			w.decided(v.job, due, by, decisions)
		}
		due = o.next(due)
	}
}

// decided checks that a due time was decided by a given time.
func (w *timekeeping) decided(j *jobFacts, due int64, by time.Duration, decisions []*decision) {
	at, although := w.wall(due), "only clocks were faulty"
	if by > at+w.late {
		although = "its pause ended at " + Moment(by-w.late)
	}
	for _, d := range decisions {
		if !slices.ContainsFunc(d.elements, func(e element) bool { return e.due <= due && due <= max(e.due, e.to) }) {
			continue
		}
		if d.at > by && !j.hadFired(due, d.point) {
			w.violation(d.at, "%s was due at %s and decided at %s, %v later, although %s",
				j.name, moment(at), moment(d.at), d.at-at, although)
		}
		return
	}
	wasOpen := slices.ContainsFunc(j.fired[due], func(x *executionFacts) bool { // when its due time came; it was skipped later
		return x.closed.stamp >= due && x.closed.at >= at-w.skew && !x.undone.happened()
	})
	if wasOpen || j.hadFired(due, point{}) {
		return // it fired early, which checkJob judges
	}
	w.violation(at, "%s was due at %s and was never decided, although %s", j.name, moment(at), although)
}

// checkDeadline checks that an execution was ended by its deadline when that had passed, neither earlier nor
// much later.
func (w *timekeeping) checkDeadline(x *executionFacts) {
	if x.version == nil || x.version.def.Deadline == 0 {
		return
	}
	end := x.cancelled
	if !end.happened() {
		end = x.closed
	}
	// Waiting for other jobs, a pause or a backfill does not count.
	start := later(x.created, later(later(x.freed, x.holdEnded()), x.released))
	if x.waitsAt(end) || x.heldAt(end) || (x.steppedBack && len(x.attempts) == 0 && x.reason != "deadline") ||
		((x.backfill != nil || x.elsewhere()) && !x.released.happened()) {
		return
	}
	created, allowed := start.wrote, x.version.def.Deadline+w.itemsHeldFor(x)
	limit := created + allowed
	stamped := w.wall(start.stamp) + allowed // it may have waited before it was written
	if end.happened() && x.reason == "deadline" &&
		end.at < min(limit, stamped)-w.skew && !w.unknowable.touch(created, end.at) {
		w.checks++
		w.violation(end.at, "execution %d of %s was ended by its deadline of %v at %s, %v after its creation, although most clocks were correct",
			x.id, x.job.name, x.version.def.Deadline, moment(end.at), end.at-created)
	}
	if limit = max(limit, x.edited.at); limit+w.late >= w.requiredUntil() || w.excused.touch(limit, limit+w.late) {
		return
	}
	w.checks++
	if !end.happened() || end.at > limit+w.late {
		w.violation(limit, "execution %d of %s had a deadline of %v, which passed at %s, but kept running, although only clocks were faulty",
			x.id, x.job.name, x.version.def.Deadline, moment(limit))
	}
}

// itemsHeldFor returns for how long holds of its items have stopped the deadline of an execution.
func (w *timekeeping) itemsHeldFor(x *executionFacts) (sum time.Duration) {
	if !x.fansOut() {
		return 0
	}
	var since time.Duration // 0: they are not held
	for _, c := range w.Commits {
		for _, e := range c.Events {
			switch {
			case e.GetKind() != store.EventSlotsHeld || e.GetExecution() != uint64(x.id):
			case e.GetReason() != "":
				since = cmp.Or(since, c.At)
			case since != 0:
				sum += c.At - since
				since = 0
			}
		}
	}
	if since != 0 {
		sum += w.End - since
	}
	return sum
}
