package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// writeNamed returns the command that writes a named definition, without the fields that it does not use.
// What depends on other definitions is checked by the state.
func writeNamed(request *orrerypb.WriteNamed, config job.ClusterConfig) (*orrerypb.Command_WriteNamed, error) {
	kind, name := request.GetNamed().GetKind(), request.GetNamed().GetName()
	command := &orrerypb.WriteNamed{CheckVersion: request.GetCheckVersion()}
	p := wire.ToPause(request.GetNamed())
	var err error
	switch {
	case kind != wire.KindCalendar && kind != wire.KindPause && kind != wire.KindResource && kind != wire.KindScope:
		err = check.Invalidf("kind %q: expected calendar, pause, resource or scope", kind)
	case request.GetDelete():
		command.Named = &orrerypb.Named{Kind: kind, Name: name}
		command.Delete = true
	case request.GetResume() && (kind != wire.KindPause || p.Missed > pause.MissedSkip):
		err = check.Invalidf("resume %s %q with missed %d: expected a pause, and skip, once, all or the default",
			kind, name, p.Missed)
	case request.GetResume():
		command.Named = wire.FromPause(pause.Pause{Name: name, Missed: p.Missed})
		command.Resume = true
	case kind == wire.KindCalendar:
		calendar := wire.ToCalendar(request.GetNamed())
		command.Named, err = wire.FromCalendar(calendar), calendar.Validate()
	case kind == wire.KindResource:
		resource := wire.ToResource(request.GetNamed())
		command.Named, err = wire.FromResource(resource), resource.Validate()
	case kind == wire.KindScope:
		scope := wire.ToScope(request.GetNamed())
		command.Named, err = wire.FromScope(scope), scope.Validate()
	default:
		p.Resumed = time.Time{}
		p.ResumedMissed = pause.MissedDefault
		command.Named, err = wire.FromPause(p), p.Validate(config)
	}
	return &orrerypb.Command_WriteNamed{WriteNamed: command}, err
}

// edit begins to compute a write of a job. If an edit of its calendars has not reached the job yet, it
// first proposes to move its head, so that the write need not wait for the walk. If the move fails,
// the state refuses a write that depends on it.
func (g *Gateway) edit(read JobRead, at time.Time) jobEdit {
	e := jobEdit{JobRead: read, at: at, dropsHeld: g.env.Knob(knobEditDropsHeld)}
	if _, head := e.timeline(); wire.Nanos(head) != e.State.GetNextNs() {
		g.env.Emit(ProbeEditBeforeWalk)
		command := e.Catalog.Move(movedTo(e.Catalog, e.Definition, wire.Time(e.State.GetNextNs()), head, at))
		command.AtNs = wire.Nanos(e.at)
		g.env.Send(Address{Actor: ProposerName}, Propose{ReplyTo: GatewayName, Term: g.term, Command: command})
	}
	return e
}

// timeline is [store.Catalog.Timeline] for the job, which may not exist.
func (e jobEdit) timeline() (*schedule.Schedule, time.Time) {
	if e.Definition == nil {
		return nil, time.Time{}
	}
	return e.Catalog.Timeline(e.Definition, e.State)
}

// decide decides the due times of a job with a readable schedule, or returns the pause that holds it.
func (e jobEdit) decide() (d schedule.Decision, heldBy string) {
	schedule, head := e.timeline()
	pauses := e.Catalog.JobPauses(head, e.at).OfJob(e.Job.Name, e.Job.Scope())
	d, window := pauses.Decide(schedule, e.Job.MisfirePolicy(e.Config), head, e.at)
	return d, window.Pause
}

// keptDue returns the first due time that an edit leaves undecided instead of settling it, or zero. An edit keeps past
// due times if the scheduler is paused or a pause holds the job, and the next version still has them.
func (e jobEdit) keptDue(j job.Job, settled schedule.Decision) time.Time {
	if settled.Skipped.Reason != execution.ReasonPaused || j.Disabled || e.dropsHeld {
		return time.Time{}
	}
	_, heldBy := e.decide()
	if heldBy == "" && !e.Paused {
		return time.Time{}
	}
	return e.firstSharedDue(j)
}

// settleBefore returns the part of settled, which skips all past due times, that precedes the due time kept.
func (e jobEdit) settleBefore(settled schedule.Decision, kept time.Time) schedule.Decision {
	if kept.Equal(settled.Due) {
		return schedule.Decision{Next: kept}
	}
	times, _ := e.timeline()
	settled.Skipped.To = times.Prev(kept.Add(-1))
	settled.Next = kept
	return settled
}

// firstSharedDue returns the stored job's head if a job has the same undecided due times, each for the same date. If
// only the job's days are new, it returns the first undecided due time after the last day that differs. Otherwise it
// returns zero.
func (e jobEdit) firstSharedDue(j job.Job) time.Time {
	same := j
	isAhead := func(expiry time.Time) bool { return expiry.IsZero() || expiry.After(e.at) }
	if isAhead(j.ExpiresAt) && isAhead(e.Job.ExpiresAt) {
		same.ExpiresAt = e.Job.ExpiresAt
	}
	former, due := e.timeline()
	if e.Job.SameSchedule(same) {
		return due
	}
	next := e.timelineAs(j, due)
	switch {
	case next == nil:
	case schedule.Agree(former, next, due, e.at):
		return due
	case job.SameButForDays(e.Job, j):
		return schedule.AgreeSince(former, next, due, e.at)
	}
	return time.Time{}
}

// timelineAs returns the due times from head on that the Scheduler will find once job is stored, each by the calendars
// of its time. The result is nil if the schedule cannot be read.
func (e jobEdit) timelineAs(j job.Job, head time.Time) *schedule.Schedule {
	record := &orrerypb.JobRecord{Job: wire.FromJob(j), CreatedNs: e.Definition.Record.GetCreatedNs()}
	state := &orrerypb.JobState{NextNs: wire.Nanos(head), Revision: e.Catalog.Revision()}
	times, _ := e.Catalog.Timeline(store.Define(record, e.Config), state)
	return times
}
