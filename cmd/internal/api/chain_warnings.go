package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
)

// ChainWarnings reports what cannot work between a job and those that it needs or waits for. find returns their
// definitions.
func ChainWarnings(
	job orrery.Job, cfg orrery.ClusterConfig, now time.Time, find func(name string) (orrery.Job, bool),
) []string {
	all := job.WaitWarnings(cfg, now, find)
	for _, need := range job.Needs {
		if job.MemberOf != need.Job && !orrery.TakesList(job, need.Job) && jobs.Followed(&job) == "" {
			continue
		}
		if parent, known := find(need.Job); known {
			all = slices.Concat(all, warnOfList(job, parent), warnOfObjects(job, parent), warnOfMember(job, parent, cfg))
		}
	}
	return all
}

// warnOfList reports a job that asks a parent for items that it has not, or for a list where it has items.
func warnOfList(job, parent orrery.Job) []string {
	field := "each." + job.Each.Name + ".from"
	result, isOfParent := strings.CutPrefix(job.Each.From, parent.Name+".")
	writesOwnName := strings.Contains(parent.ExecutorConfig["command"], parent.Name+"=")
	switch {
	case jobs.Followed(&job) == parent.Name && !parent.FansOut() && !writesOwnName:
		return []string{fmt.Sprintf("%s: %s has no items, so executions fail unless it has a result of that name; "+
			"for a list in its results, write %[2]s.NAME", field, parent.Name)}
	case isOfParent && !strings.Contains(result, ".") && !parent.Each.IsZero() && orrery.TakesList(job, parent.Name):
		return []string{fmt.Sprintf("%s: %s has items, so its result %s is an object, not a list; "+
			"to follow its items, write from: %[2]s", field, parent.Name, result)}
	}
	return nil
}

// warnOfObjects reports the parameters of a job that follows items which read the results of another parent's items.
func warnOfObjects(job, parent orrery.Job) (all []string) {
	followed := jobs.Followed(&job)
	if followed == "" || followed == parent.Name || parent.Each.IsZero() {
		return nil
	}
	for _, name := range job.Params.Names() {
		if strings.HasPrefix(job.Params[name].From, parent.Name+".") {
			all = append(all, fmt.Sprintf("params.%s.from: reads the results of all items of %s; "+
				"an item gets its own result only from %s, whose items this job follows", name, parent.Name, followed))
		}
	}
	return all
}

// warnOfMember reports a job that asks for the member of a parent that may have several.
func warnOfMember(job, parent orrery.Job, cfg orrery.ClusterConfig) []string {
	isSpread := parent.MemberOf == "" && (!parent.Each.IsZero() || parent.Placement(cfg).Count() != 1)
	if job.MemberOf != parent.Name || !isSpread || (jobs.Followed(&job) == parent.Name && parent.FansOut()) {
		return nil
	}
	return []string{fmt.Sprintf("member_of: executions fail if %s has run on several members; "+
		"run that job on a single member, or use each to follow its items", parent.Name)}
}
