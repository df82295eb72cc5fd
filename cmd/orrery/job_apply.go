//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/printer"
)

func fileFlag(cmd *cobra.Command, files *[]string) {
	cmd.Flags().StringSliceVarP(files, "file", "f", nil, "file or folder of definitions in YAML or JSON, or - for stdin; repeatable")
	_ = cmd.MarkFlagFilename("file", "yml", "yaml", "json")
}

// applyFlags has the flags that apply and plan share.
type applyFlags struct {
	files      []string
	scope      string
	prune      bool
	allowEmpty bool

	all definitions // read from files
}

func (d *applyFlags) addFlags(cmd *cobra.Command, prune string) {
	fileFlag(cmd, &d.files)
	cmd.Flags().StringVar(&d.scope, "scope", "", "scope of these jobs, such as a team; --prune deletes only jobs of this scope")
	cmd.Flags().BoolVar(&d.prune, "prune", false, prune)
	cmd.Flags().BoolVar(&d.allowEmpty, "allow-empty", false, "allow --prune when the files define no job")
}

func (d *applyFlags) read(cmd *cobra.Command) (_ api.Declaration, err error) {
	if d.all, err = readDefinitions(cmd.InOrStdin(), d.files); err != nil {
		return api.Declaration{}, err
	}
	d.all.printSkipped(cmd.ErrOrStderr())
	for i := range d.all.jobs { // the agent never sees the files, so it cannot warn about their text
		for _, warning := range d.all.jobs[i].Warnings() {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: job %s: %s\n", printer.Plain(d.all.jobs[i].Job.Name), printer.Plain(warning))
		}
	}
	return d.all.declaration(d.scope, d.prune, d.allowEmpty)
}

func jobApplyCommand() *cobra.Command {
	var s outputFlags
	var d applyFlags
	var yes bool
	cmd := withClient(&cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create and update jobs from files",
		Long: "Create and update jobs so that they match the definitions. A file is YAML or JSON and holds one job,\n" +
			"several separated by ---, a list of jobs, or a map with the list under `jobs`. Top-level keys that\n" +
			"start with x- are ignored, so that they can hold YAML anchors:\n\n" +
			"    x-defaults: &defaults {executor: shell, retries: 3}\n" +
			"    jobs:\n" +
			"    - <<: *defaults\n" +
			"      name: backup\n" +
			"      schedule: \"@daily\"\n\n" +
			"--scope marks the jobs as belonging to a team or repository. --prune deletes the jobs of that scope\n" +
			"that the files do not define; without --scope, it deletes only jobs that have no scope. apply lists\n" +
			"what it will delete, and asks for confirmation on a terminal.",
		Example: "  orrery job apply -f backup.yml\n  orrery job apply -f jobs/ --scope shop --prune",
		Args:    noArgs("did you mean -f %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		wanted, err := d.read(cmd)
		if err != nil {
			return err
		}
		if err := confirmPrune(cmd, c, wanted, yes); err != nil {
			return d.all.withPositions(err)
		}
		return d.all.withPositions(applyJobs(cmd, c, s, wanted))
	})
	s.addFlags(cmd, false)
	d.addFlags(cmd, "delete jobs of the scope that the files do not define")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "delete without asking for confirmation")
	return cmd
}

// applyJobs creates and updates jobs, and shows what changed.
func applyJobs(cmd *cobra.Command, c *client.Client, s outputFlags, wanted api.Declaration) error {
	var plan api.Plan
	err := show(cmd, s, func(ctx context.Context) (_ api.Plan, err error) {
		plan, err = c.Apply(ctx, wanted)
		return plan, err
	}, planTable)
	printWarnings(cmd.ErrOrStderr(), plan)
	if err == nil && !plan.Applied {
		err = exitError{exitFailed, errors.New("some changes failed")}
	}
	return err
}

// confirmPrune lists the jobs that would be deleted and asks for confirmation.
func confirmPrune(cmd *cobra.Command, c *client.Client, wanted api.Declaration, yes bool) error {
	names, err := jobsToPrune(cmd.Context(), c, wanted)
	if err != nil || len(names) == 0 {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "jobs to delete (%d): %s\n", len(names), strings.Join(names, ", "))
	return confirm(cmd, yes, "Delete them?")
}

// jobsToPrune returns the jobs that a declaration would delete.
func jobsToPrune(ctx context.Context, c *client.Client, wanted api.Declaration) (names []string, err error) {
	if !wanted.Prune && !wanted.PruneScope {
		return nil, nil
	}
	plan, err := c.Plan(ctx, wanted)
	for _, change := range plan.Changes {
		if change.Action == api.ActionDelete {
			names = append(names, printer.Plain(change.Name))
		}
	}
	return names, err
}

// printWarnings prints the warnings about the jobs of a plan.
func printWarnings(w io.Writer, p api.Plan) {
	for _, change := range p.Changes {
		for _, warning := range change.Warnings {
			fmt.Fprintf(w, "warning: job %s: %s\n", printer.Plain(change.Name), printer.Plain(warning))
		}
	}
}

func planTable(p api.Plan) printer.Table {
	t := printer.Table{Columns: []string{"ACTION", "JOB", "FIELDS", "ERROR"}}
	for _, c := range p.Changes {
		t.Add(c.Action, c.Name, orDash(strings.Join(c.Fields, ",")), orDash(c.Error))
	}
	return t
}

func jobExportCommand() *cobra.Command {
	var format, scope string
	cmd := withClient(&cobra.Command{
		Use:               "export [NAME…]",
		Short:             "Print job definitions that apply accepts",
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if scope != "" && len(names) > 0 {
			return usagef("--scope cannot be combined with job names")
		}
		jobs, err := jobsOf(cmd.Context(), c, scope, names)
		if err != nil {
			return err
		}
		warnIfRedacted(cmd.ErrOrStderr(), jobs)
		return export(cmd.OutOrStdout(), format, jobs)
	})
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	cmd.Flags().StringVar(&scope, "scope", "", "export only jobs of this scope")
	return cmd
}

// warnIfRedacted warns that an export lacks the secrets that the token may not see.
func warnIfRedacted(w io.Writer, jobs []api.Job) {
	hidden := 0
	for _, j := range jobs {
		if domain, _ := j.ToDomain(orrery.ClusterConfig{}); domain.CheckShown() != nil {
			hidden++
		}
	}
	if hidden > 0 {
		fmt.Fprintf(w, "warning: %d of %d jobs have %s in place of secrets, so apply will reject them: export with a token that has the scope write\n", hidden, len(jobs), orrery.Redacted)
	}
}

// jobsOf returns the named jobs, or all jobs of a scope, or all jobs.
func jobsOf(ctx context.Context, c *client.Client, scope string, names []string) ([]api.Job, error) {
	if len(names) == 0 {
		return c.Jobs(ctx, client.JobQuery{Scope: scope})
	}
	var jobs []api.Job
	for _, name := range names {
		job, err := c.Job(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("export %s: %w", name, err)
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// export prints the definitions of jobs in a form that apply accepts.
func export(w io.Writer, format string, jobs []api.Job) error {
	all := make([]api.Fields, len(jobs))
	for i, job := range jobs {
		all[i] = job.Definition()
	}
	switch format {
	case "json":
		return writeJSON(w, all)
	case "yaml":
		for i, job := range all {
			if i > 0 {
				fmt.Fprintln(w, "---")
			}
			if err := writeYAML(w, job); err != nil {
				return err
			}
		}
		return nil
	}
	return usagef("--output %q: expected yaml or json", format)
}

func jobPlanCommand() *cobra.Command {
	var s outputFlags
	var d applyFlags
	var diffs bool
	cmd := withClient(&cobra.Command{
		Use:   "plan -f FILE",
		Short: "Show what apply would change",
		Long: "Show what apply would change, without changing anything.\n\n" +
			"Exit codes: 0 no changes, 1 changes, 2 error.",
		Args: noArgs("did you mean -f %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if diffs && s.format != "table" {
			return usagef("--diff needs --output table; %s already includes the values", s.format)
		}
		changes, err := showPlan(cmd, c, s, d, diffs)
		switch {
		case err != nil:
			return exitError{exitUsage, err}
		case changes:
			return exitError{code: exitFailed}
		}
		return nil
	})
	s.addFlags(cmd, false)
	d.addFlags(cmd, "include the jobs that apply --prune would delete")
	cmd.Flags().BoolVar(&diffs, "diff", false, "show how the definitions change")
	return cmd
}

func showPlan(cmd *cobra.Command, c *client.Client, s outputFlags, d applyFlags, diffs bool) (changes bool, err error) {
	wanted, err := d.read(cmd)
	if err != nil {
		return false, err
	}
	var plan api.Plan
	err = show(cmd, s, func(ctx context.Context) (api.Plan, error) {
		plan, err = c.Plan(ctx, wanted)
		return plan, err
	}, planTable)
	printWarnings(cmd.ErrOrStderr(), plan)
	for _, change := range plan.Changes {
		changes = changes || change.Action != api.ActionNone
		if change.Error != "" && err == nil {
			err = errors.New("some changes cannot be applied")
		}
	}
	if diffs {
		err = cmp.Or(diffPlan(cmd, c, plan), err)
	}
	return changes, d.all.withPositions(err)
}

// diffPlan prints how each update changes the definition of its job.
func diffPlan(cmd *cobra.Command, c *client.Client, p api.Plan) error {
	for _, change := range p.Changes {
		if len(change.Changes) == 0 {
			continue
		}
		job, err := c.Job(cmd.Context(), change.Name)
		if err != nil {
			return err
		}
		now, then := map[string]any{}, map[string]any{} // as in the plan, which omits secrets
		for _, f := range change.Changes {
			now[f.Field], then[f.Field] = f.Before, f.After
		}
		before, err := withFields(job, now)
		if err != nil {
			return err
		}
		after, err := withFields(job, then)
		if err != nil {
			return err
		}
		name := printer.Plain(change.Name)
		text, err := diffJobs(name+" now", before, name+" as planned", after)
		if err != nil {
			return err
		}
		if len(text) == 0 {
			text = fmt.Appendf(nil, "%s: only a secret changes, in %s\n", name, strings.Join(change.Fields, " or "))
		}
		fmt.Fprintf(cmd.OutOrStdout(), "\n%s", text)
	}
	return nil
}

// withFields returns a copy of job with some fields changed. values has their JSON names.
func withFields(job api.Job, values map[string]any) (changed api.Job, err error) {
	fields := map[string]any{}
	text, err := json.Marshal(job)
	if err == nil {
		err = json.Unmarshal(text, &fields)
	}
	if err != nil {
		return changed, err
	}
	maps.Copy(fields, values)
	if text, err = json.Marshal(fields); err == nil {
		err = json.Unmarshal(text, &changed)
	}
	return changed, err
}
