//go:build !wasip1

package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The help and the docs show one spelling of each command. This file has the others: those of earlier releases, which
// must keep working, and what people try. A guess works if it can mean only one thing, and otherwise points the way.
// The [vocabulary] combines these words, and adds those of other tools.

// synonyms maps a spelling to the command that it runs, with the switches that it implies.
var synonyms = map[string]string{
	// Released.
	"leave":            "member leave",
	"member remove":    "member delete",
	"raft remove-peer": "raft delete-peer",
	"secret remove":    "secret delete --yes", // it has never asked
	"token revoke":     "token delete",

	// Guessed.
	"apply":      "job apply",
	"plan":       "job plan",
	"run":        "job run",
	"why":        "execution why",
	"retry":      "execution retry",
	"job logs":   "execution logs",
	"job why":    "execution why",
	"job wait":   "execution wait",
	"job status": "job get",
	"pause end":  "resume",
}

// verbSynonyms has other words for a verb, in every group that has it.
var verbSynonyms = map[string][]string{
	"acknowledge": {"ack"},
	"delete":      {"rm", "remove", "del"},
	"get":         {"show", "describe", "view", "inspect"},
	"list":        {"ls"},
	"list-peers":  {"list", "ls", "peers"},
	"logs":        {"log"},
	"rename":      {"mv"},
	"reset":       {"unset"},
	"run":         {"trigger"},
}

// commandHints maps the spellings that do nothing to what they say instead. NAME stands for their first argument.
var commandHints = map[string]string{
	"job pause":           "to stop a job until you enable it, run orrery job disable NAME; to stop it for a time, add --until 2h",
	"job resume":          "to enable a job, run orrery job enable NAME; to end a pause, see orrery pause list and run orrery resume PAUSE",
	"job cancel":          cancelHint,
	"job stop":            cancelHint,
	"job create":          createHint,
	"calendar create":     createHint,
	"scope create":        createHint,
	"member add":          "on the new machine, run orrery agent with --retry-join, or with --connect for a remote worker",
	"job edit":            "run orrery job export NAME --keys orrery > job.yml, edit that file, and run orrery job apply -f job.yml",
	"booking delete":      "to cancel a booking, run orrery booking cancel NAME KEY",
	"pause create":        "run orrery pause set NAME --for 1h",
	"resource create":     "run orrery resource set NAME CAPACITY",
	"setting use-context": "to choose a cluster, set ORRERY_ADDR or pass --addr; to check it, run orrery whoami",
	"secret create":       "run orrery secret set NAME",
}

const createHint = "write its definition into a file, and run orrery job apply -f FILE"

const cancelHint = "to end its execution, run orrery execution cancel NAME; to prevent further ones, run orrery job disable NAME"

// relatives maps a command to a similar one with more flags, which an unknown flag may be meant for.
var relatives = map[string]string{"pause": "pause set", "execution logs": "logs"}

// addSpellings adds all other spellings to the complete tree of commands.
func addSpellings(root *cobra.Command) {
	find := func(path string) (cmd *cobra.Command, rest []string) {
		cmd, rest, _ = root.Find(strings.Fields(path)) // the tests try every entry
		return cmd, rest
	}
	for path, other := range relatives {
		cmd, _ := find(path)
		relative, _ := find(other)
		suggestFlagsOf(relative, cmd)
	}
	eachCommand(root, addFlagSynonyms)
	for path, meaning := range synonyms {
		parent, name := find(path)
		cmd, switches := find(meaning)
		parent.AddCommand(synonymOf(cmd, name[0], switches))
	}
	for path, text := range commandHints {
		parent, name := find(path)
		parent.AddCommand(hintCommand(name[0], text))
	}
	eachCommand(root, func(cmd *cobra.Command) {
		for _, verb := range verbSynonyms[cmd.Name()] {
			if taken, _, _ := cmd.Parent().Find([]string{verb}); taken == cmd.Parent() {
				cmd.Aliases = append(cmd.Aliases, verb)
			}
		}
	})
}

// synonymOf returns a hidden command that shares the flags of cmd and runs it. Its help and its errors name cmd.
func synonymOf(cmd *cobra.Command, name string, switches []string) *cobra.Command {
	synonym := &cobra.Command{
		Use:               name,
		Hidden:            true,
		Args:              func(_ *cobra.Command, args []string) error { return cmd.ValidateArgs(args) },
		ValidArgsFunction: cmd.ValidArgsFunction,
		RunE: func(synonym *cobra.Command, args []string) error {
			if err := cmd.Flags().Parse(switches); err != nil {
				return err
			}
			return cmd.RunE(synonym, args)
		},
	}
	synonym.Flags().AddFlagSet(cmd.Flags())
	synonym.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cmd.FlagErrorFunc()(cmd, err) })
	synonym.SetHelpFunc(func(_ *cobra.Command, args []string) { cmd.HelpFunc()(cmd, args) })
	return synonym
}

// hintCommand returns a hidden command that fails with a text, with any flags.
func hintCommand(name, text string) *cobra.Command {
	return &cobra.Command{
		Use:                name,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && completable.MatchString(args[0]) { // so that it can be pasted
				text = strings.ReplaceAll(text, "NAME", args[0])
			}
			return usagef("there is no command %s: %s", cmd.CommandPath(), text)
		},
	}
}

// suggestFlagsOf makes cmd name its relative if it gets a flag that only the relative has.
func suggestFlagsOf(relative, cmd *cobra.Command) {
	otherwise := cmd.FlagErrorFunc()
	cmd.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		unknown, ok := errors.AsType[*pflag.NotExistError](err)
		if ok && failed == cmd && relative.Flag(unknown.GetSpecifiedName()) != nil {
			return usagef("%w: did you mean %s, which has it?", err, relative.CommandPath())
		}
		return otherwise(failed, err)
	})
}
