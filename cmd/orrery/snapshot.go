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
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func snapshotCommand() *cobra.Command {
	return group(
		"snapshot",
		"Back up and restore the cluster's state",
		snapshotSaveCommand(),
		snapshotRestoreCommand(),
		snapshotInspectCommand(),
	)
}

func snapshotSaveCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "save FILE",
		Short: "Save a snapshot of the cluster to a file, or to stdout with -",
		Long: "Save the current state of the cluster to a file. The file appears under its name only once it is\n" +
			"complete and has been verified. Of a cluster that is newer than this program, only the checksums are verified.",
		Args: checkArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error {
		if files[0] == "-" {
			return c.Snapshot(cmd.Context(), cmd.OutOrStdout())
		}
		info, err := saveSnapshot(cmd.Context(), c, files[0])
		if err != nil {
			return err
		}
		if info.Note != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %d bytes, index %d\nnote: %s\n",
				files[0], info.Bytes, info.Index, info.Note)
			return nil
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %d jobs, %d executions, %d bytes, index %d\n",
			files[0], *info.Jobs, *info.Executions, info.Bytes, info.Index)
		return nil
	})
}

// saveSnapshot writes a snapshot, and verifies it before the file gets its name.
func saveSnapshot(ctx context.Context, c *client.Client, path string) (info snapshotInfo, err error) {
	err = writeAtomically(path, func(f *os.File) (err error) {
		if err := c.Snapshot(ctx, f); err != nil {
			return err
		}
		if info, err = inspectSnapshot(f.Name()); err != nil {
			return fmt.Errorf("received an invalid snapshot: %w", err)
		}
		return nil
	})
	return info, err
}

// writeAtomically writes to a temporary file in the same folder and renames it at the end, so that path
// never names an incomplete file.
func writeAtomically(path string, write func(*os.File) error) error {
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

// snapshotInfo describes a snapshot.
type snapshotInfo struct {
	Index      uint64    `json:"index"`
	Term       uint64    `json:"term"`
	Version    uint32    `json:"version"`              // of Apply
	At         time.Time `json:"at"`                   // the leader's last timestamp
	Jobs       *uint64   `json:"jobs,omitempty"`       // nil with a note
	Executions *uint64   `json:"executions,omitempty"` // likewise
	Records    int       `json:"records"`
	Bytes      int64     `json:"bytes"`
	Hash       string    `json:"hash"`

	// Set if it is of a later release; Version and At are zero if its format is.
	Note string `json:"note,omitempty"`
}

// newerInfo returns what can be said of a snapshot of a later release.
func newerInfo(n *snapshotfile.Newer, size int64) snapshotInfo {
	what := fmt.Sprintf("version %d of the state", n.Meta.GetVersion())
	if n.Meta == nil {
		what = fmt.Sprintf("format %d", n.Header.GetFormat())
	}
	return snapshotInfo{
		Index: n.Header.GetIndex(), Term: n.Header.GetTerm(), Version: n.Meta.GetVersion(), At: lastStamp(n.Meta),
		Records: int(n.Trailer.GetRecords()), Bytes: size, Hash: fmt.Sprintf("%016x", n.Trailer.GetHash()),
		Note: "the snapshot is of a later release (" + what +
			"): its checksums hold, but only that release can read and restore it",
	}
}

// lastStamp returns the leader's last timestamp in a state, or zero.
func lastStamp(meta *orrerypb.StateMeta) time.Time {
	if meta.GetLastAtNs() == 0 {
		return time.Time{}
	}
	return time.Unix(0, meta.GetLastAtNs()).UTC()
}

func snapshotInspectCommand() *cobra.Command {
	var s outputFlags
	var source snapshotSource
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Check a snapshot and show what it contains",
		Long:  "Check a snapshot and show what it contains. It needs no cluster.\n\n" + fromArchiveHelp,
		Args:  checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, files []string) error {
			path, remove, err := source.fetch(cmd, files[0], false)
			if err != nil {
				return err
			}
			defer remove()
			return show(cmd, s, func(context.Context) (snapshotInfo, error) {
				return inspectSnapshot(path)
			}, snapshotTable)
		},
	}
	source.addFlags(cmd)
	s.addFlags(cmd, false)
	return cmd
}

func snapshotTable(a snapshotInfo) printer.Table {
	t := printer.Table{Columns: []string{"INDEX", strconv.FormatUint(a.Index, 10)}}
	t.Add("TERM", a.Term)
	if a.Note == "" || a.Version != 0 {
		t.Add("VERSION", a.Version)
		t.Add("AT", a.At)
	}
	if a.Note == "" {
		t.Add("JOBS", *a.Jobs)
		t.Add("EXECUTIONS", *a.Executions)
	}
	t.Add("RECORDS", a.Records)
	t.Add("BYTES", a.Bytes)
	t.Add("HASH", a.Hash)
	if a.Note != "" {
		t.Add("NOTE", a.Note)
	}
	return t
}

// inspectSnapshot reads and checks a complete snapshot, as a server does to restore it. One of a later release
// gets a note.
func inspectSnapshot(path string) (info snapshotInfo, err error) {
	f, err := os.Open(path)
	if err != nil {
		return info, err
	}
	defer f.Close()
	counted := &countingWriter{to: io.Discard}
	from := bufio.NewReader(io.TeeReader(f, counted))
	if begin, _ := from.Peek(64); isText(begin) {
		return info, orrery.Invalidf("%s is a text file, not a snapshot: use `orrery job apply` for job definitions, or `orrery job import dkron` for a Dkron export", path)
	}
	state, err := readState(from)
	if newer, is := errors.AsType[*snapshotfile.Newer](err); is {
		return newerInfo(newer, counted.n), nil
	}
	if err != nil {
		return info, fmt.Errorf("%s: %w", path, err)
	}
	defer state.Close()
	total := func(r *orrerypb.Request) *uint64 { return new(state.Answer(r).GetTotal()) }
	records, _ := state.Rows()
	info = snapshotInfo{
		Index: state.Index(), Term: state.Term(), Version: state.Meta().GetVersion(), At: lastStamp(state.Meta()),
		Jobs: total(&orrerypb.Request{
			Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Limit: 1}},
		}),
		Executions: total(&orrerypb.Request{
			Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Limit: 1}},
		}),
		Records: records, Bytes: counted.n, Hash: fmt.Sprintf("%016x", state.Hash()),
	}
	return info, nil
}

// isText reports whether a file starts like text rather than like a snapshot. The last character of
// begin may be incomplete.
func isText(begin []byte) bool {
	for range utf8.UTFMax - 1 {
		if !utf8.Valid(begin) {
			begin = begin[:len(begin)-1]
		}
	}
	return len(begin) > 0 &&
		!bytes.ContainsFunc(begin, func(r rune) bool {
			return (unicode.IsControl(r) && !unicode.IsSpace(r)) || r == utf8.RuneError
		})
}

// copyToTemp copies a stream to a temporary file and returns its path.
func copyToTemp(from io.Reader) (path string, err error) {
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
