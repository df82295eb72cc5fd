package rehearse

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// crowdedHour is an hour in which four jobs share two slots.
func crowdedHour() Rehearsal {
	r := hours(1, 1, 2)
	for _, name := range []string{"a", "b", "c", "d"} {
		r.Jobs = append(r.Jobs, shellJob(name, "0 */5 * * * *", 100*time.Second))
	}
	r.Jobs = append(r.Jobs,
		shellJob("often", "0 * * * * *", 90*time.Second, func(j *job.Job) { j.Overlap = job.OverlapSkip }))
	return r
}

// A forecast is scored against its own day, which it predicts exactly, and against a different one.
func TestScore(t *testing.T) {
	r := crowdedHour()
	report, fates := rehearsed(t, r, 1)
	var past []Past
	for _, f := range fates {
		past = append(past, Past{Job: f.Job, Due: f.Due, Started: f.Started, Reason: f.Reason})
	}
	s, same, err := r.Score(past, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if s.Agree != s.Runs ||
		s.Runs != s.Due ||
		s.Forecast.Error != (Errors{}) ||
		s.Named != s.Troubled ||
		s.Troubled != report.Trouble() ||
		s.Was != (Tally{Late: report.Late, Missed: report.Missed, Skipped: report.Skipped}) {
		t.Errorf("score of the same day: %+v", s)
	}
	longest := slices.MaxFunc(report.Jobs, func(a, b JobReport) int { return int(a.Delay - b.Delay) }).Delay
	if same.Sentence() != report.Sentence() || s.Baseline.Error.Max != longest ||
		s.Baseline.Delay == 0 || s.Baseline.Late != 0 {
		t.Errorf("without a forecast: %+v", s.Baseline)
	}
	for i := range past {
		if !past[i].Started.IsZero() {
			past[i].Started = past[i].Due.Add(10 * time.Second) // no run waited
		}
	}
	s, _, err = r.Score(past, 3, nil)
	if err != nil || s.Forecast.Error.P99 <= s.Baseline.Error.P99 || s.Agree == s.Runs || len(s.Differ) == 0 {
		t.Errorf("score of an idle day: %v, %+v", err, s)
	}
	if _, _, err := r.Score(nil, 1, nil); check.CodeOf(err) != check.NotFound {
		t.Errorf("score of a day without history: %v", err)
	}
	r.Members = nil
	if _, _, err := r.Score(past, 1, nil); check.CodeOf(err) != check.Invalid {
		t.Errorf("without members: %v", err)
	}
}

// A run agrees if it started about when predicted, or neither was predicted to start nor did.
func TestAgreement(t *testing.T) {
	at := func(minute float64) time.Time { return noon.Add(time.Duration(minute * float64(time.Minute))) }
	s := newScorer(&Rehearsal{From: noon, Late: time.Minute})
	for _, run := range []struct {
		job             string
		foretold, began time.Time
	}{
		{"in time", noon, noon},
		{"a minute late", noon, at(1)},
		{"later", noon, at(1.1)},
		{"skipped", time.Time{}, time.Time{}},
		{"ran after all", time.Time{}, noon},
	} {
		s.add(RunResult{Job: run.job, Due: noon, Started: run.foretold}, Past{Started: run.began})
	}
	want := []Difference{
		{Job: "later", Due: noon, Predicted: noon, Started: at(1.1)},
		{Job: "ran after all", Due: noon, Started: noon},
	}
	if diff := cmp.Diff(want, s.differ); diff != "" || s.agree != 3 {
		t.Errorf("%d agree (-want +got):\n%s", s.agree, diff)
	}
	for want, c := range map[string]scorer{
		"All 9 runs started within 1m.": {runs: 9},
		"All 9 runs started within 1m, but the forecast had 2 of them late or missing.":                                      {runs: 9, forecast: Tally{Late: 1, Missed: 1}},
		"3 of 9 runs started more than 1m late or not at all. The forecast predicted 3 of them.":                             {runs: 9, troubled: 3, named: 3, forecast: Tally{Skipped: 3}},
		"3 of 9 runs started more than 1m late or not at all. The forecast predicted 1 of them, and 4 that started in time.": {runs: 9, troubled: 3, named: 1, forecast: Tally{Late: 5}},
	} {
		c.day = s.day
		if c.sentence() != want {
			t.Errorf("%s, want %s", c.sentence(), want)
		}
	}
	got := []time.Duration{
		percentile(nil, 50),
		percentile([]time.Duration{3, 1, 2}, 50),
		percentile([]time.Duration{3, 1, 2}, 100),
		percentile([]time.Duration{3}, 0),
	}
	if !slices.Equal(got, []time.Duration{0, 2, 3, 3}) {
		t.Errorf("percentiles: %v", got)
	}
}

// A forecast for yesterday knows neither later edits nor the durations of yesterday's runs.
func TestJobsAsTheyWere(t *testing.T) {
	at := func(hour int) int64 { return noon.Add(time.Duration(hour) * time.Hour).UnixNano() }
	version := func(created, written int, schedule string) *orrerypb.JobRecord {
		return &orrerypb.JobRecord{
			CreatedNs: at(created),
			UpdatedNs: at(written),
			Job:       wire.FromJob(job.Job{Schedule: schedule}),
		}
	}
	spans := func(ran ...time.Duration) *orrerypb.Spans { // as the state counts them
		all := &orrerypb.Spans{First: 0, Counts: make([]byte, 200)}
		for _, d := range ran {
			for i := range all.Counts {
				one := &orrerypb.Spans{First: uint32(i), Counts: []byte{1}}
				if store.SpansWithout(one, d) == nil {
					all.Counts[i]++
				}
			}
		}
		return all
	}
	view := func(uid uint64, name string, record *orrerypb.JobRecord) *orrerypb.JobView {
		return &orrerypb.JobView{State: &orrerypb.JobState{Uid: uid, Name: name}, Record: record}
	}
	edited := view(2, "edited", version(-9, 1, "now"))
	same, done := view(1, "same", version(-9, -8, "ever")), view(4, "done", version(-9, -8, "ever"))
	same.State.Succeeded, same.State.Failed = spans(time.Second, time.Minute), spans(time.Hour)
	done.State.Over, done.State.LastSuccessNs = true, at(-1)
	ran := func(ended int, outcome execution.Outcome, took time.Duration) *orrerypb.SlotRecord {
		return &orrerypb.SlotRecord{Attempts: []*orrerypb.AttemptRecord{{
			EndedNs: at(ended),
			Outcome: uint32(outcome),
			Result:  &orrerypb.Result{StartedNs: at(ended), FinishedNs: at(ended) + int64(took)},
		}}}
	}
	history := []*orrerypb.ExecutionRecord{
		{
			Uid: 1,
			Slots: []*orrerypb.SlotRecord{
				ran(-1, execution.OutcomeSucceeded, time.Second),
				ran(1, execution.OutcomeSucceeded, time.Minute),
				ran(2, execution.OutcomeFailed, time.Hour),
				ran(2, execution.OutcomeLost, time.Second),
			},
		},
	}
	former := func(name string) (*orrerypb.JobView, error) {
		v := view(2, name, version(-9, 1, "now"))
		v.Former = []*orrerypb.JobRecord{version(-9, -2, "then"), version(-9, -5, "before")}
		return v, nil
	}
	jobs, err := HistoryOf(history).JobsAt(noon, []*orrerypb.JobView{
		same,
		edited,
		view(3, "new", version(1, 1, "now")),
		done,
	}, former)
	if err != nil || len(jobs) != 2 || jobs[0].Schedule != "ever" ||
		jobs[1].Schedule != "then" || !jobs[1].Created.Equal(noon.Add(-9*time.Hour)) {
		t.Fatalf("%v: %+v", err, jobs)
	}
	succeeded, failed := store.Quantile(jobs[0].Succeeded, 100), jobs[0].Failed
	if succeeded > 2*time.Second || failed != nil {
		t.Errorf("it ran for up to %s, and failed after %v", succeeded, failed)
	}
	jobs, err = HistoryOf(nil).JobsAt(noon.Add(-24*time.Hour), []*orrerypb.JobView{same}, former)
	if err != nil || len(jobs) != 0 {
		t.Errorf("before there was one: %v, %+v", err, jobs)
	}
}

// HistoryOf leaves out unscheduled runs and those that still wait.
func TestHistoryOf(t *testing.T) {
	closed := uint32(execution.StateClosed)
	all := HistoryOf([]*orrerypb.ExecutionRecord{
		{JobName: "ran", DueNs: 1e9, StartedNs: 2e9},
		{JobName: "manual", StartedNs: 2e9},
		{JobName: "waits", DueNs: 1e9},
		{JobName: "missed", DueNs: 1e9, State: closed, Reason: "unplaced"},
		{JobName: "backfill", DueNs: 1e9, StartedNs: 9e9, State: closed, Cause: uint32(execution.CauseBackfill)},
		{JobName: "skips", DueNs: 1e9, SkippedToNs: 5e9, State: closed, Reason: "overlap"},
	}).Past
	var names []string
	for _, p := range all {
		names = append(names, p.Job)
	}
	if got := strings.Join(names, " "); got != "ran missed skips" {
		t.Errorf("%s, want ran missed skips", got)
	}
	were := newPastRuns(all)
	for second, known := range map[int64]bool{0: false, 1: true, 3: true, 5: true, 6: false} {
		if _, got := were.find("skips", time.Unix(second, 0)); got != known {
			t.Errorf("a due time in second %d: known %t, want %t", second, got, known)
		}
	}
}
