package usage

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func init() { cobra.AddTemplateFunc("flagList", flagList) }

// SetFlagList sets how the help of root and its subcommands lists flags: wrapped at width columns, or not at all if
// width is 0. A switch such as --yes is shown without a value.
func SetFlagList(root *cobra.Command, width int) {
	call := fmt.Sprintf(" | flagList %d ", width)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", call))
}

func flagList(width int, flags *pflag.FlagSet) string {
	listed := pflag.NewFlagSet("", pflag.ContinueOnError)
	listed.SortFlags = flags.SortFlags
	flags.VisitAll(func(f *pflag.Flag) {
		shown := *f
		if f.Value.Type() == "bool" {
			shown.Value = bareSwitch{f.Value}
		}
		listed.AddFlag(&shown)
	})
	return listed.FlagUsagesWrapped(width)
}

// bareSwitch hides the method IsBoolFlag, for which pflag would write "[=true|false]" after the flag's name.
type bareSwitch struct{ pflag.Value }
