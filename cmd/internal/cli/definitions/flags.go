package definitions

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
)

// AddFileFlag adds the repeatable flag -f, --file, whose values are the paths for [Read].
func AddFileFlag(cmd *cobra.Command, files *[]string) {
	cmd.Flags().StringSliceVarP(
		files, "file", "f", nil, "file or folder of definitions in YAML or JSON, or - for stdin; repeatable",
	)
	_ = cmd.MarkFlagFilename("file", "yml", "yaml", "json")
}

// Flags holds the flags that `job apply` and `job plan` share: which files to read, and which jobs to prune.
type Flags struct {
	Files      []string
	scope      string
	prune      bool
	allowEmpty bool

	Set Set // the definitions in Files; set by Read
}

// AddTo adds --file, --keys, --scope, --prune and --allow-empty to cmd. prune is the help text of --prune.
func (flags *Flags) AddTo(cmd *cobra.Command, prune string) {
	AddFileFlag(cmd, &flags.Files)
	AddKeysFlag(cmd)
	cmd.Flags().StringVar(
		&flags.scope, "scope", "", "scope of these jobs; --prune deletes only jobs of this scope",
	)
	cmd.Flags().BoolVar(&flags.prune, "prune", false, prune)
	cmd.Flags().BoolVar(&flags.allowEmpty, "allow-empty", false, "allow --prune when the files define no job")
}

// Read reads the files into the field Set, prints warnings about their text, and returns the request that plans or
// applies them. It fails if a definition cannot be parsed, or if --prune is combined with empty files and --allow-empty
// is absent.
func (flags *Flags) Read(cmd *cobra.Command) (_ api.Declaration, err error) {
	flags.Set, err = Read(cmd.InOrStdin(), flags.Files)
	if err != nil {
		return api.Declaration{}, err
	}
	flags.Set.PrintSkipped(cmd.ErrOrStderr())
	for _, read := range flags.Set.each() {
		// The member receives parsed definitions and never sees the files, so warnings about their text must come from
		// here.
		output.PrintWarnings(cmd.ErrOrStderr(), read.Kind(), read.Name(), read.Warnings())
	}
	return flags.Set.declaration(flags.scope, flags.prune, flags.allowEmpty)
}
