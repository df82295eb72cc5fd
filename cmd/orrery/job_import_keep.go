//go:build !wasip1

package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

// keepAdditions gives each imported job what was added to it in the cluster, and prints what it keeps and loses.
func (i *imported) keepAdditions(cmd *cobra.Command, c *client.Client) error {
	if len(i.jobs) == 0 {
		return nil
	}
	all, err := c.Jobs(cmd.Context(), client.JobQuery{})
	if err != nil {
		return err
	}
	existing := map[string]int{}
	for n, job := range all {
		existing[job.Name] = n
	}
	for n, job := range i.jobs {
		at, exists := existing[job.Name]
		if !exists {
			continue
		}
		if i.replace != nil {
			job, err = i.replace(job, all[at])
			if err != nil {
				return err
			}
		}
		var notes []string
		i.jobs[n], notes = withAdditions(job, all[at], i.says)
		for _, text := range notes {
			fmt.Fprintf(cmd.ErrOrStderr(), "job %s %s\n", job.Name, text)
		}
	}
	return nil
}

// addition is a field of a stored job, or a key of one, that an import has no value for.
type addition struct {
	name  string
	addTo func(api.Job) api.Job
}

// withAdditions returns an imported job with the additions of the stored one, except those that do not fit it, such as
// retries in a job that now runs elsewhere. The notes name both.
func withAdditions(job, stored api.Job, says []string) (_ api.Job, notes []string) {
	if stored.Overlap != "" { // queue and replace refine what Dkron says
		job.Concurrency = ""
	}
	all, whole := additions(job, stored, says), job
	for _, a := range all {
		whole = a.addTo(whole)
	}
	problem := func(j api.Job) error { _, err := j.ToDomain(orrery.ClusterConfig{}); return err }
	// If the cluster's settings matter, it decides.
	fits := problem(whole) == nil || problem(job) != nil || problem(stored) != nil
	var kept []string
	for _, a := range all {
		longer := a.addTo(job)
		if err := problem(longer); !fits && err != nil {
			notes = append(notes, fmt.Sprintf("loses %s: %v", a.name, err))
			continue
		}
		job, kept = longer, append(kept, a.name)
	}
	if kept != nil {
		notes = append(notes, "keeps "+strings.Join(kept, ", "))
	}
	return job, notes
}

func additions(job, stored api.Job, says []string) (all []addition) {
	given := job.Definition()
	stored = stored.Folded()
	for _, f := range stored.Definition() {
		switch {
		case f.Name == "legacy": // it describes the former options
		case f.Name == "executor_config":
			all = append(all, addedKeys(f.Name, func(j *api.Job) *map[string]string {
				return (*map[string]string)(&j.ExecutorConfig)
			}, job, stored, says)...)
		case f.Name == "metadata":
			all = append(all, addedKeys(f.Name, func(j *api.Job) *map[string]string {
				return &j.Metadata
			}, job, stored, says)...)
		case !slices.Contains(says, f.Name) &&
			!slices.ContainsFunc(given, func(g api.Field) bool { return g.Name == f.Name }):
			all = append(all, addition{
				f.Name, func(j api.Job) api.Job { return j.WithField(f.Name, stored.Field(f.Name)) },
			})
		}
	}
	return all
}

// addedKeys returns the additions within a field. No other scheduler has the keys that begin with orrery/.
func addedKeys(
	field string, of func(*api.Job) *map[string]string, job, stored api.Job, says []string,
) (all []addition) {
	for _, key := range slices.Sorted(maps.Keys(*of(&stored))) {
		said := (slices.Contains(says, field) && !strings.HasPrefix(key, "orrery/")) ||
			slices.Contains(says, field+"."+key)
		if _, given := (*of(&job))[key]; given || said {
			continue
		}
		all = append(all, addition{field + "." + key, func(j api.Job) api.Job {
			values := map[string]string{key: (*of(&stored))[key]}
			maps.Copy(values, *of(&j))
			*of(&j) = values
			return j
		}})
	}
	return all
}
