package backupcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/restore"
)

// restoreFlags are the flags of snapshot restore.
type restoreFlags struct {
	force, runMissed, drill, allNames bool
	ignoreClock                       bool
	access, archive                   string
	source                            snapshotSource
}

func snapshotRestoreCommand() *cobra.Command {
	var f restoreFlags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the cluster's state with a snapshot",
		Long: "Replace the jobs, history and settings of the cluster with those of a snapshot. FILE can be - for stdin.\n" +
			"The command first prints a plan of what will be run, held, stopped, dropped or revived. Without --force,\n" +
			"it changes nothing.\n\n" +
			"Work does not run again if the cluster, the archive or a message broker shows that it ran after the\n" +
			"snapshot. Work that may have run is held: orrery status lists it until you retry it, mark it as done or\n" +
			"dismiss it. With --run-missed, that work runs instead, following each job's misfire and on_lost policies.\n\n" + fromArchiveHelp,
		Args: command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error { return f.restore(cmd, c, files[0]) })
	f.source.addFlags(cmd)
	cmd.Flags().BoolVar(&f.force, "force", false, "really replace the cluster's state")
	cmd.Flags().BoolVar(&f.runMissed, "run-missed", false, "run the work that was due or unfinished since the snapshot")
	cmd.Flags().BoolVar(&f.drill, "drill", false,
		"test the restore in a second cluster, which then starts no job, sends nothing and writes to no archive")
	cmd.Flags().BoolVar(&f.ignoreClock, "ignore-clock", false,
		"restore even if the cluster's clock is behind this machine's clock, the snapshot or the archive")
	cmd.Flags().StringVar(&f.access, "access", "",
		"`WHOSE` roles, tokens, remote workers and secrets to keep: cluster or snapshot (default: cluster if the snapshot is from this cluster, else snapshot plus your own access)")
	cmd.Flags().StringVar(&f.archive, "archive", "",
		"`URL` of the archive to check for executions after the snapshot (default: the archive that holds FILE, or that the snapshot names)")
	cmd.Flags().BoolVar(&f.allNames, "all-names", false, "print all names in the plan, not only the first few of each line")
	return cmd
}

// options checks the flags, and returns the options for the restore request and the source from which to fetch file.
func (f restoreFlags) options(file string) (how api.RestoreOptions, source snapshotSource, err error) {
	how = api.RestoreOptions{RunMissed: f.runMissed, Drill: f.drill, Archive: api.ArchiveAddress(f.source.location)}
	how.Access, err = restore.ParseAccess(f.access)
	if err != nil {
		return how, source, exit.Usagef("--%v", err)
	}
	if !f.ignoreClock {
		how.Asked = time.Now()
	}
	how.Archive.URL = f.archive
	switch inArchive := strings.Contains(file, "://"); {
	case f.archive == "" && inArchive:
		how.Archive.URL, _ = splitSnapshotURL(file)
	case f.archive != "" && !inArchive:
		return how, snapshotSource{}, nil // the snapshot is a local file, so --endpoint and --region apply to --archive
	}
	return how, f.source, nil
}

func (f restoreFlags) restore(cmd *cobra.Command, c *client.Client, file string) error {
	how, source, err := f.options(file)
	if err != nil {
		return err
	}
	path, remove, err := source.fetch(cmd, file, c)
	if err != nil {
		return err
	}
	defer remove()
	if path == "-" { // stdin can be read only once, but the snapshot is inspected, planned and sent
		copied, err := copyToTemp(cmd.InOrStdin())
		if err != nil {
			return err
		}
		defer os.Remove(copied)
		path = copied
	}
	info, err := inspectSnapshot(cmd, path)
	if err != nil {
		return err
	}
	report := cmd.ErrOrStderr()
	contains, restored := "a state", "the snapshot"
	if info.Note == "" {
		contains = fmt.Sprintf("%d jobs", *info.Jobs)
		restored = fmt.Sprintf("%d jobs and %d executions", *info.Jobs, *info.Executions)
	} else { // the snapshot is too new for this program, but the cluster may be able to read it
		fmt.Fprintln(report, "note:", info.Note)
	}
	if err := f.preview(cmd.Context(), c, path, how, report); err != nil {
		return err
	}
	if !f.force {
		return exit.Usagef("%s contains %s as of index %d: add --force to replace the cluster's state with it",
			filearg.Name(file), contains, info.Index)
	}
	snapshot, err := os.Open(path)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if err := c.RestoreSnapshot(cmd.Context(), snapshot, how); err != nil {
		return err
	}
	fmt.Fprintln(report, "restored", restored)
	if strings.Contains(file, "://") && !f.drill {
		fmt.Fprintln(report,
			"a restore does not set the archive: if this cluster does not use that archive yet, run orrery archive set")
	}
	return nil
}

// preview asks the cluster what a restore would do, and prints that plan. An error means that the restore must not go
// ahead. If the cluster cannot plan now, that causes only a warning, unless the restore is forced.
func (f restoreFlags) preview(
	ctx context.Context, c *client.Client, path string, how api.RestoreOptions, w io.Writer,
) error {
	snapshot, err := os.Open(path)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	plan, err := c.PlanRestore(ctx, snapshot, how)
	switch {
	case err == nil:
		return f.printPlan(w, plan)
	case f.force, check.CodeOf(err) == check.Conflict, check.CodeOf(err) == check.Invalid:
		return err
	default:
		fmt.Fprintf(w, "warning: cannot list the work missed since the snapshot: %v\n", err)
	}
	return nil
}

func (f restoreFlags) printPlan(w io.Writer, plan api.RestorePlan) error {
	printAccessAndEvidence(w, plan)
	if err := f.printChanges(w, plan); err != nil {
		return err
	}
	if err := f.printMissed(w, plan); err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Changes, func(c api.RestoreChange) bool { return c.Effect == string(restore.Hold) }) {
		fmt.Fprintln(w, "orrery status will list the held work: retry it, mark it as done or dismiss it;",
			"with --run-missed, bookings and the latest due times run immediately instead")
	}
	if plan.Drill {
		fmt.Fprintln(w, "this is a drill: whatever the plan lists, the cluster starts no job, sends nothing and writes to no archive;",
			restore.EndOfDrill)
	} else if plan.SchedulePaused {
		fmt.Fprintln(w, "the schedule stays paused until orrery resume")
	}
	if plan.WritesPaused {
		fmt.Fprintln(w, "creating and changing jobs stays paused until orrery resume --writes")
	}
	return nil
}

// printAccessAndEvidence prints whether the roles, tokens and secrets after the restore are the cluster's or the
// snapshot's. It also prints what evidence there is of the work done since the snapshot, such as an archive.
func printAccessAndEvidence(w io.Writer, plan api.RestorePlan) {
	whose := "the snapshot is from another cluster"
	if plan.Own {
		whose = "the snapshot is from this cluster"
	}
	if plan.Access == string(restore.AccessOfCluster) {
		fmt.Fprintf(w, "%s; roles, tokens, remote workers and secrets stay as they are (or use --access snapshot)\n", whose)
	} else {
		fmt.Fprintf(w, "%s; roles, tokens, remote workers and secrets are taken from the snapshot (or use "+
			"--access cluster)\n", whose)
	}
	printCallerAccess(w, plan)
	switch {
	case plan.Own:
	case plan.Archive == "":
		fmt.Fprintln(w, "without an archive, the restore cannot tell what was booked, run, "+
			"cancelled or revoked since the snapshot")
	case len(plan.ArchiveWarnings) == 0:
		fmt.Fprintf(w, "the archive %s has the executions that ended after the snapshot, "+
			"but those of the last hour may be missing\n",
			plan.Archive)
	}
	fmt.Fprintln(w, "executions after the snapshot are removed from the history, "+
		"unless the plan lists them or the archive has them")
	for _, warning := range plan.ArchiveWarnings {
		fmt.Fprintf(w, "warning: the archive %s: %s\n", plan.Archive, warning)
	}
}

// printCallerAccess says whether the user's own credentials still work after the restore. It prints nothing if they do
// because the cluster keeps all its tokens.
func printCallerAccess(w io.Writer, plan api.RestorePlan) {
	const advice = "if the restored jobs must not start, run orrery pause before the restore"
	switch {
	case plan.CallerAccess == api.CallerAccessLost:
		fmt.Fprintln(w, "warning: your credentials will not work after the restore, so you will need an admin's token;",
			advice)
	case plan.Access == string(restore.AccessOfCluster):
	default:
		fmt.Fprintln(w, "you keep your own access")
	}
}

func (f restoreFlags) printChanges(w io.Writer, plan api.RestorePlan) error {
	if len(plan.Changes) == 0 {
		return nil
	}
	t, isCut := printer.Table{Columns: []string{"EFFECT", "KIND", "JOB", "NAMES", "WHY"}}, false
	for _, c := range plan.Changes {
		if !f.allNames {
			t.Add(c.Effect, c.Kind, output.OrDash(c.Job), c.FirstNames(), c.Why)
			isCut = isCut || c.Count > api.NamesShown
			continue
		}
		for _, name := range c.Names {
			t.Add(c.Effect, c.Kind, output.OrDash(c.Job), name, c.Why)
		}
		if more := c.Count - len(c.Names); more > 0 {
			t.Add(c.Effect, c.Kind, output.OrDash(c.Job), fmt.Sprintf("and %d more", more), c.Why)
		}
	}
	if err := t.WithoutEmpty("JOB").Print(w); err != nil {
		return err
	}
	if plan.MoreChanges > 0 {
		fmt.Fprintf(w, "and %d more lines\n", plan.MoreChanges)
	}
	if isCut {
		fmt.Fprintln(w, "--all-names prints the other names")
	}
	return nil
}

// printMissed lists for each job the due times that have passed since the snapshot, and the executions that were
// unfinished in it. It also says how many executions --run-missed runs.
func (f restoreFlags) printMissed(w io.Writer, plan api.RestorePlan) error {
	if plan.Jobs == 0 {
		return nil
	}
	t := printer.Table{Columns: []string{"JOB", "DUE FROM", "DUE TO", "OPEN", "TO RUN"}}
	for _, m := range plan.Missed {
		t.Add(m.Job, m.From, m.To, m.Open, m.Runs)
	}
	if err := t.Print(w); err != nil {
		return err
	}
	if more := plan.Jobs - len(plan.Missed); more > 0 {
		fmt.Fprintf(w, "and %d more jobs\n", more)
	}
	if f.runMissed {
		fmt.Fprintf(w, "executions that run because of --run-missed: %d\n", plan.Runs)
	} else {
		fmt.Fprintf(w, "these due times and unfinished executions will be skipped; "+
			"executions that --run-missed would run: %d\n", plan.Runs)
	}
	return nil
}
