package txn

import (
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

var WaitingTable = BookingTable(func(value string) bool {
	return peek.Number(value, field.BookingExecution)+peek.Number(value, field.BookingOutcome) == 0
})

// BookingTable returns the table of some bookings. Their owner is the uid of their job.
func BookingTable(belongs func(value string) bool) *kv.Table {
	return &kv.Table{Space: records.Bookings.Prefix, Read: func(key, value string) (kv.Row, bool) {
		uid, name := records.Bookings.Split(key)
		return kv.Row{Owner: records.Number(uid), Size: int64(BookingSize(name, value))}, belongs(value)
	}}
}

// WaitingFill returns the number and the bytes of the bookings that wait. The index of jobs must be current.
func (s *State) WaitingFill(t *kv.Tx, scope string) (rows, bytes teams.Fill) {
	rows.Limit = int64(s.MaxBookings)
	bytes.Limit = BookingBytesKept
	accounts := t.Usage(WaitingTable).Accounts()
	for uid, a := range accounts {
		rows.All, bytes.All = rows.All+a.Rows, bytes.All+a.Size
		if s.JobIndex.ScopeOf(records.ParseNumber(uid)) == scope {
			rows.Own, bytes.Own = rows.Own+a.Rows, bytes.Own+a.Size
		}
	}
	t.Spend(kv.WorkOfVisit * len(accounts))
	return rows, bytes
}
