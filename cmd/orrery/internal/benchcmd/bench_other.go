//go:build !linux

package benchcmd

import (
	"errors"

	"github.com/spf13/cobra"
)

// Command returns `orrery bench`, which measures a cluster. It fails on other systems than Linux.
func Command() *cobra.Command {
	return &cobra.Command{
		Use:    "bench",
		Short:  "Measure the performance of a cluster (on Linux)",
		Hidden: true,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("bench works only on Linux")
		},
	}
}
