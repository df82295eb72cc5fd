package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// addCatalog adds the pauses, and the calendars that run out of dates.
func addCatalog(c *gateway.Client, s *api.Status) error {
	k, err := c.Catalog()
	if err != nil {
		return err
	}
	now := time.Now()
	s.Pauses = k.Windows(k.ShownPauses(), now, now.Add(1), 1)
	s.SchedulePaused = k.SchedulePaused
	s.WritesPaused = k.WritesPaused
	if s.SchedulePaused && !k.Restored.GetDrill() { // addRestore says how a drill ends
		pausedSchedule.report(s, subject{}, "the schedule is paused: run orrery resume to continue")
	}
	if s.WritesPaused {
		pausedWrites.report(s, subject{},
			"creating and changing jobs is paused: run orrery resume --writes to continue")
	}
	endless := slices.DeleteFunc(slices.Clone(s.Pauses), func(w api.Window) bool {
		return ends(k.Pause(w.Pause), now) || isForFailures(c, k.Pause(w.Pause))
	})
	for _, w := range endless {
		about := definition(k, api.KindPause, w.Pause)
		about.since = wire.Time(max(k.Record(api.KindPause, w.Pause).GetUpdatedNs(), wire.Nanos(k.Pause(w.Pause).From)))
		endlessPause.report(s, about,
			"pause %s, written by %s, holds %s and has no end: run orrery resume %[1]s, or set until",
			w.Pause, cmp.Or(w.By, "an unknown user"), w.Whom,
		)
	}
	for _, name := range slices.Sorted(maps.Keys(k.Unreadable)) {
		unreadablePause.report(s, definition(k, api.KindPause, name),
			"pause %s has no effect until it is edited: %v", name, k.Unreadable[name])
	}
	ending, err := runningOut(c, k)
	for _, calendar := range ending {
		endingCalendar.report(s, definition(k, api.KindCalendar, calendar.name), "%s: add them, since %s uses it",
			k.Config.Calendars.Warning(calendar.name, k.Today()), calendar.user)
	}
	return err
}

// definition returns a calendar, pause or resource as the subject of a finding.
func definition(k gateway.Catalog, kind, name string) subject {
	return subject{name: name, scope: wire.ScopeOf(k.Record(kind, name).GetNamed())}
}

// ends reports whether a pause that is in force will end: it has an until, or there is a gap between its next windows.
func ends(p *pause.Plan, now time.Time) bool {
	w, _ := pause.Pauses{p}.At(now)
	_, continues := pause.Pauses{p}.At(w.Until)
	return !p.Until.IsZero() || (!w.Until.IsZero() && !continues)
}

// isForFailures reports whether a pause is that of a job's pause_after. The job needs attention for it.
func isForFailures(c *gateway.Client, p *pause.Plan) bool {
	if len(p.Jobs) != 1 {
		return false
	}
	view, err := c.PeekJob(p.Jobs[0])
	return err == nil && view.GetState().GetPausedAfter() && store.FailurePause(view.GetState()) == p.Name
}

// usedCalendar is a calendar with one of its users.
type usedCalendar struct{ name, user string }

// runningOut returns the calendars that are in use and run out of dates, sorted by name.
func runningOut(c *gateway.Client, k gateway.Catalog) (all []usedCalendar, err error) {
	for _, calendar := range k.Config.Calendars.All() {
		if k.Config.Calendars.RunsOut(calendar.Name, k.Today()) == 0 {
			continue
		}
		user, used, err := c.CalendarUser(calendar.Name)
		if err != nil {
			return nil, err
		}
		if used {
			all = append(all, usedCalendar{calendar.Name, user})
		}
	}
	return all, nil
}

// addResources reports resources that are too small for a run that waits.
func addResources(c *gateway.Client, s *api.Status) error {
	k, err := c.Catalog()
	if err != nil {
		return err
	}
	usages, err := c.Usages(k.Resources())
	for _, name := range slices.Sorted(maps.Keys(usages)) {
		u := usages[name]
		i := slices.IndexFunc(u.Waiting, func(w api.Claim) bool { return w.Amount > u.Capacity })
		if i >= 0 {
			smallResource.report(s, definition(k, api.KindResource, name),
				"job %s needs %d units of resource %s, but its capacity is %d",
				u.Waiting[i].Job, u.Waiting[i].Amount, name, u.Capacity)
		}
	}
	return err
}

// Measure reports the metrics of calendars, pauses and resources, or none if the state is unavailable. set
// is an observe.Set.
func Measure(c *gateway.Client, set func(name, help string, counter bool, value float64, labels ...string)) {
	k, err := c.Catalog()
	ending, errEnding := runningOut(c, k)
	usages, errUsages := c.Usages(k.Resources())
	if cmp.Or(err, errEnding, errUsages) != nil {
		return
	}
	for name, u := range usages {
		set(
			"orrery_resource_capacity",
			"Capacity of a resource of the cluster.",
			false,
			float64(u.Capacity),
			"resource",
			name,
		)
		set(
			"orrery_resource_used",
			"Amount of a resource that executions hold.",
			false,
			float64(u.Used),
			"resource",
			name,
		)
		set(
			"orrery_resource_waiting",
			"Executions that wait for a resource.",
			false,
			float64(u.AllWaiting),
			"resource",
			name,
		)
	}
	ofAll := slices.DeleteFunc(k.Windows(k.Pauses, time.Now(), time.Now(), 1), func(w api.Window) bool {
		return !k.Pause(w.Pause).CoversAllJobs()
	})
	set(
		"orrery_calendars_running_out",
		"Calendars in use that have no dates in this year, or in the next if it begins within 60 days.",
		false,
		float64(len(ending)),
	)
	set("orrery_pauses_of_all_jobs", "Pauses in force that cover all jobs.", false, float64(len(ofAll)))
}

// addUnreadable adds the secrets of another key, as after a change of encrypt, or a restore from another cluster.
func addUnreadable(c *gateway.Client, s *api.Status) error {
	former, unreadable, err := c.SecretsOfOtherKeys()
	if former != nil {
		s.Warnings = append(s.Warnings, fmt.Sprintf("secrets that the leader has not yet encrypted with the new key: %d; "+
			"keep the former key in encrypt until then", len(former)))
	}
	for _, secret := range unreadable {
		unreadableSecret.report(s, subject{name: secret.GetName(), scope: secret.GetScope()},
			"secret %[1]s cannot be read, as it was encrypted with another encrypt key; jobs that use it: %[2]d; "+
				"run orrery secret set %[1]s, or list that key after the present one in encrypt", secret.GetName(), secret.GetUses())
	}
	return err
}
