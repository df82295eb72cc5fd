package defs

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Catalog is the parsed form of all calendars, pauses, resources and scopes at one revision. It is immutable and
// shared. A nil Catalog is empty, and belongs to a state that never had such a definition.
type Catalog struct {
	revision, zoneSet uint64 // copied from StateMeta, for commands to name
	settings          *orrerypb.ClusterConfig
	versions          map[string][]NamedVersion // the kept versions of each definition by ref, oldest first

	calendars     *schedule.Calendars    // the current version of every calendar
	plans         map[string]*pause.Plan // the parsed pauses by ref, except the unreadable pauses
	jobs, members pause.Pauses           // the parsed pauses, split into pauses of jobs and pauses of members
	unreadable    map[string]string      // the error for each pause that this server cannot parse, by name
	pausesUsing   map[string][]string    // the names of the pauses that use a calendar, by the calendar's ref
	scopes        auth.Scopes
}

// NamedVersion is one version of a calendar, pause, resource or scope.
type NamedVersion struct {
	*orrerypb.NamedRecord
	calendar *schedule.Calendars // for a calendar, a set that contains only this version; otherwise nil
}

// ParseVersion returns the NamedVersion for a record. Only a calendar is parsed here; pauses and scopes are parsed when
// they enter a [Catalog].
func ParseVersion(record *orrerypb.NamedRecord) NamedVersion {
	if record.Named.GetKind() != wire.KindCalendar {
		return NamedVersion{NamedRecord: record}
	}
	return NamedVersion{record, schedule.NewCalendars(wire.ToCalendar(record.Named))}
}

// RefOf returns the ref of a named definition, such as "calendar/holidays", which is unique among all kinds.
func RefOf(kind, name string) string { return kind + "/" + name }

// LoadCatalog reads and parses all named definitions of a state. It returns nil if the state never had any.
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

// NewCatalog parses named definitions. The versions of each definition must come oldest first. The catalog keeps the
// records, so the caller must not modify them afterwards.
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

// WithVersions returns a copy of c in which one named definition has the given versions, oldest first, or is deleted if
// versions is nil. The copy takes its revision and settings from meta. Pauses that do not depend on the changed
// definition are not parsed again.
func WithVersions(c *Catalog, meta *orrerypb.StateMeta, kind, name string, versions []NamedVersion) *Catalog {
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

// Source returns the records and settings from which [NewCatalog] builds an equal catalog. c must not be nil.
func (c *Catalog) Source() *orrerypb.Catalog {
	source := &orrerypb.Catalog{Revision: c.revision, ZoneSet: c.zoneSet, Config: c.settings}
	for _, ref := range Refs(c, "") {
		for _, v := range c.versions[ref] {
			source.Records = append(source.Records, v.NamedRecord)
		}
	}
	return source
}

var emptyCatalog Catalog

// OrEmpty returns c, or a shared empty catalog if c is nil.
func OrEmpty(c *Catalog) *Catalog {
	if c == nil {
		return &emptyCatalog
	}
	return c
}

// Revision returns the revision to name in a command that is computed from c.
func (c *Catalog) Revision() uint64 { return OrEmpty(c).revision }

// Calendars returns the current calendars.
func (c *Catalog) Calendars() *schedule.Calendars { return OrEmpty(c).calendars }

// Current returns the latest version of the named definition with the given ref, or nil if it does not exist.
func Current(c *Catalog, ref string) *orrerypb.NamedRecord {
	if versions := OrEmpty(c).versions[ref]; versions != nil {
		return versions[len(versions)-1].NamedRecord
	}
	return nil
}

// VersionsOf returns the kept versions of a named definition, oldest first. The caller must not modify them.
func VersionsOf(c *Catalog, ref string) []NamedVersion { return OrEmpty(c).versions[ref] }

// Refs returns the sorted refs of all named definitions of one kind, or of all kinds if kind is "".
func Refs(c *Catalog, kind string) []string {
	all := slices.Sorted(maps.Keys(OrEmpty(c).versions))
	return slices.DeleteFunc(all, func(ref string) bool {
		return kind != "" && Current(c, ref).Named.GetKind() != kind
	})
}

// Count returns the number of named definitions of all kinds.
func Count(c *Catalog) int { return len(OrEmpty(c).versions) }

// CountByScope returns how many named definitions of one kind each scope has. Definitions without a scope count under
// "".
func CountByScope(c *Catalog, kind string) map[string]int64 {
	n := map[string]int64{}
	for ref := range OrEmpty(c).versions {
		if named := Current(c, ref).Named; named.Kind == kind {
			n[wire.ScopeOf(named)]++
		}
	}
	return n
}

// AffectedBy returns the refs of the named definitions whose meaning changes when ref is written: ref itself and, for a
// calendar, the pauses that use the calendar.
func AffectedBy(c *Catalog, ref string) []string {
	refs := []string{ref}
	for _, pause := range OrEmpty(c).pausesUsing[ref] {
		refs = append(refs, RefOf(wire.KindPause, pause))
	}
	return refs
}

// CalendarsOf returns the sorted names of the calendars that the key days of a job or pause refers to. days may be nil.
func CalendarsOf(days *orrerypb.Days) []string {
	if days == nil {
		return nil
	}
	return wire.ToDays(days).Calendars()
}

// mergeCalendars sets c.calendars to the latest version of every calendar.
func (c *Catalog) mergeCalendars() {
	var sets []*schedule.Calendars
	for _, versions := range c.versions {
		if set := versions[len(versions)-1].calendar; set != nil {
			sets = append(sets, set)
		}
	}
	c.calendars = schedule.MergeCalendars(sets...)
}

// config returns the cluster's settings with the given calendars.
func (c *Catalog) config(calendars *schedule.Calendars) job.ClusterConfig {
	config := wire.ToConfig(c.settings).WithDefaults()
	config.Calendars = calendars
	return config
}
