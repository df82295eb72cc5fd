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
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func fileFlag(cmd *cobra.Command, files *[]string) {
	cmd.Flags().StringSliceVarP(
		files, "file", "f", nil, "file or folder of definitions in YAML or JSON, or - for stdin; repeatable",
	)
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
	addKeysFlag(cmd)
	cmd.Flags().StringVar(
		&d.scope, "scope", "", "scope of these jobs; --prune deletes only jobs of this scope",
	)
	cmd.Flags().BoolVar(&d.prune, "prune", false, prune)
	cmd.Flags().BoolVar(&d.allowEmpty, "allow-empty", false, "allow --prune when the files define no job")
}

func (d *applyFlags) read(cmd *cobra.Command) (_ api.Declaration, err error) {
	d.all, err = readDefinitions(cmd.InOrStdin(), d.files)
	if err != nil {
		return api.Declaration{}, err
	}
	d.all.printSkipped(cmd.ErrOrStderr())
	for _, read := range d.all.each() { // the agent never sees the files, so it cannot warn about their text
		printWarnings(cmd.ErrOrStderr(), read.Kind(), read.Name(), read.Warnings())
	}
	return d.all.declaration(d.scope, d.prune, d.allowEmpty)
}

func jobApplyCommand() *cobra.Command {
	var s outputFlags
	var d applyFlags
	var yes bool
	cmd := withClient(&cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create and update jobs, calendars, pauses and resources from files",
		Long: "Create and update jobs so that they match the definitions. A file is YAML or JSON and holds one job,\n" +
			"several separated by ---, a list of jobs, or a map with the list under `jobs`. Top-level keys that\n" +
			"start with x- are ignored, so that they can hold YAML anchors:\n\n" +
			"    x-defaults: &defaults {overlap: skip, retries: 3}\n" +
			"    jobs:\n" +
			"    - <<: *defaults\n" +
			"      name: backup\n" +
			"      schedule: \"@daily\"\n" +
			"      command: ./backup.sh\n\n" +
			"A definition with the key `calendar`, `pause` or `resource` can stand wherever a job can. These are\n" +
			"written first, and never pruned. apply lists the due times that they move or hold back.\n\n" +
			"--scope puts the jobs into a scope. --prune deletes the jobs of that scope\n" +
			"that the files do not define; without --scope, it deletes only jobs that have no scope. apply lists\n" +
			"what it will delete, also of a job's history, and asks for confirmation on a terminal.",
		Example: "  orrery job apply -f backup.yml\n  orrery job apply -f jobs/ --scope shop --prune",
		Args:    noArgs("did you mean -f %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		wanted, err := d.read(cmd)
		if err != nil {
			return err
		}
		if err := confirmPlan(cmd, c, wanted, yes); err != nil {
			return d.all.withPositions(err)
		}
		return d.all.withPositions(applyJobs(cmd, c, s, wanted, d.all.jobs...))
	})
	s.addFlags(cmd, false)
	d.addFlags(cmd, "delete jobs of the scope that the files do not define")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// applyJobs creates and updates jobs, and shows what changed.
// written is as in [showChanges].
func applyJobs(
	cmd *cobra.Command, c *client.Client, s outputFlags, wanted api.Declaration, written ...definition.Definition,
) error {
	apply := func(ctx context.Context) (api.Plan, error) { return c.Apply(ctx, wanted) }
	plan, err := showChanges(cmd, s, written, apply)
	if err == nil && !plan.Applied {
		err = exitError{exitFailed, errors.New("some changes failed")}
	}
	return err
}

// confirmPlan shows the cautions of a declaration and the jobs that it would delete, and asks for confirmation. It only
// requests a plan if there can be cautions or deletions.
func confirmPlan(cmd *cobra.Command, c *client.Client, wanted api.Declaration, yes bool) error {
	if !wanted.Prune && !wanted.PruneScope &&
		!slices.ContainsFunc(wanted.Jobs, func(j api.Job) bool { return j.MayNeedCaution() }) {
		return nil
	}
	plan, err := c.Plan(cmd.Context(), wanted)
	if err != nil {
		return err
	}
	var deleted []string
	question := ""
	for _, change := range plan.Changes {
		if change.Action == api.ActionDelete {
			name := printer.Plain(change.Name)
			work := api.Unstarted{Runs: change.Waiting, Bookings: change.Bookings, Items: change.Items}
			if !work.IsZero() {
				name += " (with " + work.String() + ")"
			}
			deleted = append(deleted, name)
		}
		for _, caution := range change.Cautions {
			fmt.Fprintf(cmd.ErrOrStderr(), "about to change %s %s: %s\n",
				cmp.Or(change.Kind, api.KindJob), printer.Plain(change.Name), printer.Plain(caution))
			question = "Apply these changes?"
		}
	}
	if deleted != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "jobs to delete (%d): %s\n", len(deleted), strings.Join(deleted, ", "))
		question = cmp.Or(question, "Delete them?")
	}
	if question == "" {
		return nil
	}
	return confirm(cmd, yes, question)
}

// showChanges shows the plan that fetch returns, with its effects on due times and its warnings.
// These name the keys of the jobs as they are written, if they come from files.
func showChanges(
	cmd *cobra.Command, s outputFlags, written []definition.Definition, fetch func(context.Context) (api.Plan, error),
) (plan api.Plan, err error) {
	err = show(cmd, s, func(ctx context.Context) (_ api.Plan, err error) {
		plan, err = fetch(ctx)
		return plan, err
	}, func(p api.Plan) printer.Table { return planTable(p, shownKeys(cmd)) })
	if same := countUnchanged(plan); err == nil && s.format == "table" && same > 0 {
		// Scripts take each row for a change.
		fmt.Fprintln(cmd.ErrOrStderr(), "unchanged:", printer.Plural(same, "definition"))
	}
	sources := map[string]definition.Source{}
	for i := range written {
		sources[written[i].Name()] = written[i].Source
	}
	for _, change := range plan.Changes {
		if err == nil && s.format == "table" {
			printEffects(cmd.OutOrStdout(), change)
		}
		reword := func(warning string) string { return sources[change.Name].Reword(warning).Message }
		printWarnings(cmd.ErrOrStderr(), cmp.Or(change.Kind, "job"), change.Name, namesOf(change.Warnings, reword))
	}
	return plan, err
}

// printEffects prints the due times that a calendar moves, or that a pause holds back.
func printEffects(w io.Writer, c api.Change) {
	if c.Kind == "" || c.Action == api.ActionNone || c.Error != "" {
		return
	}
	fmt.Fprintf(w, "\n%s\n", printer.Plain(c.Kind+" "+c.Name+": "+c.ScheduleText))
	if c.AllMoves > 0 {
		t := printer.Table{Columns: []string{"JOB", "DUE BEFORE", "DUE AFTER", "PASSED, WILL NOT RUN"}}
		for _, m := range c.Moves {
			t.Add(m.Job, m.Before, m.After, m.Past)
		}
		_ = t.WithoutEmpty("PASSED, WILL NOT RUN").Print(w) // a failed write to stdout ends the command
		fmt.Fprintln(w,
			"this changes the due times of",
			printer.Plural(c.AllMoves, "job")+"; the table has the first change of each",
		)
	}
	if c.Held != nil {
		_ = heldTable(*c.Held).Print(w)
		printHeldSummary(w, *c.Held)
	}
}

func printWarnings(w io.Writer, kind, name string, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "warning: %s %s: %s\n", kind, printer.Plain(name), printer.Plain(warning))
	}
}

func isUnchanged(c api.Change) bool { return c.Action == api.ActionNone && c.Error == "" }

func countUnchanged(p api.Plan) int {
	return len(p.Changes) - len(slices.DeleteFunc(slices.Clone(p.Changes), isUnchanged))
}

// planTable has a row for each definition that changes, or cannot. It is empty if all stay the same.
func planTable(p api.Plan, keys api.Keys) (t printer.Table) {
	if len(p.Changes) == 0 || countUnchanged(p) < len(p.Changes) {
		t.Columns = []string{"ACTION", "JOB", "FIELDS", "ERROR"}
	}
	for _, c := range p.Changes {
		if isUnchanged(c) {
			continue
		}
		if c.Kind != "" {
			t.Columns[1] = "NAME"
			c.Name = c.Kind + " " + c.Name
		}
		t.Add(c.Action, c.Name, orDash(strings.Join(changedKeys(c, keys), ",")), orDash(c.Error))
	}
	return t
}

func jobExportCommand() *cobra.Command {
	var format, scope string
	cmd := withClient(&cobra.Command{
		Use:               "export [NAME…]",
		Short:             "Print job definitions that apply accepts",
		Long:              "Print job definitions that apply accepts. Without NAME, this includes scopes, calendars and\nresources, and the pauses that have not ended.",
		ValidArgsFunction: completeNames(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		if scope != "" && len(names) > 0 {
			return usagef("--scope cannot be combined with job names")
		}
		warnOfUnknownScope(cmd, c, scope)
		jobs, err := jobsOf(cmd.Context(), c, scope, names)
		if err != nil {
			return err
		}
		warnIfRedacted(cmd.ErrOrStderr(), jobs)
		var named []api.Named
		if len(names) == 0 {
			if named, err = currentNamed(cmd.Context(), c, scope); err != nil {
				return err
			}
		}
		hintAtKeys(cmd)
		return export(cmd.OutOrStdout(), format, shownKeys(cmd), jobs, named...)
	})
	addKeysFlag(cmd)
	cmd.Flags().StringVarP(&format, "output", "o", "yaml", "output format: yaml or json")
	cmd.Flags().StringVar(&scope, "scope", "", "export only what belongs to this scope")
	return cmd
}

// warnIfRedacted warns that an export lacks the secrets that the token may not see. The warning is a comment in YAML,
// since assistants get it together with the definitions.
func warnIfRedacted(w io.Writer, jobs []api.Job) {
	hidden := 0
	for _, j := range jobs {
		if domain, _ := j.ToDomain(orrery.ClusterConfig{}); domain.CheckShown() != nil {
			hidden++
		}
	}
	if hidden > 0 {
		fmt.Fprintf(w, "# warning: %d of %d jobs have %s in place of secrets, so apply will reject them: export with a token that has the role write\n", hidden, len(jobs), orrery.Redacted)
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

// currentNamed returns the definitions other than jobs, of one scope or of all, except pauses that have ended.
func currentNamed(ctx context.Context, c *client.Client, scope string) (named []api.Named, err error) {
	for _, kind := range api.NamedKinds {
		all, err := c.ListNamed(ctx, kind)
		if err != nil && orrery.CodeOf(err) != orrery.Invalid { // an older agent does not know the route
			return nil, err
		}
		for _, v := range all {
			if (kind != api.KindPause || v.Window != nil) && (scope == "" || v.Definition.Scope == scope) {
				named = append(named, v.Definition)
			}
		}
	}
	return named, nil
}

// export prints definitions in a form that apply accepts.
func export(w io.Writer, format string, keys api.Keys, jobs []api.Job, named ...api.Named) error {
	all := []any{}
	for _, n := range named {
		all = append(all, keys.Named(n))
	}
	for _, job := range jobs {
		all = append(all, keys.Job(job))
	}
	switch format {
	case "json":
		return writeJSON(w, all)
	case "yaml":
		for i, one := range all {
			if i > 0 {
				fmt.Fprintln(w, "---")
			}
			if err := writeYAML(w, one); err != nil {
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
	fetch := func(ctx context.Context) (api.Plan, error) { return c.Plan(ctx, wanted) }
	plan, err := showChanges(cmd, s, d.all.jobs, fetch)
	for _, change := range plan.Changes {
		changes = changes || change.Action != api.ActionNone
		if change.Error != "" && err == nil {
			err = errors.New("some changes cannot be applied")
		}
	}
	if diffs {
		hintAtKeys(cmd)
		err = cmp.Or(diffPlan(cmd, c, plan, wanted.Jobs), err)
	}
	return changes, d.all.withPositions(err)
}

// diffPlan prints how each update changes its definition.
func diffPlan(cmd *cobra.Command, c *client.Client, p api.Plan, jobs []api.Job) error {
	keys := shownKeys(cmd)
	wanted := map[string]api.Job{}
	for _, job := range jobs {
		wanted[job.Name] = job
	}
	for _, change := range p.Changes {
		if len(change.Changes) == 0 {
			continue
		}
		before, after, err := beforeAndAfter(cmd, c, change, wanted[change.Name])
		if err != nil {
			return err
		}
		name := printer.Plain(strings.TrimSpace(change.Kind + " " + change.Name))
		text, err := diffYAML(name+" now", before, name+" as planned", after)
		if err != nil {
			return err
		}
		if len(text) == 0 {
			text = fmt.Appendf(nil, "%s: only a secret changes, in %s\n", name,
				strings.Join(changedKeys(change, keys), " or "))
		}
		fmt.Fprintf(cmd.OutOrStdout(), "\n%s", text)
	}
	return nil
}

// beforeAndAfter returns a job's definition before and after a change, or the changed fields of another kind.
// It marks hidden values that change, or with Dkron's keys, which programs read, names them on stderr.
func beforeAndAfter(
	cmd *cobra.Command, c *client.Client, change api.Change, wanted api.Job,
) (before, after any, err error) {
	keys := shownKeys(cmd)
	if keys == api.KeysOrrery && change.Kind != "" && change.KeyChanges != nil {
		change.Changes = change.KeyChanges
	}
	now, then := map[string]any{}, map[string]any{} // as in the plan, which omits secrets
	for _, f := range change.Changes {
		now[f.Field] = f.Before
		then[f.Field] = f.After
	}
	if change.Kind != "" {
		return now, then, nil
	}
	job, err := c.Job(cmd.Context(), change.Name)
	old, oldErr := withFields(job, now)
	new, newErr := withFields(job, then)
	if err := cmp.Or(err, oldErr, newErr); err != nil {
		return nil, nil, err
	}
	was, is := keys.Job(old), keys.Job(new)
	paths, marked := hiddenChanges(change, job, wanted)
	if keys == api.KeysOrrery {
		for _, key := range marked {
			setKey(was, key.Field, key.Before)
			setKey(is, key.Field, key.After)
		}
	} else if paths != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: job %s: hidden values change: %s\n",
			printer.Plain(change.Name), printer.Plain(strings.Join(paths, ", ")))
	}
	return was, is, nil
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
