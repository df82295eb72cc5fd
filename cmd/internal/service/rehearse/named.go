package rehearse

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Define returns the rehearsal with scopes, calendars, pauses and resources added, or replaced if their
// names exist. The error is Invalid for one that cannot be read.
func (r Rehearsal) Define(all []api.Named) (Rehearsal, error) {
	r.Config = api.WithNamed(r.Config, all)
	r.Pauses = slices.Clone(r.Pauses)
	r.Resources = slices.Clone(r.Resources)
	for _, n := range all {
		switch n.Kind() {
		case api.KindPause:
			def, err := n.ToPause(r.Config)
			if err != nil {
				return r, err
			}
			r.Pauses = append(slices.DeleteFunc(r.Pauses, func(p pause.Pause) bool { return p.Name == def.Name }),
				def)
		case api.KindScope:
			scope, err := n.ToScope()
			if err != nil {
				return r, err
			}
			r.SetScope(scope)
		case api.KindResource:
			resource, err := n.ToResource()
			if err != nil {
				return r, err
			}
			r.Resources = append(
				slices.DeleteFunc(r.Resources, func(o placement.Resource) bool { return o.Name == resource.Name }),
				resource,
			)
		}
	}
	return r, nil
}

// defineNamed writes the scopes, calendars, pauses and resources to the state. Resources have no limit yet: the
// state refuses a job that uses more than there is, but keeps it if the capacity is lowered later.
func (w *world) defineNamed() error {
	var all []*orrerypb.Named
	for _, s := range w.day.Scopes {
		all = append(all, wire.FromScope(s))
	}
	for _, c := range w.day.Config.Calendars.All() {
		all = append(all, wire.FromCalendar(c))
	}
	for _, p := range w.day.Pauses {
		all = append(all, wire.FromPause(p))
	}
	for _, r := range w.day.Resources {
		all = append(all, wire.FromResource(placement.Resource{Name: r.Name, Capacity: unlimited}))
	}
	return w.writeNamed(all...)
}

// unlimited is an amount that no job uses.
const unlimited = 1 << 50

func (w *world) writeNamed(all ...*orrerypb.Named) error {
	for _, n := range all {
		write := &orrerypb.WriteNamed{Named: n}
		command := &orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}}
		if w.isRecorded() {
			command.AtNs = wire.Nanos(w.start)
		}
		answer := w.apply(command)
		if answer.GetCode() != "" {
			return check.Invalidf("%s %q: %s", n.GetKind(), n.GetName(), answer.GetText())
		}
		if p := n.GetPause(); p.GetResumedNs() != 0 { // which a put does not set
			resume := &orrerypb.Named{
				Kind:  n.GetKind(),
				Name:  n.GetName(),
				Pause: &orrerypb.Pause{Missed: p.GetResumedMissed()},
			}
			w.applyAtStamp(&orrerypb.Command{
				AtNs: p.GetResumedNs(),
				Body: &orrerypb.Command_WriteNamed{WriteNamed: &orrerypb.WriteNamed{Named: resume, Resume: true}},
			})
		}
	}
	return nil
}

// pauseOf returns the pause that covers a job at a time, if there is one.
func (w *world) pauseOf(j *job.Job, at time.Time) (pause.Window, bool) {
	return w.state.Catalog().Pauses().OfJob(j.Name, j.Scope()).At(at)
}

// heldByPause reports whether a run that is created now was due in a pause.
func (w *world) heldByPause(j *job.Job, due time.Time) (held bool) {
	if w.clock().Sub(due) >= time.Second { // most are on time, and need no search
		_, held = w.pauseOf(j, due)
	}
	return held
}
