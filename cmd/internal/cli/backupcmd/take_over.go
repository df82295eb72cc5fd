package backupcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/store"
)

// A replacement cluster that is given a lost cluster's archive before the restore stores its own snapshots there, as the
// newest. It still has that state, so a restore into that cluster means the snapshots from before the take-over. A
// restore into any other cluster may mean either, since the replacement can be lost too.

// takeOverIsRecentFor is how long after a take-over a restore may still be meant to rebuild the lost cluster. It covers
// a disaster before a holiday. A cluster that has worked longer with its own jobs would lose too much.
const takeOverIsRecentFor = 7 * 24 * time.Hour

// snapshotsBeforeTakeOver returns those among all snapshots that a recent take-over has hidden behind the state newest.
// There are none if the cluster of newest was restored from another cluster.
func snapshotsBeforeTakeOver(
	ctx context.Context, b archive.Bucket, all []archive.Snapshot, newest *store.State,
) []archive.Snapshot {
	writer := writerOf(newest)
	if writer == "" || len(newest.Meta().GetRestored().GetClusters()) > 0 {
		return nil
	}
	former := archive.WriterAt(ctx, b, time.Now().Add(-takeOverIsRecentFor))
	if former == "" || clusterid.SameCluster(former, writer) {
		return nil
	}
	first := len(all) // the position of the writer's first snapshot
	for i, s := range slices.Backward(all) {
		cluster := archive.WriterOf(ctx, b, s)
		if clusterid.SameCluster(cluster, writer) {
			first = i
		} else if cluster != "" && first < len(all) {
			return all[:first]
		}
	}
	return nil
}

// writerOf returns the id under which the cluster of a state writes to its archive, or "".
func writerOf(s *store.State) string { return s.Meta().GetArchive().GetIdentity().GetWriter() }

// hiddenByTakeOver returns the state to restore instead of newest, or nil if there is none. into is the cluster that is
// restored, or nil.
func hiddenByTakeOver(
	ctx context.Context, b archive.Bucket, all []archive.Snapshot, newest *store.State, into *client.Client,
	report io.Writer,
) (*store.State, error) {
	hidden := snapshotsBeforeTakeOver(ctx, b, all, newest)
	if len(hidden) == 0 {
		return nil, nil
	}
	isOwn, err := writesAs(ctx, into, writerOf(newest))
	if err != nil {
		return nil, err
	}
	if !isOwn {
		fmt.Fprintf(report, "warning: the cluster of this snapshot took the archive over without a restore: "+
			"for the cluster before it, append /%s to the archive's URL\n", hidden[len(hidden)-1].Name())
		return nil, nil
	}
	state, err := newestInUse(ctx, b, hidden, report)
	if err != nil {
		return nil, err
	}
	if !hasHadJobs(state) {
		return nil, state.Close()
	}
	fmt.Fprintf(report, "warning: skipped the snapshots that this cluster has stored since it took the archive over: "+
		"to use the newest anyway, append /%s to the archive's URL\n", all[len(all)-1].Name())
	return state, nil
}

// writesAs reports whether a cluster is known to write to its archive under an id. c may be nil.
func writesAs(ctx context.Context, c *client.Client, writer string) (bool, error) {
	if c == nil {
		return false, nil
	}
	setting, err := c.Archive(ctx)
	return setting.Writer == writer, err
}
