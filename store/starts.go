package store

import (
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
)

// This file has what the leader needs to start executions that no due time causes: for bookings, triggers, boots,
// chains and backfills.

// BookedJob is a job with bookings that can start, or have passed their start deadline.
type BookedJob = leader.BookedJob

// Booked returns the jobs that have bookings due at now, earliest first. It stops once the jobs have about limit due
// bookings together. next is when a booking of the first remaining job is due, or zero if no job remains.
func (s *State) Booked(now time.Time, limit int) (jobs []BookedJob, next time.Time) {
	return leader.Booked(&s.data, now, limit)
}

// Watched is a trigger on files or on a message broker, which members watch, with the current version of its job.
type Watched = leader.Watched

// Watches returns all triggers on files and message brokers, with their sealed secrets, ordered by the uid of their
// job.
func (s *State) Watches() (all []Watched) { return leader.Watches(&s.data) }

// NewStarts finds the members whose machines have booted since the state last recorded a boot. Its argument maps the
// names of members to their current boot ids.
//
// news contains the members whose boot id is not recorded yet. jobs lists the enabled @reboot jobs, but only if there
// is a new boot and the schedule is not paused, because loading the jobs is expensive. noted lists all members with a
// recorded boot. All three results are empty in a drill.
func (s *State) NewStarts(starts map[string]string) (news map[string]bool, jobs []*Definition, noted []string) {
	return leader.NewStarts(&s.data, starts)
}

// Outbox returns up to limit pending chain decisions, ordered by parent execution. Each row says that a child job is to
// be triggered because its parent has ended.
func (s *State) Outbox(limit int) (rows []*orrerypb.OutboxRow) {
	return leader.Outbox(&s.data, limit)
}

// PlanBackfill returns the command that starts the requested backfill, which runs jobs for past dates. jobs holds the
// definitions of the jobs that the request names, in the same order, with nil for a job that does not exist. The error
// is NotFound or Invalid.
func PlanBackfill(
	jobs []*Definition, request *orrerypb.StartBackfillRequest, now time.Time,
) (*orrerypb.StartBackfill, error) {
	return starts.PlanBackfill(jobs, request, now)
}
