package httpapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// maxSuspects bounds the memory of a scan to a few tens of megabytes.
const maxSuspects = 20_000

// addSuspects warns of jobs that use variables which they do not inherit, and of those that an upgrade changed. It never
// fails: the other parts of a status report why jobs cannot be read.
func (a *API) addSuspects(c *call, s *api.Status) error {
	if c.op.id != "status" { // an overview is built every second, and shows no warnings
		return nil
	}
	k, err := a.catalog(c.r.Context())
	if err != nil {
		return nil
	}
	members := slices.DeleteFunc(a.candidates(), func(m orrery.Candidate) bool { return slices.Contains(s.Failed, m.Member) })
	withheld := a.withholding(c.r.Context(), k, members)
	var lacking, changed []string
	for _, j := range a.scan.get(c.r.Context(), a.findSuspects) {
		scope := j.job.Scope()
		if !c.sees(scope) {
			continue
		}
		switch lack := withheld.from(j.job, j.variables); {
		case lack.variables == nil:
		case c.seesSecrets(scope):
			lacking = append(lacking, "job "+j.job.Name+" "+lack.String())
		default:
			lacking = append(lacking, "job "+j.job.Name+" uses a variable of the agent that jobs do not inherit: the status names it to callers with the role write")
		}
		for _, change := range j.changes {
			changed = append(changed, "job "+j.job.Name+" was stored before release 1.0.0: "+change+"; its next change ends this warning")
		}
	}
	s.Warnings = append(s.Warnings, firstOf(lacking, "%d more jobs use variables that they do not inherit: orrery job export | orrery job plan -f - names all")...)
	s.Warnings = append(s.Warnings, firstOf(changed, "%d more such warnings about jobs that were stored before release 1.0.0")...)
	return nil
}

// firstOf shortens a list to maxStatusItems, and a line with the number of the others.
func firstOf(lines []string, more string) []string {
	if len(lines) <= maxStatusItems {
		return lines
	}
	return append(lines[:maxStatusItems], fmt.Sprintf(more, len(lines)-maxStatusItems))
}

// findSuspects reads all jobs, page by page. Jobs that are written meanwhile may be missed.
func (a *API) findSuspects(ctx context.Context) (found []suspect, reuse bool, err error) {
	k, err := a.catalog(ctx)
	if err != nil {
		return nil, false, err
	}
	deadlines := map[string]bool{} // the jobs that have a start_deadline
	var afterFailure []orrery.Job  // older jobs that run after a failure
	now := time.Now()
	for start, limit := uint64(0), uint64(pageSize); len(found)+len(afterFailure) < maxSuspects; {
		page, err := a.ask(ctx, pageOfJobs(&orrerypb.ListJobsRequest{Disabled: onlyEnabled}, start, limit))
		if exceedsMessageSize(err) && limit > 1 {
			limit /= 2
			continue
		} else if err != nil {
			return nil, reuse, err
		}
		for _, v := range page.GetJobs() {
			job := wire.ToJob(v.GetRecord().GetJob())
			j := suspect{job: placedLike(job), variables: job.OuterVariables()}
			if job.StartDeadline > 0 {
				deadlines[job.Name] = true
			}
			if store.PredatesRelease1(v.GetRecord()) {
				j.changes = changesSince(job, k.cfg, now)
				if slices.ContainsFunc(job.Needs, onFailure) {
					afterFailure = append(afterFailure, j.job)
				}
			}
			if j.variables != nil || j.changes != nil {
				found = append(found, j)
			}
		}
		reuse = page.GetTotal() > pageSize
		if start += uint64(len(page.GetJobs())); start >= page.GetTotal() || len(page.GetJobs()) == 0 {
			break
		}
	}
	for _, job := range afterFailure {
		if i := slices.IndexFunc(job.Needs, func(n orrery.Need) bool { return onFailure(n) && deadlines[n.Job] }); i >= 0 {
			const change = "it no longer runs when a job that it needs misses its start_deadline, which is a skip now; on: always includes that"
			found = append(found, suspect{job: job, changes: []string{change}})
		}
	}
	return found, reuse, nil
}

func onFailure(n orrery.Need) bool { return n.On == orrery.NeedFailure }

// placedLike returns a job with only its name, scope, needs and what decides its placement.
func placedLike(j orrery.Job) orrery.Job {
	return orrery.Job{
		Name: j.Name, Metadata: map[string]string{orrery.ScopeKey: j.Scope()}, Needs: j.Needs, Tags: j.Tags,
		Executor: j.Executor, ExecutorConfig: map[string]string{"su": j.ExecutorConfig["su"]},
	}
}

// changesSince returns what release 1.0.0 changed for a job that is older, as far as legacy does not undo it.
func changesSince(j orrery.Job, cfg orrery.ClusterConfig, now time.Time) (all []string) {
	if j.Elsewhere() {
		all = append(all, "elsewhere is a built-in executor now, which runs nothing; rename the plugin")
	}
	if _, has := j.Processors[orrery.ProcessorFiles]; has {
		all = append(all, "its new log files have mode 0600, so for a log collector run chgrp GROUP DIR and chmod g+rxs DIR")
	}
	if len(j.Needs) > 0 && j.StartsAt.After(now) {
		all = append(all, "it no longer runs after other jobs before its starts_at")
	}
	if cfg.Notify.Before && strings.ContainsFunc(j.Name, func(r rune) bool { return r > unicode.MaxASCII }) { // healthchecks gets the starts
		all = append(all, "if it reports to healthchecks.io, its slug ends in a checksum now")
	}
	return all
}
