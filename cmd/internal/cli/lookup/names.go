package lookup

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// JobNames returns the names of the jobs that the client may read.
func JobNames(ctx context.Context, c *client.Client) ([]string, error) {
	jobs, err := c.Jobs(ctx, client.JobQuery{})
	return output.FormatEach(jobs, func(j api.Job) string { return j.Name }), err
}

// MemberNames returns the names of the cluster's members.
func MemberNames(ctx context.Context, c *client.Client) ([]string, error) {
	members, err := c.Members(ctx)
	return output.FormatEach(members, func(m api.Member) string { return m.Name }), err
}

// SecretNames returns the names of the secrets that the client may list.
func SecretNames(ctx context.Context, c *client.Client) ([]string, error) {
	secrets, err := c.Secrets(ctx)
	return output.FormatEach(secrets, func(s api.Secret) string { return s.Name }), err
}

// ScopeNames returns the sorted names of all scopes: the defined ones, and those that jobs use without a definition.
// The list includes "" if a job has no scope.
func ScopeNames(ctx context.Context, c *client.Client) ([]string, error) {
	defined, _ := DefinitionNames(ctx, c, api.KindScope) // the next request reports a failure
	jobs, err := c.Jobs(ctx, client.JobQuery{})
	all := append(defined, output.FormatEach(jobs, func(j api.Job) string { return j.Scope })...)
	return slices.Compact(slices.Sorted(slices.Values(all))), err
}

// DefinitionNames returns the names of the calendars, pauses, resources or scopes. kind is one of [api.NamedKinds].
func DefinitionNames(ctx context.Context, c *client.Client, kind string) ([]string, error) {
	all, err := c.ListNamed(ctx, kind)
	return output.FormatEach(all, func(v api.NamedView) string { return v.Name }), err
}

// DidYouMean returns a suffix for a message, such as ": did you mean backup?", with the entry of known that is most
// similar to name. It never suggests name itself, and returns "" if no entry is similar.
func DidYouMean(name string, known []string) string {
	near := check.Nearest(name, slices.DeleteFunc(slices.Clone(known), func(k string) bool { return k == name }))
	if near != "" {
		return ": did you mean " + printer.Plain(near) + "?"
	}
	return ""
}

// WarnOfUnknownScope warns on stderr if scope is not defined and no job belongs to it. Without the warning, a typo
// would look like a team without jobs. It does nothing if scope is empty or a request fails.
func WarnOfUnknownScope(cmd *cobra.Command, c *client.Client, scope string) {
	if scope == "" {
		return
	}
	c = c.Within("")
	if defined, err := DefinitionNames(cmd.Context(), c, api.KindScope); err != nil || slices.Contains(defined, scope) {
		return
	}
	if all, err := ScopeNames(cmd.Context(), c); err == nil && !slices.Contains(all, scope) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: there is no scope %q that you may read%s\n",
			scope, DidYouMean(scope, all))
	}
}
