// Package pauses turns the short ways to pause and resume into writes of named pauses: skip a job's next due time, skip
// them until a time, end a pause, resume the schedule.
package pauses

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// End ends the current window of a pause, and returns the pause. Unless missed is zero, it replaces that of the pause.
func End(c *gateway.Client, name string, missed pause.Missed) (api.NamedView, error) {
	k, err := c.LatestCatalog()
	if err != nil {
		return api.NamedView{}, err
	}
	var conflict error
	if p, now := k.Pause(name), time.Now(); p != nil {
		switch w, left := p.Window(now); {
		case left && (w.Contains(now) || p.Schedule == ""): // ending a single window before it begins cancels it
		case left:
			conflict = check.Errorf(
				check.Conflict,
				"pause %q is not in force: its next window begins at %s; edit or delete it to prevent that",
				name,
				w.From.UTC().Format(time.RFC3339),
			)
		default:
			conflict = check.Errorf(check.Conflict, "pause %q has already ended", name)
		}
	}
	return write(c.Unless(conflict), &orrerypb.WriteNamed{
		Named:  wire.FromPause(pause.Pause{Name: name, Missed: missed}),
		Resume: true,
	})
}

// write writes or resumes a pause, and returns it.
func write(c *gateway.Client, w *orrerypb.WriteNamed) (api.NamedView, error) {
	if err := c.WriteNamed(w); err != nil {
		return api.NamedView{}, err
	}
	all, err := c.Named(api.KindPause, w.GetNamed().GetName(), false)
	if err != nil {
		return api.NamedView{}, err
	}
	return all[0], nil
}

// ResumeSchedule ends the pause of the whole schedule. Unless missed is zero, it decides which of the held due times
// run: their time is first recorded as a pause that has ended.
func ResumeSchedule(c *gateway.Client, missed pause.Missed) error {
	if missed != 0 {
		settings, err := c.LatestSettings()
		if err != nil {
			return err
		}
		first, _, err := c.FirstJobs(1, &orrerypb.ListJobsRequest{Sort: "next", Brief: true})
		for _, v := range first {
			p := pause.Pause{
				Name:   "schedule-paused",
				From:   wire.Time(v.GetState().GetNextNs()),
				Until:  time.Now().UTC(),
				Missed: missed,
			}
			if settings.SchedulePaused && !p.From.IsZero() && p.From.Before(p.Until) {
				err = c.WriteNamed(&orrerypb.WriteNamed{Named: wire.FromPause(p)})
			}
		}
		if err != nil {
			return err
		}
	}
	return c.PauseSchedule(false)
}

// SkipUntil skips the due times of a job until a time in the format of [api.ParseWhen], and returns the pause
// that does so.
func SkipUntil(c *gateway.Client, job, when string) (api.NamedView, error) {
	return skipDueTimes(c, "disable", job, func(s *schedule.Schedule, _ time.Time) (from, until time.Time, err error) {
		from = time.Now().UTC().Truncate(time.Second)
		if until = api.ParseWhen(when, from, s.Zone()); !until.After(from) {
			err = check.Invalidf("until %q: expected a future time such as %s, or a duration such as 2h",
				when, from.In(s.Zone()).AddDate(0, 0, 1).Format("2006-01-02T15:04"))
		}
		return from, until, err
	})
}

// EndSkipUntil ends the pause that [SkipUntil] has written for a job, if it is in force.
func EndSkipUntil(c *gateway.Client, job string) error {
	k, err := c.LatestCatalog()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(k.Pauses, func(p *pause.Plan) bool { return slices.Equal(p.Jobs, []string{job}) }) {
		return nil
	}
	view, err := c.LatestJob(job)
	if check.CodeOf(err) == check.NotFound {
		return nil
	} else if err != nil {
		return err
	}
	p := earlierPause(c, k, "disable", job, gateway.ScopeOf(view))
	if p == nil {
		return nil
	}
	if w, left := p.Window(time.Now()); !left || !w.Contains(time.Now()) {
		return nil
	}
	return c.Part("/pause").WriteNamed(&orrerypb.WriteNamed{
		Named:  wire.FromPause(pause.Pause{Name: p.Name}),
		Resume: true,
	})
}

// SkipNext skips the next due time of a job that an earlier call has not skipped, and returns the pause that does so.
func SkipNext(c *gateway.Client, job string) (api.NamedView, error) {
	return skipDueTimes(c, "skip", job, func(s *schedule.Schedule, skipped time.Time) (from, until time.Time, err error) {
		if from = s.Next(cmp.Or(skipped, time.Now()).Add(-1)); from.IsZero() {
			err = check.Errorf(check.Conflict, "job %q has no further due time to skip", job)
		}
		return from, from.Add(pause.SkipLength), err
	})
}

// SkipDueTime adds the next due time of a job to those that [SkipNext] has skipped. It does nothing if the job is gone,
// or is not due at that time.
func SkipDueTime(c *gateway.Client, job string, due time.Time) error {
	_, err := skipDueTimes(c, "skip", job, func(s *schedule.Schedule, skipped time.Time) (from, until time.Time, err error) {
		if !s.Prev(due).Equal(due) {
			err = check.Errorf(check.NotFound, "job %q is not due at that time", job)
		}
		if skipped.After(due) {
			return due, skipped, err
		}
		return due, due.Add(pause.SkipLength), err
	})
	if check.CodeOf(err) == check.NotFound {
		return nil
	}
	return err
}

// SkipName returns the name of the pause that [SkipNext] and [SkipDueTime] would write for a job in a scope.
func SkipName(c *gateway.Client, k gateway.Catalog, job, scope string) string {
	if p := earlierPause(c, k, "skip", job, scope); p != nil {
		return p.Name
	}
	usual := pause.NameFor("skip", job)
	name, _ := freeName(c, k, usual, scope) // the write reports the error
	return cmp.Or(name, usual)
}

// skipDueTimes writes a pause that skips the due times of one job in a window. A pause that an earlier call with this
// verb wrote keeps its beginning unless it has ended; window gets its end, or the zero time.
func skipDueTimes(
	c *gateway.Client,
	verb, name string,
	window func(s *schedule.Schedule, skipped time.Time) (from, until time.Time, err error),
) (none api.NamedView, err error) {
	k, err := c.LatestCatalog()
	if err != nil {
		return none, err
	}
	view, err := c.Job(name)
	if err != nil {
		return none, err
	}
	job, schedule, err := k.Schedule(view)
	if err != nil {
		return none, err
	}
	if s := view.GetState(); s.GetNextNs() == 0 && s.GetBookings() == 0 &&
		len(job.Triggers) == 0 && (verb == "skip" || len(job.Needs) == 0) {
		return none, check.Errorf(
			check.Conflict,
			"job %q has no due time to skip: it is disabled, or runs only manually or after other jobs",
			job.Name,
		)
	}
	p := pause.Pause{
		Timezone: schedule.Zone().String(),
		Jobs:     []string{job.Name},
		Scope:    job.Scope(),
		Missed:   pause.MissedSkip,
	}
	earlier := pause.Window{}
	if stored := earlierPause(c, k, verb, job.Name, job.Scope()); stored != nil {
		if w, ok := stored.Window(time.Now()); ok {
			earlier = w
		}
		if verb == "skip" && schedule.Prev(earlier.Until.Add(-1)).Before(earlier.From) {
			earlier = pause.Window{} // an edit has removed the due times that the stored pause skipped
		}
		p.Name = stored.Name
	} else {
		p.Name, err = freeName(c, k, pause.NameFor(verb, job.Name), job.Scope())
		if err != nil {
			return none, err
		}
	}
	p.From, p.Until, err = window(schedule, earlier.Until)
	if err != nil {
		return none, err
	}
	if !earlier.From.IsZero() && earlier.From.Before(p.From) {
		p.From = earlier.From
	}
	return write(c, &orrerypb.WriteNamed{Named: wire.FromPause(p)})
}

// earlierPause returns the pause that an earlier call with a verb has written for a job, or nil. One that was left in
// the job's former scope does not count, nor does one that the caller may not change.
func earlierPause(c *gateway.Client, k gateway.Catalog, verb, job, scope string) *pause.Plan {
	for _, p := range k.ShownPauses() {
		own := !k.Scoped || (p.CoversJob(job, scope) && c.Caller().Rights.May(access.RoleWrite, p.Scope))
		if own && slices.Equal(p.Jobs, []string{job}) && p.Schedule == "" &&
			pause.IsNamed(p.Name, pause.NameFor(verb, job)) {
			return p
		}
	}
	return nil
}

// freeName returns the name for a new pause in a scope. It avoids those of other scopes, which could
// otherwise block it.
func freeName(c *gateway.Client, k gateway.Catalog, usual, scope string) (string, error) {
	if p := k.Pause(usual); p != nil && (p.Scope == scope || !k.Scoped) {
		return "", check.Errorf(check.Conflict, "pause %q exists and has another purpose: rename or delete it first",
			usual)
	}
	all, err := c.AsMember().LatestCatalog()
	return pause.FreeName(usual, func(name string) bool { return all.Record(api.KindPause, name) != nil }), err
}
