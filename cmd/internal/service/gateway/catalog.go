package gateway

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Catalog is the settings of the cluster with its named definitions, as one reader sees them. Requests share its
// parts, which must not be modified.
type Catalog struct {
	Settings // its Config has the reader's calendars

	WholeConfig job.ClusterConfig // with the calendars of all scopes
	Pauses      pause.Pauses      // by name, including those that have ended
	Scopes      access.Scopes     // all, even those that the reader may not see: they decide where jobs run
	Capacities  map[string]int64  // of the resources
	Unreadable  map[string]string // why a pause has no effect, by its name

	records map[namedKey]*orrerypb.NamedRecord
	rights  access.Rights // of the reader
}

type namedKey struct{ kind, name string }

// Catalog returns the current catalog.
func (c *Client) Catalog() (Catalog, error) { return c.catalogOf(c.Settings()) }

// LatestCatalog returns the leader's catalog, to compare a write with.
func (c *Client) LatestCatalog() (Catalog, error) { return c.catalogOf(c.LatestSettings()) }

// RecentCatalog returns a catalog that may be a second old, but reflects the changes made through this member.
func (c *Client) RecentCatalog() (Catalog, error) { return c.catalogOf(c.recentSettings()) }

func (c *Client) catalogOf(s Settings, err error) (Catalog, error) {
	k := Catalog{Settings: s}
	if err == nil && s.Revision != 0 {
		k, err = c.AsMember().addDefinitions(k)
	}
	return k.shownTo(c.reader), err
}

// addDefinitions adds all definitions to a catalog. It reads them only if they have changed since the last call.
func (c *Client) addDefinitions(k Catalog) (Catalog, error) {
	last := c.gateway.lastCatalog.Load()
	if last != nil && last.Revision == k.Revision && last.Config.Zone == k.Config.Zone {
		known := *last
		k.Config.Calendars = known.Config.Calendars
		known.Settings = k.Settings
		return known, nil
	}
	views, err := c.namedViews(&orrerypb.ListNamedRequest{})
	if err != nil {
		return k, err
	}
	k.records = map[namedKey]*orrerypb.NamedRecord{}
	k.Capacities = map[string]int64{}
	for _, v := range views {
		n := v.GetRecord().GetNamed()
		k.records[namedKey{n.GetKind(), n.GetName()}] = v.GetRecord()
		if n.GetKind() == api.KindResource {
			k.Capacities[n.GetName()] = n.GetCapacity()
		}
	}
	parsed := store.NewCatalog(&orrerypb.Catalog{Records: slices.Collect(maps.Values(k.records)), Config: k.stored})
	k.Config.Calendars = parsed.Calendars()
	k.Pauses = parsed.Pauses()
	k.Unreadable = parsed.Unreadable()
	k.Scopes = parsed.Scopes()
	if last != nil && last.Config.Calendars.Equal(k.Config.Calendars) {
		k.Config.Calendars = last.Config.Calendars // keeps the cached schedules valid
	}
	c.gateway.lastCatalog.Store(&k)
	return k, nil
}

// shownTo returns the catalog without the definitions that a reader may not see. Pauses without a scope stay in
// force, since they may hold the reader's jobs.
func (k Catalog) shownTo(r reader) Catalog {
	k.rights = r.rights
	k.WholeConfig = k.Config
	if r.rights.May(access.RoleRead, access.AllScopes) {
		return k
	}
	k.records = maps.Clone(k.records)
	k.Unreadable = maps.Clone(k.Unreadable)
	k.Capacities = maps.Clone(k.Capacities)
	var calendars []string
	for key, record := range k.records {
		if store.Shows(r.rights, record.GetNamed()) {
			continue
		}
		delete(k.records, key)
		switch key.kind {
		case api.KindCalendar:
			calendars = append(calendars, key.name)
		case api.KindPause:
			delete(k.Unreadable, key.name)
		case api.KindResource:
			delete(k.Capacities, key.name)
		}
	}
	if calendars != nil {
		k.Config.Calendars = k.Config.Calendars.Without(calendars...)
	}
	k.Pauses = slices.DeleteFunc(slices.Clone(k.Pauses), func(p *pause.Plan) bool {
		return p.Scope != "" && !k.showsPause(p)
	})
	return k
}

// With returns the catalog as it will be with another configuration, and with more resources and scopes.
func (k Catalog) With(cfg job.ClusterConfig, capacities map[string]int64, scopes []*orrerypb.Named) Catalog {
	stored := k
	k.records = map[namedKey]*orrerypb.NamedRecord{}
	k.Config = cfg
	k.Capacities = map[string]int64{}
	maps.Copy(k.Capacities, stored.Capacities)
	maps.Copy(k.Capacities, capacities)
	maps.Copy(k.records, stored.records)
	for _, scope := range scopes {
		k.records[namedKey{api.KindScope, scope.GetName()}] = &orrerypb.NamedRecord{Named: scope}
	}
	return k
}

// Record returns a definition, or nil if there is none that the reader may see.
func (k Catalog) Record(kind, name string) *orrerypb.NamedRecord {
	return k.records[namedKey{kind, name}]
}

// Resources returns the names of the resources, sorted.
func (k Catalog) Resources() []string { return slices.Sorted(maps.Keys(k.Capacities)) }

// Today returns the date in the cluster's time zone.
func (k Catalog) Today() schedule.Date { return job.Job{}.DateAt(k.Config, time.Now()) }

// Schedule returns a stored job and its schedule.
func (k Catalog) Schedule(v *orrerypb.JobView) (job.Job, *schedule.Schedule, error) {
	job := wire.ToJob(v.GetRecord().GetJob())
	s, err := schedule.Parse(job.ScheduleSpec(k.Config, wire.Time(v.GetRecord().GetCreatedNs())))
	return job, s, err
}

// Pause returns a pause by name, or nil.
func (k Catalog) Pause(name string) *pause.Plan {
	i := slices.IndexFunc(k.Pauses, func(p *pause.Plan) bool { return p.Name == name && k.showsPause(p) })
	if i >= 0 {
		return k.Pauses[i]
	}
	return nil
}

func (k Catalog) showsPause(p *pause.Plan) bool {
	return k.records[namedKey{api.KindPause, p.Name}] != nil
}

// ShownPauses returns the pauses that the reader may see.
func (k Catalog) ShownPauses() pause.Pauses {
	return slices.DeleteFunc(slices.Clone(k.Pauses), func(p *pause.Plan) bool { return !k.showsPause(p) })
}

// PausedBy returns the pause that holds a job now or at its next due time, or "".
func (k Catalog) PausedBy(j api.Job, now time.Time) string { return k.WithPause(j, now).PausedBy }

// WithPause returns a job with the pause that holds it now or at its next due time, if there is one.
func (k Catalog) WithPause(j api.Job, now time.Time) api.Job {
	pauses := k.Pauses.OfJob(j.Name, j.InScope())
	w, paused := pauses.At(now)
	if !paused && j.Next.After(now) {
		w, _ = pauses.At(j.Next)
		j.PausedFrom.Time = w.From.UTC()
	}
	j.PausedBy = w.Pause
	j.PausedUntil.Time = w.Until.UTC()
	if p := k.Pause(w.Pause); p != nil {
		j.PauseCause = k.causeOf(p.Pause)
	}
	return j
}

// Scope returns the definition that confines the jobs of a scope, or nil.
func (k Catalog) Scope(name string) *access.Scope {
	if record := k.records[namedKey{api.KindScope, name}]; record != nil && name != access.AllScopes {
		return new(wire.ToScope(record.GetNamed()))
	}
	return nil
}

// ScopeNames returns the names of the defined scopes, sorted, without [access.AllScopes].
func (k Catalog) ScopeNames() (names []string) {
	for key := range k.records {
		if key.kind == api.KindScope && key.name != access.AllScopes {
			names = append(names, key.name)
		}
	}
	slices.Sort(names)
	return names
}

// Confine returns where and as whom a job may run, or nil if nothing restricts that.
func (k Catalog) Confine(j *job.Job) *placement.Confinement {
	if scope := k.Scope(j.Scope()); scope != nil { // it may be one that is not stored yet
		return scope.Confine(j)
	}
	return k.Scopes.Confine(j)
}

// Placement returns what a job and its scope ask of a member, apart from resources.
func (k Catalog) Placement(j *job.Job) placement.Placement {
	p := j.Placement(k.Config)
	p.Uses, p.Confinement = nil, k.Confine(j)
	return p
}

// Intrusion returns a clause if a job outside the defined scopes would run as the user of one on some of the members,
// or else "". That happens only in clusters that an earlier release created.
func (k Catalog) Intrusion(j *job.Job, members []placement.Candidate) string {
	for _, m := range members {
		owner := k.Scopes.Intrusion(j, m)
		if owner != nil && k.Scope(j.Scope()) == nil && m.Remote.Takes(k.Placement(j)) {
			return fmt.Sprintf("has no defined scope, so on %s it runs as %s, and shares its files and secrets with the jobs of scope %s: "+
				"give it a scope, or run it as a user that no scope uses", m.Member, owner.User, owner.Scope)
		}
	}
	return ""
}

// CheckJob is what the state checks of a job in its scope, except for its secrets.
func (k Catalog) CheckJob(j job.Job) error {
	if scope := k.Scope(j.Scope()); scope != nil {
		return scope.CheckJob(j)
	}
	return nil
}
