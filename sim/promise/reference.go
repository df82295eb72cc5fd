package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Reference holds histories against the reference scheduler. Package script has one for each scenario.
type Reference interface {
	// Compare gets a history that begins with an empty state.
	Compare(*History) Comparison
}

// Comparison is what the reference scheduler has found in a history. It stops at the first difference.
type Comparison struct {
	Timely  Verdict       // has the difference, if there is one
	Until   time.Duration // how far it has come
	Stopped bool          // before the end of the epoch

	// Recalled has the executions that were open while it only followed the cluster: after a step of the time, or
	// beside an unknown one. It has compared their values and items, and nothing else.
	Recalled map[uint64]bool

	// Unknown has the executions that continue work from before a restore. It has compared nothing of them.
	Unknown map[uint64]bool

	Job      string   // that the difference is about; "": none
	Concerns []string // the names of the other promises that it breaks

	// Later has the results for the epochs that follow the breaks of a history, as far as the reference has come. The
	// other fields are about the first epoch.
	Later []Comparison
}

// after returns the result for the epoch after the break with an index, or nil if there is none. c may be nil.
func (c *Comparison) after(i int) *Comparison {
	if c == nil || i >= len(c.Later) {
		return nil
	}
	return &c.Later[i]
}

// CompareWith sets the reference for timely, and for the promises that report its differences. Without one, they
// check what the log alone shows, and their verdicts say what was not checked.
func (h *History) CompareWith(r Reference) {
	h.reference = r
	h.compared = nil
	for _, b := range h.Breaks {
		b.before.CompareWith(r)
	}
}

// comparison asks the reference on the first call. It returns nil if that cannot judge the history.
func (h *History) comparison() *Comparison {
	if h.compared == nil && h.reference != nil && h.Opening == nil {
		h.compared = new(h.reference.Compare(h))
	}
	return h.compared
}

// timely reports every difference.
func timely(t *checker) {
	c := t.comparison()
	if c == nil && t.earlier != nil {
		return // an earlier epoch says why the reference has stopped
	}
	if c == nil {
		needsScenario(t)
		return
	}
	t.checks = c.Timely.Judged
	t.found = slices.Clone(c.Timely.Evidence)
	t.notes = slices.Clone(c.Timely.Notes)
}

// share is the part of a promise that the reference scheduler judges.
type share struct {
	about    func(*executionFacts) bool // selects the executions that it is about, among those with a version
	recalled bool                       // the reference judges it for recalled ones too; else it needs a fallback
}

// shares has them by the names of the promises. docs/dev/checkers.md says why the others have none.
var shares = map[string]share{
	"waits":      {about: func(x *executionFacts) bool { return x.date != 0 }},
	"backfilled": {about: (*executionFacts).ofBackfill},
	"heard":      {about: (*executionFacts).elsewhere},
	"mended":     {about: func(x *executionFacts) bool { return x.repairs != nil }},
	"paused":     {about: func(x *executionFacts) bool { return x.version.def.PauseAfter > 0 }},
	"no-overlap": {about: func(x *executionFacts) bool { return x.reason == execution.ReasonQueueFull }},

	"foretold": {about: func(x *executionFacts) bool { return x.version.def.FinishBy != "" }},

	"targets-respected": {about: func(x *executionFacts) bool { return x.assigned && x.placement.Count() != 1 }},

	"handed":         {recalled: true, about: func(x *executionFacts) bool { return len(x.version.def.Params) > 0 }},
	"approved":       {recalled: true, about: func(x *executionFacts) bool { return x.approval.happened() }},
	"each-item-once": {recalled: true, about: (*executionFacts).hasItems},
	"items-go-on": {recalled: true, about: func(x *executionFacts) bool {
		return followsItems(x.version.def, x.version.def.Each.From)
	}},
}

// askReference adds the reference's share of a promise: its difference if that concerns the promise, a check for each
// execution that it has compared, and notes on the others. Where the reference has gaps, a fallback checks the share.
func (t *checker) askReference(name string) {
	s, ok := shares[name]
	if name == "booked" && t.earlier != nil { // its checker needs the earlier keys
		s, ok = share{about: func(x *executionFacts) bool { return x.cause == execution.CauseBooking }}, true
	}
	if !ok {
		return
	}
	c := t.comparison()
	if c != nil && slices.Contains(c.Concerns, name) && (c.Job == "" || t.covers(c.Job)) {
		t.checks++
		t.found = append(t.found, c.Timely.Evidence...)
	}
	hasGaps := c == nil || (c.Stopped && t.Opening != nil) || len(c.Unknown) > 0 ||
		(len(c.Recalled) > 0 && !s.recalled)
	followsRestore := t.earlier != nil && t.reference != nil // the log alone lacks too much of the past
	if hasGaps && !followsRestore && t.fallBack(name) {
		return
	}
	for _, x := range t.ledger().executions {
		switch {
		case x.version == nil || !t.covers(x.job.name) || !s.about(x):
		case c == nil && t.earlier == nil:
			t.noteOnce("the reference scheduler does not judge recordings")
		case c == nil, x.created.at > c.Until:
			t.noteOnce("the reference scheduler has stopped early")
		case c.Unknown[uint64(x.id)], c.Recalled[uint64(x.id)] && !s.recalled:
			t.noteOnce("without the executions that continue work from before a restore, or ran beside one")
		default:
			t.checks++
		}
	}
}

// noteOnce says what could not be checked, unless the promise is broken anyway.
func (t *checker) noteOnce(note string) {
	if len(t.found) == 0 && !slices.Contains(t.notes, note) {
		t.notes = append(t.notes, note)
	}
}
