package pause

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

const (
	// MaxPauses is the maximum number of pauses in a cluster, ended ones included.
	MaxPauses = 1000

	// MaxForAutomatic is the number of pauses at which Orrery stops skipping repeated due times by itself, so that the
	// other half is left to people.
	MaxForAutomatic = MaxPauses / 2

	// PauseKept is how long an ended pause is kept: its Missed still applies to due times that no leader has decided.
	PauseKept = 7 * 24 * time.Hour

	// maxPatterns bounds the work of matching a job. More jobs share a prefix or a scope.
	maxPatterns = 64
)

// Pause is a time in which some jobs are not due, or some members get no work. Without Jobs, Scope and
// Members it covers all jobs.
type Pause struct {
	Name        string // as for jobs
	Description string

	Schedule string        // a window opens at each due time; "": there is one, from From to Until
	For      time.Duration // length of these windows, in elapsed time
	Timezone string        // of Schedule, as for jobs
	Days     schedule.Days // of Schedule, as for jobs
	From     time.Time     // nothing is paused before it; the anchor of @every; zero: no limit
	Until    time.Time     // nothing is paused from then on; zero: no end
	Resumed  time.Time     // ends the window that is open then, or the only one; later repetitions stay

	Jobs    []string          // patterns of names, with * and ?
	Scope   string            // with Jobs, a job must match both
	Members map[string]string // tags; these members start nothing, and no job is paused
	Missed  Missed
	Holds   Holds

	ResumedMissed Missed // unless it is the default, replaces Missed for the windows that began by Resumed
}

// Missed says what happens to the due times of a pause when it ends. Where pauses overlap, the greatest value applies.
type Missed uint8

const (
	MissedDefault Missed = iota // the job's Misfire decides
	MissedAll                   // as MisfireAll
	MissedOnce                  // as MisfireOnce
	MissedSkip                  // as MisfireSkip
)

// Holds says what a pause of jobs holds back.
type Holds uint8

const (
	HoldsDefault Holds = iota // HoldsAll
	HoldsAll                  // due times, bookings, and runs that have not started, chained ones included
	HoldsDue                  // only due times and bookings
)

// CoversJob reports whether the pause applies to a job.
func (p Pause) CoversJob(name, scope string) bool {
	matches := func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }
	return len(p.Members) == 0 && (p.Scope == "" || p.Scope == scope) &&
		(len(p.Jobs) == 0 || slices.ContainsFunc(p.Jobs, matches))
}

// CoversAllJobs reports whether the pause names no jobs, scope or members.
func (p Pause) CoversAllJobs() bool { return len(p.Jobs) == 0 && p.Scope == "" && len(p.Members) == 0 }

// CoversMember reports whether the pause applies to a member with these tags. They match as for jobs.
func (p Pause) CoversMember(tags map[string]string) bool {
	return len(p.Members) > 0 && placement.Placement{Tags: p.Members}.Matches(tags)
}

// Validate returns nil, or the first of Problems.
func (p Pause) Validate(cfg job.ClusterConfig) error { return cmp.Or(p.Problems(cfg)...) }

// Problems returns an Error with code Invalid for each part that has a mistake. Each begins with its
// field. Whether the calendars exist is left to [schedule.Calendars.Check].
func (p Pause) Problems(cfg job.ClusterConfig) []error {
	texts := slices.Concat(
		p.Jobs,
		p.Days.Only,
		p.Days.Except,
		[]string{p.Scope, p.Schedule},
		slices.Sorted(maps.Keys(p.Members)),
		slices.Sorted(maps.Values(p.Members)),
	)
	return check.Failed([]error{
		check.Name("pause", p.Name),
		check.Definition("pause", p.Description, texts),
		p.checkSpan(),
		p.checkSchedule(cfg),
		p.checkCovered(),
		cmp.Or(missedNames.Check(p.Missed), missedNames.Check(p.ResumedMissed), holdsNames.Check(p.Holds)),
	})
}

func (p Pause) checkSpan() error {
	if !p.Until.IsZero() && !p.Until.After(p.From) {
		return check.Valuef("until", "%s: must be after from, %s", check.RFC3339(p.Until), check.RFC3339(p.From))
	}
	return cmp.Or(check.Instant("from", p.From, 2200), check.Instant("until", p.Until, 2200))
}

// maxPauseFor keeps the end of every window within what unix nanoseconds hold.
const maxPauseFor = 366 * 24 * time.Hour

func (p Pause) checkSchedule(cfg job.ClusterConfig) error {
	switch {
	case p.Schedule == "" && p.For != 0:
		return check.Valuef("for", "%s: requires a schedule; for a single window, write from and until", p.For)
	case p.Schedule == "" && !p.Days.IsZero():
		return check.Fieldf(
			"days", `requires a schedule; to pause for whole days, write schedule: "@daily" and for: 24h`,
		)
	case p.Schedule != "" && p.For == 0:
		return check.Missingf("for", "expected how long each pause lasts, such as 4h")
	case p.Schedule != "" && (p.For < time.Second || p.For > maxPauseFor):
		return check.Valuef("for", "%s: expected 1s to 366d", p.For)
	}
	j := p.starts()
	if err := job.CheckSchedule(j, cfg); err != nil || p.Schedule == "" {
		return err
	}
	switch s, _ := job.DraftSchedule(j, cfg); {
	case !schedule.HasDueTimes(s) || s.OnBoot() || s.Grace() > 0:
		return check.Entryf(
			"schedule", p.Schedule, `expected the times at which the pause begins, such as "0 1 * * SUN"`,
		)
	case p.From.IsZero() && schedule.CountsFromCreation(s):
		return check.Entryf("schedule", p.Schedule, "needs a first time; write %q", p.Schedule+" from 2027-01-31T01:00")
	}
	return nil
}

// starts returns a job that is due whenever a window of the pause opens.
func (p Pause) starts() job.Job {
	return job.Job{
		Name:     p.Name,
		Schedule: cmp.Or(p.Schedule, "@manually"),
		Timezone: p.Timezone,
		Days:     p.Days,
		Compat:   schedule.CompatNone,
	}
}

func (p Pause) checkCovered() error {
	switch {
	case len(p.Members) > 0 && (len(p.Jobs) > 0 || p.Scope != ""):
		return check.Fieldf("members", "conflicts with jobs and scope; write two pauses")
	case len(p.Members) > 0 && p.Missed != MissedDefault:
		return check.Valuef("missed", "%s: has no effect with members: their jobs run elsewhere or wait", p.Missed)
	case len(p.Members) > 0 && p.Holds != HoldsDefault:
		return check.Valuef("holds", "%s: has no effect with members: nothing starts on them", p.Holds)
	case len(p.Jobs) > maxPatterns:
		return check.Fieldf("jobs", "%d entries: must be at most %d; use patterns such as shop-*, or a scope",
			len(p.Jobs), maxPatterns)
	}
	for _, pattern := range p.Jobs {
		if check.Name("jobs", strings.NewReplacer("*", "x", "?", "x").Replace(pattern)) != nil {
			return check.Entryf(
				"jobs", pattern, "expected the name of a job, in which * stands for any text and ? for one character",
			)
		}
	}
	return placement.CheckMemberTags(p.Members)
}

// Warnings lists, one per line, what is valid but probably a mistake.
func (p Pause) Warnings(cfg job.ClusterConfig, now time.Time) []string {
	return check.Texts(Doubts(p, cfg, now))
}

// Doubts returns [Pause.Warnings] as errors, of which some know their field.
func Doubts(p Pause, cfg job.ClusterConfig, now time.Time) (all []error) {
	cfg.Calendars = schedule.AssumeCalendars(cfg.Calendars, p.Days)
	plan, err := Parse(p, cfg)
	if err != nil {
		return nil
	}
	switch w, ok := plan.Window(now); {
	case !ok:
		return []error{check.Fieldf("pause", "has no window after %s", check.RFC3339(now.Truncate(time.Second)))}
	case w.Until.IsZero():
		return []error{check.Missingf("until", "the pause lasts until it is resumed")}
	}
	starts := plan.starts.Preview(now, maxWindows)
	for i := 1; i < len(starts); i++ {
		if gap := starts[i].Due.Sub(starts[i-1].Due); gap <= p.For {
			const format = "each window lasts until the pause begins again after %s, so nothing runs in between"
			all = append(all, check.Fieldf("for", format, schedule.FormatDuration(gap)))
			break
		}
	}
	if !strings.Contains(p.Schedule, "@every") { // whose warnings are about jobs
		all = append(all, check.Errors(plan.starts.WarningsAt(now))...)
	}
	today := schedule.DateOf(now, plan.starts.Zone())
	return append(all, check.Errors(schedule.CalendarWarnings(cfg.Calendars, p.Days.Calendars(), today))...)
}

// DescribeCovered returns whom the pause covers, in plain English: "jobs shop-* of the scope shop".
func (p Pause) DescribeCovered() string {
	var tags []string
	for _, key := range slices.Sorted(maps.Keys(p.Members)) {
		tags = append(tags, key+"="+p.Members[key])
	}
	text := "all jobs"
	switch {
	case tags != nil:
		return "members with " + check.AndList(tags)
	case len(p.Jobs) > 0:
		text = check.AndList(p.Jobs)
	}
	if p.Scope != "" {
		text += " in the scope " + p.Scope
	}
	return text
}

var missedNames = check.Enum[Missed]{Field: "missed", Names: []string{"default", "all", "once", "skip"}}

func (w Missed) String() string { return missedNames.Text(w) }

func (w Missed) MarshalText() ([]byte, error) { return missedNames.Marshal(w) }

func (w *Missed) UnmarshalText(b []byte) error { return missedNames.Unmarshal(w, b) }

var holdsNames = check.Enum[Holds]{Field: "holds", Names: []string{"default", "all", "due"}}

func (w Holds) String() string { return holdsNames.Text(w) }

func (w Holds) MarshalText() ([]byte, error) { return holdsNames.Marshal(w) }

func (w *Holds) UnmarshalText(b []byte) error { return holdsNames.Unmarshal(w, b) }
