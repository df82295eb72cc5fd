package starts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A file has two keys on each member: one that all members share, and one of that member alone. The second is for jobs
// with "targets: all". A request has both, so that a file does not run again after an edit of the targets. The member
// may not have heard of that edit yet, so either key can come first.

// formerBooking returns the booking that a request repeats, and its key. If there is none, it returns the request's key
// and nil.
func formerBooking(tx *txn.Tx, j *txn.Job, request *orrerypb.BookRequest) (string, *orrerypb.Booking) {
	own := load.Booking(tx.KV, j.Uid, request.Key)
	if own != nil || request.OtherKey == "" {
		return request.Key, own
	}
	other := load.Booking(tx.KV, j.Uid, request.OtherKey)
	if other != nil && (other.Member == request.Member || standsForFile(tx, j, other, request)) {
		return request.OtherKey, other
	}
	if isOfFile(tx, request) && !runsOnAll(tx, j) {
		// Another member may have booked the file under a key of its own, beside the shared one.
		for _, shared := range []string{request.Key, request.OtherKey} {
			if key := bookings.WithOtherKey(tx, j.Uid, shared); key != "" {
				return key, load.Booking(tx.KV, j.Uid, key)
			}
		}
	}
	return request.Key, nil
}

// standsForFile reports whether b, which another member has made under the shared key, also covers the request's file.
// If the job now runs on all members, b covers only the members that had the file before that edit. Where b had no
// room to list them all, the file's time of arrival decides.
func standsForFile(tx *txn.Tx, j *txn.Job, b *orrerypb.Booking, request *orrerypb.BookRequest) bool {
	if !isOfFile(tx, request) {
		return false
	}
	mayBeUnlisted := len(b.SeenBy) >= maxSeenBy && request.ArrivedNs < j.Def.Record.UpdatedNs
	return !runsOnAll(tx, j) || slices.Contains(b.SeenBy, request.Member) || mayBeUnlisted
}

// isOfFile reports whether a request has the two keys of a file, and the state keeps both.
func isOfFile(tx *txn.Tx, request *orrerypb.BookRequest) bool {
	return request.Member != "" && job.IsFileKey(request.OtherKey)
}

func runsOnAll(tx *txn.Tx, j *txn.Job) bool {
	return j.Def.Job.Placement(tx.State.Config()).Targets == placement.TargetsAll
}

// maxSeenBy limits how many members a booking lists as having seen its file. It is high enough that some of the members
// remain when others fail.
const maxSeenBy = 16

// addSeenBy records that member has also seen the file for which b was booked, so that the booking's execution, retries
// and repairs may run on that member too, and the member does not run the file again after an edit to "targets: all". It
// reports whether the member was added.
func addSeenBy(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking, member string) bool {
	if member == "" || len(b.SeenBy) == 0 || len(b.SeenBy) >= maxSeenBy || slices.Contains(b.SeenBy, member) {
		return false
	}
	hasSucceeded := b.Outcome == uint32(execution.OutcomeSucceeded)
	if runsOnAll(tx, j) {
		return false // the member books its own file once it has heard of the edit
	}
	b.SeenBy = append(b.SeenBy, member)
	bookings.Set(tx, j, key, b)
	if x := bookings.LatestRun(tx, j, key, b); x != nil && len(x.SeenBy) > 0 && !hasSucceeded {
		x.SeenBy = b.SeenBy
		tx.SaveExecution(x)
		if !x.Closed() {
			tx.EmitExecution(x, &orrerypb.Event{Kind: event.FileSeen, Member: member, Rank: x.Rank})
		}
	}
	return true
}
