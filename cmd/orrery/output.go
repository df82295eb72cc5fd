//go:build !wasip1

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/text/yaml"
)

// shape has the flags for the output format: a table for people, JSON or YAML for programs.
type shape struct {
	format string
	watch  bool
	every  time.Duration
}

// flags adds --output, and also --watch if the result can change.
func (s *shape) flags(cmd *cobra.Command, changes bool) {
	cmd.Flags().StringVarP(&s.format, "output", "o", "table", "output format: table, json or yaml")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
	if changes {
		cmd.Flags().BoolVarP(&s.watch, "watch", "w", false, "refresh the output until interrupted")
		cmd.Flags().DurationVar(&s.every, "every", 2*time.Second, "refresh interval of --watch")
	}
}

// preset changes the default format.
func (s *shape) preset(cmd *cobra.Command, format string) {
	s.format = format
	cmd.Flags().Lookup("output").DefValue = format
}

// table is a result for people.
type table struct {
	columns []string
	rows    [][]string
	whole   bool // it has sentences, which are not cut to the width of a terminal

	// spare lists columns to omit on a narrow terminal, in this order.
	spare []string
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// show prints the result of fetch in the requested format, repeatedly with --watch.
func show[T any](cmd *cobra.Command, s shape, fetch func(context.Context) (T, error), tabulate func(T) table) error {
	if s.format != "table" && s.format != "json" && s.format != "yaml" {
		return usagef("--output %q: expected table, json or yaml", s.format)
	}
	if s.watch && s.every < 100*time.Millisecond {
		return usagef("--every %s: expected at least 100ms", s.every)
	}
	for {
		value, err := fetch(cmd.Context())
		if err != nil {
			return err
		}
		if err := write(cmd.OutOrStdout(), s.format, value, tabulate); err != nil || !s.watch {
			return err
		}
		select {
		case <-cmd.Context().Done():
			return nil
		case <-time.After(s.every):
			fmt.Fprintln(cmd.OutOrStdout())
		}
	}
}

// listing returns a command without arguments that shows the result of fetch. changes is as in [shape.flags].
func listing[T any](use, short string, changes bool, fetch func(*client.Client, context.Context) (T, error), tabulate func(T) table) *cobra.Command {
	var s shape
	cmd := asks(&cobra.Command{Use: use, Short: short, Args: args(cobra.NoArgs)}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return show(cmd, s, func(ctx context.Context) (T, error) { return fetch(c, ctx) }, tabulate)
	})
	s.flags(cmd, changes)
	return cmd
}

func write[T any](w io.Writer, format string, value T, tabulate func(T) table) error {
	switch format {
	case "json":
		return writeJSON(w, value)
	case "yaml":
		return writeYAML(w, value)
	}
	return writeTable(w, tabulate(value))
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

// writeTable writes a table with aligned columns that fits the terminal.
func writeTable(w io.Writer, t table) error {
	_, err := io.WriteString(w, t.text(widthOf(w)))
	return err
}

// text formats the table for a terminal of the given width; 0 is unlimited. Cells cannot contain line breaks.
func (t table) text(width int) string {
	var text strings.Builder
	tw := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	var all [][]string
	for _, row := range append([][]string{t.columns}, t.rows...) {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = plain(cell)
		}
		all = append(all, cells)
	}
	if width > 0 && !t.whole {
		all = fit(all, width, t.spare)
	}
	for _, cells := range all {
		fmt.Fprintln(tw, strings.TrimRight(strings.Join(cells, "\t"), "\t"))
	}
	_ = tw.Flush() // cannot fail in memory
	return text.String()
}

// plain replaces control characters, which could move the cursor, by blanks.
func plain(text string) string {
	return strings.Map(func(r rune) rune {
		if isControl(r) {
			return ' '
		}
		return r
	}, text)
}

// instant formats a time for people; "-" if it is zero.
func instant(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(instantLayout)
}

const instantLayout = "2006-01-02 15:04:05Z"

// isInstant reports whether a cell has a time from instant.
func isInstant(cell string) bool {
	_, err := time.Parse(instantLayout, cell)
	return err == nil
}

// or replaces an empty cell by a dash.
func or(text string) string { return cmp.Or(text, "-") }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// narrowest is the width below which columns are not cut.
const narrowest = 12

// widthOf returns the width of a terminal, or 0 if w is not a terminal.
func widthOf(w io.Writer) int {
	f := terminalOf(w)
	if f == nil {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// legible is the minimum number of characters that a shortened cell should keep.
const legible = 24

// fit shortens the widest cells until the rows fit into a terminal, where possible. The first row
// has the column names. Times are never cut. If cells would become shorter than legible, it first
// omits spare columns. Shortened cells end in "…"; the other formats have the complete text.
func fit(rows [][]string, width int, spare []string) [][]string {
	widths, short := squeeze(rows, width)
	for _, name := range spare {
		if !short {
			break
		}
		if i := slices.Index(rows[0], name); i >= 0 {
			rows = without(rows, i)
			widths, short = squeeze(rows, width)
		}
	}
	for _, row := range rows {
		for i, cell := range row {
			if runes := []rune(cell); len(runes) > widths[i] {
				row[i] = string(runes[:widths[i]-1]) + "…"
			}
		}
	}
	return rows
}

// squeeze returns the width of each column. short is true if a column is narrower than legible or
// the rows still do not fit.
func squeeze(rows [][]string, width int) (widths []int, short bool) {
	widths = make([]int, len(rows[0]))
	least := make([]int, len(widths))
	total := 2 * (len(widths) - 1)
	for i := range widths {
		least[i] = narrowest
		for _, row := range rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
			if isInstant(row[i]) {
				least[i] = len(row[i])
			}
		}
		total += widths[i]
	}
	for ; total > width; total-- {
		widest := -1
		for i, w := range widths {
			if w > least[i] && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return widths, true
		}
		widths[widest]--
		short = short || widths[widest] < legible
	}
	return widths, short
}

// without returns the rows without one column.
func without(rows [][]string, column int) [][]string {
	rest := make([][]string, len(rows))
	for i, row := range rows {
		rest[i] = slices.Concat(row[:column], row[column+1:])
	}
	return rest
}

// atTerminal reports whether stdin is a terminal, so that the user can be asked.
func atTerminal(cmd *cobra.Command) bool {
	terminal, is := cmd.InOrStdin().(*os.File)
	return is && term.IsTerminal(int(terminal.Fd()))
}

// agree asks for confirmation before something that cannot be undone. It does not ask if yes is
// set, or in a script.
func agree(cmd *cobra.Command, yes bool, question string) error {
	if yes || !atTerminal(cmd) {
		return nil
	}
	fmt.Fprint(cmd.ErrOrStderr(), question, " [y/N] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return exits{exitFailed, errors.New("nothing was done")}
	}
	return nil
}

func yesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}
