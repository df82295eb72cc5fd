package reads

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The closed list of shared tables in Fill.of. The first ones drop rows when they are full, and the others refuse them.
const (
	TableAudit         = "audit"
	TableHistory       = "history" // in bytes
	TableNotifications = "notifications"
	TableLogins        = "logins"
	TableTokens        = "tokens"
	TableSecrets       = "secrets"
	TableCalendars     = wire.KindCalendar + "s"
	TablePauses        = wire.KindPause + "s"
	TableResources     = wire.KindResource + "s"
	TableScopes        = wire.KindScope + "s"
	TableTriggers      = "triggers"
	TableBackfills     = "backfills"
	TableBookings      = "bookings"
)

// quotas lists the quotas of the scopes that the reader sees, with their use at a time.
func quotas(q txn.Query, at int64) (all []*orrerypb.Fill) {
	for _, name := range slices.Sorted(maps.Keys(defs.DefinedScopes(q.State.Catalog).ByName())) {
		for _, quota := range orrery.Quotas() {
			limit, ok := q.State.Catalog.Scope(name).Quota(quota)
			if !ok || !q.Sees(name) {
				continue
			}
			f := &orrerypb.Fill{Of: string(quota), Scope: name, Used: q.State.UsedOf(q.KV, name, quota, at), Limit: limit}
			if quota == orrery.QuotaRuns {
				f.Waiting = uint64(len(records.AllIDs(q.KV, records.Wants.Of(orrery.RunsResource(name)))))
			}
			all = append(all, f)
		}
	}
	return all
}

// fullTables lists the tables that refuse the reader, or drop rows that the reader sees.
func fullTables(q txn.Query) []*orrerypb.Fill {
	s, t := q.State, q.KV
	rows := func(space string) int64 { return int64(s.KV.Count(space)) }
	all := slices.Concat(
		refusing(q, TableTokens, rows(records.Tokens.Prefix), orrery.MaxTokens, func(scope string) teams.Fill {
			return access.TokenFill(t, scope)
		}),
		refusing(q, TableSecrets, rows(records.Secrets.Prefix), secrets.MaxSecrets, func(scope string) teams.Fill {
			return secrets.Fill(t, scope)
		}),
		refusing(
			q, TableTriggers,
			rows(records.Watches.Prefix),
			limits.MaxWatches,
			fillsOf(limits.MaxWatches, func() map[string]int64 { return limits.WatchesByScope(s, t) }),
		),
		refusing(
			q, TableBackfills,
			rows(records.Backfills.Prefix),
			limits.BackfillsKept,
			fillsOf(limits.BackfillsKept, func() map[string]int64 {
				open, _ := limits.BackfillsByTeam(s, t)
				return limits.CountByTeam(open)
			}),
		),
		refusing(q, TableBookings, rows(records.Bookings.Prefix), int64(s.MaxBookings), func(scope string) teams.Fill {
			f, _ := s.WaitingFill(t, scope)
			return f
		}),
		refusing(q, limits.TableBookingBytes, int64(s.Meta.BookingBytes), txn.BookingBytesKept, func(scope string) teams.Fill {
			_, f := s.WaitingFill(t, scope)
			return f
		}),
	)
	if s.Has(feature.JobLimit) {
		all = append(all, refusing(q, limits.TableJobs, rows(records.Names.Prefix), s.MaxJobs, func(scope string) teams.Fill { return limits.JobFill(s, scope) })...)
	}
	for _, kind := range slices.Sorted(maps.Keys(limits.MaxNamed)) {
		limit := int64(limits.MaxNamed[kind])
		all = append(all, refusing(
			q, kind+"s",
			int64(defs.Count(s.Catalog)),
			limit,
			fillsOf(limit, func() map[string]int64 { return defs.CountByScope(s.Catalog, kind) }),
		)...)
	}
	if rows(records.Audit.Prefix) >= audit.MaxRows {
		all = append(all, dropping(q, TableAudit, audit.Table, audit.MaxRows)...)
	}
	if rows(records.Notifications.Prefix) >= notices.MaxRows {
		all = append(all, dropping(q, TableNotifications, notices.Table, notices.MaxRows)...)
	}
	if limit := s.Config().HistoryMaxBytes; s.Teams().Exist() && s.Meta.HistoryBytes >= limit-limit/100 {
		// Retention keeps it just below.
		all = append(all, dropping(q, TableHistory, limits.HistoryTable, limit)...)
	}
	if q.SeesAll() && rows(records.Tokens.Prefix) >= orrery.MaxLogins && access.CountLogins(t) >= orrery.MaxLogins {
		all = append(all, &orrerypb.Fill{Of: TableLogins, Used: orrery.MaxLogins, Limit: orrery.MaxLogins})
	}
	return all
}

// refusing reports a table if it is exhausted, or else the reader's teams that have used their share of it. atMost is
// a bound on its rows, which spares counting them in a table that is far from full.
func refusing(
	q txn.Query, name string, atMost, limit int64, fillFor func(scope string) teams.Fill,
) (all []*orrerypb.Fill) {
	if !teams.MayBeScarce(atMost, limit) {
		return nil
	}
	if f := fillFor(""); f.All >= limit {
		return []*orrerypb.Fill{{Of: name, Used: f.All, Limit: limit, Exhausted: true}}
	} else if !teams.MayBeScarce(f.All, limit) || name == TableScopes {
		return nil
	}
	for _, scope := range slices.Sorted(maps.Keys(defs.DefinedScopes(q.State.Catalog).ByName())) {
		if f := fillFor(scope); q.Sees(scope) && q.State.Teams().Exceeds(scope, f, 1) {
			all = append(all, &orrerypb.Fill{Of: name, Scope: scope, Used: f.Own, Limit: limit})
		}
	}
	return all
}

// dropping reports a full table, if the reader sees the team that loses its rows.
func dropping(q txn.Query, name string, of *kv.Table, limit int64) []*orrerypb.Fill {
	f := &orrerypb.Fill{Of: name, Used: limit, Limit: limit}
	if q.State.Teams().Exist() {
		most := q.KV.Usage(of).Largest(q.State.Teams().Of)
		f.Scope = pick.If(most.Group == teams.Logins, "", most.Group)
		f.Used = most.Size
	}
	if !q.Sees(f.Scope) {
		return nil
	}
	return []*orrerypb.Fill{f}
}

// fillsOf returns the fill of each scope, from counts that are only made when the first is asked for.
func fillsOf(limit int64, count func() map[string]int64) func(scope string) teams.Fill {
	var byScope map[string]int64
	return func(scope string) teams.Fill {
		if byScope == nil {
			byScope = count()
		}
		return teams.FillOf(byScope, scope, limit)
	}
}
