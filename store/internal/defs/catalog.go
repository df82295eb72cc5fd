package defs

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Catalog is the parsed form of the named definitions at one revision. It is immutable and shared.
// A nil Catalog is that of a state that never had any.
type Catalog struct {
	revision, zoneSet uint64
	settings          *orrerypb.ClusterConfig
	versions          map[string][]NamedVersion // by ref, oldest first

	calendars     *orrery.Calendars
	plans         map[string]*orrery.PausePlan // by ref; without those that this server cannot read
	jobs, members orrery.Pauses                // the same plans: the pauses of jobs, and those of members
	unreadable    map[string]string            // why the other pauses cannot be read, by name
	pausesUsing   map[string][]string          // names of pauses, by the ref of a calendar
	scopes        access.Scopes
}

// NamedVersion is one version of a named definition.
type NamedVersion struct {
	*orrerypb.NamedRecord
	calendar *orrery.Calendars // a set of only this version; nil for other kinds
}

func ParseVersion(record *orrerypb.NamedRecord) NamedVersion {
	if record.Named.GetKind() != wire.KindCalendar {
		return NamedVersion{NamedRecord: record}
	}
	return NamedVersion{record, orrery.NewCalendars(wire.ToCalendar(record.Named))}
}

// RefOf identifies a named definition among all kinds.
func RefOf(kind, name string) string { return kind + "/" + name }

// NewCatalog parses named definitions. The records are shared and must not be modified.
func NewCatalog(source *orrerypb.Catalog) *Catalog {
	c := &Catalog{
		revision: source.Revision,
		zoneSet:  source.ZoneSet,
		settings: source.Config,
		versions: map[string][]NamedVersion{},
	}
	for _, record := range source.Records {
		ref := RefOf(record.Named.GetKind(), record.Named.GetName())
		c.versions[ref] = append(c.versions[ref], ParseVersion(record))
	}
	c.mergeCalendars()
	c.parsePauses(nil)
	c.parseScopes()
	return c
}

// Source is the inverse of NewCatalog. c must not be nil.
func (c *Catalog) Source() *orrerypb.Catalog {
	source := &orrerypb.Catalog{Revision: c.revision, ZoneSet: c.zoneSet, Config: c.settings}
	for _, ref := range Refs(c, "") {
		for _, v := range c.versions[ref] {
			source.Records = append(source.Records, v.NamedRecord)
		}
	}
	return source
}

// VersionsOf returns the kept versions of a named definition, oldest first. The caller must not modify them.
func VersionsOf(c *Catalog, ref string) []NamedVersion { return OrEmpty(c).versions[ref] }

// Count returns the number of named definitions of all kinds.
func Count(c *Catalog) int { return len(OrEmpty(c).versions) }

// PausesNaming returns the names of the pauses whose days refer to a calendar.
func PausesNaming(c *Catalog, calendarRef string) []string {
	return OrEmpty(c).pausesUsing[calendarRef]
}

// AllJobPauses returns the pauses of jobs, whether or not they are in force.
func AllJobPauses(c *Catalog) orrery.Pauses { return OrEmpty(c).jobs }

// LoadCatalog parses all named definitions of a state.
func LoadCatalog(t *kv.Tx, meta *orrerypb.StateMeta) *Catalog {
	if meta.Revision == 0 {
		return nil
	}
	source := &orrerypb.Catalog{Revision: meta.Revision, ZoneSet: meta.ZoneSet, Config: meta.Config}
	t.Scan(records.Named.Prefix, "", func(key, _ string) bool {
		source.Records = append(source.Records, records.Load[orrerypb.NamedRecord](t, key))
		return true
	})
	return NewCatalog(source)
}

// With returns the catalog after a change of one definition; nil versions delete it. Only the
// definitions that depend on it are parsed again.
func With(c *Catalog, meta *orrerypb.StateMeta, kind, name string, versions []NamedVersion) *Catalog {
	if c == nil {
		c = NewCatalog(&orrerypb.Catalog{})
	}
	ref := RefOf(kind, name)
	next := *c
	known := maps.Clone(c.plans)
	next.revision = meta.Revision
	next.zoneSet = meta.ZoneSet
	next.settings = meta.Config
	next.versions = maps.Clone(c.versions)
	next.versions[ref] = versions
	if versions == nil {
		delete(next.versions, ref)
	}
	switch kind {
	case wire.KindCalendar:
		next.mergeCalendars()
	case wire.KindScope:
		next.parseScopes()
	}
	for _, affected := range AffectedBy(c, ref) {
		delete(known, affected)
	}
	next.parsePauses(known)
	return &next
}

func (c *Catalog) mergeCalendars() {
	var sets []*orrery.Calendars
	for _, versions := range c.versions {
		if set := versions[len(versions)-1].calendar; set != nil {
			sets = append(sets, set)
		}
	}
	c.calendars = orrery.MergeCalendars(sets...)
}

// parsePauses parses the pauses. It reuses the plans in known, by ref.
func (c *Catalog) parsePauses(known map[string]*orrery.PausePlan) {
	c.plans = map[string]*orrery.PausePlan{}
	c.pausesUsing = map[string][]string{}
	c.jobs = nil
	c.members = nil
	c.unreadable = map[string]string{}
	for _, ref := range Refs(c, wire.KindPause) {
		named := Current(c, ref).Named
		for _, name := range CalendarsOf(named.Pause.GetDays()) {
			calendar := RefOf(wire.KindCalendar, name)
			c.pausesUsing[calendar] = append(c.pausesUsing[calendar], named.Name)
		}
		plan := known[ref]
		if plan == nil {
			var err error
			if plan, err = orrery.ParsePause(wire.ToPause(named), c.config(c.calendars)); err != nil {
				c.unreadable[named.Name] = err.Error()
				continue
			}
		}
		c.plans[ref] = plan
		if len(plan.Members) > 0 {
			c.members = append(c.members, plan)
		} else {
			c.jobs = append(c.jobs, plan)
		}
	}
}

// CalendarsOf returns the names of the calendars in days, sorted.
func CalendarsOf(days *orrerypb.Days) []string {
	if days == nil {
		return nil
	}
	return wire.ToDays(days).Calendars()
}

// config returns the cluster's settings with the given calendars.
func (c *Catalog) config(calendars *orrery.Calendars) orrery.ClusterConfig {
	config := wire.ToConfig(c.settings).WithDefaults()
	config.Calendars = calendars
	return config
}

// Refs returns the refs of all definitions of a kind, sorted; "" is all kinds.
func Refs(c *Catalog, kind string) []string {
	all := slices.Sorted(maps.Keys(OrEmpty(c).versions))
	return slices.DeleteFunc(all, func(ref string) bool { return kind != "" && Current(c, ref).Named.GetKind() != kind })
}

// Current returns the latest version of a definition, or nil.
func Current(c *Catalog, ref string) *orrerypb.NamedRecord {
	if versions := OrEmpty(c).versions[ref]; versions != nil {
		return versions[len(versions)-1].NamedRecord
	}
	return nil
}

// AffectedBy returns the refs of a definition and of those whose meaning depends on it.
func AffectedBy(c *Catalog, ref string) []string {
	refs := []string{ref}
	for _, pause := range OrEmpty(c).pausesUsing[ref] {
		refs = append(refs, RefOf(wire.KindPause, pause))
	}
	return refs
}

var emptyCatalog Catalog

func OrEmpty(c *Catalog) *Catalog {
	if c == nil {
		return &emptyCatalog
	}
	return c
}

// Revision returns the revision to name in a command that is computed from c.
func (c *Catalog) Revision() uint64 { return OrEmpty(c).revision }

// Calendars returns the current calendars.
func (c *Catalog) Calendars() *orrery.Calendars { return OrEmpty(c).calendars }

// Pauses returns all pauses, ended ones included: those of jobs, then those of members, by name.
func (c *Catalog) Pauses() orrery.Pauses { return slices.Concat(OrEmpty(c).jobs, OrEmpty(c).members) }

// Unreadable returns why this server cannot read some pauses, by name: their zone is newer than its data.
// They have no effect. The map must not be modified.
func (c *Catalog) Unreadable() map[string]string { return OrEmpty(c).unreadable }

// JobPauses returns the pauses of jobs that are in force at some time from one instant to another.
func (c *Catalog) JobPauses(from, to time.Time) orrery.Pauses {
	return during(OrEmpty(c).jobs, from, to)
}

// MemberPauses is like JobPauses, for the pauses of members.
func (c *Catalog) MemberPauses(from, to time.Time) orrery.Pauses {
	return during(OrEmpty(c).members, from, to)
}

func during(pauses orrery.Pauses, from, to time.Time) (found orrery.Pauses) {
	for _, pause := range pauses {
		if window, ok := pause.Window(from); ok && !window.From.After(to) {
			found = append(found, pause)
		}
	}
	return found
}

// Move returns the command for moves that were computed from c, without a stamp.
func (c *Catalog) Move(jobs ...*orrerypb.MovedDue) *orrerypb.Command {
	move := &orrerypb.MoveDue{Jobs: jobs, ZoneSet: OrEmpty(c).zoneSet}
	return &orrerypb.Command{Revision: c.Revision(), Body: &orrerypb.Command_MoveDue{MoveDue: move}}
}

// Timeline returns the undecided due times of a job: the first one, or zero, and a schedule for
// the rest. Each version of a calendar applies to the due times after it was written, so an edit
// neither adds past due times nor removes them, however far the job is behind.
//
// If head differs from the head in j, the job must be moved there before it is decided. def is the
// job's current version; if its Schedule is nil, so is s.
func (c *Catalog) Timeline(def *Definition, j *orrerypb.JobState) (s *orrery.Schedule, head time.Time) {
	head = wire.Time(facts.DueOf(j))
	if finishing := FinishingMonth(c, def, j); finishing != def {
		def = finishing
		if !head.IsZero() {
			head = def.Schedule.Next(head.Add(-1))
		}
	}
	s = def.Schedule.Reaching(head)
	if s == nil || len(def.calendars) == 0 || !facts.IsEnabled(j) {
		return s, head
	}
	edits, unseen := c.edits(def, j.Revision)
	from, moves := facts.DueOf(j), unseen != math.MaxInt64 && (head.IsZero() || facts.DueOf(j) > unseen)
	if moves {
		from = max(unseen, j.LastDecidedNs) + 1
	}
	for _, at := range slices.Backward(edits) {
		if at < from || from == 0 {
			break
		}
		if former := WithSettings(def, c.config(c.calendarsBefore(def, at))).Schedule; former != nil {
			s = former.Then(wire.Time(at), s)
		}
	}
	if moves {
		head = s.Next(wire.Time(from - 1))
	}
	return s, head
}

// LastEdit returns when a job or one of its calendars was last written.
func (c *Catalog) LastEdit(def *Definition) time.Time {
	edits, _ := c.edits(def, 0)
	return wire.Time(slices.Max(append(edits, def.Record.UpdatedNs)))
}

// edits returns when the calendars of a job were written, ascending. unseen is the first of these
// times whose edit is later than revision, or math.MaxInt64.
func (c *Catalog) edits(def *Definition, revision uint64) (all []int64, unseen int64) {
	unseen = math.MaxInt64
	for _, name := range def.calendars {
		for _, v := range OrEmpty(c).versions[RefOf(wire.KindCalendar, name)] {
			all = append(all, v.UpdatedNs)
			if v.Revision > revision {
				unseen = min(unseen, v.UpdatedNs)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), unseen
}

// calendarsBefore returns the calendars of a job as they were just before a time, or as far back as
// their versions are kept.
func (c *Catalog) calendarsBefore(def *Definition, at int64) *orrery.Calendars {
	var sets []*orrery.Calendars
	for _, name := range def.calendars {
		versions := c.versions[RefOf(wire.KindCalendar, name)]
		for len(versions) > 1 && versions[len(versions)-1].UpdatedNs >= at {
			versions = versions[:len(versions)-1]
		}
		sets = append(sets, versions[len(versions)-1].calendar)
	}
	return orrery.MergeCalendars(sets...)
}

// CountByScope counts the definitions of a kind.
func CountByScope(c *Catalog, kind string) map[string]int64 {
	n := map[string]int64{}
	for ref := range OrEmpty(c).versions {
		if named := Current(c, ref).Named; named.Kind == kind {
			n[wire.ScopeOf(named)]++
		}
	}
	return n
}
