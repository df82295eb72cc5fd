package importcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// keepAdditions merges each imported job with the cluster's job of the same name, and prints which fields are kept or
// lost. For example, a user imports a crontab and then gives a job retries. A crontab cannot express retries, so a
// second import must not remove them.
func (conv *conversion) keepAdditions(cmd *cobra.Command, c *client.Client) error {
	if len(conv.jobs) == 0 {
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
	for n, job := range conv.jobs {
		at, exists := existing[job.Name]
		if !exists {
			continue
		}
		if conv.replace != nil {
			if err := conv.replace(&job, &all[at]); err != nil {
				return err
			}
		}
		var notes []string
		conv.jobs[n], notes = withAdditions(job, all[at], conv.ownedFields)
		for _, text := range notes {
			fmt.Fprintf(cmd.ErrOrStderr(), "job %s %s\n", job.Name, text)
		}
	}
	return nil
}

// addition is a setting that was added to a job in the cluster, such as retries, and that the imported format, such as
// a crontab, cannot express. An addition is a whole field, or one key of a map such as metadata.
type addition struct {
	name  string
	addTo func(api.Job) api.Job
}

// withAdditions returns the imported job plus the stored job's additions: the settings that the imported format cannot
// express. ownedFields names the fields that the format can express. An addition is dropped if it would make the job
// invalid, such as retries in a job that now has the executor "elsewhere". The notes tell the user which additions are
// kept and which are lost.
func withAdditions(def, stored api.Job, ownedFields []string) (_ api.Job, notes []string) {
	if stored.Overlap != "" {
		// The stored overlap policy, such as queue or replace, is more specific than Dkron's field concurrency.
		def.Concurrency = ""
	}
	all, whole := additions(def, stored, ownedFields), def
	for _, a := range all {
		whole = a.addTo(whole)
	}
	problem := func(j api.Job) error { _, err := j.ToDomain(job.ClusterConfig{}); return err }
	// If the imported or the stored job is invalid even before the merge, its validity may depend on the cluster's
	// settings, which are not known here. Keep all additions then, and let the cluster decide.
	fits := problem(whole) == nil || problem(def) != nil || problem(stored) != nil
	var kept []string
	for _, a := range all {
		longer := a.addTo(def)
		if err := problem(longer); !fits && err != nil {
			notes = append(notes, fmt.Sprintf("loses its setting %s: %v", a.name, err))
			continue
		}
		def = longer
		if a.name != "metadata."+api.OriginKey { // no person has added it
			kept = append(kept, a.name)
		}
	}
	if kept != nil {
		notes = append(notes, "keeps these settings from the cluster: "+strings.Join(kept, ", "))
	}
	return def, notes
}

func additions(job, stored api.Job, ownedFields []string) (all []addition) {
	given := job.Definition()
	stored = stored.Folded()
	for _, f := range stored.Definition() {
		switch {
		case f.Name == "executor_config":
			all = append(all, addedKeys(f.Name, func(j *api.Job) *map[string]string {
				return (*map[string]string)(&j.ExecutorConfig)
			}, job, stored, ownedFields)...)
		case f.Name == "metadata":
			all = append(all, addedKeys(f.Name, func(j *api.Job) *map[string]string {
				return &j.Metadata
			}, job, stored, ownedFields)...)
		case !slices.Contains(ownedFields, f.Name) &&
			!slices.ContainsFunc(given, func(g api.Field) bool { return g.Name == f.Name }):
			all = append(all, addition{
				f.Name, func(j api.Job) api.Job { return j.WithField(f.Name, stored.Field(f.Name)) },
			})
		}
	}
	return all
}

// addedKeys returns the entries of one map field, such as metadata, that an import must preserve: those that the stored
// job has and the imported job lacks. The callback returns the address of that map within a job.
//
// An entry is not preserved if ownedFields, which lists what the imported format can express, names the entry or the
// whole map. Naming the whole map does not cover keys that begin with "orrery/", because no other scheduler has them.
func addedKeys(
	field string, of func(*api.Job) *map[string]string, job, stored api.Job, ownedFields []string,
) (all []addition) {
	for _, key := range slices.Sorted(maps.Keys(*of(&stored))) {
		said := (slices.Contains(ownedFields, field) && !strings.HasPrefix(key, "orrery/")) ||
			slices.Contains(ownedFields, field+"."+key)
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
