package agenda

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Next returns the next count due times of a job, with notes; none for a disabled job.
func Next(c *gateway.Client, name string, count int) ([]api.Occurrence, error) {
	view, err := c.Job(name)
	if err != nil {
		return nil, err
	}
	k, err := c.Catalog()
	if err != nil {
		return nil, err
	}
	if view.GetState().GetDisabled() {
		return []api.Occurrence{}, nil
	}
	job, schedule, err := k.Schedule(view)
	if err != nil {
		return nil, err
	}
	awaited := make([]*orrerypb.JobView, len(job.WaitFor))
	for i, need := range job.WaitFor {
		awaited[i], err = c.AsMember().PeekJob(need.Job)
		if err != nil { // it may be of another scope
			return nil, err
		}
	}
	forecasts, err := c.Forecasts(job.Name)
	if err != nil {
		return nil, err
	}
	dues := OccurrencesOf(job, schedule, k.Pauses, time.Now(), count)
	for i, o := range dues {
		due, date := o.Due.In(schedule.Zone()), schedule.DateOf(o.Due)
		dues[i].Notes = nonEmpty(append(o.Notes,
			waitNote(job, awaited, date),
			startNote(job, k.Config, forecasts, due, date),
		)...)
		if store.RanEarly(view.GetState(), due.UnixNano()) {
			dues[i].Notes = []string{"ran early, and is not repeated"}
		}
	}
	return dues, nil
}

// Occurrences returns the next due times of a schedule, with notes about those that a calendar moved.
func Occurrences(s *orrery.Schedule, after time.Time, count int) []api.Occurrence {
	dues := []api.Occurrence{}
	for _, o := range s.Preview(after, count) {
		dues = append(dues, api.Occurrence{
			Due:     o.Due,
			Touched: string(o.Touched),
			Date:    s.DateOf(o.Due).String(),
			Notes:   nonEmpty(s.Moved(o.Due)),
		})
	}
	return dues
}

// OccurrencesOf is Occurrences with notes about the job's pauses.
func OccurrencesOf(job orrery.Job, s *orrery.Schedule, all orrery.Pauses, after time.Time, count int) []api.Occurrence {
	dues, pauses := Occurrences(s, after, count), all.OfJob(job.Name, job.Scope())
	for i, o := range dues {
		dues[i].Notes = nonEmpty(append(o.Notes, pauseNote(pauses, o.Due.In(s.Zone())))...)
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

// waitNote names the jobs of wait_for that have not yet ended as required on a date.
func waitNote(job orrery.Job, awaited []*orrerypb.JobView, date orrery.Date) string {
	var missing []string
	for i, need := range job.WaitFor {
		outcome := store.EndOn(awaited[i].GetState().GetEnds(), date)
		if outcome == orrery.OutcomeNone || !need.On.Matches(outcome) {
			missing = append(missing, need.Job)
		}
	}
	if missing == nil {
		return ""
	}
	return "waits for " + strings.Join(missing, ", ")
}

// startNote returns the earliest of a run's latest starts. For the finish_by of another job, only the date of its
// forecast is known.
func startNote(
	job orrery.Job, cfg orrery.ClusterConfig, forecasts []*orrerypb.Forecast, due time.Time, date orrery.Date,
) string {
	var starts []time.Time
	for _, f := range forecasts {
		for _, step := range f.GetSteps() {
			switch {
			case step.GetJob() != job.Name:
			case f.GetJob() == job.Name:
				starts = append(starts,
					job.FinishAfter(due, cfg).Add(-time.Duration(f.GetByNs()-step.GetLatestStartNs())))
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
