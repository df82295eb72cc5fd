package scenario

import "slices"

// The options of restore and rebuild.
const (
	runMissed   = "run-missed"
	keepWorkers = "keep-workers"
)

// UsesRestores reports whether a step saves a snapshot, which each restore and rebuild needs, or settles held bookings.
func (s *Scenario) UsesRestores() bool {
	return s.takes(StepSaveSnapshot) || s.takes(StepReleaseHeld) || s.takes(StepDiscardHeld)
}

func (s *Scenario) takes(verb StepVerb) bool {
	return slices.ContainsFunc(s.Steps, func(st Step) bool { return st.Verb == verb })
}

// restores reports whether a fault ends with the restore of a snapshot.
func restores(v Verb) bool { return kindOf(v).has(maybeMissed) }

// readRestoreOption reads the next option if there is one, so that they can come in any order.
func (k faultKind) readRestoreOption(l *line, f *Fault) {
	switch word := l.ahead(0); {
	case word == runMissed && !f.RunMissed:
		f.RunMissed = l.accept(word)
	case word == keepWorkers && !f.KeepWorkers && k.has(maybeWorkers):
		f.KeepWorkers = l.accept(word)
	case hasArgument(l) && k.has(maybeWorkers):
		l.failf("unexpected %s (%s takes %s and %s, each once)", quote(word), k.verb, runMissed, keepWorkers)
	case hasArgument(l):
		l.failf("unexpected %s (%s takes only %s)", quote(word), k.verb, runMissed)
	}
}

// restore fails if a fault needs a snapshot and cannot get one, or meets what the model cannot restore.
func (c *checker) restore(f Fault) {
	switch {
	case !restores(f.Verb):
	case !c.s.takes(StepSaveSnapshot):
		c.failf(f.Line, "%s needs a snapshot; add a line such as: at 10s %s", f.Verb, StepSaveSnapshot)
	case f.Verb == Rebuild && len(c.s.Remotes) > 0:
		c.failf(f.Line, "%s does not work with remote workers: the model cannot move them to a new cluster", f.Verb)
	}
}
