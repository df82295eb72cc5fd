package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const (
	extension = ".scenario"
	stdin     = "-" // the argument that stands for standard input
	stdinName = "standard input"
)

// maxScenario limits a file, in bytes. Standard input may never end.
const maxScenario = 1 << 20

// load reads the scenarios named by the arguments, each once: files with or without their
// extension, folders with everything below them, or standard input. If something is not on
// disk, it looks among the scenarios embedded in the program. The error has one line per
// problem; scenarios that could be read are returned with it.
func load(args []string, in io.Reader) ([]*scenario.Scenario, error) {
	var all []*scenario.Scenario
	var errs []error
	seen := map[source]bool{}
	for _, arg := range args {
		sources, err := find(arg)
		errs = append(errs, err)
		for _, at := range sources {
			if seen[at] {
				continue
			}
			seen[at] = true
			s, err := read(at, in)
			errs = append(errs, err)
			if err == nil {
				all = append(all, s)
			}
		}
	}
	return all, errors.Join(errs...)
}

// loadSet reads the scenarios named by the arguments, or all scenarios if there are none,
// and returns those that belong to the set; "" stands for any.
func loadSet(args []string, set string, in io.Reader) ([]*scenario.Scenario, error) {
	if len(args) == 0 {
		args = []string{allScenarios}
	}
	all, err := load(args, in)
	if err != nil || set == "" {
		return all, err
	}
	var chosen []*scenario.Scenario
	there := map[string]bool{}
	for _, s := range all {
		for _, name := range s.Sets {
			there[name] = true
		}
		if slices.Contains(s.Sets, set) {
			chosen = append(chosen, s)
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("--set %s: none of %s is in it; their sets: %s", set, plural(len(all), "scenario"), names(there))
	}
	return chosen, nil
}

// loadPlain reads the scenarios of a set that break no rule on purpose. The others say
// nothing about the product.
func loadPlain(args []string, set string, in io.Reader) ([]*scenario.Scenario, error) {
	all, err := loadSet(args, set, in)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s *scenario.Scenario) bool { return len(s.MustBreaks) > 0 })
	if len(all) == 0 {
		return nil, errNoPlain
	}
	return all, nil
}

// errNoPlain is the error for a selection without plain scenarios.
var errNoPlain = errors.New("all of these scenarios must break a promise; use sim mutants for them")

// namedBy returns whether a scenario was named itself, rather than through a folder or a
// set.
func namedBy(args []string, set string) func(*scenario.Scenario) bool {
	return func(s *scenario.Scenario) bool {
		return set == "" && slices.ContainsFunc(args, func(arg string) bool {
			return argument(s) == arg || title(s) == fileTitle(filepath.Clean(arg))
		})
	}
}

// source locates the text of a scenario.
type source struct {
	path  string // stdin: standard input
	inner bool   // embedded in the program, not on disk
}

// find returns the scenarios that an argument names, sorted.
func find(arg string) ([]source, error) {
	if arg == stdin {
		return []source{{path: stdin}}, nil
	}
	path := filepath.Clean(arg)
	for _, candidate := range []string{path, path + extension} {
		info, err := os.Stat(candidate)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, fmt.Errorf("read scenario: %w", err)
		case info.IsDir():
			return within(candidate)
		default:
			return []source{{path: candidate}}, nil
		}
	}
	if sources := inner(path); len(sources) > 0 {
		return sources, nil
	}
	return nil, missing(arg, path)
}

// missing is the error for a scenario that does not exist. It says how to list the
// existing ones.
func missing(arg, path string) error {
	err := fmt.Errorf("%s: no such scenario: no file, with or without %s, and no folder has this name", arg, extension)
	folder := filepath.Dir(path)
	if others, _ := within(folder); len(others) > 0 || len(inner(folder)) > 0 {
		return fmt.Errorf("%w; see sim list %s", err, folder)
	}
	return fmt.Errorf("%w; see sim list", err)
}

func within(folder string) ([]source, error) {
	paths, err := text.Files(folder, extension)
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("%s: no scenario in this folder: want files ending in %s", folder, extension)
	}
	var sources []source
	for _, path := range paths {
		sources = append(sources, source{path: path})
	}
	return sources, err
}

func read(at source, in io.Reader) (*scenario.Scenario, error) {
	name, data, err := at.text(in)
	if err != nil {
		return nil, err
	}
	s, err := scenario.Parse(name, data)
	if err != nil {
		return nil, err
	}
	return s, sim.Check(s)
}

// text reads the scenario, and returns the name to use in errors.
func (p source) text(in io.Reader) (name string, data []byte, err error) {
	switch {
	case p.path == stdin:
		data, err = text.Read(in, stdinName, maxScenario)
		return stdinName, data, err
	case p.inner:
		data, err = fs.ReadFile(scenarios.Files, below(p.path))
	default:
		data, err = text.ReadFile(p.path, maxScenario)
	}
	return filepath.ToSlash(p.path), data, err
}

// title is the name of a scenario as users type it.
func title(s *scenario.Scenario) string { return fileTitle(s.Name) }

func fileTitle(path string) string { return strings.TrimSuffix(filepath.ToSlash(path), extension) }

// again returns the command that reproduces a run.
func again(o *outcome) string {
	line := fmt.Sprintf("%s run %s --seed %d%s", called(), argument(o.scenario), o.seed, o.way.flags)
	if o.diverge != "" {
		line += " --twice"
	}
	return line
}

// allScenarios is the folder of the product's scenarios: on disk in a checkout, otherwise
// embedded in the program.
const allScenarios = "scenarios"

// below returns the path of a scenario or folder within [scenarios.Files], or "" if it is
// not in there.
func below(file string) string {
	file = filepath.ToSlash(file)
	if file == allScenarios {
		return "."
	}
	name, _ := strings.CutPrefix(file, allScenarios+"/")
	if name == file {
		return ""
	}
	return name
}

// inner lists embedded scenarios, sorted: the one called file, with or without extension,
// or all in the folder file.
func inner(file string) []source {
	name := below(file)
	var sources []source
	for _, root := range []string{name, name + extension} {
		// Missing paths and "" have no scenarios.
		_ = fs.WalkDir(scenarios.Files, root, func(at string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				sources = append(sources, source{path: filepath.FromSlash(path.Join(allScenarios, at)), inner: true})
			}
			return err
		})
	}
	return sources
}

// isInner reports whether a scenario is an embedded one.
func isInner(s *scenario.Scenario) bool {
	_, err := os.Stat(s.Name)
	return errors.Is(err, fs.ErrNotExist) && len(inner(title(s))) > 0
}

func listCommand() *cobra.Command {
	var set string
	cmd := &cobra.Command{
		Use:   "list [SCENARIO…]",
		Short: "List scenarios with a description",
		Long: "list prints one line per scenario: cluster size, length, sets and description. Without an argument\n" +
			"it lists the folder scenarios. If there is no such folder, it lists the scenarios built into this\n" +
			"program, which run in any folder; sim show prints them.",
		RunE: func(cmd *cobra.Command, args []string) error {
			scenarios, err := loadSet(args, set, cmd.InOrStdin())
			w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
			for _, s := range scenarios {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", title(s), plural(s.Members.Servers, "server"), plural(s.Members.Agents, "agent"),
					s.Lasts, strings.Join(s.Sets, ", "), firstSentence(s))
			}
			err = errors.Join(w.Flush(), err)
			if slices.ContainsFunc(scenarios, isInner) {
				fmt.Fprintln(cmd.ErrOrStderr(), "these scenarios are built into this program; sim show prints one")
			}
			return err
		},
	}
	addSetFlag(cmd, &set)
	return cmd
}

// firstSentence returns the first sentence of a scenario's description.
func firstSentence(s *scenario.Scenario) string {
	text := strings.Join(strings.Fields(s.About), " ")
	if sentence, _, found := strings.Cut(text, ". "); found {
		return sentence + "."
	}
	return text
}

func checkCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "check SCENARIO…",
		Short: "Check scenario files for errors",
		Args:  needScenario,
		RunE: func(cmd *cobra.Command, args []string) error {
			scenarios, err := load(args, cmd.InOrStdin())
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%s, no errors\n", plural(len(scenarios), "scenario"))
			}
			return err
		},
	}
}

func showCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show SCENARIO",
		Short: "Print the text of a scenario",
		Long: "show prints the text of a scenario. Use it to read a scenario that is built into this program, or to\n" +
			"start a new one from it.",
		Example: "  sim show scenarios/leader-failover > mine.scenario",
		Args:    cobra.MatchAll(needScenario, oneScenario),
		RunE: func(cmd *cobra.Command, args []string) error {
			sources, err := find(args[0])
			switch {
			case err != nil:
				return err
			case len(sources) != 1:
				return severalIn(args[0], len(sources))
			}
			_, text, err := sources[0].text(cmd.InOrStdin())
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
}
