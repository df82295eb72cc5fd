//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func executionApproveCommand() *cobra.Command {
	a := answer{verb: "Approve", done: "approved", send: (*client.Client).Approve}
	cmd := a.command(&cobra.Command{
		Use:   "approve JOB | [JOB] ID",
		Short: "Let an execution start that waits for an approval",
		Long: "Show the command, the values and the items of an execution that waits for an approval, and approve it. A\n" +
			"terminal asks first. If they change meanwhile, nothing is approved. JOB alone selects its only execution\n" +
			"that waits.",
		Example: "  orrery execution approve deploy --note 'tested on staging'\n  orrery execution approve 41 --wait",
	})
	cmd.Flags().BoolVar(&a.wait, "wait", false, "show the output and wait until it ends")
	return cmd
}

func executionRejectCommand() *cobra.Command {
	a := answer{verb: "Reject", done: "rejected", send: (*client.Client).Reject}
	return a.command(&cobra.Command{
		Use:   "reject JOB | [JOB] ID",
		Short: "End an execution that waits for an approval",
		Long: "Show an execution that waits for an approval, and reject it. A terminal asks first. JOB alone selects\n" +
			"its only execution that waits. To ask again, use `execution retry`.",
		Example: "  orrery execution reject deploy --note 'not before the weekend'",
	})
}

// answer is what approve and reject share.
type answer struct {
	verb, done string
	send       func(*client.Client, context.Context, string, api.Decision) error

	note, digest   string
	all, yes, wait bool
}

func (a *answer) command(cmd *cobra.Command) *cobra.Command {
	cmd.Args = checkArgs(cobra.RangeArgs(1, 2))
	cmd.ValidArgsFunction = completeFirst(jobNames)
	f := cmd.Flags()
	f.StringVar(&a.note, "note", "", "the reason, for the execution and the audit log")
	f.StringVar(&a.digest, "digest", "", "only if the question still has this digest, as shown by execution get")
	f.BoolVar(&a.all, "all", false, "all executions of JOB that wait, oldest first")
	yesFlag(cmd, &a.yes)
	cmd.MarkFlagsMutuallyExclusive("all", "digest")
	return withClient(cmd, a.run)
}

func (a *answer) run(cmd *cobra.Command, c *client.Client, names []string) error {
	if cmd.Flags().Changed("digest") && a.digest == "" { // an unset variable must not approve whatever is asked
		return usagef("--digest cannot be empty")
	}
	asking, err := a.find(cmd.Context(), c, names)
	if err != nil {
		return err
	}
	if err := printQuestions(cmd, c, asking); err != nil {
		return err
	}
	if err := confirm(cmd, a.yes, a.verb+" "+printer.Plural(len(asking), "run")+"?"); err != nil {
		return err
	}
	var failed []error
	var answered []api.Execution
	for _, x := range asking {
		decision := api.Decision{Note: a.note, Digest: cmp.Or(a.digest, x.Approval.Digest)}
		if err := a.send(c, cmd.Context(), x.ID, decision); err != nil {
			failed = append(failed, err)
			continue
		}
		fmt.Fprintf(cmd.OutOrStdout(), "execution %s is %s\n", x.ID, a.done)
		answered = append(answered, x)
	}
	if a.wait {
		for _, x := range answered {
			failed = append(failed, showStarted(cmd, c, x.JobName, x.ID, true))
		}
	}
	return errors.Join(failed...)
}

// find returns the executions to answer, oldest first. They are of one job, and there is at least one.
func (a *answer) find(ctx context.Context, c *client.Client, names []string) ([]api.Execution, error) {
	if !namesOnlyJob(names) {
		if a.all {
			return nil, usagef("expected an ID or --all, not both")
		}
		x, err := findAsking(ctx, c, names)
		return []api.Execution{x}, err
	}
	asking, err := c.Executions(ctx, client.ExecutionQuery{Job: names[0], State: "queued", NoArchive: true})
	asking = slices.DeleteFunc(asking, func(x api.Execution) bool { return !x.AwaitsApproval() })
	slices.SortFunc(asking, compareIDs)
	switch {
	case err != nil:
		return nil, err
	case len(asking) == 0:
		return nil, orrery.Errorf(orrery.NotFound,
			"no execution of job %q waits for an approval; see orrery execution why %[1]s", names[0])
	case len(asking) > 1 && !a.all:
		return nil, orrery.Invalidf("executions %s wait for an approval: expected one of these IDs, or --all",
			listIDs(asking))
	}
	return asking, nil
}

// findAsking returns the execution with an ID. The error is Conflict unless it waits for an approval.
func findAsking(ctx context.Context, c *client.Client, names []string) (api.Execution, error) {
	job, id, err := byID(ctx, c, names)
	if err != nil {
		return api.Execution{}, err
	}
	x, err := c.Execution(ctx, job, id)
	switch {
	case err != nil, x.AwaitsApproval():
		return x, err
	case x.Approval != nil && !x.Approval.At.IsZero():
		return x, orrery.Errorf(orrery.Conflict, "execution %s was already %s by %s",
			id, x.Approval.State, cmp.Or(x.Approval.By, api.Anonymous))
	}
	return x, orrery.Errorf(orrery.Conflict,
		"execution %s does not wait for an approval; see orrery execution why %[1]s", id)
}

// printQuestions shows what some executions of a job would do. Each version of the job is shown once.
func printQuestions(cmd *cobra.Command, c *client.Client, asking []api.Execution) error {
	versions, err := c.Versions(cmd.Context(), asking[0].JobName)
	if err != nil {
		return err
	}
	var shown uint64
	var text strings.Builder
	for _, x := range asking {
		fields := questionOf(x)
		if x.JobVersion != shown {
			fields = append(fields, api.Field{Name: "job", Value: definitionAt(versions, x.JobVersion)})
			shown = x.JobVersion
		}
		heading := fmt.Sprintf("execution %s of %s", x.ID, x.JobName)
		if err := writeYAML(&text, api.Fields{{Name: heading, Value: fields}}); err != nil {
			return err
		}
	}
	fmt.Fprint(cmd.ErrOrStderr(), text.String())
	if strings.Contains(text.String(), orrery.Redacted) {
		fmt.Fprintln(cmd.ErrOrStderr(), "secret values are never shown, and a command's arguments only to the role write")
	}
	return nil
}

func questionOf(x api.Execution) api.Fields {
	fields := api.Fields{{Name: "started_by", Value: cmp.Or(x.StartedBy(), x.Cause)}, {Name: "date", Value: x.Date}}
	if x.Repairs != "" {
		fields = append(fields, api.Field{Name: "retry_of", Value: x.Repairs})
	}
	var values api.Fields
	for _, v := range x.Values {
		values = append(values, api.Field{Name: v.Name, Value: v.Text})
	}
	if values != nil {
		fields = append(fields, api.Field{Name: "values", Value: values})
	}
	if a := x.Approval; a.ItemCount > 0 {
		name := "items"
		if a.ItemCount > len(a.Items) {
			name = fmt.Sprintf("first of %d items", a.ItemCount)
		}
		fields = append(fields, api.Field{Name: name, Value: a.Items})
	}
	return fields
}

// approvedKeys are those that say what a job runs, and where.
var approvedKeys = slices.Concat(
	strings.Fields("command executor executor_config scope tags targets member_of parallel stop_after"),
	api.CommandKeys(), api.ExecutorKeys(),
)

// definitionAt returns the [approvedKeys] of a version, or a sentence if it is not among some.
func definitionAt(versions []api.Version, version uint64) any {
	i := slices.IndexFunc(versions, func(v api.Version) bool { return v.Version == version })
	if i < 0 {
		return fmt.Sprintf("version %d, which can no longer be shown", version)
	}
	return slices.DeleteFunc(versions[i].Job.AsWritten(), func(f api.Field) bool {
		return !slices.Contains(approvedKeys, f.Name)
	})
}
