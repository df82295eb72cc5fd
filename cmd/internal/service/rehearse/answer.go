package rehearse

import (
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Limits of the API's answer: more would not fit on a page.
const (
	maxAPIJobs    = 200
	maxAPIMembers = 50
)

// ForAPI converts the report for the API. before, if not nil, is the report without a change to
// compare with.
func (r *Report) ForAPI(before *Report) api.Rehearsal {
	a := api.Rehearsal{
		From: r.From, To: r.To, Timezone: r.From.Location().String(), RehearsedDay: r.summary(),
		AllJobs: len(r.Jobs), Assumed: r.Assumed, Jobs: []api.RehearsedJob{}, Members: []api.RehearsedMember{},
	}
	previous := map[string]api.RehearsedRuns{}
	if before != nil {
		summary := before.summary()
		a.Before = &summary
		for _, j := range before.Jobs {
			previous[j.Name] = j.count()
		}
	}
	for _, j := range r.Jobs {
		was := previous[j.Name]
		if j.Trouble() == 0 && was.Late+was.Missed+was.Skipped+was.Lost+was.Waiting+was.Overdue == 0 {
			continue
		}
		a.Troubled++
		if len(a.Jobs) == maxAPIJobs {
			continue
		}
		out := api.RehearsedJob{
			Name:          j.Name,
			RehearsedRuns: j.count(),
			Reasons:       j.Reasons,
			Assumed:       j.Assumed,
			Delay:         seconds(j.Delay),
			DelayOf:       optionalTime(j.DelayOf),
			Gap:           seconds(j.Gap),
			GapFrom:       optionalTime(j.GapFrom),
			Usual:         seconds(j.Usual),
		}
		if before != nil {
			out.Before = &was
		}
		a.Jobs = append(a.Jobs, out)
	}
	for _, m := range r.Members[:min(len(r.Members), maxAPIMembers)] {
		a.Members = append(a.Members, api.RehearsedMember{
			Name:  m.Name,
			Runs:  m.Runs,
			Slots: m.Slots,
			Busy:  m.Peak,
			Used:  math.Round(100*m.Used) / 100,
		})
	}
	return a
}

// AnswerOf is the inverse of [Report.ForAPI]. The result has no groups, and only the jobs with trouble.
func AnswerOf(a api.Rehearsal, zone *time.Location) *Answer {
	r := &Report{
		From:    a.From.In(zone),
		To:      a.To.In(zone),
		Assumed: a.Assumed,
		Runs:    a.Runs,
		Late:    a.Late,
		Missed:  a.Missed,
		Skipped: a.Skipped,
		Lost:    a.Lost,
		Waiting: a.Waiting,
		Overdue: a.Overdue,
	}
	for _, j := range a.Jobs {
		job := JobReport{
			Name:    j.Name,
			Runs:    j.Runs,
			Late:    j.Late,
			Missed:  j.Missed,
			Skipped: j.Skipped,
			Lost:    j.Lost,
			Waiting: j.Waiting,
			Overdue: j.Overdue,
			Reasons: j.Reasons,
			Assumed: j.Assumed,
			Delay:   time.Duration(j.Delay) * time.Second,
			Gap:     time.Duration(j.Gap) * time.Second,
			Usual:   time.Duration(j.Usual) * time.Second,
		}
		if j.DelayOf != nil {
			job.DelayOf = *j.DelayOf
		}
		r.Jobs = append(r.Jobs, job)
	}
	for _, m := range a.Members {
		r.Members = append(r.Members, MemberReport{
			Name:  m.Name,
			Slots: m.Slots,
			Runs:  m.Runs,
			Peak:  m.Busy,
			Used:  m.Used,
		})
	}
	return &Answer{Sentence: a.Sentence, Days: 1, AllJobs: a.AllJobs, Report: r}
}

// ForAPI converts the score for the API.
func (s *Score) ForAPI() *api.RehearsalScore {
	out := &api.RehearsalScore{
		Sentence: s.Sentence,
		Due:      s.Due,
		Runs:     s.Runs,
		Was:      s.Was.forAPI(),
		Forecast: s.Forecast.forAPI(),
		Baseline: s.Baseline.forAPI(),
		Troubled: s.Troubled,
		Named:    s.Named,
		Agree:    s.Agree,
		Differ:   []api.RehearsalDifference{},
	}
	for _, d := range s.Differ {
		out.Differ = append(out.Differ, api.RehearsalDifference{
			JobName:  d.Job,
			Due:      d.Due,
			Foretold: optionalTime(d.Predicted),
			Started:  optionalTime(d.Started),
		})
	}
	return out
}

func (t Tally) forAPI() api.RehearsalTally {
	tenths := func(d time.Duration) float64 { return math.Round(10*d.Seconds()) / 10 }
	return api.RehearsalTally{
		Late:    t.Late,
		Missed:  t.Missed,
		Skipped: t.Skipped,
		P50:     tenths(t.Error.P50),
		P90:     tenths(t.Error.P90),
		P99:     tenths(t.Error.P99),
		Max:     tenths(t.Error.Max),
		Delay:   tenths(t.Delay),
	}
}

func (r *Report) summary() api.RehearsedDay {
	day := api.RehearsedDay{
		Sentence:  r.Sentence(),
		Sentences: r.sentences(),
		RehearsedRuns: api.RehearsedRuns{
			Runs:    r.Runs,
			Late:    r.Late,
			Missed:  r.Missed,
			Skipped: r.Skipped,
			Lost:    r.Lost,
			Waiting: r.Waiting,
			Overdue: r.Overdue,
			Paused:  r.Paused,
		},
		Groups: []api.RehearsedGroup{},
	}
	for _, g := range r.Groups[:min(len(r.Groups), maxCharts)] {
		group := api.RehearsedGroup{
			Name:    g.Name,
			Members: len(g.Members),
			Slots:   g.Slots,
			Full:    []api.RehearsedSpan{},
			Chart:   g.Chart(),
		}
		for _, m := range g.Minutes {
			group.Busy = max(group.Busy, int(m.Busy))
			group.Waiting = max(group.Waiting, int(m.Waiting))
		}
		for _, s := range g.fullest() {
			group.Full = append(group.Full, api.RehearsedSpan{
				From:  s.From,
				To:    s.To,
				Share: math.Round(100*s.Share) / 100,
			})
		}
		day.Groups = append(day.Groups, group)
	}
	return day
}

func (j *JobReport) count() api.RehearsedRuns {
	return api.RehearsedRuns{
		Runs:    j.Runs,
		Late:    j.Late,
		Missed:  j.Missed,
		Skipped: j.Skipped,
		Lost:    j.Lost,
		Waiting: j.Waiting,
		Overdue: j.Overdue,
		Paused:  j.Paused,
	}
}

func seconds(d time.Duration) int { return int(d.Round(time.Second) / time.Second) }

func optionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
