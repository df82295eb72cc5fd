package lookup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// argumentError says which of several arguments an error is about.
type argumentError struct {
	error
	name string
}

// AboutArgument marks err, which must not be nil, as concerning the argument name. [SuggestName] then looks for a typo
// in that argument instead of the first.
func AboutArgument(name string, err error) error { return argumentError{err, name} }

func (e argumentError) Unwrap() error { return e.error }

// SuggestName appends "did you mean …?" to an error with the code NotFound, if the cluster has a name similar to the
// first argument, or to the argument marked by [AboutArgument]. The group of cmd decides which kind of names is
// searched. Other errors, and nil, are returned unchanged.
//
// The candidates are fetched with the caller's own token, so a suggestion reveals nothing about other scopes.
func SuggestName(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string, err error) error {
	if check.CodeOf(err) != check.NotFound || len(args) == 0 {
		return err
	}
	name := args[0]
	if about, ok := errors.AsType[argumentError](err); ok {
		name = about.name
	}
	if _, _, notID := api.ParseExecutionID(name); notID == nil || IsPattern(name) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	known, _ := candidatesFor(ctx, c, strings.Fields(cmd.CommandPath())[1], name) // this is only a hint
	if slices.Contains(known, name) {
		return err
	}
	return fmt.Errorf("%w%s", err, DidYouMean(name, known))
}

// candidatesFor fetches the existing names of which name may be a misspelling. group is the first word of the command,
// such as "job" or "secret", and decides the kind of names.
func candidatesFor(ctx context.Context, c *client.Client, group, name string) ([]string, error) {
	switch group {
	case "job", "execution", "booking", "logs":
		if _, err := c.Job(ctx, name); check.CodeOf(err) != check.NotFound {
			return nil, err
		}
		return c.JobNamesLike(ctx, name)
	case api.KindCalendar, api.KindPause, api.KindResource, api.KindScope:
		return DefinitionNames(ctx, c, group)
	case "resume":
		return DefinitionNames(ctx, c, api.KindPause)
	case "member", "raft":
		all, err := MemberNames(ctx, c)
		if slices.ContainsFunc(all, func(member string) bool { return strings.EqualFold(member, name) }) {
			return nil, nil // the name differs only in case, and the member's error already suggests the right one
		}
		return all, err
	case "secret":
		return SecretNames(ctx, c)
	case "token":
		all, err := c.Tokens(ctx, "")
		return output.FormatEach(all, func(t api.Token) string { return t.Name }), err
	case "problem":
		all, err := c.Problems(ctx)
		return output.FormatEach(all, func(f api.Finding) string { return f.ID }), err
	}
	return nil, nil
}

// Timeout limits a lookup that is only a convenience: the names for a shell's completion, or the suggestion for a typo.
const Timeout = 2 * time.Second
