package spelling

import (
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// flagSynonym is a hidden spelling of a flag, such as --labels for --label, or of a flag with a fixed value, such as
// --json for --output json.
type flagSynonym struct {
	spelling, flag string
	value          string // the fixed value; "" passes on the value that the user gives
}

// flagSynonyms lists the hidden spellings of flags. Each is added to every command that has the real flag in its help,
// unless the command already has a flag with that spelling.
var flagSynonyms = []flagSynonym{
	{spelling: "state", flag: "status"}, // in the API, jobs have a status and executions have a state
	{spelling: "status", flag: "state"},

	{spelling: "labels", flag: "label"},
	{"json", "output", "json"},
	{"yaml", "output", "yaml"},
	{"csv", "output", "csv"},
	{"failed", "status", "failed"},
	{"failed", "state", "failed,lost"},
	{"running", "state", "running"},
}

// addFlagSynonyms adds the applicable [flagSynonyms] to cmd, as hidden flags.
func addFlagSynonyms(cmd *cobra.Command) {
	flags := cmd.Flags()
	for _, s := range flagSynonyms {
		meant := flags.Lookup(s.flag)
		if meant == nil || meant.Hidden || flags.Lookup(s.spelling) != nil {
			continue
		}
		if s.value == "" {
			flags.Func(s.spelling, "", func(value string) error { return flags.Set(s.flag, value) })
			flags.Lookup(s.spelling).NoOptDefVal = meant.NoOptDefVal
		} else if meant.Value.Type() != "bool" {
			flags.BoolFunc(s.spelling, "", func(on string) error { return s.setIf(on, flags) })
		}
		_ = flags.MarkHidden(s.spelling)
	}
}

// setIf sets the real flag to the synonym's fixed value if text is true. It does nothing for a false text, as in
// --json=false.
func (s flagSynonym) setIf(text string, flags *pflag.FlagSet) error {
	on, err := strconv.ParseBool(text)
	if err != nil {
		return exit.Usagef("expected no value")
	}
	if !on {
		return nil
	}
	return flags.Set(s.flag, s.value)
}
