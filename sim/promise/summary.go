package promise

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Summary is the verdicts of a run for people. Each verdict is in Broken, Demanded, Others or Idle, or else it
// checked nothing and Unchecked says why.
type Summary struct {
	Broken    []Verdict
	Demanded  []string // a sentence for each kept promise that matters most to operators, with what it covered
	Others    int      // further kept promises
	Idle      int      // promises that had nothing to check
	Unchecked []string // each note once, after the titles of its promises
}

// headlines lists the promises that a summary spells out, in its order. Each sentence counts things, which
// Verdict.Judged does not: most checkers check a thing in several ways. It is "" if there were none.
var headlines = []struct {
	promise  string
	sentence func(*checker) string // nil: see sentenceOf
}{
	{"every-due-decided-once", dueTimesDecided},
	{"never-twice", ranOnce},
	{"timely", nil},
	{"one-attempt-at-a-time", attemptsStarted},
	{"no-overlap", attemptsLimited},
	{"retries-bounded", retriesMade},
	{"each-item-once", itemsRun},
	{"chain-once", childrenDecided},
	{"result-kept", resultsRecorded},
	{"acked-is-durable", writesConfirmed},
	{"notified", notificationsDelivered},
	{"incidents-match", incidentsOpened},
	{"calm", settledInTime},
	{"own-promises", nil},
}

// Summarize sums up the verdicts of a run.
func Summarize(verdicts []Verdict) Summary {
	s := Summary{Unchecked: unchecked(verdicts)}
	sentences := map[string]string{}
	for _, v := range verdicts {
		switch {
		case !v.Kept():
			s.Broken = append(s.Broken, v)
		case sentenceOf(v) != "":
			sentences[v.Promise] = sentenceOf(v)
		case v.Judged > 0:
			s.Others++
		case len(v.Notes) == 0:
			s.Idle++
		}
	}
	for _, h := range headlines {
		if text, ok := sentences[h.promise]; ok {
			s.Demanded = append(s.Demanded, text)
		}
	}
	return s
}

// Rest returns one sentence about Others and Idle, or "" if both are 0.
func (s Summary) Rest() string {
	kept := amount(s.Others, "other promise was kept", "other promises were kept")
	if s.Others > 0 && s.Idle > 0 {
		return fmt.Sprintf("%s, and %d had nothing to check", kept, s.Idle)
	}
	return kept + amount(s.Idle, "other promise had nothing to check", "other promises had nothing to check")
}

func unchecked(verdicts []Verdict) (lines []string) {
	var notes []string
	of := map[string][]string{}
	for _, v := range verdicts {
		for _, note := range v.Notes {
			if v.Judged == 0 {
				note = "not checked: " + note
			} else {
				note = "checked in part: " + note
			}
			if of[note] == nil {
				notes = append(notes, note)
			}
			of[note] = append(of[note], Title(v.Promise))
		}
	}
	for _, note := range notes {
		lines = append(lines, strings.Join(slices.Compact(of[note]), ", ")+": "+note)
	}
	return lines
}

// sentenceOf returns the headline of a verdict. The checkers in package blackbox have only Judged to go by.
func sentenceOf(v Verdict) string {
	switch v.Promise {
	case "timely":
		const rest = " started within a second, as the reference scheduler demands"
		return amount(v.Judged, "run"+rest, "runs"+rest)
	case "own-promises":
		const rest = " of the scenario's own promises passed"
		return amount(v.Judged, "check"+rest, "checks"+rest)
	}
	return v.headline
}

// headline returns the sentence about a promise that t has checked, or "".
func (t *checker) headline(promise string) string {
	for _, h := range headlines {
		if h.promise == promise && h.sentence != nil && t.checks > 0 {
			return h.sentence(t)
		}
	}
	return ""
}

// amount puts n before the singular or the plural. It returns "" for 0.
func amount(n int, one, many string) string {
	switch n {
	case 0:
		return ""
	case 1:
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// dueTimesDecided leaves out due times that were decided again after the cluster's time stepped back. The log does not
// say how many due times a skipped range has.
func dueTimesDecided(t *checker) string {
	once, ranges := 0, 0
	for _, j := range t.ledger().jobs {
		if !t.covers(j.name) {
			continue
		}
		decided := map[int64]int{}
		for _, d := range j.decisions {
			for _, e := range d.elements {
				switch {
				case e.passed:
				case e.to > e.due:
					ranges++
				default:
					decided[e.due]++
				}
			}
		}
		for _, n := range decided {
			if n == 1 {
				once++
			}
		}
	}
	if once > 0 && ranges > 0 {
		return amount(once, "due time", "due times") + " and " + amount(ranges, "range", "ranges") +
			" of missed ones were each fired or skipped exactly once"
	}
	return amount(
		once,
		"due time was fired or skipped exactly once",
		"due times were each fired or skipped exactly once",
	)
}

// countOf returns how many of all count.
func countOf[T any](all []T, counts func(*T) bool) (n int) {
	for i := range all {
		if counts(&all[i]) {
			n++
		}
	}
	return n
}

func attemptsStarted(t *checker) string {
	n := countOf(t.Processes, func(p *Process) bool { return t.covers(p.Job) })
	return amount(n,
		"attempt started only once, on the member that it was assigned to",
		"attempts each started only once, on the member that they were assigned to",
	)
}

func attemptsLimited(t *checker) string {
	n := countOf(t.Processes, func(p *Process) bool {
		x := t.ledger().byID[p.Attempt.Execution]
		return x != nil && t.covers(p.Job) && everLimited(x.job)
	})
	return amount(n,
		"attempt of a job that limits overlap stayed within that limit",
		"attempts of jobs that limit overlap stayed within that limit",
	)
}

func retriesMade(t *checker) string {
	n := 0
	for _, x := range t.ledger().executions {
		if x.version != nil && t.covers(x.job.name) {
			n += countOf(x.attempts, func(a **attempt) bool { return (*a).id.N > 1 })
		}
	}
	return amount(n, "retry kept to its job's limit and back-off", "retries kept to their job's limit and back-off")
}

func itemsRun(t *checker) string {
	n := countOf(t.Processes, func(p *Process) bool {
		a := t.ledger().assignmentOf(p)
		return a != nil && a.x.hasItems() && a.outcome == execution.OutcomeSucceeded && t.covers(p.Job)
	})
	return amount(n,
		"item succeeded only once, with its own value",
		"items each succeeded only once, with their own value",
	)
}

func childrenDecided(t *checker) string {
	n := countOf(t.ledger().facts, func(f *fact) bool { return f.chained != nil && t.covers(f.chained.child.job.name) })
	return amount(n,
		"chained run was fired or skipped exactly once, after its parent ended",
		"chained runs were each fired or skipped exactly once, after their parent ended",
	)
}

func resultsRecorded(t *checker) string {
	n := countOf(t.Processes, func(p *Process) bool {
		a := t.ledger().assignmentOf(p)
		return a != nil && a.ended.happened() && !p.PowerLost && t.covers(p.Job)
	})
	return amount(n,
		"recorded result has the exit code and output of its process",
		"recorded results have the exit code and output of their process",
	)
}

func writesConfirmed(t *checker) string {
	n := countOf(t.Requests, func(r *Request) bool {
		return isWrite(r.Request) && r.Response != nil && r.Answered >= 0 &&
			check.Code(r.Response.GetAnswer().GetCode()) == ""
	})
	return amount(n,
		"confirmed write was neither lost nor applied twice",
		"confirmed writes were neither lost nor applied twice",
	)
}

func notificationsDelivered(t *checker) string {
	delivered := map[uint64]bool{}
	for i := range t.Effects {
		if e := &t.Effects[i]; e.Had {
			delivered[e.ID] = true
		}
	}
	return amount(
		len(delivered),
		"notification was delivered at least once",
		"notifications were each delivered at least once",
	)
}

func settledInTime(t *checker) string {
	return fmt.Sprintf("the cluster had one leader and no backlog from %g s after the last fault",
		CalmBound(t.Config, t.params).Seconds())
}
