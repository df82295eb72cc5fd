//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

// argumentError says which of several arguments an error is about.
type argumentError struct {
	error
	name string
}

func (e argumentError) Unwrap() error { return e.error }

// withNearName adds a suggestion to the error of cmd if it has not found the name in its first argument, or in an
// [argumentError]. The candidates come from the caller's own lists, so they reveal nothing of other scopes.
func withNearName(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string, err error) error {
	if orrery.CodeOf(err) != orrery.NotFound || len(args) == 0 {
		return err
	}
	name := args[0]
	if about, ok := errors.AsType[argumentError](err); ok {
		name = about.name
	}
	if _, _, notID := api.ParseExecutionID(name); notID == nil || isPattern(name) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	known, _ := candidatesFor(ctx, c, strings.Fields(cmd.CommandPath())[1], name) // this is only a hint
	if slices.Contains(known, name) {
		return err
	}
	return fmt.Errorf("%w%s", err, didYouMean(name, known))
}

// candidatesFor returns the names that an argument of the commands in a group may have been meant for.
func candidatesFor(ctx context.Context, c *client.Client, group, name string) ([]string, error) {
	switch group {
	case "job", "execution", "booking", "logs":
		if _, err := c.Job(ctx, name); orrery.CodeOf(err) != orrery.NotFound {
			return nil, err
		}
		return c.JobNamesLike(ctx, name)
	case api.KindCalendar, api.KindPause, api.KindResource, api.KindScope:
		return namedKind{name: group}.names(ctx, c)
	case "resume":
		return pauseKind.names(ctx, c)
	case "member", "raft":
		all, err := memberNames(ctx, c)
		if slices.ContainsFunc(all, func(member string) bool { return strings.EqualFold(member, name) }) {
			return nil, nil // the server suggests that one
		}
		return all, err
	case "secret":
		return secretNames(ctx, c)
	case "token":
		all, err := c.Tokens(ctx, "")
		return namesOf(all, func(t api.Token) string { return t.Name }), err
	case "problem":
		all, err := c.Problems(ctx)
		return namesOf(all, func(f api.Finding) string { return f.ID }), err
	}
	return nil, nil
}
