package runs

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// StartItems starts an execution for some items, and returns what [Retry] does.
func StartItems(c *gateway.Client, job string, r api.ItemRun, wish Wish) ([]api.Execution, gateway.Written, error) {
	if err := CheckItems(r.Items); err != nil {
		return nil, gateway.Written{}, err
	}
	request := Request{Job: job, Date: r.Date, Items: r.Items, Wish: wish}
	request.Values = func() (map[string]string, error) { return r.Values, nil }
	done, _, err := Start(c, request)
	if err != nil {
		return nil, gateway.Written{}, err
	}
	parts, err := readAfter(c, done.GetExecution(), "started")
	return parts, done, err
}

// withList adds the chosen items to some values, as the parameter with a job's list, if that is required.
func withList(j job.Job, names []string, read Values) Values {
	if p, isParam := j.Params[j.Each.From]; !isParam || p.Default != nil {
		return read
	}
	return func() (map[string]string, error) {
		given, err := read()
		list, _ := json.Marshal(names) // strings never fail
		values := map[string]string{j.Each.From: string(list)}
		maps.Copy(values, given)
		return values, err
	}
}

// checkMembers refuses the names for a roll, or for a run on all members, that are not of its members. One that is
// away is waited for.
func checkMembers(c *gateway.Client, view *orrerypb.JobView, names []string) error {
	if len(names) == 0 {
		return nil
	}
	job := gateway.DefinitionOf(view)
	if !job.Each.IsZero() {
		return nil
	}
	catalog, err := c.Catalog()
	if err != nil {
		return err
	}
	where := catalog.Placement(&job)
	if !job.FansOut() && where.Targets != placement.TargetsAll {
		return nil // the state refuses it
	}
	matching := map[string]api.Member{}
	for _, m := range c.Members() {
		if c.SeesMember(m) && where.Matches(m.Tags) {
			matching[m.Name] = m
		}
	}
	for _, name := range names {
		m, matches := matching[name]
		if !matches {
			return check.Invalidf("item %s: expected a member that job %q matches: %s",
				check.Quote(name), job.Name, cmp.Or(api.ListNames(slices.Sorted(maps.Keys(matching))), "there is none"))
		}
		if m.Status != api.MemberAlive || m.Draining {
			c.Warn("", name+" is not available: this execution waits for it, and meanwhile counts as running for the "+
				"job's overlap policy")
		}
	}
	return nil
}

// checkHasList refuses a strict request for a run that would fail because only a parent has its list. That failure
// would hide the one that the caller wants to repair.
func checkHasList(c *gateway.Client, view *orrerypb.JobView, r Request) error {
	if len(r.Items) > 0 || !takesListFromParent(view) {
		return nil
	}
	view, _ = c.LatestJob(r.Job) // the leader reports an error
	if !takesListFromParent(view) {
		return nil
	}
	job := gateway.DefinitionOf(view)
	return check.Invalidf("job %q takes its items from %s, so an execution by itself has none: "+
		"repeat what has failed with orrery job retry %[1]s, name items with orrery job run %[1]s --item NAME and -p for their values, "+
		"or run the first job of its chain", job.Name, job.Each.From)
}

func takesListFromParent(view *orrerypb.JobView) bool {
	if view.GetRecord().GetJob().GetEach().GetFrom() == "" {
		return false
	}
	j := gateway.DefinitionOf(view)
	return slices.ContainsFunc(j.Needs, func(n job.Need) bool { return job.TakesList(j, n.Job) })
}
