//go:build !wasip1

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/client"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func snapshotCommand() *cobra.Command {
	return group("snapshot", "The cluster's whole state in a file", snapshotSaveCommand(), snapshotRestoreCommand(), snapshotInspectCommand())
}

func snapshotSaveCommand() *cobra.Command {
	return asks(&cobra.Command{
		Use:   "save FILE",
		Short: "Save a snapshot of the cluster to a file, or to stdout with -",
		Long: "Save the current state of the cluster to a file. The file appears under its name only once it is\n" +
			"complete and has been verified.",
		Args: args(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error {
		if files[0] == "-" {
			return c.Snapshot(cmd.Context(), cmd.OutOrStdout())
		}
		about, err := save(cmd.Context(), c, files[0])
		if err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %d jobs, %d executions, %d bytes, index %d\n", files[0], about.Jobs, about.Executions, about.Bytes, about.Index)
		return nil
	})
}

// save writes a snapshot, and verifies it before the file gets its name.
func save(ctx context.Context, c *client.Client, path string) (about snapshotAbout, err error) {
	err = writeWhole(path, func(f *os.File) (err error) {
		if err := c.Snapshot(ctx, f); err != nil {
			return err
		}
		if about, err = inspect(f.Name()); err != nil {
			return fmt.Errorf("received an invalid snapshot: %w", err)
		}
		return nil
	})
	return about, err
}

// writeWhole writes to a temporary file in the same folder and renames it at the end, so that path
// never names an incomplete file.
func writeWhole(path string, write func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if failed := new(os.PathError); errors.As(err, &failed) { // without the name of the temporary file
		return fmt.Errorf("write %s: %w", path, failed.Err)
	} else if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), path)
}

// snapshotAbout describes a snapshot.
type snapshotAbout struct {
	Index      uint64    `json:"index"`
	Term       uint64    `json:"term"`
	Version    uint32    `json:"version"` // of Apply
	At         time.Time `json:"at"`      // last time stamp of the leader
	Jobs       uint64    `json:"jobs"`
	Executions uint64    `json:"executions"`
	Records    int       `json:"records"`
	Bytes      int64     `json:"bytes"`
	Hash       string    `json:"hash"`
}

func snapshotInspectCommand() *cobra.Command {
	var s shape
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Check a snapshot and show what it contains",
		Args:  args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, files []string) error {
			return show(cmd, s, func(context.Context) (snapshotAbout, error) { return inspect(files[0]) }, aboutTable)
		},
	}
	s.flags(cmd, false)
	return cmd
}

func aboutTable(a snapshotAbout) table {
	t := table{columns: []string{"INDEX", strconv.FormatUint(a.Index, 10)}}
	t.add("TERM", strconv.FormatUint(a.Term, 10))
	t.add("VERSION", strconv.FormatUint(uint64(a.Version), 10))
	t.add("AT", instant(a.At))
	t.add("JOBS", strconv.FormatUint(a.Jobs, 10))
	t.add("EXECUTIONS", strconv.FormatUint(a.Executions, 10))
	t.add("RECORDS", strconv.Itoa(a.Records))
	t.add("BYTES", strconv.FormatInt(a.Bytes, 10))
	t.add("HASH", a.Hash)
	return t
}

// inspect reads and checks a complete snapshot, as a server does to restore it.
func inspect(path string) (about snapshotAbout, err error) {
	f, err := os.Open(path)
	if err != nil {
		return about, err
	}
	defer f.Close()
	state, err := store.Open()
	if err != nil {
		return about, err
	}
	defer state.Close()
	counted := &written{to: io.Discard}
	from := bufio.NewReader(io.TeeReader(f, counted))
	if begin, _ := from.Peek(64); isText(begin) {
		return about, orrery.Invalidf("%s: this is text, not a snapshot: `orrery job apply` takes job definitions, `orrery job import dkron` an export of Dkron", path)
	}
	if err := state.Restore(from); err != nil {
		return about, fmt.Errorf("%s: %w", path, err)
	}
	total := func(r *orrerypb.Request) uint64 { return state.Answer(r).GetTotal() }
	records, _ := state.Rows()
	about = snapshotAbout{
		Index: state.Index(), Term: state.Term(), Version: state.Meta().GetVersion(),
		Jobs:       total(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Limit: 1}}}),
		Executions: total(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Limit: 1}}}),
		Records:    records, Bytes: counted.n, Hash: fmt.Sprintf("%016x", state.Hash()),
	}
	if at := state.Meta().GetLastAtNs(); at != 0 {
		about.At = time.Unix(0, at).UTC()
	}
	return about, nil
}

// isText reports whether a file begins like text rather than like a snapshot. The last character of
// begin may be incomplete.
func isText(begin []byte) bool {
	for range utf8.UTFMax - 1 {
		if !utf8.Valid(begin) {
			begin = begin[:len(begin)-1]
		}
	}
	return len(begin) > 0 && !bytes.ContainsFunc(begin, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) || r == utf8.RuneError })
}

func snapshotRestoreCommand() *cobra.Command {
	var force, runMissed bool
	cmd := asks(&cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the cluster's state with a snapshot",
		Long: "Replace all jobs, executions and settings of the cluster with those of a snapshot. Anything written\n" +
			"since the snapshot was taken is lost, and the results of executions that started since are\n" +
			"discarded. A pause, of the cluster or in the snapshot, stays. FILE can be - for stdin.\n\n" +
			"What was due since the snapshot, or was running or waiting in it, may have run already. It is\n" +
			"listed and left out; --run-missed runs it as each job's misfire and on_lost say. Without --force\n" +
			"the command only shows that list.",
		Args: args(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error {
		path := files[0]
		if path == "-" { // it is read several times
			copied, err := copyOf(cmd.InOrStdin())
			if err != nil {
				return err
			}
			defer os.Remove(copied)
			path = copied
		}
		about, err := inspect(path)
		if err != nil {
			return err
		}
		switch plan, err := planRestore(cmd.Context(), c, path); {
		case err == nil:
			if err := showRestorePlan(cmd.ErrOrStderr(), plan, runMissed); err != nil {
				return err
			}
		case orrery.CodeOf(err) == orrery.NotFound:
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: the cluster runs an older release: a restore runs what was missed since the snapshot, and ends a pause")
		case force:
			return err
		default:
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: cannot tell what was missed since the snapshot: %v\n", err)
		}
		if !force {
			return usagef("%s contains %d jobs as of index %d: add --force to replace the cluster's state with it", called(files[0]), about.Jobs, about.Index)
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := c.RestoreSnapshot(cmd.Context(), f, runMissed); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "restored %d jobs and %d executions\n", about.Jobs, about.Executions)
		return nil
	})
	cmd.Flags().BoolVar(&force, "force", false, "confirm that the cluster's state is to be replaced")
	cmd.Flags().BoolVar(&runMissed, "run-missed", false, "run what was due or open since the snapshot")
	return cmd
}

func planRestore(ctx context.Context, c *client.Client, path string) (api.RestorePlan, error) {
	f, err := os.Open(path)
	if err != nil {
		return api.RestorePlan{}, err
	}
	defer f.Close()
	return c.PlanRestore(ctx, f)
}

// showRestorePlan lists what was missed since a snapshot, and says what happens to it.
func showRestorePlan(w io.Writer, plan api.RestorePlan, runMissed bool) error {
	if plan.Jobs > 0 {
		t := table{columns: []string{"JOB", "FIRST MISSED", "LAST MISSED", "OPEN", "TO RUN"}}
		for _, m := range plan.Missed {
			t.add(m.Job, instant(m.From), instant(m.To), strconv.Itoa(m.Open), strconv.Itoa(m.Runs))
		}
		if err := writeTable(w, t); err != nil {
			return err
		}
		if more := plan.Jobs - len(plan.Missed); more > 0 {
			fmt.Fprintf(w, "and %d more jobs\n", more)
		}
		if runMissed {
			fmt.Fprintf(w, "executions that run because of --run-missed: %d\n", plan.Runs)
		} else {
			fmt.Fprintf(w, "all of this is left out; executions that --run-missed would run: %d\n", plan.Runs)
		}
	}
	if plan.SchedulePaused {
		fmt.Fprintln(w, "the schedule stays paused until orrery resume")
	}
	if plan.WritesPaused {
		fmt.Fprintln(w, "creating and changing jobs stays paused until orrery resume --writes")
	}
	return nil
}

// copyOf copies a stream to a temporary file and returns its path.
func copyOf(from io.Reader) (path string, err error) {
	f, err := os.CreateTemp("", "orrery-*.snapshot")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(f, from)
	if err = errors.Join(err, f.Close()); err != nil {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), err
}
