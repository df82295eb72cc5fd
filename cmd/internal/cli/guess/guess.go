// Package guess understands command lines that were typed without a look at the help. A command is a noun and a verb,
// such as "job list". People also try plurals, the other order, a verb alone, and the words of other tools.
//
// A guess runs only if it can mean one thing. Any other gets an error that points the way. A command line that names
// a command is never changed.
package guess

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Vocabulary has the words that people try. Other words for a verb are the aliases of its commands.
type Vocabulary struct {
	// Nouns has other words for a group of commands, in the singular.
	Nouns map[string][]string

	// Implied has the groups whose verbs may stand alone, the likeliest first.
	Implied []string

	// Reads has the verbs that change nothing, so that the likeliest of several meanings may run.
	Reads []string

	// Pointers has, for a command line without the program's name, what people type in search of it: a word, or a
	// command with a flag that it lacks. It is only suggested, and never run.
	Pointers map[string][]string

	// Flags has other names for a flag, without dashes. They too are only suggested.
	Flags map[string][]string

	// CommonFlags has the flags of most commands, and whether they take a value. They may stand before a guess, and
	// errors do not list them.
	CommonFlags map[string]bool
}

// reading is one way to understand some words.
type reading struct {
	cmd  *cobra.Command
	args []string // the words that are left
}

// words returns the reading as a command line, without the program's name.
func (r reading) words() []string {
	return slices.Concat(strings.Fields(r.cmd.CommandPath())[1:], r.args)
}

// Resolve returns a command line in the spelling that root knows. It keeps the words if their meaning is not certain.
func (v Vocabulary) Resolve(root *cobra.Command, line []string) []string {
	start := v.skipCommonFlags(line)
	words := leadingWords(line[start:])
	if len(words) == 0 || child(root, words[0]) != nil {
		return line
	}
	rest := line[start+len(words):]
	if r, certain := v.read(root, words); certain {
		words = r.words()
	}
	return slices.Concat(words, line[:start], rest)
}

// skipCommonFlags returns the index after the common flags at the start of a line.
func (v Vocabulary) skipCommonFlags(line []string) (i int) {
	for i < len(line) {
		flag, _, hasValue := strings.Cut(line[i], "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		takesValue, isCommon := v.CommonFlags[name]
		if !isFlag || !isCommon {
			return i
		}
		i++
		if takesValue && !hasValue {
			i++
		}
	}
	return len(line)
}

// leadingWords returns the words before the first flag. Later ones may be the values of flags.
func leadingWords(line []string) []string {
	end := slices.IndexFunc(line, func(word string) bool { return strings.HasPrefix(word, "-") })
	if end < 0 {
		return line
	}
	return line[:end]
}

// read understands words of which the first is no command.
func (v Vocabulary) read(root *cobra.Command, words []string) (r reading, certain bool) {
	parts := append(strings.SplitN(words[0], "-", 2), words[1:]...) // list-jobs
	for _, pair := range [][]string{words, parts} {
		if r, ok := v.readPair(root, pair); ok {
			return r, true
		}
	}
	if group := v.group(root, words[0]); group != nil {
		return v.readNoun(group, words[1:]), true
	}
	return v.readVerb(root, words[0], words[1:])
}

// readPair understands a noun and a verb, in either order.
func (v Vocabulary) readPair(root *cobra.Command, words []string) (reading, bool) {
	if len(words) < 2 {
		return reading{}, false
	}
	for i, noun := range words[:2] {
		group, verb := v.group(root, noun), words[1-i]
		if group == nil {
			continue
		}
		if list := child(group, "list"); list != nil && len(words) == 2 && isGet(root, verb) { // get jobs
			return reading{cmd: list}, true
		}
		if cmd := child(group, verb); cmd != nil {
			return reading{cmd, words[2:]}, true
		}
	}
	return reading{}, false
}

func isGet(root *cobra.Command, verb string) bool {
	return slices.ContainsFunc(withVerb(root, verb), func(cmd *cobra.Command) bool { return cmd.Name() == "get" })
}

// readNoun understands a noun without a verb as its list. If that does not fit, the group explains itself.
func (v Vocabulary) readNoun(group *cobra.Command, args []string) reading {
	list := child(group, "list")
	if list != nil && list.ValidateArgs(args) == nil && (len(args) == 0 || nearest(group, args[0]) == nil) {
		return reading{list, args}
	}
	return reading{group, args}
}

// readVerb understands a verb without its noun.
func (v Vocabulary) readVerb(root *cobra.Command, verb string, args []string) (r reading, certain bool) {
	if len(args) > 0 && v.group(root, args[0]) != nil { // "disable member a" is not about two jobs
		return reading{}, false
	}
	all := v.likeliestFirst(withVerb(root, verb))
	if len(all) == 0 || !slices.Contains(v.Implied, all[0].Parent().Name()) {
		return reading{}, false
	}
	return reading{all[0], args}, len(all) == 1 || slices.Contains(v.Reads, all[0].Name())
}

// likeliestFirst moves the commands of the implied groups to the front.
func (v Vocabulary) likeliestFirst(all []*cobra.Command) []*cobra.Command {
	rank := func(cmd *cobra.Command) int {
		if i := slices.Index(v.Implied, cmd.Parent().Name()); i >= 0 {
			return i
		}
		return len(v.Implied)
	}
	slices.SortStableFunc(all, func(a, b *cobra.Command) int { return rank(a) - rank(b) })
	return all
}

// group returns the group that a noun stands for, or nil.
func (v Vocabulary) group(root *cobra.Command, noun string) *cobra.Command {
	noun = singular(noun)
	for _, cmd := range root.Commands() {
		if cmd.HasSubCommands() && (cmd.Name() == noun || slices.Contains(v.Nouns[cmd.Name()], noun)) {
			return cmd
		}
	}
	return nil
}

// singular is only good for comparing words, since it also cuts "status".
func singular(word string) string { return strings.TrimSuffix(strings.ToLower(word), "s") }

// child returns the subcommand with a name or alias, or nil.
func child(parent *cobra.Command, name string) *cobra.Command {
	for _, cmd := range parent.Commands() {
		if cmd.Name() == name || cmd.HasAlias(name) {
			return cmd
		}
	}
	return nil
}

// withVerb returns the commands of all groups that have a verb, except hidden ones.
func withVerb(root *cobra.Command, verb string) (all []*cobra.Command) {
	for _, group := range root.Commands() {
		if cmd := child(group, verb); cmd != nil && !cmd.Hidden {
			all = append(all, cmd)
		}
	}
	return all
}
