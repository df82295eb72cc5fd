// Package usage has what the command lines of orrery and sim share: running a command, errors for unknown
// flags, and the version.
package usage

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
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

// FlagError adds a suggestion, or a reference to the help, to an error about a flag.
func FlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) && len(unknown.GetSpecifiedName()) > 1 {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, f.Name)
			}
		})
		if near := orrery.Nearest(unknown.GetSpecifiedName(), names); near != "" {
			return fmt.Errorf("%w: did you mean --%s?", err, near)
		}
	}
	return fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())
}
