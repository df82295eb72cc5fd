package output

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// PrintOnSuccess prints text as a line on stderr if err is nil. It returns err.
func PrintOnSuccess(cmd *cobra.Command, err error, text string) error {
	if err == nil {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	return err
}

// PrintWarnings prints each warning about a definition on its own line, as in "warning: job backup: TEXT". It escapes
// control characters in the name and the warnings.
func PrintWarnings(w io.Writer, kind, name string, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "warning: %s %s: %s\n", kind, printer.Plain(name), printer.Plain(warning))
	}
}
