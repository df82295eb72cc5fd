package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// writeNamed returns the command that writes a named definition, without the fields that it does not use.
// What depends on other definitions is checked by the state.
func writeNamed(request *orrerypb.WriteNamed, config orrery.ClusterConfig) (*orrerypb.Command_WriteNamed, error) {
	kind, name := request.GetNamed().GetKind(), request.GetNamed().GetName()
	command := &orrerypb.WriteNamed{CheckVersion: request.GetCheckVersion()}
	pause := wire.ToPause(request.GetNamed())
	var err error
	switch {
	case kind != wire.KindCalendar && kind != wire.KindPause && kind != wire.KindResource && kind != wire.KindScope:
		err = orrery.Invalidf("kind %q: expected calendar, pause, resource or scope", kind)
	case request.GetDelete():
		command.Named = &orrerypb.Named{Kind: kind, Name: name}
		command.Delete = true
	case request.GetResume() && (kind != wire.KindPause || pause.Missed > orrery.MissedSkip):
		err = orrery.Invalidf("resume %s %q with missed %d: expected a pause, and skip, once, all or the default",
			kind, name, pause.Missed)
	case request.GetResume():
		command.Named = wire.FromPause(orrery.Pause{Name: name, Missed: pause.Missed})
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
		pause.Resumed = time.Time{}
		pause.ResumedMissed = orrery.MissedDefault
		command.Named, err = wire.FromPause(pause), pause.Validate(config)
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
func (e jobEdit) timeline() (*orrery.Schedule, time.Time) {
	if e.Definition == nil {
		return nil, time.Time{}
	}
	return e.Catalog.Timeline(e.Definition, e.State)
}

// decide decides the due times of a job with a readable schedule, or returns the pause that holds it.
func (e jobEdit) decide() (d orrery.Decision, heldBy string) {
	schedule, head := e.timeline()
	pauses := e.Catalog.JobPauses(head, e.at).OfJob(e.Job.Name, e.Job.Scope())
	d, window := pauses.Decide(schedule, e.Job.MisfirePolicy(e.Config), head, e.at)
	return d, window.Pause
}

// keepsDue reports whether an edit leaves the job's past due times undecided instead of settling them. That is so if
// the scheduler is paused or a pause holds the job, and the next version has the same due times up to now.
func (e jobEdit) keepsDue(job orrery.Job, settled orrery.Decision) bool {
	if settled.Skipped.Reason != orrery.ReasonPaused || job.Disabled || e.dropsHeld || !e.keepsPastDueTimes(job) {
		return false
	}
	_, heldBy := e.decide()
	return heldBy != "" || (e.Paused && feature.Has(e.Version, feature.PausedEdits))
}

// keepsPastDueTimes reports whether a job has the stored job's undecided due times, each for the same date.
func (e jobEdit) keepsPastDueTimes(job orrery.Job) bool {
	same := job
	isAhead := func(expiry time.Time) bool { return expiry.IsZero() || expiry.After(e.at) }
	if isAhead(job.ExpiresAt) && isAhead(e.Job.ExpiresAt) {
		same.ExpiresAt = e.Job.ExpiresAt
	}
	if e.Job.SameSchedule(same) {
		return true
	}
	former, due := e.timeline()
	next, err := orrery.ParseSchedule(job.ScheduleSpec(e.Config, wire.Time(e.Definition.Record.GetCreatedNs())))
	return err == nil && feature.Has(e.Version, feature.PausedEdits) && schedule.Agree(former, next, due, e.at)
}
