package reference

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// work is what a run is for, besides its date.
type work struct {
	owed    bool   // no other run makes it needless
	firm    bool   // it is owed, and not only because a command reads its date
	subject string // what it has of its own: its booking, or the values that were given; "": nothing
	ownDate bool   // a person or a backfill chose its date

	due   time.Duration // of its chain's first run, if each due time of the date counts; else 0
	chain *tree         // its own, if it or a run before it has got results or items from a parent; else nil
}

// isOwn reports whether work has values, items or a date that the next due time will not have.
func (w work) isOwn() bool { return w.subject != "" || w.chain != nil || w.ownDate }

// sameWork reports whether two runs of a job are for the same work.
func sameWork(a, b *Run) bool { return a.does(b) && b.does(a) }

// does reports whether a success of r does the work of other.
func (r *Run) does(other *Run) bool { return r.Date == other.Date && r.work.covers(other.work) }

// covers reports whether w includes other work of the same date. Work without a due time or a chain is for any.
func (w work) covers(other work) bool {
	return w.subject == other.subject && cmp.Or(other.due, w.due) == w.due && cmp.Or(other.chain, w.chain) == w.chain
}

// dueOfItsOwn returns the due time of a new first run if it is one of several on its date that each count, or else 0.
func (s *Scheduler) dueOfItsOwn(r *Run) time.Duration {
	switch {
	case r.Def.Elsewhere:
		return 0
	case r.Cause == Backfilled:
		return r.due // the backfill knows its other due times
	case daysOf(r.Def.ForDate) == 0, r.Cause != Scheduled && r.Cause != CatchUp:
		return 0
	}
	next := s.scheduledAfter(r.Job, r.Due)
	if next < Never && s.dateAt(r.Job, next) == r.Date {
		return r.Due
	}
	if past := s.pastDues(r.Job, scenario.Backfill{From: r.Date, To: r.Date}); len(past) > 0 && past[0] < r.Due {
		return r.Due
	}
	return 0
}

// noteInput makes a new chained run owed if a parent has handed it items or, after a success, a value.
// After a success, so does a value or a list that is missing or does not fit.
func (s *Scheduler) noteInput(r *Run) {
	if r.takesInput() {
		r.chain = r.tree
		r.owed = true
		r.firm = true
	}
}

func (r *Run) takesInput() bool {
	followsSuccess := slices.ContainsFunc(r.parents, func(p *Run) bool { return p.Outcome == Succeeded })
	values, err := r.Values()
	if err != nil {
		return followsSuccess
	}
	if r.followed() != nil || r.takesResult() {
		return true
	}
	if _, listIsParam := values[r.Def.Each.From]; listIsParam || r.Def.Each.From == "" {
		return false
	}
	list, err := readList(r.handed(r.Def.Each.From))
	return len(list) > 0 || (err != nil && followsSuccess)
}

// takesResult reports whether a value of a run comes from a parent that has succeeded.
func (r *Run) takesResult() bool {
	values, _ := r.Values()
	return slices.ContainsFunc(r.Def.Params, func(p scenario.Param) bool {
		path := cmp.Or(p.From, p.Name)
		i := slices.IndexFunc(r.parents, func(parent *Run) bool {
			return parent.result(strings.TrimPrefix(path, parent.Def.Name+".")) != ""
		})
		isEmptyList := i < 0 && values[p.Name] == "{}" && r.emptyResult(p) != ""
		return values[p.Name] != "" && r.given[p.Name] == "" && (isEmptyList || (i >= 0 && r.parents[i].Outcome == Succeeded))
	})
}

// input describes the values of a run other than its list; "": it has none.
func (r *Run) input() string {
	values, _ := r.Values()
	delete(values, r.Def.Each.From)
	if len(values) == 0 {
		return ""
	}
	return fmt.Sprintf("%q", values)
}

// isAskedFor reports whether a person has started the chain of a run.
func (r *Run) isAskedFor() bool {
	return r.tree.root.Cause == Manual || r.tree.root.Cause == Backfilled
}

// workOf returns what a new run is for. Later edits do not change that.
func (s *Scheduler) workOf(r *Run) work {
	if r.Through != 0 { // of skipped due times, only the dates can be owed
		return work{}
	}
	w := r.work // a repair comes with that of its original
	switch r.Cause {
	case Repaired:
	case Chained:
		w = r.tree.root.work
		for _, parent := range r.parents {
			w.owed = w.owed || parent.owed
			w.firm = w.firm || parent.firm
			w.chain = cmp.Or(w.chain, parent.chain)
		}
	default:
		w = work{subject: r.ownSubject(), due: s.dueOfItsOwn(r)}
	}
	otherDay := r.Cause == Manual && r.Date != s.dateAt(r.Job, s.Now)
	w.ownDate = w.ownDate || r.backfill != nil || otherDay
	w.firm = w.firm || w.subject != "" || w.ownDate || (r.Date != "" && s.isDated(r.Job)) || s.inPipeline(r.Job)
	w.owed = w.owed || w.firm || s.owesReadDate(r.Job, r.Date)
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

// owesReadDate reports whether a job, or one that runs after it, reads its date, and the job still lacks a success for
// a date.
func (s *Scheduler) owesReadDate(j *Job, date string) bool {
	readsLater := func(other *Job) bool { return other.ReadsDate && s.runsAfter(other, j) }
	return date != "" && date != j.trouble.done &&
		(j.ReadsDate || slices.ContainsFunc(s.dependents, readsLater))
}
