package settingcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
)

// Command returns `orrery setting` with its subcommands.
func Command() *cobra.Command {
	cmd := command.Group("setting", "Show and change the settings of the cluster",
		verbs.List("list", "List the settings, with their values and defaults", false, listSettings, settingTable),
		getCommand(), setCommand(), resetCommand())
	cmd.Long = "Show and change the settings that all members share, such as the time zone and the retention of the\n" +
		"history. For the configuration of one member, see `orrery agent --help`."
	return cmd
}

// settingView is a setting as `setting list` and `setting get` show it. Its values have the form that `setting set`
// accepts.
type settingView struct {
	Name        string `json:"name"`
	Value       string `json:"value"`
	Default     string `json:"default"`
	Description string `json:"description"`
}

func (s setting) view(all client.Settings) settingView {
	return settingView{s.name, s.valueIn(all), s.valueIn(defaultSettings()), s.description}
}

func listSettings(c *client.Client, ctx context.Context) (views []settingView, err error) {
	all, err := c.Settings(ctx)
	for _, s := range clusterSettings {
		views = append(views, s.view(all))
	}
	return views, err
}

func settingTable(all []settingView) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "VALUE", "DEFAULT", "DESCRIPTION"}}
	for _, v := range all {
		t.Add(v.Name, output.OrDash(v.Value), output.OrDash(v.Default), v.Description)
	}
	return t
}

func getCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:               "get NAME",
		Short:             "Print the value of a setting",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: command.CompleteWords(settingNames()...),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		s, err := findSetting(names[0])
		if err != nil {
			return err
		}
		return output.Show(cmd, out, func(ctx context.Context) (settingView, error) {
			all, err := c.Settings(ctx)
			return s.view(all), err
		}, func(v settingView) printer.Table { return printer.Table{Rows: [][]string{{v.Value}}} })
	})
	out.AddTo(cmd, false)
	return cmd
}

func setCommand() *cobra.Command {
	var yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set NAME VALUE | NAME=VALUE…",
		Short: "Change settings",
		Long: "Change settings atomically. Settings that you do not name are left alone, so concurrent changes to them\n" +
			"are not lost. `setting list` describes all settings. Needs the role admin.\n\n" +
			"A change that deletes history or moves jobs asks for confirmation. Without a terminal, it needs --yes.",
		Example: "  orrery setting set history_max_age 90d\n" +
			"  orrery setting set lost_after=2m heartbeat_every=5s",
		Args:              command.CheckArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: completeSetting,
	}, func(cmd *cobra.Command, c *client.Client, args []string) error {
		changes, err := parseSettings(args)
		if err != nil {
			return err
		}
		return changeSettings(cmd, c, changes, yes)
	})
	prompt.AddYesFlag(cmd, &yes)
	return cmd
}

// completeSetting completes the arguments of `setting set`: first the name of a setting, and then its value.
func completeSetting(_ *cobra.Command, args []string, _ string) (words []string, _ cobra.ShellCompDirective) {
	switch len(args) {
	case 0:
		words = settingNames()
	case 1:
		s, _ := findSetting(args[0])
		words = s.kind.choices
	}
	return words, cobra.ShellCompDirectiveNoFileComp
}

// parseSettings parses NAME VALUE, or any number of NAME=VALUE.
func parseSettings(args []string) (client.Settings, error) {
	if len(args) == 2 && !strings.Contains(args[0], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	changes := client.Settings{}
	for _, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		s, err := findSetting(name)
		switch {
		case err != nil:
			return nil, err
		case text == "":
			// In a script, NAME="$UNSET" must not reset a setting: the default retention, for example, may delete
			// history.
			return nil, exit.Usagef("expected %s=VALUE; for its default, run orrery setting reset %[1]s", s.name)
		case changes[s.field()] != nil:
			return nil, exit.Usagef("%s is given twice", s.name)
		}
		value, err := s.kind.parse(text)
		if err != nil {
			return nil, exit.Usagef("%s: %w", s.name, err)
		}
		changes[s.field()], _ = json.Marshal(value) // cannot fail for a string, number, boolean or list of strings
	}
	return changes, nil
}

func resetCommand() *cobra.Command {
	var yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:               "reset NAME…",
		Short:             "Reset settings to their defaults",
		Args:              command.CheckArgs(cobra.MinimumNArgs(1)),
		ValidArgsFunction: command.CompleteWords(settingNames()...),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		changes := client.Settings{}
		for _, name := range names {
			s, err := findSetting(name)
			if err != nil {
				return err
			}
			changes[s.field()] = nil
		}
		return changeSettings(cmd, c, changes, yes)
	})
	prompt.AddYesFlag(cmd, &yes)
	return cmd
}

// changeSettings confirms and applies changes, in which a nil value resets a setting. It prints each new value with the
// former one, so that the user can undo the change.
func changeSettings(cmd *cobra.Command, c *client.Client, changes client.Settings, yes bool) error {
	if err := confirmSettings(cmd, c, changes, yes); err != nil {
		return err
	}
	before, after, err := c.ChangeSettings(cmd.Context(), changes)
	if err != nil {
		return err
	}
	for _, s := range clusterSettings {
		if _, changed := changes[s.field()]; !changed {
			continue
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s is %s (was %s)\n", s.name, output.OrDash(s.valueIn(after)),
			output.OrDash(s.valueIn(before)))
	}
	return nil
}

func settingNames() []string {
	return output.FormatEach(clusterSettings, func(s setting) string { return s.name })
}

// findSetting returns the setting with a name, or a usage error. It also accepts the API's name, such as "zone", and
// hyphens for underscores, as in an agent's configuration.
func findSetting(name string) (setting, error) {
	for _, s := range clusterSettings {
		if s.name == strings.ReplaceAll(name, "-", "_") || s.field() == name {
			return s, nil
		}
	}
	names := settingNames()
	if near := lookup.DidYouMean(name, names); near != "" {
		return setting{}, exit.Usagef("no setting %q%s", name, near)
	}
	return setting{}, exit.Usagef("no setting %q: expected one of %s", name, strings.Join(names, ", "))
}
