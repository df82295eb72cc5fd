//go:build !wasip1

package root

import (
	"strings"

	"github.com/spf13/cobra"
)

// headings sorts the subcommands of some groups under titles in the help. A subcommand of such a group that is under no
// title is left out of the help: it is rarely needed, and `status` or a list names it when it is. Completion and the
// reference still have all subcommands.
var headings = []struct{ group, title, verbs string }{
	{"job", "Look", "list get history next"},
	{"job", "Define", "apply plan validate import export rename detach delete"},
	{"job", "Run or hold back", "run backfill skip enable disable toggle"},
	{"job", "When something has failed", "attention retry acknowledge dismiss"},
	{"job", "Earlier versions", "versions diff restore"},

	{"execution", "Look", "list get items logs why wait"},
	{"execution", "While it waits or runs", "approve reject release cancel"},
	{"execution", "When it has failed", "retry redo done"},

	{"booking", "Available Commands", "list get cancel retry"},
	{"raft", "Available Commands", "list-peers delete-peer transfer-leader"},
}

// addHeadings puts the commands below root under their [headings].
func addHeadings(root *cobra.Command) {
	for _, h := range headings {
		group, _, _ := root.Find([]string{h.group})
		group.AddGroup(&cobra.Group{ID: h.title, Title: h.title + ":"})
		for verb := range strings.FieldsSeq(h.verbs) {
			cmd, _, _ := group.Find([]string{verb})
			cmd.GroupID = h.title
		}
	}
}
