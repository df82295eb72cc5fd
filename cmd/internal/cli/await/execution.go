package await

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// PollInterval is the time between two requests while a command waits for progress.
const PollInterval = 250 * time.Millisecond

// ReportOutcome prints on stderr that an execution has succeeded. For any other outcome it prints nothing, and returns
// the description as an error with the exit code [exit.Failed].
func ReportOutcome(cmd *cobra.Command, x public.Execution) error {
	text := fmt.Sprintf("execution %s: %s", x.ID, x.State)
	if x.Reason != "" && (x.Progress == nil || x.Progress.Failed == 0) {
		ended := api.Execution{Reason: x.Reason, ExitCode: x.ExitCode, NodeName: x.NodeName, Problem: x.Problem}
		ended.Blocker = x.Blocker
		if x.State == "lost" || x.Reason == string(execution.ReasonExit) {
			// The reason alone would blame the member even if Kubernetes has evicted the pod, and would give an exit
			// code to a call that was not sent.
			ended.Failure = x.Failure
		}
		text += ", " + ended.Ending()
	}
	if x.Progress != nil {
		text += ": " + x.Progress.Text
	}
	if x.Success {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
		return nil
	}
	return exit.With(exit.Failed, errors.New(text))
}

// PrintRunWarnings prints the warnings of the part x that are not yet in printed, and adds them to that set, which must
// not be nil. Every part repeats the warnings about the whole execution, and the user should see each only once.
func PrintRunWarnings(w io.Writer, x public.Execution, printed map[string]bool) {
	for _, warning := range x.Warnings {
		if !printed[warning] {
			fmt.Fprintf(w, "warning: %s; see orrery execution why %d\n", printer.Plain(warning), x.Group)
		}
		printed[warning] = true
	}
}

// End waits until an execution ends, and returns an error if it did not succeed. It shows no output, but the progress of
// items, as [Items] does.
func End(cmd *cobra.Command, c *client.Client, job, id string) error {
	hasItems, err := beginsWithItems(cmd.Context(), c, job, id)
	if err != nil {
		return ExplainError(cmd, c, job, id, err)
	}
	if hasItems {
		return Items(cmd, c, job, id)
	}
	x, err := c.Wait(cmd.Context(), job, id)
	if err != nil {
		return ExplainError(cmd, c, job, id, err)
	}
	PrintRunWarnings(cmd.ErrOrStderr(), x, map[string]bool{})
	return ReportOutcome(cmd, x)
}

// beginsWithItems reports whether an execution has items. It waits for its beginning, since nothing shows that earlier.
func beginsWithItems(ctx context.Context, c *client.Client, job, id string) (bool, error) {
	if x, err := c.Execution(ctx, job, id); err == nil && x.HasItems() {
		return true, nil
	}
	for first, err := range c.Watch(ctx, job, id) {
		return first.Part.Progress != nil || isItemOf(first.Part, id), err
	}
	return false, nil
}

// isItemOf reports whether a part is a single item, while id names the whole execution.
func isItemOf(part public.Execution, id string) bool { return part.Item != "" && part.ID != id }

// Execution streams the output of an execution until it ends, and returns an error if it did not succeed.
//
// For an execution on several members, it shows the first member's output, or with allParts the output of one member
// after the other. Members keep their output, so nothing is lost while another is shown. For an execution with items,
// it shows the output of every item, or with allParts only the progress, as [Items] does.
func Execution(cmd *cobra.Command, c *client.Client, job, id string, allParts bool) (failed error) {
	stderr, shown := cmd.ErrOrStderr(), ""
	warned := map[string]bool{}
	for u, err := range c.Watch(cmd.Context(), job, id) {
		if err != nil {
			return errors.Join(failed, ExplainError(cmd, c, job, id, err))
		}
		if isItemOf(u.Part, id) { // the end of the whole is reported after all items
			if allParts {
				return Items(cmd, c, job, id)
			} else if u.Kind == public.PartEnded {
				continue
			} else if u.Part.ID != shown {
				shown = u.Part.ID
				PrintItemHeading(stderr, u.Part.Item)
			}
		} else if allParts && len(u.Part.Members) > 1 && u.Part.ID != shown {
			shown = u.Part.ID
			fmt.Fprintf(stderr, "on %s:\n", u.Part.NodeName)
		}
		switch {
		case u.Kind == public.AttemptStarted && u.Attempt > 1:
			fmt.Fprintf(stderr, "attempt %d:\n", u.Attempt)
		case u.Kind == public.Output && u.Stream == "stderr":
			_, err = stderr.Write(u.Data)
		case u.Kind == public.Output:
			_, err = cmd.OutOrStdout().Write(u.Data)
		case u.Kind == public.OutputLost:
			fmt.Fprintf(stderr, "%s\n", u.Data)
		case u.Kind == public.PartEnded:
			failed = errors.Join(failed, ReportOutcome(cmd, u.Part))
			PrintRunWarnings(stderr, u.Part, warned)
			if !allParts {
				return failed
			}
		}
		if err != nil {
			return err
		}
	}
	return failed
}

// ExplainError turns an error from waiting for an execution into the command's result. After an interruption, it says
// that the execution continues. If the execution has vanished because its job keeps no history, it reports the outcome
// of the job's latest run instead, and returns nil for a success. It returns other errors unchanged.
func ExplainError(cmd *cobra.Command, c *client.Client, job, id string, err error) error {
	if cmd.Context().Err() != nil {
		return exit.With(exit.Failed, fmt.Errorf("stopped waiting: execution %s continues", id))
	}
	if check.CodeOf(err) != check.NotFound {
		return err
	}
	j, gone := c.Job(cmd.Context(), job)
	if gone != nil || !j.History.IsNone() {
		return err
	}
	text := fmt.Sprintf("execution %s has ended; the job keeps no history, "+
		"and its latest execution ended with status %s",
		id, describe.LastOutcome(j))
	if j.Status != "success" {
		return exit.With(exit.Failed, errors.New(text))
	}
	fmt.Fprintln(cmd.ErrOrStderr(), text)
	return nil
}

// Attempt streams the output of one attempt to the function each, until the attempt ends. after is a position from
// [client.Client.Position], or "" for the beginning. A warning on stderr says if the output is incomplete or truncated.
func Attempt(
	cmd *cobra.Command, c *client.Client, job, id string, attempt int, after string, each func(api.OutputEvent) error,
) error {
	end, err := c.Follow(cmd.Context(), job, id, attempt, after, each)
	switch {
	case err != nil:
		return err
	case end.Missing != "":
		fmt.Fprintf(cmd.ErrOrStderr(), "the output of execution %s is incomplete: %s\n", id, end.Missing)
	case end.Truncated:
		fmt.Fprintf(cmd.ErrOrStderr(), "execution %s wrote more output than the limit; it is truncated\n", id)
	}
	return nil
}
