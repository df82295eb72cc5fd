package agent

import (
	"cmp"
	"context"
	"encoding/base64"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func (m *clusterMember) openServer(context.Context) (err error) {
	if !m.cfg.Server {
		return nil
	}
	m.state, err = m.openState()
	if err != nil {
		return err
	}
	m.onClose(m.state.Close)
	m.raft, err = raftlog.Open(m.raftConfig())
	if err != nil {
		return err
	}
	m.onClose(m.raft.Close)
	m.openReplica()
	hooks, err := m.cfg.Hooks()
	if err != nil {
		return err
	}
	m.notifier = notify.New(m.notifyConfig(hooks))
	m.onClose(func() error { m.notifier.Close(); return nil })
	owner := archive.Owner{Cluster: m.clusterOrigin, State: m.archiveState}
	m.archive = archive.NewPort(m.opts.Network, owner, m.admitRows, func(w actors.ArchiveWritten) {
		m.host.Post(actors.ArchiverName, w)
		wake(m.storage.wake)
		if w.Err == "" {
			wake(m.snapshots.wake)
		}
	})
	m.onClose(m.archive.Close)
	return nil
}

func (m *clusterMember) raftConfig() raftlog.Config {
	dir := filepath.Join(m.cfg.DataDir, "raft")
	if m.cfg.Dev {
		dir = "" // nothing is kept on disk
	}
	return raftlog.Config{
		Self:          m.name,
		Address:       m.gossip.Self().RPC,
		Dir:           dir,
		Stream:        m.transport.Raft(),
		Named:         true,
		Expect:        m.cfg.BootstrapExpect,
		Multiplier:    m.cfg.RaftMultiplier,
		DeadAfter:     raftlog.DefaultDeadAfter,
		Cluster:       m.file.get().Cluster,
		Deliver:       m.committed,
		Failed:        m.fail,
		Recovery:      raftlog.Recovery{Plan: m.planRecovery, Done: m.logRecovery},
		Watch:         m.raftWatch(),
		SnapshotEvery: m.snapshotEvery(),
		Log:           m.logger("raft"),
	}
}

func (m *clusterMember) notifyConfig(hooks notify.Hooks) notify.Config {
	return notify.Config{
		OpenSecret: m.vault.Open,
		Self:       m.name, Network: m.opts.Network, Hooks: hooks, Log: m.logger("notify"), Ask: m.host.Ask,
		Deliver: func(msg any) { m.host.Post(actors.NotifierName, msg) },
		Cluster: func() string { return m.file.get().Cluster },
		Leads:   func() bool { return m.leader.get() == m.name },
		Term:    m.leadingTerm,
		Told:    decodeTold(m.file.get().Told),
		SaveTold: func(all []*orrerypb.RecordTold) {
			m.save("after a restart, an alert about the lost leader may stay open", func(s *memberState) { s.Told = encodeTold(all) })
		},
	}
}

// leadingTerm returns the term in which this server leads, or 0.
func (m *clusterMember) leadingTerm() uint64 {
	leader, term := m.raft.Leader()
	if leader != m.name {
		return 0
	}
	return term
}

// encodeTold returns a word for each record.
func encodeTold(all []*orrerypb.RecordTold) string {
	var words []string
	for _, record := range all {
		data, _ := proto.Marshal(record) // its texts are valid
		words = append(words, base64.StdEncoding.EncodeToString(data))
	}
	return strings.Join(words, " ")
}

// decodeTold is the inverse of [encodeTold]. It leaves out what somebody has damaged: that alert stays open.
func decodeTold(text string) (all []*orrerypb.RecordTold) {
	for word := range strings.FieldsSeq(text) {
		record := new(orrerypb.RecordTold)
		if data, err := base64.StdEncoding.DecodeString(word); err == nil && proto.Unmarshal(data, record) == nil {
			all = append(all, record)
		}
	}
	return all
}

// committed handles a message from the log.
func (m *clusterMember) committed(to string, msg any) {
	if changed, ok := msg.(store.LeaderChanged); ok {
		m.onLeader(changed.Term, changed.Leader)
		wake(m.leaderChanged)
		wake(m.storage.wake)
		wake(m.membersChanged) // the leader names the cluster
	}
	if entry, ok := msg.(store.Committed); ok && m.opts.Simulation != nil {
		m.opts.Simulation.Committed(entry)
	}
	m.host.Post(to, msg)
}

// handoverTimeout is how long a stopping leader waits for a new one.
const handoverTimeout = 2 * time.Second

func (m *clusterMember) handOver() {
	if m.raft == nil || m.isOnlyServer() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if err := m.raft.Leave(ctx); err != nil {
		m.log.Warn("cannot transfer leadership", "error", err)
	}
}

// removalTimeout is how long a server that has left waits to lose its vote. It allows for several elections.
const removalTimeout = 10 * time.Second

func (m *clusterMember) awaitRemoval() {
	if m.raft == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), removalTimeout)
	defer cancel()
	if err := m.raft.AwaitRemoval(ctx); err != nil {
		m.log.Warn("no leader confirmed that this server has left: it may still count toward the quorum", "error", err)
	}
}

// isOnlyServer reports whether this is the only raft server.
func (m *clusterMember) isOnlyServer() bool { return len(m.raft.Servers()) < 2 }

// whyBehind explains why the state of this server is too old to answer reads.
func (m *clusterMember) whyBehind() string {
	if m.raft.Converts() {
		return m.name + " has the state of an earlier release, and converts it once most servers run this one: see its log"
	}
	if m.raft.LeftBehind() {
		return m.name + " has fallen behind the cluster while waiting for its disk"
	}
	return m.name + " has just started and is still catching up with the cluster"
}

// refuseStaleRead refuses other members' reads while this server is catching up and would answer
// from an old or empty state. They then ask another server. The local API checks this itself.
func (m *clusterMember) refuseStaleRead(request *orrerypb.ClientRequest) bool {
	if m.raft == nil || !actors.IsLocalRead(request.GetRequest()) || (m.raft.CaughtUp() && !m.raft.LeftBehind()) {
		return false
	}
	refusal := &orrerypb.Answer{
		Code: string(check.Unavailable),
		Text: m.whyBehind(),
	}
	m.transport.Send(actors.Address{
		Member: request.GetMember(),
		Actor:  cmp.Or(request.GetActor(), actors.GatewayName),
	}, &orrerypb.ClientReply{
		Id: request.GetId(), Incarnation: request.GetIncarnation(), Response: &orrerypb.Response{Answer: refusal},
	})
	return true
}
