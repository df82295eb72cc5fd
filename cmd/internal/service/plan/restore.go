package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Report receives the results of a restore as they come.
type Report interface {
	// Written reports a job that now is as in the file.
	Written(job string, warnings []string)

	// Failed reports a job that is not. It may have no name: then job describes it.
	Failed(job string, err error)

	// Flush is called after each batch of writes.
	Flush()
}

// Restore writes the jobs of a JSON array from Dkron or Orrery, parents first. Jobs keep their counters, and their
// version if nothing changes. One job's failure does not affect the others. The error is that of the file, unless the
// request has ended; then no job was written, although some may have been reported.
func Restore(c *gateway.Client, k gateway.Catalog, file Text, report Report) error {
	r := restorer{client: c, catalog: k, members: rosterOf(c), report: report}
	_, r.readErr = c.LatestSettings()
	if r.readErr == nil {
		r.existing, r.readErr = existingJobs(c)
	}
	if err := definition.EachElement(file.Bytes, r.add); err != nil {
		return err
	}
	r.write()
	return nil
}

// restorer is the state of a restore.
type restorer struct {
	client  *gateway.Client
	catalog gateway.Catalog
	members roster
	report  Report

	existing map[string]*existingJob
	readErr  error // why reading the stored jobs failed; nothing is written then
	wanted   jobSet[json.RawMessage]
}

// add checks one job of the file.
func (r *restorer) add(i int, element json.RawMessage) error {
	if err := r.client.Err(); err != nil {
		return err
	} else if i+r.wanted.needs >= maxJobs {
		return tooManyJobs()
	}
	ch, err := r.decode(element)
	if err != nil {
		r.report.Failed(cmp.Or(ch.name, fmt.Sprintf("number %d", i+1)), err)
		return nil
	}
	twice := r.wanted.byName[ch.name] != nil
	if _, err := r.wanted.add(ch.job, i+1, element); err != nil {
		return err
	}
	r.client.Warn(ch.name, ch.warnings...)
	if twice {
		r.report.Failed(ch.name, errors.New("the file contains this job twice: the later one is used"))
	}
	return nil
}

// decode decodes one job of the file. Even with an error it returns the name, if there is one.
func (r *restorer) decode(element json.RawMessage) (change, error) {
	if err := definition.CheckSize(element); err != nil {
		return change{}, err
	}
	read, err := definition.DecodeJob(element, false)
	if err == nil {
		err = cmp.Or(read.Refused(r.catalog.Config)...)
	}
	if err != nil {
		var named struct{ Name string }
		_ = json.Unmarshal(element, &named) // err describes the mistake
		return change{name: named.Name}, err
	}
	j := read.Job
	job, notes, err := validateImported(r.client, r.members, &j, r.catalog.Config)
	if err != nil {
		return change{name: j.Name}, err
	}
	ignored, _ := unknownFields(read)
	keepEmptyConcurrency(element, &job)
	return change{
		name:     job.Name,
		action:   api.ActionUpdate,
		job:      job,
		tally:    tallyOf(&j),
		omitted:  j.Omitted(),
		warnings: append(notes, ignored...),
	}, nil
}

// validateImported is validateJob for a job from another scheduler. It also accepts unknown executors: the job waits
// for a member that offers one.
func validateImported(
	c *gateway.Client, members roster, j *api.Job, cfg job.ClusterConfig,
) (job.Job, []string, error) {
	job, notes, err := validateJob(c, members, j, cfg)
	if _, ours := option.OfExecutor(j.Executor); err == nil || ours {
		return job, notes, err
	}
	job, err = j.ToDomain(cfg)
	return job, []string{"no member offers executor " + job.Executor + ": the job will wait for one"}, err
}

// write writes all jobs that differ from the current ones. Without a leader it gives up early.
func (r *restorer) write() {
	c := r.client
	all := inOrder(r.wanted.byName)
	r.wanted.byName = nil
	unavailable := r.readErr
	decode := func(some []*compactJob[json.RawMessage]) (changes []change) {
		for _, j := range some {
			ch, err := r.compare(j, r.existing[j.name].view())
			if err != nil {
				r.report.Failed(j.name, err)
				continue
			}
			ch.refusal = unavailable
			changes = append(changes, ch)
		}
		return changes
	}
	_ = writeEach(c, all, decode, func(outcomes []outcome) { // if the request ends, nobody reads the report
		for _, o := range outcomes {
			if o.err != nil {
				r.report.Failed(o.name, o.err)
			} else {
				r.report.Written(o.name, o.warnings)
			}
		}
		if n := len(outcomes); n > 0 && check.CodeOf(outcomes[n-1].err) == check.Unavailable {
			unavailable = outcomes[n-1].err
		}
		r.report.Flush()
	})
}

// compare returns the change of a job, which replaces any version. current is nil if the job is new.
func (r *restorer) compare(j *compactJob[json.RawMessage], current *orrerypb.JobView) (change, error) {
	ch, err := r.decode(j.source)
	if err == nil && r.catalog.Scoped {
		err = assignScope(&ch.job, current, "", r.client.Caller().Rights)
	}
	if err == nil && !compare(current, ch.job, r.catalog.Config, true).writes() &&
		r.client.SeesSecrets(ch.job.Scope()) {
		ch.action = api.ActionNone
	}
	return ch, err
}
