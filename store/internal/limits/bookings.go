package limits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CheckWaitingBooking returns a refusal if one more waiting booking would exceed the scope's quota, or the scope's
// share of the cluster's bookings by number or by bytes. Otherwise it returns nil.
func CheckWaitingBooking(tx *txn.Tx, scope string) *orrerypb.Answer {
	scarce := teams.MayBeScarce(int64(tx.KV.Count(records.Bookings.Prefix)), int64(tx.State.MaxBookings)) ||
		teams.MayBeScarce(int64(tx.Meta.BookingBytes), txn.BookingBytesKept)
	refused := tx.CheckQuota(scope, access.QuotaBookings, 1)
	if refused != nil || !scarce || tx.State.Teams().Of(scope) == "" {
		return refused
	}
	tx.Flush() // WaitingFill reads the job index, which Flush updates
	const cure = "cancel some that wait, or let them run"
	rows, bytes := tx.State.WaitingFill(tx.KV, scope)
	if refused := tx.State.Teams().CheckShare(scope, rows, 1, "bookings", cure); refused != nil {
		return refused
	}
	return tx.State.Teams().CheckShare(scope, bytes, 1, TableBookingBytes, cure)
}

// JobWithMostDoneBookings returns the job that must give up a done booking when the table of bookings is full. It
// picks the team with the most done bookings, and then that team's job with the most. If there are teams and the limit
// of bytes is reached, bytes are compared instead of numbers. ok is false if no booking is done.
func JobWithMostDoneBookings(tx *txn.Tx) (uid uint64, ok bool) {
	if !tx.State.Teams().Exist() {
		return records.LastID(tx.KV, records.DoneCounts.Prefix)
	}
	tx.Flush() // ScopeOf reads the job index, which Flush updates
	type team struct {
		all  int64  // done bookings of the whole team, as a number or in bytes
		most int64  // the largest amount that one job of the team has
		job  uint64 // the uid of the job with the largest amount
	}
	byTeam, byBytes := map[string]team{}, tx.Meta.BookingBytes >= txn.BookingBytesKept
	for owner, a := range tx.KV.Usage(doneTable).Accounts() {
		job, n := records.ParseNumber(owner), a.Rows
		if byBytes {
			n = a.Size
		}
		name := tx.State.Teams().Of(tx.State.JobIndex.ScopeOf(job))
		t := byTeam[name]
		t.all += n
		if n > t.most || (n == t.most && job > t.job) {
			t.most = n
			t.job = job
		}
		byTeam[name] = t
	}
	var most team
	for _, name := range slices.Sorted(maps.Keys(byTeam)) {
		if byTeam[name].all > most.all {
			most = byTeam[name]
		}
	}
	return most.job, most.job != 0
}

// doneTable measures the bookings that have ended, by job.
var doneTable = txn.BookingTable(func(value string) bool { return peek.Number(value, field.BookingOutcome) != 0 })
