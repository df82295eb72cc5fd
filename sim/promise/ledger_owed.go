package promise

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file derives from definitions and requests which executions are owed. It never reads what the state has decided.

// work is what an execution is for.
type work struct {
	task
	owed      bool // no run for other work makes it needless
	firm      bool // it is owed, and not only because a command reads its date
	ownDate   bool // a person or a backfill chose its date
	someItems bool // a person chose the items of its root
	unknown   bool // it continues something from before the history, so the other fields may be wrong
}

// isOwn reports whether work has values, items or a date that the next due time will not have.
func (w work) isOwn() bool { return w.subject != "" || w.chain != 0 || w.ownDate }

// task identifies a piece of work among those of a job.
type task struct {
	day     schedule.Date
	subject string // the booking or the given values of its root; "": that has none of its own

	dueOfRoot int64        // if each due time of the date counts; else 0
	chain     execution.ID // its root, if it or an execution before it has got results or items; else 0
}

// covers reports whether a success of p does other too. A task without a due time or a chain is for any.
func (p task) covers(other task) bool {
	return p.day == other.day && p.subject == other.subject &&
		cmp.Or(other.dueOfRoot, p.dueOfRoot) == p.dueOfRoot && cmp.Or(other.chain, p.chain) == p.chain
}

func (p task) String() string {
	if p.subject == "" {
		return p.day.String()
	}
	return p.day.String() + " with" + p.subject
}

// sameWork reports whether a success of one of two executions of a job makes the other needless.
func (x *executionFacts) sameWork(y *executionFacts) bool { return x.task == y.task }

// handedWork returns the work that the parents hand to the job that an event adds to the outbox. A join is owed if any
// parent is. The end that has just decided the join stands in for parents that the state has forgotten.
func (r *reader) handedWork(added *orrerypb.Event) (w work) {
	v := r.job(added).current()
	if v == nil || len(v.def.Needs) < 2 {
		return r.ended
	}
	for _, parent := range r.latestEnds(v.def.Needs, execution.ID(added.GetRoot())) {
		from := parent.work
		if parent.mayHaveLeftHistory() {
			from = r.ended
		}
		w.owed = w.owed || from.owed
		w.firm = w.firm || from.firm
		w.chain = cmp.Or(w.chain, from.chain)
	}
	return w
}

// workOf returns what an execution is for. birth is its first event, or that of its creation.
func (r *reader) workOf(x *executionFacts, birth *orrerypb.Event) (w work) {
	origin := x.repairs
	if x.cause == execution.CauseChain {
		origin = r.byID[x.root]
	}
	switch {
	case origin != nil:
		w = origin.work
		w.owed = w.owed || x.owed // an edit may have made the run before it owed
		w.firm = w.firm || x.firm
		w.chain = cmp.Or(w.chain, x.chain)
	case x.cause == execution.CauseChain, x.cause == execution.CauseRepair, x.version == nil:
		w.unknown = true
	case x.cause == execution.CauseBooking:
		w.subject = " the booking " + birth.GetName()
	default:
		w.subject = x.ownValues(x.version)
		w.someItems = x.named != nil
		w.ownDate = r.isForAnotherDay(x)
	}
	if x.date != 0 {
		w.day = x.date
	}
	if x.version != nil && x.repairs == nil {
		w = r.refine(w, x)
	}
	w.ownDate = w.ownDate || birth.GetBackfill() != 0
	w.firm = w.firm || w.isOwn() || (w.day != 0 && r.isDated(x.job)) || r.inPipeline(x.job)
	w.owed = w.owed || w.firm || r.owesReadDate(x.job, w.day)
	return w
}

// ownValues describes the given values of an execution that are not the defaults of a version, and its chosen items.
func (x *executionFacts) ownValues(v *version) (text string) {
	for _, name := range slices.Sorted(maps.Keys(x.given)) {
		param, declared := v.def.Params[name]
		ofOtherJob := !declared && x.ofBackfill()
		if !ofOtherJob && (param.Default == nil || *param.Default != x.given[name]) {
			text += fmt.Sprintf(" %s=%q", name, x.given[name])
		}
	}
	for _, name := range slices.Sorted(slices.Values(x.original().named)) {
		text += " the item " + name
	}
	return text
}

// isForAnotherDay reports whether a person has run a job for a date other than today's.
func (r *reader) isForAnotherDay(x *executionFacts) bool {
	if x.cause != execution.CauseManual || x.date == 0 {
		return false
	}
	o, err := r.timetableOf(x.job.revision(x.version))
	return err == nil && x.date != o.dateFor(x.created.stamp)
}

// isDated reports whether each date of a job counts: it, or a job after it, has for_date, finish_by or a waiter.
func (r *reader) isDated(j *jobFacts) bool {
	if r.dated == nil {
		r.dated = r.jobsUpTo(datedBy)
		r.dateRead = r.jobsUpTo(dateReadBy)
	}
	return j.current() != nil && r.dated[j.current().def.Name]
}

// owesReadDate reports whether a job owes a date only because it, or a job after it, reads its date. One success is
// enough for that.
func (r *reader) owesReadDate(j *jobFacts, date schedule.Date) bool {
	done := max(j.backlog.done, schedule.Date(j.initial.GetDoneDate()))
	return date != 0 && date != done &&
		j.current() != nil && !r.isDated(j) && r.dateRead[j.current().def.Name]
}

// datedBy returns the jobs whose dates count because of a definition.
func datedBy(def job.Job) []job.Need {
	if def.ForDate != 0 || def.FinishBy != "" {
		return append([]job.Need{{Job: def.Name}}, def.WaitFor...)
	}
	return def.WaitFor
}

// dateReadBy returns the job of a definition whose options name the date, or else nothing.
func dateReadBy(def job.Job) []job.Need {
	options := fmt.Sprint(def.ExecutorConfig)
	if strings.Contains(options, "ORRERY_DATE") || strings.Contains(options, `param "date"`) {
		return []job.Need{{Job: def.Name}}
	}
	return nil
}

// jobsUpTo calls selects on the current definition of each job. It returns the names of the selected jobs and of all
// jobs that those need, directly or not. For example, if load is selected and needs export, it returns both.
func (r *reader) jobsUpTo(selects func(job.Job) []job.Need) map[string]bool {
	needs := map[string][]job.Need{}
	var found []job.Need
	for _, j := range r.jobs {
		if v := j.current(); v != nil {
			needs[v.def.Name] = v.def.Needs
			found = append(found, selects(v.def)...)
		}
	}
	dated := map[string]bool{}
	for ; len(found) > 0; found = found[1:] {
		if name := found[0].Job; !dated[name] {
			dated[name] = true
			found = append(found, needs[name]...)
		}
	}
	return dated
}

// inPipeline reports whether a job takes the items of another, or hands on its own.
func (r *reader) inPipeline(j *jobFacts) bool {
	if r.piped != nil {
		return r.piped[j]
	}
	r.piped = map[*jobFacts]bool{}
	for _, next := range r.jobs {
		if v := next.current(); v != nil && followsItems(v.def, v.def.Each.From) {
			if first := r.ledger.named(v.def.Each.From, r.point); first != nil && first.def.FansOut() {
				r.piped[first.job] = true
				r.piped[next] = true
			}
		}
	}
	return r.piped[j]
}
