package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxSuspects bounds the memory of a scan to a few tens of megabytes.
const maxSuspects = 20_000

// suspect is a job that may not run as its author expects.
type suspect struct {
	job       job.Job  // only its name, scope and what decides its placement
	variables []string // that it takes from the agent
	noMember  bool     // it is due soon, and no member could run it
}

// addSuspects warns of jobs that use variables which they do not inherit, or that run as another scope's user.
// It never fails: the other parts of a status report why jobs cannot be read.
func (r *Reporter) addSuspects(c *gateway.Client, s *api.Status) error {
	k, err := c.Catalog()
	if err != nil {
		return nil
	}
	members := slices.DeleteFunc(c.Candidates(), func(m placement.Candidate) bool {
		return slices.Contains(s.Failed, m.Member)
	})
	variables := r.withheld.Check(c.Context(), k, gateway.WithoutRemote(members)) // a status does not wait for those
	var lacking, intruding []string
	for _, j := range r.suspects(c, scanWait) {
		scope := j.job.Scope()
		if !c.Sees(scope) {
			continue
		}
		switch lack := variables.Lack(j.job, j.variables); {
		case lack.Variables == nil:
		case c.SeesSecrets(scope):
			lacking = append(lacking, "job "+j.job.Name+" "+lack.String())
		default:
			lacking = append(lacking, "job "+j.job.Name+" uses a variable of the agent that jobs do not inherit: "+
				"users with the role write can see its name in the status")
		}
		if intrusion := k.Intrusion(&j.job, members); intrusion != "" {
			intruding = append(intruding, "job "+j.job.Name+" "+intrusion)
		}
	}
	s.Warnings = append(s.Warnings, firstOf(intruding, "%d more jobs have no defined scope, "+
		"but run as a scope's user: to list all, run orrery job export | orrery job plan -f -")...)
	s.Warnings = append(s.Warnings, firstOf(
		lacking,
		"%d more jobs use variables that they do not inherit: to list all, "+
			"run orrery job export | orrery job plan -f -",
	)...)
	return nil
}

// suspects returns the result of a scan of all jobs, or of the previous one if that takes longer than wait.
func (r *Reporter) suspects(c *gateway.Client, wait time.Duration) []suspect {
	return r.scan.get(c.Context(), wait, func(ctx context.Context) ([]suspect, bool, error) {
		return findSuspects(c.Detached(ctx).AsMember())
	})
}

// firstOf shortens a list to maxItems, and a line with the number of the others.
func firstOf(lines []string, more string) []string {
	if len(lines) <= maxItems {
		return lines
	}
	return append(lines[:maxItems], fmt.Sprintf(more, len(lines)-maxItems))
}

// findSuspects reads all jobs, page by page. Jobs that are written meanwhile may be missed.
func findSuspects(c *gateway.Client) (found []suspect, reuse bool, err error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, false, err
	}
	cluster := explain.Of(c, k, c.Candidates())
	err = c.JobPages(
		&orrerypb.ListJobsRequest{Disabled: gateway.OnlyEnabled},
		gateway.All,
		func(page []*orrerypb.JobView, total int) bool {
			reuse = total > gateway.PageSize
			for _, v := range page {
				job := gateway.DefinitionOf(v)
				j := suspect{job: placedLike(job), variables: job.OuterVariables()}
				j.noMember = lacksMember(cluster, v.GetState(), job) != ""
				if j.noMember || j.variables != nil || k.Scopes.MayIntrude(&job) {
					found = append(found, j)
				}
			}
			return len(found) < maxSuspects
		},
	)
	return found, reuse, err
}

// placedLike returns a job with only its name, scope and what decides its placement.
func placedLike(j job.Job) job.Job {
	return job.Job{
		Name: j.Name, Metadata: map[string]string{job.ScopeKey: j.Scope()}, Tags: j.Tags,
		Executor: j.Executor, ExecutorConfig: map[string]string{"su": j.ExecutorConfig["su"]},
	}
}
