package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const fromArchiveHelp = "FILE can also be the address of an archive, such as s3://BUCKET/PREFIX or file:///FOLDER, to use its\n" +
	"newest intact snapshot. Append /snapshots/NAME to choose another snapshot. The command reads the archive\n" +
	"directly, with the AWS credentials of this machine."

// snapshotSource has the flags for reading a snapshot from an archive.
type snapshotSource struct{ location archive.Location }

func (s *snapshotSource) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(
		&s.location.Endpoint, "endpoint", "", "`URL` of the S3 server of an archive; default Amazon S3",
	)
	cmd.Flags().StringVar(&s.location.Region, "region", "", "region of the bucket of an archive")
	cmd.Flags().StringVar(&s.location.Addressing, "addressing", "", addressingHelp)
}

// fetch returns a local path for the snapshot that arg names. If arg is the URL of an archive, it downloads the
// snapshot to a temporary file, which remove deletes. into is the cluster that will be restored, or nil. For a restore,
// the downloaded snapshot is changed so that the cluster does not reuse the IDs of a cluster that was restored earlier;
// see [store.State.SkipIDs].
func (s snapshotSource) fetch(
	cmd *cobra.Command, arg string, into *client.Client,
) (path string, remove func(), err error) {
	if !strings.Contains(arg, "://") {
		if s.location != (archive.Location{}) {
			return "", nil, exit.Usagef("--endpoint, --region and --addressing are for an archive, but %s is a file",
				filearg.Name(arg))
		}
		return arg, func() {}, nil
	}
	var name string
	s.location.URL, name = splitSnapshotURL(arg)
	bucket, err := archive.Open(s.location, network.System())
	if err != nil {
		return "", nil, err
	}
	state, used, err := newestSnapshot(cmd.Context(), bucket, name, into, cmd.ErrOrStderr())
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", s.location.URL, err)
	}
	defer state.Close()
	if into != nil {
		state.SkipIDs(used)
	}
	f, err := os.CreateTemp("", "orrery-*.snapshot")
	if err != nil {
		return "", nil, err
	}
	snapshot := state.Snapshot()
	defer snapshot.Close()
	_, err = snapshot.WriteTo(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", nil, errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), func() { _ = os.Remove(f.Name()) }, nil
}

// splitSnapshotURL splits a URL such as s3://bucket/prod/snapshots/NAME.snapshot into the address of the archive and
// the name "snapshots/NAME.snapshot". name is "" if the URL names only an archive.
func splitSnapshotURL(url string) (address, name string) {
	if i := strings.LastIndex(url, "/"+archive.SnapshotsFolder); i >= 0 && strings.HasSuffix(url, ".snapshot") {
		return url[:i], url[i+1:]
	}
	return url, ""
}

// archiveListTimeout limits the listing of an archive's snapshots, so that a wrong address does not keep the user
// waiting.
const archiveListTimeout = 20 * time.Second

// newestSnapshot reads the snapshot called name from an archive, or if name is empty, the snapshot that [newestInUse]
// or [hiddenByTakeOver] chooses. used is the highest execution ID in any snapshot of the archive.
func newestSnapshot(
	ctx context.Context, b archive.Bucket, name string, into *client.Client, report io.Writer,
) (_ *store.State, used uint64, _ error) {
	listing, cancel := context.WithTimeout(ctx, archiveListTimeout)
	defer cancel()
	all, err := archive.Snapshots(listing, b)
	if err != nil {
		return nil, 0, err
	}
	if len(all) == 0 {
		return nil, 0, check.Errorf(
			check.NotFound, "no snapshot in %s: expected the address that was given to orrery archive set",
			archive.SnapshotsFolder,
		)
	}
	for _, s := range all {
		used = max(used, s.LastExecution)
	}
	if name != "" {
		state, err := readSnapshotIn(ctx, b, name, report)
		return state, used, err
	}
	newest, err := newestInUse(ctx, b, all, report)
	if err != nil {
		return nil, 0, err
	}
	hidden, err := hiddenByTakeOver(ctx, b, all, newest, into, report)
	if hidden == nil && err == nil {
		return newest, used, nil
	}
	_ = newest.Close() // the state is only in memory, so closing loses nothing
	return hidden, used, err
}

// newestInUse reads the newest intact snapshot whose cluster has had jobs, or if there is none, the newest intact
// snapshot. The preference matters after a disaster: a replacement cluster that is given the archive before the restore
// writes its own empty state there, as the newest snapshot.
func newestInUse(ctx context.Context, b archive.Bucket, all []archive.Snapshot, report io.Writer) (*store.State, error) {
	var unused []string
	for _, s := range slices.Backward(all) {
		fmt.Fprintf(report, "reading %s\n", s.Name())
		state, err := readSnapshotIn(ctx, b, s.Name(), report)
		switch code := check.CodeOf(err); {
		case code == check.Invalid || code == check.NotFound:
			fmt.Fprintf(report, "warning: %v\n", err)
		case err != nil:
			return nil, err
		case hasHadJobs(state):
			for _, name := range unused {
				fmt.Fprintf(report, "warning: skipped %s, whose cluster never had a job: "+
					"to use this snapshot anyway, append its name to the archive's URL\n", name)
			}
			return state, nil
		default:
			unused = append(unused, s.Name())
			_ = state.Close() // the state is only in memory, so closing loses nothing
		}
	}
	if len(unused) == 0 {
		return nil, check.Invalidf("none of its %d snapshots can be read", len(all))
	}
	return readSnapshotIn(ctx, b, unused[0], report)
}

// hasHadJobs reports whether a state has a job, or an audit entry about one. The state's ID counters cannot answer
// that, because a restore advances them.
func hasHadJobs(s *store.State) bool {
	jobs := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{Limit: 1}}})
	audit := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{}}})
	isOfJob := func(entry *orrerypb.AuditRecord) bool { return entry.GetJob() != "" }
	return jobs.GetTotal() > 0 || slices.ContainsFunc(audit.GetAudit(), isOfJob)
}

// readSnapshotIn downloads and loads one snapshot from an archive. The error has the code Invalid only if the snapshot
// is damaged, and Unavailable if the download breaks off. Callers skip a damaged snapshot, but must not fall back to an
// older one because of a network error.
func readSnapshotIn(ctx context.Context, b archive.Bucket, name string, report io.Writer) (*store.State, error) {
	object, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer object.Close()
	path, err := copyToTemp(object)
	if err != nil {
		return nil, check.Errorf(check.Unavailable, "read %s: %v", name, err)
	}
	defer os.Remove(path)
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	state, err := ReadState(ctx, f, report)
	if _, newer := errors.AsType[*snapshotfile.Newer](err); newer {
		// The code is not Invalid, so that the caller does not skip this intact snapshot for an older one.
		return nil, check.Errorf(check.Conflict, "%s was written by a later release than this program: "+
			"upgrade this program", name)
	}
	if err != nil {
		return nil, check.Invalidf("%s: %v", name, err)
	}
	return state, nil
}
