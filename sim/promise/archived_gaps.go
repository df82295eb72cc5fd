package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// checkLinks checks that each file of this cluster names the one before it, once one has a link, and that the named
// file is stored.
func (t *checker) checkLinks() {
	seen, stored := map[string]bool{}, map[string]bool{}
	for _, w := range t.Archive.Writes {
		stored[w.Name] = stored[w.Name] || w.Stored
	}
	previous := ""
	for _, w := range t.Archive.Writes {
		link := w.Rows[0].Link
		if seen[w.Name] || w.At <= t.founded || (link == nil && previous == "") {
			continue
		}
		t.checks++
		if previous != "" && (link.GetPrevious() != previous || !stored[previous]) {
			t.violation(w.At, "%s is linked to %q, and not to a stored %s", w.Name, link.GetPrevious(), previous)
		}
		seen[w.Name] = true
		previous = w.Name
	}
}

// checkCovered checks that each run which is no longer open has a row or lies in a gap. That includes those from before
// the archive was set, and those of replaced states and lost clusters.
func (t *checker) checkCovered(rows []*orrerypb.ArchiveRow) {
	commits := slices.Concat(t.earlier, t.Commits)
	awaitsRestore := t.founded > 0 && t.Opening.Meta.GetRestored() == nil
	if !t.Archive.copied || awaitsRestore || slices.ContainsFunc(commits, setsWithoutIdentity) {
		return
	}
	type run struct {
		id      uint64
		created int64 // two clusters from one snapshot may issue the same id
	}
	runOf := func(x *orrerypb.ExecutionRecord) run {
		return run{x.GetId(), cmp.Or(x.GetFirstCreatedNs(), x.GetCreatedNs())}
	}
	known := map[run]bool{}
	for _, x := range t.Archive.open {
		known[runOf(x)] = true
	}
	var gaps []*orrerypb.ArchiveGap
	for _, row := range rows {
		known[runOf(row.GetExecution())] = true
		if g := row.GetGap(); g != nil && gap.HasExecutions(g) {
			gaps = append(gaps, g)
		}
	}
	slack := greatestStepBack(commits)
	steps := timeStepsIn(commits)
	for i, c := range commits {
		for _, e := range runsCreatedBy(c) {
			if known[run{e.Execution, e.AtNs}] {
				continue
			}
			stamps := creationStamps(e.AtNs, i, steps)
			t.checks++
			covers := func(g *orrerypb.ArchiveGap) bool {
				within := func(ns int64) bool { return g.CreatedNs-slack <= ns && ns <= g.ToNs+slack }
				return concerns(g, e) && slices.ContainsFunc(stamps, within)
			}
			if !slices.ContainsFunc(gaps, covers) {
				t.violation(t.End, "execution %d of %s, created at %s, is not open, and has neither a row nor a gap",
					e.Execution, e.Job, moment(c.At))
			}
		}
	}
}

// loggedStep is a step of the cluster's time that took effect.
type loggedStep struct {
	commit int   // its position
	by, to int64 // in nanoseconds
}

func timeStepsIn(commits []Commit) (steps []loggedStep) {
	for i, c := range commits {
		for k, command := range c.Entry.GetCommands() {
			if step := command.GetSetClock(); step != nil && k < len(c.Answers) && c.Answers[k].GetChanged() {
				steps = append(steps, loggedStep{i, step.ByNs, command.AtNs + step.ByNs})
			}
		}
	}
	return steps
}

// creationStamps returns the times of creation that the record of a run may show: each step moves that of an open run.
// commit is the position of the one that created it.
func creationStamps(ns int64, commit int, steps []loggedStep) []int64 {
	stamps := []int64{ns}
	for _, step := range steps {
		if step.commit >= commit {
			ns = min(ns+step.by, step.to)
			stamps = append(stamps, ns)
		}
	}
	return stamps
}

// runsCreatedBy returns the creations in an entry, without those that it skips: they may only extend another record.
func runsCreatedBy(c Commit) []*orrerypb.Event {
	skipped := map[uint64]bool{}
	for _, e := range c.Events {
		if e.Kind == store.EventSkipped {
			skipped[e.Execution] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Events), func(e *orrerypb.Event) bool {
		return e.Kind != store.EventExecutionCreated || skipped[e.Execution]
	})
}

// setsWithoutIdentity reports whether an entry sets the archive as before version 8, which brought most gaps.
func setsWithoutIdentity(c Commit) bool {
	return slices.ContainsFunc(c.Entry.GetCommands(), func(command *orrerypb.Command) bool {
		return command.GetSetArchive() != nil && command.GetSetArchive().Location.GetIdentity() == nil
	})
}

// concerns reports whether a gap is about the job of an event: by name, or else by its scope.
func concerns(g *orrerypb.ArchiveGap, e *orrerypb.Event) bool {
	if g.Job != "" {
		return g.Uid == e.Uid || g.Job == e.Job
	}
	return g.Scope == "" || g.Scope == cmp.Or(e.Scope, gap.Unscoped)
}

// greatestStepBack returns by how many nanoseconds the cluster's time has gone back. No state knows the stamps of a
// lost one, so the ends of a gap may be off by as much.
func greatestStepBack(commits []Commit) (step int64) {
	var latest int64
	for _, c := range commits {
		for _, e := range c.Events {
			step = max(step, latest-e.AtNs)
			latest = max(latest, e.AtNs)
		}
	}
	return step
}
