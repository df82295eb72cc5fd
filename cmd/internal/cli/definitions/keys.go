package definitions

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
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

// AddKeysFlag adds --keys, with which the user chooses between Orrery's and Dkron's spelling of definitions.
// [ShownKeys] reads the flag.
func AddKeysFlag(cmd *cobra.Command) {
	cmd.Flags().Var(new(keysFlag), "keys", keysUsage+" (default: orrery on a terminal, else dkron)")
	command.CompleteFlag(cmd, "keys", string(api.KeysOrrery), string(api.KeysDkron))
}

// DefaultToKeys gives --keys a fixed default, whether or not stdout is a terminal. Call it after [AddKeysFlag].
func DefaultToKeys(cmd *cobra.Command, keys api.Keys) {
	value := keysFlag(keys)
	flag := cmd.Flag("keys")
	flag.Value = &value
	flag.DefValue = string(keys)
	flag.Usage = keysUsage
}

// HintAtKeys mentions --keys on stderr if a person redirects definitions to a file or pipe, and so gets Dkron's keys
// without having chosen them. It prints nothing unless stderr is a terminal, so scripts do not see the note.
func HintAtKeys(cmd *cobra.Command) {
	flag := cmd.Flag("keys")
	if flag != nil && !flag.Changed && ShownKeys(cmd) == api.KeysDkron && printer.Terminal(cmd.ErrOrStderr()) != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: output to a file or pipe uses Dkron's key names; "+
			"for the names that the manual uses, add --keys orrery")
	}
}

// ShownKeys returns the spelling in which cmd prints definitions: the value of --keys if there is one. Otherwise a
// terminal gets Orrery's keys, as in the manual, and a file or pipe gets Dkron's, which existing programs expect.
func ShownKeys(cmd *cobra.Command) api.Keys {
	if flag := cmd.Flag("keys"); flag != nil && flag.Value.String() != "" {
		return api.Keys(flag.Value.String())
	}
	if printer.Terminal(cmd.OutOrStdout()) != nil {
		return api.KeysOrrery
	}
	return api.KeysDkron
}

// ChangedKeys returns the names of the keys that an update changes, in the requested spelling. It falls back to Dkron's
// spelling for an older member, which reports no other.
func ChangedKeys(c api.Change, keys api.Keys) []string {
	if keys == api.KeysOrrery && c.KeyChanges != nil {
		return output.FormatEach(c.KeyChanges, func(f api.FieldChange) string { return f.Field })
	}
	return c.Fields
}
