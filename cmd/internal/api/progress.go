package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Progress counts the items of an execution by their state. With parallel or stop_after, members count as items.
type Progress struct {
	Text       string    `json:"text" doc:"the counts in words, such as '9 of 12 items succeeded, 3 failed'"`
	Of         string    `json:"of" enum:"item,member" doc:"what is counted"`
	Total      int       `json:"total" doc:"number of items or members that this execution runs"`
	Succeeded  int       `json:"succeeded"`
	Failed     int       `json:"failed" doc:"failed or were lost, with no retry left"`
	Running    int       `json:"running" doc:"run, or wait to retry"`
	Waiting    int       `json:"waiting" doc:"wait for their turn, a member or resources"`
	Cancelled  int       `json:"cancelled"`
	NotStarted int       `json:"not_started" doc:"ended without an attempt, as after stop_after"`
	Failures   []Failure `json:"failures,omitempty" doc:"the first 10 that failed; absent in lists"`

	Settled int  `json:"settled,omitempty" doc:"not counted in total: those that succeeded earlier, or were marked as done or skipped"`
	Left    int  `json:"left,omitempty" doc:"not counted in total: those that did not succeed earlier, and need a retry"`
	Awaited int  `json:"awaited,omitempty" doc:"not counted in total: those that have not succeeded in the upstream job"`
	Away    int  `json:"away,omitempty" doc:"not counted in total: members that were absent when the roll started"`
	Canary  bool `json:"canary,omitempty" doc:"it is in a step of parallel that must succeed before more start"`
}

// Failure is an item that has failed.
type Failure struct {
	ID     string `json:"id" doc:"such as 17.3"`
	Name   string `json:"name" doc:"name of the item, shortened"`
	Ending string `json:"ending" doc:"such as 'exit code 3'"`
}

const (
	maxFailures   = 10 // in a [Progress]
	maxShownBytes = 60 // of an item's name in a line
)

// HasItems reports whether an execution fans out. The state's lists omit the slots of such a one.
func HasItems(r *orrerypb.ExecutionRecord) bool { return r.GetProgress() != nil }

// ProgressOf returns the progress of an execution with items. It has Failures only if the record has its slots.
func ProgressOf(r *orrerypb.ExecutionRecord) *Progress {
	n := r.GetProgress()
	p := &Progress{
		Of: "member", Total: int(n.GetSlots()), Succeeded: int(n.GetSucceeded()), Failed: int(n.GetFailed()),
		Running: int(n.GetRunning() + n.GetBackoff()), Waiting: int(n.GetWaiting() + n.GetDue()),
		Cancelled: int(n.GetCancelled()), NotStarted: int(n.GetUnstarted()),
		Settled: int(n.GetSettled()), Left: int(n.GetLeft()), Awaited: int(n.GetAwaited()), Away: int(n.GetAway()),
		Canary: n.GetCanary(),
	}
	if n.GetItems() {
		p.Of = "item"
	}
	for i, s := range r.GetSlots() {
		if len(p.Failures) < maxFailures && hasFailed(s) {
			var x Execution
			x.setSlot(r, i)
			p.Failures = append(p.Failures, Failure{x.ID, ShortItem(x.Item), x.Ending()})
		}
	}
	p.Text = p.describe()
	if (r.GetChosen() || r.GetFollowUp()) && p.Total > 0 && p.Settled > 0 { // other repairs keep their released text
		p.Text += fmt.Sprintf("; %d more done or skipped earlier", p.Settled)
	}
	return p
}

// hasFailed reports whether a slot counts as failed in a [Progress]. One that a deadline has kept from
// starting does not.
func hasFailed(s *orrerypb.SlotRecord) bool {
	outcome := execution.Outcome(s.GetOutcome())
	return outcome == execution.OutcomeLost || (outcome == execution.OutcomeFailed && s.GetN() > 0)
}

func (p *Progress) describe() string {
	total := p.Total + p.Left + p.Awaited + p.Away
	counts := fmt.Sprintf("%d of %s succeeded", p.Succeeded, check.Plural(total, p.Of))
	switch {
	case total+p.Settled == 0:
		return "the list is empty"
	case p.Total == 0:
		counts = fmt.Sprintf("%d of %s done or skipped", p.Settled, check.Plural(total+p.Settled, p.Of))
	case total > 1 && p.Succeeded == total:
		return fmt.Sprintf("all %d %ss succeeded", p.Total, p.Of)
	}
	for _, count := range []struct {
		n     int
		state string
	}{
		{p.Failed, "failed"},
		{p.Cancelled, "cancelled"},
		{p.NotStarted, "not started"},
		{p.Running, "running"},
		{p.Waiting, "waiting"},
		{p.Left, "left for a retry"},
		{p.Awaited, "awaited from the job before"},
		{p.Away, "away and not started"},
	} {
		if count.n > 0 {
			counts += fmt.Sprintf(", %d %s", count.n, count.state)
		}
	}
	return counts
}

// Ended returns how many items have ended, or will not start.
func (p *Progress) Ended() int { return p.Total - p.Running - p.Waiting }

// OnlyAwaits reports whether all that is not done waits for the job whose items it follows. p may be nil.
func (p *Progress) OnlyAwaits() bool {
	return p != nil && p.Awaited > 0 && p.Left == 0 && p.Succeeded == p.Total
}

// maxRepeated is the longest ending that a list of failures repeats, in bytes: a line of a terminal.
const maxRepeated = 80

// NameFailures names up to n failures, such as "acme (exit code 3), zenith (it exceeded its timeout) and 4 more".
func (p *Progress) NameFailures(n int) string {
	var names []string
	for i, f := range p.Failures[:min(n, len(p.Failures))] {
		if i > 0 && len(f.Ending) > maxRepeated && f.Ending == p.Failures[i-1].Ending {
			f.Ending = "the same"
		}
		names = append(names, f.Name+" ("+f.Ending+")")
	}
	if more := p.Failed - len(names); more > 0 && names != nil {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}

// summarizeItems completes the element for the whole. Its output is a summary, since clients of Dkron show little else.
func (x *Execution) summarizeItems(r *orrerypb.ExecutionRecord) {
	x.StartedAt, x.Progress = wire.Time(r.GetStartedNs()), ProgressOf(r)
	x.Cost = fromCost(r.GetProgress().GetCost())
	for _, f := range x.Progress.Failures {
		x.Output += f.Name + ": " + f.Ending + "\n"
	}
	x.Output += x.Progress.Text + "\n"
	if i := slices.IndexFunc(r.GetSlots(), hasFailed); i >= 0 && x.Closed() {
		var first Execution
		first.setSlot(r, i)
		x.ExitCode = first.ExitCode
	}
	if held := gate.Wait(r.GetProgress().GetHeld()); held != "" && !x.Closed() {
		x.setHold(held, r.GetProgress().GetHeldBy())
	}
}

// setUnstarted says why an item has no attempt.
func (x *Execution) setUnstarted(r *orrerypb.ExecutionRecord, s *orrerypb.SlotRecord) {
	p := r.GetProgress()
	switch outcome := execution.Outcome(s.GetOutcome()); {
	case s.GetCancelling():
		x.Reason = string(execution.ReasonUser)
	case outcome == execution.OutcomeSkipped:
		x.Reason = reasonStopAfter
	case outcome == execution.OutcomeLost:
		x.Reason = string(execution.ReasonUnplaced)
	case outcome != execution.OutcomeNone:
		x.Reason = cmp.Or(r.GetCancelling(), r.GetReason())
	case p.GetHeld() != "":
		x.setHold(gate.Wait(p.GetHeld()), p.GetHeldBy())
	case execution.State(s.GetState()) == execution.StateQueued:
		x.Wait = waitTurn
		x.WaitsFor = "it waits for its turn"
	case s.GetItem().GetHome() != "":
		x.Wait = string(gate.ForMember)
		x.WaitsFor = "it waits for " + s.Item.Home + ", where it has to run"
	case p.GetItems():
		x.Wait = string(gate.ForMember)
		x.WaitsFor = "it waits for a free member or resources"
	}
}

// The wait and the reason that only items have.
const (
	waitTurn        = "turn"
	reasonStopAfter = "stop_after"
)

// ItemName returns the text of a slot's item or, in a fan-out over members, the member. It is "" only without items.
func ItemName(r *orrerypb.ExecutionRecord, slot int) string {
	s := r.GetSlots()[slot]
	switch {
	case !HasItems(r):
		return ""
	case r.GetProgress().GetItems():
		return cmp.Or(s.GetItem().GetText(), `""`)
	default:
		return s.GetMember()
	}
}

// ShortItem returns the name of an item as it fits into a line.
func ShortItem(name string) string {
	return text.Shorten(strings.Join(strings.Fields(name), " "), maxShownBytes)
}
