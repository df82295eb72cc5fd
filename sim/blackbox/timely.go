// Package blackbox judges a run from outside: from the text of the scenario, the faults, and the processes that ran.
//
// It shares no code with the product or with the checkers that read the log. It has its own rules for when a job is
// due, where it may run, and when a delay is excused. It ignores what the system reports about itself, so it notices
// a stall even if all records agree.
package blackbox

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// usual is how long due work may wait while it could start. An idle cluster needs milliseconds; frames that the
// network loses are sent again within a few heartbeats.
const usual = 5 * time.Second

// synchronized is how far a clock is off without a fault, at most.
const synchronized = 60 * time.Millisecond

// Timely judges one promise: whenever a majority of the servers is connected and a matching member has room, due
// work starts in time.
//
// Each piece of due work has a clock, which runs only while nothing excuses a delay: a majority is connected, a
// matching member has a free slot, and the job's own rules let it start. When the clock shows the limit, there must
// be a process. A lasting fault does not excuse a delay.
func Timely(s *scenario.Scenario, h *promise.History, limit time.Duration, zone func(string) *time.Location) promise.Verdict {
	j := newJudge(s, h, limit, zone)
	if h.Stopped {
		return promise.Conclude(string(scenario.Timely), 0, nil)
	}
	j.elections()
	for _, job := range j.jobs {
		job.occupied = j.occupied(job, func(*promise.Process) bool { return true })
		job.today = j.occupied(job, func(p *promise.Process) bool { return !j.ofBackfill(p) })
		job.barredOn = j.barred(job)
		job.lacking, job.lackingOn = j.contest(job)
		job.past = join(j.executions(job, j.ofBackfill))
		j.limits(job)
		for _, other := range j.jobs {
			j.turns(job, other)
		}
		if job.Elsewhere {
			continue
		}
		for _, w := range append(j.workOf(job), j.retried(job)...) {
			j.expect(job, w)
		}
	}
	return promise.Conclude(string(scenario.Timely), j.judged, j.found)
}

func newJudge(s *scenario.Scenario, h *promise.History, limit time.Duration, zone func(string) *time.Location) *judge {
	j := &judge{cluster: watch(h, s.Cluster.Heartbeat), history: h, settings: s.Cluster, limit: cmp.Or(limit, usual), paused: pauses(h), cancels: cancels(h)}
	j.former = h.Upgrade || slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool { return f.Verb == scenario.Upgrade })
	j.divided = slices.ContainsFunc(s.Faults, func(f scenario.Fault) bool { return f.Verb == scenario.Rekey })
	local := func(name string) *time.Location { return zone(cmp.Or(name, s.Zone)) }
	j.editions, j.past, j.off = editionsOf(h), pastExecutions(h), map[string]spans{}
	j.jobs = jobsOf(s, h, j.editions, local)
	for _, job := range j.jobs {
		job.held = join(append(job.held, j.failing(job)...))
		j.usesResources = j.usesResources || job.Uses != nil
	}
	for _, m := range h.Members {
		j.off[m.Name] = j.editions.pausing(h, local, coversMember(m)).held
		j.available[m.Name] = j.available[m.Name].without(j.off[m.Name])
	}
	return j
}

type judge struct {
	*cluster
	history       *promise.History
	settings      scenario.Cluster
	limit         time.Duration
	former        bool  // members may run the previous release, where due times wait for a member
	divided       bool  // members with the new secret do not hear those with the old one
	paused        spans // the scheduler, by its users
	cancels       []cancel
	jobs          []*job
	editions      editions
	usesResources bool
	off           map[string]spans // by member: it may be in a pause
	past          map[uint64]bool  // see pastExecutions

	judged int
	found  []promise.Evidence
}

// work is something that has to start.
type work struct {
	what      string        // for the evidence
	at        time.Duration // since when it must be able to start
	since     time.Duration // since when it may have been given to a member; 0: at
	on        []string      // the members that may run it
	scheduled bool          // by the calendar: it can be paused, and missed
	booked    bool          // it can be paused, and is neither missed nor skipped
	serial    bool          // it takes turns with catch-ups and repairs, and is not skipped
	backfill  bool          // it takes turns with the other runs of backfills
	date      string        // that it is for; "": it waits for no other job
	ready     spans         // when the jobs that it waits for had ended; nil: there are none
	is        func(*promise.Process) bool
}

// expect judges whether some work started in time.
func (j *judge) expect(job *job, w work) {
	if job.Everywhere && w.scheduled && (!j.reachable[w.on[0]].after(settle).touch(w.at, w.at) || j.excluded(job, w.on[0]).touch(w.at-spare, w.at+spare)) {
		j.doubt(job, w.at, j.absence(w.on, j.exposed(w.at), w.at))
		return // it runs on the members that are there
	}
	if job.Everywhere && w.scheduled && j.lossy.touch(w.at-j.fresh, w.at) && job.leftOutOnce(w.on[0], w.at) {
		return // a member that has just missed three heartbeats is not there
	}
	if w.scheduled && j.timeWrong(w.at-settle-spare, w.at) {
		return // by a wrong clock, it was due before
	}
	open := j.free(w.on, job.places(), job.lackingOn).without(job.occupied).without(job.lacking)
	if w.serial {
		open = open.without(j.catchingUp(job, forever))
	}
	if w.scheduled || w.booked {
		open = open.without(j.paused).without(job.held)
	}
	if w.backfill {
		open = open.without(job.past)
	}
	late, another := open.clock(w.at, j.limit), job.atOnce() > 0 // another: a later process of the job will do
	if job.began(w, another, late) {
		j.judged++
		return
	}
	since, entered := cmp.Or(w.since, w.at), w.at
	if !w.booked {
		entered = since // or at any time after that
	}
	if (job.atOnce() > 0 || w.backfill) && w.at < job.doubtful || job.skips() && !w.backfill && !w.booked && !w.serial && job.today.touch(entered-spare, w.at-1) {
		j.doubt(job, w.at, j.absence(w.on, j.exposed(w.at), w.at))
		return // an earlier execution may have been open
	}
	missed := func() bool { return w.scheduled && (late-w.at >= j.misfireAfter() || job.held.touch(w.at, w.at)) }
	if missed() {
		open = open.without(j.catchingUp(job, w.at))
		late = open.clock(w.at, j.limit)
	}
	exposed := since - j.fresh
	if w.scheduled || w.since != 0 { // otherwise it is only known when the client got its answer
		exposed = j.exposed(since)
	}
	away := j.absence(w.on, exposed, late)
	j.doubt(job, w.at, away)
	if j.switchedOff(w.on, exposed, late) {
		return // it may have started there
	}
	if j.former && slices.ContainsFunc(w.on, func(m string) bool { return !j.reachable[m].cover(w.at, late) }) {
		return // a member may have lost it before it began, and the previous release does not try again
	}
	if away > 0 {
		// A member that became unreachable may have had it. That is known once it is back or counts as lost.
		late, another = open.clock(w.at, j.limit+j.lostAfter()+settle), true
		if away > j.lostAfter()-settle {
			return // it may have started there
		}
	}
	if w.scheduled && job.dropped.touch(w.at, w.at) {
		return // a pause may skip it
	}
	if missed() {
		another = true
		if job.Misfire == scenario.MisfireSkip && !job.kept.touch(w.at, w.at) || late-w.at > cmp.Or(job.MisfireWindow, forever) {
			return
		}
	}
	switch {
	case late >= j.history.End, !job.valid.cover(since, late), w.ready != nil && !w.ready.cover(w.at, late):
	case w.backfill && slices.ContainsFunc(j.history.Requests, func(r promise.Request) bool { return r.Request.GetCancelBackfill() != nil && r.Sent <= late }):
	case late-w.at >= min(cmp.Or(job.StartDeadline, forever), cmp.Or(job.Deadline, forever)): // too late to begin
	case slices.ContainsFunc(j.cancels, func(c cancel) bool {
		return entered-slack <= c.at && c.at <= late && (!c.seen || job.Everywhere || job.places() > 1) // the leader's clock may be ahead
	}):
	case job.began(w, another, late):
		j.judged++
	default:
		j.judged++
		j.breach(late, "%s: %s had not started by %s, though a majority of the servers was connected and a member had room", job.name, w.what, promise.Moment(late))
	}
}

// exposed returns from when on a member that fails may take work with it that is ready at a given time. A member
// that has failed before gets none, unless the leader fails too before it has taken the work back. Wrong clocks
// make work ready earlier.
func (j *judge) exposed(ready time.Duration) time.Duration {
	steady := slices.ContainsFunc(j.history.Leaders, func(l promise.Leadership) bool { return l.From <= ready-spare && (l.To < 0 || l.To > ready+settle) })
	skewed := slices.ContainsFunc(j.history.Faults, func(f promise.Fault) bool {
		return f.From <= ready && (f.Verb == "skew" || f.Verb == "jump" || f.Verb == "drift")
	})
	if j.former || !steady || skewed {
		return ready - j.fresh
	}
	return ready - synchronized
}

// excluded returns when a member may get no work of a job, although it is there.
func (j *judge) excluded(job *job, member string) spans {
	return join(slices.Concat(j.off[member], job.barredOn[member]))
}

// doubt records that an execution may have gone to a member that was away for a while. It stays open until that member
// is lost or, if the job waits for it, back.
func (j *judge) doubt(job *job, at, away time.Duration) {
	switch {
	case away == 0:
	case job.OnLost == scenario.LostWaits:
		job.doubtful = max(job.doubtful, j.works.clock(min(at+away, j.history.End), j.limit+settle))
	default:
		job.doubtful = max(job.doubtful, j.works.clock(at, j.limit+j.lostAfter()+settle))
	}
}

func (j *judge) breach(at time.Duration, format string, args ...any) {
	j.found = append(j.found, promise.Evidence{At: at, Text: fmt.Sprintf(format, args...)})
}

// switchedOff reports whether a member that may have been given some work lost its power meanwhile.
func (j *judge) switchedOff(members []string, from, to time.Duration) bool {
	return slices.ContainsFunc(j.history.Crashes, func(c promise.Crash) bool {
		return c.PowerLost && from <= c.At && c.At <= to && slices.Contains(members, c.Member)
	})
}

func (j *judge) misfireAfter() time.Duration { return cmp.Or(j.settings.MisfireAfter, 10*time.Second) }

func (j *judge) lostAfter() time.Duration { return cmp.Or(j.settings.LostAfter, 30*time.Second) }

// lostWithin returns how soon a member that is away counts as lost. One that can send but not receive is granted leases for
// lost_after, and the last of them must run out.
func (j *judge) lostWithin(member string) time.Duration {
	if slices.ContainsFunc(j.history.Faults, func(f promise.Fault) bool { return f.Verb == "clog" && slices.Contains(f.Others, member) }) {
		return 2*j.lostAfter() + settle
	}
	return j.lostAfter() + settle
}

// reported returns when the cluster must know that a process ended: its member can report it, or counts as lost.
func (j *judge) reported(p *promise.Process) time.Duration {
	silent := j.works
	if j.named(p.Job).OnLost == scenario.LostWaits {
		silent = nil
	}
	switch {
	case p.Abandoned > 0:
		return silent.clock(p.Abandoned, j.lostAfter()+settle)
	case p.Ended < 0:
		return forever
	}
	if len(p.Result.Output) > 0 { // its result may be too large for a link that its heartbeats pass
		silent = silent.without(j.narrowed[p.Member])
	}
	return min(j.works.within(j.reachable[p.Member].after(settle)).clock(p.Ended, time.Second), silent.clock(p.Ended, j.lostAfter()+settle))
}

// occupied returns when a job had as many open executions as it may, among those that count.
func (j *judge) occupied(job *job, counts func(*promise.Process) bool) spans {
	if job.atOnce() == 0 {
		return nil
	}
	return overlapping(j.executions(job, counts), job.atOnce())
}

// catchingUp returns when repairs, or catch-up runs for due times before a given one, were open. They run one at a time.
func (j *judge) catchingUp(job *job, due time.Duration) spans {
	return join(j.executions(job, func(p *promise.Process) bool {
		return causedBy(p, "repair") || 0 < p.Due && p.Due < due && onSchedule(p) && (job.first(p).Started-p.Due >= j.misfireAfter() || job.held.touch(p.Due, p.Due))
	}))
}

// executions returns when each execution of a job was open, as far as it has processes that count.
func (j *judge) executions(job *job, counts func(*promise.Process) bool) (all []span) {
	type attempt struct{ execution, slot, n int }
	open, started := map[int][]span{}, map[attempt]time.Duration{}
	for _, p := range job.processes {
		started[attempt{int(p.Attempt.Execution), p.Attempt.Slot, p.Attempt.N}] = p.Started
	}
	for _, p := range job.processes {
		if !counts(p) {
			continue
		}
		id, until := int(p.Attempt.Execution), j.reported(p)
		if job.retries(p) {
			due := until + job.backoff(p.Attempt.N)
			next, known := started[attempt{id, p.Attempt.Slot, p.Attempt.N + 1}]
			if !known {
				next = j.turn(p.Member, due)
			}
			until = max(due+settle, next)
		}
		if open[id] == nil {
			open[id] = j.awaited(job, p)
		}
		open[id] = append(open[id], span{p.Started, until})
	}
	for _, spans := range open {
		all = append(all, join(spans)...)
	}
	return all
}

// awaited returns how long an execution waited for the members that had to run it, given its first process.
func (j *judge) awaited(job *job, first *promise.Process) []span {
	from := j.freed(job, first)
	waited := []span{{from, first.Started}}
	if !job.Everywhere {
		return waited
	}
	for _, m := range job.on {
		i := slices.IndexFunc(job.processes, func(p *promise.Process) bool { return p.Attempt.Execution == first.Attempt.Execution && p.Member == m })
		if i >= 0 {
			waited = append(waited, span{from, job.processes[i].Started})
		} else if exposed := j.exposed(cmp.Or(first.Due, from-j.fresh)); j.reachable[m].touch(exposed, first.Started) || j.limping[m].touch(exposed, first.Started) || !onSchedule(first) {
			waited = append(waited, span{from, j.turn(m, first.Started)})
		}
	}
	return waited
}

// turn returns when work no longer waits for a member: the member has had room, or it counts as lost. Only a cluster
// that works can declare a member lost, after one unbroken absence. A member whose slots are all busy is not absent.
func (j *judge) turn(member string, from time.Duration) time.Duration {
	absent := j.works.without(j.reachable[member]).without(j.full[member]).within(spans{{from, forever}})
	return min(j.available[member].clock(from, j.limit), absent.after(j.lostWithin(member)).clock(from, 0))
}

// pauses returns when the scheduler may have been paused by its users.
func pauses(h *promise.History) spans {
	var all []span
	for i, r := range h.Requests {
		if !r.Request.GetPause().GetPaused() {
			continue
		}
		until := forever
		for _, later := range h.Requests[i:] {
			resumes := later.Request.GetPause() != nil && !later.Request.GetPause().GetPaused()
			if resumes && done(&later) && r.Answered >= 0 && later.Sent >= r.Answered {
				until = later.Answered
				break
			}
		}
		all = append(all, span{r.Sent, until})
	}
	return join(all)
}

// cancel is an execution that a client cancelled.
type cancel struct {
	at   time.Duration
	seen bool // it had a process
}

func cancels(h *promise.History) (all []cancel) {
	seen := map[uint64]bool{}
	for _, p := range h.Processes {
		seen[uint64(p.Attempt.Execution)] = true
	}
	for _, r := range h.Requests {
		if c := r.Request.GetCancel(); c != nil {
			all = append(all, cancel{r.Sent, seen[c.GetExecution()]})
		}
		if r.Request.GetCancelBackfill() != nil {
			all = append(all, cancel{r.Sent, true}) // it cancels nothing else
		}
	}
	return all
}

// cancelled reports whether a client cancelled an execution.
func (j *judge) cancelled(execution uint64) bool {
	return slices.ContainsFunc(j.history.Requests, func(r promise.Request) bool { return r.Request.GetCancel().GetExecution() == execution })
}
