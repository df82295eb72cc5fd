package httpapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery"
)

// withholding compares jobs with the variables that members withhold. It asks the members once, and only if a job uses any.
type withholding struct {
	catalog
	members []orrery.Candidate
	names   func() map[string][]string // sorted, by member
}

func (a *API) withholding(ctx context.Context, k catalog, members []orrery.Candidate) withholding {
	return withholding{k, members, sync.OnceValue(func() map[string][]string { return a.withheldBy(ctx, members) })}
}

// lack names the variables that a job uses but does not inherit, and the members whose agents have them.
type lack struct{ variables, members []string }

// from returns which of a job's outer variables it lacks. Only members that may run the job count, so a team
// learns nothing about the others.
func (w withholding) from(job orrery.Job, variables []string) (l lack) {
	if len(variables) == 0 {
		return l
	}
	confined := w.placement(job, w.members)
	p := orrery.Placement{Tags: confined.Tags, Executor: confined.Executor, Confinement: confined.Confinement}
	for _, m := range w.members {
		lacked := slices.DeleteFunc(slices.Clone(variables), func(name string) bool {
			_, withheld := slices.BinarySearch(w.names()[m.Member], name)
			return !withheld
		})
		if m.Drains = false; len(lacked) > 0 && p.Against(m) == "" {
			l.variables, l.members = append(l.variables, lacked...), append(l.members, m.Member)
		}
	}
	slices.Sort(l.variables)
	slices.Sort(l.members)
	l.variables = slices.Compact(l.variables)
	return l
}

// warnings returns the warning about a job that the caller has submitted. Callers that may not write it get none: they
// could try out names.
func (w withholding) warnings(c *call, job orrery.Job) []string {
	if !c.seesSecrets(job.Scope()) {
		return nil
	}
	if l := w.from(job, job.OuterVariables()); l.variables != nil {
		return []string{l.String()}
	}
	return nil
}

// String returns a sentence without its subject, the job.
func (l lack) String() string {
	return fmt.Sprintf("uses $%s, which the agent has on %s but jobs do not inherit: set it in the job's env, or list it in the agent's job-env",
		strings.Join(firstOf(l.variables, "… (%d more)"), ", $"), strings.Join(firstOf(l.members, "%d more members"), ", "))
}
