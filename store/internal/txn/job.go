package txn

import (
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Job is a job that a transaction has loaded or created. After changing its JobState, call [Tx.SaveJob]. The other
// fields are not stored.
type Job struct {
	*orrerypb.JobState
	Def   *defs.Definition // the current version; nil if the job is deleted and that version is dropped
	due   int64            // the job's time in records.Due; 0 if it is not listed
	marks BookingMarks     // the job's positions in the booking indices
	dirty bool             // the job is in Tx.dirtyJobs
	gone  bool             // the job's record has been deleted

	// QueueBlocked keeps the job's queued executions from starting. It is set while several executions are being ended,
	// because each end would otherwise start the next execution in the queue.
	QueueBlocked bool

	// Admitting counts the calls in progress that are adding executions to the job. While it is positive, the indices
	// may lack a new execution, so jobs that wait for this job must not conclude that no run is coming.
	Admitting int

	// JustPaused says that pause_after has paused the job in this transaction. The stored list of pauses in force does
	// not have that pause yet.
	JustPaused bool

	// ReviewWaitersAfter asks for the executions that wait for this job to be examined again when Admitting returns to
	// 0.
	ReviewWaitersAfter bool

	// FoundNoMember is set while the job's queue advances just after a due time has found no member to run on. The
	// job's catch-ups would find no member either.
	FoundNoMember bool
}

// Job returns the job with a uid, or nil if there is no record. The job may be deleted: a deleted job keeps its record
// while other records refer to it.
func (tx *Tx) Job(uid uint64) *Job {
	if j, ok := tx.Jobs[uid]; ok {
		if j.gone {
			return nil
		}
		return j
	}
	value := tx.State.JobIndex.EncodedState(tx.KV, uid)
	if value == "" {
		return nil
	}
	tx.KV.Spend(kv.WorkOfLookup + kv.WorkOfDecoding(value)) // only matters in a dry run, which is a query
	state := tx.Scratch.jobs.take()
	records.Decode(value, state)
	j := &Job{JobState: state, Def: tx.State.Definition(tx.KV, uid, state.Version), marks: StoredBookingMarks(state)}
	j.due = facts.WakeTime(state)
	tx.Jobs[uid] = j
	return j
}

// JobNamed returns the job that currently has the name, or nil.
func (tx *Tx) JobNamed(name string) *Job {
	uid, ok := load.UID(tx.KV, name)
	if !ok {
		return nil
	}
	return tx.Job(uid)
}

// StoredJob returns the current definition of the named job, or nil if there is no such job. The definition is shared
// and must not be modified.
func (tx *Tx) StoredJob(name string) *orrerypb.Job {
	if j := tx.JobNamed(name); j != nil {
		return j.Def.Record.Job
	}
	return nil
}

// ScopeOf returns the scope of a job, or "" if the job has no scope or no record.
func (tx *Tx) ScopeOf(uid uint64) string {
	if j := tx.Job(uid); j != nil {
		return j.Scope
	}
	return ""
}

// WasRenamed reports whether the job that is now called to was once called from, and no job is called from now.
func (tx *Tx) WasRenamed(from, to string) bool {
	j := tx.JobNamed(to)
	return j != nil && facts.HadName(j.JobState, from) && tx.JobNamed(from) == nil
}

// SaveJob moves a job in the indices of due times and expiries, and marks its record for [Tx.Flush]. If a pause holds
// the job although there is nothing left to delay, SaveJob ends the hold.
func (tx *Tx) SaveJob(j *Job) {
	if j.PausedBy != "" && !facts.HasWorkToHold(j.JobState) {
		tx.HoldDueTime(j, "", 0)
	}
	if due := facts.WakeTime(j.JobState); due != j.due {
		tx.moveInIndex(records.Due, j.Uid, j.due, due)
		j.due = due
	}
	if !j.dirty {
		j.dirty = true
		tx.dirtyJobs = append(tx.dirtyJobs, j)
	}
}

// moveInIndex moves an id from one time to another in an index. A from of 0 only inserts the id, and a to of 0 only
// removes it.
func (tx *Tx) moveInIndex(space records.ByTime, id uint64, from, to int64) {
	if from != 0 {
		tx.KV.Del(space.Key(from, id))
	}
	if to != 0 {
		tx.KV.Put(space.Key(to, id), "")
	}
}

// DeletedJobsKept bounds [records.DeletedJobs] to about a megabyte.
const DeletedJobsKept = 10_000

// DropJobIfUnused removes the record of a deleted job that has no executions, pending chain decisions or bookings left.
func (tx *Tx) DropJobIfUnused(j *Job) {
	if j.Deleted && j.Open == 0 && j.Kept == 0 && j.Outbox == 0 && j.Bookings+j.BookingsDone == 0 {
		tx.KV.Del(records.Jobs.Key(j.Uid))
		if !j.gone {
			tx.rememberFired(j)
		}
		j.gone = true
	}
}

// rememberFired notes the latest due time that a deleted job has fired, so that the restore of an earlier backup does
// not repeat any. Due times that fired early, under a fast clock, say nothing about those before them, and are left out.
func (tx *Tx) rememberFired(j *Job) {
	past, _ := fired.Spans(j.Fired).Split(tx.At)
	if past.Last() == 0 {
		return
	}
	tx.KV.Put(records.DeletedJobs.Key(tx.At, j.Uid), records.Number(uint64(past.Last())))
	for tx.KV.Count(records.DeletedJobs.Prefix) > DeletedJobsKept {
		tx.KV.Del(records.FirstKey(tx.KV, records.DeletedJobs.Prefix))
	}
}

// HoldDueTime hides a job from the Scheduler until the instant until, on behalf of the named pause. The job is listed
// as a user of the pause, so that the leader finds the job if the pause changes. A pause of "" with an until of 0 ends
// the hold. The caller must save the job.
func (tx *Tx) HoldDueTime(j *Job, pause string, until int64) {
	if j.PausedBy != "" {
		tx.SetUserOfNamed(defs.RefOf(wire.KindPause, j.PausedBy), j.Uid, false)
	}
	j.PausedBy = pause
	j.PausedUntilNs = until
	if pause != "" {
		tx.SetUserOfNamed(defs.RefOf(wire.KindPause, pause), j.Uid, true)
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobHeld, Name: pause, DueNs: j.NextNs, NextNs: until})
	}
}

// SetUserOfNamed adds a job to the users of the calendar, resource or pause ref or, if uses is false, removes the job.
// The count of users is adjusted without a check, so the caller must neither add a job twice nor remove a job that is
// not listed.
func (tx *Tx) SetUserOfNamed(ref string, uid uint64, uses bool) {
	n := load.CountUsers(tx.KV, ref)
	if uses {
		tx.KV.Put(records.Users.Key(ref, uid), "")
		n++
	} else {
		tx.KV.Del(records.Users.Key(ref, uid))
		n--
	}
	if n == 0 {
		tx.KV.Del(records.UserCounts.Key(ref))
	} else {
		tx.KV.Put(records.UserCounts.Key(ref), records.Number(n))
	}
}

// OverlapAllows reports whether the overlap policy lets one more execution from a lane start. An open execution
// occupies the job as soon as it has left its lane, even if it still waits for members. Only the policy allow admits
// several such executions, up to max_parallel, and at most one of them from [index.LaneSerial].
func OverlapAllows(j *orrerypb.JobState, def *defs.Definition, policy job.Overlap, lane string) bool {
	occupying := j.Open - j.Waiting
	switch {
	case policy != job.OverlapAllow:
		return occupying == 0
	case def.Job.MaxParallel > 0 && occupying >= uint64(def.Job.MaxParallel):
		return false
	}
	return lane != index.LaneSerial || j.Serial == j.SerialWaiting
}
