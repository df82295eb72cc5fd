package job

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// CheckSources refuses a parameter whose from cannot lead to the result that it names, and which would silently get its
// default. Only needs opens a job's results to another, because it also checks the author's rights, and follows renames.
//
// needs returns the jobs that a job runs after. A path that stored has too need not begin with a job, as the releases up to
// 1.3.0 allowed that.
func (j Job) CheckSources(stored Job, needs func(job string) []string) error {
	if len(j.Needs) == 0 {
		return nil
	}
	for _, name := range j.Params.Names() {
		from, field := j.Params[name].From, "params."+name+".from"
		parent, path := inJobs(from, j.neededJobs())
		if !strings.Contains(path, ".") || (parent == "" && j.Triggers != nil) { // the latter is a path in a call
			continue
		}
		switch earlier, _ := inJobs(path, jobsBefore(j.neededJobs(), needs)); {
		case earlier != "" && earlier != outputResult:
			return check.Fieldf(field, "%s is an earlier job of the chain: to read its results, list it in needs too, and write from: %s",
				earlier, check.Shorten(path))
		case parent == "" && !strings.HasPrefix(path, outputResult+".") && from != stored.Params[name].From:
			return check.Fieldf(field, "%s begins with no job in needs: expected %s, followed by a dot and the name of a result",
				check.Quote(from), check.OrList(j.neededJobs()))
		}
	}
	return nil
}

// jobsBefore returns some jobs, and all that they run after.
func jobsBefore(jobs []string, needs func(job string) []string) []string {
	all, seen := slices.Clone(jobs), map[string]bool{}
	for i := 0; i < len(all); i++ {
		if !seen[all[i]] {
			seen[all[i]] = true
			all = append(all, needs(all[i])...)
		}
	}
	return all
}
