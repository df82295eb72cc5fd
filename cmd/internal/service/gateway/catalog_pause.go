package gateway

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
)

// Windows returns the windows of pauses that overlap [from, to), at most limit for each pause. A zero to is no end.
// Pauses that name jobs come last.
func (k Catalog) Windows(pauses pause.Pauses, from, to time.Time, limit int) (all []api.Window) {
	namesJobs := func(x, y *pause.Plan) int { return min(len(x.Jobs), 1) - min(len(y.Jobs), 1) }
	for _, p := range slices.SortedStableFunc(slices.Values(pauses), namesJobs) {
		w, ok := p.Window(from)
		for n := 0; n < limit && ok && (to.IsZero() || w.From.Before(to)); n++ {
			all = append(all, k.window(p, w))
			if w.Until.IsZero() {
				break
			}
			w, ok = p.Window(w.Until)
		}
	}
	return all
}

// window describes a window of a pause.
func (k Catalog) window(p *pause.Plan, w pause.Window) api.Window {
	shown := api.Window{
		Pause: p.Name, From: w.From.UTC(), Until: w.Until.UTC(), Active: w.Contains(time.Now()),
		Whom: p.DescribeCovered(), By: k.Record(api.KindPause, p.Name).GetAuthor().GetWho(),
	}
	if len(p.Jobs) > 0 && !k.rights.May(access.RoleRead, p.Scope) {
		shown.Whom = "jobs of several scopes"
	} else {
		shown.Cause = k.causeOf(p.Pause)
		if shown.Cause != "" {
			shown.Job = p.Jobs[0]
		}
	}
	if shown.Cause == api.PauseBySkip {
		shown.Last = pause.LastSkipped(&p.Pause).UTC()
	}
	return shown
}

// causeOf returns why Orrery wrote a pause of one job, or "" if a person defined it. Such a pause is named after its
// cause and its job. One that was edited into something else counts as a person's.
func (k Catalog) causeOf(p pause.Pause) string {
	record := k.Record(api.KindPause, p.Name)
	switch {
	case pause.IsWrittenFor(&p, "failing") && record != nil && record.GetAuthor().GetWho() == "" && p.Until.IsZero():
		return api.PauseByFailures
	case pause.IsSkip(&p):
		return api.PauseBySkip
	case pause.IsDisable(&p):
		return api.PauseByDisable
	}
	return ""
}

// describePause says whom a pause holds, and when. A skip lasts a second, so it is described by what it skips.
func (k Catalog) describePause(p *pause.Plan) string {
	switch cause := k.causeOf(p.Pause); {
	case !p.Resumed.IsZero():
	case cause == api.PauseByFailures:
		return p.Jobs[0] + ", after too many failures, until an execution succeeds or it is resumed"
	case cause == api.PauseBySkip:
		zone, err := job.Job{Timezone: p.Timezone}.Location(k.Config)
		if err != nil {
			break
		}
		const layout = "2006-01-02 15:04 MST"
		first, last := p.From.In(zone).Format(layout), pause.LastSkipped(&p.Pause).In(zone).Format(layout)
		if p.From.Equal(pause.LastSkipped(&p.Pause)) {
			return p.Jobs[0] + " skips the run of " + first
		}
		return p.Jobs[0] + " skips the runs from " + first + " to " + last
	}
	return p.DescribeCovered() + ", " + p.Describe()
}
