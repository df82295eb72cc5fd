//go:build manual

package main

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// The pages are dated SOURCE_DATE_EPOCH, or else today.
func init() {
	writeManPages = func(root *cobra.Command, folder string) error {
		root.DisableAutoGenTag = true
		header := &doc.GenManHeader{Section: "1", Source: "Orrery " + release(), Manual: "Orrery"}
		if err := doc.GenManTree(root, header, folder); err != nil {
			return fmt.Errorf("write the manual pages: %w", err)
		}
		return nil
	}
}
