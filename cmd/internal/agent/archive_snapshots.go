package agent

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The leader stores a snapshot in the archive once a day, by UTC, and after each restore or take-over. It also stores one
// when jobs, pauses or other definitions have changed, since a rebuild gets those only from a snapshot. The archive
// itself says whether that is done, so leaders need not tell each other.

const (
	// snapshotListTimeout is ample for the snapshots of many years.
	snapshotListTimeout = time.Minute

	// snapshotCheckEvery is how often a leader checks whether a snapshot is due. The check reads only its own state.
	snapshotCheckEvery = 2 * time.Second

	// snapshotRetryAfter is the pause after a failure.
	snapshotRetryAfter = time.Minute

	// snapshotTimeout is enough for a gigabyte at 10 Mbit/s.
	snapshotTimeout = 15 * time.Minute
)

// storedSnapshots is what a server knows about the snapshots in the archive.
type storedSnapshots struct {
	wake chan struct{} // rows were written, as they are right after the archive is set

	// Only archiveSnapshots uses these.
	guard     *archive.Guard // of the setting at which latest is stored
	latest    archive.Snapshot
	changedNs int64     // of the latest change that a stored snapshot has
	nextAt    time.Time // see [archive.NextSnapshotAt]

	outage
}

// archiveSnapshots stores the snapshots that become due while this server leads.
func (m *clusterMember) archiveSnapshots(ctx context.Context) {
	for pause := snapshotCheckEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-m.snapshots.wake:
		case <-time.After(pause):
		}
		var err error
		if m.leader.get() == m.name {
			err = m.archiveSnapshot(ctx, time.Now())
		}
		pause = snapshotCheckEvery
		if err != nil {
			pause = snapshotRetryAfter
		}
		if m.snapshots.record(err) && ctx.Err() == nil {
			m.log.Warn("cannot store a snapshot in the archive", "error", err)
		}
	}
}

// archiveSnapshot stores a snapshot if one is due.
func (m *clusterMember) archiveSnapshot(ctx context.Context, now time.Time) error {
	status, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	location, d := status.GetArchive().GetLocation(), &m.snapshots
	if !known || location == nil {
		return nil
	}
	guard, err := m.archive.Guard(location)
	if err != nil {
		return err
	}
	due, changedNs := archive.Snapshot{At: now, LastExecution: status.GetLastExecution()}, status.Archive.ChangedNs
	hasToday, hasChanged := d.guard == guard && standsFor(d.latest, due), changedNs != d.changedNs
	if hasToday && (!hasChanged || now.Before(d.nextAt)) {
		return nil
	}

	listing, cancel := context.WithTimeout(ctx, snapshotListTimeout)
	defer cancel()
	stored, err := archive.Snapshots(listing, guard)
	if err != nil {
		return err
	}
	if !hasToday { // another server, or an earlier process, may have stored it
		isStored := slices.ContainsFunc(stored, func(s archive.Snapshot) bool { return standsFor(s, due) })
		hasToday = isStored && !m.isOtherCluster(archive.WriterAt(listing, guard, now))
		hasChanged = hasToday && changedNs >= stored[len(stored)-1].At.UnixNano()
	}
	d.nextAt = archive.NextSnapshotAt(stored, now)
	if !hasToday || (hasChanged && !now.Before(d.nextAt)) {
		if err := m.putSnapshot(ctx, guard, freeName(due, stored)); err != nil {
			return err
		}
		hasChanged = false
	}
	d.guard = guard
	d.latest = due
	if !hasChanged {
		d.changedNs = changedNs
	}
	return nil
}

// freeName returns a name for a snapshot that sorts after one of a former writer, and never replaces it.
func freeName(due archive.Snapshot, stored []archive.Snapshot) string {
	for slices.ContainsFunc(stored, func(s archive.Snapshot) bool { return s.At.Unix() == due.At.Unix() }) {
		due.At = due.At.Add(time.Second)
	}
	return due.Name()
}

// isOtherCluster reports whether an id is known, and not that of this server's cluster.
func (m *clusterMember) isOtherCluster(id string) bool {
	return id != "" && !clusterid.SameCluster(id, m.clusterOrigin())
}

// standsFor reports whether a stored snapshot makes another unnecessary: it is of the same day, and no restore lies
// between them.
func standsFor(stored, due archive.Snapshot) bool {
	const day = 24 * time.Hour
	return stored.At.Truncate(day).Equal(due.At.Truncate(day)) &&
		store.RestoresBefore(stored.LastExecution) == store.RestoresBefore(due.LastExecution)
}

func (m *clusterMember) putSnapshot(ctx context.Context, guard *archive.Guard, name string) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var snapshot bytes.Buffer // no larger than the state, which is in memory too
	if err := (backend{m}).Backup(ctx, &snapshot); err != nil {
		return err
	}
	put := func(b archive.Bucket) error { return b.Put(ctx, name, bytes.NewReader(snapshot.Bytes())) }
	if err := guard.Write(ctx, put); err != nil {
		return err
	}
	m.log.Info("stored a snapshot in the archive", "name", name, "bytes", snapshot.Len())
	return nil
}

// outage tracks the failures of something that is tried again and again. It is safe for concurrent use.
type outage struct {
	mu      sync.Mutex
	err     error // of the last try; nil: it succeeded
	failing time.Time
}

// record notes the result of a try, and reports whether it is the first failure in a row.
func (o *outage) record(err error) (first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if first = err != nil && o.err == nil; first {
		o.failing = time.Now()
	}
	o.err = err
	return first
}

// failure returns why the last try failed, and since when all have; or "".
func (o *outage) failure() (why string, since time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		return "", since
	}
	return o.err.Error(), o.failing
}
