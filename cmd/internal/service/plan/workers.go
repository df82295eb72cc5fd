package plan

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// workerWarnings reports a job that only remote workers match, if they do not take it or cannot watch its triggers. The
// j must have its final scope.
func workerWarnings(r roster, k gateway.Catalog, j job.Job) []string {
	members := r.alive
	if j.Elsewhere() || !slices.ContainsFunc(members, gateway.IsRemote) {
		return nil
	}
	p := k.Placement(&j)
	if slices.ContainsFunc(members, p.Suits) {
		if why := explain.Unheard(j, p, members); why != "" {
			return []string{"triggers: " + why}
		}
	} else if slices.ContainsFunc(r.asOrdinary, p.Suits) { // other checks report the rest
		return []string{"waits: " + p.Shortfall(members)}
	}
	return nil
}

// tagSearchTime limits the search for the jobs that name a token's tags. It is enough for some 100,000 jobs.
const tagSearchTime = 3 * time.Second

// WarnOfNamedTags warns of the scopes and jobs that name a tag of a new token for remote workers. They were written
// for other members, and their secrets will now go to its workers too.
func WarnOfNamedTags(c *gateway.Client, token api.Token) {
	scopes, jobs, err := takenBy(c, (&api.RemoteWorker{Scope: token.Scope, Tags: token.Tags}).ToDomain())
	if len(scopes) > 0 {
		c.Warn(
			"",
			"the token's workers can get all jobs and secrets of these scopes, "+
				"whose key members names one of the token's tags: "+
				api.ListNames(scopes),
		)
	}
	if len(jobs) > 0 {
		c.Warn(
			"",
			"the token's workers can get these jobs and their secrets, because the jobs already name one of the "+
				"token's tags: "+api.ListNames(jobs),
		)
	}
	if err != nil {
		c.Warn("", "not all jobs could be checked: the token's workers can get any job that names one of its tags")
	}
}

// takenBy returns the scopes of which a worker takes all jobs, and the other jobs that it takes. After an error, they
// are those found so far.
func takenBy(c *gateway.Client, worker placement.Remote) (scopes, jobs []string, err error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, nil, err
	}
	takes := func(j job.Job) bool { return worker.Takes(k.Placement(&j)) }
	scopes = slices.DeleteFunc(k.ScopeNames(), func(name string) bool {
		return !takes(job.Job{Metadata: map[string]string{job.ScopeKey: name}})
	})
	ctx, cancel := context.WithTimeout(c.Context(), tagSearchTime)
	defer cancel()
	err = c.WithContext(ctx).EachJob(&orrerypb.ListJobsRequest{}, func(v *orrerypb.JobView) bool {
		if job := gateway.DefinitionOf(v); len(job.Tags) > 0 && !slices.Contains(scopes, job.Scope()) && takes(job) {
			jobs = append(jobs, job.Name)
		}
		return true
	})
	return scopes, jobs, err
}
