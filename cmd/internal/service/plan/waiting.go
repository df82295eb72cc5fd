package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// countWaiting finds out how many runs of the listed jobs have not started. It must be called before they are written.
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
		l.existing[v.State.Name].waiting = int32(runs[v.State.Uid].GetWaiting())
	}
	return err
}

// addWaiting adds what an update or a deletion does to the work that waits for a job. after is its new definition.
func (e *existingJob) addWaiting(ch *api.Change, after orrery.Job) {
	if (ch.Action != api.ActionUpdate && ch.Action != api.ActionDelete) || e.waiting+e.bookings == 0 {
		return
	}
	ch.Waiting = int(e.waiting)
	ch.Bookings = int(e.bookings)
	work := api.DescribeWaiting(ch.Waiting, ch.Bookings)
	if ch.Action == api.ActionDelete {
		ch.Warnings = append(ch.Warnings, "deleting it cancels "+work)
		return
	}
	ch.Warnings = append(ch.Warnings, work+" will run the new definition")
	for _, name := range slices.Sorted(maps.Keys(gateway.DefinitionOf(e.view()).Params)) {
		if _, kept := after.Params[name]; !kept {
			ch.Warnings = append(ch.Warnings, fmt.Sprintf("params.%s: is removed, so %s", name, e.unfit()))
		}
	}
	if after.Ephemeral && e.waiting+e.bookings > 1 {
		ch.Warnings = append(ch.Warnings, "ephemeral: the first success deletes the job, and cancels the rest of "+work)
	}
}

// unfit says what happens to the waiting work that has a value for a parameter that is removed.
func (e *existingJob) unfit() string {
	var fates []string
	if e.waiting > 0 {
		fates = append(fates,
			"any of "+api.DescribeWaiting(int(e.waiting), 0)+" that has a value for it keeps the former definition")
	}
	if e.bookings > 0 {
		fates = append(fates, "any of "+api.DescribeWaiting(0, int(e.bookings))+" that has a value for it will fail")
	}
	return strings.Join(fates, ", and ")
}
