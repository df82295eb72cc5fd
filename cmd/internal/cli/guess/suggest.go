package guess

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	maxSuggestions = 4 // more are no quicker to read than the help
	maxSearchWords = 4 // later ones are arguments
)

// UnknownCommand returns the error for words, at least one, that name no subcommand of parent.
func (v Vocabulary) UnknownCommand(parent *cobra.Command, words []string) error {
	unknown := fmt.Errorf("unknown command %q", words[0])
	if lines := v.suggest(parent, words); len(lines) > 0 {
		return didYouMean(unknown, lines)
	}
	terms := searchTerms(words)
	further := "see " + parent.CommandPath() + " --help"
	if len(terms) > 0 {
		further += ", or search with " + parent.Root().Name() + " manual " + strings.Join(terms, " ")
	}
	var related printer.Table
	for _, cmd := range v.search(parent.Root(), terms) {
		related.Add("  "+cmd.CommandPath(), cmd.Short)
	}
	if related.Rows == nil {
		return fmt.Errorf("%w; %s", unknown, further)
	}
	return fmt.Errorf("%w; these may be related:\n%s%s", unknown, related.Text(0), further)
}

// suggest returns the command lines that words below parent may stand for, the likeliest first.
func (v Vocabulary) suggest(parent *cobra.Command, words []string) []string {
	root, word := parent.Root(), words[0]
	meant := parent
	if parent == root && len(words) > 1 {
		meant = cmp.Or(v.group(root, words[1]), root)
	}
	known := slices.Concat(v.pointers(root, word), paths(v.likeliestFirst(withVerb(root, word))...))
	inGroup := below(meant, known)
	if len(inGroup) == 0 && slices.Contains(v.Implied, meant.Name()) { // people mix up these groups
		for _, name := range v.Implied {
			inGroup = append(inGroup, below(child(root, name), known)...)
		}
	}
	near := nearest(meant, word)
	switch {
	case len(inGroup) > 0:
		return inGroup
	case isGet(root, word) && child(meant, "list") != nil:
		return paths(child(meant, "list"))
	case near != nil:
		return paths(near)
	}
	return nil
}

// below returns the command lines that begin with a command.
func below(cmd *cobra.Command, lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return !strings.HasPrefix(line+" ", cmd.CommandPath()+" ")
	})
}

// pointers returns the command lines that people search for with what was typed.
func (v Vocabulary) pointers(root *cobra.Command, typed string) (lines []string) {
	for _, line := range slices.Sorted(maps.Keys(v.Pointers)) {
		if slices.Contains(v.Pointers[line], typed) || slices.Contains(v.Pointers[line], singular(typed)) {
			lines = append(lines, root.Name()+" "+line)
		}
	}
	return lines
}

// nearest returns the subcommand of which a word is the start or a misspelling, or nil.
func nearest(parent *cobra.Command, word string) *cobra.Command {
	var names []string
	for _, cmd := range parent.Commands() {
		if cmd.Hidden {
			continue
		}
		if len(word) > 1 && strings.HasPrefix(cmd.Name(), word) {
			return cmd
		}
		names = append(names, cmd.Name())
	}
	return child(parent, check.Nearest(word, names))
}

// term matches a word that is worth a search, and can be pasted into any shell.
var term = regexp.MustCompile(`\pL{3,30}`)

func searchTerms(words []string) []string {
	return term.FindAllString(strings.ToLower(strings.Join(words, " ")), maxSearchWords)
}

// search returns the commands whose names and descriptions fit some terms best.
func (v Vocabulary) search(root *cobra.Command, terms []string) []*cobra.Command {
	scores := map[*cobra.Command]int{}
	all := descendants(root)
	for _, cmd := range all {
		for i, term := range terms {
			scores[cmd] += v.relevance(cmd, term) * (len(terms) - i)
		}
	}
	all = slices.DeleteFunc(v.likeliestFirst(all), func(cmd *cobra.Command) bool { return scores[cmd] == 0 })
	slices.SortStableFunc(all, func(a, b *cobra.Command) int { return scores[b] - scores[a] })
	return all[:min(len(all), maxSuggestions)]
}

// relevance rates how well a term fits a command, from 0. Names count more than descriptions.
func (v Vocabulary) relevance(cmd *cobra.Command, term string) int {
	root := cmd.Root()
	mentions := func(text string) bool { return strings.Contains(" "+strings.ToLower(text), " "+singular(term)) }
	switch {
	case cmd.Name() == term, cmd.HasAlias(term), !cmd.HasSubCommands() && len(below(cmd, v.pointers(root, term))) > 0:
		return 8
	case v.group(root, term) == cmd.Parent(), strings.Contains(cmd.Name(), singular(term)):
		return 4
	case mentions(cmd.Short):
		return 2
	case mentions(cmd.Long):
		return 1
	}
	return 0
}

// descendants returns the commands below parent, except hidden ones.
func descendants(parent *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range parent.Commands() {
		if !cmd.Hidden {
			all = append(append(all, cmd), descendants(cmd)...)
		}
	}
	return all
}

// FlagError adds to an error about a flag of cmd what may have been meant.
func (v Vocabulary) FlagError(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return usage.FlagError(cmd, err)
	}
	name := unknown.GetSpecifiedName()
	typed := "--" + name
	if unknown.GetSpecifiedShortnames() != "" {
		typed = "-" + name
	}
	meant := v.pointers(cmd.Root(), strings.Join(reading{cmd, []string{typed}}.words(), " "))
	for _, flag := range slices.Sorted(maps.Keys(v.Flags)) {
		if f := cmd.Flag(flag); f != nil && !f.Hidden && slices.Contains(v.Flags[flag], name) {
			meant = append(meant, "--"+flag)
		}
	}
	if meant == nil && takesArgument(cmd, name) {
		return fmt.Errorf("%w: that is an argument, as in %s", err, cmd.UseLine())
	}
	if meant == nil {
		return usage.FlagError(cmd, err, slices.Collect(maps.Keys(v.CommonFlags))...)
	}
	return didYouMean(err, meant)
}

// placeholder matches the name of an argument in a command's usage.
var placeholder = regexp.MustCompile(`[A-Z]{2,}`)

func takesArgument(cmd *cobra.Command, name string) bool {
	return slices.Contains(placeholder.FindAllString(cmd.Use, -1), strings.ToUpper(name))
}

// OtherReading returns what a line that has failed may also stand for, or "". "run list" runs the job list, but if
// there is none, it was meant to list executions.
func (v Vocabulary) OtherReading(root *cobra.Command, line []string) string {
	words := leadingWords(line)
	tried, _, _ := root.Find(v.Resolve(root, line))
	if len(words) < 2 || tried.HasSubCommands() { // a group has made its own suggestions
		return ""
	}
	r, isPair := v.readPair(root, words)
	group := v.group(root, words[0])
	switch {
	case isPair && (r.cmd == tried || r.cmd == tried.Parent() || r.cmd.Hidden):
		return ""
	case isPair:
		return r.cmd.CommandPath()
	case group != nil: // run watch
		return check.OrList(below(group, v.pointers(root, words[1])))
	case isGet(root, words[0]) && singular(words[1]) != words[1]: // get events
		return check.OrList(v.pointers(root, words[1]))
	}
	return ""
}

func paths(all ...*cobra.Command) (lines []string) {
	for _, cmd := range all {
		lines = append(lines, cmd.CommandPath())
	}
	return lines
}

func didYouMean(err error, meant []string) error {
	if len(meant) > maxSuggestions {
		meant = append(meant[:maxSuggestions-1], fmt.Sprintf("one of %d others", len(meant)-maxSuggestions+1))
	}
	return fmt.Errorf("%w: did you mean %s?", err, check.OrList(meant))
}
