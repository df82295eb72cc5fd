package store

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A definition keeps the meaning that it had when it was written. From version 8 on, its record has the number of those
// rules. Calendars and pauses get theirs when the state is raised. Jobs are too many, so the rules of older ones are
// inferred:
//
//   - In a state that never had version 7, they are those of release 1.0.0.
//   - Otherwise a record says whether it was written under version 7: see legacy.go.
//   - Release 1.1.0 counted W by its own rules in all jobs. Their dates must not move a second time, so
//     they keep these.

// rulesOf returns the rules of a version of a job. Apply stores the result.
func (s *State) rulesOf(record *orrerypb.JobRecord) orrery.Rules {
	switch known := cmp.Or(record.Job.GetRules(), record.Rules); {
	case known != 0:
		return orrery.Rules(known)
	case s.hadVersion7() && record.LegacyKnown, s.hasMovedDates(record):
		return schedule.Rules7
	}
	return schedule.Rules6
}

func (s *State) hadVersion7() bool { return s.has(feature.Legacy) && !s.meta.SkippedSeven }

// hasMovedDates reports whether release 1.1.0 has changed how W counts in a job that 1.0.0 wrote.
func (s *State) hasMovedDates(record *orrerypb.JobRecord) bool {
	if !s.hadVersion7() || record.LegacyKnown || record.Rules != 0 ||
		record.Job.GetRules() != 0 || record.Job.GetForDate() == 0 {
		return false
	}
	return jobs.CountsWorkingDates(wire.ToJob(record.Job))
}

// shown returns a record as readers get it: its job has the rules that it keeps, where those make a difference. It does
// not modify its argument.
func (s *State) shown(t *tx, record *orrerypb.JobRecord) *orrerypb.JobRecord {
	record = s.withLegacy(t, record)
	if record == nil || record.Job.GetRules() != 0 || !mayDependOnRules(record.Job) {
		return record
	}
	rules := s.rulesOf(record)
	if rules == schedule.CurrentRules || len(jobs.RuleChanges(wire.ToJob(record.Job), rules)) == 0 {
		return record
	}
	moved := s.hasMovedDates(record)
	record = proto.CloneOf(record)
	record.Job.Rules = uint32(rules)
	record.DatesMoved = moved
	return record
}

// mayDependOnRules spares most jobs of a list their conversion.
func mayDependOnRules(w *orrerypb.Job) bool {
	return w.GetForDate() != 0 || len(w.GetUses()) > 0 || len(w.GetParams()) > 0 || w.GetEach() != nil ||
		w.GetExecutor() == orrery.ExecutorKubernetes || w.GetMaxParallel() != 0 || w.GetParallel() != 0
}

// rulesOfWrite returns the number for the record of a definition that is written now. It is 0 before version 8.
func (c *transaction) rulesOfWrite() uint32 {
	if !c.Has(feature.Rules) {
		return 0
	}
	return uint32(schedule.Rules8)
}

// migrateRules records the rules of the calendars and pauses of a state that had a former version. A pause of release
// 1.0.0 held no executions.
func (c *transaction) migrateRules(former uint32) {
	c.Meta.SkippedSeven = !feature.Has(former, feature.Legacy)
	migrated := false
	for _, ref := range c.s.catalog.refs("") {
		for _, v := range c.s.catalog.versions[ref] {
			if v.Rules != 0 || !hasRules(v.Named) {
				continue
			}
			record := proto.CloneOf(v.NamedRecord)
			record.Rules = former
			p := record.Named.Pause
			if !feature.Has(former, feature.Holds) && p != nil && len(p.Members) == 0 && p.Holds == 0 {
				p.Holds = uint32(orrery.HoldsDue)
			}
			c.Tx.Put(records.Named.Key(ref, v.Version), records.Encode(record))
			migrated = true
		}
	}
	if migrated {
		c.reviseAll()
	}
}

// rulesOfNamed returns the number for the record of a definition that replaces former, which may be nil. A pause of
// release 1.0.0 keeps its number while it holds the same, because its file need not say what it holds.
func (c *transaction) rulesOfNamed(named *orrerypb.Named, former *orrerypb.NamedRecord) uint32 {
	holdsOnlyDue := named.Pause.GetHolds() == uint32(orrery.HoldsDue)
	switch {
	case !hasRules(named):
		return 0
	case c.Has(feature.KeptHolds) && holdsOnlyDue && former.GetRules() == uint32(schedule.Rules6):
		return former.Rules
	}
	return c.rulesOfWrite()
}

func hasRules(named *orrerypb.Named) bool {
	return named.Kind == wire.KindCalendar || named.Kind == wire.KindPause
}

// asWritten returns a stored definition without what migrateRules has added to it.
func asWritten(record *orrerypb.NamedRecord) *orrerypb.Named {
	if record.GetRules() != uint32(schedule.Rules6) || record.Named.Pause == nil {
		return record.GetNamed()
	}
	named := proto.CloneOf(record.Named)
	named.Pause.Holds = 0
	return named
}

// finishingMonth returns a job whose dates release 1.1.0 has moved, with the rules of 1.0.0 up to the end of a month
// that has begun under them. 1.1.0 left the next due time as it was, so that month's run would come a second time. For
// other jobs it returns def.
func (c *Catalog) finishingMonth(def *Definition, j *orrerypb.JobState) *Definition {
	if !def.Record.DatesMoved || def.Schedule == nil {
		return def
	}
	config := c.orEmpty().config(def.Calendars)
	config.Zone = def.Zone
	config.Compat = def.Compat
	for _, due := range []time.Time{wire.Time(dueOf(j)), wire.Time(j.LastDecidedNs)} {
		if due.IsZero() || schedule.IsDueTime(def.Schedule, due) {
			continue
		}
		until := schedule.MonthAfter(orrery.DateOf(due, def.Schedule.Zone()), 1)
		record := proto.CloneOf(def.Record)
		record.Job.FormerRules = uint32(schedule.Rules6)
		record.Job.FormerUntil = int32(until)
		finishing := Define(record, config)
		if schedule.IsDueTime(finishing.Schedule, due) {
			return finishing
		}
	}
	return def
}
