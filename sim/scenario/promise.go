package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Promise sets parameters of a built-in promise, or is one of the scenario's own. Those are all named OwnPromises.
type Promise struct {
	Name PromiseName

	// For no-overlap: check only these jobs or families, empty for all; for an own promise: its jobs or families.
	Jobs []string

	Within time.Duration // for cluster-settles: the limit after the last fault; for timely: the limit for each step
	Claim  Claim         // for an own promise: the condition on its jobs
	Line   int
}

// Waiver is a promise that is not checked, with the reason.
type Waiver struct {
	Promise PromiseName
	Because string
	Line    int
}

// Expect is a probe that must be reached under at least one seed.
type Expect struct {
	Probe string // not validated here
	Line  int
}

// Knob is a rule of a component that is broken on purpose.
type Knob struct {
	Name string // not validated here
	Line int
}

// MustBreak is a promise that must break. If it holds, its checker has missed the planted bug.
type MustBreak struct {
	Promise PromiseName
	Line    int
}

// PromiseName identifies a property that is checked. Parse accepts names and titles, and returns names.
type PromiseName string

// The promises; scenarios/README.md explains them.
const (
	EveryDueDecidedOnce PromiseName = "every-due-decided-once"
	OneAttemptAtATime   PromiseName = "one-attempt-at-a-time"
	NoOverlap           PromiseName = "no-overlap"
	RetriesBounded      PromiseName = "retries-bounded"
	ChainOnce           PromiseName = "chain-once"
	ResultKept          PromiseName = "result-kept"
	Timely              PromiseName = "timely"
	Notified            PromiseName = "notified"
	Counted             PromiseName = "counted"
	TargetsRespected    PromiseName = "targets-respected"
	JobsLinearizable    PromiseName = "jobs-linearizable"
	AckedIsDurable      PromiseName = "acked-is-durable"
	StatesAgree         PromiseName = "states-agree"
	OneLeaderPerTerm    PromiseName = "one-leader-per-term"
	LogMatching         PromiseName = "log-matching"
	NothingForged       PromiseName = "nothing-forged"
	Bounded             PromiseName = "bounded"
	Calendar            PromiseName = "calendar"
	ClocksDoNoHarm      PromiseName = "clocks-do-no-harm"
	RevisionAtomic      PromiseName = "revision-atomic"
	Paused              PromiseName = "paused"
	Waits               PromiseName = "waits"
	Foretold            PromiseName = "foretold"
	Backfilled          PromiseName = "backfilled"
	Booked              PromiseName = "booked"
	Handed              PromiseName = "handed"
	Mended              PromiseName = "mended"
	WithinCapacity      PromiseName = "within"
	InTurn              PromiseName = "in-turn"
	EachItemOnce        PromiseName = "each-item-once"
	ParallelRespected   PromiseName = "parallel-respected"
	ItemsGoOn           PromiseName = "items-go-on"
	Approved            PromiseName = "approved"
	Heard               PromiseName = "heard"
	Apart               PromiseName = "apart"
	Contained           PromiseName = "contained"
	WorkersTracked      PromiseName = "workers-tracked"
	Archived            PromiseName = "archived"
	NeverTwice          PromiseName = "never-twice"
	OwedVisible         PromiseName = "owed-visible"
	IncidentsMatch      PromiseName = "incidents-match"
	NoStarvation        PromiseName = "no-starvation"
	HasACause           PromiseName = "has-a-cause"
	EditsDoNoHarm       PromiseName = "edits-do-no-harm"
	Calm                PromiseName = "calm"
	OwnPromises         PromiseName = "own-promises" // those that the scenario makes about its jobs
)

// titles has the promises whose names do not say what they promise.
var titles = map[PromiseName]string{
	Foretold:       "lateness-reported",
	Handed:         "parameters-passed",
	Mended:         "repairs-only-failures",
	Heard:          "pinged-or-missed",
	Apart:          "scopes-respected",
	WithinCapacity: "capacity-respected",
	Calm:           "cluster-settles",
}

// Title returns what Print and the docs call the promise. For most promises, that is the name itself.
func (n PromiseName) Title() string { return cmp.Or(titles[n], string(n)) }

var promiseNames = []PromiseName{
	EveryDueDecidedOnce, OneAttemptAtATime, NoOverlap, RetriesBounded, ChainOnce, ResultKept, Timely, TargetsRespected,
	JobsLinearizable, AckedIsDurable, StatesAgree, OneLeaderPerTerm, LogMatching, NothingForged, Bounded, Calendar,
	ClocksDoNoHarm, RevisionAtomic, Notified, Counted, Paused, Waits, Foretold, Backfilled,
	Booked, Handed, Mended, WithinCapacity, InTurn, EachItemOnce, ParallelRespected, ItemsGoOn, Approved,
	Heard, Apart, Contained, WorkersTracked, Archived, NeverTwice, OwedVisible, IncidentsMatch,
	NoStarvation, HasACause, EditsDoNoHarm, Calm, OwnPromises,
}

// promises has the titles, in the order of promiseNames.
var promises = func() vocabulary[string] {
	v := vocabulary[string]{kind: "promise"}
	for _, n := range promiseNames {
		v.words = append(v.words, n.Title())
	}
	return v
}()

// readPromiseName reads the name or the title of a promise.
func readPromiseName(l *line) PromiseName {
	if n := PromiseName(l.ahead(0)); slices.Contains(promiseNames, n) {
		l.accept(string(n))
		return n
	}
	if i := slices.Index(promises.words, promises.read(l)); i >= 0 {
		return promiseNames[i]
	}
	return ""
}

// PromiseNames returns all promises. They are checked unless waived.
func PromiseNames() []PromiseName { return slices.Clone(promiseNames) }

// Claim is a condition that a scenario sets on the runs of its own jobs: etl starts within 3m.
type Claim struct {
	Verb   ClaimVerb
	Kind   ClaimKind
	Limit  time.Duration // ClaimWithin, ClaimEvery
	Times  int           // ClaimAtLeast, ClaimAtMost, ClaimAtOnce; 0 means never, except for ClaimAtOnce
	On     []Place       // ClaimOn: tags of the members, without numbers
	Others []string      // ClaimBeside: jobs or families
	Chain  bool          // ClaimWithin, with Ends or Succeeds: it includes all runs that follow a run
}

// ClaimVerb is the event of a run that a claim is about.
type ClaimVerb string

// The verbs. A run is an execution with all its attempts. It ends with the last one, and fails if it
// ends without success.
const (
	Starts   ClaimVerb = "starts"
	Ends     ClaimVerb = "ends"
	Succeeds ClaimVerb = "succeeds"
	Fails    ClaimVerb = "fails"
	Runs     ClaimVerb = "runs"
	Never    ClaimVerb = "never" // only with ClaimBeside
)

var claimVerbs = vocabulary[ClaimVerb]{kind: "verb", words: []ClaimVerb{Starts, Ends, Succeeds, Fails, Runs, Never}}

// ClaimKind is a kind of condition.
type ClaimKind string

// The kinds of conditions.
const (
	ClaimWithin  ClaimKind = "within"   // each run does it within this time after it was due
	ClaimEvery   ClaimKind = "every"    // it happens at least once in any period of this length
	ClaimAtLeast ClaimKind = "at least" // at least this many runs do it
	ClaimAtMost  ClaimKind = "at most"  // at most this many runs do it
	ClaimAtOnce  ClaimKind = "at once"  // at most this many runs have processes at the same time
	ClaimOn      ClaimKind = "on"       // only on members with these tags
	ClaimBeside  ClaimKind = "beside"   // never at the same time as the others
)

// claimForms lists which words can follow a verb, with an example for errors.
var claimForms = map[ClaimVerb][]struct{ word, example string }{
	Starts:   {{"within", "starts within 3m"}, {"every", "starts every 1h"}},
	Ends:     {{"within", "ends within 10m"}, {"every", "ends every 1h"}},
	Succeeds: {{"within", "succeeds within 10m"}, {"every", "succeeds every 1h"}, {"at", "succeeds at least 5 times"}},
	Fails:    {{"at", "fails at most 2 times"}},
	Runs: {
		{"at", "runs at least 5 times, runs at most 2 at once"}, {"every", "runs every 1h"}, {"on", "runs on role=web"},
	},
	Never: {{"beside", "never beside backup"}, {"fails", "never fails"}},
}

// isClaim reports whether a promise line is about a job, which may be named like a promise. Only no-overlap always
// means the promise, since any word can follow it. A misspelled promise is taken for that promise unless
// a verb follows.
func isClaim(l *line) bool {
	if isChain(l) || lacksOf(l) {
		return true
	}
	next := l.ahead(1)
	if next == "," || claimVerbs.has(next) {
		return l.ahead(0) != string(NoOverlap)
	}
	_, almostName := nearest(l.ahead(0), promiseNames)
	_, almostTitle := nearest(l.ahead(0), promises.words)
	return next != "" && !almostName && !almostTitle
}

func isChain(l *line) bool { return l.ahead(0) == "chain" && l.ahead(1) == "of" }

// lacksOf reports whether a job follows the word chain directly. That word can also be the name of a job.
func lacksOf(l *line) bool {
	job, next := l.ahead(1), l.ahead(2)
	return l.ahead(0) == "chain" && isName(job) && !claimVerbs.has(job) && (next == "," || claimVerbs.has(next))
}

func readClaim(l *line) Promise {
	p := Promise{Name: OwnPromises, Line: l.no}
	if isChain(l) {
		p.Claim.Chain = true
		l.expect("chain")
		l.expect("of")
	}
	if !p.Claim.Chain && lacksOf(l) {
		l.failf(`"of" is missing; did you mean chain of %s?`, l.ahead(1))
	}
	p.Jobs = l.jobNames()
	p.Claim.Verb = claimVerbs.read(l)
	forms := claimForms[p.Claim.Verb]
	word := l.word("a condition")
	if l.ok() && !slices.ContainsFunc(forms, func(f struct{ word, example string }) bool { return f.word == word }) {
		examples := make([]string, len(forms))
		for i, f := range forms {
			examples[i] = f.example
		}
		l.failf("unexpected %s after %s (write %s)", quote(word), p.Claim.Verb, strings.Join(examples, ", or "))
	}
	p.Claim.readRest(l, word)
	if c := p.Claim; c.Chain && (c.Kind != ClaimWithin || c.Verb == Starts) {
		l.failf("a chain ends or succeeds within some time, such as: chain of %s succeeds within 10m", p.Jobs[0])
	}
	return p
}

// readRest reads a condition after its first word.
func (c *Claim) readRest(l *line, word string) {
	c.Kind = ClaimKind(word)
	switch word {
	case "within", "every":
		c.Limit = l.duration()
	case "on":
		c.On = []Place{l.tagPair()}
		for l.more() {
			c.On = append(c.On, l.tagPair())
		}
	case "beside":
		c.Others = l.jobNames()
	case "fails":
		c.Verb = Fails
		c.Kind = ClaimAtMost
	case "at":
		c.readNumber(l)
	}
}

// readNumber reads the rest of: at least 5 times, at most 2 times, at most 2 at once.
func (c *Claim) readNumber(l *line) {
	lowest := 0
	c.Kind = ClaimAtMost
	if l.accept("least") {
		c.Kind = ClaimAtLeast
		lowest = 1
	} else {
		l.expect("most")
	}
	c.Times = l.count("a number of runs", lowest)
	switch {
	case c.Kind == ClaimAtMost && c.Verb == Runs && l.accept("at"):
		l.expect("once")
		c.Kind = ClaimAtOnce
		if l.ok() && c.Times == 0 {
			l.failf("at most 0 at once would mean that it never runs; write runs at most 0 times")
		}
	case !l.accept("time"):
		l.expect("times")
	}
}

// String writes c as a scenario does, without the jobs.
func (c Claim) String() string {
	verb := string(c.Verb) + " "
	switch c.Kind {
	case ClaimOn:
		return verb + "on " + showPlaces(c.On)
	case ClaimBeside:
		return verb + "beside " + join(c.Others)
	case ClaimAtOnce:
		return verb + "at most " + strconv.Itoa(c.Times) + " at once"
	case ClaimAtLeast, ClaimAtMost:
		unit := "times"
		if c.Times == 1 {
			unit = "time"
		}
		return fmt.Sprintf("%s%s %d %s", verb, c.Kind, c.Times, unit)
	}
	return verb + string(c.Kind) + " " + formatDuration(c.Limit)
}
