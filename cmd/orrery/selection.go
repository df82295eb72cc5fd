//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// narrowing marks the --scope that narrows what a command sees, as opposed to one that says where something is written.
const narrowing = "narrowing"

// scopeFlag adds --scope, which puts the command's client within that scope.
func scopeFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().String("scope", "", usage)
	_ = cmd.Flags().SetAnnotation("scope", narrowing, []string{})
}

// chosenScope returns the value of a [scopeFlag], or "" if there is none.
func chosenScope(cmd *cobra.Command) (string, error) {
	f := cmd.Flag("scope")
	if f == nil || f.Annotations[narrowing] == nil {
		return "", nil
	}
	if f.Changed && f.Value.String() == "" { // an unset variable must not choose the jobs of all teams
		return "", usagef("--scope cannot be empty")
	}
	return f.Value.String(), nil
}

// warnOfUnknownScope warns of a scope that is neither defined nor that of a job, since a typo would look like a team
// without jobs. This is only a hint, so it ignores errors.
func warnOfUnknownScope(cmd *cobra.Command, c *client.Client, scope string) {
	if scope == "" {
		return
	}
	c = c.Within("")
	if defined, err := scopeKind.names(cmd.Context(), c); err != nil || slices.Contains(defined, scope) {
		return
	}
	if all, err := scopeNames(cmd.Context(), c); err == nil && !slices.Contains(all, scope) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: there is no scope %q that you may read%s\n",
			scope, didYouMean(scope, all))
	}
}

// scopeNames returns the scopes that are defined, and those that only jobs name.
func scopeNames(ctx context.Context, c *client.Client) ([]string, error) {
	defined, _ := scopeKind.names(ctx, c) // older members define none
	jobs, err := c.Jobs(ctx, client.JobQuery{})
	all := append(defined, namesOf(jobs, func(j api.Job) string { return j.Scope })...)
	return slices.Compact(slices.Sorted(slices.Values(all))), err
}

// didYouMean returns the end of a message that suggests the known name which is nearest to another, or "".
func didYouMean(name string, known []string) string {
	near := orrery.Nearest(name, slices.DeleteFunc(slices.Clone(known), func(k string) bool { return k == name }))
	if near != "" {
		return ": did you mean " + printer.Plain(near) + "?"
	}
	return ""
}

// chooseJobs makes cmd take names and patterns of jobs, --scope, or both. [matchJobs] resolves them.
func chooseJobs(cmd *cobra.Command) {
	scopeFlag(cmd, "choose among the jobs of this scope; without NAME, all of them")
	cmd.ValidArgsFunction = completeNames(jobNames)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("scope") {
			return nil
		}
		return checkArgs(cobra.MinimumNArgs(1))(cmd, args)
	}
}

// eachJobCommand makes cmd call do for each job that is chosen. It continues after errors and returns all of them.
func eachJobCommand(
	cmd *cobra.Command, do func(cmd *cobra.Command, c *client.Client, name string) error,
) *cobra.Command {
	chooseJobs(cmd)
	return withClient(cmd, func(cmd *cobra.Command, c *client.Client, patterns []string) error {
		names, err := matchJobs(cmd.Context(), c, patterns)
		for _, name := range names {
			if failed := do(cmd, c, name); failed != nil {
				err = errors.Join(err, argumentError{fmt.Errorf("%s: %w", name, failed), name})
			}
		}
		return err
	})
}

// matchJobs returns the names of the jobs that the patterns match. Names without wildcards are
// returned as they are, even if there is no such job. A client that is within a scope matches only
// the jobs of that, and all of them if there is no pattern.
func matchJobs(ctx context.Context, c *client.Client, patterns []string) ([]string, error) {
	return matchJobsWith(ctx, c, "", patterns)
}

// matchJobsWith is matchJobs with wildcards that match only the jobs with a status.
func matchJobsWith(
	ctx context.Context, c *client.Client, status string, patterns []string,
) (names []string, err error) {
	jobs := "job"
	if c.Scope() != "" {
		jobs += " of the scope " + c.Scope()
		if len(patterns) == 0 {
			patterns = []string{"*"}
		}
	}
	for _, pattern := range patterns {
		if !isPattern(pattern) && c.Scope() == "" {
			names = append(names, pattern)
			continue
		}
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, usagef("%q: expected a pattern such as 'web-*'", pattern)
		}
		q := client.JobQuery{Text: longestLiteral(pattern)}
		if isPattern(pattern) {
			q.Status = status
		}
		found, err := c.Jobs(ctx, q)
		if err != nil {
			return nil, err
		}
		before := len(names)
		for _, job := range found {
			if matches, _ := path.Match(pattern, job.Name); matches {
				names = append(names, job.Name)
			}
		}
		if len(names) == before {
			return nil, orrery.Errorf(orrery.NotFound, "no %s matches %s",
				strings.TrimSpace(q.Status+" "+jobs), pattern)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func isPattern(name string) bool { return strings.ContainsAny(name, `*?[\`) }

// longestLiteral returns the longest text that every name matching the pattern contains.
func longestLiteral(pattern string) (longest string) {
	if strings.ContainsAny(pattern, `[\`) {
		return ""
	}
	for part := range strings.FieldsFuncSeq(pattern, func(r rune) bool { return r == '*' || r == '?' }) {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
}
