package leader

import (
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// BookedJob is a job with bookings that can start, or have passed their start deadline.
type BookedJob struct {
	NextDue
	Due int // how many of them one command should start at most
}

// Booked returns the jobs with due bookings, earliest first, up to about limit bookings in all. next is when
// another job has a due booking, or zero.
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
