package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// jobEdit computes the commands that write a job, from the state when it was read and the
// leader's time. Apply checks that the state has not changed since.
type jobEdit struct {
	JobRead
	at  time.Time
	ran time.Time // an imported job's last run; earlier due times do not fire; zero: unknown

	dropsHeld bool // see knobEditDropsHeld
}

const knobEditDropsHeld = "edit-drops-held"

// put returns the command that writes a job.
func (e jobEdit) put(request *orrerypb.PutJobRequest) (*orrerypb.Command_PutJob, error) {
	written := request.GetJob()
	j := wire.ToJob(written)
	var stored job.Job
	if e.Definition != nil {
		stored = e.Job
	}
	if omitted := job.Omitted(request.GetOmitted()); omitted != 0 && e.Definition != nil {
		j = j.Inheriting(stored, omitted)
		written = wire.FromJob(j)
	}
	if err := j.ValidateEdit(stored, e.Config); err != nil {
		return nil, err
	}
	secrets, tally := j.SecretNames(), e.tally(request.GetTally())
	if err := CheckLimits(secrets, tally); err != nil {
		return nil, err
	}
	e.ran = wire.Time(max(tally.GetLastSuccessNs(), tally.GetLastErrorNs()))
	settled := e.settle()
	kept := e.keptDue(j, settled)
	keepsDue := !kept.IsZero()
	next, err := e.next(j, settled)
	if err != nil {
		return nil, err
	}
	if keepsDue {
		next = kept
		settled = e.settleBefore(settled, kept)
	}
	return &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: written, CheckVersion: e.checkVersion(request.GetCheckVersion()), Base: e.Base(),
		Settle: e.encodeOwing(settled, e.dateOf(j, next)),
		NextNs: wire.Nanos(next), Tally: tally, Secrets: secrets, Skip: e.movedSkip(j),
		KeepsDue: keepsDue, WhilePaused: keepsDue && e.Paused,
	}}, nil
}

// movedSkip returns the change that keeps the pause of `orrery job skip` on the skipped due times, when the given
// definition replaces the stored job and moves those times. It returns nil if no such pause moves.
func (e jobEdit) movedSkip(j job.Job) *orrerypb.MovedSkip {
	if e.Definition == nil {
		return nil
	}
	return e.Catalog.MovedSkip(e.Definition, &j, e.at)
}

// encode returns a decision about the stored job for the log, or nil if it decides nothing. If the Scheduler may be
// about to move the job's next due time, an empty decision names that time, so that Apply can check it.
func (e jobEdit) encode(d schedule.Decision) *orrerypb.Decision {
	if e.Definition == nil {
		return nil
	}
	encoded := decisionOrNil(d, e.Schedule)
	if encoded == nil && e.steppedBack() {
		return &orrerypb.Decision{NextNs: e.State.GetNextNs()}
	}
	return encoded
}

// encodeOwing is encode for an edit after which the job stays. If the edit skips due times that a pause holds, and that
// would have run at its end, their dates stay owed. The exception is next, the date of the job's next due time, or 0.
func (e jobEdit) encodeOwing(d schedule.Decision, next schedule.Date) *orrerypb.Decision {
	encoded := e.encode(d)
	if d.Skipped.Pause == "" {
		return encoded
	}
	times, head := e.timeline()
	pauses := e.Catalog.JobPauses(head, e.at).OfJob(e.Job.Name, e.Job.Scope())
	if pause.MakesUp(pauses, e.Job.MisfirePolicy(e.Config), d.Skipped.To) {
		comesAgain := func(date int32) bool { return schedule.Date(date) == next }
		encoded.SkippedDates = slices.DeleteFunc(datesOf(times, d.Skipped), comesAgain)
	}
	return encoded
}

// dateOf returns the date that a due time of a job is for, or 0 for the zero time.
func (e jobEdit) dateOf(j job.Job, due time.Time) schedule.Date {
	if due.IsZero() {
		return 0
	}
	return j.DateAt(e.Config, due)
}

// steppedBack reports whether the stored job was written or decided at a time that is ahead again.
func (e jobEdit) steppedBack() bool {
	latest := wire.Time(max(e.State.GetLastDecidedNs(), e.Definition.Record.GetCreatedNs()))
	latest = later(latest, e.Catalog.LastEdit(e.Definition))
	return latest.Sub(e.at) > e.Config.MisfireAfter || decidedEarly(e.State, e.at)
}

// delete returns the command that deletes the job.
func (e jobEdit) delete(request *orrerypb.JobRequest) *orrerypb.Command_DeleteJob {
	return &orrerypb.Command_DeleteJob{DeleteJob: &orrerypb.DeleteJob{
		Name: request.GetName(), CheckVersion: e.checkVersion(request.GetCheckVersion()), Base: e.Base(),
		Settle: e.encode(e.settle()),
	}}
}

// rename returns the command that renames the job. Its due times stay, unless its schedule derives them from the name.
func (e jobEdit) rename(request *orrerypb.RenameJobRequest) (*orrerypb.Command_RenameJob, error) {
	command := &orrerypb.RenameJob{
		Job:          request.GetName(),
		To:           request.GetTo(),
		CheckVersion: e.checkVersion(request.GetCheckVersion()),
		Base:         e.Base(),
	}
	err := job.CheckName(command.To)
	if err == nil && e.Definition != nil && job.DueTimesFollowName(e.Job) {
		renamed, settled := e.Job, e.settle()
		renamed.Name = command.To
		var next time.Time
		next, err = e.next(renamed, settled)
		command.MovesDue = true
		command.Skip = e.movedSkip(renamed)
		command.Settle = e.encodeOwing(settled, e.dateOf(renamed, next))
		command.NextNs = wire.Nanos(next)
	}
	return &orrerypb.Command_RenameJob{RenameJob: command}, err
}

// toggle returns the absolute command for a request that may be a flip. Due times while a job
// was disabled are not caught up.
func (e jobEdit) toggle(request *orrerypb.ToggleRequest) (*orrerypb.Command_SetEnabled, error) {
	command := &orrerypb.SetEnabled{
		Name:         request.GetName(),
		Enabled:      request.GetEnabled(),
		CheckVersion: e.checkVersion(request.GetCheckVersion()),
		Base:         e.Base(),
	}
	if request.GetFlip() {
		command.Enabled = e.State.GetDisabled()
	}
	settled := e.settle()
	command.Settle = e.encodeOwing(settled, 0)
	if command.Enabled && e.State.GetDisabled() {
		if e.Schedule == nil {
			return nil, e.Unreadable
		}
		command.NextNs = wire.Nanos(e.firstDue(e.Schedule, settled))
		command.Skip = e.movedSkip(e.Job) // a calendar may have changed while the job was disabled
	}
	return &orrerypb.Command_SetEnabled{SetEnabled: command}, nil
}

// run returns the command that runs the job by hand.
func (e jobEdit) run(request *orrerypb.RunRequest) (command *orrerypb.Command_Trigger, err error) {
	date := schedule.Date(request.GetDate())
	switch {
	case e.Definition == nil: // Apply reports what happened to the job
	case date == 0:
		date, err = e.Job.DateAt(e.Config, e.at), store.CheckValues(e.Definition, request.GetValues())
	default:
		_, err = schedule.ParseDate(date.String())
		err = cmp.Or(err, store.CheckValues(e.Definition, request.GetValues()))
	}
	command = runCommand(request.GetName(), date)
	manual := command.Trigger.GetManual()
	manual.Unknown = e.Definition == nil
	if !manual.Unknown {
		manual.Values = request.GetValues()
		manual.OwnDate = date != e.Job.DateAt(e.Config, e.at)
	}
	return command, err
}

// backfill returns the command that runs the due times in a past span, including both ends.
func (e jobEdit) backfill(request *orrerypb.BackfillRequest) (*orrerypb.Command_Trigger, error) {
	command := &orrerypb.Backfill{Job: request.GetName()}
	if e.Definition != nil { // otherwise Apply reports what happened to the job
		s := e.Schedule
		if s == nil {
			return nil, e.Unreadable
		}
		from, to := wire.Time(request.GetFromNs()), wire.Time(request.GetToNs())
		if to.After(e.at) {
			return nil, check.Invalidf("backfill of job %q to %s: expected a time that has passed",
				command.Job, to.Format(time.RFC3339))
		}
		for due := s.Next(from.Add(-1)); !due.IsZero() && !due.After(to); due = s.Next(due) {
			if len(command.DueNs) == schedule.MaxFires {
				return nil, check.Invalidf(
					"backfill of job %q: the span has more than %d due times; expected a shorter one",
					command.Job, schedule.MaxFires,
				)
			}
			command.DueNs, command.Dates = append(command.DueNs, wire.Nanos(due)), append(command.Dates,
				int32(s.DateOf(due)))
		}
	}
	return &orrerypb.Command_Trigger{
		Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Backfill{Backfill: command}},
	}, nil
}

// rerunEarly returns the command that repeats the job's early runs.
func (e jobEdit) rerunEarly(request *orrerypb.JobRequest) (command *orrerypb.Command_RerunEarly, err error) {
	rerun := &orrerypb.RerunEarly{Job: request.GetName()}
	if e.Definition != nil { // otherwise Apply reports what happened to the job
		rerun, err = store.PlanRerun(e.Definition, e.State, e.at)
	}
	return &orrerypb.Command_RerunEarly{RerunEarly: rerun}, err
}

// settle decides the due times of the current version, so that an edit does not lose them.
// While the scheduler or the job is paused nothing fires.
//
// If this leader cannot read the current schedule, the job's next due time is skipped: it must
// remain possible to fix the job.
func (e jobEdit) settle() schedule.Decision {
	s, head := e.timeline()
	if e.State.GetDisabled() || head.IsZero() || head.After(e.at) {
		return schedule.Decision{Next: head}
	}
	if s == nil {
		return schedule.Decision{
			Due: head, Skipped: schedule.Span{From: head, To: head, Reason: execution.ReasonMisfire},
		}
	}
	d, heldBy := e.decide()
	if e.Paused || heldBy != "" {
		d = schedule.Settle(s, head, e.at, execution.ReasonPaused)
		d.Skipped.Pause = heldBy
	}
	return d
}

// next returns the first due time of the new version, or zero: then the job is enabled and has
// a schedule, but no next_ns. If the schedule is unchanged, it continues where the old version
// stopped.
func (e jobEdit) next(j job.Job, settled schedule.Decision) (time.Time, error) {
	if e.Config.Calendars.Check(j.Days) != nil {
		return time.Time{}, nil // the state refuses the job, unless it has an answer to this request
	}
	created := e.at
	if e.Definition != nil {
		created = wire.Time(e.Definition.Record.GetCreatedNs()) // anchors its schedule
	}
	schedule, err := schedule.Parse(j.ScheduleSpec(e.Config, created))
	if err != nil || j.Disabled {
		return time.Time{}, err
	}
	if e.Definition != nil && !e.State.GetDisabled() && !e.State.GetOver() && e.Job.SameSchedule(j) {
		return settled.Next, nil
	}
	// If the only due time has just passed, it fires late, as after a time without a leader. An older
	// due time is not run again when the job is written or restored.
	late := schedule.Misfire(j.MisfirePolicy(e.Config)).After
	if due := store.OnlyDue(schedule); due.After(e.decided(settled)) && e.at.Sub(due) < late {
		return due, nil
	}
	return e.firstDue(schedule, settled), nil
}

// decided returns the latest due time that is decided after the edit.
func (e jobEdit) decided(settled schedule.Decision) time.Time {
	last := later(later(wire.Time(e.State.GetLastDecidedNs()), e.ran), settled.Skipped.To)
	if n := len(settled.Fires); n > 0 {
		last = later(last, settled.Fires[n-1].Due)
	}
	return last
}

// firstDue returns the due time with which a new version begins, or zero. It follows all decided ones, except those
// that are ahead because of a ping or a step back. Apply passes over those that have fired.
func (e jobEdit) firstDue(s *schedule.Schedule, settled schedule.Decision) time.Time {
	s = s.Reaching(e.at)
	if decidedEarly(e.State, e.at) {
		return s.Next(e.at)
	}
	decided := e.decided(settled)
	claimed := schedule.Claimed(e.State.GetLastDecidedNs(), e.State.GetPingNs(), wire.Nanos(e.at))
	if claimed {
		if first := s.Next(e.at); first.Before(decided) {
			return first
		}
	}
	return s.Next(later(e.at, decided))
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// minHeartbeats is the minimum number of heartbeats that a member may miss before its attempts
// are lost: single losses are normal.
const minHeartbeats = 3

// checkConfig checks the cluster's settings.
func checkConfig(c job.ClusterConfig) error {
	for _, span := range []struct {
		name string
		d    time.Duration
	}{
		{"lost_after", c.LostAfter},
		{"heartbeat_every", c.HeartbeatEvery},
		{"misfire_after", c.MisfireAfter},
		{"max_clock_skew", c.MaxClockSkew},
		{"history_max_age", c.HistoryMaxAge},
		{"requests_max_age", c.RequestsMaxAge},
	} {
		if span.d < 0 {
			return check.Invalidf("%s: %v: expected 0, for the default, or more", span.name, span.d)
		}
	}
	if c.HistoryMaxBytes < 0 || c.RequestsKept < 0 {
		return check.Invalidf("history_max_bytes %d, requests_kept %d: expected 0, for the default, or more",
			c.HistoryMaxBytes, c.RequestsKept)
	}
	if err := cmp.Or(c.Compat.Validate(), c.Notify.Validate()); err != nil {
		return err
	}
	c = c.WithDefaults()
	if c.LostAfter < minHeartbeats*c.HeartbeatEvery {
		return check.Invalidf("lost_after: %v: expected at least %d times heartbeat_every, which is %v",
			c.LostAfter, minHeartbeats, c.HeartbeatEvery)
	}
	if _, err := schedule.LoadZone(c.Zone); err != nil {
		return check.Invalidf("zone: %v", err)
	}
	return nil
}

// checkVersion returns the version that the state must check a write against. The existence of the
// job is already checked by the write's base. If the base already contradicts the request,
// checkVersion returns a version that no job has. The state then rejects the write, unless it has a
// stored answer to this request.
func (e jobEdit) checkVersion(asked uint64) uint64 {
	if (asked == wire.NoJob && e.Definition == nil) || (asked == wire.AnyJob && e.Definition != nil) {
		return 0
	}
	return asked
}

// clear returns the command that clears the job's history.
func (e jobEdit) clear(request *orrerypb.ClearHistoryRequest) *orrerypb.Command_ClearHistory {
	return &orrerypb.Command_ClearHistory{ClearHistory: &orrerypb.ClearHistory{Job: request.GetName()}}
}

// maxTally exceeds any real count, and is the largest exact integer in many JSON parsers.
const maxTally = 1 << 53

// tally returns the imported counts for a new job, or nil. They are ignored for an existing job,
// which keeps its own. If the state cannot store them yet, the write waits for the version that
// can, and otherwise fails with Unavailable: lost counts would be noticed too late.
func (e jobEdit) tally(t *orrerypb.Tally) *orrerypb.Tally {
	if t == nil || e.Definition != nil {
		return nil
	}
	now := wire.Nanos(e.at)
	return &orrerypb.Tally{
		Successes: t.Successes, Errors: t.Errors,
		// The source's clock may have been ahead.
		LastSuccessNs: min(t.LastSuccessNs, now), LastErrorNs: min(t.LastErrorNs, now),
	}
}

// CheckLimits is what the leader checks of a valid job before it proposes to write it: the names of its secrets, and
// the counters that a new job imports, which may be nil. The error has code Invalid.
func CheckLimits(secrets []string, t *orrerypb.Tally) error {
	switch {
	case len(secrets) > maxSecrets:
		return check.Invalidf("the job refers to %d secrets: expected at most %d", len(secrets), maxSecrets)
	case t.GetSuccesses() > maxTally || t.GetErrors() > maxTally:
		return check.Invalidf("success_count %d, error_count %d: must be at most %d",
			t.Successes, t.Errors, uint64(maxTally))
	case t.GetLastSuccessNs() < 0 || t.GetLastErrorNs() < 0:
		return check.Invalidf("last_success, last_error: must be after 1970-01-01T00:00:00Z; leave them out for none")
	}
	return nil
}

const (
	// maxSecrets is the maximum number of secrets in a job: at their largest, they take a
	// quarter of a message between members.
	maxSecrets = 16

	// maxSealed allows for the overhead of sealing.
	maxSealed = option.MaxSecret + 1<<10
)

// checkSecret checks a secret that is to be set.
func checkSecret(s *orrerypb.PutSecret) error {
	if err := option.CheckSecretName(s.GetName()); err != nil {
		return err
	}
	if n := len(s.GetSealed()); n == 0 || n > maxSealed {
		return check.Invalidf("secret %q: %d sealed bytes: expected 1 to %d", s.GetName(), n, maxSealed)
	}
	return nil
}
