package store

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
)

// ArchiveWork is what the leader has to do for the archive. It changes only a few times for each file, so the leader
// only acts when it differs. The zero value is nothing.
type ArchiveWork = leader.ArchiveWork

// ArchiveWork returns the current work.
func (s *State) ArchiveWork() ArchiveWork {
	return leader.NextArchiveWork(&s.data)
}

// SealedRows returns the rows of the sealed file in order, or none.
func (s *State) SealedRows() (rows []*orrerypb.ArchiveRow) {
	return leader.SealedRows(&s.data)
}

// NewStarts compares boot ids, by member, with the state. news has the members whose boot is not
// recorded yet. jobs are the enabled @reboot jobs; finding them is expensive, so it is only done
// if there are new boots and the schedule is not paused. noted lists the members with a recorded
// boot. All are empty if the state's version has no @reboot.
func (s *State) NewStarts(starts map[string]string) (news map[string]bool, jobs []*Definition, noted []string) {
	return leader.NewStarts(&s.data, starts)
}

// FollowsZones reports whether all next due times were computed with a release of the zone
// data. It is true if the state's version does not track this.
func (s *State) FollowsZones(release string) bool {
	return leader.FollowsZones(&s.data, release)
}

// NameOfUUID returns the name of the job whose UUID has a hash, or "".
func (s *State) NameOfUUID(hash string) (name string) {
	return leader.NameOfUUID(&s.data, hash)
}

// BookedJob is a job with bookings that can start, or have passed their start deadline.
type BookedJob = leader.BookedJob

// Booked returns the jobs with due bookings, earliest first, up to about limit bookings in all. next is when
// another job has a due booking, or zero.
func (s *State) Booked(now time.Time, limit int) (jobs []BookedJob, next time.Time) {
	return leader.Booked(&s.data, now, limit)
}

// MinBurst is how many jobs make a burst if they are due at one instant.
const MinBurst = leader.MinBurst

// IsBurst reports whether at least [MinBurst] jobs are next due at exactly that instant.
func (s *State) IsBurst(at time.Time) bool {
	return leader.IsBurst(&s.data, at)
}

// DueAt returns up to limit jobs that are next due at exactly that instant, by uid, after the given one.
func (s *State) DueAt(at time.Time, after orrery.UID, limit int) (due []DueJob) {
	return leader.DueAt(&s.data, at, after, limit)
}

// Due returns up to limit jobs whose head is not after now, earliest first, and the head of the
// first one left out, or zero. For a job that is held, the end of its pause counts instead.
func (s *State) Due(now time.Time, limit int) (due []DueJob, next time.Time) {
	return leader.Due(&s.data, now, limit)
}

// NextDues examines up to limit jobs after the given uid. It returns those that have or should have a next
// due time, and those with decided due times that are still in the future. last is the highest uid
// examined, or 0 if there are no more.
func (s *State) NextDues(after orrery.UID, limit int) (found []NextDue, last orrery.UID) {
	return leader.NextDues(&s.data, after, limit)
}

// Timers returns up to limit timers that have expired, and the earliest time at which another
// may expire, both in the leader's time; zero means none.
func (s *State) Timers(by LeaderTime, limit int) (timers []Timer, next time.Time) {
	return leader.Timers(&s.data, by, limit)
}

// Ready returns up to limit executions that are waiting for members, in order, after the given one,
// or from the first if that execution is no longer kept.
func (s *State) Ready(after orrery.ExecutionID, limit int) []JobExecution {
	return leader.Ready(&s.data, after, limit)
}

// Waiting is like Ready, but starts after a turn.
func (s *State) Waiting(after Turn, limit int) []JobExecution {
	return leader.Waiting(&s.data, after, limit)
}

// Assigned returns up to limit executions with a running attempt or a due slot, by id, after
// the given one.
func (s *State) Assigned(after orrery.ExecutionID, limit int) []JobExecution {
	return leader.Assigned(&s.data, after, limit)
}

// Executions returns the requested executions that are still kept, open or closed.
func (s *State) Executions(ids []orrery.ExecutionID) (found []JobExecution) {
	return leader.Executions(&s.data, ids)
}

// ExecutionsWith is like Executions, at a cost that does not depend on the items of an execution. Of the slots of a
// fan-out, it reads only the first, and those that are given by number. See [JobExecution.Slots].
func (s *State) ExecutionsWith(ids []orrery.ExecutionID, slots map[orrery.ExecutionID][]int) (found []JobExecution) {
	return leader.ExecutionsWith(&s.data, ids, slots)
}

// Outbox returns up to limit chain decisions that are due, by parent.
func (s *State) Outbox(limit int) (rows []*orrerypb.OutboxRow) {
	return leader.Outbox(&s.data, limit)
}

// Notifications returns up to limit waiting notifications after the given one, oldest first.
func (s *State) Notifications(after uint64, limit int) (notes []*orrerypb.Notification) {
	return leader.Notifications(&s.data, after, limit)
}

// Job is like InForce, but returns only the record.
func (s *State) Job(name string) (record *orrerypb.JobRecord, state *orrerypb.JobState) {
	return leader.Job(&s.data, name)
}

// InForce returns the current version of the job with that name, and its state, or nil, nil.
func (s *State) InForce(name string) (def *Definition, state *orrerypb.JobState) {
	return leader.InForce(&s.data, name)
}

// DueJob is a job whose next due time has come.
type DueJob = leader.DueJob

// NextDue is the head of a job, and what it was computed from.
type NextDue = leader.NextDue

// LeaderTime is the time against which a leader evaluates timers.
type LeaderTime = leader.LeaderTime

// JobExecution is an execution with the version of the job that it fired under. Definition is
// nil for a closed execution whose version is no longer kept. The record is shared and must not
// be modified.
type JobExecution = leader.JobExecution

// SomeSlots are those slots of an execution that were asked for.
type SomeSlots = leader.SomeSlots

// Walk is a page of the jobs that must be examined because a named definition has changed.
type Walk = leader.Walk

// Walk returns the next page of up to limit jobs, or nil if no walk is pending. Pauses come first, as
// their jobs are already due.
func (s *State) Walk(limit int) (page *Walk) {
	return leader.NextWalk(&s.data, limit)
}

// Yields reports whether the due times of a job are decided late while the servers are overloaded: it makes calls, and
// has no priority above the default. All other jobs overtake those.
func Yields(executor string, priority int) bool {
	return leader.Yields(executor, priority)
}

// DuePosition is a place in the order of due jobs. The zero value is before the first.
type DuePosition = leader.DuePosition

// Overtaking returns due jobs that do not yield, from behind both the first page of [State.Due] with that limit and a
// position. It examines a bounded number, and returns the position from which to go on.
func (s *State) Overtaking(now time.Time, limit int, from DuePosition) (due []DueJob, next DuePosition) {
	return leader.Overtaking(&s.data, now, limit, from)
}

// Lined returns the executions that are in line for resources: they use resources, and wait for their
// first members. It returns up to limit of them, by id, after the given one. [State.Waiting] leaves them
// out, so that they delay no other execution.
func (s *State) Lined(after orrery.ExecutionID, limit int) []JobExecution {
	return leader.Lined(&s.data, after, limit)
}

// Watched is a trigger that members watch, with the current version of its job.
type Watched = leader.Watched

// Watches returns all watched triggers, by job.
func (s *State) Watches() (all []Watched) {
	return leader.Watches(&s.data)
}

// Pending reports what a new leader must read besides attempts: whether executions are in line for
// resources (see [State.Lined]), and whether there are watches.
func (s *State) Pending() (lined, watches bool) {
	return leader.Pending(&s.data)
}
