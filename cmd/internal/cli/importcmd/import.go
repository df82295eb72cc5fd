package importcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
)

// JobCommand returns `orrery job import`, with a subcommand for each format. namespaceTag is the name of the tag by
// which a job chooses the Kubernetes namespace of its pods.
func JobCommand(namespaceTag string) *cobra.Command {
	return command.Group(
		"import",
		"Import jobs from cron, Kubernetes, Dkron or Healthchecks",
		crontabCommand(),
		dkronCommand(),
		healthchecksCommand(),
		kubernetesCommand(namespaceTag),
	)
}

// conversion is the result of converting the files of another tool: the definitions, notes for the user, and how to
// apply the definitions.
type conversion struct {
	jobs    []api.Job
	named   []api.Named
	notes   []string
	skipped int      // the number of jobs and files that could not be converted
	losses  []string // the notes about those of a crontab, and about files

	// ownedFields lists the fields of a job that the source format can express; an entry such as metadata.tags means
	// one key of a field. Importing over an existing job sets or removes these fields. Other fields keep their stored
	// values, unless the import has a value for them. See [conversion.keepAdditions].
	ownedFields []string

	// replace is called if the cluster already has a job of the same name. It may change the job to write, and remove from the
	// stored one what is not to be kept. An error stops the import. It may be nil.
	replace func(job, stored *api.Job) error

	// describe returns notes about the jobs as they are printed or written, with what they keep. It may be nil.
	describe func(jobs []api.Job) []string

	apply func(cmd *cobra.Command, c *client.Client, jobs []api.Job) error // writes the jobs to the cluster

	// nextSteps returns the instructions to show once the jobs are printed or applied. It may be nil.
	nextSteps func(applied bool) []string
}

func (conv *conversion) note(format string, args ...any) {
	conv.notes = append(conv.notes, fmt.Sprintf(format, args...))
}

// skip notes that something could not be converted. The import continues with the rest.
func (conv *conversion) skip(format string, args ...any) {
	conv.note(format, args...)
	conv.losses = append(conv.losses, conv.notes[len(conv.notes)-1])
	conv.skipped++
}

// skipFile notes that a file in a folder could not be read.
func (conv *conversion) skipFile(err error) { conv.skip("%v: file skipped", err) }

// withImport turns cmd into an import command, and returns cmd. The command converts its files with read, and prints
// the definitions, or with --apply writes them to the cluster.
func withImport(cmd *cobra.Command, read func(cmd *cobra.Command, paths []string) (*conversion, error)) *cobra.Command {
	var flags importFlags
	cmd = connect.WithClient(cmd, func(cmd *cobra.Command, c *client.Client, paths []string) error {
		found, err := read(cmd, paths)
		return flags.finish(cmd, c, found, err)
	})
	flags.addTo(cmd)
	return cmd
}

// importFlags are the flags that every import has.
type importFlags struct {
	apply  bool
	format string
}

func (f *importFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.apply, "apply", false,
		"apply the definitions to the cluster instead of printing them; existing definitions keep the settings that the imported format lacks")
	definitions.AddKeysFlag(cmd)
	cmd.Flags().StringVarP(&f.format, "output", "o", "yaml", "output format: yaml or json")
}

// finish prints or applies a conversion, unless that has failed with err. found may then be nil.
func (f *importFlags) finish(cmd *cobra.Command, c *client.Client, found *conversion, err error) error {
	for _, text := range cmp.Or(found, &conversion{}).notes { // print the notes first: they may explain err
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	if err != nil {
		return err
	}
	if len(found.jobs)+len(found.named) == 0 {
		return errors.New("found nothing to import")
	}
	if f.apply {
		if err := found.keepAdditions(cmd, c); err != nil {
			return err
		}
	}
	if found.describe != nil {
		for _, text := range found.describe(found.jobs) {
			fmt.Fprintln(cmd.ErrOrStderr(), text)
		}
	}
	if f.apply {
		err = found.apply(cmd, c, found.jobs)
	} else {
		err = definitions.Export(cmd.OutOrStdout(), f.format, definitions.ShownKeys(cmd), found.jobs, found.named...)
	}
	if err != nil {
		return err
	}
	if found.nextSteps != nil {
		for _, line := range found.nextSteps(f.apply) {
			fmt.Fprintln(cmd.ErrOrStderr(), line)
		}
	}
	if f.apply && found.skipped > 0 {
		return exit.With(exit.Failed, fmt.Errorf("%d skipped (see above), all others applied", found.skipped))
	}
	if found.skipped > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%d skipped (see above), all others converted\n", found.skipped)
	}
	return nil
}

func addTagFlag(cmd *cobra.Command, tags *map[string]string) {
	cmd.Flags().StringToStringVar(
		tags, "tag", nil, "tag=value of the members that run the jobs; repeatable (default: any member)",
	)
}

// applyAll applies the jobs in one request, so that an invalid job rejects them all. Warnings spell the keys as the
// import would print them without --apply.
func applyAll(cmd *cobra.Command, c *client.Client, jobs []api.Job) error {
	for i := range jobs { // the import has already decided which settings of the cluster stay
		jobs[i].Enables = !jobs[i].Disabled
	}
	var written []definition.Definition
	if definitions.ShownKeys(cmd) == api.KeysOrrery {
		var printed bytes.Buffer
		if err := definitions.Export(&printed, "json", api.KeysOrrery, jobs); err != nil {
			return err
		}
		// The parsed jobs serve only to word the warnings. The cluster validates the jobs, so errors do not matter
		// here.
		written, _ = definition.ParseFile("jobs.json", printed.Bytes())
	}
	return definitions.Apply(cmd, c, output.Flags{Format: "table"}, api.Declaration{Jobs: jobs}, written...)
}

// distinct sorts texts and removes duplicates and empty ones.
func distinct(all []string) []string {
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(text string) bool { return text == "" })
}

// joinFirst joins the first ten names with commas, and ends with "and N more" if there are others.
func joinFirst(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
