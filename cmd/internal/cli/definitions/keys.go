package definitions

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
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

// AddKeysFlag adds --keys, with which the user chooses between Orrery's and Dkron's spelling of definitions.
// [ShownKeys] reads the flag.
func AddKeysFlag(cmd *cobra.Command) {
	cmd.Flags().Var(new(keysFlag(api.KeysOrrery)), "keys", "keys to print: orrery as in the manual, or dkron as in the API")
	command.CompleteFlag(cmd, "keys", string(api.KeysOrrery), string(api.KeysDkron))
}

// ShownKeys returns the spelling in which cmd prints definitions: the value of --keys, or else Orrery's.
func ShownKeys(cmd *cobra.Command) api.Keys {
	if flag := cmd.Flag("keys"); flag != nil {
		return api.Keys(flag.Value.String())
	}
	return api.KeysOrrery
}

// ChangedKeys returns the names of the keys that an update changes, in the requested spelling. If Orrery's keys show no
// change, it returns those of the API.
func ChangedKeys(c api.Change, keys api.Keys) []string {
	if keys == api.KeysOrrery && c.KeyChanges != nil {
		return output.FormatEach(c.KeyChanges, func(f api.FieldChange) string { return f.Field })
	}
	return c.Fields
}
