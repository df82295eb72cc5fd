package rehearse

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Past is the real result of a due time, or of several consecutive ones that were skipped.
type Past struct {
	Job     string
	Due, To time.Time // the first and the last one; To is zero if there is only one
	Started time.Time // zero: it never started
	Reason  execution.Reason
}

// History contains the real results of a cluster's due times, and the durations of its attempts.
type History struct {
	Past []Past
	ran  map[uint64][]pastAttempt // by job
}

// pastAttempt is an attempt that is included in its job's recorded durations.
type pastAttempt struct {
	ended  time.Time
	took   time.Duration
	failed bool
}

// Ran adds an attempt of a job.
func (h *History) Ran(job uint64, ended time.Time, took time.Duration, failed bool) {
	if h.ran == nil {
		h.ran = map[uint64][]pastAttempt{}
	}
	h.ran[job] = append(h.ran[job], pastAttempt{ended, took, failed})
}

// HistoryOf reads executions. Manual runs, backfills and runs that still wait are left out of Past.
func HistoryOf(all []*orrerypb.ExecutionRecord) History {
	var h History
	for _, x := range all {
		for _, slot := range x.GetSlots() {
			for _, a := range slot.GetAttempts() {
				how, result := execution.Outcome(a.GetOutcome()), a.GetResult()
				if result.GetStartedNs() != 0 && (how == execution.OutcomeSucceeded || how == execution.OutcomeFailed) {
					h.Ran(
						x.GetUid(),
						wire.Time(a.GetEndedNs()),
						time.Duration(result.GetFinishedNs()-result.GetStartedNs()),
						how == execution.OutcomeFailed,
					)
				}
			}
		}
		waits := execution.State(x.GetState()) != execution.StateClosed && x.GetStartedNs() == 0
		if x.GetDueNs() == 0 || waits || execution.CauseKind(x.GetCause()) == execution.CauseBackfill {
			continue
		}
		h.Past = append(h.Past, Past{
			Job: x.GetJobName(), Due: wire.Time(x.GetDueNs()), To: wire.Time(x.GetSkippedToNs()),
			Started: wire.Time(x.GetStartedNs()), Reason: execution.Reason(x.GetReason()),
		})
	}
	return h
}

// JobsAt returns the jobs of a cluster as they were at a time: in the version then in force, and without
// the durations recorded later. Deleted jobs are missing. former reads a job with its earlier versions.
func (h History) JobsAt(
	at time.Time, views []*orrerypb.JobView, former func(name string) (*orrerypb.JobView, error),
) (jobs []Job, err error) {
	for _, v := range views {
		record, over := v.GetRecord(), v.GetState().GetOver() && wire.Time(v.GetState().GetLastSuccessNs()).Before(at)
		if over || !wire.Time(record.GetCreatedNs()).Before(at) {
			continue
		}
		if !wire.Time(record.GetUpdatedNs()).Before(at) {
			if v, err = former(v.GetState().GetName()); err != nil {
				return nil, err
			}
			record = versionAt(at, v)
		}
		job := JobOf(v)
		job.Job, job.Created = wire.ToJob(record.GetJob()), wire.Time(record.GetCreatedNs())
		for _, r := range h.ran[v.GetState().GetUid()] {
			switch {
			case r.ended.Before(at):
			case r.failed:
				job.Failed = store.SpansWithout(job.Failed, r.took)
			default:
				job.Succeeded = store.SpansWithout(job.Succeeded, r.took)
			}
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// versionAt returns the version of a job in force at a time, or the oldest that is kept.
func versionAt(at time.Time, v *orrerypb.JobView) *orrerypb.JobRecord {
	versions := slices.SortedFunc(
		slices.Values(append([]*orrerypb.JobRecord{v.GetRecord()}, v.GetFormer()...)),
		func(a, b *orrerypb.JobRecord) int {
			return cmp.Compare(b.GetUpdatedNs(), a.GetUpdatedNs())
		},
	)
	for _, record := range versions {
		if wire.Time(record.GetUpdatedNs()).Before(at) {
			return record
		}
	}
	return versions[len(versions)-1]
}

// Score says how well a rehearsal predicted a past day, over the due times that are still in the history.
type Score struct {
	Sentence string `json:"sentence"`
	Due      int    `json:"due"`  // predicted due times of the day
	Runs     int    `json:"runs"` // those that are compared

	Was      Tally `json:"was"`
	Forecast Tally `json:"forecast"`
	Baseline Tally `json:"baseline"` // the trivial forecast that every run starts on time

	Troubled int `json:"troubled"` // runs that were late, missed or skipped
	Named    int `json:"named"`    // those among them that were predicted

	// Runs that started within Late of the prediction, or neither was predicted to start nor did.
	Agree int `json:"agree"`

	Differ []Difference  `json:"differ"` // the first of the others
	Late   time.Duration `json:"late_after_ns"`
}

// Tally counts the results of runs, and how far predicted starts were from the real ones.
type Tally struct {
	Late    int `json:"late"`
	Missed  int `json:"missed"`
	Skipped int `json:"skipped"`

	Error Errors        `json:"error"`
	Delay time.Duration `json:"delay_error_ns"` // the median error of the longest delay of each job
}

// Errors are the percentiles of the errors of starts.
type Errors struct {
	P50 time.Duration `json:"p50_ns"`
	P90 time.Duration `json:"p90_ns"`
	P99 time.Duration `json:"p99_ns"`
	Max time.Duration `json:"max_ns"`
}

// Difference is a run that did not go as predicted.
type Difference struct {
	Job       string    `json:"job"`
	Due       time.Time `json:"due"`
	Predicted time.Time `json:"foretold,omitzero"` // zero: predicted not to start
	Started   time.Time `json:"began,omitzero"`
}

// maxDifferences limits the listed differences.
const maxDifferences = 20

// Score rehearses a past day several times, with seeds 1, 2 and so on, and compares it with what really
// happened. The result is that of the median rehearsal. The error is NotFound if past has none of the
// day's due times. See [Rehearsal.Run].
func (r Rehearsal) Score(past []Past, seeds int, progress func(part float64) bool) (*Score, *Report, error) {
	type scored struct {
		*Score
		report *Report
	}
	r.Scopes = slices.DeleteFunc(slices.Clone(r.Scopes), func(s access.Scope) bool { // they are today's
		return slices.ContainsFunc(r.Jobs, func(j Job) bool { return j.Scope() == s.Name && s.CheckJob(j.Job) != nil })
	})
	actual := newPastRuns(past)
	var all []scored
	for seed := 1; seed <= seeds; seed++ {
		s := newScorer(&r)
		day := r
		day.Watch = func(f RunResult) {
			if f.Reason == execution.ReasonMisfire { // due to the lack of a leader, which a rehearsal cannot know
				return
			}
			s.due++
			if was, ok := actual.find(f.Job, f.Due); ok {
				s.add(f, was)
			}
		}
		report, err := day.Run(uint64(seed), func(part float64) bool {
			return progress == nil || progress((float64(seed-1)+part)/float64(seeds))
		})
		if err != nil {
			return nil, nil, err
		}
		if s.runs == 0 {
			return nil, nil, check.Errorf(check.NotFound, "the history has no runs of that day")
		}
		all = append(all, scored{s.score(), report})
	}
	slices.SortStableFunc(all, func(a, b scored) int { return cmp.Compare(a.Agree, b.Agree) })
	median := all[(len(all)-1)/2]
	return median.Score, median.report, nil
}

// pastRuns looks up the real results of due times.
type pastRuns struct {
	runs  map[string]map[int64]Past // by job and second
	spans map[string][]Past
}

func newPastRuns(past []Past) pastRuns {
	k := pastRuns{map[string]map[int64]Past{}, map[string][]Past{}}
	for _, p := range past {
		if !p.To.IsZero() {
			k.spans[p.Job] = append(k.spans[p.Job], p)
			continue
		}
		if k.runs[p.Job] == nil {
			k.runs[p.Job] = map[int64]Past{}
		}
		k.runs[p.Job][p.Due.Unix()] = p
	}
	return k
}

func (k pastRuns) find(job string, due time.Time) (was Past, ok bool) {
	if was, ok = k.runs[job][due.Unix()]; ok {
		return was, true
	}
	for _, was := range k.spans[job] {
		if !due.Before(was.Due) && !due.After(was.To) {
			return was, true
		}
	}
	return was, false
}

// scorer compares the runs of one rehearsal with the real ones.
type scorer struct {
	day                     *Rehearsal
	due, runs               int
	was, forecast, baseline Tally
	troubled, named, agree  int
	errors, delays          []time.Duration
	longest                 map[string]*[2]time.Duration // the longest delay of each job: predicted, and real
	differ                  []Difference
}

func newScorer(day *Rehearsal) *scorer {
	return &scorer{day: day, longest: map[string]*[2]time.Duration{}}
}

// add compares a predicted run with the real one.
func (s *scorer) add(f RunResult, was Past) {
	s.runs++
	predicted := s.forecast.count(f.Due, f.Started, f.Reason, s.day.Late)
	if s.was.count(f.Due, was.Started, was.Reason, s.day.Late) {
		s.troubled++
		if predicted {
			s.named++
		}
	}
	off := was.Started.Sub(f.Started).Abs()
	if !f.Started.IsZero() && !was.Started.IsZero() {
		delay := was.Started.Sub(f.Due)
		s.errors, s.delays = append(s.errors, off), append(s.delays, delay.Abs())
		longest := s.longest[f.Job]
		if longest == nil {
			longest = new([2]time.Duration)
			s.longest[f.Job] = longest
		}
		longest[0], longest[1] = max(longest[0], f.Started.Sub(f.Due)), max(longest[1], delay)
	}
	switch {
	case f.Started.IsZero() == was.Started.IsZero() && off <= s.day.Late:
		s.agree++
	case len(s.differ) < maxDifferences:
		s.differ = append(s.differ, Difference{f.Job, f.Due.In(s.day.From.Location()), f.Started, was.Started})
	}
}

// count counts a run, and reports whether it was late or did not start.
func (t *Tally) count(due, started time.Time, reason execution.Reason, late time.Duration) bool {
	switch {
	case started.IsZero() && (isMiss(reason) || reason == execution.ReasonDeadline):
		t.Missed++
	case reason == execution.ReasonPaused:
		return false
	case started.IsZero():
		t.Skipped++
	case started.Sub(due) > late:
		t.Late++
	default:
		return false
	}
	return true
}

func (s *scorer) score() *Score {
	var errors, delays []time.Duration
	for _, longest := range s.longest {
		errors, delays = append(errors, (longest[0]-longest[1]).Abs()), append(delays, longest[1])
	}
	s.forecast.Error, s.forecast.Delay = errorsOf(s.errors), percentile(errors, 50)
	s.baseline.Error, s.baseline.Delay = errorsOf(s.delays), percentile(delays, 50)
	return &Score{
		Sentence: s.sentence(), Due: s.due, Runs: s.runs, Was: s.was, Forecast: s.forecast, Baseline: s.baseline,
		Troubled: s.troubled, Named: s.named, Agree: s.agree, Differ: s.differ, Late: s.day.Late,
	}
}

func (s *scorer) sentence() string {
	others := s.forecast.Late + s.forecast.Missed + s.forecast.Skipped - s.named
	text := fmt.Sprintf("All %s runs started within %s", Count(s.runs), formatDuration(s.day.Late))
	switch {
	case s.troubled > 0:
		text = fmt.Sprintf("%s of %s runs started more than %s late or not at all. The forecast predicted %s of them",
			Count(s.troubled), Count(s.runs), formatDuration(s.day.Late), Count(s.named))
		if others > 0 {
			text += fmt.Sprintf(", and %s that started in time", Count(others))
		}
	case others > 0:
		text += fmt.Sprintf(", but the forecast had %s of them late or missing", Count(others))
	}
	return text + "."
}

func errorsOf(all []time.Duration) Errors {
	return Errors{percentile(all, 50), percentile(all, 90), percentile(all, 99), percentile(all, 100)}
}

// percentile returns the smallest element that the given percentage of all do not exceed; 0: there are none. It
// sorts them.
func percentile(all []time.Duration, percent int) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[max(0, (len(all)*percent+99)/100-1)]
}
