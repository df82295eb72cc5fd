package agent

import (
	"context"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// planRecovery has a recovered state settled like a snapshot, unless its archive is known to have nothing newer. A
// survivor is often up to date, and then its open work should go on.
func (m *clusterMember) planRecovery(ctx context.Context, state *store.State) *store.Raised {
	meta := state.Meta()
	if meta.GetArchive().GetLocation() == nil {
		return nil
	}
	m.log.Info("the recovery reads the archive before anything runs")
	evidence, missing := m.readOwnEvidence(ctx, state)
	lastRow := meta.GetArchive().GetLastRow()
	isBehind := restore.WrittenIn(evidence).Row > lastRow ||
		restore.LastIDIn(evidence) > max(lastRow, meta.GetLastExecution(), meta.GetLastAudit())
	if missing.Away != nil {
		restore.MarkUnread(evidence, meta.GetArchive().GetLocation())
	}
	missing.Slow = nil
	if causes := missing.Warnings(); len(causes) > 0 {
		m.log.Warn("the recovery lacks some of what the archive should know: more work may be held, "+
			"and revoked access may be back", "causes", causes)
	} else if !isBehind {
		m.log.Info("the archive has nothing newer than the recovered state")
		return nil
	}
	now := restore.Time(time.Now(), m.host.ClusterTime())
	return &store.Raised{Floor: now, SkipMissed: true, With: restore.Options{Archived: evidence}}
}

// readOwnEvidence returns what the archive of a state knows beyond it, and what could not be read.
func (m *clusterMember) readOwnEvidence(ctx context.Context, state *store.State) (*restore.Evidence, archive.Page) {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	meta, open := state.Meta(), state.OpenIDs()
	location := meta.GetArchive().GetLocation()
	storage, err := archive.Open(archive.LocationOf(location), m.opts.Network)
	if err != nil {
		return restore.NewEvidence(meta, open), archive.Page{Away: err}
	}
	owner := archive.Owner{
		Cluster: m.clusterOrigin,
		State:   func(context.Context) (*orrerypb.ArchiveState, error) { return meta.GetArchive(), nil },
	}
	return archive.ReadEvidence(ctx, archive.NewGuard(storage, location, owner), meta, open)
}

func (m *clusterMember) logRecovery(done restore.Result) {
	m.log.Warn("the recovered state was settled like a restored snapshot: " +
		"work that may have run is held, cancelled or skipped; see orrery status")
	m.logEffects(done)
	for _, missed := range done.Missed {
		if !missed.From.IsZero() {
			m.log.Info("the recovery has skipped due times", "job", missed.Job, "from", missed.From, "to", missed.To)
		}
	}
}
