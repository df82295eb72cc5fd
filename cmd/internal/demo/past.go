//go:build unix

package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// nights is the length of the history. With one failure, each job still has the five successes that finish_by needs.
const nights = 7

// durations has the jobs with a past, and how long they took at least. The others are too frequent, or have no
// schedule.
var durations = map[string]time.Duration{
	"export-orders":  38 * time.Minute,
	"fetch-rates":    2 * time.Minute,
	"load-warehouse": 52 * time.Minute,
	"match-payments": 85 * time.Minute,
	"forecast-sales": 24 * time.Minute,
	"book-revenue":   41 * time.Minute,
	"morning-report": 14 * time.Minute,
	"backup-orders":  27 * time.Minute,
	"backup-archive": 11 * time.Minute,
	"office-backup":  18 * time.Minute,
	"restock-stores": 4 * time.Minute,
	"payroll":        6 * time.Minute,
	"gdpr-erasure":   3 * time.Minute,
	"search-index":   90 * time.Second,
	"clean-sessions": 8 * time.Second,
}

// past is the week before the demo. The real scheduler runs it on a simulated clock.
type past struct {
	now time.Time // its end, in the company's zone
	dir string    // for the commands' files
}

// snapshot returns the state that the week leaves behind.
func (p past) snapshot(ctx context.Context) ([]byte, error) {
	week, err := p.rehearsal()
	if err != nil {
		return nil, err
	}
	var snapshot bytes.Buffer
	var failure error
	err = week.Record(func(attempt *orrerypb.RunAttempt, result execution.Result) execution.Result {
		if failure == nil {
			result, failure = p.play(ctx, attempt, result)
		}
		return result
	}, &snapshot)
	return snapshot.Bytes(), errors.Join(failure, err)
}

// rehearsal describes the week.
func (p past) rehearsal() (week rehearse.Rehearsal, err error) {
	week.From = p.now.AddDate(0, 0, -nights)
	week.To = p.now
	week.Config.Zone = p.now.Location().String()
	for i, name := range memberNames {
		week.Members = append(week.Members, rehearse.Member{Name: name, Server: i < servers})
	}
	all, err := definition.ParseFile("company.yml", company)
	if err != nil {
		return week, err
	}
	var named []api.Named
	for _, d := range all {
		if d.Named != nil {
			named = append(named, *d.Named)
		}
	}
	week, err = week.Define(named)
	if err != nil {
		return week, err
	}
	for _, d := range all {
		takes, hasPast := durations[d.Job.Name]
		if !hasPast {
			continue
		}
		job, err := d.Job.ToDomain(week.Config)
		if err != nil {
			return week, err
		}
		week.Jobs = append(week.Jobs, rehearse.Job{Job: job, Takes: takes, TakesMost: takes + takes/4})
	}
	return week, nil
}

// play runs the command of an attempt without its sleeps, and adds what it did to the result. In the last night,
// OUTAGE is set.
func (p past) play(
	ctx context.Context, attempt *orrerypb.RunAttempt, result execution.Result,
) (execution.Result, error) {
	results := filepath.Join(p.dir, "results")
	if err := os.WriteFile(results, nil, 0o600); err != nil {
		return result, err
	}
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", "sleep() { :; }\n"+attempt.GetExecutorConfig()["command"])
	cmd.Env = append(environment(p.dir), "ORRERY_RESULTS="+results)
	for _, variable := range task.Environment(attempt) {
		cmd.Env = append(cmd.Env, variable.Name+"="+variable.Value)
	}
	if result.Started.In(p.now.Location()).Day() == p.now.Day() {
		cmd.Env = append(cmd.Env, "OUTAGE=1")
	}
	output, err := cmd.CombinedOutput()
	result.Output = output
	result.ExitCode = cmd.ProcessState.ExitCode()
	if result.ExitCode < 0 {
		return result, fmt.Errorf("run %s: %w", attempt.GetJob(), err)
	}
	if result.ExitCode > 0 {
		result.Succeeded = false
		result.Reason = execution.ReasonExit
		result.Finished = result.Started.Add(time.Minute)
	}
	if last := p.now.Add(-time.Millisecond); result.Finished.After(last) { // no real member could continue it
		result.Finished = last
	}
	written, err := os.ReadFile(results)
	if err != nil {
		return result, err
	}
	result.Results, err = job.ParseResults(written)
	return result, err
}
