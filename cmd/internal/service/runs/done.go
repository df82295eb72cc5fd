package runs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Mark says how to mark a target as done.
type Mark struct {
	Results   map[string]string // for chosen items, those of each
	Skip      bool              // the chosen items are let go, and no job follows them
	Force     bool              // no warnings about the results; it implies Confirmed
	Confirmed bool              // a person accepts what [work.Decide] would ask about
}

// MarkDone records a success in the place of a target, and returns what [Retry] does. It warns of items that have never
// started, of lost attempts, and of each job that follows and that the results do not fit.
func MarkDone(c *gateway.Client, t Target, m Mark) (parts []api.Execution, done gateway.Written, err error) {
	if m.Skip && len(m.Results) > 0 {
		return nil, done, check.Invalidf("skip: cannot be combined with results, " +
			"because no downstream job runs for a skipped item")
	}
	r := &orrerypb.Repair{Done: true, Results: m.Results, Skip: m.Skip}
	old, invalid := t.prepare(c, r)
	var mismatches []string
	if mayRepair(old, r) && !m.Skip {
		splitLater(c, old, r, m.Results) // each value is a result too
		mismatches, invalid = m.prepare(c, old, r)
	}
	if check.CodeOf(invalid) == check.NotFound && old != nil { // the leader says that its job is gone
		invalid = nil
	}
	parts, done, err = repair(c.Unless(invalid), r)
	if err == nil && needsRepair(old) {
		warnOfUnstarted(c, old, r)
		warnOfBypass(c, old)
		c.Warn("", explain.LossesOf(c, old).AboutDone()...)
	}
	if err != nil || m.Force {
		return parts, done, t.explainArchived(c, err)
	}
	if more := len(mismatches) - maxMismatches; more > 0 {
		mismatches = append(mismatches[:maxMismatches], fmt.Sprintf(
			"the results do not fit %d more downstream jobs: orrery status will show those that fail",
			more,
		))
	}
	c.Warn("", mismatches...)
	return parts, done, nil
}

// prepare completes the results of the mark r of old, and decides whether r may be written. It returns the warnings of
// [prepareResults].
func (m Mark) prepare(c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair) ([]string, error) {
	mark := &orrerypb.Repair{Execution: old.Id, Done: true, Items: r.Items, Later: r.Later, Archived: r.Archived}
	standing, err := latestStanding(c, &orrerypb.WorkRequest{Retry: mark})
	if err != nil {
		return nil, err
	}
	if err := adoptResults(c, old, standing, r); err != nil {
		return nil, err
	}
	mismatches, err := prepareResults(c, old, r)
	if err != nil {
		return nil, err
	}
	request := work.Request{Way: work.Mark, Confirmed: m.Force || m.Confirmed}
	if written := unfinishedResults(old, r); len(written) > 0 && isTakenLater(c, old, written) {
		request.Unfinished = slices.Sorted(maps.Keys(written))
	}
	return mismatches, decide(standing, request)
}

// adoptResults adds to the mark r the results of the execution that has done the work of old, if there is one. The chain
// then continues with what was really done. Results that a person has given come first.
func adoptResults(c *gateway.Client, old *orrerypb.ExecutionRecord, standing *orrerypb.Standing, r *orrerypb.Repair) error {
	if work.StateOf(standing) != work.Done || standing.By == 0 || items.HasRows(old) {
		return nil
	}
	success, err := c.PeekExecution(standing.By)
	if check.CodeOf(err) == check.NotFound { // the warnings then say what the next jobs lack
		return nil
	} else if err != nil {
		return err
	}
	results, _ := store.ResultsOf(success)
	r.Results = job.Given{Values: results}.With(job.Given{Values: r.Results}).Values
	return nil
}

// unfinishedResults returns what the unsuccessful attempts that the mark r covers have written, by name. It leaves out
// the results that r replaces.
func unfinishedResults(old *orrerypb.ExecutionRecord, r *orrerypb.Repair) map[string]string {
	written := map[string]string{}
	for _, row := range rowsOfRepair(old, r.Items) {
		maps.Copy(written, resultsOfRow(old, row))
	}
	for _, slot := range old.Slots {
		if n := len(slot.Attempts); n > 0 && !items.HasRows(old) && !slot.Attempts[n-1].Result.GetSucceeded() {
			maps.Copy(written, slot.Attempts[n-1].Result.GetResults())
		}
	}
	return withoutReplaced(written, r)
}

// withoutReplaced returns a copy of results without those that the mark r replaces.
func withoutReplaced(results map[string]string, r *orrerypb.Repair) map[string]string {
	results = maps.Clone(results)
	maps.DeleteFunc(results, func(name, _ string) bool {
		_, isReplaced := r.Results[name]
		return isReplaced
	})
	return results
}

// isTakenLater reports whether an enabled job that needs the job of old may read any of these results, for example as a
// parameter. If old has items, every such job counts, since it can read their results from its file of items.
func isTakenLater(c *gateway.Client, old *orrerypb.ExecutionRecord, results map[string]string) bool {
	c = c.AsMember()               // another team's job needs the true results too
	view, _ := latestJobOf(c, old) // prepareResults has reported a failure
	parent := job.Parent{Job: view.GetState().GetName(), Outcome: execution.OutcomeSucceeded, Results: results}
	return slices.ContainsFunc(view.GetDependents(), func(name string) bool {
		next, err := c.PeekJob(name)
		child := gateway.DefinitionOf(next)
		return err == nil && !child.Disabled && (items.HasRows(old) || job.TakesResults(&child, parent))
	})
}

// maxMismatches is how many jobs get a warning of their own: a response has room for eight warnings.
const maxMismatches = 6

// prepareResults seals the results of a repair that the jobs after it declare secret. It returns a warning for each of
// those jobs that the caller can see, and that the results do not fit, after one about results that are unfinished.
func prepareResults(
	c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair,
) (mismatches []string, err error) {
	if err := job.CheckResults(r.Results); err != nil {
		return nil, err
	}
	view, err := latestJobOf(c, old)
	if err != nil {
		return nil, err
	}
	k, err := c.RecentCatalog()
	if err != nil {
		return nil, err
	}
	j := gateway.DefinitionOf(view)
	parent := job.Parent{
		Job:       old.GetJobName(),
		Execution: execution.ID(old.GetId()),
		Outcome:   execution.OutcomeSucceeded,
	}
	parent.Results, parent.Sealed = store.MarkedResults(old, r)
	former, leftOut := store.ResultsOf(old)
	for name := range former {
		if _, given := r.Results[name]; !given && len(leftOut) > 0 {
			parent.Partial = append(parent.Partial, name)
		}
	}
	var secret []string
	for _, name := range view.GetDependents() {
		next, err := c.PeekJob(name)
		if check.CodeOf(err) == check.NotFound {
			continue
		} else if err != nil {
			return nil, err
		}
		child := gateway.DefinitionOf(next)
		if child.Scope() == j.Scope() || k.Scope(child.Scope()) == nil { // secret values enter no other defined scope
			secret = append(secret, child.SecretResults(j.Name)...)
		}
		follows := slices.ContainsFunc(child.Needs, func(n job.Need) bool {
			return n.Job == j.Name && n.On == job.NeedSuccess
		})
		root := wire.ToGiven(store.RootValues(&j, old))
		var text string
		switch {
		case next.GetState().GetDisabled():
		case job.Followed(&child) == j.Name && items.HasRows(old):
			text = describeItemMismatch(child, old, r, root)
		case follows && len(r.Items) == 0:
			text = cmp.Or(describeMismatch(child, parent, root), describeDefaults(child, parent, root))
		}
		if text != "" {
			mismatches = append(mismatches, text)
		}
	}
	if text := describeTakenOver(old, r); text != "" && len(view.GetDependents()) > 0 {
		mismatches = slices.Insert(mismatches, 0, text)
	}
	r.Results, r.Sealed, err = c.SealResults(r.Results, secret)
	return mismatches, err
}

// describeMismatch says what a job lacks in the results of its parent, and what to do about it. It returns "" if
// they fit.
func describeMismatch(child job.Job, parent job.Parent, root job.Given) string {
	first := child.CheckParent(parent, root)
	if first == nil {
		return ""
	}
	var causes, flags []string
	for _, name := range child.Params.Names() { // a check ends at its first mistake
		alone := job.Job{Name: child.Name, Needs: child.Needs, Params: job.Params{name: child.Params[name]}}
		if err := alone.CheckParent(parent, root); err != nil {
			causes, flags = append(causes, err.Error()), append(flags, "-p "+name+"=VALUE")
		}
	}
	if result, isOwn := strings.CutPrefix(child.Each.From, parent.Job+"."); causes == nil && isOwn {
		return fmt.Sprintf("the results do not fit the downstream job %q: %v; it needs the result %s, "+
			"which you can pass with -p; otherwise run its items with orrery job run %[1]s --item NAME", child.Name,
			first, result)
	}
	if causes == nil { // its list of items, which a retry cannot be given
		return fmt.Sprintf("the results do not fit the downstream job %q: %v; to give it its items, run %s again",
			child.Name, first, parent.Job)
	}
	return fmt.Sprintf("the results do not fit the downstream job %q: %s; if it fails, "+
		"give it the values with orrery execution retry ID %s; orrery execution list %s shows the ID",
		child.Name, strings.Join(causes, "; "), strings.Join(flags, " "), child.Name)
}
