package reads

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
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

// The values of Fill.of for the tables of limited size that all teams share; package limits has two more. When they are
// full, the audit log, the history, the notifications and the logins drop old rows. The other tables refuse new rows.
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

// quotas lists each quota of the scopes that the reader sees, with how much of the quota is used at the instant at.
func quotas(q txn.Query, at int64) (all []*orrerypb.Fill) {
	for _, name := range slices.Sorted(maps.Keys(defs.DefinedScopes(q.State.Catalog).ByName())) {
		for _, quota := range access.Quotas() {
			limit, ok := q.State.Catalog.Scope(name).Quota(quota)
			if !ok || !q.Sees(name) {
				continue
			}
			used := q.State.QuotaUsed(q.KV, name, quota, at)
			f := &orrerypb.Fill{Of: string(quota), Scope: name, Used: used, Limit: limit}
			if quota == access.QuotaRuns {
				f.Waiting = uint64(len(records.AllIDs(q.KV, records.Wants.Of(access.RunsResource(name)))))
			}
			all = append(all, f)
		}
	}
	return all
}

// fullTables lists the shared tables whose limits affect the reader: tables that refuse new rows of the reader's teams,
// and tables that drop rows which the reader could see.
func fullTables(q txn.Query) []*orrerypb.Fill {
	s, t := q.State, q.KV
	rows := func(space string) int64 { return int64(s.KV.Count(space)) }
	all := slices.Concat(
		refusing(q, TableTokens, rows(records.Tokens.Prefix), access.MaxTokens, func(scope string) teams.Fill {
			return auth.TokenFill(t, scope)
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
		refusing(
			q, limits.TableBookingBytes,
			int64(s.Meta.BookingBytes),
			txn.BookingBytesKept,
			func(scope string) teams.Fill {
				_, f := s.WaitingFill(t, scope)
				return f
			},
		),
	)
	fillFor := func(scope string) teams.Fill { return limits.JobFill(s, scope) }
	all = append(all, refusing(q, limits.TableJobs, rows(records.Names.Prefix), s.MaxJobs, fillFor)...)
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
		// Retention keeps the history just below its limit, so 99 % counts as full.
		all = append(all, dropping(q, TableHistory, limits.HistoryTable, limit)...)
	}
	if q.SeesAll() && rows(records.Tokens.Prefix) >= access.MaxLogins && auth.CountLogins(t) >= access.MaxLogins {
		all = append(all, &orrerypb.Fill{Of: TableLogins, Used: access.MaxLogins, Limit: access.MaxLogins})
	}
	return all
}

// refusing reports on a table that refuses new rows at its limit. It returns one Fill if the whole table is full, and
// otherwise one for each visible team that has used up its share. atMost is a cheap upper bound on the table's size,
// which spares the calls of fillFor while the table is far from full.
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

// dropping reports on a full table that drops old rows to make room. The team that uses most of the table loses its
// rows first, so the result names that team, and is nil if the reader may not see the team.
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

// fillsOf returns a function that tells how much of a table a scope uses. The expensive count of rows by scope is put
// off until the function is first called, and then reused.
func fillsOf(limit int64, count func() map[string]int64) func(scope string) teams.Fill {
	var byScope map[string]int64
	return func(scope string) teams.Fill {
		if byScope == nil {
			byScope = count()
		}
		return teams.FillOf(byScope, scope, limit)
	}
}
