package reads

import (
	"cmp"
	"strings"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// listBookings lists the waiting, held, done or failed bookings of a job by time, or returns one by its key.
func listBookings(q txn.Query, req *orrerypb.ListBookingsRequest, r *orrerypb.Response) error {
	uid, ok := q.Lookup(req.Job)
	if !ok {
		return answers.NoJob(req.Job)
	}
	show := func(key string) {
		b := getBooking(q, uid, key)
		if !req.Body || req.Key == "" {
			b.Body = nil
		}
		b.Key, r.Bookings = key, append(r.Bookings, b)
	}
	if req.Key != "" {
		if load.Booking(q.KV, uid, req.Key) == nil {
			return answers.NoBooking(req.Job, req.Key)
		}
		show(req.Key)
		return nil
	}
	j, limit := load.Job(q.KV, uid), int(min(cmp.Or(req.Limit, bookingsListed), bookingsListed))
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
	q.KV.Scan(index.Of(uid), index.Key(uid, req.AfterNs, req.AfterKey)+"\x00", func(row, _ string) bool {
		r.Cut = len(r.Bookings) == limit
		if !r.Cut {
			_, _, key := index.Split(row)
			show(key)
		}
		return !r.Cut
	})
	return nil
}

// getBooking returns a booking that exists. Its key moves with its job, but what a run was given stays in
// that run's scope.
func getBooking(q txn.Query, uid uint64, key string) *orrerypb.Booking {
	b := load.Booking(q.KV, uid, key)
	if b.DueNs != 0 && !q.Sees(b.Scope) {
		b.Values = nil
		b.Body = nil
		b.Author = nil
	}
	return b
}

// keysSearched is how many keys a search examines. A search box asks with each keystroke.
const keysSearched = 100_000

// SearchBookings answers with the bookings of all visible jobs whose key is the text, followed by those that contain
// it, ignoring case. For these it examines at most budget keys; if there are more, the answer is cut.
func SearchBookings(q txn.Query, req *orrerypb.ListBookingsRequest, budget int, r *orrerypb.Response) {
	limit, lower := int(min(cmp.Or(req.Limit, bookingsListed), bookingsListed)), strings.ToLower(req.Search)
	found := func(uid uint64, key string) {
		r.Total++
		if len(r.Bookings) < limit {
			b := getBooking(q, uid, key)
			b.Job = (&lazy.Job{Query: q, UID: uid}).Name()
			b.Key = key
			b.Body = nil
			r.Bookings = append(r.Bookings, b)
		}
	}
	uids := bookedJobs(q)
	for _, uid := range uids {
		if _, ok := q.KV.Get(records.Bookings.Key(uid, req.Search)); ok {
			found(uid, req.Search)
		}
	}
	for _, uid := range uids {
		prefix := records.Bookings.Of(uid)
		q.KV.Scan(prefix, "", func(row, _ string) bool {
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
func bookedJobs(q txn.Query) (uids []uint64) {
	for next := uint64(0); ; {
		uid, more := uint64(0), false
		q.KV.Scan(records.Bookings.Prefix, records.Bookings.Of(next), func(row, _ string) bool {
			uid, _ = records.Bookings.Split(row)
			more = true
			return false
		})
		if !more {
			return uids
		}
		next = uid + 1
		if !q.HidesJob(uid) && (&lazy.Job{Query: q, UID: uid}).Number(field.StateDeleted) == 0 {
			uids = append(uids, uid)
		}
	}
}
