package executioncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func approveCommand() *cobra.Command {
	a := approvalAnswer{verb: "Approve", done: "approved", send: (*client.Client).Approve}
	cmd := a.command(&cobra.Command{
		Use:   "approve JOB | [JOB] ID",
		Short: "Approve an execution, so that it can start",
		Long: "Show the command, values and items of an execution that awaits approval, and approve it. On a terminal,\n" +
			"you are asked to confirm. If the details change meanwhile, nothing is approved. JOB alone is enough if\n" +
			"only one of its executions awaits approval.",
		Example: "  orrery execution approve deploy --note 'tested on staging'\n  orrery execution approve 41 --wait",
	})
	cmd.Flags().BoolVar(&a.wait, "wait", false, "wait for the execution to end, and show its output")
	return cmd
}

func rejectCommand() *cobra.Command {
	a := approvalAnswer{verb: "Reject", done: "rejected", send: (*client.Client).Reject}
	return a.command(&cobra.Command{
		Use:   "reject JOB | [JOB] ID",
		Short: "Reject an execution that awaits approval",
		Long: "Show an execution that awaits approval, and reject it. On a terminal, you are asked to confirm. JOB\n" +
			"alone is enough if only one of its executions awaits approval. `execution retry` requests approval\n" +
			"again.",
		Example: "  orrery execution reject deploy --note 'not before the weekend'",
	})
}

// approvalAnswer implements both `execution approve` and `execution reject`, which differ in their wording and in the
// request that they send.
type approvalAnswer struct {
	verb, done string
	send       func(*client.Client, context.Context, string, api.Decision) error

	note, digest   string
	all, yes, wait bool
}

func (a *approvalAnswer) command(cmd *cobra.Command) *cobra.Command {
	cmd.Args = command.CheckArgs(cobra.RangeArgs(1, 2))
	cmd.ValidArgsFunction = complete.FirstName(lookup.JobNames)
	f := cmd.Flags()
	f.StringVar(&a.note, "note", "", "the reason, for the execution and the audit log")
	f.StringVar(&a.digest, "digest", "", "refuse unless the approval request still has this digest, as shown by execution get")
	f.BoolVar(&a.all, "all", false, "all executions of JOB that await approval, oldest first")
	prompt.AddYesFlag(cmd, &a.yes)
	cmd.MarkFlagsMutuallyExclusive("all", "digest")
	return connect.WithClient(cmd, a.run)
}

func (a *approvalAnswer) run(cmd *cobra.Command, c *client.Client, names []string) error {
	if cmd.Flags().Changed("digest") && a.digest == "" {
		// In a script, --digest "$UNSET" must not turn the check off and approve whatever is waiting.
		return exit.Usagef("--digest cannot be empty")
	}
	asking, err := a.find(cmd.Context(), c, names)
	if err != nil {
		return err
	}
	if err := printQuestions(cmd, c, asking); err != nil {
		return err
	}
	if err := prompt.Confirm(cmd, a.yes, a.verb+" "+printer.Plural(len(asking), "execution")+"?"); err != nil {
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
			failed = append(failed, await.ShowStarted(cmd, c, x.JobName, x.ID, true))
		}
	}
	return errors.Join(failed...)
}

// find returns the executions to approve or reject, oldest first. On success there is at least one, and all belong to
// the same job.
func (a *approvalAnswer) find(ctx context.Context, c *client.Client, names []string) ([]api.Execution, error) {
	if !namesOnlyJob(names) {
		if a.all {
			return nil, exit.Usagef("expected an ID or --all, not both")
		}
		x, err := findAsking(ctx, c, names)
		return []api.Execution{x}, err
	}
	asking, err := c.Executions(ctx, client.ExecutionQuery{Job: names[0], State: "queued", NoArchive: true})
	asking = slices.DeleteFunc(asking, func(x api.Execution) bool { return !x.AwaitsApproval() })
	slices.SortFunc(asking, lookup.CompareIDs)
	switch {
	case err != nil:
		return nil, err
	case len(asking) == 0:
		return nil, check.Errorf(check.NotFound,
			"no execution of job %q waits for an approval; see orrery execution why %[1]s", names[0])
	case len(asking) > 1 && !a.all:
		return nil, check.Invalidf("executions %s wait for an approval: expected one of these IDs, or --all",
			listIDs(asking))
	}
	return asking, nil
}

// findAsking returns the execution that the arguments name by ID. The error has the code Conflict if that execution is
// not waiting for an approval.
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
		return x, check.Errorf(check.Conflict, "execution %s was already %s by %s",
			id, x.Approval.State, cmp.Or(x.Approval.By, api.Anonymous))
	}
	return x, check.Errorf(check.Conflict,
		"execution %s does not wait for an approval; see orrery execution why %[1]s", id)
}

// printQuestions shows what the user is asked to approve: the values and items of each execution, and the job's
// definition. The definition is repeated only where it differs from that of the previous execution.
func printQuestions(cmd *cobra.Command, c *client.Client, asking []api.Execution) error {
	versions, err := c.Versions(cmd.Context(), asking[0].JobName)
	if err != nil {
		return err
	}
	var shown any
	var text strings.Builder
	for _, x := range asking {
		question, err := questionWithDetails(cmd.Context(), c, x)
		if err != nil {
			return err
		}
		items, err := c.Items(cmd.Context(), x.ID, "")
		if err != nil {
			return err
		}
		fields, definition := questionOf(question, items), definitionOf(question, versions)
		if !reflect.DeepEqual(definition, shown) {
			fields = append(fields, api.Field{Name: "job", Value: definition})
			shown = definition
		}
		heading := fmt.Sprintf("execution %s of %s", x.ID, x.JobName)
		if err := output.WriteYAML(&text, api.Fields{{Name: heading, Value: fields}}); err != nil {
			return err
		}
	}
	fmt.Fprint(cmd.ErrOrStderr(), text.String())
	if strings.Contains(text.String(), option.Redacted) {
		fmt.Fprintln(cmd.ErrOrStderr(),
			"values that may be secret are hidden; the command's arguments are shown only to users who may approve "+
				"the execution")
	}
	return nil
}

// questionWithDetails returns x with what only a single execution has: the command's arguments, and cautions. The error
// has the code Conflict if the question has changed since x was read.
func questionWithDetails(ctx context.Context, c *client.Client, x api.Execution) (api.Execution, error) {
	parts, err := c.Parts(ctx, x.ID)
	if err != nil {
		return x, err
	}
	if !parts[0].AwaitsApproval() || parts[0].Approval.Digest != x.Approval.Digest {
		return x, check.Errorf(check.Conflict, "execution %s has changed just now; review it again", x.ID)
	}
	return parts[0], nil
}

func questionOf(x api.Execution, items []api.Execution) api.Fields {
	fields := api.Fields{{Name: "started_by", Value: cmp.Or(x.StartedBy(), x.Cause)}, {Name: "date", Value: x.Date}}
	if x.Repairs != "" {
		fields = append(fields, api.Field{Name: "retry_of", Value: x.Repairs})
	}
	if values := fieldsOf(x.Values); values != nil {
		fields = append(fields, api.Field{Name: "values", Value: values})
	}
	if x.Approval.ItemCount > 0 {
		fields = append(fields, itemsOf(x.Approval, items))
	}
	if len(x.Approval.Cautions) > 0 {
		fields = append(fields, api.Field{Name: "caution", Value: strings.Join(x.Approval.Cautions, " ")})
	}
	return fields
}

func fieldsOf(values []api.Value) (fields api.Fields) {
	for _, v := range values {
		fields = append(fields, api.Field{Name: v.Name, Value: v.Text})
	}
	return fields
}

// itemsOf returns the items that wait for an approval, each with its own values. If the job runs on members, it
// returns only the names of the first few.
func itemsOf(a *api.Approval, items []api.Execution) api.Field {
	if len(items) == 0 && a.ItemCount > len(a.Items) {
		return api.Field{Name: fmt.Sprintf("first of %d items", a.ItemCount), Value: a.Items}
	}
	if len(items) == 0 {
		return api.Field{Name: "items", Value: a.Items}
	}
	var all []any
	for _, item := range items {
		if len(item.Values) == 0 {
			all = append(all, item.Item)
		} else {
			all = append(all, api.Fields{{Name: item.Item, Value: fieldsOf(item.Values)}})
		}
	}
	return api.Field{Name: "items", Value: all}
}

// approvedKeys lists the keys of a job's definition that are shown before an approval: the keys that decide what runs,
// and where.
var approvedKeys = slices.Concat(
	strings.Fields("command script executor executor_config scope tags targets member_of parallel stop_after"),
	api.CommandKeys(), api.ExecutorKeys(),
)

// definitionOf returns the [approvedKeys] of the version of a job that x would run, with their values. If versions no
// longer includes that version, it returns a sentence that says so.
func definitionOf(x api.Execution, versions []api.Version) any {
	i := slices.IndexFunc(versions, func(v api.Version) bool { return v.Version == x.JobVersion })
	if i < 0 {
		return fmt.Sprintf("version %d, which can no longer be shown", x.JobVersion)
	}
	job := versions[i].Job
	if x.Approval.ExecutorConfig != nil {
		job.ExecutorConfig = x.Approval.ExecutorConfig
	}
	return slices.DeleteFunc(job.AsWritten(), func(f api.Field) bool {
		return !slices.Contains(approvedKeys, f.Name)
	})
}
