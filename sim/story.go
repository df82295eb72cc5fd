package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/store"
)

// Story summarizes a trace for people: leaders and times without one, faults and repairs, lost attempts, processes
// that a lease has killed, skipped due times and refused steps. Normal and very frequent events appear only as counts.
type Story struct {
	starts time.Time
	say    func(line string)

	leaders         map[string]bool // servers that believe they lead
	leaderlessSince time.Duration   // since when there is no leader

	pending   pendingLine       // the line being built, while more events of its kind may come
	budgets   map[string]budget // by label
	count     map[string]int    // events since the last line of counts, by label
	countedAt time.Duration     // time of the last line of counts

	refusals map[refusedStep]bool // the kinds that were printed
}

// budget is the print budget for one kind of event, as of a given time.
type budget struct{ left, at time.Duration }

// storyEvent is an event to print.
type storyEvent struct {
	at    time.Duration
	label string // the label under which it is counted if it is too frequent
	kind  string // events of one kind and time share a line
	text  string
}

// pendingLine is a line being built.
type pendingLine struct {
	storyEvent // the first
	texts      []string
	line       func(texts []string) string
}

// The story of ten minutes should be readable in a minute. Rare events are always printed; of frequent
// ones, the first few and a sample.
const (
	sampleEvery   = 90 * time.Second // after the first four, one per interval
	initialBudget = 4 * sampleEvery  // credit for the first four
	// mergeWindow is how long servers take after an outage to report skips and losses, which share one line.
	mergeWindow = time.Second
	// countsEvery is the shortest time between two lines of counts.
	countsEvery = 15 * time.Second
	// maxPerLine is how many events a line lists.
	maxPerLine = 4
)

// NewStory returns a story that calls say for each line. starts is the wall clock of the world at its
// start. Pass each record of a run to Add, then call End.
func NewStory(starts time.Time, say func(line string)) *Story {
	return &Story{
		starts:   starts.UTC(),
		say:      say,
		leaders:  map[string]bool{},
		budgets:  map[string]budget{},
		count:    map[string]int{},
		refusals: map[refusedStep]bool{},
	}
}

// Add adds the next record.
func (s *Story) Add(r Record) {
	if r.At > s.pending.at+mergeWindow {
		s.flush()
	}
	switch data := r.Data.(type) {
	case restoredNote:
		s.flush()
		s.print(r.At, "  "+r.What)
	case refusedStep:
		s.refused(r, data)
	case raft.Event:
		s.election(r, data)
	case *orrerypb.Event:
		if r.Kind == Noted {
			s.event(r, data)
		}
	case nil:
		s.world(r)
	}
}

// End prints the rest. at is the length of the run.
func (s *Story) End(at time.Duration) {
	s.flush()
	s.printCounts(at)
	s.print(at, "  the run ends")
}

// world prints faults, panics, and the processes that a lease has killed.
func (s *Story) world(r Record) {
	switch {
	case r.Kind == Faulted:
		s.fault(r)
	case r.Kind != Noted:
	case strings.HasPrefix(r.What, "panicked"):
		s.flush()
		s.print(r.At, fmt.Sprintf("✗ %s: %s %s", r.Member, r.Actor, r.What))
		s.stepDown(r)
	case r.What == "crashed", r.What == "lost power":
		s.stepDown(r)
	case r.Actor == "process":
		s.killedByLease(r)
	}
}

// killedByLease prints the end of a process if its member has lost the lease. The cluster learns of that much later.
func (s *Story) killedByLease(r Record) {
	process, isCutOff := strings.CutSuffix(r.What, " ended: "+string(execution.ReasonCutOff))
	if !isCutOff {
		return
	}
	job, attempt, _ := strings.Cut(process, " ")
	what := fmt.Sprintf("! killed on %s, whose lease has run out", r.Member)
	s.addAttempt(storyEvent{r.At, "killed by a lease", what, attemptOf(job, attempt)})
}

// repairVerbs are the verbs that end faults.
var repairVerbs = []string{"restart", "resume", "end", "heal"}

// fault prints faults; those of the same time share a line.
func (s *Story) fault(r Record) {
	verb, _, _ := strings.Cut(r.What, " ")
	text, _, _ := strings.Cut(r.What, " (") // the number distinguishes two cuts of one link
	label, mark := verb, "✗ "
	if slices.Contains(repairVerbs, verb) {
		mark = "  "
	}
	if verb == "end" {
		label = "end of a fault"
	}
	s.addToLine(storyEvent{r.At, label, mark, text}, 0, func(texts []string) string {
		return mark + strings.Join(texts, "; ")
	})
}

func (s *Story) election(r Record, e raft.Event) {
	switch e.Kind {
	case raft.BecameLeader:
		text := fmt.Sprintf("★ %s leads in term %d", r.Member, e.Term)
		if others := slices.Sorted(maps.Keys(s.leaders)); len(others) > 0 {
			text += fmt.Sprintf(", while %s has not stepped down yet", strings.Join(others, " and "))
		} else {
			text += fmt.Sprintf(", after %v without a leader", (r.At - s.leaderlessSince).Truncate(time.Millisecond))
		}
		s.leaders[r.Member] = true
		s.printEvent(r.At, "election", text)
	case raft.SteppedDown:
		s.stepDown(r)
		if len(s.leaders) == 0 {
			s.printEvent(r.At, "step-down", fmt.Sprintf("★ %s no longer leads (%s)", r.Member, e.Text))
		}
	case raft.SnapshotInstalled, raft.TailDropped, raft.DiskFailed:
		s.count[e.Kind.String()]++
	}
}

// stepDown records that a member no longer leads.
func (s *Story) stepDown(r Record) {
	if s.leaders[r.Member] {
		delete(s.leaders, r.Member)
		s.leaderlessSince = r.At
	}
}

func (s *Story) event(r Record, e *orrerypb.Event) {
	switch e.GetKind() {
	case store.EventExecutionClosed:
		s.count[execution.Outcome(e.GetOutcome()).String()]++
	case store.EventAttemptLost:
		s.attempt(r, e, "attempt lost", fmt.Sprintf("! lost on %s (%s)", e.GetMember(), e.GetReason()))
	case store.EventAttemptResumed:
		s.attempt(r, e, "attempt resumed", "  no longer lost, as "+e.GetMember()+" has come back with it")
	case store.EventSkipped:
		s.skipped(r, e)
	case store.EventPaused:
		s.printEvent(r.At, "pause of the scheduler", "  the scheduler is paused")
	case store.EventUnpaused:
		s.printEvent(r.At, "pause of the scheduler", "  the scheduler is resumed")
	case store.EventCalendarPut, store.EventCalendarDeleted, store.EventPausePut,
		store.EventPauseDeleted, store.EventResourcePut, store.EventResourceDeleted:
		kind, verb, _ := strings.Cut(strings.Replace(e.GetKind(), "put", "written", 1), "_")
		s.addToLine(
			storyEvent{r.At, kind + " " + verb, verb, kind + " " + e.GetName()},
			mergeWindow,
			func(texts []string) string {
				return fmt.Sprintf("  %s %s", shorten(texts), verb)
			},
		)
	case store.EventBackfillStarted, store.EventBackfillCancelled, store.EventBackfillEnded:
		_, verb, _ := strings.Cut(e.GetKind(), "_")
		s.printEvent(r.At, "backfill "+verb, fmt.Sprintf("  backfill %d of %s %s", e.GetBackfill(), e.GetJob(), verb))
	case store.EventLate:
		by := wallText(time.Unix(0, e.GetDueNs()).UTC(), s.starts)
		s.printEvent(r.At, "late", fmt.Sprintf("! %s will not finish by %s, because of %s",
			e.GetJob(), by, e.GetReason()))
	default:
		s.count[e.GetKind()]++
	}
}

// attempt prints what has happened to an attempt. label is for its count, if that happens too often.
func (s *Story) attempt(r Record, e *orrerypb.Event, label, what string) {
	s.addAttempt(storyEvent{r.At, label, what, attemptOf(e.GetJob(), attemptText(e.GetAttempt()))})
}

// addAttempt adds an attempt to the line of those to which the same has happened.
func (s *Story) addAttempt(x storyEvent) {
	s.addToLine(x, mergeWindow, func(texts []string) string { return x.kind + ": " + shorten(texts) })
}

func attemptOf(job, attempt string) string { return fmt.Sprintf("%s (attempt %s)", job, attempt) }

// skipped prints due times that no leader could fire. Skips required by a policy are only counted.
func (s *Story) skipped(r Record, e *orrerypb.Event) {
	if e.GetReason() != string(execution.ReasonMisfire) {
		s.count[skipPrefix+e.GetReason()]++
		return
	}
	span := s.span(e)
	s.addToLine(
		storyEvent{r.At, "misfire", "misfire", e.GetJob() + " " + span},
		mergeWindow,
		func(texts []string) string {
			if len(texts) == 1 {
				return fmt.Sprintf("! %s: due times %s skipped (misfire)", e.GetJob(), span)
			}
			return fmt.Sprintf("! due times skipped (misfire): %s", shorten(texts))
		},
	)
}

// Prefixes of the labels that have no entry in counted.
const (
	skipPrefix    = "skipped: " // the reason follows
	omittedPrefix = "more of: " // followed by the label of events that were not printed
)

// span formats the range of skipped due times by the world's wall clock.
func (s *Story) span(e *orrerypb.Event) string {
	from, to := time.Unix(0, e.GetDueNs()).UTC(), time.Unix(0, e.GetSkippedToNs()).UTC()
	text := wallText(from, s.starts)
	if to.After(from) {
		text += "–" + wallText(to, from)
	}
	return text
}

// wallText formats a time, with the date if it differs from that of before.
func wallText(t, before time.Time) string {
	if t.Format(time.DateOnly) == before.Format(time.DateOnly) {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// shorten joins texts, and replaces the tail of a long list by a count.
func shorten(texts []string) string {
	if rest := len(texts) - maxPerLine; rest > 1 {
		return fmt.Sprintf("%s, and %d more", strings.Join(texts[:maxPerLine], ", "), rest)
	}
	return strings.Join(texts, ", ")
}

// printEvent prints a single event.
func (s *Story) printEvent(at time.Duration, label, text string) {
	s.addToLine(storyEvent{at, label, text, text}, 0, func([]string) string { return text })
	s.flush()
}

// addToLine adds an event to the line being built if it has the same kind and comes within the given time;
// otherwise it starts a new line.
func (s *Story) addToLine(x storyEvent, within time.Duration, line func([]string) string) {
	if s.pending.kind != x.kind || x.at > s.pending.at+within {
		s.flush()
		s.pending = pendingLine{storyEvent: x, line: line}
	}
	s.pending.texts = append(s.pending.texts, x.text)
}

// flush prints the line being built, or only counts its events if the budget for their kind is used up.
func (s *Story) flush() {
	h := s.pending
	s.pending = pendingLine{}
	switch {
	case len(h.texts) == 0:
	case s.charge(h.storyEvent):
		s.printAfterCounts(h.at, h.line(h.texts))
	default:
		s.count[omittedPrefix+h.label] += len(h.texts)
	}
}

// charge reports whether the budget allows another line of this kind, and charges it. The budget refills with time.
func (s *Story) charge(x storyEvent) bool {
	left := initialBudget
	if last, ok := s.budgets[x.label]; ok {
		left = min(initialBudget, last.left+x.at-last.at)
	}
	allowed := left >= sampleEvery
	if allowed {
		left -= sampleEvery
	}
	s.budgets[x.label] = budget{left, x.at}
	return allowed
}

// counted lists what is printed as counts, in order. Skips and omitted lines follow; other events are
// ignored.
var counted = []struct{ kind, one, many string }{
	{store.EventExecutionCreated, "fired", "fired"},
	{execution.OutcomeSucceeded.String(), "succeeded", "succeeded"},
	{execution.OutcomeFailed.String(), "failed", "failed"},
	{execution.OutcomeCancelled.String(), "cancelled", "cancelled"},
	{execution.OutcomeLost.String(), "lost", "lost"},
	{store.EventBooked, "booked", "booked"},
	{store.EventJobHeld, "held by a pause", "held by a pause"},
	{store.EventWaiting, "waits for other jobs", "wait for other jobs"},
	{store.EventBackoffSet, "retry", "retries"},
	{store.EventJobPut, "job written", "jobs written"},
	{store.EventJobDeleted, "job deleted", "jobs deleted"},
	{raft.SnapshotInstalled.String(), "snapshot sent", "snapshots sent"},
	{raft.TailDropped.String(), "torn log", "torn logs"},
	{raft.DiskFailed.String(), "disk error", "disk errors"},
}

// printCounts prints the counts.
func (s *Story) printCounts(at time.Duration) {
	var parts []string
	for _, c := range counted {
		switch n := s.count[c.kind]; n {
		case 0:
		case 1:
			parts = append(parts, "1 "+c.one)
		default:
			parts = append(parts, fmt.Sprintf("%d %s", n, c.many))
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(s.count)) {
		if reason, ok := strings.CutPrefix(kind, skipPrefix); ok {
			parts = append(parts, fmt.Sprintf("%d skipped (%s)", s.count[kind], strings.ReplaceAll(reason, "_", " ")))
		} else if what, ok := strings.CutPrefix(kind, omittedPrefix); ok {
			parts = append(parts, fmt.Sprintf("%d× %s", s.count[kind], what))
		}
	}
	if len(parts) > 0 {
		s.say(fmt.Sprintf("  %12s  · %s", "", strings.Join(parts, ", ")))
	}
	clear(s.count)
	s.countedAt = at
}

// printAfterCounts prints a line, and before it the counts if they are due.
func (s *Story) printAfterCounts(at time.Duration, text string) {
	if at >= s.countedAt+countsEvery {
		s.printCounts(at)
	}
	s.print(at, text)
}

func (s *Story) print(at time.Duration, text string) {
	s.say(fmt.Sprintf("  %s  %s", Clock(at), text))
}
