package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Rename gives a job another name, if it is at a version; 0: any. It returns the job, and warns of what a rename cannot
// take along.
func Rename(c *gateway.Client, from, to string, version uint64) (*orrerypb.JobView, gateway.Written, error) {
	r, err := repeatsOfRename(c, from, to)
	if err != nil {
		return nil, gateway.Written{}, err
	}
	done, err := c.RenameJob(from, to, version)
	if err != nil {
		return nil, done, err
	}
	c.Warn(to, r.cautions[to]...)
	r.skip()
	view, err := c.JobAfter(done, job.Job{Name: to})
	if err != nil {
		return nil, done, err
	}
	c.Warn(to, renameWarnings(view, from)...)
	if k, err := c.LatestCatalog(); err == nil {
		for _, p := range k.ShownPauses() {
			scope := gateway.ScopeOf(view)
			if p.CoversJob(to, scope) && !p.CoversJob(from, scope) && !slices.Contains(p.Jobs, to) {
				c.Warn(to, fmt.Sprintf("the pause %s covers the new name, and did not cover %s", p.Name, from))
			}
		}
	}
	return view, done, nil
}

// repeatsOfRename examines a rename, which moves the due times of a job with ~ in its schedule.
func repeatsOfRename(c *gateway.Client, from, to string) (*repeats, error) {
	k, err := c.RecentCatalog()
	if err != nil {
		return nil, err
	}
	stored, err := c.PeekJob(from)
	r, renamed := newRepeats(c, k), gateway.DefinitionOf(stored)
	renamed.Name = to
	return r, cmp.Or(readFailure(err), r.addEdit(stored, renamed, k.Config))
}

// renameWarnings lists what follows from the new name of a job, outside the cluster or in its due times.
func renameWarnings(view *orrerypb.JobView, from string) (all []string) {
	renamed, state := gateway.DefinitionOf(view), view.GetState()
	if job.DueTimesFollowName(renamed) {
		text := "the ~ in its schedule is derived from the job's name, so its due times have moved"
		if next := wire.Time(state.GetNextNs()); !next.IsZero() {
			text += "; the next is " + next.UTC().Format("2006-01-02 15:04:05 UTC")
		}
		all = append(all, text)
	}
	if renamed.Elsewhere() {
		all = append(all, fmt.Sprintf("pings for %s now get 404: change the name in their URL, or in ORRERY_JOB", from))
	}
	if slices.ContainsFunc(renamed.Triggers, func(t job.Trigger) bool { return t.Kind == option.TriggerCall }) {
		all = append(all, fmt.Sprintf("calls for %s now get 404: change the name in their URL", from))
	}
	if store.TroubleOf(state) != 0 {
		all = append(all, fmt.Sprintf(
			"its recovery will be sent under the new name: close any open alerts for %s yourself, "+
				"at receivers that get events instead of incidents",
			from,
		))
	}
	return all
}

// findRenamed notes the jobs that the list would create under a name that an existing job had. That usually means that
// the files have not followed a rename, so it is an error if the list would also delete that job, with its history.
func (l *List) findRenamed() error {
	l.renamedTo = map[string]string{}
	for name, current := range l.existing {
		for _, former := range current.formerNames {
			if j := l.wanted.byName[former]; j != nil && l.existing[former] == nil {
				l.renamedTo[former] = max(l.renamedTo[former], name)
			}
		}
	}
	for _, former := range slices.Sorted(maps.Keys(l.renamedTo)) {
		if j := l.wanted.byName[l.renamedTo[former]]; j != nil && j.deletes {
			return check.Errorf(check.Conflict, "job %q was renamed to %q, which prune would delete with its history: write the new name in the files, or delete that job first", former, j.name)
		}
	}
	return nil
}

// renamedWarning returns the warning for creating a job under a former name of another, unless the list has both.
func (l *List) renamedWarning(name string) []string {
	to := l.renamedTo[name]
	if to == "" || slices.ContainsFunc(l.jobs, func(j *listedJob) bool { return j.name == to }) {
		return nil
	}
	return []string{
		fmt.Sprintf("a job with this name was renamed to %s, so this creates a second job; to edit the renamed job, "+
			"use its new name",
			to),
	}
}
