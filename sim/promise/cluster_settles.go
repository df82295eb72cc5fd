package promise

import (
	"strings"
	"time"
)

const (
	// maxLag is how many entries the slowest server may be behind in a calm cluster: those that were
	// delivered but not yet applied, plus two seconds of load while a packet is retransmitted.
	maxLag = 256

	// maxQueued is how many messages may wait in all mailboxes: about four rounds of heartbeats of 205
	// members. A growing queue soon exceeds it.
	maxQueued = 1000
)

// clusterSettles checks each sample after the limit, and that there is no election between samples. For each
// kind of violation, the first sample is the evidence.
func clusterSettles(t *checker) {
	bound := t.Healed + CalmBound(t.Config, t.params)
	said := map[string]bool{}
	var before *Sample
	for i := range t.Samples {
		s := &t.Samples[i]
		if s.At < bound {
			continue
		}
		t.checks++
		c := sampleCheck{checker: t, sample: s, reported: said, after: s.At - t.Healed}
		c.leadership(before)
		c.work()
		before = s
	}
}

// sampleCheck is one sample being checked.
type sampleCheck struct {
	*checker
	sample   *Sample
	reported map[string]bool
	after    time.Duration // since the last fault
}

func (c sampleCheck) leadership(before *Sample) {
	s := c.sample
	switch {
	case len(s.Leaders) == 0:
		c.report("leader", "there was no leader")
	case len(s.Leaders) > 1:
		c.report("leader", "%s believed they led", strings.Join(s.Leaders, " and "))
	}
	// The faults of a leader outside the core have not ended, and it may notice them at any time.
	leftFaulty := before != nil && len(before.Leaders) == 1 && !c.InCore(before.Leaders[0]) && !c.reported["handover"]
	if before != nil && before.Term+1 == s.Term && leftFaulty {
		c.reported["handover"] = true
	} else if before != nil && before.Term != s.Term {
		c.report("term", "the term went from %d to %d", before.Term, s.Term)
	}
	// A leader outside the core may be cut off from part of the core permanently.
	served := len(s.Leaders) == 1 && c.InCore(s.Leaders[0])
	if served && s.MinApplied+maxLag < s.MaxApplied {
		c.report("lag", "a server was at index %d and another at %d", s.MinApplied, s.MaxApplied)
	}
}

func (c sampleCheck) work() {
	s := c.sample
	if late := c.Config.WithDefaults().MisfireAfter; s.Undecided >= late {
		c.report("undecided", "a due time had waited %v for its decision (%v is late)", s.Undecided, late)
	}
	if s.Unreported > 0 {
		c.report("unreported", "%d processes had ended long ago, but their results were not committed", s.Unreported)
	}
	if s.Stale > 0 && s.Unreported == 0 {
		c.report("stale", "%d processes had ended long ago, but their members still held the results", s.Stale)
	}
	if s.Orphans > 0 {
		c.report("orphans", "%d attempts counted as running, but had no process", s.Orphans)
	}
	if s.Mailboxes > maxQueued {
		c.report("mailboxes", "%d messages waited in mailboxes (at most %d do in a calm cluster)",
			s.Mailboxes, maxQueued)
	}
}

// report records the first sample with a kind of violation.
func (c sampleCheck) report(kind, format string, args ...any) {
	if c.reported[kind] {
		return
	}
	c.reported[kind] = true
	args = append([]any{moment(c.sample.At), c.after}, args...)
	c.violation(c.sample.At, "at %s, %v after the last fault, "+format, args...)
}
