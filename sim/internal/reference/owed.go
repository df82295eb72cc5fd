package reference

import (
	"fmt"
	"maps"
	"slices"
)

// work is what a run is for, besides its date.
type work struct {
	owed    bool   // no other run makes it needless
	subject string // what it has of its own: its booking, or the values that were given; "": nothing
	ownDate bool   // a person or a backfill chose its date
}

// sameWork reports whether a success of one of two runs of a job makes the other needless.
func sameWork(a, b *Run) bool { return a.Date == b.Date && a.subject == b.subject }

// workOf returns what a new run is for. Later edits do not change that.
func (s *Scheduler) workOf(r *Run) work {
	if s.Former || r.Through != 0 { // of skipped due times, only the dates can be owed
		return work{}
	}
	w := r.work // a repair comes with that of its original
	switch r.Cause {
	case Repaired:
	case Chained:
		w = r.tree.root.work
		w.owed = w.owed || (len(r.parents) > 0 && r.parents[len(r.parents)-1].owed) // by an edit since the root
	default:
		w = work{subject: r.ownSubject()}
	}
	otherDay := r.Cause == Manual && r.Date != s.dateAt(r.Job, s.Now)
	w.ownDate = w.ownDate || r.backfill != nil || otherDay
	w.owed = w.owed || w.subject != "" || w.ownDate || (r.Date != "" && s.isDated(r.Job)) || s.inPipeline(r.Job)
	return w
}

// ownSubject describes the booking of a run, or else its chosen items and the given values that are not the defaults.
func (r *Run) ownSubject() string {
	if r.file != "" {
		return "booking " + r.file
	}
	own := maps.Clone(r.given)
	for _, p := range r.Def.Params {
		if own[p.Name] == p.Default {
			delete(own, p.Name)
		}
	}
	if len(own) == 0 && r.only == nil {
		return ""
	}
	return fmt.Sprintf("%q %q", own, slices.Sorted(slices.Values(r.only)))
}

// isDated reports whether each date of a job counts, for itself or for a job that runs after it.
func (s *Scheduler) isDated(j *Job) bool {
	chain := []*Job{j}
	for i := 0; i < len(chain); i++ {
		if chain[i].ForDate != "" || chain[i].FinishBy != "" {
			return true
		}
		for _, other := range s.dependents {
			if names(other.WaitsFor, chain[i]) {
				return true
			}
			if names(other.Schedule.Needs, chain[i]) && !slices.Contains(chain, other) {
				chain = append(chain, other)
			}
		}
	}
	return false
}
