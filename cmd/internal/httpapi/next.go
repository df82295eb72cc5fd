package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Occurrences returns the next due times of a schedule, with notes about those that a calendar moved.
func Occurrences(s *orrery.Schedule, after time.Time, count int) []api.Occurrence {
	dues := []api.Occurrence{}
	for _, o := range s.Preview(after, count) {
		dues = append(dues, api.Occurrence{Due: o.Due, Touched: string(o.Touched), Date: s.DateOf(o.Due).String(), Notes: nonEmpty(s.Moved(o.Due))})
	}
	return dues
}

// nonEmpty returns the texts that are not empty.
func nonEmpty(all ...string) []string {
	if all = slices.DeleteFunc(all, func(text string) bool { return text == "" }); len(all) == 0 {
		return nil
	}
	return all
}

// occurrences is Occurrences with notes about the job's pauses.
func (k catalog) occurrences(job orrery.Job, s *orrery.Schedule, after time.Time, count int) []api.Occurrence {
	dues, pauses := Occurrences(s, after, count), k.pauses.OfJob(job.Name, job.Scope())
	for i, o := range dues {
		dues[i].Notes = nonEmpty(append(o.Notes, pauseNote(pauses, o.Due.In(s.Zone())))...)
	}
	return dues
}

func pauseNote(pauses orrery.Pauses, due time.Time) string {
	for _, p := range pauses {
		if w, ok := p.Window(due); ok && w.Contains(due) && p.Missed == orrery.MissedSkip {
			return "skipped (" + p.Name + ")"
		}
	}
	switch w, paused := pauses.At(due); {
	case !paused:
		return ""
	case w.Until.IsZero():
		return "paused (" + w.Pause + ")"
	default:
		return "paused until " + clockTime(w.Until, due) + " (" + w.Pause + ")"
	}
}

// clockTime formats t in the zone of due, with its date if that differs.
func clockTime(t, due time.Time) string {
	if t = t.In(due.Location()); t.Format(time.DateOnly) != due.Format(time.DateOnly) {
		return t.Format("Mon 2006-01-02 15:04")
	}
	return t.Format("15:04")
}

type nextParams struct {
	Count int `query:"count" default:"10" max:"1000" doc:"number of due times; default 10, at most 1000"`
}

// nextOfJob returns the next due times, none for a disabled job.
func (a *API) nextOfJob(c *call, q nextParams) error {
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	if view.GetState().GetDisabled() {
		return c.list(0, []api.Occurrence{})
	}
	job, schedule, err := k.schedule(view)
	if err != nil {
		return err
	}
	awaited := make([]*orrerypb.JobView, len(job.WaitFor))
	for i, need := range job.WaitFor {
		if awaited[i], _, err = a.readJob(asMember(c.r.Context()), need.Job); err != nil { // it may be of another scope
			return err
		}
	}
	forecasts, err := c.forecasts(job.Name)
	if err != nil {
		return err
	}
	dues := k.occurrences(job, schedule, time.Now(), q.Count)
	for i, o := range dues {
		due, date := o.Due.In(schedule.Zone()), schedule.DateOf(o.Due)
		dues[i].Notes = nonEmpty(append(o.Notes, waitNote(job, awaited, date), startNote(job, k.cfg, forecasts, due, date))...)
		if store.RanEarly(view.GetState(), due.UnixNano()) {
			dues[i].Notes = []string{"ran early, and is not repeated"}
		}
	}
	return c.list(len(dues), dues)
}

// waitNote names the jobs of wait_for that have not yet ended as required on a date.
func waitNote(job orrery.Job, awaited []*orrerypb.JobView, date orrery.Date) string {
	var missing []string
	for i, need := range job.WaitFor {
		if outcome := store.EndOn(awaited[i].GetState().GetEnds(), date); outcome == orrery.OutcomeNone || !need.On.Matches(outcome) {
			missing = append(missing, need.Job)
		}
	}
	if missing == nil {
		return ""
	}
	return "waits for " + strings.Join(missing, ", ")
}

// startNote returns the earliest of a run's latest starts. For the finish_by of another job, only the date of its forecast
// is known.
func startNote(job orrery.Job, cfg orrery.ClusterConfig, forecasts []*orrerypb.Forecast, due time.Time, date orrery.Date) string {
	var starts []time.Time
	for _, f := range forecasts {
		for _, step := range f.GetSteps() {
			switch {
			case step.GetJob() != job.Name:
			case f.GetJob() == job.Name:
				starts = append(starts, job.FinishAfter(due, cfg).Add(-time.Duration(f.GetByNs()-step.GetLatestStartNs())))
			case orrery.Date(f.GetDate()) == date && !step.GetDone():
				starts = append(starts, wire.Time(step.GetLatestStartNs()))
			}
		}
	}
	if starts == nil {
		return ""
	}
	return "must start by " + clockTime(slices.MinFunc(starts, time.Time.Compare), due)
}

// forecasts returns the forecast for each finish_by that depends on a job.
func (c *call) forecasts(job string) ([]*orrerypb.Forecast, error) {
	response, err := c.ask(&orrerypb.Request{Body: &orrerypb.Request_Forecast{Forecast: &orrerypb.ForecastRequest{Name: job, NowNs: wire.Nanos(time.Now())}}})
	if orrery.CodeOf(err) == orrery.Invalid { // an older release has no finish_by
		err = nil
	}
	return response.GetForecasts(), err
}

// outlook returns the warnings, pauses and backfill of a job.
func (a *API) outlook(c *call) error {
	view, err := c.job(c.r.PathValue("job"))
	if err != nil {
		return err
	}
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	job := wire.ToJob(view.GetRecord().GetJob())
	o := api.Outlook{Warnings: a.waitWarnings(c, job, k.cfg), Pauses: emptyNotNull(k.windows(k.pauses.OfJob(job.Name, job.Scope()), time.Now(), time.Time{}, 1))}
	o.Bookings = int(view.GetState().GetBookings())
	for _, name := range job.Days.Calendars() {
		o.Warnings = append(o.Warnings, k.cfg.Calendars.Warning(name, k.today()))
	}
	o.Warnings = emptyNotNull(nonEmpty(o.Warnings...))
	if s := view.GetState(); s.GetBackfills()+s.GetAwaiting() > 0 {
		if b, err := c.backfillProgress(); err != nil {
			return err
		} else if b.Waiting+b.Running > 0 {
			o.Backfill = &b
		}
	}
	return c.json(http.StatusOK, o)
}

// waitWarnings reports dates on which a job waits for a stored one that is not due.
func (a *API) waitWarnings(c *call, job orrery.Job, cfg orrery.ClusterConfig) []string {
	return job.WaitWarnings(cfg, time.Now(), func(name string) (orrery.Job, bool) {
		view, _, err := a.readJob(c.r.Context(), name)
		return wire.ToJob(view.GetRecord().GetJob()), err == nil
	})
}
