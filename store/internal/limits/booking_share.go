package limits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var doneTable = txn.BookingTable(func(value string) bool { return peek.Number(value, field.BookingOutcome) != 0 })

// CheckRoomToWait refuses another waiting booking beyond a scope's quota or share.
func CheckRoomToWait(tx *txn.Tx, scope string) *orrerypb.Answer {
	scarce := teams.MayBeScarce(int64(tx.KV.Count(records.Bookings.Prefix)), int64(tx.State.MaxBookings)) ||
		teams.MayBeScarce(int64(tx.Meta.BookingBytes), txn.BookingBytesKept)
	refused := tx.CheckQuota(scope, orrery.QuotaBookings, 1)
	if refused != nil || !scarce || tx.State.Teams().Of(scope) == "" {
		return refused
	}
	tx.Flush() // updates the index
	const cure = "cancel some that wait, or let them run"
	rows, bytes := tx.State.WaitingFill(tx.KV, scope)
	if refused := tx.State.Teams().CheckShare(scope, rows, 1, "bookings", cure); refused != nil {
		return refused
	}
	return tx.State.Teams().CheckShare(scope, bytes, 1, TableBookingBytes, cure)
}

// MostDone returns the job that loses a done booking at the limit: in the team that has most, the job that has most.
func MostDone(tx *txn.Tx) (uid uint64, some bool) {
	if !tx.State.Teams().Exist() {
		return records.LastID(tx.KV, records.DoneCounts.Prefix)
	}
	tx.Flush() // updates the index
	type team struct {
		all, most int64
		job       uint64 // that has most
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
