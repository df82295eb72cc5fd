package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// evidenceTimeout is how long a restore reads the archive: some millions of runs, and half of what a client waits.
const evidenceTimeout = 30 * time.Second

func (b backend) Restore(ctx context.Context, r io.Reader, how api.RestoreOptions) error {
	if b.raft == nil {
		return errNoServer
	}
	done, err := b.raft.Restore(ctx, r, b.restoreTerms(ctx, how))
	if err != nil {
		return err
	}
	b.log.Warn("a snapshot was restored", "own", done.Plan.Own, "access", done.Plan.Access, "run_missed", how.RunMissed)
	b.logEffects(done)
	return nil
}

func (m *clusterMember) logEffects(done store.Restoration) {
	for _, change := range api.FromRestoration(done).Changes {
		m.log.Info("effect of the restore",
			"effect", change.Effect, "kind", change.Kind, "job", change.Job, "count", change.Count,
			"names", change.FirstNames(), "reason", change.Reason)
	}
}

func (b backend) PlanRestore(ctx context.Context, r io.Reader, how api.RestoreOptions) (store.Restoration, error) {
	if b.raft == nil {
		return store.Restoration{}, errNoServer
	}
	return b.raft.PlanRestore(ctx, r, b.restoreTerms(ctx, how))
}

func (b backend) restoreTerms(ctx context.Context, how api.RestoreOptions) raftlog.Terms {
	now := func() time.Time { return restore.Time(time.Now(), b.host.ClusterTime()) }
	return raftlog.Terms{RunMissed: how.RunMissed, Now: now, With: func(backup *store.State) restore.Options {
		with := restore.Options{Access: how.Access, Caller: how.Caller, Opens: func(name string, sealed []byte) bool {
			_, err := b.vault.Open(name, sealed)
			return err == nil
		}}
		at := archive.Location(how.Archive)
		if at.URL == "" {
			at = archive.LocationOf(backup.Meta().GetArchive().GetLocation())
		}
		if at.URL != "" {
			with.Archived = b.readEvidence(ctx, at, backup)
		}
		return with
	}}
}

// readEvidence returns what an archive knows of the time since a backup, as far as it can be read.
func (b backend) readEvidence(ctx context.Context, at archive.Location, backup *store.State) *restore.Evidence {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	counters, open := countersOf(backup), backup.OpenIDs()
	evidence, missing := restore.NewEvidence(counters, open), archive.Page{}
	bucket, err := archive.Open(at, b.opts.Network)
	if err == nil {
		err = checkWriter(ctx, bucket, backup)
	}
	if err == nil {
		evidence, missing = archive.ReadEvidence(ctx, bucket, counters, open)
		err = missing.Away
		missing.Away = nil
	}
	evidence.Archive = at.URL
	evidence.Warnings = missing.Warnings()
	if err == nil && hasNoSnapshots(ctx, bucket) {
		evidence.Warnings = append(evidence.Warnings, "it has no snapshots, so it may be empty or incomplete: check the address")
	}
	if restore.LacksChains(evidence) {
		evidence.Warnings = append(evidence.Warnings, fmt.Sprintf(
			"only the latest %d runs of bookings and chains are checked for unfinished work", restore.MaxChainRows))
	}
	if err != nil {
		evidence.Warnings = append(evidence.Warnings, fmt.Sprintf("%s cannot use all of it, so more may be held: %v", b.name, err))
	}
	return evidence
}

// hasNoSnapshots reports whether an archive is known to lack the snapshot that a cluster stores when it begins to write.
func hasNoSnapshots(ctx context.Context, bucket archive.Bucket) bool {
	all, err := archive.Snapshots(ctx, bucket)
	return err == nil && len(all) == 0
}

// checkWriter refuses an archive that is known to be of another cluster than a backup: its ids and keys mean other
// runs.
func checkWriter(ctx context.Context, bucket archive.Bucket, backup *store.State) error {
	if archive.ShowsID(ctx, bucket, backup.Meta().GetArchive().GetIdentity().GetId()) {
		return nil
	}
	snapshot := backup.Snapshot()
	defer snapshot.Close()
	first, _ := snapshot.Next(1)
	cluster := snapshotfile.ClusterOf(bytes.NewReader(first))
	writer := archive.WriterAt(ctx, bucket, time.Unix(0, backup.Meta().GetLastAtNs()))
	lineage := append([]string{cluster}, backup.Meta().GetRestored().GetClusters()...)
	isWriter := func(id string) bool { return clusterid.SameCluster(id, writer) }
	if cluster != "" && writer != "" && !slices.ContainsFunc(lineage, isWriter) {
		return errors.New("it is of another cluster than the snapshot, and is ignored")
	}
	return nil
}

// countersOf returns the counters that a backup had when it was taken. The command line may have raised them above
// those of a later cluster, and what lies in between is evidence too.
func countersOf(backup *store.State) *orrerypb.StateMeta {
	meta := backup.Meta()
	lowered := func(counter, kept uint64) uint64 {
		if store.RestoresBefore(kept) < store.RestoresBefore(counter) {
			return kept
		}
		return counter
	}
	var lastEntry uint64
	request := &orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{}}}
	for _, entry := range backup.Answer(request).GetAudit() {
		lastEntry = max(lastEntry, entry.GetId())
	}
	return &orrerypb.StateMeta{
		LastAtNs:      meta.GetLastAtNs(),
		LastExecution: lowered(meta.GetLastExecution(), latestExecution(backup)),
		LastAudit:     lowered(meta.GetLastAudit(), lastEntry),
		Archive: &orrerypb.ArchiveState{
			LastRow: lowered(meta.GetArchive().GetLastRow(), meta.GetArchive().GetWritten()),
		},
	}
}

// latestExecution returns the highest id of an execution that a state has, or 0.
func latestExecution(s *store.State) uint64 {
	list := &orrerypb.ListExecutionsRequest{Limit: 1}
	found := s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}).GetExecutions()
	if len(found) == 0 {
		return 0
	}
	return found[0].GetId()
}
