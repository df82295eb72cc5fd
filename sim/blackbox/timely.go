// Package blackbox holds a run against the reference scheduler, and against the promises that its scenario makes
// itself.
//
// It shares no code with the product or with the checkers of package promise. The log tells it what users asked for and
// in which order things happened. What had to follow from that, and when, it learns from package reference.
package blackbox

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Timely judges one promise in two parts. Under any faults, the cluster accepts the same requests as the reference
// scheduler, and creates, starts, retries and ends the same runs.
// And whenever it is steady, it does so within limit: by default a second, or five on
// real machines. It is steady before the first fault, and from a fixed bound after each change among the faults if a
// majority of the servers is healthy.
//
// Judged counts the runs that started while it was steady. zone must know all zones of the scenario.
func Timely(
	s *scenario.Scenario, h *promise.History, limit time.Duration, zone func(string) *time.Location,
) promise.Verdict {
	return Compare(s, h, limit, zone).Timely
}

// Compare is like [Timely], and also says which other promises the difference breaks.
func Compare(
	s *scenario.Scenario, h *promise.History, limit time.Duration, zone func(string) *time.Location,
) promise.Comparison {
	if limit == 0 && h.RealTime {
		limit = 5 * time.Second
	}
	j := newJudge(s, h, cmp.Or(limit, time.Second), zone)
	j.replay(0, h.Breaks)
	c := j.conclude()
	for i := 0; i < len(h.Breaks) && j.going(); i++ {
		from := len(j.history.Commits)
		if h.Breaks[i].IsLesson() {
			from++
		}
		j.safely(func() { j.cross(h.Breaks[i], h.Until(i+1)) })
		j.replay(from, h.Breaks[i+1:])
		c.Later = append(c.Later, j.conclude())
	}
	return c
}

// conclude returns the result of the current epoch.
func (j *judge) conclude() promise.Comparison {
	v := promise.Conclude(string(scenario.Timely), j.judged, j.found)
	if j.unreadable != nil {
		v.Notes = []string{j.unreadable.Error()}
	}
	return j.comparison(v)
}

// judge leads the reference scheduler along a history. It stops at the first difference, since all later ones may
// follow from that.
type judge struct {
	*numberedScheduler
	history     *promise.History
	limit       time.Duration
	ignoresTerm map[string]bool // the jobs whose processes may ignore TERM

	askedDate map[string]string       // of runs by hand, by request
	doers     map[uint64]promise.Doer // of the latest commit
	clients   clientRequests

	now     time.Duration // real time
	term    uint64        // of the latest commit
	clock   clusterClock
	periods []period // that have not ended
	steady  bool     // it is within the first of them
	members map[string]*reference.Member

	attempts processes
	looked   time.Duration                    // when the agenda was last read
	seen     map[reference.Subject]pending    // its steps
	spent    map[*reference.Run]time.Duration // how much of the limit the steps before a start have used

	restores restores

	recall recall
	about  mention // in the difference

	judged     int
	found      []promise.Evidence
	unreadable error // the reference does not know a definition, or how to restore something
}

// pending is a step of the agenda.
type pending struct {
	at    time.Duration
	since time.Duration // when it was first seen there
	due   time.Duration
}

func newJudge(s *scenario.Scenario, h *promise.History, limit time.Duration, zone func(string) *time.Location) *judge {
	j := &judge{
		numberedScheduler: newNumberedScheduler(s, h, zone),
		history:           h.Until(0),
		restores:          newRestores(),
		limit:             limit,
		ignoresTerm:       map[string]bool{},
		askedDate:         map[string]string{},
		clients:           clientRequestsOf(h),
		clock:             clusterClock{exact: !slices.ContainsFunc(h.Until(0).Faults, hitsClock)},
		periods:           steadyPeriods(s, h),
		members:           map[string]*reference.Member{},
		attempts:          processesOf(h.Until(0)),
		spent:             map[*reference.Run]time.Duration{},
	}
	for _, m := range j.ref.Members {
		j.members[m.Name] = m
	}
	for _, job := range s.AllJobs() {
		for _, name := range job.Names() {
			j.ignoresTerm[name] = j.ignoresTerm[name] || job.IgnoresTerm
		}
	}
	for i, r := range h.Requests {
		if r.Request.GetConfig() != nil && !h.API && i < len(j.history.Requests) {
			j.recall.unconfigured = true
		}
		if run := cmp.Or(r.Request.GetRunForDate(), r.Request.GetRunItems()); run != nil {
			j.askedDate[r.Request.GetRequestId()] = dateOf(run.GetDate())
		}
	}
	j.setSteady(false)
	j.startRecall()
	return j
}

// safely calls do. If that panics, as it does when it takes too long, nothing is known of the rest, which is a finding.
func (j *judge) safely(do func()) {
	defer func() {
		if reason := recover(); reason != nil {
			j.breach("the judge has failed: %v", reason)
		}
	}()
	do()
}

// replay takes the reference through an epoch, from the commit at a position on. breaks are those that are to come.
func (j *judge) replay(from int, breaks []promise.Break) {
	j.safely(func() { j.replayCommits(from, breaks) })
}

func (j *judge) replayCommits(from int, breaks []promise.Break) {
	h := j.history
	for i := from; i < len(h.Commits) && j.going(); i++ {
		j.saveBefore(h.Commits[i].Index, breaks)
		if c := &h.Commits[i]; c.Entry != nil && c.Entry.GetTerm() == c.Term {
			j.advance(c.At)
			if c.Term != j.term {
				j.term, j.ref.Led = c.Term, j.ref.Now
			}
			j.commit(c)
		}
	}
	j.saveBefore(math.MaxUint64, breaks)
	j.advance(h.End)
	if j.going() {
		j.notifications()
	}
}

func (j *judge) going() bool { return j.found == nil && j.unreadable == nil }

func (j *judge) breach(format string, args ...any) {
	if j.going() {
		j.found = append(j.found, promise.Evidence{At: j.now, Text: fmt.Sprintf(format, args...)})
		j.about = mentioned(args)
	}
}

// advance lets time pass until the next commit, with the processes and periods that begin and end meanwhile.
func (j *judge) advance(to time.Duration) {
	j.ref.LimitEffort()
	for j.going() {
		edge := reference.Never
		if len(j.periods) > 0 && j.steady {
			edge = j.periods[0].to
		} else if len(j.periods) > 0 {
			edge = j.periods[0].from
		}
		next := min(edge, j.attempts.next(), to)
		j.compareEarlyRefusals(next)
		j.demand(next)
		j.now = max(j.now, next)
		j.ref.Now = j.now - j.clock.behind()
		if !j.steady {
			j.ref.NoteStarved()
		}
		switch next {
		case j.attempts.next():
			j.observe(j.attempts.pop())
		case edge:
			if j.steady {
				j.periods = j.periods[1:]
			}
			j.setSteady(!j.steady)
		default:
			return
		}
	}
}

func (j *judge) setSteady(steady bool) {
	j.steady = steady
	j.seen = nil
	clear(j.attempts.prompt)
	for _, m := range j.ref.Members {
		m.Faulty = !steady || slices.Contains(j.periods[0].faulty, m.Name)
	}
	j.tryTakeOver()
}

// Between commits that follow each other closely, the agenda is read only now and then.
const (
	shortGap  = 20 * time.Millisecond
	lookEvery = 200 * time.Millisecond
)

// demand requires that no step of the agenda is overdue while nothing happens until a given time.
func (j *judge) demand(until time.Duration) {
	if !j.steady || j.recall.on {
		return
	}
	if until-j.now < shortGap && until-j.looked < lookEvery {
		j.ref.NoteReservations()
		return
	}
	j.looked = until
	for end := until - j.clock.behind(); j.going(); j.ref.Take(reference.Subject{Kind: reference.Wake}) {
		agenda := j.ref.Agenda()
		before := j.seen
		wake := end
		j.seen = make(map[reference.Subject]pending, len(agenda))
		for _, st := range agenda {
			since := j.ref.Now
			if p, ok := before[st.Subject]; ok && p.at == st.At {
				since = p.since
			}
			j.seen[st.Subject] = pending{st.At, since, max(st.By, since)}
			if st.Kind == reference.Wake {
				wake = min(wake, st.At)
			}
		}
		var first reference.Step
		overdue := wake
		for _, st := range agenda {
			if at := j.overdueAt(st); at < overdue {
				first, overdue = st, at
			}
		}
		if overdue < wake {
			j.now = overdue + j.clock.behind()
			j.breach("%s: the cluster had to %s at %s, and had not by %s",
				j.step(first.Subject), first.Kind,
				promise.Moment(j.seen[first.Subject].due+j.clock.behind()), promise.Moment(j.now))
		}
		j.ref.Now = wake
		if wake == end {
			return
		}
	}
}

// offerBudget is what docs/reference/scheduling-reference.md allows a member that has just failed to add to the limit of a run
// on several members.
const offerBudget = time.Second

// overdueAt returns when a step is too late. A member that is still faulty is given up after lost_after, twice if it
// can send but not receive.
func (j *judge) overdueAt(st reference.Step) time.Duration {
	due, limit := j.seen[st.Subject].due, j.limit
	faulty := st.Part != nil && st.Kind != reference.Retry &&
		st.Kind != reference.Strand && j.members[st.Part.Member].Faulty
	faulty = faulty && !(st.Kind == reference.Launch && j.attempts.prompt[st.Part])
	switch {
	case st.Kind == reference.Wake, st.Part != nil && st.Run.Def.OnLost == scenario.LostWaits && j.orphaned(st.Part):
		return reference.Never
	case faulty && (st.Kind == reference.Kill || st.Run.Def.OnLost == scenario.LostWaits):
		return reference.Never
	case faulty:
		limit += 2*j.history.Config.LostAfter + 10*time.Second
	case st.Kind == reference.Kill && !j.ignoresTerm[st.Job.Name]:
		due = max(st.At, j.seen[st.Subject].since)
	case (st.Kind == reference.Launch || st.Kind == reference.Report) && st.Part != nil && j.mayAwaitOffer(st.Part):
		limit += offerBudget
	case st.Kind == reference.Start, st.Kind == reference.Launch:
		limit -= j.spent[st.Run]
	}
	return min(due, reference.Never) + limit
}

// mayAwaitOffer reports whether a part starts together with one whose member may just have failed.
func (j *judge) mayAwaitOffer(p *reference.Part) bool {
	if p.Run.Def.Each.Given() {
		return j.narrowed(p.Member)
	}
	return slices.ContainsFunc(p.Run.Parts, func(o *reference.Part) bool {
		return o.Member == j.periods[0].changing || j.narrowed(o.Member)
	})
}

// narrowed reports whether a member has a link that works until its next large frame, so that it may fail at any time.
func (j *judge) narrowed(member string) bool {
	return j.members[member].Faulty && slices.ContainsFunc(j.history.Faults, func(f promise.Fault) bool {
		lasts := f.From <= j.now && (f.To < 0 || j.now < f.To)
		return f.Verb == string(scenario.Narrow) && lasts && slices.Contains(f.Members, member)
	})
}

// lateness returns how long a step that is taken now has been due.
func (j *judge) lateness(of reference.Subject) time.Duration {
	if p, ok := j.seen[of]; ok {
		return max(0, j.ref.Now-p.due)
	}
	return 0
}

// subject names what a step is about.
func (j *judge) subject(of reference.Subject) string {
	switch {
	case of.Part != nil && of.Run.Def.Each.Given():
		return fmt.Sprintf("%s, item %d", j.name(of.Run), of.Part.Index)
	case of.Part != nil:
		return fmt.Sprintf("%s on %s", j.name(of.Run), of.Part.Member)
	case of.Run != nil:
		return j.name(of.Run).text
	case of.Job == nil:
		return "all jobs"
	}
	return of.Job.Name
}
