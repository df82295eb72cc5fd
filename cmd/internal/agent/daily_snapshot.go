package agent

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The leader stores a snapshot in the archive once a day, by UTC, and after each restore. The archive itself says
// whether that is done, so leaders need not tell each other.

const (
	// snapshotListTimeout is ample for a folder with one object a day.
	snapshotListTimeout = 10 * time.Second

	// snapshotCheckEvery is how often a leader checks whether a snapshot is due, and the pause after a failure.
	snapshotCheckEvery = time.Minute

	// snapshotTimeout is enough for a gigabyte at 10 Mbit/s.
	snapshotTimeout = 15 * time.Minute
)

// dailySnapshots is what a server knows about the snapshots in the archive.
type dailySnapshots struct {
	wake chan struct{} // rows were written, as they are right after the archive is set

	url    string // only archiveSnapshots uses these two
	latest archive.Snapshot

	mu      sync.Mutex
	err     error // of the last try; nil: it succeeded
	failing time.Time
}

// archiveSnapshots stores the snapshots that become due while this server leads.
func (m *clusterMember) archiveSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.snapshots.wake:
		case <-time.After(snapshotCheckEvery):
		}
		var err error
		if m.leader.get() == m.name {
			err = m.archiveSnapshot(ctx, time.Now())
		}
		if m.snapshots.record(err) && ctx.Err() == nil {
			m.log.Warn("cannot store the daily snapshot in the archive", "error", err)
		}
	}
}

// archiveSnapshot stores a snapshot if one is due.
func (m *clusterMember) archiveSnapshot(ctx context.Context, now time.Time) error {
	status, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	location, d := status.GetArchive().GetLocation(), &m.snapshots
	due := archive.Snapshot{At: now, LastExecution: status.GetLastExecution()}
	if !known || location == nil || (d.url == location.GetUrl() && standsFor(d.latest, due)) {
		return nil
	}
	bucket, err := m.archive.Open(location)
	if err != nil {
		return err
	}
	listing, cancel := context.WithTimeout(ctx, snapshotListTimeout)
	defer cancel()
	stored, err := archive.Snapshots(listing, bucket)
	if err == nil && !slices.ContainsFunc(stored, func(s archive.Snapshot) bool { return standsFor(s, due) }) {
		err = m.putSnapshot(ctx, bucket, due.Name())
	}
	if err == nil {
		d.url = location.GetUrl()
		d.latest = due
	}
	return err
}

// standsFor reports whether a stored snapshot makes another unnecessary: it is of the same day, and no restore lies
// between them.
func standsFor(stored, due archive.Snapshot) bool {
	const day = 24 * time.Hour
	return stored.At.Truncate(day).Equal(due.At.Truncate(day)) &&
		store.RestoresBefore(stored.LastExecution) == store.RestoresBefore(due.LastExecution)
}

func (m *clusterMember) putSnapshot(ctx context.Context, bucket archive.Bucket, name string) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var snapshot bytes.Buffer // no larger than the state, which is in memory too
	if err := (backend{m}).Backup(ctx, &snapshot); err != nil {
		return err
	}
	if err := bucket.Put(ctx, name, bytes.NewReader(snapshot.Bytes())); err != nil {
		return err
	}
	m.log.Info("stored a snapshot in the archive", "name", name, "bytes", snapshot.Len())
	return nil
}

// record notes the result of a try, and reports whether it is the first failure in a row.
func (d *dailySnapshots) record(err error) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if first = err != nil && d.err == nil; first {
		d.failing = time.Now()
	}
	d.err = err
	return first
}

// failure returns why the due snapshot cannot be stored, and since when; or "".
func (d *dailySnapshots) failure() (why string, since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		return "", since
	}
	return d.err.Error(), d.failing
}
