package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A run accounts for its whole list, also for the items or members that it does not run. Each has a row: a [Part] of
// this run or of one that it repairs, or one that only says where the item stands.

// standing says why a row has not run.
type standing int

const (
	ordinary standing = iota // its outcome says where it stands
	awaited                  // it has not succeeded in the job that its run follows
	away                     // its member was absent when the roll started
	letGo                    // by a person, here or in a job before
)

func (p *Part) succeeded() bool { return p.outcome == Succeeded }
func (p *Part) settled() bool   { return p.succeeded() || p.standing == letGo }

// name returns what people call a row: its item, or its member in a roll.
func (p *Part) name() string { return cmp.Or(p.Text, p.Member) }

// rows returns a row for each item or member of a run, by index; none if it has never got its list.
func (r *Run) rows() []*Part {
	all := slices.Concat(r.carried, r.Parts, r.aside)
	if r.marks != nil {
		all = r.marks.currentRows()
		for i, p := range all {
			if !p.settled() && (p.standing != away || r.completes) {
				all[i] = p.markedBy(r, r.results)
			}
		}
	} else if len(r.Parts) == 0 {
		for i, item := range r.again {
			all = append(all, &Part{Item: item})
			if i < len(r.pinned) {
				all[len(all)-1].Member = r.pinned[i]
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *Part) int { return a.Index - b.Index })
	return all
}

// hasList reports whether a run that has ended has fanned out, if only to an empty list.
func (r *Run) hasList() bool {
	return r.FansOut() && (len(r.rows()) > 0 || (r.Outcome == Succeeded && r.marks == nil))
}

// markedDone returns a row as a success, with some results in place of those that it has written.
// It keeps the exit code of its last attempt.
func (p *Part) markedDone(results map[string]string) *Part {
	return &Part{
		Item: p.Item, Member: p.Member, N: p.N, outcome: Succeeded,
		result: Result{Exit: p.result.Exit, Results: merged(p.result.Results, results)},
	}
}

// markedBy is markedDone for the repair with which a person marks a row.
func (p *Part) markedBy(repair *Run, results map[string]string) *Part {
	marked := p.markedDone(results)
	marked.marker = repair
	return marked
}

// totalOf returns the length of the list that some rows belong to.
func totalOf(rows []*Part) (total int) {
	for _, p := range rows {
		total = max(total, p.Total)
	}
	return total
}

// pick returns the rows that have some names, or else those indexes. Among numbers, an index needs a #.
func pick(rows []*Part, names []string) (picked []*Part) {
	numbers := slices.ContainsFunc(rows, func(p *Part) bool { return strings.Trim(p.name(), "0123456789") == "" })
	for _, name := range names {
		found := where(rows, func(p *Part) bool { return p.name() == name })
		if index, marked := strings.CutPrefix(name, "#"); found == nil && (marked || !numbers) {
			found = where(rows, func(p *Part) bool { return strconv.Itoa(p.Index) == index })
		}
		picked = append(picked, found...)
	}
	return picked
}

// incomplete reports whether a run lacks an item that has not failed in it. Members that were away do not count.
func (r *Run) incomplete() bool {
	return slices.ContainsFunc(r.aside, func(p *Part) bool { return !p.settled() && p.standing != away }) ||
		slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.cancelled != 0 && !p.succeeded() })
}

// standsForDate reports whether the end of a run counts for wait_for and finish_by, which that of a few items does not.
func (r *Run) standsForDate() bool { return r.tree.root.only == nil && !r.completes }

// closeByRows ends a run in which nothing has failed.
func (s *Scheduler) closeByRows(r *Run) {
	if r.incomplete() {
		s.close(r, Failed, "incomplete")
	} else {
		s.close(r, Succeeded, "")
	}
}

// NoteAway gives a roll that has just started a row for each matching member that is absent. It fails if one has
// a part too, or could never have had one, or if a healthy member has no row.
func (s *Scheduler) NoteAway(r *Run, members []string) (err error) {
	for i, m := range members {
		item := Item{Index: len(r.Parts) + i, Total: len(r.Parts)}
		r.aside = append(r.aside, &Part{Item: item, Member: m, standing: away})
		if pick(r.Parts, []string{m}) != nil || !r.Def.Everywhere || !s.member(m).HasTags(r.Def.On) {
			err = fmt.Errorf("%s was not missing", m)
		}
	}
	for _, m := range s.Members {
		if r.FansOut() && r.Def.Everywhere && !m.Faulty && s.matches(r, m) && pick(r.rows(), []string{m.Name}) == nil {
			err = fmt.Errorf("%s was missing too", m.Name)
		}
	}
	return err
}

func (r *Run) lacksMembers() bool {
	return slices.ContainsFunc(r.rows(), func(p *Part) bool { return p.standing == away })
}

// CancelItems ends some parts of an open run without a retry. The others continue.
func (s *Scheduler) CancelItems(r *Run, names []string) {
	for _, p := range pick(r.Parts, names) {
		if p.State != Ended {
			p.cancelled = cmp.Or(p.cancelled, s.Now)
			p.provisional = false
		}
		if p.waits() {
			p.State = Ended
			p.outcome = Cancelled
		}
	}
	if !s.recalling && len(r.Parts) > 0 {
		s.moveOn(r)
		s.settle(r.Job)
	}
}
