package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// maxCycleText limits the description of a cycle, in bytes.
const maxCycleText = 1 << 10

// arrange orders the changes: dependencies before their dependents, and deletions last, in the opposite order. It
// rejects lists with impossible dependencies.
func arrange(c *gateway.Client, current map[string]*existingJob, wanted map[string]*listedJob) ([]*listedJob, error) {
	g := graph{existing: current, wanted: wanted, needs: map[string][]string{}, seesAll: c.Sees(access.AllScopes)}
	for name, e := range current {
		if w := wanted[name]; e.needs != nil && (w == nil || w.deletes) {
			g.needs[name] = e.needs
		}
	}
	for name, w := range wanted {
		if w.needs != nil {
			g.needs[name] = w.needs
		}
	}
	depths := job.Depths(g.needs)
	for job, needs := range g.needs { // in a cycle, some job is no deeper than one that it needs
		g.cyclic = g.cyclic || slices.ContainsFunc(needs, func(need string) bool { return depths[need] >= depths[job] })
	}
	for _, name := range slices.Sorted(maps.Keys(g.needs)) {
		if err := c.Err(); err != nil {
			return nil, err
		}
		g.check(name)
		if len(g.invalid) >= maxListedErrors {
			break
		}
	}
	if len(g.invalid) > 0 {
		slices.SortFunc(g.invalid, func(x, y api.Mistake) int {
			return cmp.Or(strings.Compare(x.Job, y.Job), strings.Compare(x.Message, y.Message))
		})
		return nil, invalidJobs(g.invalid)
	}
	return byDepth(wanted, depths), nil
}

// graph holds the dependencies between jobs after a list is applied.
type graph struct {
	existing map[string]*existingJob
	wanted   map[string]*listedJob
	needs    map[string][]string // as in a step; only jobs that have some
	seesAll  bool                // otherwise existing lacks the jobs of some scopes
	cyclic   bool
	invalid  []api.Mistake
}

func (g *graph) needsOf(job string) []string { return g.needs[job] }

// parentsOf is needsOf without the jobs of wait_for.
func (g *graph) parentsOf(job string) []string {
	needs := g.needs[job]
	if w := g.wanted[job]; w != nil && !w.deletes {
		return needs[:len(needs)-int(w.waits)]
	} else if e := g.existing[job]; e != nil {
		return needs[:len(needs)-int(e.waits)]
	}
	return nil
}

func (g *graph) deletes(job string) bool { return g.wanted[job] != nil && g.wanted[job].deletes }

// lacks reports whether a job is neither in the list nor among those that the caller sees.
func (g *graph) lacks(job string) bool { return g.existing[job] == nil && g.wanted[job] == nil }

// hidden reports whether a job already needs one that the caller does not see. Only the state can judge that need.
func (g *graph) hidden(job, need string) bool {
	return g.lacks(need) && g.existing[job] != nil && slices.Contains(g.existing[job].needs, need)
}

// mayHaveCommonRoot reports whether jobs have a common upstream job, or may have one that the caller does not see.
func (g *graph) mayHaveCommonRoot(jobs []string) bool {
	unseen := !g.seesAll && slices.ContainsFunc(jobs, g.lacks)
	return job.HaveCommonRoot(jobs, func(job string) []string {
		unseen = unseen || (!g.seesAll && g.lacks(job))
		return g.parentsOf(job)
	}) || unseen
}

// check checks the needs of one job.
func (g *graph) check(name string) {
	if g.deletes(name) {
		return
	}
	needs, inList := g.parentsOf(name), g.wanted[name] != nil
	for i, need := range g.needs[name] {
		hint := ""
		if !g.seesAll && g.lacks(need) {
			hint = "; to refer to a job of another scope, you need the role read in that scope"
		}
		switch missing := inList && (g.deletes(need) || (g.lacks(need) && !g.hidden(name, need))); {
		case !inList && g.deletes(need):
			g.addError(need, "needs", "cannot be deleted: %q, which is not in the list, needs it", name)
		case missing && i >= len(needs):
			g.addError(name, "wait_for", "wait_for %q: no such job%s", need, hint)
		case missing:
			g.addError(name, "needs", "specified parent job not found: %q%s", need, hint)
		}
	}
	if inList && g.cyclic {
		if cycle := job.FindCycle(name, g.needsOf); cycle != nil {
			g.addError(name, "needs", "needs itself: %s", text.Shorten(strings.Join(cycle, " needs "), maxCycleText))
		}
	}
	if len(needs) > 1 && !g.mayHaveCommonRoot(needs) {
		g.addError(name, "needs", "the jobs that it needs have no common upstream job: %s", strings.Join(needs, ", "))
	}
}

// addError adds a mistake in a field of a job. One that has no needs has its mistakes in wait_for.
func (g *graph) addError(name, field, format string, args ...any) {
	var source definition.Source
	if w := g.wanted[name]; w != nil {
		source = w.source
	}
	if len(g.parentsOf(name)) == 0 {
		field = "wait_for"
	}
	g.invalid = append(g.invalid, source.MistakeIn(name, field, fmt.Errorf(format, args...)))
}
