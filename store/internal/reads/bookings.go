package reads

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// maxBookingsListed limits the bookings in a response, so that they fit into one message together with their values.
const maxBookingsListed = 500

// listBookings answers with one page of a job's waiting, held, done or failed bookings, ordered by time, or with the
// single booking that req.Key names. Only a single booking can include its body.
func listBookings(q txn.Query, req *orrerypb.ListBookingsRequest, r *orrerypb.Response) error {
	uid, ok := q.VisibleUID(req.Job)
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
	j, limit := load.Job(q.KV, uid), int(min(cmp.Or(req.Limit, maxBookingsListed), maxBookingsListed))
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

// getBooking loads a booking, which must exist, as the reader may see it. When a job moves to another scope, the new
// team sees the keys of all its bookings. But the values, body and author of a booking that has already become a run
// stay visible only in the scope of that run.
func getBooking(q txn.Query, uid uint64, key string) *orrerypb.Booking {
	b := load.Booking(q.KV, uid, key)
	if b.DueNs != 0 && !q.Sees(b.Scope) {
		b.Values = nil
		b.Body = nil
		b.Author = nil
	}
	return b
}

// maxKeysSearched limits the booking keys that one search examines, because a search box sends a request for each
// keystroke.
const maxKeysSearched = 100_000

// SearchBookings searches the booking keys of all visible jobs for req.Search. Exact matches come first, and are always
// found. Keys that contain the text, ignoring case, follow; to find them, at most budget keys are examined, and r.Cut
// reports that more keys remain.
func SearchBookings(q txn.Query, req *orrerypb.ListBookingsRequest, budget int, r *orrerypb.Response) {
	limit, lower := int(min(cmp.Or(req.Limit, maxBookingsListed), maxBookingsListed)), strings.ToLower(req.Search)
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

// bookedJobs returns the uids of the visible jobs that have bookings. It reads one booking key per job, and then jumps
// to the next job.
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

// listBackfills answers with the backfills that match the request, newest first. A reader who does not see the whole
// cluster gets only the visible jobs of each backfill, and only the dates of its original request.
func listBackfills(q txn.Query, req *orrerypb.ListBackfillsRequest, r *orrerypb.Response) error {
	q.KV.ScanDown(records.Backfills.Prefix, "", func(key, value string) bool {
		if req.Id != 0 && records.LastNumber(key) != req.Id {
			return true
		}
		b := new(orrerypb.BackfillRecord)
		records.Decode(value, b)
		if !q.SeesAll() {
			b.Jobs = slices.DeleteFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return q.HidesJob(part.Uid) })
			b.Request = &orrerypb.StartBackfillRequest{FromDate: b.Request.GetFromDate(), ToDate: b.Request.GetToDate()}
		}
		if (req.Job == "" && len(b.Jobs) > 0) ||
			slices.ContainsFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return part.Name == req.Job }) {
			r.Backfills = append(r.Backfills, b)
		}
		return true
	})
	if req.Id != 0 && len(r.Backfills) == 0 {
		return check.Errorf(check.NotFound, "no backfill %d; the latest %d are kept", req.Id, limits.BackfillsKept)
	}
	return nil
}
