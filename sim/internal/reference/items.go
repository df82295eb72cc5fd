package reference

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Item is what one part of a run is for: an element of its list, or one of its members. A repair keeps it.
type Item struct {
	Index, Total int
	Text         string // "" for a member

	key  string // of its results; "" for a member
	late bool   // its member was out of touch at the start, and does not count in Total
}

// maxItems is the length of the longest list.
const maxItems = 1024

// hasItems reports whether the parts of a run are items, each of which is placed by itself.
func (r *Run) hasItems() bool { return r.Def.Each.Given() }

// FansOut reports whether the parts of a run start one after the other, as far as parallel and stop_after say.
func (r *Run) FansOut() bool { return r.Def.fansOut() }

func (v *Version) fansOut() bool {
	return v.Each.Given() || v.Parallel.N > 0 || v.StopAfter > 0 || v.StopAfterPercent > 0
}

// items returns the items that a run would start with, and the rows that it would leave aside. A repair has those of
// its original, whatever the list would be now.
func (r *Run) items() (all []Item, aside []*Part, err error) {
	values, err := r.Values()
	if err != nil {
		return nil, nil, err
	}
	switch parent := r.itemSource(); {
	case r.repairsItems() && r.repair.Items != nil:
		all, aside = r.takeAgain(r.aside, parent)
	case r.repairsItems():
		arrived, rest := r.takeAvailable(r.aside, parent)
		all, aside = r.takeAgain(rest, parent)
		all = append(all, arrived...)
		slices.SortFunc(all, func(a, b Item) int { return a.Index - b.Index })
	case parent != nil:
		all, aside = r.takeAvailable(parent.awaitedRows(), parent)
	default:
		all, err = r.list(values)
		all, aside = r.withoutDoneByHand(all)
	}
	return all, aside, err
}

// withoutDoneByHand divides the items of a catch-up into those that are left, and the rows of those that people have run.
func (r *Run) withoutDoneByHand(all []Item) (left []Item, done []*Part) {
	for _, item := range all {
		var row *Part
		for _, t := range r.itemRuns {
			row = cmp.Or(row, t.successOf(r.Job, item))
		}
		if row == nil {
			left = append(left, item)
		} else {
			done = append(done, row)
		}
	}
	return left, done
}

// list returns the items that the definition of a run names, as far as a person has chosen them.
func (r *Run) list(values map[string]string) (all []Item, err error) {
	texts := r.Def.ownList()
	if from := r.Def.Each.From; from != "" && r.only != nil {
		texts = r.only
	} else if from != "" {
		list, isParam := values[from]
		if !isParam {
			list = r.handed(from)
		}
		if texts, err = readList(list); err != nil {
			return nil, err
		}
	}
	rows := rowsOf(texts)
	chosen := pick(rows, r.only)
	for _, p := range rows {
		if r.only == nil || slices.Contains(chosen, p) {
			all = append(all, p.Item)
		}
	}
	return all, nil
}

// ownList returns the items or shards that a definition lists itself.
func (v *Version) ownList() []string {
	texts := slices.Clone(v.Each.Items)
	for i := range v.Each.Shards {
		texts = append(texts, strconv.Itoa(i))
	}
	return texts
}

// rowsOf returns a row for each item of a list.
func rowsOf(texts []string) []*Part {
	distinct := len(slices.Compact(slices.Sorted(slices.Values(texts)))) == len(texts)
	var rows []*Part
	for i, text := range texts {
		rows = append(rows, &Part{Item: Item{Index: i, Total: len(texts), Text: text, key: text}})
		if !distinct {
			rows[i].key = strconv.Itoa(i)
		}
	}
	return rows
}

func (r *Run) repairsItems() bool {
	return (len(r.again) > 0 && r.again[0].key != "") || (len(r.aside) > 0 && r.aside[0].key != "") ||
		(len(r.carried) > 0 && r.carried[0].key != "")
}

// readList reads a JSON list of strings and numbers.
func readList(text string) (texts []string, err error) {
	var list []json.RawMessage
	if json.Unmarshal([]byte(text), &list) != nil || list == nil || len(list) > maxItems {
		return nil, fmt.Errorf("%.40q is not a list of up to %d items", text, maxItems)
	}
	for _, item := range list {
		texts = append(texts, strings.Trim(string(item), `"`))
	}
	return texts, nil
}

// LacksItems reports whether a run has nothing to start: its list is empty, or is none, or its member_of stands for
// several members. It ends when it would get its first member.
func (r *Run) LacksItems() bool {
	if !r.hasItems() {
		return len(r.parentMembers()) > 1
	}
	items, _, _ := r.items()
	return len(items) == 0
}

func (s *Scheduler) endWithoutItems(r *Run) {
	_, aside, err := r.items()
	if err != nil {
		s.close(r, Failed, "parameters")
		return
	}
	r.setAside(aside)
	s.closeByRows(r)
}

// addParts gives a run a part for each item, or else for each of some members. All wait for their turn.
func (r *Run) addParts(members []string) {
	items := r.again
	if r.hasItems() != r.repairsItems() { // its job has gained or lost each since the run that it repairs
		items = nil
		r.carried = nil
		r.aside = nil
	}
	if r.hasItems() {
		all, aside, _ := r.items() // see LacksItems
		items = all
		r.setAside(aside)
		members = make([]string, len(items))
	}
	for i, m := range members {
		p := &Part{Run: r, Member: m, State: Pending, Item: Item{Index: i, Total: len(members)}}
		r.Parts = append(r.Parts, p)
		if i < len(items) {
			p.Item = items[i]
		}
		if parent := r.itemSource(); parent != nil {
			p.source = parent.rowOf(p.Item)
		}
	}
}

// width returns how many of a total of parts may be due or running at once, and whether those are a canary: a batch
// that must succeed before more start.
func (r *Run) width(total int) (n int, canary bool) {
	succeeded := len(where(r.Parts, func(p *Part) bool { return p.succeeded() && p.N > 0 }))
	for _, batch := range r.Def.Canary {
		n += share(batch, total)
		if succeeded < n {
			return n - succeeded, true
		}
	}
	return share(r.Def.Parallel, total), false
}

// freeTurns returns how many more parts of a started run may be due or running. It is negative if too many are.
func (r *Run) freeTurns() int {
	width, _ := r.width(max(r.Parts[0].Total, len(r.Parts))) // the total of a recalled run may be unknown
	return width - len(where(r.Parts, func(p *Part) bool { return p.State <= Idle }))
}

// hasFailedEnough reports whether stop_after or a canary lets no more parts of a run start.
func (r *Run) hasFailedEnough() bool {
	total := r.Parts[0].Total
	limit := cmp.Or(r.Def.StopAfter, (total*r.Def.StopAfterPercent+99)/100)
	if _, canary := r.width(total); canary {
		limit = 1
	}
	failed := where(r.Parts, func(p *Part) bool { return p.State == Ended && (p.outcome == Failed || p.outcome == Lost) })
	return limit > 0 && len(failed) >= limit
}

// share returns how many of a total a step of parallel stands for.
func share(p scenario.Parallel, total int) int {
	switch {
	case p.Percent:
		return max(1, total*p.N/100)
	case p.N > 0:
		return min(p.N, total)
	}
	return total
}

// StartsWith returns how many attempts a run gets with its start on some members, at least one.
func (r *Run) StartsWith(members int) int {
	if r.hasItems() {
		return 1
	}
	width, _ := r.width(members)
	return max(1, width)
}

// makePartsDue lets the next parts of a run look for members. A part counts until it ends, also in a back-off.
// After stop_after failures, those that have not started are skipped.
func (s *Scheduler) makePartsDue(r *Run) {
	defer s.holdDeadline(r)
	if r.stopping != "" || r.Job.deleted || len(r.Parts) == 0 {
		return
	}
	s.returnPassedTurns(r)
	enough, free := r.hasFailedEnough(), r.freeTurns()
	for _, p := range r.Parts {
		switch {
		case enough && p.unstarted():
			r.halted = true
			p.State = Ended
			p.outcome = Skipped
		case p.State == Pending && free > 0:
			p.State = Idle
			p.retryAt = s.Now
			p.retryBy = s.Now
			free = free - 1
		}
	}
}

// unstarted reports whether a part still waits for its first attempt.
func (p *Part) unstarted() bool { return p.N == 0 && p.waits() }

func (p *Part) waits() bool { return p.State == Idle || p.State == Pending }

// Holds reports whether a run waits for other jobs or is held, or its parts that have not started are. A user may
// release it.
func (s *Scheduler) Holds(r *Run) bool {
	return r.Phase <= Held || slices.ContainsFunc(r.Parts, s.holdsPart)
}

// holdsPart reports whether a part must not start, as its run could not now. Retries go on, unless they have
// passed their turn.
func (s *Scheduler) holdsPart(p *Part) bool {
	return (p.unstarted() || (p.passed && p.waits())) && p.Run.FansOut() && s.mustHold(p.Run)
}

// holdDeadline stops the deadline of a run while parts of it are held, and lets it continue afterwards.
func (s *Scheduler) holdDeadline(r *Run) {
	held := slices.ContainsFunc(r.Parts, s.holdsPart)
	r.lastHeld = min(r.lastHeld, s.Now)
	if held {
		r.lastHeld = Never
	}
	switch {
	case held && r.Def.Deadline > 0:
		r.heldSince = cmp.Or(r.heldSince, s.Now)
	case r.heldSince != 0:
		r.heldFor += s.Now - r.heldSince
		r.heldSince = 0
	}
}

// keepResources makes a starting run hold the cluster's resources until it ends, if it rolls through its members.
func (s *Scheduler) keepResources(r *Run) {
	rolls := r.FansOut() && !r.hasItems() && len(r.Parts) > r.StartsWith(r.Parts[0].Total)
	r.keeps = rolls && s.usesClusterResource(r)
}

// absenceStep says when a part is given up whose member is not there at its turn. A retry waits for the longest
// back-off too. A part that was held has its turn when the hold ends.
func (s *Scheduler) absenceStep(p *Part) Step {
	patience, turn := s.misfireAfter(), p.retryBy
	if p.N > 0 {
		patience = max(patience, p.Run.Def.Backoff.Max)
	} else {
		turn = max(turn, min(p.Run.lastHeld, s.Now))
	}
	return Step{
		Subject{Kind: Strand, Job: p.Run.Job, Run: p.Run, Part: p},
		p.retryAt + patience,
		s.absenceNoticed(turn + patience),
	}
}

// GiveUp ends a part whose member was not there at its turn. It fails if the member could run it.
func (s *Scheduler) GiveUp(p *Part) (err error) {
	defer s.settle(p.Run.Job)
	if p.Run.hasItems() {
		return errors.New("an item waits for any member")
	}
	switch {
	case s.holdsPart(p):
		err = errors.New("it was held")
	case s.knownToBeThere(p):
		err = errors.New("it could run there")
	}
	s.endPart(p, cmp.Or(p.outcome, Lost), "")
	return err
}
