package output

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Flags holds the flags that decide how a result is printed: Format is --output, Watch is --watch, and Every is the
// interval of --watch. A command without these flags can use Flags{Format: "table"}.
type Flags struct {
	Format    string
	Watch     bool
	Every     time.Duration
	AfterEach func() // called after each printed result, to add notes; may be nil

	WithCSV bool // set before AddTo if the command offers CSV, which it must write with WriteCSV
	cost    bool // --cost: plain CSV includes CPU time and memory
}

// AddTo adds --output to cmd. changes says that the result can change over time, and adds --watch and --every.
func (out *Flags) AddTo(cmd *cobra.Command, changes bool) {
	cmd.Flags().StringVarP(&out.Format, "output", "o", "table", "output format: "+out.describeFormats())
	command.CompleteFlag(cmd, "output", out.formats()...)
	if out.WithCSV {
		cmd.Flags().BoolVar(&out.cost, "cost", false,
			"add CPU time and memory to -o csv; the other formats always have them")
	}
	if changes {
		cmd.Flags().BoolVarP(&out.Watch, "watch", "w", false, "refresh the output until interrupted")
		cmd.Flags().DurationVar(&out.Every, "every", 2*time.Second, "refresh interval of --watch")
	}
}

func (out *Flags) formats() []string {
	if out.WithCSV {
		return []string{"table", formatCSV, formatExcelCSV, "json", "yaml"}
	}
	return []string{"table", "json", "yaml"}
}

func (out *Flags) describeFormats() string { return check.OrList(out.formats()) }

// SetDefaultFormat replaces "table" as the default of --output. Call it after [Flags.AddTo].
func (out *Flags) SetDefaultFormat(cmd *cobra.Command, format string) {
	out.Format = format
	cmd.Flags().Lookup("output").DefValue = format
}

// Show calls fetch, and prints the result on stdout as JSON, as YAML, or as the table that tabulate returns. With
// --watch it repeats both steps until one fails or the command is interrupted. Invalid flags give a usage error before
// fetch is called.
func Show[T any](
	cmd *cobra.Command, out Flags, fetch func(context.Context) (T, error), tabulate func(T) printer.Table,
) error {
	if out.Format != "table" && out.Format != "json" && out.Format != "yaml" {
		return exit.Usagef("--output %q: expected %s", out.Format, out.describeFormats())
	}
	if out.Watch && out.Every < 100*time.Millisecond {
		return exit.Usagef("--every %s: expected at least 100ms", out.Every)
	}
	for {
		value, err := fetch(cmd.Context())
		if err != nil {
			return err
		}
		if err := Write(cmd.OutOrStdout(), out.Format, value, tabulate); err != nil {
			return err
		}
		if out.AfterEach != nil {
			out.AfterEach()
		}
		if !out.Watch {
			return nil
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(out.Every):
			fmt.Fprintln(cmd.OutOrStdout())
		}
	}
}

// Write writes value once, as "json", as "yaml", or for any other format as the table that tabulate returns. tabulate
// may be nil for JSON and YAML.
func Write[T any](w io.Writer, format string, value T, tabulate func(T) printer.Table) error {
	if v := reflect.ValueOf(&value).Elem(); v.Kind() == reflect.Slice && v.IsNil() {
		v.Set(reflect.MakeSlice(v.Type(), 0, 0)) // print an empty list as [], not as null
	}
	switch format {
	case "json":
		return WriteJSON(w, value)
	case "yaml":
		return WriteYAML(w, value)
	}
	return tabulate(value).Print(w)
}

// WriteJSON writes value as indented JSON, without escaping the characters of HTML.
func WriteJSON(w io.Writer, value any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(value)
}

// WriteYAML writes value as YAML, with the same names and order of fields as in JSON.
func WriteYAML(w io.Writer, value any) error {
	text, err := yaml.Marshal(value)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}
