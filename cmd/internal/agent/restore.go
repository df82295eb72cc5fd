package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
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

func (m *clusterMember) logEffects(done restore.Result) {
	for _, change := range api.FromRestoration(done).Changes {
		m.log.Info("effect of the restore",
			"effect", change.Effect, "kind", change.Kind, "job", change.Job, "count", change.Count,
			"names", change.FirstNames(), "reason", change.Reason)
	}
}

func (b backend) PlanRestore(ctx context.Context, r io.Reader, how api.RestoreOptions) (restore.Result, error) {
	if b.raft == nil {
		return restore.Result{}, errNoServer
	}
	return b.raft.PlanRestore(ctx, r, b.restoreTerms(ctx, how))
}

func (b backend) restoreTerms(ctx context.Context, how api.RestoreOptions) raftlog.Terms {
	now := func() time.Time { return restore.Time(time.Now(), b.host.ClusterTime()) }
	return raftlog.Terms{RunMissed: how.RunMissed, Now: now, Asked: how.Asked, With: func(backup *store.State) restore.Options {
		with := restore.Options{Access: how.Access, Caller: how.Caller, Opens: func(name string, sealed []byte) bool {
			_, err := b.vault.Open(name, sealed)
			return err == nil
		}}
		with.Drill = how.Drill
		ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
		defer cancel()
		at := archive.Location(how.Archive)
		if at.URL == "" {
			at = archive.LocationOf(backup.Meta().GetArchive().GetLocation())
		}
		if at.URL != "" {
			with.Archived = b.readEvidence(ctx, at, backup)
		}
		if restored := backup.Meta().GetRestored(); restored.GetUnread() != nil {
			own, clusters := backup.Meta().GetArchive(), originOf(backup).clusters
			with.Unread, _, _ = readUnread(ctx, restored, own, clusters, b.opts.Network) // or else the leader keeps trying
		}
		return with
	}}
}

// readEvidence returns what an archive knows of the time since a backup, as far as it can be read.
func (b backend) readEvidence(ctx context.Context, at archive.Location, backup *store.State) *restore.Evidence {
	counters, open := countersOf(backup), backup.OpenIDs()
	evidence, missing := restore.NewEvidence(counters, open), archive.Page{}
	origin := originOf(backup)
	bucket, err := archive.Open(at, b.opts.Network)
	if err == nil {
		err = origin.check(ctx, bucket)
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
	if err != nil && !errors.Is(err, errOtherArchive) && at.Validate() == nil {
		restore.MarkUnread(evidence, &orrerypb.ArchiveLocation{
			Url: at.URL, Endpoint: at.Endpoint, Region: at.Region, Addressing: at.Addressing,
			Identity: &orrerypb.ArchiveIdentity{Id: origin.archiveID},
		})
		evidence.Warnings = append(evidence.Warnings, "the cluster keeps trying, and settles the rest once it can read it")
	}
	return evidence
}

// hasNoSnapshots reports whether an archive is known to lack the snapshot that a cluster stores when it begins to write.
func hasNoSnapshots(ctx context.Context, bucket archive.Bucket) bool {
	all, err := archive.Snapshots(ctx, bucket)
	return err == nil && len(all) == 0
}

// originOf returns what a backup says about the cluster and the archive that it is from.
func originOf(backup *store.State) snapshotOrigin {
	meta := backup.Meta()
	origin := snapshotOrigin{archiveID: meta.GetArchive().GetIdentity().GetId(), at: time.Unix(0, meta.GetLastAtNs())}
	snapshot := backup.Snapshot()
	defer snapshot.Close()
	first, _ := snapshot.Next(1)
	if cluster := snapshotfile.ClusterOf(bytes.NewReader(first)); cluster != "" {
		origin.clusters = append([]string{cluster}, meta.GetRestored().GetClusters()...)
	}
	return origin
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
