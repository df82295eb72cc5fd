package doccmd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
)

const (
	// minFrequent is how many commands must share a flag for the introduction to describe it. Rarer flags, such as --wait,
	// make no sense apart from their commands.
	minFrequent = 8
	// minBorrowed is how many flags a command must share with an earlier command to link to it. Fewer rows are quicker to
	// read again than to look up.
	minBorrowed = 3
)

// flagRow is the description of a flag. Two commands share a flag if their rows are equal.
type flagRow struct {
	name string // without dashes
	text string // a line of a Markdown table
}

// flagTables describes the flags of the reference's commands. A flag that many commands share is described once.
type flagTables struct {
	connection []flagRow          // the flags with which a command connects to a member
	frequent   []flagRow          // by name, and each name at most once
	firstUser  map[flagRow]string // the path of the first command whose table has the row
}

func newFlagTables(commands []*cobra.Command) *flagTables {
	client := &cobra.Command{}
	new(connect.Flags).AddTo(client)
	t := &flagTables{connection: visibleFlags(client), firstUser: map[flagRow]string{}}

	users := map[flagRow]int{}
	commonest := map[string]flagRow{} // by name: --output has several descriptions
	for _, c := range commands {
		for _, row := range t.rowsOf(c) {
			users[row]++
			if users[row] >= minFrequent && users[row] > users[commonest[row.name]] {
				commonest[row.name] = row
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(commonest)) {
		t.frequent = append(t.frequent, commonest[name])
	}
	return t
}

// introduction describes the flags that the tables of the commands leave out.
func (t *flagTables) introduction() string {
	return "Commands that connect to a member also take these flags:\n" + formatTable(t.connection) +
		"\nMany commands take some of these *common flags*:\n" + formatTable(t.frequent)
}

// next describes the flags of c. Call it for each command in the order of the page.
func (t *flagTables) next(c *cobra.Command) string {
	rows := t.rowsOf(c)
	var frequent, own []flagRow
	byUser := map[string][]flagRow{}
	for _, row := range rows {
		if user := t.firstUser[row]; user != "" {
			byUser[user] = append(byUser[user], row)
		}
	}
	for _, row := range rows {
		switch {
		case slices.Contains(t.frequent, row):
			frequent = append(frequent, row)
		case t.firstUser[row] == "":
			t.firstUser[row] = c.CommandPath()
			own = append(own, row)
		case len(byUser[t.firstUser[row]]) < minBorrowed:
			own = append(own, row)
		}
	}

	text := formatTable(own)
	for _, user := range slices.Sorted(maps.Keys(byUser)) {
		if len(byUser[user]) >= minBorrowed {
			text += fmt.Sprintf("\nAs in [%s](#%s): %s.\n", user, strings.ReplaceAll(user, " ", "-"), listNames(byUser[user]))
		}
	}
	if len(frequent) > 0 {
		text += fmt.Sprintf("\n[Common flags](#the-command-line): %s.\n", listNames(frequent))
	}
	return text
}

// rowsOf returns the visible flags of c, except those with which it connects to a member.
func (t *flagTables) rowsOf(c *cobra.Command) []flagRow {
	return slices.DeleteFunc(visibleFlags(c), func(row flagRow) bool { return slices.Contains(t.connection, row) })
}

func visibleFlags(c *cobra.Command) (rows []flagRow) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			rows = append(rows, describeFlag(f))
		}
	})
	return rows
}

// formatTable returns a Markdown table after an empty line, or "" if there are no rows.
func formatTable(rows []flagRow) string {
	if len(rows) == 0 {
		return ""
	}
	var table strings.Builder
	table.WriteString("\n| flag | default | description |\n|---|---|---|\n")
	for _, row := range rows {
		table.WriteString(row.text)
	}
	return table.String()
}

func listNames(rows []flagRow) string {
	var names []string
	for _, row := range rows {
		names = append(names, "`--"+row.name+"`")
	}
	return strings.Join(names, ", ")
}

// describedDefault matches a default given in a flag's description.
var describedDefault = regexp.MustCompile(` \(default:? ([^()]*)\)`)

func describeFlag(f *pflag.Flag) flagRow {
	kind, usage := pflag.UnquoteUsage(f)
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if kind != "" {
		name += " " + kind
	}
	value := ""
	if m := describedDefault.FindStringSubmatch(usage); m != nil {
		value = m[1]
		usage = strings.Replace(usage, m[0], "", 1)
	} else if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
		value = "`" + strings.Trim(f.DefValue, "[]") + "`"
	}
	escape := strings.NewReplacer("|", `\|`, "\n", " ").Replace
	return flagRow{name: f.Name, text: fmt.Sprintf("| `%s` | %s | %s |\n", name, escape(value), escape(usage))}
}
