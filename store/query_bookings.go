package store

import (
	"cmp"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// BookedJob is a job with bookings that can start, or have passed their start deadline.
type BookedJob struct {
	NextDue
	Due int // how many of them one command should start at most
}

// Booked returns the jobs with due bookings, earliest first, up to about limit bookings in all. next is when
// another job has a due booking, or zero.
func (s *State) Booked(now time.Time, limit int) (jobs []BookedJob, next time.Time) {
	if s.kv.Count(records.BookingWakes.Prefix) == 0 {
		return nil, next
	}
	s.kv.View(func(t *tx) {
		t.Scan(records.BookingWakes.Prefix, "", func(key, _ string) bool {
			if wake := records.BookingWakes.Time(key); wake > now.UnixNano() || limit <= 0 {
				next = wire.Time(wake)
				return false
			}
			j := loadJob(t, records.LastNumber(key))
			job, prefix := BookedJob{NextDue: s.nextDue(t, j)}, records.WaitingBookings.Of(j.Uid)
			t.Scan(prefix, "", func(key, _ string) bool {
				job.Due++
				return job.Due < maxBookedAhead && records.TimeAfter(prefix, key) <= now.UnixNano()
			})
			jobs, limit = append(jobs, job), limit-job.Due
			return true
		})
	})
	return jobs, next
}

// bookings lists the waiting, held, done or failed bookings of a job by time, or returns one by its key.
func (q query) bookings(req *orrerypb.ListBookingsRequest, r *orrerypb.Response) error {
	uid, ok := q.lookup(req.Job)
	if !ok {
		return noJob(req.Job)
	}
	show := func(key string) {
		b := q.booking(uid, key)
		if !req.Body || req.Key == "" {
			b.Body = nil
		}
		b.Key, r.Bookings = key, append(r.Bookings, b)
	}
	if req.Key != "" {
		if loadBooking(q.t, uid, req.Key) == nil {
			return noBooking(req.Job, req.Key)
		}
		show(req.Key)
		return nil
	}
	j, limit := loadJob(q.t, uid), int(min(cmp.Or(req.Limit, bookingsListed), bookingsListed))
	index := records.WaitingBookings
	r.Total = j.Bookings - j.BookingsHeld
	switch {
	case req.Held:
		index = records.HeldBookings
		r.Total = j.BookingsHeld
	case req.Failed:
		index = records.FailedBookings
		r.Total = j.BookingsFailed
	case req.Done:
		index = records.DoneBookings
		r.Total = j.BookingsDone
	}
	q.t.Scan(index.Of(uid), index.Key(uid, req.AfterNs, req.AfterKey)+"\x00", func(row, _ string) bool {
		r.Cut = len(r.Bookings) == limit
		if !r.Cut {
			_, _, key := index.Split(row)
			show(key)
		}
		return !r.Cut
	})
	return nil
}

// booking returns a booking that exists. Its key moves with its job, but what a run was given stays in
// that run's scope.
func (q query) booking(uid uint64, key string) *orrerypb.Booking {
	b := loadBooking(q.t, uid, key)
	if b.DueNs != 0 && !q.sees(b.Scope) {
		b.Values = nil
		b.Body = nil
		b.Author = nil
	}
	return b
}

func noBooking(job, key string) error {
	return orrery.Errorf(orrery.NotFound, "job %q has no booking %q; done ones are kept for a week", job, key)
}

// keysSearched is how many keys a search examines. A search box asks with each keystroke.
const keysSearched = 100_000

// searchBookings answers with the bookings of all visible jobs whose key is the text, followed by those that contain
// it, ignoring case. For these it examines at most budget keys; if there are more, the answer is cut.
func (q query) searchBookings(req *orrerypb.ListBookingsRequest, budget int, r *orrerypb.Response) {
	limit, lower := int(min(cmp.Or(req.Limit, bookingsListed), bookingsListed)), strings.ToLower(req.Search)
	found := func(uid uint64, key string) {
		r.Total++
		if len(r.Bookings) < limit {
			b := q.booking(uid, key)
			b.Job = (&lazyJob{q: q, uid: uid}).name()
			b.Key = key
			b.Body = nil
			r.Bookings = append(r.Bookings, b)
		}
	}
	uids := q.bookedJobs()
	for _, uid := range uids {
		if _, ok := q.t.Get(records.Bookings.Key(uid, req.Search)); ok {
			found(uid, req.Search)
		}
	}
	for _, uid := range uids {
		prefix := records.Bookings.Of(uid)
		q.t.Scan(prefix, "", func(row, _ string) bool {
			r.Cut = budget == 0
			if r.Cut {
				return false
			}
			budget--
			if key := row[len(prefix):]; key != req.Search && strings.Contains(strings.ToLower(key), lower) {
				found(uid, key)
			}
			return true
		})
	}
}

// bookedJobs returns the jobs that have bookings, and that the reader sees. It reads one key of each.
func (q query) bookedJobs() (uids []uint64) {
	for next := uint64(0); ; {
		uid, more := uint64(0), false
		q.t.Scan(records.Bookings.Prefix, records.Bookings.Of(next), func(row, _ string) bool {
			uid, _ = records.Bookings.Split(row)
			more = true
			return false
		})
		if !more {
			return uids
		}
		next = uid + 1
		if !q.hidesJob(uid) && (&lazyJob{q: q, uid: uid}).number(stateDeleted) == 0 {
			uids = append(uids, uid)
		}
	}
}
