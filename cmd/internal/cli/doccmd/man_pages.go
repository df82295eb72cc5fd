//go:build manual

package doccmd

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// init enables `orrery doc --man`. The pages carry the date in SOURCE_DATE_EPOCH, or else today's.
func init() {
	writeManPages = func(root *cobra.Command, folder string) error {
		root.DisableAutoGenTag = true
		header := &doc.GenManHeader{Section: "1", Source: "Orrery " + root.Version, Manual: "Orrery"}
		if err := doc.GenManTree(root, header, folder); err != nil {
			return fmt.Errorf("write the manual pages: %w", err)
		}
		return nil
	}
}
