package reference

import (
	"maps"
	"slices"
	"time"
)

// Snapshot is a copy of a scheduler's state, which shares nothing that changes. Jobs and runs keep their identity
// across a restore, so it has their values by their addresses. Of the runs, it has the open ones.
type Snapshot struct {
	state Scheduler
	jobs  map[*Job]Job
	runs  map[*Run]Run
	parts map[*Part]Part
	trees map[*tree]tree
}

// Save returns a snapshot, which may be restored any number of times.
func (s *Scheduler) Save() *Snapshot {
	saved := &Snapshot{
		state: s.definitions(),
		jobs:  map[*Job]Job{},
		runs:  map[*Run]Run{},
		parts: map[*Part]Part{},
		trees: map[*tree]tree{},
	}
	for _, j := range s.jobs {
		saved.jobs[j] = j.clone()
	}
	for _, r := range s.open {
		saved.runs[r] = r.clone()
		saved.trees[r.tree] = r.tree.clone()
		for _, p := range r.Parts {
			saved.parts[p] = *p
		}
	}
	return saved
}

// definitions returns a scheduler with copies of what users have defined, and without runs.
func (s *Scheduler) definitions() Scheduler {
	return Scheduler{
		Cluster:      s.Cluster,
		jobs:         slices.Clone(s.jobs),
		dependents:   slices.Clone(s.dependents),
		promising:    slices.Clone(s.promising),
		spent:        slices.Clone(s.spent),
		named:        maps.Clone(s.named),
		paused:       s.paused,
		WritesPaused: s.WritesPaused,
		calendars:    maps.Clone(s.calendars),
		pauses:       mapped(s.pauses, func(p *pause) *pause { return new(*p) }),
		holds:        mapped(s.holds, func(h *hold) *hold { return new(*h) }),
		resources:    maps.Clone(s.resources),
		scopes:       maps.Clone(s.scopes),
		secrets:      maps.Clone(s.secrets),
		tokens:       slices.Clone(s.tokens),
		crons:        s.crons,
		freed:        map[site]time.Duration{},
	}
}

// clone leaves out what no restore takes back, such as ends and undone work: see [Scheduler.restoreJob].
func (j Job) clone() Job {
	j.Version = new(*j.Version) // a rename changes it in place
	j.editors = slices.Clone(j.editors)
	j.claimed = slices.Clone(j.claimed)
	j.overdue = slices.Clone(j.overdue)
	j.sources = slices.Clone(j.sources)
	j.open = nil
	j.bookings = bookings{doubtUntil: j.bookings.doubtUntil} // see [Scheduler.RecallBookings]
	j.history = slices.Clone(j.history)
	return j
}

func (r Run) clone() Run {
	r.Def = new(*r.Def)
	r.Parts = slices.Clone(r.Parts)
	r.waived = slices.Clone(r.waived)
	r.aside = slices.Clone(r.aside)
	r.lacking = slices.Clone(r.lacking)
	r.carried = slices.Clone(r.carried)
	r.again = slices.Clone(r.again)
	r.elsewhere = maps.Clone(r.elsewhere)
	return r
}

func (t tree) clone() tree {
	t.ended = slices.Clone(t.ended)
	t.decided = slices.Clone(t.decided)
	t.handing = slices.Clone(t.handing)
	t.values = maps.Clone(t.values)
	t.corrections = slices.Clone(t.corrections)
	return t
}
