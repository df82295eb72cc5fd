package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// history is the history of a job's schedule.
type history struct {
	Now      time.Time
	Config   job.ClusterConfig
	State    *orrerypb.JobState
	Versions []*orrerypb.JobRecord // newest first
	Paused   bool                  // the schedule is currently paused
	Pauses   pause.Pauses
}

func (h history) job(i int) job.Job { return wire.ToJob(h.Versions[i].GetJob()) }

// schedule returns the schedule of version i, or nil if i is -1 or this release cannot parse it.
func (h history) schedule(i int) *schedule.Schedule {
	if i < 0 {
		return nil
	}
	s, err := schedule.Parse(h.job(i).ScheduleSpec(h.Config, wire.Time(h.Versions[i].GetCreatedNs())))
	if err != nil {
		return nil
	}
	return s
}

// versionAt returns the index of the version that decided a due time, or -1 if none existed or it is no longer kept.
// A due time that coincides with a write is decided by the earlier version.
func (h history) versionAt(due time.Time) int {
	for i, v := range h.Versions {
		if wire.Time(v.GetUpdatedNs()).Before(due) {
			return i
		}
	}
	return -1
}

// latest returns the latest past due time, even if the job was disabled, or zero if none is known.
func (h history) latest() time.Time {
	upTo := h.Now
	for i, v := range h.Versions {
		written := wire.Time(v.GetUpdatedNs())
		if s := h.schedule(i); s != nil {
			if due := s.Prev(upTo); due.After(written) {
				return due
			}
		}
		upTo = written
	}
	return time.Time{}
}

// find returns the execution that covers a due time, or nil.
func (h history) find(due time.Time, all []*orrerypb.ExecutionRecord) (found *orrerypb.ExecutionRecord) {
	at, is := due.UnixNano(), schedule.IsDueTime(h.schedule(h.versionAt(due)), due)
	for _, x := range all {
		within := is && x.GetDueNs() < at && at <= x.GetSkippedToNs()
		if x.GetUid() != h.State.GetUid() || (x.GetDueNs() != at && !within) {
			continue
		}
		if x.GetEarly() && (x.GetSkippedToNs() != 0 || !store.HasFired(h.State, at)) {
			continue // it is due again
		}
		// The lowest id is the original decision; later ones are backfills. A repetition replaces an early run.
		if found == nil || (x.GetId() < found.GetId() && (!x.GetEarly() || found.GetEarly())) {
			found = x
		}
	}
	return found
}

// annotate turns the explanation of an execution into that of its due time.
func (d dueTime) annotate(w api.Why) api.Why {
	w.Due = d.at
	if d.dstNote != "" {
		w.Text = d.dstNote + " " + w.Text
	}
	return w
}

// explain explains a past or future due time that has no execution.
func (h history) explain(d dueTime) api.Why {
	text, decided := d.dstNote, d.decided
	if !d.at.IsZero() {
		var more string
		more, decided = h.whyNoExecution(d.at)
		if text != "" {
			text += " "
		}
		text += more
	}
	return api.Why{
		JobName:       h.State.GetName(),
		Due:           d.at,
		Text:          text,
		Rule:          decided.text,
		RuleIsDefault: decided.isDefault,
	}
}

// whyNoExecution explains why a due time has no execution.
func (h history) whyNoExecution(due time.Time) (text string, decided rule) {
	i, at := h.versionAt(due), h.formatDue(due)
	if first, _ := store.EarlyRuns(h.State, h.Now); !first.IsZero() && store.RanEarly(h.State, due.UnixNano()) {
		return fmt.Sprintf("It ran early for %s, because the cluster's time was ahead. %s",
			at, howToRerun(h.State)), rule{}
	}
	if i < 0 {
		oldest := h.Versions[len(h.Versions)-1]
		if created := wire.Time(oldest.GetCreatedNs()); !due.After(created) {
			return fmt.Sprintf("The job did not exist at %s: it was created at %s.", at, formatTime(created)), rule{}
		}
		return fmt.Sprintf(
			"The job's definition at %s is no longer known: its oldest remaining version was written at %s.",
			at, formatNanos(oldest.GetUpdatedNs()),
		), rule{}
	}
	j, s := h.job(i), h.schedule(i)
	switch {
	case !schedule.IsDueTime(s, due):
		return h.whyNotDue(due, i)
	case j.Disabled:
		return h.whyDisabled(due, i), ruleOf("disabled", true, false)
	case due.After(h.Now):
		text = fmt.Sprintf("It is due at %s, in %s.", at, formatUntil(due.Sub(h.Now)))
		if h.Paused {
			text += " The schedule is paused: it will not run until the schedule is resumed."
		}
		return text + aboutPause(h.Pauses, j, due), rule{}
	case h.State.GetOver() && due.After(wire.Time(h.State.GetLastSuccessNs())):
		return fmt.Sprintf("It did not run at %s because the job is ephemeral and had already succeeded.",
			at), ruleOf("ephemeral", true, false)
	}
	if next := wire.Time(h.State.GetNextNs()); !next.IsZero() && !next.After(due) {
		if h.Paused {
			return fmt.Sprintf("It has not run because the schedule is paused. When it is resumed, "+
				"the misfire policy decides whether the due time %s still runs.", at), misfireRule(j)
		}
		if pause := aboutPause(h.Pauses, j, h.Now); pause != "" {
			return fmt.Sprintf("It was due at %s, and has not run because the job is paused.%s", at, pause), rule{}
		}
		return fmt.Sprintf("It was due at %s, and no leader has started it yet.", at), rule{}
	}
	return fmt.Sprintf("It was due at %s, but that execution is no longer in the history.%s",
			at, aboutPause(h.Pauses, j, due)), ruleOf(
			"history", cmp.Or(j.History, job.Job{}.WithDefaults(h.Config).History), j.History == 0,
		)
}

// whyDisabled reports the period in which a job was disabled.
func (h history) whyDisabled(due time.Time, i int) string {
	first, last := i, i
	for first+1 < len(h.Versions) && h.job(first+1).Disabled {
		first++
	}
	for last > 0 && h.job(last-1).Disabled {
		last--
	}
	since := fmt.Sprintf("since %s", formatNanos(h.Versions[first].GetUpdatedNs()))
	if who := h.Versions[first].GetAuthor().GetWho(); who != "" {
		since += ", by " + who
	}
	switch {
	case due.After(h.Now):
		return fmt.Sprintf("It will not run at %s because the job is disabled, %s.", h.formatDue(due), since)
	case last > 0:
		return fmt.Sprintf("It did not run at %s because the job was disabled, %s. It was enabled again at %s.",
			h.formatDue(due), since, formatNanos(h.Versions[last-1].GetUpdatedNs()))
	}
	return fmt.Sprintf("It did not run at %s because the job is disabled, %s.", h.formatDue(due), since)
}

// whyNotDue explains why version i of the job was not due at a time.
func (h history) whyNotDue(at time.Time, i int) (text string, decided rule) {
	job, s := h.job(i), h.schedule(i)
	was := "was"
	if at.After(h.Now) {
		was = "is"
	}
	switch {
	case !job.StartsAt.IsZero() && at.Before(job.StartsAt):
		return fmt.Sprintf("It %s not due at %s because the job starts at %s.",
				was, h.formatDue(at), formatTime(job.StartsAt)), ruleOf(
				"starts_at", job.StartsAt.Format(time.RFC3339), false,
			)
	case !job.ExpiresAt.IsZero() && !at.Before(job.ExpiresAt):
		return fmt.Sprintf("It %s not due at %s because the job %s.",
			was, h.formatDue(at), h.expires(job)), expiryRule(job)
	}
	if e, excluded := exclusion(s, at); excluded {
		return fmt.Sprintf("It %s not due at %s because %s.", was, h.formatDue(at), e), rule{}
	}
	sched := ruleOf("schedule", job.Schedule, false)
	for other := range h.Versions {
		if other != i && h.job(other).Schedule != job.Schedule && schedule.IsDueTime(h.schedule(other), at) {
			return fmt.Sprintf("It %s not due at %s under the schedule in force at that time. "+
				"Another version of the job, saved at %s, has the schedule %s, which includes this time.",
				was, h.formatDue(at), formatNanos(h.Versions[other].GetUpdatedNs()), h.job(other).Schedule), sched
		}
	}
	switch {
	case s == nil:
		return "This release cannot read the schedule that the job had then.", sched
	case s.OnBoot():
		return "The job has no due times: it runs when a member starts.", sched
	case s.Manual() && len(job.Triggers) > 0:
		return fmt.Sprintf("The job has no due times: it is started %s.", api.DescribeTriggers(job)), rule{}
	case s.Manual() && len(job.Needs) > 0:
		return "The job has no due times: it runs after " + api.DescribeNeeds(job) + ".", rule{}
	case s.Manual():
		return "The job has no due times: it only runs manually.", sched
	}
	text = h.formatDue(at) + " is not one of its due times."
	before, after := s.Prev(at), s.Next(at)
	switch {
	case !before.IsZero() && !after.IsZero():
		text += fmt.Sprintf(" The nearest are %s and %s.", formatTime(before), formatTime(after))
	case !before.IsZero():
		text += fmt.Sprintf(" The last one is %s.", formatTime(before))
	case !after.IsZero():
		text += fmt.Sprintf(" The first one is %s.", formatTime(after))
	}
	return text, sched
}

// hasDueTimes reports whether the job runs on a schedule, rather than only manually, at boot or after other jobs.
func (h history) hasDueTimes() bool {
	s := h.schedule(0)
	return s != nil && !s.Manual() && !s.OnBoot()
}

// neverDue explains a job that has not been due yet.
func (h history) neverDue() api.Why {
	text, decided := h.whyNotDue(h.Now, 0)
	if h.hasDueTimes() {
		if next := h.schedule(0).Next(h.Now); !next.IsZero() {
			text, decided = h.whyNoExecution(next)
			text = "The job has not been due yet. " + text
		} else if job := h.job(0); job.ExpiresAt.IsZero() {
			text, decided = "The job has not been due yet, and never will be.", ruleOf("schedule", job.Schedule, false)
		} else {
			text, decided = "The job has not been due yet, and never will be: it "+h.expires(job)+".", expiryRule(job)
		}
	}
	return api.Why{JobName: h.State.GetName(), Text: text, Rule: decided.text, RuleIsDefault: decided.isDefault}
}

// noteIfLast adds to the explanation of the latest due time that it was the last, if the job has finished or expired.
func (h history) noteIfLast(w api.Why) api.Why {
	var decided rule
	switch job := h.job(0); {
	case h.State.GetOver():
		w.Text = w.Text + " That was its last due time: the job is ephemeral and has succeeded."
		decided = ruleOf("ephemeral", true, false)
	case !job.ExpiresAt.IsZero() && !h.Now.Before(job.ExpiresAt):
		w.Text, decided = w.Text+" That was its last due time: the job "+h.expires(job)+".", expiryRule(job)
	}
	if w.Rule == "" {
		w.Rule = decided.text
	}
	return w
}

// expires describes the expiry of a job that has one.
func (h history) expires(j job.Job) string {
	if h.Now.Before(j.ExpiresAt) {
		return "expires at " + formatTime(j.ExpiresAt)
	}
	return "expired at " + formatTime(j.ExpiresAt)
}

func expiryRule(j job.Job) rule {
	return ruleOf("expires_at", j.ExpiresAt.Format(time.RFC3339), false)
}

// formatDue formats a due time in UTC and, if it differs, in the job's time zone.
func (h history) formatDue(due time.Time) string {
	s := h.schedule(max(0, h.versionAt(due)))
	if s == nil {
		return formatTime(due)
	}
	local := due.In(s.Zone())
	if _, offset := local.Zone(); offset == 0 {
		return formatTime(due)
	}
	return fmt.Sprintf("%s (%s in %s)", formatTime(due), local.Format("15:04"), s.Zone())
}

// formatUntil formats the time until a future event.
func formatUntil(d time.Duration) string {
	if days := int(d.Hours() / 24); days >= 2 {
		return fmt.Sprintf("%d days", days)
	}
	return d.Round(time.Second).String()
}

// dueTime is the time that a user asks about.
type dueTime struct {
	at time.Time // zero if it falls into a DST gap and the job was not shifted to the end of the gap

	dstNote string // explanation of the DST gap; "" outside of gaps
	decided rule
}

var (
	// localLayouts are the layouts of local times in the job's time zone.
	localLayouts = []string{"2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15:04", "2006-01-02T15:04"}

	// timeOfDayLayouts are the layouts of times of day.
	timeOfDayLayouts = []string{"15:04", "15:04:05"}
)

// parseDue parses a due time. One without an offset is in the job's time zone. A time of day means its latest
// past occurrence.
func (h history) parseDue(text string) (dueTime, error) {
	zone := time.UTC
	if s := h.schedule(0); s != nil {
		zone = s.Zone()
	}
	clock, isUTC := strings.CutSuffix(text, "Z") // the format of lists
	if isUTC {
		zone = time.UTC
	}
	for _, form := range localLayouts {
		if wall, err := time.Parse(form, clock); err == nil {
			return h.resolveLocal(wall, zone), nil
		}
	}
	for _, form := range timeOfDayLayouts {
		if wall, err := time.Parse(form, clock); err == nil {
			now := h.Now.In(zone)
			day := time.Date(now.Year(), now.Month(), now.Day(), wall.Hour(), wall.Minute(), wall.Second(), 0, time.UTC)
			if now.Format("15:04:05") < wall.Format("15:04:05") {
				day = day.AddDate(0, 0, -1)
			}
			return h.resolveLocal(day, zone), nil
		}
	}
	var t api.Time
	if err := t.UnmarshalText([]byte(text)); err != nil || t.IsZero() {
		return dueTime{}, check.Invalidf("due %q: expected a time such as 02:30, 2027-01-31 02:30 (both in the job's time zone), or either with a Z for UTC", text)
	}
	return dueTime{at: h.inMinute(t.Time)}, nil
}

// resolveLocal resolves a local time, given as if it were UTC. In an hour that DST repeats, it prefers the occurrence
// at which the job was due.
func (h history) resolveLocal(wall time.Time, zone *time.Location) dueTime {
	var candidates []time.Time
	for _, at := range api.InstantsOf(wall, zone) {
		candidates = append(candidates, h.inMinute(at.UTC()))
	}
	if len(candidates) == 0 {
		return h.inDSTGap(wall, zone)
	}
	for _, at := range candidates {
		if schedule.IsDueTime(h.schedule(h.versionAt(at)), at) {
			return dueTime{at: at}
		}
	}
	return dueTime{at: candidates[0]}
}

// inMinute returns the due time within the minute that starts at at, or else at itself: users rarely know the
// second at which a job is due.
func (h history) inMinute(at time.Time) time.Time {
	if s := h.schedule(h.versionAt(at)); s != nil && at.Equal(at.Truncate(time.Minute)) {
		if due := s.Next(at.Add(-1)); !due.IsZero() && due.Before(at.Add(time.Minute)) {
			return due
		}
	}
	return at.UTC()
}

// inDSTGap explains a local time that falls into a DST gap.
func (h history) inDSTGap(wall time.Time, zone *time.Location) dueTime {
	_, before := wall.Add(-24 * time.Hour).In(zone).Zone()
	transition, _ := wall.Add(-time.Duration(before) * time.Second).In(zone).ZoneBounds()
	d := dueTime{
		dstNote: fmt.Sprintf("%s does not exist in %s: DST moves the clock from %s to %s.",
			wall.Format("2006-01-02 15:04"), zone,
			transition.Add(time.Duration(before)*time.Second).UTC().Format("15:04"),
			transition.In(zone).Format("15:04")),
	}
	i := h.versionAt(transition)
	if i < 0 {
		return d
	}
	job := h.job(i)
	rule := job.DST.Gap
	job.DST.Gap = schedule.GapShift
	s, err := schedule.Parse(job.ScheduleSpec(h.Config, wire.Time(h.Versions[i].GetCreatedNs())))
	if err != nil {
		return d
	}
	first := s.Preview(transition.Add(-1), 1)
	if len(first) == 0 || !first[0].Due.Equal(transition) || first[0].Touched != schedule.Shifted {
		return d
	}
	d.decided = ruleOf("dst.gap", rule, rule == schedule.GapShift)
	if rule == schedule.GapSkip {
		d.dstNote += " The job skips due times in this gap."
		return d
	}
	d.at = transition.UTC()
	d.dstNote += " Due times in this gap move to its end."
	return d
}
