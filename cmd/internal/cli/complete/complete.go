package complete

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// CommonFlags registers completions in the whole tree for the flags that mean the same in every command, such as --job
// and --scope. A completion that a command has registered itself takes precedence.
func CommonFlags(root *cobra.Command) {
	reasons := output.FormatEach(execution.Reasons, func(r execution.Reason) string { return string(r) })
	byFlag := map[string]cobra.CompletionFunc{
		"cause":  List(command.CompleteWords(command.EnumOf[api.Execution]("Cause")...)),
		"job":    Names(lookup.JobNames),
		"member": Names(lookup.MemberNames),
		"output": command.CompleteWords("yaml", "json"),
		"param":  completeParams,
		"reason": List(command.CompleteWords(reasons...)),
		"scope":  Names(lookup.ScopeNames),
		"state":  List(command.CompleteWords(ExecutionStates...)),
	}
	command.Walk(root, func(cmd *cobra.Command) {
		for name, complete := range byFlag {
			// An error only means that the command lacks the flag, or has its own completion for it.
			_ = cmd.RegisterFlagCompletionFunc(name, complete)
		}
	})
}

// List turns the completion of one value into the completion of a comma-separated list. After "failed," it offers
// "failed,lost", but not "failed,failed".
func List(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) (lists []string, directive cobra.ShellCompDirective) {
		before := typed[:strings.LastIndex(typed, ",")+1]
		entries, directive := complete(cmd, args, typed[len(before):])
		for _, entry := range entries {
			if !slices.Contains(strings.Split(before, ","), entry) {
				lists = append(lists, before+entry)
			}
		}
		return lists, directive
	}
}

// ShellSafe matches the names that have no special meaning in any shell. Only such names are offered as completions:
// completion scripts expand what they receive, and no quoting works in all shells.
var ShellSafe = regexp.MustCompile(`^[\pL\pN_][\pL\pM\pN_.:@/+-]*$`)

// Names returns a completion that offers the names which list fetches from the cluster. It connects with the flags that
// the user has typed so far, and offers nothing if the request fails or exceeds [lookup.Timeout].
func Names(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		c, err := connect.DialFromFlags(cmd)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), lookup.Timeout)
		defer cancel()
		names, err := list(ctx, c)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return slices.DeleteFunc(names, func(name string) bool {
			return !ShellSafe.MatchString(name)
		}), cobra.ShellCompDirectiveNoFileComp
	}
}

// FirstName is like [Names], but completes only the first argument of a command.
func FirstName(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	complete := Names(list)
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

// completeParams completes -p NAME=VALUE for the job that the first argument names. Before the "=", it offers the job's
// parameters that are not given yet. After the "=", it offers the values that the parameter accepts.
func completeParams(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	name, _, hasName := strings.Cut(typed, "=")
	given, _ := cmd.Flag("param").Value.(command.Values)
	words, directive := Names(func(ctx context.Context, c *client.Client) ([]string, error) {
		params, err := paramsOf(ctx, c, args[0])
		switch {
		case !hasName:
			return slices.DeleteFunc(slices.Sorted(maps.Keys(params)), func(name string) bool {
				_, has := given[name]
				return has
			}), err
		case params[name].Type == "boolean":
			return []string{"true", "false"}, err
		}
		return params[name].Choices, err
	})(cmd, args, typed)
	if hasName {
		return output.FormatEach(words, func(value string) string { return name + "=" + value }), directive
	}
	return output.FormatEach(words, func(name string) string { return name + "=" }),
		directive | cobra.ShellCompDirectiveNoSpace
}

// paramsOf returns the parameters of the job called name. If there is no such job, it takes name as the ID of an
// execution, and returns the parameters of that execution's job.
func paramsOf(ctx context.Context, c *client.Client, name string) (map[string]api.Param, error) {
	job, err := c.Job(ctx, name)
	if check.CodeOf(err) == check.NotFound {
		if why, unknown := lookup.ExplainExecution(ctx, c, []string{name}); unknown == nil {
			job, err = c.Job(ctx, why.JobName)
		}
	}
	return job.RunParams(), err
}

// ExecutionStates are the values of --state that help and completion offer.
var ExecutionStates = append([]string{api.StateWaiting}, command.EnumOf[api.Execution]("State")...)
