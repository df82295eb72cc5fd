package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// ChainWarnings reports what cannot work between a job and those that it needs or waits for. find returns their
// definitions.
func ChainWarnings(
	j job.Job, cfg job.ClusterConfig, now time.Time, find func(name string) (job.Job, bool),
) []string {
	all := j.WaitWarnings(cfg, now, find)
	for _, need := range j.Needs {
		if j.MemberOf != need.Job && !job.TakesList(j, need.Job) && job.Followed(&j) == "" {
			continue
		}
		if parent, known := find(need.Job); known {
			all = slices.Concat(all, warnOfList(j, parent), warnOfObjects(j, parent), warnOfMember(j, parent, cfg))
		}
	}
	return all
}

// warnOfList reports a job that asks a parent for items that it has not, or for a list where it has items.
func warnOfList(j, parent job.Job) []string {
	field := "each." + j.Each.Name + ".from"
	result, isOfParent := strings.CutPrefix(j.Each.From, parent.Name+".")
	writesOwnName := strings.Contains(parent.ExecutorConfig["command"], parent.Name+"=")
	switch {
	case job.Followed(&j) == parent.Name && !parent.FansOut() && !writesOwnName:
		return []string{fmt.Sprintf("%s: %s has no items, so executions fail unless it has a result of that name; "+
			"for a list in its results, write %[2]s.NAME", field, parent.Name)}
	case isOfParent && !strings.Contains(result, ".") && !parent.Each.IsZero() && job.TakesList(j, parent.Name):
		return []string{fmt.Sprintf("%s: %s has items, so its result %s is an object, not a list; "+
			"to follow its items, write from: %[2]s", field, parent.Name, result)}
	}
	return nil
}

// warnOfObjects reports the parameters of a job that follows items which read the results of another parent's items.
func warnOfObjects(j, parent job.Job) (all []string) {
	followed := job.Followed(&j)
	if followed == "" || followed == parent.Name || parent.Each.IsZero() {
		return nil
	}
	for _, name := range j.Params.Names() {
		if strings.HasPrefix(j.Params[name].From, parent.Name+".") {
			all = append(all, fmt.Sprintf("params.%s.from: reads the results of all items of %s; "+
				"an item gets its own result only from %s, whose items this job follows", name, parent.Name, followed))
		}
	}
	return all
}

// warnOfMember reports a job that asks for the member of a parent that may have several.
func warnOfMember(j, parent job.Job, cfg job.ClusterConfig) []string {
	isSpread := parent.MemberOf == "" && (!parent.Each.IsZero() || parent.Placement(cfg).Count() != 1)
	if j.MemberOf != parent.Name || !isSpread || (job.Followed(&j) == parent.Name && parent.FansOut()) {
		return nil
	}
	return []string{fmt.Sprintf("member_of: executions fail if %s has run on several members; "+
		"run that job on a single member, or use each to follow its items", parent.Name)}
}
