package reference

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// question asks a person whether a run may start.
type question struct {
	about    string // see Run.proposal; "": nobody was asked
	since    time.Duration
	approved bool
}

// maxAsking is how many runs of a job may wait for an approval, besides bookings and backfills.
const maxAsking = 100

// proposal describes all that an approval covers.
func (r *Run) proposal() string {
	v := r.Def
	values, _ := r.Values() // a run that lacks some fails once it is approved
	var items []Item
	if r.hasItems() {
		items, _, _ = r.items()
	}
	parents := mapped(r.parents, func(parent *Run) string { return fmt.Sprint(parent.number, parent.Outcome) })
	slices.Sort(parents)
	memberOf := mapped(r.parentsNamed(v.MemberOf), func(parent *Run) int { return parent.number })
	return fmt.Sprintln(v.Su, v.Secrets, v.Scope, v.On, v.Everywhere, memberOf, v.Canary, v.Parallel, v.StopAfter,
		v.StopAfterPercent, values, v.Each.Name, items, parents, r.Job.Approval.SecondPerson)
}

// asks reports whether a run waits for an approval.
func (r *Run) asks() bool { return r.Phase == Held && r.question.about != "" && !r.question.approved }

// ask reports whether a run lacks an approval of what it would run now, and then asks for one unless it has.
func (s *Scheduler) ask(r *Run) bool {
	if !r.Job.Approval.Required {
		r.question.about = ""
		return false
	}
	if about := r.proposal(); about != r.question.about {
		s.notifyQuestion(r)
		r.askedAgain = r.question.since != 0
		r.question = question{about: about, since: s.Now}
	}
	return !r.question.approved
}

// notifyQuestion notifies the approvers. Of the dates of a backfill that wait together, only the first does.
func (s *Scheduler) notifyQuestion(r *Run) {
	sibling := func(o *Run) bool { return o.number < r.number && o.backfill == r.backfill && o.asks() }
	if r.Def.NotifyOn != scenario.NotifyNever && (r.backfill == nil || !slices.ContainsFunc(r.Job.open, sibling)) {
		s.notify("approval", r.Job, r, r.Def.NotifyOn != "" || r.Def.wantsAlerts(), true)
	}
}

// asksTooMuch reports whether a new run finds too many that wait for an approval.
func (r *Run) asksTooMuch() bool {
	counts := func(o *Run) bool { return o.backfill == nil && o.Cause != Booked }
	return r.Job.Approval.Required && counts(r) && len(where(where(r.Job.open, counts), (*Run).asks)) >= maxAsking
}

// answeredBy returns until when a run waits for an approval; Never if it does not.
func (r *Run) answeredBy() time.Duration {
	if !r.asks() {
		return Never
	}
	return r.question.since + cmp.Or(r.Job.Approval.Within, day)
}

// Answer approves or rejects a run. It fails if that has not asked.
func (s *Scheduler) Answer(r *Run, approve bool) error {
	if !r.asks() {
		return errors.New("it did not wait for an approval")
	}
	defer s.settle(r.Job)
	if !approve {
		s.stop(r, "rejected")
		return nil
	}
	r.question.approved = true
	if !s.WaitsAgain(r) {
		s.pass(r)
	}
	return nil
}
