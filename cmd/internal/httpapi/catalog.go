package httpapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// catalog is the settings of the cluster with its named definitions, as one reader sees them. Requests share its
// parts, which must not be modified.
type catalog struct {
	status  *orrerypb.Response
	cfg     orrery.ClusterConfig // with the calendars
	pauses  orrery.Pauses        // by name, including those that have ended
	records map[namedKey]*orrerypb.NamedRecord

	rights orrery.Rights        // of the reader
	whole  orrery.ClusterConfig // cfg with the calendars of all scopes

	capacities map[string]int64  // of the resources
	unreadable map[string]string // by pause; these have no effect
}

type namedKey struct{ kind, name string }

// catalog returns the current catalog.
func (a *API) catalog(ctx context.Context) (catalog, error) { return a.catalogFrom(ctx, a.status) }

// latestCatalog returns the leader's catalog, to compare a write with.
func (a *API) latestCatalog(ctx context.Context) (catalog, error) {
	return a.catalogFrom(ctx, func(ctx context.Context) (*orrerypb.Response, error) { return a.askLeader(ctx, statusRequest()) })
}

// catalogFrom reads a status, and the definitions only if they have changed since the last call.
func (a *API) catalogFrom(ctx context.Context, read func(context.Context) (*orrerypb.Response, error)) (k catalog, err error) {
	if k.status, err = read(ctx); err == nil {
		k, err = a.wholeCatalog(asMember(ctx), k)
	}
	return k.shownTo(readerOf(ctx)), err
}

// wholeCatalog adds the settings and all definitions to a catalog that has a status.
func (a *API) wholeCatalog(ctx context.Context, k catalog) (catalog, error) {
	k.cfg = wire.ToConfig(k.status.GetConfig())
	last := a.lastCatalog.Load()
	if k.status.GetRevision() == 0 {
		return k, nil
	}
	if last != nil && last.status.GetRevision() == k.status.GetRevision() && last.cfg.Zone == k.cfg.Zone {
		known := *last
		k.cfg.Calendars = known.cfg.Calendars
		known.status, known.cfg = k.status, k.cfg
		return known, nil
	}
	views, err := a.namedViews(ctx, &orrerypb.ListNamedRequest{})
	if err != nil {
		return k, err
	}
	k.records, k.capacities = map[namedKey]*orrerypb.NamedRecord{}, map[string]int64{}
	for _, v := range views {
		n := v.GetRecord().GetNamed()
		if k.records[namedKey{n.GetKind(), n.GetName()}] = v.GetRecord(); n.GetKind() == api.KindResource {
			k.capacities[n.GetName()] = n.GetCapacity()
		}
	}
	parsed := store.NewCatalog(&orrerypb.Catalog{Records: slices.Collect(maps.Values(k.records)), Config: k.status.GetConfig()})
	k.cfg.Calendars, k.pauses, k.unreadable = parsed.Calendars(), parsed.Pauses(), parsed.Unreadable()
	if last != nil && last.cfg.Calendars.Equal(k.cfg.Calendars) {
		k.cfg.Calendars = last.cfg.Calendars // keeps the cached schedules valid
	}
	a.lastCatalog.Store(&k)
	return k, nil
}

// namedViews reads all pages of a list of definitions.
func (a *API) namedViews(ctx context.Context, r *orrerypb.ListNamedRequest) (all []*orrerypb.NamedView, err error) {
	for {
		response, err := a.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListNamed{ListNamed: r}})
		if all = append(all, response.GetNamed()...); err != nil || !response.GetCut() {
			return all, err
		}
		last := all[len(all)-1].GetRecord().GetNamed()
		r = &orrerypb.ListNamedRequest{Kind: r.Kind, After: last.GetKind() + "/" + last.GetName()}
	}
}

// schedule returns a stored job and its schedule.
func (k catalog) schedule(v *orrerypb.JobView) (orrery.Job, *orrery.Schedule, error) {
	job := wire.ToJob(v.GetRecord().GetJob())
	s, err := orrery.ParseSchedule(job.ScheduleSpec(k.cfg, wire.Time(v.GetRecord().GetCreatedNs())))
	return job, s, err
}

// pause returns a pause by name, or nil.
func (k catalog) pause(name string) *orrery.PausePlan {
	if i := slices.IndexFunc(k.pauses, func(p *orrery.PausePlan) bool { return p.Name == name && k.showsPause(p) }); i >= 0 {
		return k.pauses[i]
	}
	return nil
}

// windows returns the windows of pauses that overlap [from, to), at most limit for each pause. A zero to is no end. Pauses
// that name jobs come last.
func (k catalog) windows(pauses orrery.Pauses, from, to time.Time, limit int) (all []api.Window) {
	namesJobs := func(x, y *orrery.PausePlan) int { return min(len(x.Jobs), 1) - min(len(y.Jobs), 1) }
	for _, p := range slices.SortedStableFunc(slices.Values(pauses), namesJobs) {
		whom := p.DescribeCovered()
		if len(p.Jobs) > 0 && !k.rights.May(orrery.RoleRead, p.Scope) {
			whom = "jobs of several scopes"
		}
		w, ok := p.Window(from)
		for n := 0; n < limit && ok && (to.IsZero() || w.From.Before(to)); n++ {
			all = append(all, api.Window{
				Pause: p.Name, From: w.From.UTC(), Until: w.Until.UTC(), Active: w.Contains(time.Now()),
				Whom: whom, By: k.records[namedKey{api.KindPause, p.Name}].GetAuthor().GetWho(),
			})
			if w.Until.IsZero() {
				break
			}
			w, ok = p.Window(w.Until)
		}
	}
	return all
}

// today returns the date in the cluster's time zone.
func (k catalog) today() orrery.Date { return orrery.Job{}.DateAt(k.cfg, time.Now()) }

// holidays returns the dates of all calendars in a period, at most maxHolidays. Weekdays would drown the others.
func (k catalog) holidays(from, to time.Time) (all []api.Holiday) {
	const maxHolidays = 1000
	for _, c := range k.cfg.Calendars.All() {
		c.Dates = slices.DeleteFunc(slices.Clone(c.Dates), func(entry string) bool { return strings.TrimSpace(entry) >= "A" })
		dates := orrery.NewCalendars(c)
		for date := orrery.DateOf(from, time.UTC) - 1; date <= orrery.DateOf(to, time.UTC)+1; date++ { // in any time zone
			if name, has := dates.On(c.Name, date); has && len(all) < maxHolidays {
				all = append(all, api.Holiday{Date: date.String(), Calendar: c.Name, Name: name})
			}
		}
	}
	return all
}

// runningOut returns the calendars that are in use and run out of dates, sorted by name.
func (a *API) runningOut(ctx context.Context, k catalog) (all []api.NamedView, err error) {
	for _, c := range k.cfg.Calendars.All() {
		if k.cfg.Calendars.RunsOut(c.Name, k.today()) == 0 {
			continue
		}
		views, err := a.namedViews(ctx, &orrerypb.ListNamedRequest{Kind: api.KindCalendar, Name: c.Name})
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return nil, err
		}
		if len(views) > 0 && views[0].GetUses()+uint64(len(views[0].GetPauses())) > 0 {
			all = append(all, k.view(views[0]))
		}
	}
	return all, nil
}

// Measure reports the metrics of calendars, pauses and resources, or none if the state is unavailable. set is an observe.Set.
func (a *API) Measure(set func(name, help string, counter bool, value float64, labels ...string)) {
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	k, err := a.catalog(ctx)
	ending, errEnding := a.runningOut(ctx, k)
	usages, errUsages := a.usages(ctx, sortedKeys(k.capacities))
	if cmp.Or(err, errEnding, errUsages) != nil {
		return
	}
	for name, u := range usages {
		set("orrery_resource_capacity", "Capacity of a resource of the cluster.", false, float64(u.Capacity), "resource", name)
		set("orrery_resource_used", "Amount of a resource that executions hold.", false, float64(u.Used), "resource", name)
		set("orrery_resource_waiting", "Executions that wait for a resource.", false, float64(u.AllWaiting), "resource", name)
	}
	ofAll := slices.DeleteFunc(k.windows(k.pauses, time.Now(), time.Now(), 1), func(w api.Window) bool { return !k.pause(w.Pause).CoversAllJobs() })
	set("orrery_calendars_running_out", "Calendars in use that have no dates in this year, or in the next if it begins within 60 days.", false, float64(len(ending)))
	set("orrery_pauses_of_all_jobs", "Pauses in force that cover all jobs.", false, float64(len(ofAll)))
}

// shortfall returns why none of the members can run a job now, regardless of their load, or "" if one can.
func (k catalog) shortfall(job orrery.Job, members []orrery.Candidate) string {
	p, pause := k.placement(job, members), ""
	for _, m := range members {
		if p.Against(m) != "" {
			continue
		}
		w, paused := k.pauses.OfMember(m.Tags).At(time.Now())
		if !paused {
			return ""
		}
		pause = "every matching member is paused (" + w.Pause + ")"
	}
	return cmp.Or(pause, p.Shortfall(members))
}
