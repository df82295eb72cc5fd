package store

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
)

// DueJob is a job whose next due time has come.
type DueJob = leader.DueJob

// Due returns up to limit jobs whose head, the first undecided due time, is at or before now, earliest first. next is
// the head of the first job that was not returned, or zero if there is none. If a pause holds a job's head, the end of
// the pause counts in place of the head.
func (s *State) Due(now time.Time, limit int) (due []DueJob, next time.Time) {
	return leader.Due(&s.data, now, limit)
}

// MinBurst is the number of jobs that must be due at the same instant to count as a burst. Members prepare for a burst
// by opening their connections in advance.
const MinBurst = leader.MinBurst

// IsBurst reports whether at least [MinBurst] jobs are next due exactly at the given instant.
func (s *State) IsBurst(at time.Time) bool { return leader.IsBurst(&s.data, at) }

// DueAt returns up to limit jobs that are next due exactly at the given instant, ordered by uid. Only uids greater than
// after are returned.
func (s *State) DueAt(at time.Time, after job.UID, limit int) (due []DueJob) {
	return leader.DueAt(&s.data, at, after, limit)
}

// Yields reports whether a job with this executor and priority lets other jobs go first while the servers are
// overloaded. A job yields if it makes calls, such as HTTP requests, and its priority is not above the default.
func Yields(executor string, priority int) bool { return leader.Yields(executor, priority) }

// DuePosition is a cursor into the list of due jobs, which is ordered by due time. The zero value is before the first
// job.
type DuePosition = leader.DuePosition

// Overtaking searches a backlog of due jobs for the jobs that should go first because they do not yield; see [Yields].
// It skips the first limit jobs, which [State.Due] returns anyway, and all jobs up to the cursor from. One call
// examines a bounded number of jobs; pass next as from to continue. next is zero if fewer than limit jobs are due.
func (s *State) Overtaking(now time.Time, limit int, from DuePosition) (due []DueJob, next DuePosition) {
	return leader.Overtaking(&s.data, now, limit, from)
}

// NextDue is a job's first undecided due time, with what the leader needs to compute that time again.
type NextDue = leader.NextDue

// NextDues pages through all jobs, so that the leader can compute their next due times again. It examines up to limit
// jobs with uids greater than after. It returns the jobs that have or should have a next due time, that a pause holds,
// or that have decided a due time which is still in the future. last is the value of after for the next page, or 0 at
// the end.
func (s *State) NextDues(after job.UID, limit int) (found []NextDue, last job.UID) {
	return leader.NextDues(&s.data, after, limit)
}

// FollowsZones reports whether the next due times of all jobs were computed with the given release of the time zone
// database.
func (s *State) FollowsZones(release string) bool { return leader.FollowsZones(&s.data, release) }

// Walk is one page of the jobs whose next due times must be computed again, because a named definition that affects
// them, such as a calendar or a pause, has changed.
type Walk = leader.Walk

// Walk returns the next page of up to limit jobs that a changed calendar or pause affects, or nil if no change is
// pending. Changed pauses come first, because the jobs that they held are already due.
func (s *State) Walk(limit int) (page *Walk) { return leader.NextWalk(&s.data, limit) }

// HasFired reports whether a job has already fired a due time, given in Unix nanoseconds, and so will not fire it
// again. The job's memory is bounded: the answer may be wrong for a due time that was skipped long ago, or among many
// other skips.
func HasFired(j *orrerypb.JobState, due int64) bool { return dues.HasFired(j, due) }

// EarlyRuns returns the first and last due time of a job's early runs: runs that started before their due time because
// the cluster's clock was ahead. Both are zero if the job has no recent early runs. For runs from before version 7,
// first may be too early.
func EarlyRuns(j *orrerypb.JobState, now time.Time) (first, last time.Time) {
	return dues.EarlyRuns(j, now)
}

// RanEarly reports whether a due time, in Unix nanoseconds, is among a job's [EarlyRuns].
func RanEarly(j *orrerypb.JobState, due int64) bool { return facts.RanEarly(j, due) }

// PlanRerun returns the command that repeats a job's [EarlyRuns]. Of the due times that have already passed at now, the
// command runs at most the latest [schedule.MaxFires]. PlanRerun fails if the job's schedule cannot be parsed.
func PlanRerun(def *Definition, j *orrerypb.JobState, now time.Time) (*orrerypb.RerunEarly, error) {
	return starts.PlanRerun(def, j, now)
}
