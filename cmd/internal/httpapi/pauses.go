package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// held counts the due times from from to end that a pause holds, as if it were the only one and ended then.
func held(ctx context.Context, jobs []scheduledJob, p orrery.Pause, from, end time.Time) *api.Held {
	type alike struct {
		schedule *orrery.Schedule
		policy   orrery.MisfirePolicy
		first    time.Time
	}
	window, _ := orrery.ParsePause(orrery.Pause{Name: p.Name, From: from, Until: end, Missed: p.Missed}, orrery.ClusterConfig{}) // it has no schedule
	all, known := &api.Held{Jobs: []api.HeldJob{}}, map[alike]api.HeldJob{}
	for _, j := range jobs {
		if j.head.IsZero() || !p.CoversJob(j.name, j.scope) || ctx.Err() != nil {
			continue
		}
		key := alike{j.schedule, j.policy, j.schedule.Next(slices.MaxFunc([]time.Time{from, j.head}, time.Time.Compare).Add(-1))}
		if key.first.IsZero() || !key.first.Before(end) {
			continue
		}
		h, ok := known[key]
		if !ok {
			run, skipped, lost := orrery.Pauses{window}.Owed(j.schedule, j.policy, key.first, end)
			h = api.HeldJob{
				Due: len(run) + skipped + lost, Runs: len(run), Lost: lost, First: key.first, Last: j.schedule.Prev(end.Add(-1)),
				Missed: cmp.Or(api.FromPause(p).Missed, j.policy.Policy.String()),
			}
			known[key] = h
		}
		h.Job = j.name
		all.Jobs, all.Due, all.Runs, all.Lost = append(all.Jobs, h), all.Due+h.Due, all.Runs+h.Runs, all.Lost+h.Lost
	}
	slices.SortStableFunc(all.Jobs, func(x, y api.HeldJob) int { return y.Lost - x.Lost })
	all.Jobs, all.AllJobs = all.Jobs[:min(len(all.Jobs), maxAffected)], len(all.Jobs)
	return all
}

type missedParams struct {
	Missed string `query:"missed" enum:"skip,once,all" doc:"which of the held due times run: none, the latest of each job, or all. Default: the pause's missed, or the job's misfire"`
}

func (q missedParams) value() (m orrery.Missed) {
	_ = m.UnmarshalText([]byte(q.Missed)) // checked against the enum
	return m
}

// showHeld counts what a pause has held so far, or will hold in its next window. Without a name it is the pause of the
// whole schedule.
func (a *API) showHeld(c *call, q missedParams) error {
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	name, now := c.r.PathValue("name"), time.Now()
	p, w, holds := orrery.Pause{}, orrery.PauseWindow{}, k.status.GetPaused()
	if plan := k.pause(name); plan != nil {
		p = plan.Pause
		w, holds = plan.Window(now)
	} else if name != "" {
		return orrery.Errorf(orrery.NotFound, "no pause %q", name)
	}
	if p.Missed = cmp.Or(q.value(), p.Missed); w.Contains(now) {
		w.Until = now
	}
	c.setIndex(k.status.GetIndex())
	var jobs []scheduledJob
	if holds {
		if jobs, err = c.scheduledJobs(k); err != nil {
			return err
		}
	}
	return c.json(http.StatusOK, held(c.r.Context(), jobs, p, w.From, w.Until))
}

// endPause ends the current window of a pause.
func (a *API) endPause(c *call, q missedParams) error {
	k, err := a.latestCatalog(c.r.Context())
	if err != nil {
		return err
	}
	name, now := c.r.PathValue("name"), time.Now()
	if p := k.pause(name); p != nil {
		switch w, left := p.Window(now); {
		case left && (w.Contains(now) || p.Schedule == ""): // ending a single window before it begins cancels it
		case c.earlier(namedPart(api.KindPause, name)) != nil:
		case left:
			return orrery.Errorf(orrery.Conflict, "pause %q is not in force: its next window begins at %s; edit or delete it to prevent that", name, w.From.UTC().Format(time.RFC3339))
		default:
			return orrery.Errorf(orrery.Conflict, "pause %q has already ended", name)
		}
	}
	return c.writePause(orrery.Pause{Name: name, Missed: q.value()}, true)
}

// pausedBy returns the pause that holds a job now or at its next due time, or "".
func (k catalog) pausedBy(j api.Job, now time.Time) string {
	pauses := k.pauses.OfJob(j.Name, j.InScope())
	w, paused := pauses.At(now)
	if !paused && j.Next.After(now) {
		w, _ = pauses.At(j.Next)
	}
	return w.Pause
}

// coversNothing returns a warning if a pause matches no member and none of the jobs, which is probably a typo.
func (a *API) coversNothing(p orrery.Pause, jobs []scheduledJob) []string {
	if p.CoversAllJobs() || slices.ContainsFunc(jobs, func(j scheduledJob) bool { return p.CoversJob(j.name, j.scope) }) ||
		slices.ContainsFunc(a.backend.Members(), func(m api.Member) bool { return p.CoversMember(m.Tags) }) {
		return nil
	}
	return []string{"pause: no enabled job or member matches: " + p.DescribeCovered()}
}

// writePause writes or resumes a pause, and responds with it.
func (c *call) writePause(p orrery.Pause, resume bool) error {
	if err := c.writeNamed(&orrerypb.WriteNamed{Named: wire.FromPause(p), Resume: resume}); err != nil {
		return err
	}
	return c.showNamed(&orrerypb.ListNamedRequest{Kind: api.KindPause, Name: p.Name})
}

// resumeSchedule ends the pause of the whole schedule. To decide what was missed, it first records that time as a pause
// that has ended.
func (a *API) resumeSchedule(c *call, q missedParams) error {
	if q.Missed != "" {
		status, err := a.askLeader(c.r.Context(), statusRequest())
		if err != nil {
			return err
		}
		first, err := c.firstJobs(1, &orrerypb.ListJobsRequest{Sort: "next", Brief: true})
		for _, v := range first.GetJobs() {
			p := orrery.Pause{Name: "schedule-paused", From: wire.Time(v.GetState().GetNextNs()), Until: time.Now().UTC(), Missed: q.value()}
			if status.GetPaused() && !p.From.IsZero() && p.From.Before(p.Until) {
				err = c.writeNamed(&orrerypb.WriteNamed{Named: wire.FromPause(p)})
			}
		}
		if err != nil {
			return err
		}
	}
	return c.setPaused(&orrerypb.PauseRequest{})
}

type pauseJobParams struct {
	Until string `query:"until" doc:"a time, such as 2027-01-31T08:00 in the job's time zone, or a duration, such as 2h"`
}

// pauseJob skips the due times of a job until a time.
func (a *API) pauseJob(c *call, q pauseJobParams) error {
	return c.skipDueTimes("disable", func(s *orrery.Schedule, _ time.Time) (from, until time.Time, err error) {
		from = time.Now().UTC().Truncate(time.Second)
		if until = parseWhen(q.Until, from, s.Zone()); !until.After(from) {
			err = orrery.Invalidf("until %q: expected a future time such as %s, or a duration such as 2h", q.Until, from.In(s.Zone()).AddDate(0, 0, 1).Format("2006-01-02T15:04"))
		}
		return from, until, err
	})
}

// skipJob skips the next due time of a job that an earlier call has not skipped.
func (a *API) skipJob(c *call) error {
	return c.skipDueTimes("skip", func(s *orrery.Schedule, skipped time.Time) (from, until time.Time, err error) {
		if from = s.Next(cmp.Or(skipped, time.Now()).Add(-1)); from.IsZero() {
			err = orrery.Errorf(orrery.Conflict, "job %q has no further due time to skip", c.r.PathValue("job"))
		}
		return from, from.Add(time.Second), err
	})
}

// skipDueTimes writes a pause that skips the due times of one job in a window. A pause that an earlier call with this
// verb wrote keeps its beginning unless it has ended; window gets its end, or the zero time.
func (c *call) skipDueTimes(verb string, window func(s *orrery.Schedule, skipped time.Time) (from, until time.Time, err error)) error {
	k, err := c.api.latestCatalog(c.r.Context())
	if err != nil {
		return err
	}
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	job, schedule, err := k.schedule(view)
	if err != nil {
		return err
	}
	if s := view.GetState(); s.GetNextNs() == 0 && s.GetBookings() == 0 && len(job.Triggers) == 0 {
		return orrery.Errorf(orrery.Conflict, "job %q has no due time to skip: it is disabled, or runs only manually or after other jobs", job.Name)
	}
	p, earlier := orrery.Pause{Name: pauseName(verb, job.Name), Timezone: schedule.Zone().String(), Jobs: []string{job.Name}, Scope: job.Scope(), Missed: orrery.MissedSkip}, orrery.PauseWindow{}
	if plan := k.pause(p.Name); plan != nil {
		if !slices.Equal(plan.Jobs, p.Jobs) || plan.Schedule != "" {
			return orrery.Errorf(orrery.Conflict, "pause %q exists and has another purpose: rename or delete it first", p.Name)
		}
		if w, ok := plan.Window(time.Now()); ok {
			earlier = w
		}
	}
	if p.From, p.Until, err = window(schedule, earlier.Until); err != nil {
		return err
	}
	p.From = cmp.Or(earlier.From, p.From)
	return c.writePause(p, false)
}

// pauseName returns the name of a pause of one job. A checksum replaces the end of a name that is too long.
func pauseName(verb, job string) string {
	const maxName = 128
	name := verb + "-" + job
	if len(name) > maxName {
		name = fmt.Sprintf("%s-%08x", strings.ToValidUTF8(name[:maxName-9], ""), crc32.ChecksumIEEE([]byte(job)))
	}
	return name
}

// ends reports whether a pause that is in force will end: it has an until, or there is a gap between its next windows.
func ends(p *orrery.PausePlan, now time.Time) bool {
	w, _ := orrery.Pauses{p}.At(now)
	_, continues := orrery.Pauses{p}.At(w.Until)
	return !p.Until.IsZero() || !w.Until.IsZero() && !continues
}
