//go:build !wasip1

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// outputFlags holds the output flags: a table for people, JSON or YAML for programs.
type outputFlags struct {
	format string
	watch  bool
	every  time.Duration
	after  func() // prints notes after each result; may be nil

	withCSV bool // the command also accepts the forms of CSV, and writes them itself
	cost    bool // plain CSV has the columns of the cost
}

// addFlags adds --output, and also --watch if the result can change.
func (s *outputFlags) addFlags(cmd *cobra.Command, changes bool) {
	cmd.Flags().StringVarP(&s.format, "output", "o", "table", "output format: "+s.describeFormats())
	completeFlag(cmd, "output", s.formats()...)
	if s.withCSV {
		cmd.Flags().BoolVar(&s.cost, "cost", false, "add CPU time and memory to -o csv; the other formats always have them")
	}
	if changes {
		cmd.Flags().BoolVarP(&s.watch, "watch", "w", false, "refresh the output until interrupted")
		cmd.Flags().DurationVar(&s.every, "every", 2*time.Second, "refresh interval of --watch")
	}
}

func (s *outputFlags) formats() []string {
	if s.withCSV {
		return []string{"table", formatCSV, formatExcelCSV, "json", "yaml"}
	}
	return []string{"table", "json", "yaml"}
}

func (s *outputFlags) describeFormats() string {
	all := s.formats()
	return strings.Join(all[:len(all)-1], ", ") + " or " + all[len(all)-1]
}

// setDefault changes the default format.
func (s *outputFlags) setDefault(cmd *cobra.Command, format string) {
	s.format = format
	cmd.Flags().Lookup("output").DefValue = format
}

// show prints the result of fetch in the requested format, repeatedly with --watch.
func show[T any](
	cmd *cobra.Command, s outputFlags, fetch func(context.Context) (T, error), tabulate func(T) printer.Table,
) error {
	if s.format != "table" && s.format != "json" && s.format != "yaml" {
		return usagef("--output %q: expected %s", s.format, s.describeFormats())
	}
	if s.watch && s.every < 100*time.Millisecond {
		return usagef("--every %s: expected at least 100ms", s.every)
	}
	for {
		value, err := fetch(cmd.Context())
		if err != nil {
			return err
		}
		if err := writeAs(cmd.OutOrStdout(), s.format, value, tabulate); err != nil {
			return err
		}
		if s.after != nil {
			s.after()
		}
		if !s.watch {
			return nil
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(s.every):
			fmt.Fprintln(cmd.OutOrStdout())
		}
	}
}

// listCommand returns a command without arguments that shows the result of fetch. changes is as in
// [outputFlags.addFlags].
func listCommand[T any](
	use, short string,
	changes bool,
	fetch func(*client.Client, context.Context) (T, error),
	tabulate func(T) printer.Table,
) *cobra.Command {
	var s outputFlags
	cmd := withClient(
		&cobra.Command{Use: use, Short: short, Args: checkArgs(cobra.NoArgs)},
		func(cmd *cobra.Command, c *client.Client, _ []string) error {
			return show(cmd, s, func(ctx context.Context) (T, error) { return fetch(c, ctx) }, tabulate)
		},
	)
	s.addFlags(cmd, changes)
	return cmd
}

func writeAs[T any](w io.Writer, format string, value T, tabulate func(T) printer.Table) error {
	if v := reflect.ValueOf(&value).Elem(); v.Kind() == reflect.Slice && v.IsNil() {
		v.Set(reflect.MakeSlice(v.Type(), 0, 0)) // not null
	}
	switch format {
	case "json":
		return writeJSON(w, value)
	case "yaml":
		return writeYAML(w, value)
	}
	return tabulate(value).Print(w)
}

func writeJSON(w io.Writer, value any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(value)
}

// writeYAML uses the same names and order as JSON.
func writeYAML(w io.Writer, value any) error {
	text, err := yaml.Marshal(value)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}

// orDash formats a table cell, with a dash for the zero value.
func orDash[T comparable](value T) string {
	if value == *new(T) {
		return "-"
	}
	return fmt.Sprint(value)
}

// confirm asks for confirmation before something that cannot be undone. It does not ask if yes is
// set or stdin is not a terminal.
func confirm(cmd *cobra.Command, yes bool, question string) error {
	if yes || printer.Terminal(cmd.InOrStdin()) == nil {
		return nil
	}
	if answer := ask(cmd, question+" [y/N]"); answer != "y" && answer != "yes" {
		return errAborted
	}
	return nil
}

var errAborted = exitError{exitFailed, errors.New("aborted: nothing was changed")}

// ask prints a question and returns the answer in lower case.
func ask(cmd *cobra.Command, question string) string {
	fmt.Fprint(cmd.ErrOrStderr(), question, " ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return strings.ToLower(strings.TrimSpace(answer))
}

func yesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}
