//go:build !wasip1

package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// keysFlag is the value of --keys; "" if it is not given.
type keysFlag api.Keys

func (k *keysFlag) String() string { return string(*k) }
func (k *keysFlag) Type() string   { return "string" }

func (k *keysFlag) Set(text string) error {
	if keys := api.Keys(text); keys != api.KeysOrrery && keys != api.KeysDkron {
		return errors.New("expected orrery or dkron")
	}
	*k = keysFlag(text)
	return nil
}

const keysUsage = "keys to print: orrery as in the manual, or dkron as in the API"

// addKeysFlag lets the user choose the result of [shownKeys].
func addKeysFlag(cmd *cobra.Command) {
	cmd.Flags().Var(new(keysFlag), "keys", keysUsage+" (default: orrery on a terminal, else dkron)")
	completeFlag(cmd, "keys", string(api.KeysOrrery), string(api.KeysDkron))
}

// defaultToKeys gives --keys a default that holds for pipes too.
func defaultToKeys(cmd *cobra.Command, keys api.Keys) {
	value := keysFlag(keys)
	flag := cmd.Flag("keys")
	flag.Value = &value
	flag.DefValue = string(keys)
	flag.Usage = keysUsage
}

// hintAtKeys mentions --keys to a person who redirects definitions. A script's stderr is no terminal.
func hintAtKeys(cmd *cobra.Command) {
	flag := cmd.Flag("keys")
	if flag != nil && !flag.Changed && shownKeys(cmd) == api.KeysDkron && printer.Terminal(cmd.ErrOrStderr()) != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: files and pipes get Dkron's keys; for those of the manual, add --keys orrery")
	}
}

// shownKeys returns the keys in which a command prints definitions. Programs that read its output expect Dkron's.
func shownKeys(cmd *cobra.Command) api.Keys {
	if flag := cmd.Flag("keys"); flag != nil && flag.Value.String() != "" {
		return api.Keys(flag.Value.String())
	}
	if printer.Terminal(cmd.OutOrStdout()) != nil {
		return api.KeysOrrery
	}
	return api.KeysDkron
}

// changedKeys returns the keys that an update changes. An older agent reports only Dkron's.
func changedKeys(c api.Change, keys api.Keys) []string {
	if keys == api.KeysOrrery && c.KeyChanges != nil {
		return namesOf(c.KeyChanges, func(f api.FieldChange) string { return f.Field })
	}
	return c.Fields
}
