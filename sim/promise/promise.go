package promise

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// Promise is a property that must hold in every run, with its checker. Checkers change
// nothing and can be called in any order.
type Promise struct {
	Name     string // for programs; it never changes. People read its Title
	Sentence string
	Check    func(*History, Params) Verdict
}

// All lists the promises in the order of reports. None can be kept by doing nothing:
// those that require progress require it after the cluster was healed and has settled.
var All = []Promise{
	newPromise(
		"every-due-decided-once",
		"each due time of each enabled job has exactly one decision: an execution, or a skip with a reason that its policy allows",
		everyDueDecidedOnce,
	),
	newPromise("calendar", "due times match the calendar in the job's time zone", calendar),
	newPromise(
		"revision-atomic",
		"each due time is decided under exactly one version of its job, and an edit neither duplicates nor loses one",
		revisionAtomic,
	),
	newPromise(
		"clocks-do-no-harm",
		"a wrong clock never makes a due time fire twice or early, or stay undecided",
		clocksDoNoHarm,
	),
	newPromise(
		"one-attempt-at-a-time",
		"an attempt starts at most once, after it was committed, and two attempts of one slot never overlap",
		oneAttemptAtATime,
	),
	newPromise("no-overlap", "a job never has more concurrent executions than its overlap policy allows", noOverlap),
	newPromise("retries-bounded", "attempts ≤ 1 + retries; each starts only after the previous one ended or was declared lost, and after the back-off", retriesBounded),
	newPromise("chain-once", "each qualifying parent execution has exactly one decision for each child, and the child starts only after the parent ended", chainOnce),
	newPromise("paused", "a job in a pause is not fired and a member in a pause gets no attempt; afterwards, exactly what is owed runs, promptly", paused),
	newPromise("waits", "each run has the right date, the same along a chain; one with wait_for waits exactly until its jobs have ended as required on that date", nil),
	newPromise("foretold", "a finish_by that cannot hold is reported once, as soon as a latest start is missed, and never without a reason", nil),
	newPromise("backfilled", "a backfill runs each due time once, in order and within parallel, gives way to the runs of today, and strands none when it is cancelled", nil),
	newPromise("booked", "each confirmed booking, complete file and message becomes one execution, when its time has come and its job has room", booked),
	newPromise("handed", "each parameter has the nearest value: the given one, a result of a parent's last attempt, the root's, or the default", nil),
	newPromise(
		"mended",
		"a repair runs only what did not succeed, once, and its chain continues as if it had been the first end",
		nil,
	),
	newPromise(
		"within", "processes never use more of a resource than the cluster or their member has", capacityRespected,
	),
	newPromise(
		"in-turn", "runs that wait for a resource get it by priority, then by age, however much they need", inTurn,
	),
	newPromise("each-item-once", "each process gets its own item, none runs for an item that has succeeded, and a run succeeds only after all its items", eachItemOnce),
	newPromise("parallel-respected", "at most parallel items or members of a run have processes at once, and none starts after stop_after have failed", parallelRespected),
	newPromise(
		"items-go-on",
		"each item that has succeeded goes on to the jobs that follow it, also after a repair",
		nil,
	),
	newPromise("approved", "nothing starts without a valid approval of what it runs, if its job asks for one", approved),
	newPromise(
		"heard",
		"each due time of a job elsewhere is claimed by a ping or reported as missed, once, and no ping counts twice",
		nil,
	),
	newPromise("apart", "no attempt is placed, and no process runs, where or as whom its scope forbids; a remote worker gets only the jobs that name it", scopesRespected),
	newPromise("contained", "a remote worker that lies changes only the outcomes of its own attempts", contained),
	newPromise(
		"workers-tracked",
		"absences of remote workers are recorded; none is forgotten early or late, or gets work while it is drained",
		workersTracked,
	),
	newPromise(
		"result-kept",
		"the recorded outcome and output of each attempt match its process, and no result is lost",
		resultKept,
	),
	newPromise(
		"targets-respected", "attempts run only on matching members, and on as many as requested", targetsRespected,
	),
	newPromise(
		"timely",
		"the cluster does what the reference scheduler does, and within a second whenever it is steady",
		timely,
	),
	newPromise(
		"acked-is-durable",
		"confirmed changes are never lost or applied twice, and rejected ones are never applied",
		ackedIsDurable,
	),
	newPromise(
		"jobs-linearizable",
		"writes and consistent reads of each job take effect in one order, each between its request and its answer",
		jobsLinearizable,
	),
	newPromise(
		"states-agree",
		"servers at the same applied index have the same state, and a restored snapshot equals the replayed log",
		statesAgree,
	),
	newPromise("one-leader-per-term", "a term has at most one leader", oneLeaderPerTerm),
	newPromise(
		"nothing-forged",
		"corrupted frames and frames from other clusters have no effect, and nothing happens that was not requested",
		nothingForged,
	),
	newPromise("log-matching", "logs that share an entry's index and term are identical up to that entry, and committed entries match the logs", logMatching),
	newPromise("bounded", "mailboxes, timers, logs, disks and the state stay within fixed bounds", bounded),
	newPromise(
		"notified", "each requested notification reaches each receiver, in order, before it leaves the outbox", notified,
	),
	newPromise(
		"owed-visible",
		"attention names owed work that a run has left undone, until it is done or dismissed, and no work that is done",
		owedVisible,
	),
	newPromise(
		"incidents-match",
		"a minute after the last fault, each receiver's open incidents equal the status, and none was opened twice",
		incidentsMatch,
	),
	newPromise("counted", "each job's counts of successes and errors are correct", counted),
	newPromise("archived", "each end is in exactly one file of the archive, in its outbox or in a named gap, and accepted work is there within seconds; a file's rows never change, it names the file before it, and a flush empties the outbox", archived),
	newPromise("never-twice", "across a restore, no key, file or message runs twice, and none is lost without a word", neverTwice),
	newPromise("no-starvation", "a run that waits for a member or for its turn starts in the end, or is listed; it never waits for nothing", noStarvation),
	newPromise("has-a-cause", "each run has a cause in the definition that was in force", hasACause),
	newPromise("edits-do-no-harm", "an edit that moves no past due time drops none, and stops no run", editsDoNoHarm),
	newPromise("own-promises", "the scenario's promises about its jobs hold", needsScenario),
	newPromise("calm", "the cluster settles soon after the last fault, and stays stable", clusterSettles),
}

// titles has the promises whose names do not say what they promise.
var titles = map[string]string{
	"foretold": "lateness-reported",
	"handed":   "parameters-passed",
	"mended":   "repairs-only-failures",
	"heard":    "pinged-or-missed",
	"apart":    "scopes-respected",
	"within":   "capacity-respected",
	"calm":     "cluster-settles",
}

// Title returns what reports and docs call the promise of that name. For most promises, and for any other text,
// that is the name itself.
func Title(name string) string { return cmp.Or(titles[name], name) }

// Find returns the promise of that name or title.
func Find(name string) (Promise, bool) {
	i := slices.IndexFunc(All, func(p Promise) bool { return p.Name == name || Title(p.Name) == name })
	if i < 0 {
		return Promise{}, false
	}
	return All[i], true
}

// newPromise returns a promise that a checker judges, and the reference scheduler if it has a share in it. judge is
// nil if the reference does so alone.
func newPromise(name, sentence string, judge func(*checker)) Promise {
	return Promise{Name: name, Sentence: sentence, Check: func(h *History, p Params) Verdict {
		t := &checker{History: h, params: p}
		if judge != nil {
			judge(t)
		}
		t.askReference(name)
		return t.verdict(name)
	}}
}

// CalmBound returns how long the cluster may take to settle after the last fault: the
// scenario's limit, or the sum of the worst cases. Members find each other again and
// elect a leader (20 s: gossip retries failed members every few seconds, an election
// takes one or two), attempts that their member forgot are declared lost, and waiting due
// times are decided.
func CalmBound(cfg job.ClusterConfig, p Params) time.Duration {
	if p.Within > 0 {
		return p.Within
	}
	cfg = cfg.WithDefaults()
	return 20*time.Second + cfg.LostAfter + cfg.MisfireAfter
}

// inProgressMargin returns how long before the end of a run required actions may still be in
// progress in a calm cluster: a due time is not late before MisfireAfter, and lost frames
// are sent again within a few heartbeats.
func inProgressMargin(cfg job.ClusterConfig) time.Duration {
	cfg = cfg.WithDefaults()
	return cfg.MisfireAfter + 5*cfg.HeartbeatEvery
}

// requiredUntil returns the time up to which everything required must have been done at the end
// of the run. It is negative for a run that was stopped, perhaps during a fault.
func (h *History) requiredUntil() time.Duration {
	if h.Stopped {
		return -1
	}
	return h.End - inProgressMargin(h.Config)
}

// needsScenario is a placeholder for the checker of own-promises, which needs the scenario: see package blackbox.
func needsScenario(t *checker) {
	t.notes = append(t.notes, "there is no scenario")
}

// maxEvidence limits the evidence in a verdict. A broken rule may cause hundreds of
// violations; after the first ones, only their number is shown.
const maxEvidence = 10

// checker is the state of checking one promise.
type checker struct {
	*History
	params Params
	checks int
	found  []Evidence
	notes  []string
}

// violation records evidence against the promise.
func (t *checker) violation(at time.Duration, format string, args ...any) {
	t.found = append(t.found, Evidence{At: at, Text: fmt.Sprintf(format, args...)})
}

// covers reports whether a job is to be checked.
func (t *checker) covers(job string) bool {
	return len(t.params.Jobs) == 0 || slices.Contains(t.params.Jobs, job)
}

func (t *checker) verdict(name string) Verdict {
	v := Conclude(name, t.checks, t.found)
	v.Notes, v.headline = t.notes, t.headline(name)
	return v
}

// Conclude returns a verdict with the earliest evidence and the number of further violations. It sorts found.
func Conclude(name string, judged int, found []Evidence) Verdict {
	slices.SortStableFunc(found, func(a, b Evidence) int { return cmp.Compare(a.At, b.At) })
	v := Verdict{Promise: name, Judged: judged, Evidence: found}
	if rest := len(found) - (maxEvidence - 1); rest > 1 {
		last := Evidence{At: found[maxEvidence-1].At, Text: fmt.Sprintf("and %d more", rest)}
		v.Evidence = append(slices.Clip(found[:maxEvidence-1]), last)
	}
	return v
}

// moment formats virtual time for evidence, with milliseconds only if needed.
type moment time.Duration

func (m moment) String() string {
	if m < 0 {
		return "-" + (-m).String()
	}
	ms := time.Duration(m).Milliseconds()
	text := fmt.Sprintf("%02d:%02d:%02d", ms/3_600_000, ms/60_000%60, ms/1000%60)
	if ms%1000 != 0 {
		text += fmt.Sprintf(".%03d", ms%1000)
	}
	return text
}

// Moment formats virtual time for evidence, as hours, minutes and seconds.
func Moment(at time.Duration) string { return moment(at).String() }

// wall returns the time at which a correct clock shows a stamp.
func (h *History) wall(stamp int64) time.Duration {
	return time.Unix(0, stamp).Sub(h.Start)
}

// stamp is the inverse of wall.
func (h *History) stamp(at time.Duration) int64 { return h.Start.Add(at).UnixNano() }

// Panics checks the promise no-panic: no actor panics. It is not in All, because no
// scenario can waive it.
func Panics(h *History) Verdict {
	t := &checker{History: h, checks: len(h.Members)}
	for _, p := range h.Panics {
		reason, _, _ := strings.Cut(p.Reason, "\n") // the rest is the stack
		t.violation(p.At, "the %s of %s panicked at %s: %s", p.Actor, p.Member, moment(p.At), reason)
	}
	return t.verdict("no-panic")
}
