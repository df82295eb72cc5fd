package limits

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// This file has the tables of jobs and their runs that the teams share, by the rules of package teams.

// HistoryTable has the closed executions, by their bytes. A row's age is its key in [records.Closed].
var HistoryTable = &kv.Table{Space: records.Executions.Prefix, Read: func(key, value string) (kv.Row, bool) {
	if peek.Number(value, field.ExecutionOutcome) == 0 {
		return kv.Row{}, false
	}
	return kv.Row{
		Owner: peek.Bytes(value, field.ExecutionScope),
		Size:  int64(len(value)),
		Age:   records.Closed.Key(int64(peek.Number(value, field.ExecutionClosed)), records.LastNumber(key)),
	}, true
}}

func namedFill(c *defs.Catalog, kind, scope string) teams.Fill {
	return teams.FillOf(defs.CountByScope(c, kind), scope, int64(NamedKept[kind]))
}

// CheckNamedShare is [teams.Teams.CheckShare] for a definition that is new in its scope. former may be nil.
func CheckNamedShare(tx *txn.Tx, named, former *orrerypb.Named) *orrerypb.Answer {
	scope := wire.ScopeOf(named)
	if named.Kind == wire.KindScope || (former != nil && wire.ScopeOf(former) == scope) {
		return nil
	}
	return tx.State.Teams().CheckShare(
		scope, namedFill(tx.State.Catalog, named.Kind, scope), 1, named.Kind+"s", "delete one first",
	)
}

// HasRoomForPause reports whether a scope can have another pause.
func HasRoomForPause(tx *txn.Tx, scope string) bool {
	f := namedFill(tx.State.Catalog, wire.KindPause, scope)
	return !f.IsFull() && !tx.State.Teams().Exceeds(scope, f, 1)
}

// WatchesByScope counts the watched triggers. The index of jobs must be current.
func WatchesByScope(s *txn.State, t *kv.Tx) map[string]int64 {
	n := map[string]int64{}
	t.Scan(records.Watches.Prefix, "", func(key, _ string) bool {
		n[s.JobIndex.ScopeOf(records.Watches.Owner(key))]++
		return true
	})
	return n
}

// BackfillsByScope returns the backfills that are in progress and those that have ended, oldest first, by the team
// of their first job. The index of jobs must be current.
func BackfillsByScope(s *txn.State, t *kv.Tx) (open, ended map[string][]uint64) {
	open, ended = map[string][]uint64{}, map[string][]uint64{}
	for _, id := range records.AllIDs(t, records.Backfills.Prefix) {
		b := load.Backfill(t, id)
		team := s.Teams().Of(s.JobIndex.ScopeOf(b.Jobs[0].Uid))
		if b.Open > 0 {
			open[team] = append(open[team], id)
		} else {
			ended[team] = append(ended[team], id)
		}
	}
	return open, ended
}

func Lengths(lists map[string][]uint64) map[string]int64 {
	n := map[string]int64{}
	for name, list := range lists {
		n[name] = int64(len(list))
	}
	return n
}

// UsageStep is how many records each entry adds to the usages that are being prepared: half a millisecond's work. A
// usage is complete in time unless the entries add more than 64 records each, on average.
const UsageStep = 256

// PrepareUsages enters up to limit records into the usages of the large tables that are three quarters full. To build
// one only when its table is full would stop the schedule for seconds.
func PrepareUsages(s *txn.State, limit int) {
	prepare := func(of *kv.Table, used, full int64) {
		if s.NoHistory || used < full-full/4 || s.KV.Count(of.Space) < UsageStep {
			return
		}
		limit -= s.KV.Prepare(of, limit)
	}
	config, bookings := s.Config(), int64(s.KV.Count(records.Bookings.Prefix))
	prepare(RoutineTable, s.Meta.HistoryBytes, config.HistoryMaxBytes)
	prepare(txn.WaitingBookingsTable, bookings, pick.If(s.Teams().Exist(), 0, int64(s.MaxBookings)/2)) // quotas and status ask early
	prepare(archive.Table, s.Meta.Archive.GetBytes(), s.ArchiveLimits.OutboxBytes())
	prepare(archive.GapTable, s.Meta.Archive.GetBytes(), 2*archive.FileBytes) // any run may ask for it
	if s.Teams().Exist() {
		prepare(HistoryTable, s.Meta.HistoryBytes, config.HistoryMaxBytes)
		prepare(requests.Table, int64(s.Meta.Requests), int64(config.RequestsKept))
		prepare(audit.Table, int64(s.KV.Count(records.Audit.Prefix)), audit.MaxRows)
		prepare(doneTable, bookings, int64(s.MaxBookings))
	}
}
