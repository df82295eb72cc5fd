package promise

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file checks that a restored state has the owed work from the time since its snapshot. It tells work apart by
// what the logs say was due or requested, and never by the state's digests. Bookings are left to never-twice.

// duty is one piece of work of a job, in any epoch. A repair has the duty of its original, and a job in a chain has
// that of the root, with its own uid.
type duty struct {
	uid    uint64
	date   int32
	due    int64  // 0: a person has asked for it
	values string // that the person gave
}

// dutyRun is an execution, or the record of a span of skipped due times.
type dutyRun struct {
	duty
	id        uint64
	job       string
	rootUID   uint64
	given     map[string]string // to its root
	isManual  bool              // its own cause
	createdNs int64
	lastDue   int64 // of a span; otherwise 0
	outcome   execution.Outcome
	reason    execution.Reason
	isLetGo   bool // a person has dismissed it, or cleared the history
}

// pastWork is what all logs up to a break say about the work that is not booked.
type pastWork struct {
	byJob   map[uint64][]*dutyRun
	byID    map[uint64]*dutyRun      // the latest with each id
	written map[uint64]time.Duration // when each job was last written
}

// undoneIn returns what attention lists about each job of a state, by uid.
func undoneIn(state *store.State, now int64) map[uint64][]*orrerypb.Concern {
	all := map[uint64][]*orrerypb.Concern{}
	for _, view := range jobsOf(state) {
		uid := view.GetRecord().GetUid()
		ask := &orrerypb.AttentionRequest{Job: view.GetRecord().GetJob().GetName(), NowNs: now}
		for _, c := range state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: ask}}).GetConcerns() {
			if c.GetUid() == uid {
				all[uid] = append(all[uid], c)
			}
		}
	}
	return all
}

// readPastWork reads the logs before a break.
func readPastWork(b *Break) *pastWork {
	w := &pastWork{byJob: map[uint64][]*dutyRun{}, byID: map[uint64]*dutyRun{}, written: map[uint64]time.Duration{}}
	breaks := b.earlier
	for i := range b.before.Commits {
		for ; len(breaks) > 0 && breaks[0].firstCommit() <= i; breaks = breaks[1:] {
			w.addGuesses(&breaks[0])
		}
		if c := &b.before.Commits[i]; admitted(c) {
			w.read(c)
		}
	}
	return w
}

// addGuesses adds the executions that a restore has made up for due times, so that their repairs are understood.
func (w *pastWork) addGuesses(b *Break) {
	for _, uid := range slices.Sorted(maps.Keys(b.concerns)) {
		for _, c := range b.concerns[uid] {
			if u := c.GetUndone(); u.GetExecution() != 0 && u.GetSubject() == 0 && w.byID[u.GetExecution()] == nil {
				w.add(&dutyRun{duty: duty{uid: uid, date: u.GetDate(), due: u.GetOccurrence()}, id: u.GetExecution()})
			}
		}
	}
}

func (w *pastWork) add(run *dutyRun) {
	w.byID[run.id] = run
	w.byJob[run.uid] = append(w.byJob[run.uid], run)
}

func (w *pastWork) read(c *Commit) {
	for _, e := range c.Events {
		run := w.byID[e.GetExecution()]
		switch e.GetKind() {
		case store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled, store.EventJobDeleted:
			w.written[e.GetUid()] = c.At
		case store.EventHistoryCleared, store.EventAcknowledged:
			w.letGo(e)
		case store.EventExecutionCreated:
			if !c.learns() {
				w.create(c, e)
			}
		case store.EventExecutionClosed, store.EventSkipped:
			if e.GetSkippedToNs() != 0 {
				run = &dutyRun{duty: duty{uid: e.GetUid(), due: e.GetDueNs()}, lastDue: e.GetSkippedToNs()}
				w.add(run)
			}
			if run != nil && execution.Reason(e.GetReason()) != execution.ReasonRestored {
				run.outcome = cmp.Or(execution.Outcome(e.GetOutcome()), execution.OutcomeSkipped)
				run.reason = execution.Reason(e.GetReason())
			}
		}
	}
}

func (w *pastWork) letGo(e *orrerypb.Event) {
	if e.GetKind() == store.EventAcknowledged && e.GetReason() != reasonDismissed {
		return
	}
	for _, run := range w.byJob[e.GetUid()] {
		isMeant := cmp.Or(e.GetExecution(), run.id) == run.id && cmp.Or(e.GetDate(), run.date) == run.date
		run.isLetGo = run.isLetGo || isMeant
	}
}

func (w *pastWork) create(c *Commit, e *orrerypb.Event) {
	cause := execution.CauseKind(e.GetCause())
	run := &dutyRun{id: e.GetExecution(), job: e.GetJob(), createdNs: e.GetAtNs(), rootUID: e.GetUid()}
	switch origin := w.byID[cmp.Or(e.GetRepairs(), e.GetRoot())]; {
	case cause == execution.CauseScheduled, cause == execution.CauseCatchUp, cause == execution.CauseBackfill:
		run.due = e.GetDueNs()
	case cause == execution.CauseManual:
		run.isManual = true
		run.given = c.givenTo(run.id)
		if len(run.given) > 0 {
			run.values = fmt.Sprint(run.given)
		}
	case cause == execution.CauseBooking, origin == nil:
		delete(w.byID, run.id) // another cluster may have used the id
		return
	default:
		run.duty = origin.duty
		run.rootUID = origin.rootUID
		run.given = origin.given
	}
	run.uid = e.GetUid()
	run.date = cmp.Or(e.GetDate(), run.date)
	w.add(run)
}

// givenTo returns the values of the manual run with an id, which the commit has created.
func (c *Commit) givenTo(id uint64) map[string]string {
	for i, command := range c.Entry.GetCommands() {
		if manual := command.GetTrigger().GetManual(); manual != nil && c.Answers[i].GetExecution() == id {
			return manual.GetValues().GetPlain()
		}
	}
	return nil
}

// checkRestoredWork checks the state with which an epoch begins. Each due time since the snapshot of a job with
// for_date is done, still to come or listed. So is each owed failure and each manual run with values in the archive.
func (t *checker) checkRestoredWork() {
	b := t.began
	if b == nil || b.Restore == nil {
		return
	}
	w := readPastWork(b)
	unchanged := map[uint64]*jobFacts{}
	for _, view := range b.Restore.state.Jobs {
		uid := view.GetRecord().GetUid()
		j := t.ledger().byUID[job.UID(uid)]
		switch {
		case j == nil || j.initial == nil || !t.covers(j.name):
		case w.written[uid] >= b.Restore.Saved, j.versions[0].def.LatestOnly, j.versions[0].def.Elsewhere():
			t.noteOnce("without the work since a snapshot of jobs that were edited since, run elsewhere or have latest_only")
		default:
			unchanged[uid] = j
			t.checkDueSince(w, j, view.GetState().GetNextNs())
		}
	}
	for _, row := range b.Restore.rowsSinceSnapshot(b.At) {
		x := cmp.Or(row.GetExecution(), row.GetAccepted().GetExecution())
		for _, run := range w.byJob[x.GetUid()] {
			isSame := run.id == x.GetId() && run.createdNs == cmp.Or(x.GetFirstCreatedNs(), x.GetCreatedNs())
			if isSame && unchanged[run.uid] != nil && unchanged[run.rootUID] != nil {
				t.checkArchivedRun(w, run, x, unchanged[run.rootUID].versions[0].def)
			}
		}
	}
}

// checkDueSince checks the due times that a restore has decided, from the job's head in the snapshot on.
func (t *checker) checkDueSince(w *pastWork, j *jobFacts, head int64) {
	b, v := t.began, j.versions[0]
	o, err := t.ledger().timetableOf(v)
	if v.def.ForDate.Shift() == 0 || err != nil {
		return
	}
	isPause := func(n *orrerypb.NamedRecord) bool { return n.GetNamed().GetPause() != nil }
	if slices.ContainsFunc(t.Opening.Named, isPause) {
		t.noteOnce("without the due times since a snapshot that a pause may have dropped")
		return
	}
	until := t.stamp(b.Restore.at)
	if next := j.initial.GetNextNs(); next != 0 {
		until = min(until, next-1) // the rest is decided in the epoch
	}
	for due := head; due != 0 && due <= until; due = o.next(due) {
		t.checks++
		if p := (duty{uid: uint64(j.uid), date: int32(o.dateFor(due)), due: due}); !w.accountsFor(b, p) {
			t.violation(b.At, "%s was due at %s for %s, and after the restore at %s that is neither done, nor to come, nor listed",
				j.name, moment(t.wall(due)), schedule.Date(p.date), moment(b.Restore.at))
			return
		}
	}
}

// checkArchivedRun checks an execution of which the archive had the record x. root is the job that began its chain.
func (t *checker) checkArchivedRun(w *pastWork, run *dutyRun, x *orrerypb.ExecutionRecord, root job.Job) {
	hasValues := false
	for name, value := range run.given {
		preset := root.Params[name].Default
		hasValues = hasValues || preset == nil || *preset != value
	}
	what := ""
	switch {
	case isFailure(execution.Outcome(x.GetOutcome())) && (hasValues || (run.due != 0 && root.ForDate.Shift() != 0)):
		what = "its failure"
	case x.GetOutcome() == 0 && run.isManual && hasValues:
		what = "its request"
	default:
		return
	}
	t.checks++
	if b := t.began; !w.accountsFor(b, run.duty) {
		t.violation(b.At, "execution %d of %s is owed, and the archive had %s at %s, but it is neither done, nor open, nor listed",
			run.id, run.job, what, moment(b.At))
	}
}

// accountsFor reports whether a duty was settled before a break, or is open or listed after it.
func (w *pastWork) accountsFor(b *Break, p duty) bool {
	ids := map[uint64]bool{}
	isSkipped, isDateDone := false, false
	for _, run := range w.byJob[p.uid] {
		succeeded := run.outcome == execution.OutcomeSucceeded
		isDateDone = isDateDone || (succeeded && run.date == p.date && run.values == "")
		inSpan := run.due <= p.due && p.due <= run.lastDue
		isForDate := run.due == 0 && run.lastDue == 0 && run.date == p.date && run.values == p.values
		if run.duty != p && !inSpan && !isForDate {
			continue
		}
		endedEarly := run.outcome == execution.OutcomeSkipped || run.outcome == execution.OutcomeCancelled
		isDropped := slices.Contains([]execution.Reason{execution.ReasonUser, execution.ReasonPaused, execution.ReasonRejected}, run.reason)
		if succeeded || run.isLetGo || (endedEarly && isDropped) {
			return true
		}
		isSkipped = isSkipped || (endedEarly && p.due != 0) // any other due time of the date makes up for it
		ids[run.id] = run.id != 0
	}
	isOpen := func(id execution.ID) bool { return ids[uint64(id)] }
	isListed := func(c *orrerypb.Concern) bool {
		u := c.GetUndone()
		isForDue := u.GetSubject() == 0 && (isSkipped || cmp.Or(u.GetOccurrence(), p.due) == p.due)
		isForValues := p.values != "" && fmt.Sprint(u.GetValues().GetPlain()) == p.values
		return c.GetDropped() > 0 || ids[u.GetExecution()] ||
			(u.GetOwed() && u.GetDate() == p.date && (isForValues || (p.values == "" && isForDue)))
	}
	return (isSkipped && isDateDone) || slices.ContainsFunc(b.opening.Open, isOpen) ||
		slices.ContainsFunc(b.concerns[p.uid], isListed)
}
