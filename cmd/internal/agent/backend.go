package agent

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Every member has the following methods of [httpapi.Backend].

func (m *member) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	return m.host.AskInOrder(ctx, r, func() { gateway.Sent(ctx) })
}

func (m *member) Leader() string { return m.leader.get() }

func (m *member) Drain(_ context.Context, yes bool) error {
	if !yes && m.file.get().Leaves {
		return check.Errorf(
			check.Conflict,
			"%s gets no new work because it is leaving the cluster: to keep it, run orrery member join there",
			m.name,
		)
	}
	if err := m.setDrain(yes); err != nil {
		return check.Errorf(check.Unavailable,
			"the change is in force, but could not be saved yet, so a restart of %s may undo it: %v", m.name, err)
	}
	return nil
}

func (m *member) Spool() output.Spool { return m.executor.Spool() }

// backend is a [clusterMember] as its API sees it.
type backend struct{ *clusterMember }

var _ httpapi.Backend = backend{}

func (b backend) Self() gateway.Self {
	return gateway.Self{
		Name:    b.name,
		Version: b.opts.Version,
		Server:  b.cfg.Server,
		Serf:    b.gossip.Stats(),
		Tags:    b.gossip.Self().Tags,
		RunAs:   b.cfg.RunAs,
	}
}

func (b backend) Members() []api.Member {
	infos, own := b.gossip.Members(), b.gossip.Self().Cluster
	members := make([]api.Member, len(infos))
	for i, info := range infos {
		members[i] = memberOf(info, own)
	}
	return withWorkers(members, b.remoteMembers())
}

// memberOf returns a member as the API shows it. own is the id of this member's cluster, or "".
func memberOf(i gossip.Info, own string) api.Member {
	m := api.Member{
		Foreign:     own != "" && i.Cluster != "" && i.Cluster != own,
		Draining:    i.Internal[drainTag] != "" && i.Status == placement.MemberAlive,
		Name:        i.Name,
		ID:          i.Name,
		Tags:        i.Tags,
		Server:      i.Server,
		Incarnation: i.Incarnation,
		Executors:   i.Executors,
		Slots:       i.Slots,
		Version:     i.Version,
		ProtocolMin: i.Protocol[0],
		ProtocolMax: i.Protocol[1],
		ProtocolCur: i.Protocol[2],
		DelegateMin: i.Protocol[3],
		DelegateMax: i.Protocol[4],
		DelegateCur: i.Protocol[5],
	}
	m.SetStatus(i.Status)
	if host, port, err := net.SplitHostPort(i.Address); err == nil {
		n, _ := strconv.ParseUint(port, 10, 16)
		m.Addr = host
		m.Port = uint16(n)
	}
	return m
}

func (b backend) Ready() error {
	if err := b.rejection(); err != nil {
		return check.Errorf(check.Unavailable, "%v", err)
	}
	switch s := b.Standing(); {
	case s.Leader == "":
		return check.Errorf(check.Unavailable, "no leader is known: %s", s.Waits)
	case b.replica.hasDiverged():
		return b.divergedError()
	case !s.CaughtUp:
		return check.Errorf(check.Unavailable, "%s", b.whyBehind())
	}
	return nil
}

func (b backend) divergedError() error {
	return check.Errorf(check.Unavailable, "the state of %s has diverged from that of the other servers", b.name)
}

func (b backend) Standing() gateway.Standing {
	s := gateway.Standing{
		CaughtUp:   b.raft == nil || (b.raft.CaughtUp() && !b.raft.LeftBehind() && !b.replica.hasDiverged()),
		ClockAhead: b.observer.ClockAhead(),
		Comparison: b.replica.report(),
	}
	s.Leader, s.Since = b.leader.current()
	if s.Leader == "" {
		s.Waits = b.noLeaderReason()
	}
	s.Bugs, s.Unsent = b.observer.Bugs(), b.outputs.unsent()
	s.FlushOutput = b.outputs.flush
	s.ClusterID = b.clusterID()
	if b.raft != nil {
		s.Cluster = b.clusterOrigin()
		s.ArchiveError, s.ArchiveFailing = b.storage.failure()
		s.OtherCredentials = b.storage.otherCredentials.Load()
	}
	if s.Leader == b.name {
		s.TooOld = b.versions.outdated()
		s.Reports = b.observer.Reports()
		s.Unwatched = b.observer.Unwatched()
		s.Undelivered = b.notifier.Undelivered
		s.SnapshotError, s.SnapshotFailing = b.snapshots.failure()
	}
	if soon := b.expiringCertificates(); len(soon) > 0 {
		s.Certificate = soon[0].String()
	}
	s.Health = b.currentHealth()
	s.Memory = b.memoryShortage()
	s.LogUnwritable = b.logUnwritable() != nil
	return s
}

func (b backend) Leave(_ context.Context, now bool) error {
	b.requestLeave(now)
	return nil
}

func (b backend) Join(context.Context) error {
	if !b.cancelLeave() {
		return check.Errorf(check.Conflict, "%s is a member of its cluster and is not leaving", b.name)
	}
	return nil
}

func (b backend) Leaves(member string) bool {
	info, _ := b.gossip.Member(member)
	return info.Internal[drainTag] == tagLeaving
}

func (b backend) Stops(member string) bool {
	info, _ := b.gossip.Member(member)
	return info.Internal[drainTag] == tagStopping
}

func (b backend) Remove(_ context.Context, name string) error { return b.gossip.Remove(name) }

// GiveUp bypasses the Roster, for which a member that has left cannot return.
func (b backend) GiveUp(name string) {
	b.host.Post(actors.DispatcherName, actors.MemberChanged{Member: actors.Member{Name: name, Status: placement.MemberLeft}})
}

func (b backend) Peers() ([]api.Peer, error) {
	if b.raft == nil {
		return nil, errNoServer
	}
	peers := b.raft.Peers()
	list := make([]api.Peer, len(peers))
	for i, p := range peers {
		list[i] = api.Peer(p)
	}
	return list, nil
}

func (b backend) Lags() map[string]uint64 {
	if b.raft == nil {
		return nil
	}
	return b.raft.Lags()
}

func (b backend) RemovePeer(ctx context.Context, id string) error {
	if b.raft == nil {
		return errNoServer
	}
	return b.raft.RemovePeer(ctx, id)
}

func (b backend) TransferLeadership(ctx context.Context) error {
	if b.raft == nil {
		return errNoServer
	}
	return b.raft.HandOver(ctx)
}

func (b backend) Backup(ctx context.Context, w io.Writer) error {
	if b.raft == nil {
		return errNoServer
	}
	if b.replica.hasDiverged() {
		return b.divergedError()
	}
	return b.raft.Backup(ctx, w)
}

func (b backend) ChooseState() error {
	if b.raft == nil {
		return check.Invalidf("%s is not a server, and has no state", b.name)
	}
	return b.replica.choose()
}

var errNoServer = check.Errorf(check.Unavailable, "this member is not a server")

func (b backend) Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func()) {
	if b.state == nil {
		return nil, true, func() {}
	}
	l, all := b.observer.Stream.Listen(index, nth)
	return l.C, all, l.Close
}

func (b backend) RoundTripper(member string) http.RoundTripper {
	if !b.isInGossip(member) && b.isWorker(member) {
		return toWorker{b.clusterMember, member}
	}
	return b.transport.RoundTripper(member)
}

// testRun is the member's [httpapi.TestRun].
func (m *clusterMember) testRun(
	ctx context.Context, run *orrerypb.RunAttempt, each func(spool.Record) error,
) (execution.Result, error) {
	run.Cluster = m.clusterID()
	return m.executor.TestRun(ctx, run, each)
}
