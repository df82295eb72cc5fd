package promise

import "time"

// enoughTargets checks that a run in a calm cluster gets as many members as it asks for, or all that can take it.
func enoughTargets(t *checker) {
	if t.Healed <= 0 {
		return
	}
	calm := t.Healed + CalmBound(t.Config, Params{})
	for _, x := range t.ledger().executions {
		if x.version == nil || len(x.attempts) == 0 || x.pinned || x.hasItems() || !t.covers(x.job.name) {
			continue
		}
		begun := x.firstAssigned()
		want := t.availableFor(x, begun)
		if asked := x.placement.Count(); asked > 0 {
			want = min(want, asked)
		}
		if begun.at >= calm && len(x.chosen) < want {
			t.violation(begun.at, "execution %d of %s was started on %d members at %s (%v); it should have got %d",
				x.id, x.job.name, len(x.chosen), moment(begun.at), x.chosen, want)
		}
	}
}

// availableFor returns how many members could take an execution at a point.
func (t *checker) availableFor(x *executionFacts, p point) (n int) {
	for _, m := range t.Members {
		if !x.placement.Matches(m.Tags) || !t.suits(m, x.version, p) || !t.InCore(m.Name) {
			continue
		}
		paused := t.pausedBetween(m.coveredBy, p.at-time.Second, p.at+time.Second) != nil
		if !paused {
			n++
		}
	}
	return n
}
