//go:build !wasip1

package main

import (
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagSynonym is another spelling of a flag, or of a flag with one value.
type flagSynonym struct {
	spelling, flag string
	value          string // "": the one that is given
}

// flagSynonyms apply to each command that shows the flag and lacks the spelling.
var flagSynonyms = []flagSynonym{
	// Released.
	{spelling: "withdraw", flag: "undo"},
	{spelling: "state", flag: "status"}, // named after the JSON keys, which differ between jobs and executions
	{spelling: "status", flag: "state"},

	// Guessed.
	{spelling: "labels", flag: "label"},
	{"json", "output", "json"},
	{"yaml", "output", "yaml"},
	{"csv", "output", "csv"},
	{"failed", "status", "failed"},
	{"failed", "state", "failed,lost"},
	{"running", "state", "running"},
}

// addFlagSynonyms adds those that apply to cmd, as hidden flags.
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

// setIf gives the flag its value, unless the switch is off, as in --json=false.
func (s flagSynonym) setIf(text string, flags *pflag.FlagSet) error {
	on, err := strconv.ParseBool(text)
	if err != nil {
		return usagef("expected no value")
	}
	if !on {
		return nil
	}
	return flags.Set(s.flag, s.value)
}
