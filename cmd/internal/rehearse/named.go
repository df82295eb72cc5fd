package rehearse

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Define returns the rehearsal with calendars and pauses added, or replaced if their names exist.
// The error is Invalid for a pause that cannot be read.
func (r Rehearsal) Define(all []api.Named) (Rehearsal, error) {
	r.Config, r.Pauses = api.WithNamed(r.Config, all), slices.Clone(r.Pauses)
	for _, n := range all {
		if n.Kind() == api.KindPause {
			pause, err := n.ToPause(r.Config)
			if err != nil {
				return r, err
			}
			r.Pauses = append(slices.DeleteFunc(r.Pauses, func(p orrery.Pause) bool { return p.Name == pause.Name }), pause)
		}
	}
	return r, nil
}

// defineNamed writes the calendars and pauses to the state.
func (w *world) defineNamed() error {
	var all []*orrerypb.Named
	for _, c := range w.day.Config.Calendars.All() {
		all = append(all, wire.FromCalendar(c))
	}
	for _, p := range w.day.Pauses {
		all = append(all, wire.FromPause(p))
	}
	for _, n := range all {
		write := &orrerypb.WriteNamed{Named: n}
		if answer := w.apply(&orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}}); answer.GetCode() != "" {
			return orrery.Invalidf("%s %q: %s", n.GetKind(), n.GetName(), answer.GetText())
		}
		if p := n.GetPause(); p.GetResumedNs() != 0 { // which a put does not set
			resume := &orrerypb.Named{Kind: n.GetKind(), Name: n.GetName(), Pause: &orrerypb.Pause{Missed: p.GetResumedMissed()}}
			w.applyAtStamp(&orrerypb.Command{AtNs: p.GetResumedNs(), Body: &orrerypb.Command_WriteNamed{WriteNamed: &orrerypb.WriteNamed{Named: resume, Resume: true}}})
		}
	}
	return nil
}

// pauseOf returns the pause that covers a job at a time, if there is one.
func (w *world) pauseOf(j *orrery.Job, at time.Time) (orrery.PauseWindow, bool) {
	return w.state.Catalog().Pauses().OfJob(j.Name, j.Scope()).At(at)
}
