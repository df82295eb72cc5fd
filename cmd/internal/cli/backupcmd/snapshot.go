package backupcmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// SnapshotCommand returns `orrery snapshot` with its subcommands.
func SnapshotCommand() *cobra.Command {
	return command.Group(
		"snapshot",
		"Back up and restore the cluster's state",
		snapshotSaveCommand(),
		snapshotRestoreCommand(),
		snapshotInspectCommand(),
	)
}

func snapshotSaveCommand() *cobra.Command {
	return connect.WithClient(&cobra.Command{
		Use:   "save FILE",
		Short: "Save a snapshot of the cluster to a file, or to stdout with -",
		Long: "Save the current state of the cluster to a file. The file appears under its name only once it is\n" +
			"complete and has been verified. If the cluster is newer than this program, only checksums are verified.",
		Args: command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error {
		if files[0] == "-" {
			return c.Snapshot(cmd.Context(), cmd.OutOrStdout())
		}
		info, err := saveSnapshot(cmd, c, files[0])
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

// saveSnapshot downloads a snapshot to a temporary file, verifies it, and only then renames the file to path.
func saveSnapshot(cmd *cobra.Command, c *client.Client, path string) (info snapshotInfo, err error) {
	err = filearg.WriteAtomically(path, func(f *os.File) (err error) {
		if err := c.Snapshot(cmd.Context(), f); err != nil {
			return err
		}
		if info, err = inspectSnapshot(cmd, f.Name()); err != nil {
			return fmt.Errorf("received an invalid snapshot: %w", err)
		}
		return nil
	})
	return info, err
}

// snapshotInfo is what `snapshot inspect` shows about a snapshot.
type snapshotInfo struct {
	Index      uint64    `json:"index"`
	Term       uint64    `json:"term"`
	Version    uint32    `json:"version"`              // the version of the replicated state
	At         time.Time `json:"at"`                   // the leader's last timestamp
	Jobs       *uint64   `json:"jobs,omitempty"`       // nil if Note is set
	Executions *uint64   `json:"executions,omitempty"` // nil if Note is set
	Records    int       `json:"records"`
	Bytes      int64     `json:"bytes"`
	Hash       string    `json:"hash"`
	Converted  bool      `json:"converted,omitzero"` // the file is of release 1.3.0 or earlier

	// Note is set if a later release wrote the snapshot, so that this program cannot read its records. If even the file
	// format is newer, Version and At are zero.
	Note string `json:"note,omitempty"`
}

// newerInfo describes a snapshot that a later release wrote, from the header, metadata and trailer that this release
// can still read. size is in bytes.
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
	var out output.Flags
	var source snapshotSource
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Check a snapshot and show what it contains",
		Long:  "Check a snapshot and show what it contains. It needs no cluster.\n\n" + fromArchiveHelp,
		Args:  command.CheckArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, files []string) error {
			path, remove, err := source.fetch(cmd, files[0], nil)
			if err != nil {
				return err
			}
			defer remove()
			return output.Show(cmd, out, func(context.Context) (snapshotInfo, error) {
				return inspectSnapshot(cmd, path)
			}, snapshotTable)
		},
	}
	source.addFlags(cmd)
	out.AddTo(cmd, false)
	return cmd
}

func snapshotTable(a snapshotInfo) printer.Table {
	t := printer.Table{Columns: []string{"INDEX", strconv.FormatUint(a.Index, 10)}}
	t.Add("TERM", a.Term)
	if a.Note == "" || a.Version != 0 {
		version := fmt.Sprint(a.Version)
		if a.Converted {
			version += ", once converted: the file is of release 1.3.0 or earlier"
		}
		t.Add("VERSION", version)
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

// inspectSnapshot reads and checks a whole snapshot file, as a server does before a restore. A snapshot of a later
// release is not an error: its checksums are verified, and the result has a Note.
func inspectSnapshot(cmd *cobra.Command, path string) (info snapshotInfo, err error) {
	f, err := os.Open(path)
	if err != nil {
		return info, err
	}
	defer f.Close()
	counted := &filearg.CountingWriter{To: io.Discard}
	from := bufio.NewReader(io.TeeReader(f, counted))
	if begin, _ := from.Peek(64); isText(begin) {
		return info, check.Invalidf("%s is a text file, not a snapshot: use `orrery job apply` for job definitions, or `orrery job import dkron` for a Dkron export", path)
	}
	isFormer := convert.IsFormerSnapshot(from)
	state, err := ReadState(cmd.Context(), from, cmd.ErrOrStderr())
	if newer, is := errors.AsType[*snapshotfile.Newer](err); is {
		return newerInfo(newer, counted.Bytes), nil
	}
	if err != nil {
		return info, fmt.Errorf("%s: %w", path, err)
	}
	defer state.Close()
	if err := restore.Guard(func() { info = infoOf(state, counted.Bytes) }); err != nil {
		return info, fmt.Errorf("%s: %w", path, err)
	}
	info.Converted = isFormer
	return info, nil
}

// infoOf describes the state in a snapshot of size bytes.
func infoOf(state *store.State, size int64) snapshotInfo {
	total := func(r *orrerypb.Request) *uint64 { return new(state.Answer(r).GetTotal()) }
	records, _ := state.Rows()
	return snapshotInfo{
		Index: state.Index(), Term: state.Term(), Version: state.Meta().GetVersion(), At: lastStamp(state.Meta()),
		Jobs: total(&orrerypb.Request{
			Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Limit: 1}},
		}),
		Executions: total(&orrerypb.Request{
			Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{Limit: 1}},
		}),
		Records: records, Bytes: size, Hash: fmt.Sprintf("%016x", state.Hash()),
	}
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

// ReadState loads a snapshot of this or an earlier release into a new state in memory, which the caller must close. The
// progress of a conversion is printed. For a snapshot of a later release, the error is or wraps a
// [snapshotfile.Newer].
func ReadState(ctx context.Context, from io.Reader, progress io.Writer) (*store.State, error) {
	return convert.ReadSnapshot(ctx, from, slog.New(sentences{progress}))
}

// sentences is a [slog.Handler] that prints only the message of each record.
type sentences struct{ to io.Writer }

func (sentences) Enabled(context.Context, slog.Level) bool { return true }
func (s sentences) WithAttrs([]slog.Attr) slog.Handler     { return s }
func (s sentences) WithGroup(string) slog.Handler          { return s }

func (s sentences) Handle(_ context.Context, r slog.Record) error {
	_, err := fmt.Fprintln(s.to, r.Message)
	return err
}
