//go:build !wasip1

package main

import (
	"context"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

// completionTimeout is how long a shell may wait for completions.
const completionTimeout = 2 * time.Second

// addCompletions completes each flag that means the same in all commands. A command's own completion takes precedence.
func addCompletions(root *cobra.Command) {
	byFlag := map[string]cobra.CompletionFunc{
		"cause":  completeList(completeWords(enumOf[api.Execution]("Cause")...)),
		"job":    completeNames(jobNames),
		"member": completeNames(memberNames),
		"output": completeWords("yaml", "json"),
		"param":  completeParams,
		"reason": completeList(
			completeWords(namesOf(orrery.Reasons, func(r orrery.Reason) string { return string(r) })...),
		),
		"scope": completeNames(scopeNames),
		"state": completeList(completeWords(executionStates...)),
	}
	eachCommand(root, func(cmd *cobra.Command) {
		for name, complete := range byFlag {
			// Fails if the command lacks the flag, or completes it already.
			_ = cmd.RegisterFlagCompletionFunc(name, complete)
		}
	})
}

// enumOf returns the values that the API documents for a field of T.
func enumOf[T any](field string) []string {
	f, _ := reflect.TypeFor[T]().FieldByName(field)
	return strings.Split(f.Tag.Get("enum"), ",")
}

// completeFlag completes a flag with fixed words.
func completeFlag(cmd *cobra.Command, name string, words ...string) {
	_ = cmd.RegisterFlagCompletionFunc(name, completeWords(words...))
}

func completeWords(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}

// completeList completes the last entry of a comma-separated list with those that it does not have yet.
func completeList(complete cobra.CompletionFunc) cobra.CompletionFunc {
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

// completable matches names without a special meaning in any shell. Completion scripts expand what
// they receive, and there is no quoting that all shells understand, so other names are not offered.
var completable = regexp.MustCompile(`^[\pL\pN_][\pL\pM\pN_.:@/+-]*$`)

// completeNames completes arguments with names from the agent.
func completeNames(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		c, err := dialFlags(cmd)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		names, err := list(ctx, c)
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return slices.DeleteFunc(names, func(name string) bool {
			return !completable.MatchString(name)
		}), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFirst is completeNames for the first argument only.
func completeFirst(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	complete := completeNames(list)
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, typed)
	}
}

// completeParams completes -p with the parameters of the job that the arguments name, and after the = with the values
// that one accepts.
func completeParams(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	name, _, hasName := strings.Cut(typed, "=")
	given, _ := cmd.Flag("param").Value.(valuesFlag)
	words, directive := completeNames(func(ctx context.Context, c *client.Client) ([]string, error) {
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
		return namesOf(words, func(value string) string { return name + "=" + value }), directive
	}
	return namesOf(words, func(name string) string { return name + "=" }), directive | cobra.ShellCompDirectiveNoSpace
}

// paramsOf returns the parameters of a job, or else of the job of the execution with that ID.
func paramsOf(ctx context.Context, c *client.Client, name string) (map[string]api.Param, error) {
	job, err := c.Job(ctx, name)
	if orrery.CodeOf(err) == orrery.NotFound {
		if why, unknown := explainExecution(ctx, c, []string{name}); unknown == nil {
			job, err = c.Job(ctx, why.JobName)
		}
	}
	return job.RunParams(), err
}
