package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// WorkerState is the record of a remote worker after a commit.
type WorkerState struct {
	At     time.Duration
	Term   uint64
	Record *orrerypb.WorkerRecord
}

// WorkerEvent is something that has really happened to a remote worker.
type WorkerEvent struct {
	At              time.Duration
	Kind            WorkerEventKind
	Worker          string
	Admission       uint64
	Server, Address string // of a link
}

// WorkerEventKind says what has happened.
type WorkerEventKind uint8

// The kinds of events. Links are seen at the server's end.
const (
	LinkUp WorkerEventKind = iota
	LinkDown
	Copied   // its data directory
	Resigned // it has offered its key
)

// Released is the verb of the fault from when a remote worker is forgotten or gives up its key, to its next admission.
const Released = "released"

const (

	// recordBeats is how many heartbeats a steady leader may take to record a change: one that the absence must last,
	// one until its next tick, and two for an earlier proposal and this one.
	recordBeats = 4

	// commitTakes is how long a decision of a steady leader may be on its way into the log.
	commitTakes = time.Second
)

// workersTracked compares the records of remote workers with their links to the leader.
func workersTracked(t *checker) {
	if t.API {
		t.notes = append(t.notes, "only the model sees the links")
		return
	}
	lives, unsteady := t.workerLives(), t.unsteadyForWorkers()
	for _, run := range t.RunsOnAll {
		t.checkLeftOut(run, lives, unsteady)
	}
	for _, life := range lives {
		c := lifeCheck{t, life, unsteady}
		c.checkCopy()
		c.checkRelease()
		c.checkDrains()
		for _, l := range t.Leaders {
			c.checkPresence(l)
		}
	}
}

// lifeCheck checks one admission.
type lifeCheck struct {
	*checker
	*workerLife
	unsteady spans
}

// checkCopy checks that no restart is taken for a copy.
func (c lifeCheck) checkCopy() {
	i := slices.IndexFunc(c.states, func(s WorkerState) bool { return s.Record.GetCopy() != nil })
	if i >= 0 && !c.happenedBy(Copied, c.states[i].At) {
		c.violation(c.states[i].At, "at %s the key of %s was reported as copied, but only one machine had it",
			moment(c.states[i].At), c.name)
	}
}

// checkRelease checks that a released worker has resigned, or was away for long enough and had no open attempt. A
// healthy one must be admitted again.
func (c lifeCheck) checkRelease() {
	last := c.states[len(c.states)-1]
	if !last.Record.GetReleased() {
		return
	}
	c.checks++
	due := max(last.At, c.Healed) + CalmBound(c.Config, Params{})
	if !c.succeeded && c.InCore(c.name) && due <= c.End && !c.Stopped {
		c.violation(due, "%s was released at %s, and not admitted again", c.name, moment(last.At))
	}
	away, open := c.longestAbsence(decidedDuring(last.At, c.unsteady)), c.openAttempt(last.At, last.At)
	switch {
	case c.happenedBy(Resigned, last.At):
	case c.forgetAfter == 0:
		c.violation(last.At, "%s was forgotten at %s, but its token has no forget-after", c.name, moment(last.At))
	case away < c.forgetAfter-c.drift():
		c.violation(last.At, "%s was forgotten at %s, after %v without a link to the leader; its token allows %v",
			c.name, moment(last.At), away.Round(time.Millisecond), c.forgetAfter)
	case open != nil:
		c.violation(last.At, "%s was forgotten at %s, while attempt %v of %s was open on it",
			c.name, moment(last.At), open.id, open.x.job.name)
	}
}

// drift returns by how much the worst clock of the run mismeasures forget-after.
func (c lifeCheck) drift() time.Duration {
	worst := int64(normalPPM)
	for _, clock := range c.Clocks {
		worst = max(worst, clock.PPM, -clock.PPM)
	}
	return 2 * c.forgetAfter / 1_000_000 * time.Duration(worst)
}

// decidedDuring returns when a leader may have decided what was committed at a time.
func decidedDuring(at time.Duration, unsteady spans) span {
	for _, s := range unsteady {
		if s.from <= at && at <= s.to {
			return span{s.from - commitTakes, at}
		}
	}
	return span{at - commitTakes, at}
}

// checkDrains checks that no attempt is placed on the worker by a leader that must have known of its drain.
func (c lifeCheck) checkDrains() {
	for _, a := range c.attempts {
		drain, drained := c.drainAt(a.assigned.at)
		if !drained {
			continue
		}
		if drain.Term < a.assigned.term || drain.At < decidedDuring(a.assigned.at, c.unsteady).from {
			c.violation(a.assigned.at, "attempt %v of %s was placed on %s at %s, which was drained at %s",
				a.id, a.x.job.name, c.name, moment(a.assigned.at), moment(drain.At))
		}
	}
}

// checkPresence checks the record once a second while a leader is steady, up to the first violation.
func (c lifeCheck) checkPresence(l Leadership) {
	settles, before := recordBeats*c.Config.WithDefaults().HeartbeatEvery, len(c.found)
	from := min(max(l.From, c.states[0].At), c.End)
	for at := from + settles; at < c.leadershipEnd(l) && len(c.found) == before; at += time.Second {
		record := c.stateAt(at).Record
		change, ever := c.latestChange(l.Member, at)
		if record.GetRemovedNs() != 0 || change.At > at-settles || c.unsteady.touch(at-settles, at) {
			continue
		}
		c.checks++
		fail := func(format string, args ...any) {
			c.violation(at, "at %s, %s "+format, append([]any{moment(at), c.name}, args...)...)
		}
		linked := ever && change.Kind == LinkUp
		since := c.wall(record.GetAwaySinceNs())
		witnessed := change.At > from && !c.unsteady.touch(change.At, at)
		overdue := c.forgetAfter > 0 && at > max(change.At, from)+c.forgetAfter+c.drift()+settles
		switch {
		case linked && record.GetAwaySinceNs() != 0:
			fail("counted as away, but had been linked to the leader since %s", moment(change.At))
		case linked && record.GetAddress() != change.Address:
			fail("had the address %q, but was linked from %q", record.GetAddress(), change.Address)
		case linked:
		case record.GetAwaySinceNs() == 0:
			fail("did not count as away, but had had no link to the leader since %s", moment(max(change.At, from)))
		case witnessed && (since-change.At).Abs() > c.Config.WithDefaults().MaxClockSkew:
			fail("counted as away since %s, but its link was closed at %s", moment(since), moment(change.At))
		case overdue && !c.unsteady.touch(at-c.forgetAfter, at) && c.openAttempt(at-settles, at) == nil:
			fail("was not forgotten, although it was idle, and had been away for more than %v", c.forgetAfter)
		}
	}
}

// unsteadyForWorkers returns when the leader may be slow or have a wrong time. Faults of remote workers, and of their
// lines, do not count.
func (h *History) unsteadyForWorkers() spans {
	const takeOver = 10 * time.Second // for a new leader to read the state, and to wait for the members
	allRemote := func(names []string) bool {
		return len(names) > 0 &&
			!slices.ContainsFunc(names, func(name string) bool { return h.member(name).Remote == nil })
	}
	var all []span
	for _, f := range h.Faults {
		switch {
		case f.Verb == harmlessVerb, allRemote(f.Others), allRemote(f.Members[:max(0, len(f.Members)-len(f.Others))]):
		case f.To < 0:
			all = append(all, span{f.From, h.End})
		default:
			all = append(all, span{f.From, f.To + CalmBound(h.Config, Params{})})
		}
	}
	for _, l := range h.Leaders {
		all = append(all, span{l.From, l.From + takeOver})
	}
	return join(all)
}
