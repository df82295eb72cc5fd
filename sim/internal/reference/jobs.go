package reference

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Put creates or edits a job. It fails for a schedule that the reference cannot read, such as one with @after.
func (s *Scheduler) Put(def scenario.Job) (*Job, error) {
	v := &Version{Job: s.withDefaults(def)}
	rolls := v.fansOut() && !v.Each.Given()
	v.several = def.Everywhere || v.count() > 1 || rolls || (def.Compat == scenario.CompatDkron && v.Everywhere)
	v.limitsQueue = def.QueueLimit > 0
	if err := s.readSchedule(v); err != nil {
		return nil, fmt.Errorf("job %s: %w", def.Name, err)
	}
	j := s.named[def.Name]
	if j == nil {
		j = &Job{Version: v, created: s.Now, reaches: s.Now, next: Never, decided: -Never, ends: map[string]*Run{}}
		s.jobs = append(s.jobs, j)
		s.named[def.Name] = j
	}
	j.editors = append(without(j.editors, s.Author), s.Author)
	j.leastHistory = min(cmp.Or(j.leastHistory, v.History), v.History)
	s.edit(j, v)
	if !j.dueOnce() && !s.daysLeaveOne(j) {
		return j, nil
	}
	only := s.dueAfter(j, s.Now-day)
	recalled := func(r *Run) bool { return r.Recalled && r.Job == j && r.hasDueTime() && r.Due == only }
	if only <= s.Now && only > max(j.decided, s.Now-min(s.misfireAfter(), j.window())) &&
		s.dueAfter(j, only) == Never && len(j.overdue) == 0 && !slices.ContainsFunc(s.Runs, recalled) {
		j.next = only // it has just passed, and fires late
	}
	return j, nil
}

// Together carries out writes and deletions of jobs as one: meanwhile, a job may depend on one that does not exist.
func (s *Scheduler) Together(write func()) {
	s.writing = true
	write()
	s.writing = false
	s.removeSpent()
	s.settle()
}

// Enable enables or disables a job. Enabling catches up nothing.
func (s *Scheduler) Enable(j *Job, enabled bool) {
	v := *j.Version
	v.Disabled = !enabled
	if p := s.promise(j); p.by != Never && p.due <= s.Now && !p.triggered {
		j.promises.suspended = p.by
	}
	before := j.promises
	s.edit(j, &v)
	if before.suspended > s.Now { // a job that is enabled again in time keeps its promise
		j.promises = before
	}
}

// edit decides what was due under the old version, and then begins the new one. Due times that a pause holds stay
// undecided if the schedule has been the same so far. See [Scheduler.countKept].
func (s *Scheduler) edit(j *Job, v *Version) {
	s.Fire(j, s.Now)
	s.decideAll(j, s.countKept(j, v), v)
	if v.Scope != j.Scope {
		s.deletePause(j.failurePause())
	}
	j.over = j.over && v.Ephemeral && sameDuty(j.Job, v.Job)
	s.editTriggers(j, v)
	v.Number = s.nextNumber(j)
	j.Version = v
	j.promises = promises{since: s.Now}
	j.reaches = min(j.reaches, s.Now)
	j.next = s.dueAfter(j, s.Now)
	if j.next < j.decided {
		j.overtaken = j.decided
	}
	for _, other := range s.promising { // its chain may begin with this job
		if other.promises.next.by == Never { // it has promised nothing, and no edit changes the past
			other.promises.since = max(other.promises.since, s.Now)
		}
		disablesParent := other != j && v.Disabled // that lets no later job off its promise
		if !disablesParent && !s.isFinal(other, other.promises.next) {
			other.promises.next = promise{}
		}
	}
	if v.Upstream() != nil && !slices.Contains(s.dependents, j) {
		s.dependents = append(s.dependents, j)
	}
	if v.FinishBy != "" && !slices.Contains(s.promising, j) {
		s.promising = append(s.promising, j)
	}
	s.followEdits(j)
	s.reviewHolds(j)
	s.removeSpent()
}

// dueOnce reports whether a job may have a single due time.
func (j *Job) dueOnce() bool {
	return j.Schedule.Kind == scenario.AtOnce ||
		(j.Expires != Never && (j.StartsAt != 0 || j.Schedule.Kind == scenario.Every))
}

// daysLeaveOne reports whether the days of a job leave it a single due time, which has just passed.
func (s *Scheduler) daysLeaveOne(j *Job) bool {
	const century = 36525 * day // further than any date that a scenario names
	if len(j.Days.Only) == 0 || j.Schedule.Kind != scenario.Cron {
		return false
	}
	due := s.dueAfter(j, s.Now-s.misfireAfter())
	if due > s.Now || s.dueAfter(j, due) != Never {
		return false
	}
	times, _ := s.readCron(s.specOf(j), century) // it was read when the job was written
	return s.nextOf(times, due) >= j.Expires && s.nextOf(times, -century) == due
}

// countKept returns how many of a job's latest undecided due times a new version takes over in a pause: all, if it has
// exactly those, for the same dates. If only its days are new, it takes those after the last day that differs.
func (s *Scheduler) countKept(j *Job, v *Version) (n int) {
	soFar := v.Job
	if min(j.Expires, v.Expires) > s.Now {
		soFar.Expires = j.Expires
	}
	switch {
	case v.Disabled, len(j.overdue) == 0:
		return 0
	case sameTimes(j.Job, soFar) && sameCount(j.Version, v):
		return len(j.overdue)
	}
	edited := *j
	edited.Version = v
	dues := s.overdueAs(j, v)
	movesDate := func(due time.Duration) bool { return s.dateAt(&edited, due) != s.dateAt(j, due) }
	if slices.Equal(dues, j.overdue) && !slices.ContainsFunc(dues, movesDate) {
		return len(j.overdue)
	}
	withFormerDays := v.Job
	withFormerDays.Days = j.Days
	if !sameTimes(j.Job, withFormerDays) || !sameCount(j.Version, v) {
		return 0
	}
	for n < min(len(dues), len(j.overdue)) && dues[len(dues)-1-n] == j.overdue[len(j.overdue)-1-n] {
		n++
	}
	return n
}

// overdueAs returns the due times of a new version from the job's oldest undecided one until now, each by the calendars
// of its time.
func (s *Scheduler) overdueAs(j *Job, v *Version) (dues []time.Duration) {
	edited := *j
	edited.Version = v
	after := j.overdue[0] - 1
	collectUntil := func(until time.Duration) {
		for due := s.scheduledAfter(&edited, after); due <= until; due = s.scheduledAfter(&edited, due) {
			dues = append(dues, due)
		}
		after = max(after, until)
	}
	current := s.calendars
	for i, edit := range j.calendarEdits {
		s.calendars = undoEdits(current, j.calendarEdits[i:], v.Days)
		collectUntil(min(edit.at, s.Now))
	}
	s.calendars = current
	collectUntil(s.Now)
	return dues
}

func sameTimes(a, b scenario.Job) bool {
	times := func(j scenario.Job) string {
		j.Schedule.Needs = nil
		j.Schedule.Join = ""
		return fmt.Sprint(j.Schedule, j.Zone, j.Gap, j.Repeat, j.Days, j.ForDate, j.StartsAt, j.Expires, j.Compat)
	}
	return times(a) == times(b)
}

// sameCount reports whether W counts alike in two versions of a job with the same schedule.
func sameCount(a, b *Version) bool {
	mayDiffer := b.ForDate != "" && len(b.Days.Only)+len(b.Days.Except) > 0 && b.countsWorkingDays
	return !mayDiffer || a.WorkingDays == b.WorkingDays
}

// sameDuty reports whether an ephemeral job is still the same task at the same times. No zone counts as UTC.
func sameDuty(a, b scenario.Job) bool {
	a.Zone = cmp.Or(a.Zone, "UTC")
	b.Zone = cmp.Or(b.Zone, "UTC")
	return sameTask(a, b) && sameTimes(a, b)
}

// sameTask reports whether an ephemeral job is still the same task.
func sameTask(a, b scenario.Job) bool {
	return a.Su == b.Su && slices.Equal(a.Secrets, b.Secrets) && a.Elsewhere == b.Elsewhere && a.ReadsDate == b.ReadsDate
}

// Delete removes a job. What waits is cancelled. Running attempts finish, and nothing follows them.
func (s *Scheduler) Delete(j *Job) {
	s.decideAll(j, 0, nil)
	s.remove(j)
	s.settle(j)
	s.removeSpent()
}

func (s *Scheduler) remove(j *Job) {
	if j.deleted {
		return
	}
	j.deleted = true
	s.jobs = without(s.jobs, j)
	s.dependents = without(s.dependents, j)
	s.spent = without(s.spent, j)
	delete(s.named, j.Name)
	s.deletePause(j.failurePause())
	s.cancelWaiting(j, "deleted")
}

// cancelWaiting cancels what waits in a job, and lets running attempts finish.
func (s *Scheduler) cancelWaiting(j *Job, reason string) {
	for _, r := range slices.Clone(j.open) {
		if r.Phase != Started || r.Def.Elsewhere {
			s.stop(r, reason)
		} else if j.deleted || len(r.busyMembers()) == 0 {
			s.endIdleParts(r, Cancelled, reason)
		}
		s.endBackfills()
	}
}

// removeSpent deletes the ephemeral jobs that have succeeded, once no other job needs them.
func (s *Scheduler) removeSpent() {
	for _, j := range where(s.spent, func(j *Job) bool { return j.over }) {
		if !j.deleted && !s.writing && s.dependentsOf(j) == nil {
			s.remove(j)
			s.removeSpent()
		}
	}
}

func names(needs []scenario.Need, j *Job) bool {
	return slices.ContainsFunc(needs, func(n scenario.Need) bool { return n.Job == j.Name })
}

// Define writes a calendar, a pause, a resource or a scope. It fails for a pause whose schedule the
// reference cannot read.
func (s *Scheduler) Define(d scenario.Definition) error {
	switch d.Kind {
	case scenario.KindCalendar:
		s.editCalendar(d.Name, d.Dates)
	case scenario.KindPause:
		return s.putPause(d)
	case scenario.KindResource:
		s.resources[d.Name] = d.Capacity
		s.resized = s.Now
	case scenario.KindScope:
		s.followQuota(d)
		s.scopes[d.Name] = d
		s.redefined = s.Now
	}
	return nil
}

// followQuota lets the runs of a scope begin to wait for members, if they have waited for a quota that ends.
func (s *Scheduler) followQuota(scope scenario.Definition) {
	for _, r := range s.open {
		if r.Phase == Ready && r.Def.Scope == scope.Name && s.quotaOf(r) != "" && scope.Runs == 0 {
			r.ready = s.Now
		}
	}
}

// Undefine deletes what [Scheduler.Define] has written. Nothing may use it.
func (s *Scheduler) Undefine(kind scenario.DefinitionKind, name string) {
	switch kind {
	case scenario.KindCalendar:
		delete(s.calendars, name)
		for _, j := range s.jobs {
			j.calendarEdits = where(j.calendarEdits, func(edit calendarEdit) bool { return edit.name != name })
		}
	case scenario.KindPause:
		s.deletePause(name)
	case scenario.KindResource:
		delete(s.resources, name)
	case scenario.KindScope:
		delete(s.scopes, name)
	}
}

// editCalendar changes only the future: a due time follows the calendar of its time.
func (s *Scheduler) editCalendar(name string, dates []string) {
	users := where(s.jobs, func(j *Job) bool { return hasCalendar(j.Days, name) })
	for _, j := range users {
		s.collectDue(j)
	}
	for _, j := range s.jobs { // any job may get the calendar while a pause holds its due times
		j.calendarEdits = append(slices.Clip(j.calendarEdits), calendarEdit{name, s.Now, s.calendars[name]})
	}
	s.calendars[name] = dates
	for _, j := range users {
		after := s.Now
		// None is added before one that a ping has claimed, unless an edit of the job has already added one.
		if j.Elsewhere && j.decided <= s.Now+earlyWithin && j.decided != j.overtaken {
			after = max(after, j.decided)
		}
		j.next = s.dueAfter(j, after)
	}
	for _, j := range s.jobs {
		j.promises.next = promise{}
	}
	for _, p := range s.pauses {
		p.windows = s.windowsOf(p)
	}
}

// withDefaults fills in what a definition leaves out.
func (s *Scheduler) withDefaults(j scenario.Job) scenario.Job {
	asDkron := s.Settings.DkronPlacement && j.Compat != scenario.CompatNone
	j.Compat = cmp.Or(j.Compat, s.Settings.Compat)
	if j.Compat == scenario.CompatDkron {
		asDkron = true
		if j.Gap == "" && j.Repeat == "" {
			j.Gap = scenario.GapSkip
			j.Repeat = scenario.RepeatBoth
		}
		if kind := j.Schedule.Kind; kind != scenario.After && (kind != scenario.Cron || j.Schedule.Cron[0] == '@') {
			j.Zone = "" // Dkron applies it only to cron expressions
		}
		j.RetryOn = cmp.Or(j.RetryOn, scenario.RetryOnSame)
		j.Backoff = cmp.Or(j.Backoff, scenario.Backoff{Initial: time.Second / 2, Max: 10 * time.Second, Jitter: -1})
	}
	counted := slices.ContainsFunc(j.On, func(p scenario.Place) bool { return p.Count > 0 })
	j.Everywhere = j.Everywhere || (asDkron && !j.Each.Given() && j.MemberOf == "" && !counted)

	j.Overlap = cmp.Or(j.Overlap, scenario.OverlapAllow)
	if j.Ephemeral && j.Overlap == scenario.OverlapAllow {
		j.Overlap = scenario.OverlapSkip // both runs could succeed
	}
	j.QueueLimit = cmp.Or(j.QueueLimit, 1)
	j.History = cmp.Or(j.History, 100)
	j.Misfire = cmp.Or(j.Misfire, scenario.MisfireOnce)
	j.MisfireWindow = cmp.Or(j.MisfireWindow, day)
	j.MisfireMax = cmp.Or(j.MisfireMax, 100)
	j.KillGrace = cmp.Or(j.KillGrace, 10*time.Second)
	j.Expires = cmp.Or(j.Expires, Never)
	if j.Elsewhere {
		j.StartDeadline = cmp.Or(j.StartDeadline, time.Hour)
		j.Deadline = cmp.Or(j.Deadline, day)
		j.Misfire = scenario.MisfireSkip // nobody could ping
	}

	b := &j.Backoff
	b.Max = cmp.Or(b.Max, max(b.Initial, 5*time.Minute))
	b.Initial = cmp.Or(b.Initial, min(b.Max, 5*time.Second))
	b.Factor = cmp.Or(b.Factor, 2000)
	b.Jitter = max(0, cmp.Or(b.Jitter, scenario.Always/10))
	return j
}

const day = 24 * time.Hour
