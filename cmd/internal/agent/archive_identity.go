package agent

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Servers check that the storage is the cluster's archive even while nothing is written, so that the status knows.

const (
	// identityCheckEvery is how soon a lost or returned share is noticed. [archive.Guard] asks S3 less often.
	identityCheckEvery = 2 * time.Second

	// catchUpCheckEvery is how soon a leader that has just started checks: runs do not wait for that.
	catchUpCheckEvery = 20 * time.Millisecond

	// identityCheckTimeout is enough for a survey of the storage.
	identityCheckTimeout = 15 * time.Second
)

// archiveWatch is what a server knows about the storage of the archive.
type archiveWatch struct {
	outage
	wake    chan struct{} // a write of rows has ended, or the leader has changed
	renewed time.Time     // the day for which this server last renewed the mark; only watchArchive uses it

	compared atomic.Pointer[comparison] // the latest; nil: none

	otherCredentials atomic.Bool // see [archive.UsesOtherCredentials]
}

// clusterOrigin returns the id by which an archive knows this server's cluster, or "" if there is none yet.
func (m *clusterMember) clusterOrigin() string {
	return clusterid.Origin(cmp.Or(m.raft.Cluster(), m.file.get().Cluster))
}

// archiveState returns the state of the archive on a server; nil: there never was one.
func (m *clusterMember) archiveState(context.Context) (*orrerypb.ArchiveState, error) {
	status, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	if !known {
		return nil, check.Errorf(check.Unavailable, "%s cannot read the setting of the archive yet", m.name)
	}
	return status.GetArchive(), nil
}

// watchArchive checks the storage until ctx ends.
func (m *clusterMember) watchArchive(ctx context.Context) {
	for every := identityCheckEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-m.storage.wake:
		case <-time.After(every):
		}
		every = identityCheckEvery
		if m.leader.get() == m.name && !m.raft.CaughtUp() {
			every = catchUpCheckEvery
		}
		err := m.checkArchive(ctx)
		if m.storage.record(err) && ctx.Err() == nil {
			m.log.Warn("cannot use the archive", "error", err)
		}
	}
}

// checkArchive returns why the storage cannot be used. The leader also keeps the identity there and in the state.
func (m *clusterMember) checkArchive(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, identityCheckTimeout)
	defer cancel()
	status, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
	location, leads := status.GetArchive().GetLocation(), m.leader.get() == m.name
	if known && leads && status.GetArchive().GetRecovered() {
		m.finishRecovery(ctx)
	}
	if !known || location == nil {
		m.storage.otherCredentials.Store(false)
		return nil
	}
	guard, err := m.archive.Guard(location)
	if err != nil {
		return err
	}
	m.storage.otherCredentials.Store(guard.UsesOtherCredentials())
	if !leads && !guard.IsFolder() {
		return nil
	}
	shown, err := guard.Verify(ctx)
	if err != nil || !leads {
		return err
	}
	if err := m.compareArchive(ctx, guard, location); err != nil {
		m.log.Debug("the archive is not compared with the state yet", "error", err) // a write of rows would report it
	}
	if location.Identity == nil {
		return m.adoptArchive(ctx, guard, location, shown)
	}
	if today := time.Now().Truncate(24 * time.Hour); !today.Equal(m.storage.renewed) {
		if err := guard.Renew(ctx, today); err != nil {
			return err
		}
		m.storage.renewed = today
	}
	return nil
}

// adoptArchive enters the identity of an archive that an earlier release has set into the state.
func (m *clusterMember) adoptArchive(
	ctx context.Context, b archive.Bucket, location *orrerypb.ArchiveLocation, shown archive.Identity,
) error {
	survey, err := archive.TakeSurvey(ctx, b, archive.Trace{})
	if err != nil {
		return err
	}
	adopt := &orrerypb.SetArchive{Location: proto.CloneOf(location), Adopt: true, LastFile: survey.LastFile}
	adopt.Location.Identity = shown.Proto()
	if _, err := m.setArchive(ctx, adopt); err != nil { // the storage is well, and the next check tries again
		m.log.Debug("the identity of the archive is not in the state yet", "error", err)
	}
	return nil
}

// setArchive sends a command in the server's own name.
func (m *clusterMember) setArchive(ctx context.Context, command *orrerypb.SetArchive) (changed bool, _ error) {
	response, err := m.ask(ctx, &orrerypb.Request{
		Author: &orrerypb.Author{Who: m.name, Member: m.name, Admin: true},
		Body:   &orrerypb.Request_SetArchive{SetArchive: command},
	})
	return response.GetAnswer().GetChanged(), err
}
