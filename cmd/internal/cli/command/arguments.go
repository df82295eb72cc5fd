package command

import (
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// CheckArgs wraps one of cobra's checks of arguments, so that a failure is a usage error which shows the expected form
// of the command.
func CheckArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return exit.Usagef("expected %q; see %s --help",
				strings.TrimSuffix(cmd.UseLine(), " [flags]"), cmd.CommandPath())
		}
		return nil
	}
}

// NoArgs returns a check that rejects any argument with a usage error. format is the advice in that error, and %s in it
// stands for the first argument, as in "did you mean -f %s?".
func NoArgs(format string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return exit.Usagef("unexpected argument %q: %s", args[0], strings.ReplaceAll(format, "%s", args[0]))
		}
		return nil
	}
}

// EnumOf returns the permitted values of a field of the API type T, from the field's struct tag "enum". field is the
// name in Go.
func EnumOf[T any](field string) []string {
	f, _ := reflect.TypeFor[T]().FieldByName(field)
	return strings.Split(f.Tag.Get("enum"), ",")
}

// CompleteFlag makes a shell offer fixed words as the values of a flag, which cmd must already have.
func CompleteFlag(cmd *cobra.Command, name string, words ...string) {
	_ = cmd.RegisterFlagCompletionFunc(name, CompleteWords(words...))
}

// CompleteWords returns a shell completion that offers the given words, and no file names.
func CompleteWords(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}
