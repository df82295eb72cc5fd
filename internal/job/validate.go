package job

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Limits of a job: far above normal use, but low enough to protect the cluster, as every server
// holds all jobs and one log entry may carry hundreds.
const (
	maxNeeds      = 64
	maxRetries    = 1000   // three and a half days at the longest default back-off
	maxQueueLimit = 10_000 // waiting executions of one job
	maxPriority   = 100
	maxMisfireMax = 10_000 // catch-ups after one gap: almost three hours at one per second
	maxHistory    = 10_000 // closed executions of one job
)

// killGraceReserve is the minimum difference between lost_after and a job's kill grace. A
// cut-off member sends TERM a kill grace and LeaseMargin before lost_after ends; the rest of
// the reserve is how long it may be out of touch before that.
const killGraceReserve = 10 * time.Second

// Validate reports whether the job can work. The error has code Invalid and one line that names
// the first invalid field as the job's definition writes it, its value, and what would be
// accepted. Defaults may be explicit or not. Validate does not check what depends on the
// cluster: whether its calendars exist, whether needed jobs exist or form a cycle, and
// whether a member offers the executor.
func (j Job) Validate(cfg ClusterConfig) error {
	for err := range j.problems(cfg) {
		return err
	}
	return nil
}

// Problems returns the errors that Validate would report one after another, at most one for
// each part of the definition.
func (j Job) Problems(cfg ClusterConfig) []error { return slices.Collect(j.problems(cfg)) }

func (j Job) problems(cfg ClusterConfig) iter.Seq[error] {
	return func(yield func(error) bool) {
		cfg := cfg.WithDefaults()
		j := j.WithDefaults(cfg)
		for _, check := range jobChecks {
			if err := check(j, cfg); err != nil && !yield(err) {
				return
			}
		}
	}
}

// jobChecks are the parts of a definition, in the order in which they are checked.
var jobChecks = []func(Job, ClusterConfig) error{
	Job.checkTexts,
	Job.checkOwner,
	CheckSchedule,
	Job.checkElsewhere,
	Job.checkTags,
	Job.checkOverlap,
	Job.checkMisfire,
	Job.checkRetry,
	Job.checkLimits,
	Job.checkOnLost,
	Job.checkNeeds,
	Job.checkWaitFor,
	Job.checkFinishBy,
	Job.checkParams,
	Job.checkEach,
	Job.checkFanOut,
	Job.checkCanary,
	Job.checkStopAfterPercent,
	Job.checkMemberOf,
	Job.checkApproval,
	Job.checkTriggers,
	Job.checkUses,
	Job.checkExecutor,
	Job.checkNotify,
	Job.checkSlowAfter,
	Job.checkAlertAfterFailures,
	Job.checkAlertAfter,
	Job.checkBefore,
	Job.checkAfter,
	Job.checkCompat,
}

// Warnings lists, one per line, valid settings that are probably mistakes. It does not check
// what depends on the cluster, such as whether a member matches the job's tags.
func (j Job) Warnings(cfg ClusterConfig, now time.Time) (all []string) {
	j.Compat = cmp.Or(j.Compat, cfg.Compat)
	if warning := check.WarnName(j.Name); warning != "" {
		all = append(all, warning)
	}
	if s, err := DraftSchedule(j, cfg); err == nil {
		all = append(all, s.WarningsAt(now)...)
		all = append(all,
			schedule.CalendarWarnings(cfg.Calendars, j.Days.Calendars(), schedule.DateOf(now, s.Zone()))...)
		if j.Timezone != "" && j.ignoresTimezone(cfg) {
			all = append(all,
				"timezone: has no effect on "+check.Quote(j.Schedule)+
					", as in Dkron; write CRON_TZ="+j.Timezone+" before the schedule")
		}
		late := s.Misfire(j.MisfirePolicy(cfg)).After
		if !s.Manual() && !s.OnBoot() && !j.Disabled && s.Next(now.Add(-late)).IsZero() {
			all = append(all, "schedule: never due again: the job only runs when started manually")
		}
	}
	if j.Schedule != "" && len(j.Needs) > 0 {
		all = append(all,
			"schedule: combined with needs, the job runs both at its due times and after the jobs it needs")
	}
	if j.Schedule == "@manually" && len(j.Needs) == 0 && len(j.WaitFor) > 0 {
		all = append(all, "wait_for: has no effect, as manual runs do not wait; to run as soon as the jobs are done, write schedule: @daily")
	}
	if j.Schedule == "" && len(j.Needs) > 0 && len(j.Triggers) == 0 && j.ForDate.Shift() != 0 {
		all = append(all, "for_date: only affects manual runs, as a chained run has the date of its chain; set it in the chain's first job")
	}
	if j.FinishBy != "" && (j.Notify.On == NotifyNever || (j.Notify.When != 0 && j.Notify.When&NewsLate == 0)) {
		all = append(all, "finish_by: nobody is notified if the job is late; add late to notify.when")
	}
	return slices.Concat(
		all, schedule.WarnDays(j.Days), j.warnOwner(), j.warnParams(), j.warnEach(),
		j.warnSecondShell(), j.warnPods(), j.OptionWarnings(), j.Notify.Warnings(),
	)
}

func (j Job) checkTexts(ClusterConfig) error {
	if err := CheckName(j.Name); err != nil {
		return check.At(err, "name")
	}
	size := 0
	for _, t := range j.texts() {
		if size += len(t.text); size > check.MaxDefinitionBytes {
			return check.Fieldf(t.name(), "too long: a job's text fields may total at most %d bytes",
				check.MaxDefinitionBytes)
		}
		if !utf8.ValidString(t.text) {
			return check.UTF8(t.name(), t.text)
		}
	}
	return nil
}

// CheckSchedule checks all fields that determine the due times of a job. The error has code Invalid.
func CheckSchedule(j Job, cfg ClusterConfig) error {
	if j.Schedule == "" && len(j.Needs)+len(j.Params)+len(j.Triggers) == 0 {
		return check.Missingf(
			"schedule", `expected a schedule such as "0 30 2 * * *", @every 90s or @manually, or the field needs`,
		)
	}
	if _, err := schedule.LoadZone(j.Timezone); err != nil {
		return check.Within("timezone", err)
	}
	if err := j.checkSpan(); err != nil {
		return err
	}
	switch {
	case j.DST.Gap > schedule.GapSkip:
		return check.Valuef("dst.gap", "%d: expected shift or skip", uint8(j.DST.Gap))
	case j.DST.Repeat > schedule.RepeatBoth:
		return check.Valuef("dst.repeat", "%d: expected first, last or both", uint8(j.DST.Repeat))
	}
	if err := cmp.Or(schedule.CheckDays(j.Days), schedule.ForDateNames.Check(j.ForDate)); err != nil {
		return err
	}
	if err := schedule.WorkingDaysNames.Check(j.WorkingDays); err != nil {
		return err
	}
	if j.Schedule == "" && !j.Days.IsZero() {
		return check.Fieldf("days", "requires a schedule; a job with only needs runs on the days of the jobs it needs")
	}
	_, err := DraftSchedule(j, cfg)
	return err
}

// checkSpan checks StartsAt and ExpiresAt. Nothing is due from the year 2200 on, so nothing can
// start then. Some use the year 9999, the last in RFC 3339, for "never".
func (j Job) checkSpan() error {
	err := cmp.Or(check.Instant("starts_at", j.StartsAt, 2200), check.Instant("expires_at", j.ExpiresAt, 10_000))
	if err != nil {
		return err
	}
	if !j.ExpiresAt.IsZero() && !j.ExpiresAt.After(j.StartsAt) {
		return check.Valuef("expires_at", "%s: must be after starts_at, %s",
			check.RFC3339(j.ExpiresAt), check.RFC3339(j.StartsAt))
	}
	return nil
}

func (j Job) checkCompat(ClusterConfig) error { return j.Compat.Validate() }

func (j Job) checkTags(ClusterConfig) error { return placement.CheckTags(j.Tags, j.Targets) }

func (j Job) checkUses(ClusterConfig) error {
	if j.ResourceQueue != 0 && len(j.Uses) == 0 {
		return check.Valuef("resource_queue", "%d: requires uses", j.ResourceQueue)
	}
	return cmp.Or(placement.CheckUses(j.Uses), check.Count("resource_queue", j.ResourceQueue, maxQueueLimit))
}

func (j Job) checkOverlap(ClusterConfig) error {
	if err := cmp.Or(overlapNames.Check(j.Overlap), queueKeepNames.Check(j.QueueKeep)); err != nil {
		return err
	}
	switch {
	case j.Overlap != OverlapQueue && j.QueueLimit != 0:
		return check.Valuef("queue_limit", "%d: requires overlap queue, not %s", j.QueueLimit, j.Overlap)
	case j.Overlap != OverlapQueue && j.QueueKeep != QueueKeepFirst:
		return check.Valuef("queue_keep", "%s: requires overlap queue, not %s", j.QueueKeep, j.Overlap)
	case j.Overlap != OverlapAllow && j.MaxParallel != 0:
		return check.Valuef("max_parallel", "%d: requires overlap allow, not %s", j.MaxParallel, j.Overlap)
	case j.Overlap == OverlapReplace && j.OnLost == OnLostWait:
		return check.Valuef("overlap", "replace: conflicts with on_lost wait, as a silent member would block every newer execution; use on_lost retry or fail")
	}
	if j.Priority < -maxPriority || j.Priority > maxPriority {
		return check.Valuef("priority", "%d: expected -%d to %d", j.Priority, maxPriority, maxPriority)
	}
	return cmp.Or(
		check.Count("queue_limit", j.QueueLimit, maxQueueLimit),
		check.Count("max_parallel", j.MaxParallel, math.MaxInt),
	)
}

func (j Job) checkMisfire(ClusterConfig) error {
	return cmp.Or(
		schedule.MisfireNames.Check(j.Misfire),
		check.Duration("misfire_window", j.MisfireWindow),
		check.Count("misfire_max", j.MisfireMax, maxMisfireMax),
	)
}

func (j Job) checkRetry(ClusterConfig) error {
	b := j.Retry.Backoff
	err := cmp.Or(
		check.Count("retry.max", j.Retry.Max, maxRetries),
		check.Duration("retry.backoff.initial", b.Initial),
		check.Duration("retry.backoff.max", b.Max),
		check.Count("pause_after", j.PauseAfter, maxRetries),
		retryOnNames.Check(j.Retry.On),
		retryNodeNames.Check(j.Retry.Node),
	)
	switch {
	case err != nil:
		return err
	case b.Factor < 1000:
		return check.Valuef("retry.backoff.factor", "of %d thousandths: must be at least 1000", b.Factor)
	case b.Max < b.Initial:
		return check.Valuef("retry.backoff.max", "%s: must be at least retry.backoff.initial, %s", b.Max, b.Initial)
	case b.Jitter > 1000:
		return check.Valuef("retry.backoff.jitter", "of %d thousandths: must be at most 1000", b.Jitter)
	}
	return nil
}

func (j Job) checkLimits(cfg ClusterConfig) error {
	err := cmp.Or(
		check.Duration("timeout", j.Timeout),
		check.Duration("kill_grace", j.KillGrace),
		check.Duration("start_deadline", j.StartDeadline),
		check.Duration("deadline", j.Deadline),
	)
	if err != nil {
		return err
	}
	return j.checkKillGrace(cfg.LostAfter)
}

func (j Job) checkKillGrace(lostAfter time.Duration) error {
	grace, longest := j.KillGrace, lostAfter-killGraceReserve
	if grace == schedule.NoTime {
		grace = 0
	}
	if grace <= longest {
		return nil
	}
	cure := fmt.Sprintf("raise lost_after to %s", grace+killGraceReserve)
	if longest >= 0 {
		cure = fmt.Sprintf("shorten kill_grace to %s, or %s", longest, cure)
	}
	return check.Valuef("kill_grace", "%s: must be at least %s shorter than the cluster's lost_after, %s; %s",
		grace, killGraceReserve, lostAfter, cure)
}

func (j Job) checkOnLost(ClusterConfig) error {
	return cmp.Or(onLostNames.Check(j.OnLost), deliveryNames.Check(j.Delivery))
}

func (j Job) checkNeeds(ClusterConfig) error {
	return cmp.Or(j.checkOthers("needs", j.Needs), joinNames.Check(j.Join))
}

func (j Job) checkWaitFor(ClusterConfig) error { return j.checkOthers("wait_for", j.WaitFor) }

// checkOthers checks a list of jobs that j runs after.
func (j Job) checkOthers(field string, needs []Need) error {
	if len(needs) > maxNeeds {
		return check.Fieldf(field, "%d entries: must be at most %d", len(needs), maxNeeds)
	}
	seen := map[string]bool{}
	for _, need := range needs {
		on := check.Enum[NeedOn]{Field: field + ".on", Names: needOnNames.Names}
		if err := cmp.Or(check.Name(field, need.Job), on.Check(need.On)); err != nil {
			return err
		}
		switch {
		case need.Job == j.Name:
			return check.At(check.Valuef(field, "%q: a job cannot run after itself", need.Job), field, need.Job)
		case seen[need.Job]:
			return check.At(check.Valuef(field, "%q: listed twice", need.Job), field, need.Job)
		}
		seen[need.Job] = true
	}
	return nil
}

func (j Job) checkFinishBy(ClusterConfig) error {
	if j.FinishBy == "" {
		return nil
	}
	if _, err := schedule.ParseTimeOfDay(j.FinishBy); err != nil {
		return check.OfValue("finish_by", err)
	}
	return nil
}

func (j Job) checkExecutor(ClusterConfig) error {
	if j.Executor == "" {
		return check.Missingf("executor", "expected an executor such as %s or %s",
			option.ExecutorShell, option.ExecutorHTTP)
	}
	if j.History == NoHistory {
		return nil
	}
	return check.Count("history", j.History, maxHistory)
}

// Validation gets stricter between releases. A value that a stored job already has must not
// block edits of its other fields.

// ValidateEdit is Validate for a job that replaces stored, which is zero if there is none. It
// accepts an invalid owner_email or webhook that is unchanged.
func (j Job) ValidateEdit(stored Job, cfg ClusterConfig) error {
	if err := j.Validate(cfg); err == nil || j.checkTexts(cfg) != nil {
		return err
	}
	if j.OwnerEmail == stored.OwnerEmail {
		j.OwnerEmail = ""
	}
	if j.Notify.Before.equal(stored.Notify.Before) {
		j.Notify.Before = Webhook{}
	}
	if j.Notify.After.equal(stored.Notify.After) {
		j.Notify.After = Webhook{}
	}
	return j.Validate(cfg)
}

func (h Webhook) equal(other Webhook) bool {
	return h.URL == other.URL && h.Payload == other.Payload && maps.Equal(h.Headers, other.Headers)
}

// CheckName checks the name of a job. The error is Invalid.
func CheckName(name string) error { return check.Name("job name", name) }
