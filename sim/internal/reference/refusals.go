package reference

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Each method here returns why a request about runs must be refused now, or nil if it must be accepted. None changes
// anything. A run or a backfill is nil if there has never been one with the id that was asked for.

var (
	errNoRun     = errors.New("there is no such run")
	errElsewhere = errors.New("the job runs elsewhere")
)

// maxBackfilled is how many runs a backfill may begin with.
const maxBackfilled = 512

// CheckJob answers a request that only needs its job to exist, such as a ping or a toggle.
func (s *Scheduler) CheckJob(name string) error {
	if s.named[name] == nil {
		return fmt.Errorf("there is no job %s", name)
	}
	return nil
}

// CheckRun answers [Scheduler.RunByHand].
func (s *Scheduler) CheckRun(name string, values map[string]string, items []string) error {
	j := s.named[name]
	switch {
	case j == nil:
		return s.CheckJob(name)
	case j.Elsewhere:
		return errElsewhere
	case j.Disabled && j.Compat == scenario.CompatDkron && j.Schedule.Needs == nil:
		return errors.New("by Dkron's rules, a disabled job does not run")
	}
	return cmp.Or(j.checkValues(values), j.checkItems(items))
}

// checkValues refuses a missing or unknown value.
func (v *Version) checkValues(values map[string]string) error {
	if len(v.declared(values)) < len(values) {
		return errors.New("a value has no parameter")
	}
	for _, p := range v.Params {
		if cmp.Or(values[p.Name], p.Default) == "" {
			return fmt.Errorf("parameter %s has no value", p.Name)
		}
	}
	return nil
}

// checkItems refuses items that a job cannot have. Without a list of its own, it takes any.
func (v *Version) checkItems(names []string) error {
	switch {
	case len(names) > 0 && !v.fansOut() && !v.Everywhere:
		return errors.New("the job has no items")
	case !v.Each.Given() || v.Each.From != "":
		return nil
	}
	return checkNames(rowsOf(v.ownList()), names)
}

// checkNames requires that each name stands for one row.
func checkNames(rows []*Part, names []string) error {
	for _, name := range names {
		if n := len(pick(rows, []string{name})); n != 1 {
			return fmt.Errorf("%d items have the name %s", n, name)
		}
	}
	return nil
}

// CheckBook answers [Scheduler.Book]. A repeated key is accepted, and changes nothing.
func (s *Scheduler) CheckBook(name string, b Booking) error {
	j := s.named[name]
	if j == nil {
		return s.CheckJob(name)
	}
	switch err := j.checkValues(b.Values); {
	case err != nil, j.bookings.repeats(b, s.Now):
		return err
	case j.Elsewhere:
		return errElsewhere
	case j.over || s.Now >= j.Expires:
		return errors.New("the job runs no more")
	case j.bookings.index(b.Key) >= 0, j.bookings.heldIndex(b.Key) >= 0, s.startsAtOnce(j, b):
		return nil
	}
	return s.checkQuota(j.Scope, quota{bookings: 1})
}

// startsAtOnce reports whether a new booking would not have to wait.
func (s *Scheduler) startsAtOnce(j *Job, b Booking) bool {
	first := len(j.bookings.waiting) == 0 || j.bookings.waiting[0].At > s.Now
	return cmp.Or(b.At, s.Now) <= s.Now && first &&
		!s.paused && !j.Disabled && !s.held(j, s.Now) && s.takesBooking(j)
}

// CheckCancelBooking answers [Scheduler.CancelBooking]. To cancel a discarded booking again changes nothing.
func (s *Scheduler) CheckCancelBooking(name, key string) error {
	if j := s.named[name]; j != nil && j.bookings.index(key) < 0 && j.bookings.heldIndex(key) < 0 && !j.bookings.discarded[key] {
		return errors.New("no booking with that key waits")
	}
	return s.CheckJob(name)
}

// CheckBackfill answers [Scheduler.Backfill].
func (s *Scheduler) CheckBackfill(request scenario.Backfill, values map[string]string) error {
	total, used := 0, map[string]string{}
	for i, name := range request.Jobs {
		j := s.named[name]
		switch {
		case j == nil:
			return s.CheckJob(name)
		case j.Elsewhere:
			return errElsewhere
		case slices.Contains(request.Jobs[:i], name):
			return fmt.Errorf("it names %s twice", name)
		case request.Parallel > 1 && j.Overlap != scenario.OverlapAllow:
			return errors.New("parallel needs overlap: allow")
		}
		if err := j.checkValues(j.declared(values)); err != nil {
			return err
		}
		dues := s.pastDues(j, request)
		if dues == nil {
			return fmt.Errorf("%s has no past due time on those dates", name)
		}
		total += len(dues)
		maps.Copy(used, j.declared(values))
	}
	switch {
	case total > maxBackfilled:
		return fmt.Errorf("it has more than %d runs", maxBackfilled)
	case len(used) < len(values):
		return errors.New("a value has no parameter")
	}
	return nil
}

// CheckRerunEarly answers [Scheduler.RerunEarly].
func (s *Scheduler) CheckRerunEarly(name string) error {
	if j := s.named[name]; j != nil && (j.early == 0 || s.Now-j.early >= day) {
		return errors.New("it has no recent early runs")
	}
	return s.CheckJob(name)
}

// CheckCancelBackfill answers [Scheduler.CancelBackfill].
func (s *Scheduler) CheckCancelBackfill(b *Backfill) error {
	if !slices.Contains(s.backfills, b) {
		return errors.New("it is not in progress")
	}
	return nil
}

// CheckCancel answers [Scheduler.Cancel], or with items [Scheduler.CancelItems].
func (s *Scheduler) CheckCancel(r *Run, items []string) error {
	switch {
	case r == nil:
		return errNoRun
	case r.Phase == Closed && (len(items) > 0 || !s.mayStillRun(r)):
		return errors.New("it has ended")
	case len(items) > 0 && !r.FansOut():
		return errors.New("it has no items")
	case slices.ContainsFunc(pick(r.Parts, items), func(p *Part) bool { return p.State == Ended }):
		return errors.New("the item has ended")
	}
	return checkNames(r.Parts, items)
}

// mayStillRun reports whether a silent member may come back with a process of a run.
func (s *Scheduler) mayStillRun(r *Run) bool {
	return r.stopping == "" && !r.Job.deleted &&
		slices.ContainsFunc(r.Parts, s.isLostUnheard)
}

// CheckRelease answers [Scheduler.Release].
func (s *Scheduler) CheckRelease(r *Run) error {
	switch {
	case r == nil:
		return errNoRun
	case r.asks():
		return errors.New("no release waives an approval")
	case r.Def.Elsewhere || !s.Holds(r):
		return errors.New("it neither waits for other jobs nor is held")
	}
	return nil
}

// CheckAnswer answers [Scheduler.Answer]. who is "" for a caller without a name.
func (s *Scheduler) CheckAnswer(r *Run, approve bool, who string) error {
	switch {
	case r == nil:
		return errNoRun
	case !r.asks():
		return errors.New("it does not wait for an approval")
	case approve && r.Job.Approval.SecondPerson && slices.Contains([]string{"", r.starter, r.tree.root.starter}, who):
		return errors.New("it needs a second person")
	}
	return nil
}

// CheckRepair answers [Scheduler.Repair].
func (s *Scheduler) CheckRepair(r *Run, how Repair) error {
	if r == nil {
		return errNoRun
	}
	r = how.target(r)
	switch {
	case r.Job.deleted:
		return errors.New("its job was deleted")
	case r.Phase != Closed:
		return errors.New("it has not ended")
	case r.Through != 0:
		return errors.New("skipped due times need a backfill")
	case r.withdrawn(), r.repairedBy != nil, !how.Done && s.hasRunAfterRedo(r):
		return errors.New("another run has taken its place")
	case r.Job.Elsewhere && !how.Done && r.Outcome != Succeeded:
		return errElsewhere
	case how.Skip && (!how.Done || how.Items == nil):
		return errors.New("only items that are marked as done can be skipped")
	case how.Done && r.doer != nil && s.isOpen(r.doer.tree):
		return errors.New("the chain that has done its work has not ended")
	case how.Redo:
		return s.checkRedo(r, how)
	case how.Items != nil:
		return r.checkItemRepair(how)
	case r.Outcome == Succeeded:
		return s.checkRepairAfter(r, how)
	case !how.Done && r.onlyAwaits():
		return errors.New("it only lacks items that have not succeeded in the job before")
	}
	return nil
}

// checkRepairAfter answers the repair of a success, which is for the runs after it, or for members that were away.
func (s *Scheduler) checkRepairAfter(r *Run, how Repair) error {
	switch broken := s.brokenAfter(r); {
	case (r.lacksMembers() || len(r.lacking) > 0) && !r.Job.Each.Given() && (how.Done || broken == nil):
		return nil
	case how.Done, how.Values != nil:
		return errors.New("it has succeeded")
	case broken == nil:
		return errors.New("it has succeeded, and nothing after it needs a repair")
	}
	return nil
}

func (r *Run) checkItemRepair(how Repair) error {
	rows := r.currentRows()
	if len(rows) == 0 || !r.FansOut() || !r.Job.fansOut() || r.Job.Each.Given() != (rows[0].key != "") {
		return errors.New("it has no items that its job could run")
	}
	parent := r.Job.followedAmong(r.tree.handing)
	for _, p := range pick(rows, how.Items) {
		if p.settled() {
			return fmt.Errorf("%s needs no repair", p.name())
		}
		if !how.Done && p.standing == awaited && parent != nil && !parent.rowOf(p.Item).settled() {
			return fmt.Errorf("%s has not succeeded in the job before", p.name())
		}
	}
	return checkNames(rows, how.Items)
}

// CheckDismiss answers [Scheduler.Dismiss].
func (s *Scheduler) CheckDismiss(name string, r *Run, date string) error {
	j := s.named[name]
	if j == nil {
		return s.CheckJob(name)
	}
	work := where(j.trouble.undone, func(u undone) bool { return u.isOf(r, date) })
	retried := func(u undone) bool { return u.run.repairedBy != nil && u.run.repairedBy.Phase != Closed }
	switch late := j.trouble.late; {
	case slices.ContainsFunc(work, retried):
		return errors.New("a retry of that work has not ended")
	case work == nil && (late == "" || r != nil || cmp.Or(date, late) != late):
		return errors.New("the job has no such undone work")
	}
	return nil
}
