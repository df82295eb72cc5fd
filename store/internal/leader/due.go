package leader

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// DueJob is a job whose next due time has come.
type DueJob struct {
	*defs.Definition                     // the job's current version
	Record           *orrerypb.JobRecord // equal to Definition.Record
	Head             time.Time           // the job's first undecided due time
	Open             int                 // the number of the job's open executions
	State            *orrerypb.JobState  // may be nil; see [NextDue.State]
}

// Due returns up to limit jobs whose head, the first undecided due time, is at or before now, earliest first. next is
// the head of the first job that was not returned, or zero if there is none. If a pause holds a job's head, the end of
// the pause counts in place of the head.
func Due(s *txn.State, now time.Time, limit int) (due []DueJob, next time.Time) {
	until := now.UnixNano()
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if wake := records.Due.Time(key); wake > until || len(due) >= limit {
				next = wire.Time(wake)
				return false
			}
			due = append(due, dueJob(s, t, records.LastNumber(key)))
			return true
		})
	})
	return due, next
}

func dueJob(s *txn.State, t *kv.Tx, uid uint64) DueJob {
	j := load.Job(t, uid)
	d := nextDue(s, t, j)
	return DueJob{
		Definition: d.Definition,
		Record:     d.Record,
		Head:       d.Head,
		Open:       int(j.Open),
		State:      d.State,
	}
}

// MinBurst is the number of jobs that must be due at the same instant to count as a burst. Members prepare for a burst
// by opening their connections in advance.
const MinBurst = 32

// IsBurst reports whether at least [MinBurst] jobs are next due exactly at the given instant.
func IsBurst(s *txn.State, at time.Time) bool {
	jobs := 0
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Of(at.UnixNano()), "", func(string, string) bool {
			jobs++
			return jobs < MinBurst
		})
	})
	return jobs == MinBurst
}

// DueAt returns up to limit jobs that are next due exactly at the given instant, ordered by uid. Only uids greater than
// after are returned.
func DueAt(s *txn.State, at time.Time, after job.UID, limit int) (due []DueJob) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(
			records.Due.Of(at.UnixNano()),
			records.Due.Key(at.UnixNano(), uint64(after)+1),
			func(key, _ string) bool {
				if len(due) >= limit {
					return false
				}
				due = append(due, dueJob(s, t, records.LastNumber(key)))
				return true
			},
		)
	})
	return due
}

// Yields reports whether a job with this executor and priority lets other jobs go first while the servers are
// overloaded. A job yields if it makes calls, such as HTTP requests, and its priority is not above the default.
func Yields(executor string, priority int) bool { return priority <= 0 && option.IsCall(executor) }

// jobYields applies [Yields] to a stored job, without decoding its records.
func jobYields(t *kv.Tx, uid uint64) bool {
	state, _ := t.Get(records.Jobs.Key(uid))
	record, _ := t.Get(records.Definitions.Key(uid, peek.Number(state, field.StateVersion)))
	job := peek.Bytes(record, field.RecordJob)
	return Yields(peek.Bytes(job, field.JobExecutor), int(int64(peek.Number(job, field.JobPriority))))
}

// DuePosition is a cursor into the list of due jobs, which is ordered by due time. The zero value is before the first
// job.
type DuePosition string

// The limits of one call of [Overtaking].
const (
	overtakeExamines = 4096                  // jobs examined: about 10 ms of work
	overtakeFinds    = schedule.MaxFires / 4 // jobs returned: a quarter of what one log entry can fire
)

// Overtaking searches a backlog of due jobs for the jobs that should go first because they do not yield; see [Yields].
// It skips the first limit jobs, which [Due] returns anyway, and all jobs up to the cursor from. One call examines a
// bounded number of jobs; pass next as from to continue. next is zero if fewer than limit jobs are due.
func Overtaking(s *txn.State, now time.Time, limit int, from DuePosition) (due []DueJob, next DuePosition) {
	until, examined := now.UnixNano(), 0
	s.KV.View(func(t *kv.Tx) {
		// Move the cursor past the page that Due returns.
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if records.Due.Time(key) <= until {
				limit, from = limit-1, max(from, DuePosition(key))
				return limit > 0
			}
			return false
		})
		next = from
		if limit > 0 {
			next = "" // there is no backlog
			return
		}
		t.Scan(records.Due.Prefix, string(from)+"\x00", func(key, _ string) bool {
			if records.Due.Time(key) > until {
				return false
			}
			if uid := records.LastNumber(key); !jobYields(t, uid) {
				due = append(due, dueJob(s, t, uid))
			}
			next, examined = DuePosition(key), examined+1
			return examined < overtakeExamines && len(due) < overtakeFinds
		})
	})
	return due, next
}

// BookedJob is a job with bookings that can start, or have passed their start deadline.
type BookedJob struct {
	NextDue
	Due int // the most bookings of the job that one command should start
}

// Booked returns the jobs that have bookings due at now, earliest first. It stops once the jobs have about limit due
// bookings together. next is when a booking of the first remaining job is due, or zero if no job remains.
func Booked(s *txn.State, now time.Time, limit int) (jobs []BookedJob, next time.Time) {
	if s.KV.Count(records.BookingWakes.Prefix) == 0 {
		return nil, next
	}
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.BookingWakes.Prefix, "", func(key, _ string) bool {
			if wake := records.BookingWakes.Time(key); wake > now.UnixNano() || limit <= 0 {
				next = wire.Time(wake)
				return false
			}
			j := load.Job(t, records.LastNumber(key))
			job, prefix := BookedJob{NextDue: nextDue(s, t, j)}, records.WaitingBookings.Of(j.Uid)
			t.Scan(prefix, "", func(key, _ string) bool {
				job.Due++
				return job.Due < txn.MaxBookedAhead && records.TimeAfter(prefix, key) <= now.UnixNano()
			})
			jobs, limit = append(jobs, job), limit-job.Due
			return true
		})
	})
	return jobs, next
}
