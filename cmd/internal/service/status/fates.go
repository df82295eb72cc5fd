package status

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// fates finds out why a job has left the status, so that the end of its incident is not mistaken for a repair.
type fates struct{ c *gateway.Client }

// of returns a sentence such as "The job was deleted." if a person has ended a job's incident without a repair. It looks only
// at what has happened since the incident began and the job last succeeded. It returns "" if there is no such action, or if the
// state cannot be read.
func (f fates) of(job string, since time.Time) string {
	view, err := f.c.JobWithFormer(job)
	isGone := check.CodeOf(err) == check.NotFound
	if err != nil && !isGone {
		return ""
	}
	fromNs := max(wire.Nanos(since), view.GetState().GetLastSuccessNs())
	rows, _ := f.c.FirstAuditRows(&orrerypb.ListAuditRequest{ // without them, the sentence is less exact
		Job: job, FromNs: fromNs, Ascending: true, Limit: gateway.PageSize,
		Actions: []string{store.ActionDeleteJob, store.ActionRenameJob, store.ActionMoveOut, attention.ActionDismiss},
	})
	const moved = "The job was moved to another scope."
	isDismissed, hasLeftScope := false, false
	for _, row := range rows {
		losesName := row.Action == store.ActionDeleteJob || store.RenamedFrom(row) == job
		switch {
		case losesName && hasLeftScope: // the former team must not learn the new name
			return moved
		case row.Action == store.ActionDeleteJob:
			return "The job was deleted."
		case losesName:
			return "The job was renamed to " + row.Job + "."
		}
		isDismissed = isDismissed || row.Action == attention.ActionDismiss
		hasLeftScope = hasLeftScope || row.Action == store.ActionMoveOut
	}
	switch {
	case isGone:
		return "The job no longer exists."
	case hasLeftScope || hadOtherScope(view, fromNs):
		return moved
	case view.GetState().GetDisabled() && view.GetRecord().GetUpdatedNs() >= fromNs:
		return "The job was disabled."
	case isDismissed:
		return "It was dismissed, and the job has not succeeded since."
	}
	return ""
}

// hadOtherScope reports whether a version of a job with another scope, or with none, was in force after a time.
func hadOtherScope(view *orrerypb.JobView, afterNs int64) bool {
	versions := slices.Concat([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer())
	for i, former := range versions[1:] {
		if versions[i].UpdatedNs >= afterNs && wire.ToJob(former.Job).Scope() != view.GetState().GetScope() {
			return true
		}
	}
	return false
}
