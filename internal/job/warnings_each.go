package job

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// warnEach reports what is probably wrong with each, parallel and stop_after.
func (j Job) warnEach() (all []string) {
	e, field := j.Each, "each."+j.Each.Name
	if j.stops() && (j.Parallel == Parallel{}) {
		all = append(all,
			"stop_after: without parallel, all start at once, so few or none are left to stop; set parallel too")
	}
	if e.IsZero() {
		return all
	}
	if j.MaxParallel > 0 && (j.Parallel == Parallel{}) {
		all = append(all, fmt.Sprintf(
			"max_parallel: limits the runs of the job, not the items of a run; for those, write parallel: %d", j.MaxParallel))
	}
	namesJob := slices.Contains(j.neededJobs(), e.From)
	if namesJob && !j.listIsResult() {
		all = append(all, fmt.Sprintf("%s.from: reads the parameter %s, not the items of that job", field, e.From))
	} else if namesJob && Followed(&j) == "" {
		all = append(all, fmt.Sprintf(
			"%s.from: the items of %s are only followed with on: success or always; for its failed items, read $%s",
			field, e.From, ItemsVariable))
	}
	first, _, isPath := strings.Cut(e.From, ".")
	_, isParam := j.Params[first]
	needed, _ := inJobs(e.From, j.neededJobs())
	if isParam && needed != "" {
		all = append(all, fmt.Sprintf("%s.from: reads the parameter %s, not a result of the job %s; rename the parameter",
			field, first, needed))
	}
	if isPath && !isParam && !namesJob && first != "output" && len(j.Needs) > 0 && needed == "" {
		all = append(all, fmt.Sprintf(
			"%s.from: %s is not in needs, so runs fail unless %s has a result of that name; add it to needs",
			field, check.Shorten(first), j.Needs[0].Job,
		))
	}
	total := len(e.List) + e.Shards
	sorted := slices.Sorted(slices.Values(e.List))
	if e.From == "" && total == 0 {
		all = append(all, field+": the list is empty, so runs succeed without doing anything")
	} else {
		for i := 1; i < len(sorted); i++ {
			if sorted[i] == sorted[i-1] {
				all = append(all, field+": "+check.Quote(sorted[i])+" is listed more than once, and runs each time")
				break
			}
		}
	}
	if j.StopAfter >= total && total > 0 {
		all = append(all, fmt.Sprintf("stop_after: has no effect on %s", check.Plural(total, "item")))
	}
	if warning := j.warnUnusedItem(); warning != "" {
		all = append(all, warning)
	}
	return all
}

// warnUnusedItem reports options that never mention the item. Containers, plugins and scripts may well read it from
// their environment.
func (j Job) warnUnusedItem() string {
	names := append(j.Each.Params.Names(), "ORRERY_INDEX")
	if Followed(&j) != "" { // they may be the results of each item
		names = append(names, j.Params.Names()...)
	}
	if j.Each.Name != "" {
		names = append(names, j.Each.Name)
	}
	for _, text := range j.ExecutorConfig {
		for _, match := range mentionsValue.FindAllStringSubmatch(text, -1) {
			if slices.Contains(names, match[1]) {
				return ""
			}
		}
	}
	variable := "$" + names[len(names)-1]
	switch command := j.ExecutorConfig["command"]; {
	case j.Executor == option.ExecutorHTTP && j.Each.Name != "":
		return fmt.Sprintf(
			`each.%s: no option uses it, so all requests are the same; write {{param %[1]q}} in the url or the body`,
			j.Each.Name,
		)
	case j.Executor == option.ExecutorShell && !isScript.MatchString(command):
		return fmt.Sprintf(
			"each: the command does not use %s; unless a program reads it from the environment, all items do the same",
			variable,
		)
	}
	return ""
}

// mentionsValue matches a variable of a shell, or a reference to a parameter.
var mentionsValue = regexp.MustCompile(`(?:\$\{?|param\s+\\?")(\w+)`)

// isScript matches a command that runs a file of the user's, which is likely to read the environment.
var isScript = regexp.MustCompile(`^\S*/\S+$|\.(sh|py|pl|rb|php|js|ts)\b`)
