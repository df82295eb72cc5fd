package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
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
		return nil, fmt.Errorf("--set %s: none of %s is in this set; known sets: %s",
			set, printer.Plural(len(all), "scenario"), cmp.Or(names(there), "none"))
	}
	return chosen, nil
}

// loadPlain is loadSet without the must-break scenarios, which say nothing about the product.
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

// namedDirectly returns a function that reports whether a scenario was named directly, not through a folder or a set.
func namedDirectly(args []string, set string) func(*scenario.Scenario) bool {
	return func(s *scenario.Scenario) bool {
		return set == "" && slices.ContainsFunc(args, func(arg string) bool {
			return argument(s) == arg || title(s) == fileTitle(filepath.Clean(arg))
		})
	}
}

// source locates the text of a scenario.
type source struct {
	path    string // stdin: standard input
	builtIn bool   // embedded in the program, not on disk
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
			return scenariosIn(candidate)
		default:
			return []source{{path: candidate}}, nil
		}
	}
	if sources := builtIn(path); len(sources) > 0 {
		return sources, nil
	}
	return nil, notFound(arg, path)
}

// notFound is the error for a scenario that does not exist. It says how to list the
// existing ones.
func notFound(arg, path string) error {
	err := fmt.Errorf("%s: no such scenario: there is no folder of this name, and no file with or without %s",
		arg, extension)
	folder := filepath.Dir(path)
	if others, _ := scenariosIn(folder); len(others) > 0 || len(builtIn(folder)) > 0 {
		return fmt.Errorf("%w; see sim list %s", err, folder)
	}
	return fmt.Errorf("%w; see sim list", err)
}

func scenariosIn(folder string) ([]source, error) {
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
	case p.builtIn:
		data, err = fs.ReadFile(scenarios.Files, builtInPath(p.path))
	default:
		data, err = text.ReadFile(p.path, maxScenario)
	}
	return filepath.ToSlash(p.path), data, err
}

// title is the name of a scenario as users type it.
func title(s *scenario.Scenario) string { return fileTitle(s.Name) }

func fileTitle(path string) string { return strings.TrimSuffix(filepath.ToSlash(path), extension) }

// reproduceCommand returns the command that reproduces a run.
func reproduceCommand(o *outcome) string {
	line := fmt.Sprintf("%s run %s --seed %d%s", programName(), argument(o.scenario), o.seed, o.runner.flags)
	if o.divergence != "" {
		line += " --twice"
	}
	return line
}

// allScenarios is the folder of the product's scenarios: on disk in a checkout, otherwise
// embedded in the program.
const allScenarios = "scenarios"

// builtInPath returns the path of a scenario or folder within [scenarios.Files], or "" if it is
// not in there.
func builtInPath(file string) string {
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

// builtIn lists embedded scenarios, sorted: the one called file, with or without extension,
// or all in the folder file.
func builtIn(file string) []source {
	name := builtInPath(file)
	var sources []source
	for _, root := range []string{name, name + extension} {
		// Missing paths and "" have no scenarios.
		_ = fs.WalkDir(scenarios.Files, root, func(at string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				sources = append(sources, source{path: filepath.FromSlash(path.Join(allScenarios, at)), builtIn: true})
			}
			return err
		})
	}
	return sources
}

// isBuiltIn reports whether a scenario is an embedded one.
func isBuiltIn(s *scenario.Scenario) bool {
	_, err := os.Stat(s.Name)
	return errors.Is(err, fs.ErrNotExist) && len(builtIn(title(s))) > 0
}

func listCommand() *cobra.Command {
	var set string
	cmd := &cobra.Command{
		Use:   "list [SCENARIO…]",
		Short: "List scenarios and their descriptions",
		Long: "List scenarios with their cluster size, length, sets and description. Without SCENARIO, list the\n" +
			"folder `scenarios` or, if that folder does not exist, the scenarios that are built into sim. You can\n" +
			"run built-in scenarios from any folder, and print them with sim show.",
		RunE: func(cmd *cobra.Command, args []string) error {
			scenarios, err := loadSet(args, set, cmd.InOrStdin())
			t := printer.Table{NoTruncate: true}
			for _, s := range scenarios {
				t.Add(
					title(s),
					printer.Plural(s.Members.Servers, "server"),
					printer.Plural(s.Members.Agents, "worker"),
					s.Lasts,
					strings.Join(s.Sets, ", "),
					firstSentence(s),
				)
			}
			err = errors.Join(t.Print(cmd.OutOrStdout()), err)
			if slices.ContainsFunc(scenarios, isBuiltIn) {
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
				fmt.Fprintf(cmd.OutOrStdout(), "%s, no errors\n", printer.Plural(len(scenarios), "scenario"))
			}
			return err
		},
	}
}

func showCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "show SCENARIO",
		Short:   "Print the text of a scenario",
		Long:    "Print the text of a scenario, for example to read a built-in one or to start a new one from it.",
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
