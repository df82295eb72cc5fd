//go:build !wasip1

package root

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/web/manual"
	"github.com/orrery-scheduler/orrery/docs"
)

// manualHits is how many search results `orrery manual` prints. They fit on one screen.
const manualHits = 6

func manualCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "manual [PAGE|WORDS…]",
		Short: "Read or search the manual",
		Long: "Print the manual's table of contents, a page, or a section. Other arguments are search terms; if nothing\n" +
			"matches, the exit code is 1. This needs neither a cluster nor the internet. Members serve the same\n" +
			"manual at /ui/manual/.",
		Example: "  orrery manual how do I skip holidays\n" +
			"  orrery manual jobs | less\n" +
			"  orrery manual 'jobs#schedules'",
		ValidArgsFunction: completePages,
		RunE:              showManual,
	}
}

func showManual(cmd *cobra.Command, words []string) error {
	book, err := manual.Open(docs.Files, cmd.Root().Version)
	if err != nil {
		return err
	}
	query := cmp.Or(strings.Join(words, " "), manual.Contents)
	if text, found := book.Text(query); found {
		_, err := fmt.Fprintln(cmd.OutOrStdout(), text)
		return err
	}
	var entries []string
	for _, hit := range book.Search(query, manualHits) {
		entries = append(entries, fmt.Sprintf("%s\n  %s\n  orrery manual '%s'\n", hit.Title, hit.Excerpt, hit.Address))
	}
	if len(entries) == 0 {
		return exit.With(exit.Failed, fmt.Errorf("nothing matches %q: orrery manual lists the pages", query))
	}
	_, err = fmt.Fprint(cmd.OutOrStdout(), strings.Join(entries, "\n"))
	return err
}

func completePages(_ *cobra.Command, words []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(words) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return manual.Pages(docs.Files), cobra.ShellCompDirectiveNoFileComp
}
