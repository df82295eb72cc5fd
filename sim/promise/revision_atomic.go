package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// revisionAtomic follows the head of each job, its first undecided due time, through the
// log. A decision starts at the head and sets the next one. A write keeps the head, with
// nothing due left before it, or sets a new one. So a due time that is lost, decided
// twice or decided under two versions shows up as a head that does not follow from the
// previous one, whatever the schedules are.
func revisionAtomic(t *checker) {
	w := &revisions{checker: t, jobs: map[job.UID]*jobHead{}}
	w.begin()
	for i := range t.Commits {
		c := &t.Commits[i]
		if !admitted(c) {
			continue
		}
		w.bases = basesOf(c)
		for _, e := range c.Events {
			w.event(c, e)
		}
	}
	for _, r := range t.ledger().revived {
		if t.covers(r.job.name) {
			t.violation(r.at, "%s is ephemeral and was decided at %s; it had succeeded at %s",
				r.job.name, moment(r.at), moment(r.over.at))
		}
	}
}

// revisions has the heads of all jobs at a point of the log.
type revisions struct {
	*checker
	jobs  map[job.UID]*jobHead
	bases map[headKey][]uint64 // for the current commit: the versions for which its commands decide
}

// jobHead is a job with its current version.
type jobHead struct {
	version  uint64
	disabled bool
	deleted  time.Duration
	gone     bool
	head     int64 // 0: none
	latest   int64 // decided so far
	under    uint64
}

// headKey is a head decided by a command.
type headKey struct {
	uid job.UID
	due int64
}

// basesOf returns the versions for which the commands of a commit decide heads. This
// includes refused decisions, which does no harm.
func basesOf(c *Commit) map[headKey][]uint64 {
	var bases map[headKey][]uint64
	add := func(uid, version uint64, d *orrerypb.Decision) {
		if d.GetDueNs() != 0 {
			if bases == nil {
				bases = map[headKey][]uint64{}
			}
			at := headKey{job.UID(uid), d.GetDueNs()}
			bases[at] = append(bases[at], version)
		}
	}
	for _, command := range c.Entry.GetCommands() {
		switch b := command.GetBody().(type) {
		case *orrerypb.Command_Fire:
			for _, item := range b.Fire.GetItems() {
				add(item.GetUid(), item.GetVersion(), item.GetDecision())
			}
		case *orrerypb.Command_PutJob:
			add(b.PutJob.GetBase().GetUid(), b.PutJob.GetBase().GetVersion(), b.PutJob.GetSettle())
		case *orrerypb.Command_DeleteJob:
			add(b.DeleteJob.GetBase().GetUid(), b.DeleteJob.GetBase().GetVersion(), b.DeleteJob.GetSettle())
		case *orrerypb.Command_WriteJobs:
			for _, put := range b.WriteJobs.GetPuts() {
				add(put.GetBase().GetUid(), put.GetBase().GetVersion(), put.GetSettle())
			}
			for _, d := range b.WriteJobs.GetDeletes() {
				add(d.GetBase().GetUid(), d.GetBase().GetVersion(), d.GetSettle())
			}
		case *orrerypb.Command_SetEnabled:
			add(b.SetEnabled.GetBase().GetUid(), b.SetEnabled.GetBase().GetVersion(), b.SetEnabled.GetSettle())
		}
	}
	return bases
}

func (w *revisions) event(c *Commit, e *orrerypb.Event) {
	if !w.covers(e.GetJob()) {
		return
	}
	switch e.GetKind() {
	case store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled, store.EventJobDeleted:
		w.written(c, e)
	case store.EventJobOver:
		if j := w.jobs[job.UID(e.GetUid())]; j != nil {
			j.disabled = true
			j.head = 0
		}
	case store.EventDecided:
		w.decided(c, e)
	case store.EventDueMoved, store.EventDueAgain:
		if j := w.jobs[job.UID(e.GetUid())]; j != nil {
			j.head = e.GetNextNs()
			if j.head != 0 && j.head <= j.latest { // decided by a clock that was ahead
				j.latest = e.GetAtNs()
			}
		}
	case store.EventExecutionCreated:
		if cause := execution.CauseKind(
			e.GetCause(),
		); cause == execution.CauseScheduled ||
			cause == execution.CauseCatchUp {
			w.fired(c, e)
		}
	}
}

// written checks that everything due before a write was decided before it, under the
// version that the write replaces.
func (w *revisions) written(c *Commit, e *orrerypb.Event) {
	w.checks++
	j := w.jobs[job.UID(e.GetUid())]
	switch {
	case j == nil:
		j = &jobHead{}
		w.jobs[job.UID(e.GetUid())] = j
	case j.gone:
		w.violation(c.At, "%s was written at %s; it was deleted at %s", e.GetJob(), moment(c.At), moment(j.deleted))
	case e.GetReason() == string(execution.ReasonOver): // it is no longer due once it has succeeded
	case j.head == e.GetNextNs() && len(w.ledger().catalogs) > 1: // every-due-decided-once checks that it is in a pause
	case j.head == e.GetNextNs() && w.isWrittenInPause(e): // likewise, and that the due time is decided afterwards
	case w.isRewrite(e) && (e.GetNextNs() == j.head || e.GetNextNs() == 0): // it keeps the head, or disables the job
	case j.head != 0 && j.head <= e.GetAtNs():
		w.violation(c.At, "%s was %s at %s, when the due time at %s of version %d was not decided",
			e.GetJob(), writeVerb(e.GetKind()), moment(c.At), moment(w.wall(j.head)), j.version)
	}
	if e.GetKind() == store.EventJobDeleted {
		j.gone = true
		j.deleted = c.At
		j.head = 0
		return
	}
	follows := e.GetVersion() == j.version+1 && !w.wasIssued(e)
	if !follows && !w.jumpedAfterRestore(e, j.version) {
		w.violation(c.At, "%s was %s at %s as version %d, after version %d",
			e.GetJob(), writeVerb(e.GetKind()), moment(c.At), e.GetVersion(), j.version)
	}
	j.version = e.GetVersion()
	j.head = e.GetNextNs()
	j.disabled = e.GetKind() == store.EventJobDisabled || (e.GetKind() == store.EventJobPut && w.putDisabled(c, e))
	if v := w.ledger().byUID[job.UID(e.GetUid())].version(j.version); v != nil && v.overtakes {
		j.latest = v.stamp
	}
	if j.head != 0 && (j.head <= j.latest || j.disabled) {
		w.violation(c.At, "%s was %s at %s, and is due at %s next; its due times are decided up to %s",
			e.GetJob(), writeVerb(e.GetKind()), moment(c.At), moment(w.wall(j.head)), moment(w.wall(j.latest)))
	}
}

// isWrittenInPause reports whether an event has written a version of a job while the whole scheduler was paused.
func (h *History) isWrittenInPause(e *orrerypb.Event) bool {
	v := h.ledger().byUID[job.UID(e.GetUid())].version(e.GetVersion())
	return v != nil && h.ledger().schedulerPausedAt(v.point)
}

// isRewrite reports whether a rename or a detach has caused an event.
func (h *History) isRewrite(e *orrerypb.Event) bool {
	j := h.ledger().byUID[job.UID(e.GetUid())]
	return e.GetKind() == store.EventJobPut &&
		slices.ContainsFunc(j.versions, func(v *version) bool { return v.rewritten && v.number == e.GetVersion() })
}

// putDisabled reports whether a put wrote a disabled version.
func (w *revisions) putDisabled(c *Commit, e *orrerypb.Event) bool {
	for i, command := range c.Entry.GetCommands() {
		put := command.GetPutJob()
		if put != nil && i < len(c.Answers) && c.Answers[i].GetUid() == e.GetUid() &&
			c.Answers[i].GetVersion() == e.GetVersion() {
			return put.GetJob().GetDisabled()
		}
	}
	return false
}

// decided checks one step of a head.
func (w *revisions) decided(c *Commit, e *orrerypb.Event) {
	w.checks++
	j := w.jobs[job.UID(e.GetUid())]
	due := moment(w.wall(e.GetDueNs()))
	switch {
	case j == nil:
		w.violation(c.At, "%s was decided from %s on at %s, but it was never written", e.GetJob(), due, moment(c.At))
		return
	case j.gone:
		w.violation(c.At, "%s was decided from %s on at %s; it was deleted at %s",
			e.GetJob(), due, moment(c.At), moment(j.deleted))
	case j.disabled:
		w.violation(c.At, "%s was decided from %s on at %s, while it was disabled by version %d",
			e.GetJob(), due, moment(c.At), j.version)
	case e.GetDueNs() <= j.latest:
		w.violation(c.At, "%s was decided from %s on at %s under version %d; up to %s it was decided under version %d",
			e.GetJob(), due, moment(c.At), j.version, moment(w.wall(j.latest)), j.under)
	case e.GetDueNs() != j.head:
		w.violation(c.At, "%s was decided from %s on at %s, and its next due time was %s",
			e.GetJob(), due, moment(c.At), headText(w.History, j.head))
	default:
		w.checkBase(c, e, j)
	}
	j.head = e.GetNextNs()
	j.under = j.version
	j.latest = max(j.latest, e.GetDueNs(), e.GetSkippedToNs())
}

// checkBase checks that a command for the current version is behind a decision.
func (w *revisions) checkBase(c *Commit, e *orrerypb.Event, j *jobHead) {
	bases := w.bases[headKey{job.UID(e.GetUid()), e.GetDueNs()}]
	if slices.Contains(bases, j.version) {
		return
	}
	if len(bases) > 0 {
		w.violation(c.At, "%s was decided from %s on at %s for version %d, while version %d was in force",
			e.GetJob(), moment(w.wall(e.GetDueNs())), moment(c.At), bases[0], j.version)
	}
}

// fired checks the version of an execution, and that nothing is fired twice.
func (w *revisions) fired(c *Commit, e *orrerypb.Event) {
	j := w.jobs[job.UID(e.GetUid())]
	if j == nil {
		return // the decision reports it
	}
	if e.GetVersion() != j.version {
		w.violation(c.At, "%s was fired for %s at %s under version %d, while version %d was in force",
			e.GetJob(), moment(w.wall(e.GetDueNs())), moment(c.At), e.GetVersion(), j.version)
	}
	j.latest = max(j.latest, e.GetDueNs())
}

func headText(h *History, head int64) string {
	if head == 0 {
		return "none"
	}
	return moment(h.wall(head)).String()
}

// writeVerb names the kind of a write.
func writeVerb(kind string) string {
	switch kind {
	case store.EventJobDeleted:
		return "deleted"
	case store.EventJobEnabled:
		return "enabled"
	case store.EventJobDisabled:
		return "disabled"
	}
	return "written"
}
