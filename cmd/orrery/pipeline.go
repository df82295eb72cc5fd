//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// idTokens returns the source of ID tokens that ORRERY_ID_TOKEN names, or nil if it is not set. address is that
// of the API.
func idTokens(address string) (client.IDTokens, error) {
	switch token, runner := text.Unquoted(os.Getenv("ORRERY_ID_TOKEN")), os.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL"); {
	case token == "":
		return nil, nil
	case token != "github":
		return func(context.Context) (string, error) { return token, nil }, nil
	case runner == "":
		return nil, usagef("ORRERY_ID_TOKEN is github, but the runner offers no ID token: give the workflow's job the permission id-token: write")
	default:
		audience := cmp.Or(os.Getenv("ORRERY_AUDIENCE"), strings.TrimRight(address, "/"))
		return client.FromGitHub(runner, os.Getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN"), audience), nil
	}
}

func tokenExchangeCommand() *cobra.Command {
	t := &connection{exchanges: true}
	return t.withClient(&cobra.Command{
		Use:   "exchange",
		Short: "Print a token of 15 minutes for a CI pipeline",
		Long: "Exchange the ID token of a CI system for a token of 15 minutes, and print it, for programs such as curl.\n" +
			"A scope must list the pipeline. ORRERY_ID_TOKEN is the ID token, or `github` to request one from GitHub Actions.\n" +
			"Other commands of orrery make this exchange themselves.",
		Example: "  token=$(orrery token exchange)",
		Args:    checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		source, err := idTokens(t.cfg.Address)
		if source == nil {
			return cmp.Or(err, usagef("ORRERY_ID_TOKEN is not set: expected an ID token, or github"))
		}
		exchanged, err := c.Exchange(cmd.Context(), source)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), exchanged.Token)
		fmt.Fprintf(cmd.ErrOrStderr(), "the token is that of %s until %s\n",
			exchanged.Name, exchanged.ExpiresAt.Format(time.RFC3339))
		return nil
	})
}
