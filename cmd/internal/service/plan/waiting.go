package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// countWaiting finds out what work of the listed jobs has not started. It must be called before they are written.
func (l *List) countWaiting() error {
	var busy []*orrerypb.JobView
	for _, j := range l.jobs {
		if e := l.existing[j.name]; e != nil && e.open > 0 {
			busy = append(busy, &orrerypb.JobView{State: &orrerypb.JobState{Uid: e.uid, Name: e.name}})
		}
	}
	if busy == nil {
		return nil
	}
	runs, err := l.client.Runs(busy, 1)
	for _, v := range busy {
		l.existing[v.State.Name].runs = runs[v.State.Uid]
	}
	return err
}

// addWaiting adds what an update or a deletion does to the work that waits for a job. after is its new definition.
func (e *existingJob) addWaiting(ch *api.Change, after job.Job) {
	if ch.Action != api.ActionUpdate && ch.Action != api.ActionDelete {
		return
	}
	ch.Waiting = int(e.runs.GetWaiting())
	ch.Bookings = int(e.bookings)
	ch.Items = int(e.runs.GetUnstartedItems())
	all := api.Unstarted{Runs: ch.Waiting, Bookings: ch.Bookings, Items: ch.Items, Retries: int(e.runs.GetRetries())}
	if all.IsZero() {
		return
	}
	if ch.Action == api.ActionDelete {
		ch.Warnings = append(ch.Warnings, "deleting it cancels "+all.String())
		return
	}
	keeps := api.Unstarted{Runs: int(e.runs.GetAssigned()), Items: all.Items, Retries: all.Retries}
	if !keeps.IsZero() {
		ch.Warnings = append(ch.Warnings, keeps.String()+
			" will still run the former definition; to use the new one, cancel the execution and retry it")
	}
	if follows := (api.Unstarted{Runs: all.Runs - keeps.Runs, Bookings: all.Bookings}); !follows.IsZero() {
		ch.Warnings = append(ch.Warnings, warnFollowers(follows, gateway.DefinitionOf(e.view()), after)...)
	}
}

// warnFollowers says what an update does to the runs and bookings that follow it.
func warnFollowers(work api.Unstarted, before, after job.Job) []string {
	var warnings []string
	runs := api.Unstarted{Runs: work.Runs}
	for _, name := range slices.Sorted(maps.Keys(before.Params)) {
		switch now, kept := after.Params[name]; {
		case !kept:
			warnings = append(warnings, fmt.Sprintf("params.%s: is removed, so %s", name, unfit(work)))
		case work.Runs > 0 && len(before.Needs) > 0 && now.From != before.Params[name].From:
			warnings = append(warnings, fmt.Sprintf(
				"params.%s.from: is changed, so any of %s that has only the result that was named before keeps the "+
					"former definition",
				name, runs))
		}
	}
	if work.Runs > 0 && len(before.Needs) > 0 && job.ChangesSources(&before, &after, nil) {
		warnings = append(warnings,
			"needs: is changed, so any of "+runs.String()+" that was started by a chain keeps the former definition")
	}
	if work.Runs > 0 && before.FansOut() && !job.FansOutOver(&after, before.Each.IsZero()) {
		warnings = append(warnings,
			"it no longer fans out as before, so any of "+runs.String()+" that is limited to certain items keeps the "+
				"former definition")
	}
	if warnings == nil {
		warnings = []string{work.String() + " will run the new definition"}
	} else {
		warnings[len(warnings)-1] += "; any other waiting work uses the new definition"
	}
	for _, name := range before.Params.Names() {
		was, now := before.Params[name].Default, after.Params[name].Default
		if was != nil && now != nil && *was != *now {
			warnings = append(warnings, fmt.Sprintf(
				"params.%s.default: is changed, so any of %s that has no value for it gets the new default", name, work))
		}
	}
	if work.Runs > 0 && before.Approval.Required && !after.Approval.Required {
		warnings = append(warnings, "approval: is removed, so "+runs.String()+" will start without one")
	}
	if after.Ephemeral && work.Runs+work.Bookings > 1 {
		warnings = append(warnings, "ephemeral: the first success deletes the job, and cancels the rest of "+work.String())
	}
	return warnings
}

// unfit says what happens to the waiting work that has a value for a parameter that is removed.
func unfit(work api.Unstarted) string {
	var fates []string
	if runs := (api.Unstarted{Runs: work.Runs}); !runs.IsZero() {
		fates = append(fates, "any of "+runs.String()+" that has a value for it keeps the former definition")
	}
	if bookings := (api.Unstarted{Bookings: work.Bookings}); !bookings.IsZero() {
		fates = append(fates, "any of "+bookings.String()+" that has a value for it will fail")
	}
	return strings.Join(fates, ", and ")
}

// addUndone adds what a deletion, or an update that leaves a job in a scope, does to its undone work.
func (e *existingJob) addUndone(ch *api.Change, scope string) {
	switch {
	case e == nil || e.undone == 0:
	case ch.Action == api.ActionDelete:
		ch.Warnings = append(ch.Warnings, api.DroppedWorkWarning(int(e.undone)))
	case ch.Action == api.ActionUpdate && scope != e.scope:
		ch.Warnings = append(ch.Warnings, api.MovedWorkWarning(int(e.undone)))
	}
}

// chainWarnings names the parameters that an update removes while a chain is on its way to the job, or has stopped.
func (l *List) chainWarnings(before, after job.Job) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(before.Params)) {
		if _, kept := after.Params[name]; kept {
			continue
		}
		if busy := l.busyBefore(l.existing[after.Name], map[string]bool{}); busy != nil {
			has := "an unfinished execution"
			if busy.open == 0 {
				has = "an execution to retry"
			}
			warnings = append(warnings, fmt.Sprintf(
				"params.%s: is removed while %s has %s; the execution that follows it will not get its value for %[1]s",
				name, busy.name, has))
		}
	}
	return warnings
}

// busyBefore returns a job with an open run or undone work that e needs, directly or not, or nil.
func (l *List) busyBefore(e *existingJob, seen map[string]bool) *existingJob {
	for _, name := range e.needs[:len(e.needs)-int(e.waits)] {
		parent := l.existing[name]
		if parent == nil || seen[name] {
			continue
		}
		seen[name] = true
		if parent.open > 0 || parent.undone > 0 {
			return parent
		}
		if busy := l.busyBefore(parent, seen); busy != nil {
			return busy
		}
	}
	return nil
}
