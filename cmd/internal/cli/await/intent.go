package await

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

// The cluster decides whether a start would repeat work. The functions in this file only turn its refusal into a
// question. In each, yes is the flag --yes, and start sends the request.

// Again starts work that the user has asked for again. A terminal first shows what would repeat, and asks.
func Again[T any](cmd *cobra.Command, yes bool, start func(client.Wish) (T, error)) (T, error) {
	if yes || printer.Terminal(cmd.InOrStdin()) == nil {
		started, err := start(client.Wish{Confirmed: yes})
		if client.OverrideOf(err) == api.OverrideConfirmed {
			err = withHint(err)
		}
		return started, err
	}
	started, err := start(client.Wish{Finish: true})
	if client.OverrideOf(err) == "" {
		return started, err
	}
	if err := askAnyway(cmd, err); err != nil {
		return started, err
	}
	return start(client.Wish{Confirmed: true})
}

// Finish starts only work that is still undone. If the work is in doubt, a terminal asks, and a script needs --yes.
func Finish[T any](cmd *cobra.Command, yes bool, start func(client.Wish) (T, error)) (T, error) {
	return Checked(cmd, client.Wish{Finish: true, Confirmed: yes}, start)
}

// Checked sends a request with the given wish. If the cluster wants a confirmation, a terminal asks, and sends it again.
func Checked[T any](cmd *cobra.Command, wish client.Wish, start func(client.Wish) (T, error)) (T, error) {
	started, err := start(wish)
	if client.OverrideOf(err) != api.OverrideConfirmed {
		return started, err
	}
	if err := Confirm(cmd, err); err != nil {
		return started, err
	}
	wish.Confirmed = true
	return start(wish)
}

// Confirm returns nil if the user of a terminal wants a start in spite of a doubt. A script gets the doubt as its error,
// with the advice to add --yes.
func Confirm(cmd *cobra.Command, doubt error) error {
	if printer.Terminal(cmd.InOrStdin()) == nil {
		return withHint(doubt)
	}
	return askAnyway(cmd, doubt)
}

// askAnyway shows why the cluster has refused a start, and returns nil if the user wants it all the same.
func askAnyway(cmd *cobra.Command, refusal error) error {
	fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(refusal.Error()))
	return prompt.Confirm(cmd, false, "Continue anyway?")
}

// withHint adds to a doubt how a script can confirm the start.
func withHint(doubt error) error {
	return fmt.Errorf("%w; to continue anyway, add --yes", doubt)
}
