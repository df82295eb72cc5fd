package accesscmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// AuditCommand returns `orrery audit`, which lists or follows the audit log.
func AuditCommand() *cobra.Command {
	var out output.Flags
	var query client.AuditQuery
	var written timeflag.Period
	var follow bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "audit",
		Short: "Show the audit log, latest first",
		Long: "Show the audit log: who changed or ran a job or changed the cluster, with which token, from which\n" +
			"address and through which member. Entries are kept for three months, and longer in an archive. The\n" +
			"members' logs also have the entries, and rejected requests. Needs the role admin; any reader can use\n" +
			"`orrery job versions` to see who wrote a job.",
		Args: command.NoArgs("did you mean --job %s?"),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if err := written.Resolve(cmd, c); err != nil {
			return err
		}
		query.From, query.To = written.Bounds(time.Now())
		if follow {
			return followAudit(cmd, c, query, out)
		}
		return output.Show(cmd, out, func(ctx context.Context) ([]api.AuditRow, error) {
			query.From, query.To = written.Bounds(time.Now())
			return c.Audit(ctx, query)
		}, auditTable)
	})
	f := cmd.Flags()
	f.StringVar(&query.Job, "job", "", "show only changes to this job")
	f.StringVar(&query.Who, "who", "", "show only actions of this person or token")
	written.AddTo(cmd, "show only entries written")
	f.BoolVarP(
		&follow,
		"follow",
		"f",
		false,
		"show the oldest first, then new entries as they are written; with -o json, one per line",
	)
	f.IntVar(&query.Limit, "limit", 50, "maximum number to show; 0 shows all")
	connect.AddScopeFlag(cmd, "show only entries of this scope")
	out.AddTo(cmd, true)
	return cmd
}

func auditTable(rows []api.AuditRow) printer.Table {
	t := printer.Table{
		Columns: []string{
			"AT", "WHO", "FROM", "MEMBER", "ACTION", "TARGET", "SCOPE", "VERSION", "EXECUTION",
			"ACTOR", "RUN", "COMMIT",
		},
	}
	for _, r := range rows {
		t.Add(
			r.At.Time,
			r.Who,
			output.OrDash(r.From),
			r.Member,
			r.Action,
			output.OrDash(strings.Trim(r.Job+": "+r.About, ": ")),
			output.OrDash(r.Scope),
			output.OrDash(r.Version),
			output.OrDash(r.Execution),
			output.OrDash(r.Run.Actor),
			output.OrDash(r.Run.ID),
			output.OrDash(fmt.Sprintf("%.12s", r.Run.Commit)),
		)
	}
	return t.WithoutEmpty("SCOPE", "ACTOR", "RUN", "COMMIT")
}

// followAudit prints the latest entries of the audit log, oldest first, and then polls for new entries until the
// command is interrupted. It keeps polling while the cluster is unavailable.
func followAudit(cmd *cobra.Command, c *client.Client, query client.AuditQuery, out output.Flags) error {
	switch {
	case out.Format != "table" && out.Format != "json":
		return exit.Usagef("--output %q: expected table or json with --follow", out.Format)
	case out.Watch:
		return exit.Usagef("--watch cannot be combined with --follow")
	case out.Every < 100*time.Millisecond:
		return exit.Usagef("--every %s: expected at least 100ms", out.Every)
	case !query.To.IsZero():
		return exit.Usagef("--until cannot be combined with --follow")
	}
	ctx, last := cmd.Context(), uint64(0)
	rows, err := c.Audit(ctx, query)
	if err != nil {
		return err
	}
	for {
		if len(rows) > 0 {
			slices.SortFunc(rows, func(a, b api.AuditRow) int { return cmp.Compare(a.ID, b.ID) })
			if err := printAudit(cmd.OutOrStdout(), out.Format, rows, last == 0); err != nil {
				return err
			}
			last = rows[len(rows)-1].ID
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(out.Every):
		}
		if rows, err = auditAfter(ctx, c, query, last); err != nil && ctx.Err() == nil {
			if check.CodeOf(err) != check.Unavailable {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: cannot read the audit log, retrying:", err)
		}
	}
}

// auditAfter returns the audit entries whose IDs are greater than id. It first asks the cluster alone, and includes the
// archive only if the returned IDs leave a hole: a cluster that was rebuilt from a snapshot may have lost the entries
// in between.
func auditAfter(ctx context.Context, c *client.Client, query client.AuditQuery, id uint64) ([]api.AuditRow, error) {
	query.NoArchive = true
	rows, err := readAuditAfter(ctx, c, query, id)
	if !slices.ContainsFunc(rows, func(row api.AuditRow) bool { return row.ID > id+uint64(len(rows)) }) {
		return rows, err
	}
	query.NoArchive = false
	return readAuditAfter(ctx, c, query, id)
}

// readAuditAfter fetches the latest audit entries, and keeps those with an ID greater than id. The cluster orders
// entries by time, which only roughly follows their IDs, so one old entry does not prove that all new ones were seen.
// The limit therefore grows until the new entries fill at most half of it.
func readAuditAfter(ctx context.Context, c *client.Client, query client.AuditQuery, id uint64) ([]api.AuditRow, error) {
	for query.Limit = 20; ; query.Limit *= 10 {
		rows, err := c.Audit(ctx, query)
		if err != nil {
			return nil, err
		}
		rows = slices.DeleteFunc(rows, func(row api.AuditRow) bool { return row.ID <= id })
		if len(rows) <= query.Limit/2 {
			return rows, nil
		}
	}
}

// printAudit prints one line for each audit entry. A table gets its header only if first is set.
func printAudit(w io.Writer, format string, rows []api.AuditRow, first bool) error {
	var lines strings.Builder
	if format == "json" {
		for _, row := range rows {
			if err := json.NewEncoder(&lines).Encode(row); err != nil {
				return err
			}
		}
	} else if err := auditTable(rows).Print(&lines); err != nil {
		return err
	}
	text := lines.String()
	if format == "table" && !first {
		_, text, _ = strings.Cut(text, "\n")
	}
	_, err := io.WriteString(w, text)
	return err
}
