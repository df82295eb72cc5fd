// Package usage has what the command lines of orrery and sim share: running a command, the list of flags in the
// help, errors for unknown flags, and the version.
package usage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Execute runs root with the given arguments. It returns soon after ctx is cancelled or a write to stdout
// fails, for example on a closed pipe or a full disk.
func Execute(ctx context.Context, root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out := &output{Writer: stdout, failed: cancel}
	root.SetArgs(append([]string{}, args...)) // cobra reads os.Args if it gets nil
	root.SetIn(stdin)
	root.SetOut(out)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if out.err != nil {
		return fmt.Errorf("write the output: %w", out.err)
	}
	return err
}

// output is a command's stdout. A failed write cancels the command.
type output struct {
	io.Writer
	failed func()
	err    error
}

// Unwrap lets package printer find the terminal.
func (o *output) Unwrap() io.Writer { return o.Writer }

func (o *output) Write(b []byte) (int, error) {
	if o.err != nil {
		return 0, o.err
	}
	n, err := o.Writer.Write(b)
	if err != nil {
		o.err = err
		o.failed()
	}
	return n, err
}

// maxFlagsListed is how many flags an error lists: about three lines.
const maxFlagsListed = 24

// FlagError adds advice to an error about a flag. An unknown flag gets the one with the nearest name, or else a list
// of the command's flags, without the common ones.
func FlagError(cmd *cobra.Command, err error, common ...string) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var all, own []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			all = append(all, f.Name)
			if f.Name != "help" && !slices.Contains(common, f.Name) {
				own = append(own, "--"+f.Name)
			}
		})
		name := unknown.GetSpecifiedName()
		if near := check.Nearest(name, all); near != "" && len(name) > 1 {
			return fmt.Errorf("%w: did you mean --%s?", err, near)
		}
		if len(own) > 0 && len(own) <= maxFlagsListed && !cmd.HasSubCommands() {
			err = fmt.Errorf("%w: expected %s", err, check.OrList(own))
		}
	}
	return fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())
}
