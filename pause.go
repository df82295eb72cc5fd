package orrery

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	// MaxPauses is the maximum number of pauses in a cluster, ended ones included.
	MaxPauses = 1000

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
	Days     Days          // of Schedule, as for jobs
	From     time.Time     // nothing is paused before it; the anchor of @every; zero: no limit
	Until    time.Time     // nothing is paused from then on; zero: no end
	Resumed  time.Time     // ends the window that is open then, or the only one; later repetitions stay

	Jobs    []string          // patterns of names, with * and ?
	Scope   string            // with Jobs, a job must match both
	Members map[string]string // tags; these members start nothing, and no job is paused
	Missed  Missed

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

// CoversJob reports whether the pause applies to a job.
func (p Pause) CoversJob(name, scope string) bool {
	matches := func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok }
	return len(p.Members) == 0 && (p.Scope == "" || p.Scope == scope) && (len(p.Jobs) == 0 || slices.ContainsFunc(p.Jobs, matches))
}

// CoversAllJobs reports whether the pause names no jobs, scope or members.
func (p Pause) CoversAllJobs() bool { return len(p.Jobs) == 0 && p.Scope == "" && len(p.Members) == 0 }

// CoversMember reports whether the pause applies to a member with these tags. They match as for jobs.
func (p Pause) CoversMember(tags map[string]string) bool {
	return len(p.Members) > 0 && Placement{Tags: p.Members}.Matches(tags)
}

// Validate returns nil, or the first of Problems.
func (p Pause) Validate(cfg ClusterConfig) error { return cmp.Or(p.Problems(cfg)...) }

// Problems returns an Error with code Invalid for each part that has a mistake. Each begins with its
// field. Whether the calendars exist is left to [Calendars.Check].
func (p Pause) Problems(cfg ClusterConfig) []error {
	texts := slices.Concat(p.Jobs, p.Days.Only, p.Days.Except, []string{p.Scope, p.Schedule}, slices.Sorted(maps.Keys(p.Members)), slices.Sorted(maps.Values(p.Members)))
	return withoutNil([]error{
		checkName("pause", p.Name), checkDefinition("pause", p.Description, texts), p.checkSpan(), p.checkSchedule(cfg), p.checkCovered(), cmp.Or(missedNames.check(p.Missed), missedNames.check(p.ResumedMissed)),
	})
}

func (p Pause) checkSpan() error {
	if !p.Until.IsZero() && !p.Until.After(p.From) {
		return Invalidf("until %s: must be after from, %s", rfc3339(p.Until), rfc3339(p.From))
	}
	return cmp.Or(checkInstant("from", p.From, 2200), checkInstant("until", p.Until, 2200))
}

// maxPauseFor keeps the end of every window within what unix nanoseconds hold.
const maxPauseFor = 366 * 24 * time.Hour

func (p Pause) checkSchedule(cfg ClusterConfig) error {
	switch {
	case p.Schedule == "" && p.For != 0:
		return Invalidf("for %s: requires a schedule; for a single window, write from and until", p.For)
	case p.Schedule == "" && !p.Days.IsZero():
		return Invalidf(`days: requires a schedule; to pause for whole days, write schedule: "@daily" and for: 24h`)
	case p.Schedule != "" && p.For == 0:
		return Invalidf("for: missing: expected how long each pause lasts, such as 4h")
	case p.Schedule != "" && (p.For < time.Second || p.For > maxPauseFor):
		return Invalidf("for %s: expected 1s to 366d", p.For)
	}
	j := p.starts()
	if err := j.checkSchedule(cfg); err != nil || p.Schedule == "" {
		return err
	}
	switch s, _ := j.draftSchedule(cfg); {
	case s.times == nil || s.onBoot || s.grace > 0:
		return Invalidf(`schedule %s: expected the times at which the pause begins, such as "0 1 * * SUN"`, quoted(p.Schedule))
	case p.From.IsZero() && s.spec.countsFromCreation():
		return Invalidf("schedule %s: needs a first time; write %q", quoted(p.Schedule), p.Schedule+" from 2027-01-31T01:00")
	}
	return nil
}

// starts returns a job that is due whenever a window of the pause opens.
func (p Pause) starts() Job {
	return Job{Name: p.Name, Schedule: cmp.Or(p.Schedule, "@manually"), Timezone: p.Timezone, Days: p.Days, Compat: CompatNone}
}

func (p Pause) checkCovered() error {
	switch {
	case len(p.Members) > 0 && (len(p.Jobs) > 0 || p.Scope != ""):
		return Invalidf("members: conflicts with jobs and scope; write two pauses")
	case len(p.Members) > 0 && p.Missed != MissedDefault:
		return Invalidf("missed %s: has no effect with members: their jobs run elsewhere or wait", p.Missed)
	case len(p.Jobs) > maxPatterns:
		return Invalidf("jobs: %d entries: must be at most %d; use patterns such as shop-*, or a scope", len(p.Jobs), maxPatterns)
	}
	for _, pattern := range p.Jobs {
		if checkName("jobs", strings.NewReplacer("*", "x", "?", "x").Replace(pattern)) != nil {
			return Invalidf("jobs %s: expected the name of a job, in which * stands for any text and ? for one character", quoted(pattern))
		}
	}
	return checkMemberTags(p.Members)
}

// checkMemberTags checks the tags that select the members of a pause or scope.
func checkMemberTags(tags map[string]string) error {
	if len(tags) > maxTags {
		return Invalidf("members: %d entries: must be at most %d", len(tags), maxTags)
	}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		if _, n, err := splitTag(tags[key]); n > 0 || err != nil {
			return Invalidf("members[%s] %s: expected a tag's value without a count; it covers all members that match", quoted(key), quoted(tags[key]))
		}
	}
	return nil
}

// Warnings lists, one per line, what is valid but probably a mistake.
func (p Pause) Warnings(cfg ClusterConfig, now time.Time) (all []string) {
	cfg.Calendars = cfg.Calendars.assuming(p.Days)
	plan, err := ParsePause(p, cfg)
	if err != nil {
		return nil
	}
	switch w, ok := plan.Window(now); {
	case !ok:
		return []string{"pause: has no window after " + rfc3339(now.Truncate(time.Second))}
	case w.Until.IsZero():
		return []string{"until: missing: the pause lasts until it is resumed"}
	}
	starts := plan.starts.Preview(now, maxWindows)
	for i := 1; i < len(starts); i++ {
		if gap := starts[i].Due.Sub(starts[i-1].Due); gap <= p.For {
			all = append(all, "for: lasts until the pause begins again after "+formatDuration(gap)+", so nothing runs in between")
			break
		}
	}
	if !strings.Contains(p.Schedule, "@every") { // whose warnings are about jobs
		all = append(all, plan.starts.WarningsAt(now)...)
	}
	return append(all, cfg.Calendars.warnings(p.Days.Calendars(), DateOf(now, plan.starts.Zone()))...)
}

// PausePlan is a pause with its windows. It is immutable; use ParsePause to create one.
type PausePlan struct {
	Pause
	starts *Schedule
}

// ParsePause computes the windows of a valid pause. They depend on the Zone and the Calendars of cfg.
// The error has code Invalid.
func ParsePause(p Pause, cfg ClusterConfig) (*PausePlan, error) {
	spec := p.starts().ScheduleSpec(cfg, p.From)
	spec.Stored = true
	starts, err := ParseSchedule(spec)
	if err != nil {
		return nil, err
	}
	return &PausePlan{p, starts}, nil
}

// PauseWindow is a time in which a pause is in force.
type PauseWindow struct {
	Pause string    // its name
	From  time.Time // the first instant; zero: no limit
	Until time.Time // the first instant after it; zero: no end
}

// Contains reports whether t is in the window.
func (w PauseWindow) Contains(t time.Time) bool { return !t.Before(w.From) && endsAfter(w.Until, t) }

// endsAfter and earlierEnd compare ends, of which zero means never.
func endsAfter(end, t time.Time) bool { return end.IsZero() || end.After(t) }

func earlierEnd(a, b time.Time) time.Time {
	if !b.IsZero() && endsAfter(a, b) {
		return b
	}
	return a
}

// Window returns the window that contains at, or else the next one. It returns false if none is left.
func (p *PausePlan) Window(at time.Time) (PauseWindow, bool) {
	if at.Before(p.From) {
		at = p.From
	}
	if p.Schedule == "" {
		w := PauseWindow{p.Name, p.From, earlierEnd(p.Until, p.Resumed)}
		return w, w.Contains(at)
	}
	for start := cmp.Or(p.starts.Prev(at), p.starts.Next(at)); !start.IsZero() && endsAfter(p.Until, start); start = p.starts.Next(start) {
		w := PauseWindow{p.Name, start, earlierEnd(start.Add(p.For), p.Until)}
		if start.Before(p.From) {
			w.From = p.From
		}
		if !start.After(p.Resumed) {
			w.Until = earlierEnd(w.Until, p.Resumed)
		}
		if w.Until.After(at) && w.Until.After(w.From) {
			return w, true
		}
		if !endsAfter(p.Until, at) {
			break
		}
	}
	return PauseWindow{}, false
}

// Describe returns when the pause is in force, in plain English: "for 4 hours at 01:00 on Sunday, UTC".
func (p *PausePlan) Describe() string {
	var text []string
	until := p.Until
	if p.Schedule != "" {
		text = append(text, "for "+formatDuration(p.For)+" "+p.starts.Describe())
	} else {
		until = earlierEnd(until, p.Resumed)
	}
	const layout = "2006-01-02 15:04 MST"
	if !p.From.IsZero() {
		text = append(text, "from "+p.From.In(p.starts.Zone()).Format(layout))
	}
	if !until.IsZero() {
		text = append(text, "until "+until.In(p.starts.Zone()).Format(layout))
	} else if p.Schedule == "" {
		text = append(text, "until it is resumed")
	}
	return strings.Join(text, ", ")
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
		return "members with " + join(tags)
	case len(p.Jobs) > 0:
		text = join(p.Jobs)
	}
	if p.Scope != "" {
		text += " in the scope " + p.Scope
	}
	return text
}
