package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// counted compares each job's counts of successes and errors, and its history, with the
// executions closed since the history was cleared.
func counted(t *checker) {
	t.checkHistories()
	closed := map[job.UID]*Counter{}
	of := func(uid uint64) *Counter {
		c := closed[job.UID(uid)]
		if c == nil {
			c = &Counter{}
			closed[job.UID(uid)] = c
		}
		return c
	}
	if t.Opening != nil {
		for _, view := range t.Opening.Jobs {
			s := view.GetState()
			*of(s.GetUid()) = Counter{Successes: s.GetSuccessCount(), Errors: s.GetErrorCount()}
		}
	}
	ends := map[*executionFacts]int{}
	unknown := map[job.UID]bool{} // the jobs that count attempts from before the history
	for i := range t.Commits {
		for _, e := range t.Commits[i].Events {
			switch e.GetKind() {
			case store.EventHistoryCleared:
				*of(e.GetUid()) = Counter{}
			case store.EventAttemptResumed:
				if c := of(e.GetUid()); t.ledger().formerReopened[e] && c.Errors > 0 {
					c.Errors--
				}
			case store.EventExecutionClosed:
				x := t.ledger().byID[execution.ID(e.GetExecution())]
				if x == nil { // it was created before the history began
					x = &executionFacts{outcome: execution.Outcome(e.GetOutcome())}
					j := t.ledger().byUID[job.UID(e.GetUid())]
					unknown[j.uid] = slices.ContainsFunc(j.versions, (*version).followsDkron)
				}
				ends[x]++
				if ends[x] <= len(x.formerEnds) {
					continue // it is taken back
				}
				c := of(e.GetUid())
				successes, errors := x.tally()
				c.Successes = c.Successes + successes
				c.Errors = c.Errors + errors
			}
		}
	}
	for i := range t.Counters {
		c := &t.Counters[i]
		if unknown[c.UID] {
			t.noteOnce("without the jobs under compat: dkron that had an open run at the start")
			continue
		}
		t.checks++
		if want := of(uint64(c.UID)); c.Successes != want.Successes || c.Errors != want.Errors {
			t.violation(t.End, "%s counts %d successes and %d errors at the end, but had %d and %d",
				c.Job, c.Successes, c.Errors, want.Successes, want.Errors)
		}
	}
}

// jobHistory is the expected history of a job at an entry of the log.
type jobHistory struct {
	index   uint64 // of the entry that changed it last
	runs    int    // ended runs since the history was cleared
	skips   int
	failure uint64 // the latest
	void    bool   // it was taken back, so the latest is any other
	least   int    // the smallest number of runs that the history had to keep
	most    int    // the largest number of runs that it could keep, apart from the latest failure and those set aside

	unlimited bool // it sets no limit, and so keeps failures by age
	failures  int  // since then, as are the following
	others    int  // runs that did not fail, since the latest failure
}

// The limits of a job that sets none.
const (
	defaultHistory = 100
	mostByAge      = 10_000
)

// byAgeAtLeast returns how many runs a job without a limit must have: its failures, and the latest runs after them.
func (p *jobHistory) byAgeAtLeast() int {
	// Runs are kept by id, and may end in another order.
	return min(p.failures, mostByAge) + min(p.others, defaultHistory/2)
}

// jobHistories tracks the histories of all jobs through the log.
type jobHistories struct {
	byUID map[uint64][]jobHistory
	older map[uint64]bool
	ended map[uint64]bool // by execution
	ends  map[uint64]int  // how often each has
	until uint64          // the first entry that removed executions because of age or total size; 0: none
}

// checkHistories compares the job histories that clients read with the log, at the index
// the member had applied. The latest runs must be there in spite of later skips, and the
// latest failure in spite of later successes.
func (t *checker) checkHistories() {
	if t.API {
		return // the API does not show it
	}
	p := t.readJobHistories()
	for i := range t.Requests {
		r := &t.Requests[i]
		index := r.Response.GetIndex()
		for _, v := range r.Response.GetJobs() {
			s := v.GetState()
			past, known := p.at(s.GetUid(), index)
			if !known || !t.covers(s.GetName()) {
				continue
			}
			t.checks++
			fail := func(format string, args ...any) {
				args = append([]any{r.Client, moment(r.Answered), s.GetName()}, args...)
				t.violation(r.Answered, "%s read at %s that %s "+format, args...)
			}
			aside, owed := int(s.GetRunsAside()+s.GetSkipsAside()), t.keptForRepair(job.UID(s.GetUid()), index)
			kept, want := int(s.GetKept()-s.GetSkipsKept()-s.GetRunsAside()), min(past.runs, past.least)
			switch {
			case kept < want:
				fail("has %d runs in its history; %d had ended, of which it had to keep %d",
					kept, past.runs, past.least)
			case past.most > 0 && kept > past.most+1:
				fail("has %d runs in its history, which may keep %d and the latest failure", kept, past.most)
			case int(s.GetKept()-s.GetSkipsKept()) < past.byAgeAtLeast():
				fail("has %d runs in its history; with the failures that it keeps by age, it needs %d",
					s.GetKept()-s.GetSkipsKept(), past.byAgeAtLeast())
			case !past.unlimited && aside > owed && !s.GetMoved():
				fail("keeps %d executions beyond its limit; %d had left owed work undone", aside, owed)
			case (s.GetLastFailure() == past.failure) == past.void:
				fail("failed last in execution %d; it was %d", s.GetLastFailure(), past.failure)
			case int(s.GetSkipCount()) != past.skips:
				fail("was skipped %d times; it was %d", s.GetSkipCount(), past.skips)
			}
		}
	}
}

// keptForRepair returns how many executions a job may keep beyond its limit at an index, as their work is undone.
func (t *checker) keptForRepair(uid job.UID, index uint64) int {
	j := t.ledger().byUID[uid]
	if j == nil {
		return 0
	}
	return j.backlog.owedAt(index) + j.backlog.uncertain + int(j.initial.GetUndone()+uint64(j.initial.GetOpen()))
}

// at returns the expected history of a job at an index. It is unknown for executions from
// before the history began, and for those removed because of their age.
func (p *jobHistories) at(uid, index uint64) (past jobHistory, known bool) {
	all := p.byUID[uid]
	i, exact := slices.BinarySearchFunc(all, index, func(past jobHistory, index uint64) int {
		return cmp.Compare(past.index, index)
	})
	if !exact {
		i--
	}
	if i < 0 || p.older[uid] || (p.until != 0 && p.until <= index) {
		return jobHistory{}, false
	}
	return all[i], true
}

func (t *checker) readJobHistories() *jobHistories {
	p := &jobHistories{
		byUID: map[uint64][]jobHistory{}, older: map[uint64]bool{}, ended: map[uint64]bool{}, ends: map[uint64]int{},
	}
	for _, j := range t.ledger().jobs {
		p.older[uint64(j.uid)] = j.initial != nil
	}
	for i := range t.Commits {
		c := &t.Commits[i]
		for _, e := range c.Events {
			p.event(t, c.Index, e)
		}
	}
	return p
}

func (p *jobHistories) event(t *checker, index uint64, e *orrerypb.Event) {
	change := func(by func(past *jobHistory)) {
		all := p.byUID[e.GetUid()]
		past := jobHistory{}
		if n := len(all); n > 0 {
			past = all[n-1]
		}
		by(&past)
		if n := len(all); n > 0 && past.index == index {
			all[n-1] = past
			return
		}
		past.index = index
		p.byUID[e.GetUid()] = append(all, past)
	}
	switch e.GetKind() {
	case store.EventHistoryForgotten:
		p.until = cmp.Or(p.until, index)
	case store.EventHistoryCleared:
		change(func(past *jobHistory) {
			*past = jobHistory{
				index:     past.index,
				least:     past.least,
				most:      past.most,
				unlimited: past.unlimited,
			}
		})
	case store.EventJobPut:
		if v := t.ledger().byUID[job.UID(e.GetUid())].version(e.GetVersion()); v != nil {
			history := v.def.WithDefaults(v.config).History
			change(func(past *jobHistory) {
				past.unlimited = v.def.History == 0
				if !past.unlimited {
					past.failures = 0
					past.others = 0
				}
				past.least = min(cmp.Or(past.least, history), history)
				past.most = max(past.most, history)
			})
		}
	case store.EventSkipped, store.EventExecutionClosed:
		p.ended[e.GetExecution()] = true
		newer := t.ledger().byID[execution.ID(e.GetExecution())].newerAtEnd(p.ends[e.GetExecution()])
		p.ends[e.GetExecution()]++
		change(func(past *jobHistory) { past.closed(e, newer) })
	case store.EventAttemptResumed:
		if p.ended[e.GetExecution()] {
			delete(p.ended, e.GetExecution())
			change(func(past *jobHistory) { past.reopened(e) })
		}
	}
}

// newerAtEnd returns the field newer as of an execution's n-th end, counted from 0. x may be nil.
func (x *executionFacts) newerAtEnd(n int) execution.Outcome {
	switch {
	case x == nil:
		return execution.OutcomeNone
	case n < len(x.formerEnds):
		return x.formerEnds[n].newer
	}
	return x.newer
}

// closed adds an end. One that comes again does not replace a newer failure as the latest.
func (p *jobHistory) closed(e *orrerypb.Event, newer execution.Outcome) {
	switch {
	case e.GetKind() == store.EventSkipped:
		p.skips++
		return
	case e.GetOutcome() == uint32(execution.OutcomeFailed), e.GetOutcome() == uint32(execution.OutcomeLost):
		if !isFailure(newer) {
			p.failure = e.GetExecution()
			p.void = false
		}
		if p.unlimited {
			p.failures++
			p.others = 0
		}
	case p.unlimited:
		p.others++
	}
	p.runs++
}

// reopened takes a failure out of the history. What it has displaced does not return.
func (p *jobHistory) reopened(e *orrerypb.Event) {
	p.runs = min(p.runs, p.least) - 1
	p.failures = max(p.failures-1, 0)
	p.void = p.void || p.failure == e.GetExecution()
}
