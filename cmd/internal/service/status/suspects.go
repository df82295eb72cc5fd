package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// maxSuspects bounds the memory of a scan to a few tens of megabytes.
const maxSuspects = 20_000

// suspect is a job that may not run as its author expects.
type suspect struct {
	job       job.Job  // only its name, scope and what decides its placement
	variables []string // that it takes from the agent
	changes   []string // that an upgrade made to its behavior
	dates     string   // how its due times depend on its rules
	noMember  bool     // it is due soon, and no member could run it
}

// addSuspects warns of jobs that use variables which they do not inherit, that run as another scope's user, or that an
// upgrade changed. It never fails: the other parts of a status report why jobs cannot be read.
func (r *Reporter) addSuspects(c *gateway.Client, s *api.Status) error {
	k, err := c.Catalog()
	if err != nil {
		return nil
	}
	members := slices.DeleteFunc(c.Candidates(), func(m placement.Candidate) bool {
		return slices.Contains(s.Failed, m.Member)
	})
	variables := r.withheld.Check(c.Context(), k, gateway.WithoutRemote(members)) // a status does not wait for those
	var lacking, changed, moved, intruding []string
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
		if j.dates != "" {
			moved = append(moved, "job "+j.job.Name+" "+j.dates)
		}
		for _, change := range j.changes {
			changed = append(changed,
				"job "+j.job.Name+" was stored before release 1.0.0: "+change+"; "+
					"this warning ends when the job is next changed")
		}
	}
	s.Warnings = append(s.Warnings, firstOf(intruding, "%d more jobs have no defined scope, "+
		"but run as a scope's user: to list all, run orrery job export | orrery job plan -f -")...)
	s.Warnings = append(s.Warnings, firstOf(
		lacking,
		"%d more jobs use variables that they do not inherit: to list all, "+
			"run orrery job export | orrery job plan -f -",
	)...)
	s.Warnings = append(s.Warnings, firstOf(
		moved, "%d more jobs have due times that depend on the rules of an earlier release: "+
			"see the key rules in orrery job export",
	)...)
	s.Warnings = append(s.Warnings,
		firstOf(changed, "%d more such warnings about jobs that were stored before release 1.0.0")...)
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
	deadlines := map[string]bool{} // the jobs that have a start_deadline
	var afterFailure []job.Job     // older jobs that run after a failure
	cluster := explain.Of(c, k, c.Candidates())
	now := time.Now()
	err = c.JobPages(
		&orrerypb.ListJobsRequest{Disabled: gateway.OnlyEnabled},
		gateway.All,
		func(page []*orrerypb.JobView, total int) bool {
			reuse = total > gateway.PageSize
			for _, v := range page {
				job := gateway.DefinitionOf(v)
				j := suspect{job: placedLike(job), variables: job.OuterVariables()}
				j.noMember = lacksMember(cluster, v.GetState(), job) != ""
				j.dates = describeDates(job, v.GetRecord().GetDatesMoved(), k.Config, now)
				if job.StartDeadline > 0 {
					deadlines[job.Name] = true
				}
				if store.PredatesRelease1(v.GetRecord()) {
					j.changes = changesSince(job, k.Config, now)
					if slices.ContainsFunc(job.Needs, onFailure) {
						afterFailure = append(afterFailure, j.job)
					}
				}
				if j.noMember || j.variables != nil || j.changes != nil || j.dates != "" || k.Scopes.MayIntrude(&job) {
					found = append(found, j)
				}
			}
			return len(found)+len(afterFailure) < maxSuspects
		},
	)
	if err != nil {
		return nil, reuse, err
	}
	for _, j := range afterFailure {
		i := slices.IndexFunc(j.Needs, func(n job.Need) bool { return onFailure(n) && deadlines[n.Job] })
		if i >= 0 {
			const change = "it no longer runs when a job that it needs misses its start_deadline, " +
				"because that now counts as skipped; to run it in that case too, set on: always"
			found = append(found, suspect{job: j, changes: []string{change}})
		}
	}
	return found, reuse, nil
}

func onFailure(n job.Need) bool { return n.On == job.NeedFailure }

// placedLike returns a job with only its name, scope, needs and what decides its placement.
func placedLike(j job.Job) job.Job {
	return job.Job{
		Name: j.Name, Metadata: map[string]string{job.ScopeKey: j.Scope()}, Needs: j.Needs, Tags: j.Tags,
		Executor: j.Executor, ExecutorConfig: map[string]string{"su": j.ExecutorConfig["su"]},
	}
}

// changesSince returns what release 1.0.0 changed for a job that is older, as far as legacy does not undo it.
func changesSince(j job.Job, cfg job.ClusterConfig, now time.Time) (all []string) {
	if j.Elsewhere() {
		all = append(all, "elsewhere is a built-in executor now, which runs nothing; rename the plugin")
	}
	if _, has := j.Processors[option.ProcessorFiles]; has {
		all = append(all,
			"its new log files have mode 0600, so for a log collector run chgrp GROUP DIR and chmod g+rxs DIR")
	}
	if len(j.Needs) > 0 && j.StartsAt.After(now) {
		all = append(all, "it no longer runs after other jobs before its starts_at")
	}
	if cfg.Notify.Before && strings.ContainsFunc(j.Name, func(r rune) bool { return r > unicode.MaxASCII }) {
		// Healthchecks gets the starts.
		all = append(all, "if it reports to healthchecks.io, its slug ends in a checksum now")
	}
	return all
}

// describeDates says that release 1.1.0 has moved the due times of a job, or that the current rules would. It returns
// "" if neither is so within a year.
func describeDates(j job.Job, moved bool, cfg job.ClusterConfig, now time.Time) string {
	if !job.KeepsRules(j) || !job.CountsWorkingDates(j) {
		return ""
	}
	other := j
	other.Rules = schedule.Rules6
	if was, is, differs := job.FirstMove(other, j, cfg, now); moved && differs {
		return fmt.Sprintf("was stored by release 1.0.0, and 1.1.0 has moved its dates, such as %s to %s: "+
			"write rules: 6 for the former dates, or rules: 8 to count W in the month of the execution's date", was, is)
	}
	other.Rules = schedule.CurrentRules
	other.Former = job.Replacing(other, j, cfg, now)
	if is, would, differs := job.FirstMove(j, other, cfg, now); differs {
		return fmt.Sprintf("counts working days (W) as an earlier release did (rules: %d), "+
			"not in the month of the execution's date: "+
			"rules: 8 corrects that, and moves the execution of %s to %s", j.Rules, is, would)
	}
	return ""
}
