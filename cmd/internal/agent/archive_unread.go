package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// unreadCheckEvery is how often the leader tries an archive that a restore could not read. It is about as long as
	// revoked access outlasts the archive's return.
	unreadCheckEvery = 2 * time.Second

	// partsCheckEvery takes its place while the archive is back in parts, because each try then reads all of those.
	partsCheckEvery = 20 * time.Second

	// lateEvidenceTimeout bounds one reading. No client waits for it, so it may take far longer than that of a restore.
	lateEvidenceTimeout = 30 * time.Minute
)

// watchUnreadArchive has the leader settle a restore with the archive that it could not read, until ctx ends.
func (m *clusterMember) watchUnreadArchive(ctx context.Context) {
	var learned string // the version of the parts whose revocations the state has got
	for wait := unreadCheckEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = unreadCheckEvery
		if m.leader.get() != m.name {
			continue
		}
		var parts *partsError
		if !errors.As(m.tryUnreadArchive(ctx, lateEvidenceTimeout), &parts) {
			continue
		}
		wait = partsCheckEvery
		if parts.version == learned {
			continue
		}
		m.log.Warn("the archive that the restore could not read lacks files, and stays unread", "error", parts)
		if err := m.teach(ctx, parts.audit); err == nil {
			learned = parts.version
		}
	}
}

// Ask sends a request of the API. If that would run work in doubt, a server first tries an unread archive, because the
// leader may not have noticed yet that the archive is back.
func (b backend) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if b.raft != nil && (r.GetSettleHeld() != nil || r.GetRepair() != nil || r.GetRepairItems() != nil) {
		_ = b.tryUnreadArchive(ctx, unreadCheckEvery) // the leader keeps trying
	}
	return b.member.Ask(ctx, r)
}

// tryUnreadArchive settles the latest restore with the archive that it could not read, if there is one.
func (m *clusterMember) tryUnreadArchive(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, _ := m.read(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	if status.GetRestored().GetUnread() == nil {
		return nil
	}
	err := m.learnFromArchive(ctx, status.Restored, status.Archive)
	if err != nil {
		m.log.Debug("the archive of the restore is still unread", "error", err) // orrery status reports it
	}
	return err
}

// learnFromArchive reads the unread archive of a restore, and gives the state what it knows.
func (m *clusterMember) learnFromArchive(
	ctx context.Context, restored *orrerypb.Restored, own *orrerypb.ArchiveState,
) error {
	clusters := append([]string{m.clusterOrigin()}, restored.Clusters...)
	evidence, missing, err := readUnread(ctx, restored, own, clusters, m.opts.Network)
	if err != nil {
		return err
	}
	if err := m.teach(ctx, restore.Lessons(evidence, restored.AtNs)); err != nil {
		return err
	}
	m.log.Warn("the archive that the restore could not read is read now: see orrery status for what is still in doubt",
		"archive", restored.Unread.Location.GetUrl(), "warnings", missing.Warnings())
	return nil
}

// teach sends lessons in order, up to the first that fails.
func (m *clusterMember) teach(ctx context.Context, lessons []*orrerypb.Learn) error {
	for _, lesson := range lessons {
		response, err := m.ask(ctx, &orrerypb.Request{
			Author: &orrerypb.Author{Who: m.name, Member: m.name, Admin: true},
			Body:   &orrerypb.Request_Learn{Learn: lesson},
		})
		if err != nil {
			return err
		}
		if !response.GetAnswer().GetChanged() {
			return check.Errorf(check.Conflict, "the state no longer waits for this archive")
		}
	}
	return nil
}

// partsError says that an archive lacks some of its rows. The others cannot prove that work has not run, but their
// revocations need not wait.
type partsError struct {
	error
	audit   []*orrerypb.Learn // the lessons with the audit log, none of which is the last
	version string            // changes when there is more to learn or to say
}

func newPartsError(cause error, evidence *restore.Evidence, restoredNs int64) *partsError {
	parts := &partsError{error: cause, version: fmt.Sprint(restoredNs, cause, len(restore.AuditIn(evidence)))}
	for _, lesson := range restore.Lessons(evidence, restoredNs) {
		rows := slices.DeleteFunc(lesson.Rows, func(row *orrerypb.ArchiveRow) bool { return row.GetAudit() == nil })
		if len(rows) > 0 {
			parts.audit = append(parts.audit, &orrerypb.Learn{RestoredNs: restoredNs, Rows: rows})
		}
	}
	return parts
}

// readUnread reads the archive that a restore could not read, and that one of some clusters has written. own is the
// restored state's record of its archive, or nil. The evidence is nil after an error, which may be a [partsError].
func readUnread(
	ctx context.Context, restored *orrerypb.Restored, own *orrerypb.ArchiveState, clusters []string, n network.Network,
) (*restore.Evidence, archive.Page, error) {
	unread := restored.Unread
	bucket, err := archive.Open(archive.LocationOf(unread.Location), n)
	if err != nil {
		return nil, archive.Page{}, err
	}
	origin := snapshotOrigin{
		archiveID: unread.Location.GetIdentity().GetId(),
		clusters:  clusters,
		at:        time.Unix(0, unread.LastAtNs),
	}
	if err := origin.check(ctx, bucket); err != nil {
		return nil, archive.Page{}, err
	}
	counters, open := restore.SnapshotOf(unread)
	evidence, missing := archive.ReadEvidence(ctx, bucket, counters, open)
	if missing.Away != nil {
		return nil, missing, missing.Away
	}
	lastFile := ""
	if own.GetLastUrl() == unread.Location.GetUrl() {
		lastFile = own.GetLastFile()
	}
	if err := archive.CheckWhole(ctx, bucket, missing, lastFile); err != nil {
		return nil, missing, newPartsError(err, evidence, restored.AtNs)
	}
	return evidence, missing, nil
}

// snapshotOrigin says which archive knows the time after a snapshot.
type snapshotOrigin struct {
	archiveID string    // of the archive that the snapshot names; "": it has none
	clusters  []string  // the cluster that took the snapshot, and those that it continues; none: unknown
	at        time.Time // of the snapshot
}

var (
	errOtherArchive = errors.New("it is of another cluster than the snapshot, and is ignored")
	errNoArchive    = errors.New("it has neither the archive's id nor a snapshot: check the address, and that it is mounted")
)

// check returns errOtherArchive for an archive that is known to be another cluster's, whose ids and keys mean other runs.
// It returns errNoArchive for a storage that is empty, as the folder of a share is while that is not mounted.
func (o snapshotOrigin) check(ctx context.Context, bucket archive.Bucket) error {
	if archive.ShowsID(ctx, bucket, o.archiveID) {
		return nil
	}
	if o.archiveID != "" && hasNoSnapshots(ctx, bucket) {
		return errNoArchive
	}
	writer := archive.WriterAt(ctx, bucket, o.at)
	isWriter := func(id string) bool { return clusterid.SameCluster(id, writer) }
	if len(o.clusters) > 0 && writer != "" && !slices.ContainsFunc(o.clusters, isWriter) {
		return errOtherArchive
	}
	return nil
}
