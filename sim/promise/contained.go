package promise

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Lie is a moment at which a remote worker sent false messages.
type Lie struct {
	At     time.Duration
	Worker string
}

// Refusal is a message for which a server has closed the link of a remote worker.
type Refusal struct {
	At             time.Duration
	Worker, Reason string
}

// Forged marks what a liar makes up: it is the output of its results, and part of the ids of its requests.
const Forged = "forged-by-a-liar"

// contained checks that lies have no effect beyond the liar's own attempts, and that no honest worker is taken for a
// liar. What a liar has made up is recognized under any faults. What it may have caused indirectly counts if no other
// fault explains it. Delays are left to the promise timely, for which only the liar is faulty.
func contained(t *checker) {
	for _, r := range t.Refusals {
		t.checks++
		if !t.hasLied(r.Worker, r.At) {
			t.violation(r.At, "the link of %s, which had not lied, was closed at %s: %s",
				r.Worker, moment(r.At), r.Reason)
		}
	}
	if len(t.Lies) == 0 {
		return
	}
	t.checks += len(t.Lies)
	explained := []span{{0, t.Lies[0].At}}
	for i := range t.Faults {
		if f := &t.Faults[i]; f.Verb != "lie" && f.To < 0 {
			explained = append(explained, span{f.From, t.End})
		} else if f.Verb != "lie" {
			explained = append(explained, span{f.From, f.To + CalmBound(t.Config, Params{})})
		}
	}
	excused := join(explained)
	t.checkOthersAttempts(excused)
	t.checkLiarsCommands()
	for _, l := range t.Leaders {
		if l.To >= 0 && !excused.touch(l.To, l.To) {
			t.violation(l.To, "%s lost its leadership at %s, although the only faults were lies",
				l.Member, moment(l.To))
		}
	}
}

func (h *History) hasLied(worker string, by time.Duration) bool {
	return slices.ContainsFunc(h.Lies, func(l Lie) bool { return l.Worker == worker && l.At <= by })
}

// isForged reports whether a liar has made up a result.
func isForged(r *orrerypb.Result) bool { return string(r.GetOutput()) == Forged }

// checkOthersAttempts checks that no attempt ends with a forged result, and none of an honest member is lost or killed.
func (t *checker) checkOthersAttempts(excused spans) {
	for _, x := range t.ledger().executions {
		for _, a := range x.attempts {
			switch over := a.over(); {
			case isForged(a.result):
				t.violation(
					a.ended.at, "attempt %v of %s on %s ended at %s with a result that a remote worker had forged",
					a.id, x.job.name, a.member, moment(a.ended.at),
				)
			case !over.happened() || x.elsewhere() || t.hasLied(a.member, over.at) ||
				excused.touch(a.assigned.at, over.at):
			case a.outcome == execution.OutcomeLost:
				t.violation(
					over.at, "attempt %v of %s on %s was lost at %s, although the only faults were the lies of others",
					a.id, x.job.name, a.member, moment(over.at),
				)
			case execution.Reason(a.result.GetReason()) == execution.ReasonUser && !x.cancelled.happened():
				t.violation(
					over.at, "attempt %v of %s on %s was killed at %s, but only a remote worker had cancelled it",
					a.id, x.job.name, a.member, moment(over.at),
				)
			}
		}
	}
}

// checkLiarsCommands checks that no forged request is carried out, and that the cluster's time does not run ahead while
// the clocks of all trusted members are correct.
func (t *checker) checkLiarsCommands() {
	checksTime := !slices.ContainsFunc(t.Clocks, func(c Clock) bool {
		return piece{Clock: c}.bad() && t.member(c.Member).Remote == nil
	})
	for i := range t.Commits {
		c := &t.Commits[i]
		if !admitted(c) {
			continue
		}
		for n, command := range c.Entry.GetCommands() {
			if strings.Contains(command.GetRequestId(), Forged) && effective(c, n) {
				t.violation(c.At, "index %d, committed at %s, carries out a request that a remote worker may not make",
					c.Index, moment(c.At))
			}
			if ahead := t.wall(command.GetAtNs()) - c.At; checksTime && ahead > t.Config.WithDefaults().MaxClockSkew {
				checksTime = false
				t.violation(c.At, "at %s the cluster's time was %v ahead, which only remote workers had claimed",
					moment(c.At), ahead.Round(time.Second))
			}
		}
	}
}
