package agenda

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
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
		addNote(&dues[i], plainNote(waitNote(job, awaited, date)))
		addNote(&dues[i], startNote(job, k.Config, forecasts, due, date))
		if store.RanEarly(view.GetState(), due.UnixNano()) {
			dues[i].Notes = []string{"ran early, and is not repeated"}
			dues[i].NotePieces = nil
		}
	}
	return dues, nil
}

// Occurrences returns the next due times of a schedule, with notes about those that a calendar moved.
func Occurrences(s *schedule.Schedule, after time.Time, count int) []api.Occurrence {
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
func OccurrencesOf(j job.Job, s *schedule.Schedule, all pause.Pauses, after time.Time, count int) []api.Occurrence {
	dues, pauses := Occurrences(s, after, count), all.OfJob(j.Name, j.Scope())
	for i, o := range dues {
		addNote(&dues[i], pauseNote(pauses, o.Due.In(s.Zone())))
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

// plainNote returns a note that names no instant.
func plainNote(text string) []api.Piece { return []api.Piece{{Text: text}} }

// addNote adds a note to a due time, unless it is empty. The due time gets pieces with its first note that names an
// instant.
func addNote(o *api.Occurrence, note []api.Piece) {
	text := api.JoinPieces(note)
	if text == "" {
		return
	}
	isTimed := slices.ContainsFunc(note, func(p api.Piece) bool { return !p.At.IsZero() })
	if isTimed || o.NotePieces != nil {
		for _, earlier := range o.Notes[len(o.NotePieces):] {
			o.NotePieces = append(o.NotePieces, plainNote(earlier))
		}
		o.NotePieces = append(o.NotePieces, note)
	}
	o.Notes = append(o.Notes, text)
}

func pauseNote(pauses pause.Pauses, due time.Time) []api.Piece {
	for _, p := range pauses {
		if w, ok := p.Window(due); ok && w.Contains(due) && p.Missed == pause.MissedSkip {
			return plainNote("skipped (" + p.Name + ")")
		}
	}
	switch w, paused := pauses.At(due); {
	case !paused:
		return nil
	case w.Until.IsZero():
		return plainNote("paused (" + w.Pause + ")")
	default:
		return []api.Piece{{Text: "paused until "}, clockTime(w.Until, due), {Text: " (" + w.Pause + ")"}}
	}
}

// clockTime names t in the zone of due, with its date if that differs.
func clockTime(t, due time.Time) api.Piece {
	local := t.In(due.Location())
	layout := "15:04"
	if local.Format(time.DateOnly) != due.Format(time.DateOnly) {
		layout = "Mon 2006-01-02 15:04"
	}
	return api.Piece{Text: local.Format(layout), At: t.UTC()}
}

// waitNote names the jobs of wait_for that have not yet ended as required on a date.
func waitNote(j job.Job, awaited []*orrerypb.JobView, date schedule.Date) string {
	var missing []string
	for i, need := range j.WaitFor {
		outcome := store.EndOn(awaited[i].GetState().GetEnds(), date)
		if outcome == execution.OutcomeNone || !need.On.Matches(outcome) {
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
	j job.Job, cfg job.ClusterConfig, forecasts []*orrerypb.Forecast, due time.Time, date schedule.Date,
) []api.Piece {
	var starts []time.Time
	for _, f := range forecasts {
		for _, step := range f.GetSteps() {
			switch {
			case step.GetJob() != j.Name:
			case f.GetJob() == j.Name:
				starts = append(starts,
					j.FinishAfter(due, cfg).Add(-time.Duration(f.GetByNs()-step.GetLatestStartNs())))
			case schedule.Date(f.GetDate()) == date && !step.GetDone():
				starts = append(starts, wire.Time(step.GetLatestStartNs()))
			}
		}
	}
	if starts == nil {
		return nil
	}
	return []api.Piece{{Text: "must start by "}, clockTime(slices.MinFunc(starts, time.Time.Compare), due)}
}
