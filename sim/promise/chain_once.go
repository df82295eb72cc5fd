package promise

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// chainOnce walks through the log with the current needs of all jobs. Each closed
// execution determines the decisions that must follow, and each decision must be one of
// these, taken once. At the end of the run none may be missing, and no child may have run
// before its parents ended.
func chainOnce(t *checker) {
	w := walkChains(t)
	for _, d := range w.required {
		w.checkRequired(d)
	}
	for _, x := range t.ledger().executions {
		if x.cause == execution.CauseChain && !w.decided[x] && t.Opening == nil && t.covers(x.job.name) {
			t.violation(x.created.at, "execution %d of %s was created at %s to run after others, but none had ended",
				x.id, x.job.name, moment(x.created.at))
		}
	}
}

func walkChains(t *checker) *chainWalk {
	w := &chainWalk{
		checker:       t,
		parents:       map[execution.ID][]*executionFacts{},
		decided:       map[*executionFacts]bool{},
		current:       map[job.UID]*version{},
		trees:         map[execution.ID]*tree{},
		requiredByKey: map[chainKey]*requiredDecision{},
	}
	for _, f := range t.ledger().facts {
		switch {
		case f.written != nil:
			w.written(f.written)
		case f.deleted != nil:
			w.deleted(f.deleted)
		case f.closed != nil && !f.closed.completes:
			w.closed(f.closed)
		case f.chained != nil:
			w.chained(f.chained, f.point)
		case f.repair != nil:
			tr := cmp.Or(w.trees[f.repair.root], &tree{root: f.repair.root})
			w.trees[tr.root] = tr
			if !f.repair.completes {
				tr.open++
			}
			tr.repaired = true
			w.adopt(tr, f.repair)
			if old := f.repair.repairs; old != nil && !slices.Contains(tr.chained, f.repair) {
				w.inherit(tr, f.repair, w.parents[old.id])
			}
		}
	}
	return w
}

// chainWalk is the state of chains at a point of the log.
type chainWalk struct {
	*checker
	current       map[job.UID]*version
	children      []*version // current versions with parents, by uid
	trees         map[execution.ID]*tree
	requiredByKey map[chainKey]*requiredDecision
	required      []*requiredDecision
	parents       map[execution.ID][]*executionFacts // of each child, and its repairs
	decided       map[*executionFacts]bool           // the children that a decision has created, required or not
}

// tree has the executions that follow from a root execution.
type tree struct {
	root     execution.ID
	open     int // open executions and missing decisions
	ended    []*executionFacts
	decided  []job.UID
	repaired bool
	chained  []*executionFacts // those with parents
}

// requiredDecision is a required chain decision.
type requiredDecision struct {
	key     chainKey
	child   *version
	parents []*executionFacts
	tree    *tree
	at      time.Duration
	taken   *chainDecision // nil: not yet taken
}

func (w *chainWalk) written(v *version) {
	w.deleted(v.job)
	w.current[v.job.uid] = v
	if len(v.def.Needs) > 0 {
		i, _ := slices.BinarySearchFunc(w.children, v.job.uid, byUID)
		w.children = slices.Insert(w.children, i, v)
	}
}

func (w *chainWalk) deleted(j *jobFacts) {
	delete(w.current, j.uid)
	w.children = slices.DeleteFunc(w.children, func(v *version) bool { return v.job == j })
}

func byUID(v *version, uid job.UID) int { return int(int64(v.job.uid) - int64(uid)) }

// dependents returns the jobs that run after the job called name.
func (w *chainWalk) dependents(name string) (found []*version) {
	for _, v := range w.children {
		if slices.ContainsFunc(v.def.Needs, func(n job.Need) bool { return n.Job == name }) {
			found = append(found, v)
		}
	}
	return found
}

// laterJobs returns the jobs that run after j, directly or not.
func (w *chainWalk) laterJobs(j *jobFacts) map[job.UID]bool {
	later := map[job.UID]bool{}
	for found := w.dependents(j.name); len(found) > 0; found = found[1:] {
		if next := found[0].job; !later[next.uid] {
			later[next.uid] = true
			found = append(found, w.dependents(next.name)...)
		}
	}
	return later
}

// adopt lets the later jobs that have run in another chain count in the tree of a mark as done.
func (w *chainWalk) adopt(tr *tree, mark *executionFacts) {
	for _, end := range mark.adopted {
		if uid := end.job.uid; w.laterJobs(mark.job)[uid] && !slices.Contains(tr.decided, uid) {
			tr.decided = append(tr.decided, uid)
			tr.ended = append(tr.ended, end)
		}
	}
}

// closed adds the decisions that must follow a closed execution.
func (w *chainWalk) closed(x *executionFacts) {
	dependents := w.dependents(x.job.name)
	if x.outcome == execution.OutcomeCancelled && x.backfill != nil && x.backfill.cancelled.before(x.closed) {
		dependents = nil
	}
	if x.job.deleted.before(x.closed) {
		dependents = nil // they need another job of that name
	}
	if x.taker != nil {
		dependents = nil // they follow the taker
	}
	if x.standsIn() {
		dependents = nil // it only lists a booking that a restore holds
	}
	tr := w.trees[x.root]
	if tr == nil {
		if len(dependents) == 0 {
			return
		}
		tr = &tree{root: x.root, open: 1}
		w.trees[x.root] = tr
	}
	if x.redoes && x.formerEnds == nil && !x.keepsFormerEnd() {
		later := w.laterJobs(x.job)
		tr.decided = slices.DeleteFunc(tr.decided, func(uid job.UID) bool { return later[uid] })
		tr.ended = slices.DeleteFunc(slices.Clone(tr.ended), func(y *executionFacts) bool { return later[y.job.uid] })
	}
	if x.keepsFormerEnd() {
		dependents = nil // and the end of its original stays
	} else if tr.repaired || x.formerEnds != nil {
		tr.ended = slices.DeleteFunc(slices.Clone(tr.ended), func(y *executionFacts) bool { return y.job == x.job })
	}
	if len(dependents) > 0 {
		tr.ended = append(tr.ended, x)
	}
	if !x.keepsFormerEnd() {
		w.handDown(tr, x)
	}
	for _, child := range dependents {
		if tr.repaired && slices.Contains(tr.decided, child.job.uid) {
			continue
		}
		needs := child.def.Needs
		met := satisfies(needs[0].On, x.outcome) && !(needs[0].On == job.NeedSuccess && x.partial())
		if len(needs) == 1 && (met || x.handsItemsTo(child.def)) {
			w.require(tr, child, x.id, []*executionFacts{x})
		}
	}
	tr.open--
	if tr.open == 0 && !w.followedUp(x) {
		w.joins(tr)
	}
}

// followedUp reports whether a follow-up was created with the end of an execution, so that its tree stays open.
func (w *chainWalk) followedUp(x *executionFacts) bool {
	return slices.ContainsFunc(w.ledger().followUps, func(y *executionFacts) bool {
		return y.root == x.root && x.closed.before(y.created) && x.closed.stamp == y.created.stamp
	})
}

// joins adds the decisions for jobs with several needs once a tree has nothing open.
func (w *chainWalk) joins(tr *tree) {
	for _, x := range tr.ended {
		for _, child := range w.dependents(x.job.name) {
			if len(child.def.Needs) < 2 || slices.Contains(tr.decided, child.job.uid) {
				continue
			}
			if parents, ok := joined(child.def, tr.ended); ok {
				w.require(tr, child, tr.root, parents)
			}
		}
	}
}

// joined reports whether the outcomes in a tree satisfy a job with several needs, and
// returns the executions of its parents.
func joined(def job.Job, ended []*executionFacts) (parents []*executionFacts, ok bool) {
	met := 0
	for _, need := range def.Needs {
		if slices.ContainsFunc(ended, func(x *executionFacts) bool {
			return x.job.name == need.Job && (satisfies(need.On, x.outcome) || x.handsItemsTo(def))
		}) {
			met++
		}
	}
	for _, x := range ended {
		if slices.ContainsFunc(def.Needs, func(n job.Need) bool { return n.Job == x.job.name }) {
			parents = append(parents, x)
		}
	}
	return parents, met == len(def.Needs) || (def.Join == job.JoinAny && met > 0)
}

// satisfies reports whether an outcome satisfies a need.
func satisfies(on job.NeedOn, outcome execution.Outcome) bool {
	switch on {
	case job.NeedSuccess:
		return outcome == execution.OutcomeSucceeded
	case job.NeedFailure:
		return outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost
	case job.NeedLost:
		return outcome == execution.OutcomeLost
	}
	return true
}

func (w *chainWalk) require(tr *tree, child *version, parent execution.ID, parents []*executionFacts) {
	d := &requiredDecision{
		key: chainKey{parent, child.job.uid}, child: child, parents: parents, tree: tr,
		at: parents[len(parents)-1].closed.at,
	}
	tr.open = tr.open + 1
	tr.decided = append(tr.decided, child.job.uid)
	w.requiredByKey[d.key] = d
	w.required = append(w.required, d)
}

// chained compares a decision with the required ones.
func (w *chainWalk) chained(s *chainDecision, p point) {
	x := s.child
	d := w.requiredByKey[s.key]
	w.decided[x] = true
	switch {
	case d == nil:
		if w.covers(x.job.name) {
			w.violation(p.at, "execution %d of %s was created at %s to run after execution %d, which does not qualify",
				x.id, x.job.name, moment(p.at), s.key.parent)
		}
		return
	case d.taken != nil:
		if w.covers(x.job.name) {
			w.violation(p.at,
				"execution %d of %s was created at %s to run after execution %d, as execution %d was before",
				x.id, x.job.name, moment(p.at), s.key.parent, d.taken.child.id)
		}
		d.tree.open++ // it will close twice
		return
	}
	d.taken = s
	w.inherit(d.tree, x, d.parents)
	w.checkRefusal(x)
}

// checkRefusal checks the reason for refusing a child against the state of the job at
// that time.
func (w *chainWalk) checkRefusal(x *executionFacts) {
	v := w.current[x.job.uid]
	switch {
	case x.outcome != execution.OutcomeSkipped || !w.covers(x.job.name):
	case x.reason == execution.ReasonDeleted && v == nil:
	case x.reason == execution.ReasonDisabled && ((v != nil && v.def.Disabled) || x.job.detachedAt(x.closed)):
	case x.reason == execution.ReasonOver && v != nil &&
		(v.def.Ephemeral || (!v.def.ExpiresAt.IsZero() && v.def.ExpiresAt.UnixNano() <= x.closed.stamp)):
	case x.reason == execution.ReasonEarly && v != nil && v.def.StartsAt.UnixNano() > x.closed.stamp:
	case x.reason == execution.ReasonDeleted, x.reason == execution.ReasonDisabled, x.reason == execution.ReasonEarly:
		w.violation(x.closed.at, "execution %d of %s was skipped at %s because the job was %s, but it was not",
			x.id, x.job.name, moment(x.closed.at), x.reason)
	default:
		w.checkSkip(x)
	}
}

// checkRequired checks the result of a required decision.
func (w *chainWalk) checkRequired(d *requiredDecision) {
	name := d.child.job.name
	if !w.covers(name) {
		return
	}
	w.checks++
	if d.taken == nil {
		if d.at <= w.requiredUntil() {
			w.violation(d.at, "execution %d of %s ended at %s, but nothing was decided for %s; the run ended at %s",
				d.key.parent, d.parents[0].job.name, moment(d.at), name, moment(w.End))
		}
		return
	}
	for _, parent := range d.parents {
		if w.checkOrder(parent, d.taken.child) {
			return
		}
	}
}

// checkOrder checks that a child ran after its parent, and reports whether it found a
// violation. An attempt that was declared lost counts as ended, even if its process
// continued.
func (w *chainWalk) checkOrder(parent, child *executionFacts) bool {
	l := w.ledger()
	for _, c := range l.processes[child.id] {
		for _, p := range l.processes[parent.id] {
			if p.until() > c.Started && !w.lostBy(p, c.Started) {
				w.violation(c.Started,
					"execution %d of %s ran on %s at %s, before the end of execution %d of %s, which ran on %s %s",
					child.id, c.Job, c.Member, moment(c.Started), parent.id, p.Job, p.Member, w.span(p))
				return true
			}
		}
	}
	return false
}

// followsItems reports whether a definition asks for the items of a job.
func followsItems(def job.Job, name string) bool {
	_, isParam := def.Params[name]
	return def.Each.From == name && !isParam && slices.ContainsFunc(def.Needs, func(n job.Need) bool {
		return n.Job == name && (n.On == job.NeedSuccess || n.On == job.NeedAlways)
	})
}

// handsItemsTo reports whether an execution that has failed has items for a job all the same.
func (x *executionFacts) handsItemsTo(def job.Job) bool {
	if !isFailure(x.outcome) || !x.handsOnItems || !followsItems(def, x.job.name) {
		return false
	}
	succeeded := func(a *attempt) bool { return a.outcome == execution.OutcomeSucceeded && a.ended.before(x.closed) }
	for y := x; y != nil; y = y.repairs {
		if slices.ContainsFunc(y.attempts, succeeded) || (y.marked != nil && !y.marked.GetSkip()) {
			return true
		}
		if y.redoes {
			break
		}
	}
	return false
}
