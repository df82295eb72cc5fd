package httpapi

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// usages returns who holds and who waits for each of the named resources.
func (a *API) usages(ctx context.Context, names []string) (map[string]*api.Usage, error) {
	if len(names) == 0 {
		return nil, nil
	}
	response, err := a.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ResourceUse{ResourceUse: &orrerypb.ResourceUseRequest{Names: names}}})
	all := map[string]*api.Usage{}
	for _, r := range response.GetResources() {
		all[r.GetName()] = &api.Usage{Capacity: r.GetCapacity(), Used: r.GetUsed(), Holders: claims(r.GetHolders()), Waiting: claims(r.GetWaiters()), AllWaiting: int(r.GetWaiting())}
	}
	return all, err
}

func claims(of []*orrerypb.ResourceUser) []api.Claim {
	all := make([]api.Claim, len(of))
	for i, c := range of {
		all[i] = api.Claim{Job: c.GetJob(), Execution: api.FormatID(c.GetExecution()), Amount: c.GetAmount()}
	}
	return all
}

func describeUsage(u *api.Usage) string {
	return fmt.Sprintf("%d of %d used, %d waiting", u.Used, u.Capacity, u.AllWaiting)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// placement returns what a job asks of a member. Only the leader knows what members have, so elsewhere it asks for no resources.
func (k catalog) placement(job orrery.Job, members []orrery.Candidate) orrery.Placement {
	p, known := job.Placement(k.cfg), slices.ContainsFunc(members, func(m orrery.Candidate) bool { return m.Has != nil })
	p.Uses, p.Confinement = maps.Clone(p.Uses), k.scope(job.Scope()).Confine(&job)
	maps.DeleteFunc(p.Uses, func(name string, _ int64) bool { _, ofCluster := k.capacities[name]; return ofCluster || !known })
	return p
}

// useWarnings reports what a job uses that the cluster lacks.
func (k catalog) useWarnings(job orrery.Job) (all []string) {
	for _, name := range sortedKeys(job.Uses) {
		capacity, ofCluster := k.capacities[name]
		switch near := orrery.Nearest(name, sortedKeys(k.capacities)); {
		case ofCluster && job.Uses[name] > capacity:
			all = append(all, fmt.Sprintf("uses.%s: %d is more than its capacity, %d", name, job.Uses[name], capacity))
		case ofCluster || orrery.BuiltinResource(name):
		case near != "":
			all = append(all, fmt.Sprintf("uses.%s: no such resource, so the job waits for a member that has it; did you mean %s?", name, near))
		default:
			all = append(all, fmt.Sprintf("uses.%s: no such resource, so the job waits for a member that has it; for a lock, define resource: %[1]s", name))
		}
	}
	return all
}

// addResources reports resources that are too small for a run that waits, and triggers that do not work.
func (a *API) addResources(c *call, s *api.Status) error {
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	usages, err := a.usages(c.r.Context(), sortedKeys(k.capacities))
	first := len(s.Problems)
	for _, name := range sortedKeys(usages) {
		u := usages[name]
		if i := slices.IndexFunc(u.Waiting, func(w api.Claim) bool { return w.Amount > u.Capacity }); i >= 0 && len(s.Problems) < first+maxStatusItems {
			s.ProblemOf(api.KindResource, "job %s waits for %d of resource %s, whose capacity is %d", u.Waiting[i].Job, u.Waiting[i].Amount, name, u.Capacity)
		}
	}
	reports, first := a.backend.Standing().Reports, len(s.Problems)
	for _, m := range a.candidates() {
		problems := reports[m.Member].WatchProblems
		for _, job := range sortedKeys(problems) {
			if len(s.Problems) < first+maxStatusItems && c.seesJob(job) {
				s.ProblemOf(api.KindJob, "a trigger of job %s has a problem on %s: %s", job, m.Member, problems[job])
			}
		}
	}
	return err
}
