package spelling

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// Synonyms maps a hidden spelling to the command that it runs, with any flags that it implies. Callers must not change
// the map.
var Synonyms = map[string]string{
	// Dkron's spellings.
	"leave":            "member leave",
	"raft remove-peer": "raft delete-peer",

	// Spellings that people guess.
	"apply":        "job apply",
	"plan":         "job plan",
	"run":          "job run",
	"why":          "execution why",
	"retry":        "execution retry",
	"job logs":     "execution logs",
	"job why":      "execution why",
	"job wait":     "execution wait",
	"job status":   "job get",
	"token revoke": "token delete",
	"pause end":    "resume",
}

// verbSynonyms maps a verb to its aliases, which apply in every group that has the verb: `job rm` and `secret rm` both
// delete.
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

// Hints maps a command that people try, but that does not exist, to the advice in its error. NAME in the advice is
// replaced by the user's first argument. Callers must not change the map.
var Hints = map[string]string{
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

// relatives maps a command to a similar command with more flags. For example, `pause --for 1h` fails with the
// suggestion to use `pause set`, which has --for.
var relatives = map[string]string{"pause": "pause set", "execution logs": "logs"}

// AddAll adds the hidden spellings of commands and flags to the tree below root, which must already have all commands.
func AddAll(root *cobra.Command) {
	find := func(path string) (cmd *cobra.Command, rest []string) {
		cmd, rest, _ = root.Find(strings.Fields(path)) // cannot fail: the tests try every entry of the tables
		return cmd, rest
	}
	for path, other := range relatives {
		cmd, _ := find(path)
		relative, _ := find(other)
		suggestFlagsOf(relative, cmd)
	}
	// The flags get their spellings first, because a synonym takes over the flags that its command has at that point.
	command.Walk(root, addFlagSynonyms)
	for path, meaning := range Synonyms {
		parent, name := find(path)
		cmd, switches := find(meaning)
		parent.AddCommand(synonymOf(cmd, name[0], switches))
	}
	for path, text := range Hints {
		parent, name := find(path)
		parent.AddCommand(hintCommand(name[0], text))
	}
	// Aliases come last, so that none takes the name of a command, a synonym or a hint.
	command.Walk(root, func(cmd *cobra.Command) {
		for _, verb := range verbSynonyms[cmd.Name()] {
			if taken, _, _ := cmd.Parent().Find([]string{verb}); taken == cmd.Parent() {
				cmd.Aliases = append(cmd.Aliases, verb)
			}
		}
	})
}

// synonymOf returns a hidden command called name that shares the flags of cmd, and runs cmd with the extra flags in
// switches. The synonym's help and errors name cmd, so that users learn the documented spelling.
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

// hintCommand returns a hidden command that accepts any arguments and flags, and always fails with the advice in text.
func hintCommand(name, text string) *cobra.Command {
	return &cobra.Command{
		Use:                name,
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && complete.ShellSafe.MatchString(args[0]) {
				// The advice must be safe to paste into a shell.
				text = strings.ReplaceAll(text, "NAME", args[0])
			}
			return exit.Usagef("there is no command %s: %s", cmd.CommandPath(), text)
		},
	}
}

// suggestFlagsOf makes the error for an unknown flag of cmd suggest the command relative, if that command has the flag.
func suggestFlagsOf(relative, cmd *cobra.Command) {
	otherwise := cmd.FlagErrorFunc()
	cmd.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		unknown, ok := errors.AsType[*pflag.NotExistError](err)
		if ok && failed == cmd && relative.Flag(unknown.GetSpecifiedName()) != nil {
			return exit.Usagef("%w: did you mean %s, which has that flag?", err, relative.CommandPath())
		}
		return otherwise(failed, err)
	})
}
