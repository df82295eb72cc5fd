// Package raftlog implements [store.Log], the replicated log of a server, with hashicorp/raft.
//
// It does not interpret entries, with three exceptions: a manual restore raises the state's
// counters ([store.Raise]), the recovery of a lost quorum applies the remaining log, and what
// the releases up to 1.3.0 have stored is converted (former.go).
//
// # What it adds to hashicorp/raft
//
// Indexes have no gaps: raft's own entries are delivered as empty entries. So are entries that were
// committed in another term than they were proposed in, as the port requires. Leadership is
// announced when a barrier of this server is committed, in order with the entries. A quorum check
// only counts answers to messages sent after it began; raft's VerifyLeader also accepts older
// answers, which a leader that was suspended finds in its sockets. A server that cannot write, or
// started without a log and has not caught up, does not count toward the quorum. A leader whose
// disk is slow, fails or hangs gives way to a server with a better one.
//
// # When files are damaged
//
// A damaged snapshot is set aside if the one before it and the log have the same state. After any other
// damage the log does not open: it saves what remains of the state as a backup, and says how to go on.
//
// # When the quorum is lost
//
// If a majority of the servers is permanently lost, stop the others. In the log directory of
// each, create a file peers.json that names them:
//
//	[{"id": "node1", "address": "10.0.0.1:6868"}]
//
// Then start them. Each treats its whole log as committed, and the servers in the file as the
// cluster, and then deletes the file. "id" is the member's name, "address" its RPC address.
// This may apply entries that no majority had, and lack others: see [Recovery].
package raftlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/store"
)

// Config configures a server's log.
type Config struct {
	Self    string // the member's name, which is its raft server id
	Address string // where the others reach Stream; "": where it listens
	Dir     string // exclusively for the log and its snapshots; "": in memory
	Stream  raft.StreamLayer

	// Named means that Stream accepts "name@host:port" and verifies the server's name.
	// Otherwise a server that took over another's address could vote for both.
	Named bool

	Expect     int           // number of servers that bootstrap the cluster; 0: join an existing one
	Multiplier int           // scales raft's timeouts, 1 to 10; 0 means 1
	DeadAfter  time.Duration // remove a dead server after this time; 0: never

	// Cluster is the id that this server, as leader, proposes for a cluster that an earlier release
	// bootstrapped without one; "": a random id.
	Cluster string

	// Deliver sends a message of the port to an actor of this server, in the order of calls. It
	// must neither block nor call the log.
	Deliver func(actor string, msg any)

	// Failed is called once with a fatal error. It must not block.
	Failed func(err error)

	// Recovery is what a leader does first after a recovery from a lost quorum.
	Recovery Recovery

	// Watch observes raft in a simulation; nil in production.
	Watch Watch

	// SnapshotEvery is the number of entries between snapshots in a simulation; a quarter of
	// them stay in the log after one. It is 0 in production, where the bytes of the log decide.
	SnapshotEvery uint64

	Log *slog.Logger

	tune func(*raft.Config)      // tests
	disk func() (storage, error) // tests: instead of Dir

	stuckAfter time.Duration // tests: instead of the constant
	slowWrite  time.Duration // tests: instead of the constant
	stall      time.Duration // tests: instead of health.Stall
}

// DefaultDeadAfter is Consul's default for failed servers. A machine that is rebuilt over a
// long weekend can return.
const DefaultDeadAfter = 72 * time.Hour

const (
	// window bounds the entries delivered before the Store has applied them.
	window = 256

	// maxInFlight bounds the undecided proposals to many times what the Proposer uses. Further
	// ones are refused.
	maxInFlight = 1024

	// maxChecks bounds the pending quorum checks likewise.
	maxChecks = 4096
)

// Log is a server's replicated log, from Open to Close. It implements [store.Log] and is safe
// for concurrent use.
type Log struct {
	cfg             Config
	log             *slog.Logger
	disk            storage
	snapshots       snapshotStore
	transport       *transport
	raft            *raft.Raft
	observed        chan raft.Observation
	initialSnapshot *snapshotReader // the initial snapshot; nil: none
	wal             *walFile        // below disk; nil: in memory

	writes    disk.Writes   // of entries, terms and votes
	abandoned atomic.Uint64 // the latest term that this server gave up because its disk hung

	deleted        atomic.Bool // see CheckFiles
	failedWrite    atomic.Pointer[failedWrite]
	slowWrites     atomic.Int64 // in a row
	mustCatchUp    atomic.Bool  // the value of behindKey
	withholdsState atomic.Bool  // see WithholdState
	rebuilding     atomic.Bool  // no snapshots are taken
	compacting     atomic.Bool  // a snapshot is taken that nobody waits for
	recovering     atomic.Bool  // a peers file is being applied

	delivering sync.Mutex // held by raft's calls of the state machine, and by Rebuild in their place
	conversion conversion // guarded by delivering, once ready is closed
	adapting   sync.Mutex // held by finishRecovery, which may outlast its leadership

	ctx  context.Context // ends with Close
	stop context.CancelFunc
	all  sync.WaitGroup

	ready     chan struct{} // closed when the Store has the initial state
	progress  chan struct{} // the Store has applied more entries
	proposals chan proposal
	heartbeat chan struct{} // a quorum check waits for answers
	changed   chan struct{} // Reconcile was called
	badWrites chan badWrite

	mu        sync.Mutex
	closed    bool
	failed    bool
	delivered uint64
	applied   uint64
	growth    growth // of the delivered entries
	inFlight  int    // undecided proposals

	term           uint64 // of the announced leadership; 0: none
	barrier        []byte // leadership is announced after it is applied; nil: not pending
	barrierTerm    uint64 // in which that barrier is proposed
	reportedLeader store.LeaderChanged
	observedLeader store.LeaderChanged // the last other server that acted as leader
	catchUp        catchUp
	answers        map[raft.ServerID]answer
	unanswered     map[raft.ServerID]time.Time     // when the oldest unacknowledged entries were sent
	appendTook     map[raft.ServerID]time.Duration // how long the latest acknowledged ones took
	transfers      map[raft.ServerID]transferStart
	ballots        map[raft.ServerID]ballot
	sitOutUntil    time.Time     // see stuck
	checks         []quorumCheck // oldest first

	lastID           uint64 // of snapshots taken and restored
	taking           *pendingSnapshot
	openSnapshots    int // snapshots that raft is still writing
	restoring        *pendingRestore
	replacing        atomic.Bool // Restore or PlanRestore is in progress
	refusesProposals bool        // Restore is replacing the state: proposals are refused

	holdsFormer     bool // see former.go, also for the following
	convertingSince time.Time
	convertedAt     time.Time

	servers      []Server // according to gossip
	bootstrapErr error    // what BootstrapError returns
	absent       map[string]time.Time
	removed      removals

	ids         atomic.Pointer[identity] // the current one, see id
	identityMu  sync.Mutex               // for changes of ids
	bootstrapMu sync.Mutex               // held while asking or answering about a bootstrap

	origin   atomic.Pointer[origin] // the current one
	originMu sync.Mutex             // for changes of origin
}

type proposal struct {
	seq, term uint64
	entry     []byte
}

// Open opens the log and its storage. The server then takes part in elections, but nothing is
// delivered before Start. Nothing is deleted from a damaged directory; the error says how to go on.
func Open(cfg Config) (*Log, error) {
	l := &Log{
		cfg:        cfg,
		log:        cfg.Log,
		observed:   make(chan raft.Observation, 1),
		ready:      make(chan struct{}),
		progress:   make(chan struct{}, 1),
		proposals:  make(chan proposal, maxInFlight),
		heartbeat:  make(chan struct{}, 1),
		changed:    make(chan struct{}, 1),
		badWrites:  make(chan badWrite, 1),
		appendTook: map[raft.ServerID]time.Duration{},
		answers:    map[raft.ServerID]answer{},
		unanswered: map[raft.ServerID]time.Time{},
		transfers:  map[raft.ServerID]transferStart{},
		ballots:    map[raft.ServerID]ballot{},
		absent:     map[string]time.Time{},
	}
	l.ctx, l.stop = context.WithCancel(context.Background())
	if err := l.open(); err != nil {
		l.stop()
		if cfg.Dir != "" && errors.As(err, new(damageError)) {
			err = fmt.Errorf("%w; %s", err, advise(cfg.Dir, cfg.Self, salvage(context.Background(), cfg.Dir, l.log)))
		}
		return nil, fmt.Errorf("open the raft log of %s: %w", cfg.Self, err)
	}
	return l, nil
}

func (l *Log) open() (err error) {
	logger := logTo(l.log)
	open := l.cfg.disk
	if open == nil {
		open = func() (storage, error) { return openStorage(l.cfg.Dir, logger) }
	}
	l.disk, err = open()
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			if l.initialSnapshot != nil {
				_ = l.initialSnapshot.Close()
			}
			_ = l.disk.Close()
		}
	}()
	l.wal, _ = l.disk.logFile.(*walFile)
	l.snapshots = snapshotStore{tracedSnapshots{l.disk.snapshots, l}}
	if l.cfg.Watch != nil {
		l.disk = watched(l.disk, l.cfg.Watch)
	}
	l.disk = newStorage(guardedLog{l.disk.logFile, l}, l.disk.snapshots)
	for _, load := range []func() error{l.loadOrigin, l.openInitialSnapshot, l.loadIdentity, l.loadBehind} {
		if err := reading(load); err != nil {
			return err
		}
	}
	l.limitCopied()
	config := raftConfig(l.cfg)
	config.Logger = logger
	l.transport = newTransport(l, logger, time.Duration(max(1, l.cfg.Multiplier))*rpcTimeout)
	defer func() {
		if err != nil {
			_ = l.transport.Close()
		}
	}()
	l.recovering.Store(true)
	if err := l.recover(config); err != nil {
		return err
	}
	l.recovering.Store(false)
	if err := reading(func() error { return l.openRaft(config) }); err != nil {
		return err
	}
	l.transport.raft.Store(l.raft)
	l.raft.RegisterObserver(raft.NewObserver(l.observed, false, func(o *raft.Observation) bool {
		switch data := o.Data.(type) {
		case raft.RaftState:
			l.stateChanged(o.Raft, data)
			return true
		case raft.LeaderObservation:
			return true
		}
		return false
	}))
	return nil
}

func (l *Log) openRaft(config *raft.Config) (err error) {
	l.raft, err = raft.NewRaft(
		config, clusterIDLearner{machine{l}}, l.disk.cached, termStore{l.disk, l}, l.snapshots, l.transport,
	)
	return err
}

// rpcTimeout is how long a peer may be silent during an RPC. It bounds the time to reconnect
// after a partition.
const rpcTimeout = 5 * time.Second

// raftConfig sets timeouts so that a leader's death is noticed after 400 to 1200 ms, about 650
// on average with three servers. Electing a successor takes a few more round trips.
func raftConfig(cfg Config) *raft.Config {
	m := time.Duration(max(1, cfg.Multiplier))
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(cfg.Self)
	c.HeartbeatTimeout = 400 * time.Millisecond * m // heartbeats are sent ten times as often
	c.ElectionTimeout = 400 * time.Millisecond * m
	// At most the shortest election timeout, so that a cut-off leader notices before another
	// is elected.
	c.LeaderLeaseTimeout = 400 * time.Millisecond * m
	// This bounds the delay of the followers' states.
	c.CommitTimeout = 25 * time.Millisecond * m
	c.MaxAppendEntries = 256
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false // a removed server may be admitted again
	c.NoLegacyTelemetry = true
	c.NoSnapshotRestoreOnStart = true // Start does that, when there is a receiver
	// See compaction.go.
	c.SnapshotThreshold = byGrowth
	c.TrailingLogs = unmeasuredKept
	c.SnapshotInterval = 10 * time.Second
	if n := cfg.SnapshotEvery; n > 0 {
		c.SnapshotThreshold = n
		c.TrailingLogs = n / 4
		c.SnapshotInterval = time.Second
	}
	if cfg.tune != nil {
		cfg.tune(c)
	}
	return c
}

// Start begins to deliver, with the snapshot first if there is one. It must be called once.
func (l *Log) Start() {
	l.all.Go(l.restoreInitial)
	l.all.Go(l.watchLeadership)
	l.all.Go(l.watchWrites)
	l.all.Go(l.submit)
	l.all.Go(l.sendHeartbeats)
	l.all.Go(l.reconcileLoop)
	l.all.Go(l.compactLoop)
	l.electIfAlone()
}

// Close closes the log. Nothing is delivered afterwards, but undecided proposals may still be
// committed. Closing twice is harmless.
func (l *Log) Close() error {
	l.mu.Lock()
	closed := l.closed
	l.closed = true
	l.mu.Unlock()
	if closed {
		return nil
	}
	l.stop()
	stopped := l.raft.Shutdown()
	l.transport.streams.closeAll()
	if err := stopped.Error(); err != nil {
		return fmt.Errorf("close the raft log: %w", err)
	}
	l.all.Wait()
	l.conversion.close()
	l.noteCaughtUp()
	if l.initialSnapshot != nil {
		_ = l.initialSnapshot.Close() // possibly the second time, if it was read
	}
	if err := l.disk.Close(); err != nil {
		return fmt.Errorf("close the raft log: %w", err)
	}
	return nil
}

// whileOpen calls f unless the log is closed. Close waits for it, so f may use the disk.
func (l *Log) whileOpen(f func()) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return
	}
	l.all.Add(1)
	l.mu.Unlock()
	defer l.all.Done()
	f()
}

// fail reports a fatal error.
func (l *Log) fail(err error) {
	l.mu.Lock()
	first := !l.failed && !l.closed
	l.failed = true
	l.mu.Unlock()
	if first {
		l.cfg.Failed(err)
	}
}

// deliver sends msg to an actor. l.mu must be held.
func (l *Log) deliver(actor string, msg any) {
	if !l.closed {
		l.cfg.Deliver(actor, msg)
	}
}

// do runs f until it returns, ctx ends or the log closes. Futures still in raft's queues
// at shutdown are never answered, so f's goroutine is abandoned then.
func (l *Log) do(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-l.ctx.Done():
		return raft.ErrRaftShutdown
	}
}

// sleep waits, and reports whether the log is still open.
func (l *Log) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-l.ctx.Done():
		return false
	}
}

// Propose implements [store.Log].
func (l *Log) Propose(seq, term uint64, entry []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term == 0 || term != l.term || l.inFlight == maxInFlight || l.refusesProposals || l.holdsFormer {
		l.deliver(actors.ProposerName, store.ProposalFailed{Seq: seq})
		return
	}
	l.inFlight++
	l.proposals <- proposal{seq, term, entry} // never blocks: it holds maxInFlight
}

// submit passes proposals to raft in order. Each entry contains the term in which it was
// proposed, as raft may append it in a later one.
func (l *Log) submit() {
	for {
		select {
		case p := <-l.proposals:
			term := binary.BigEndian.AppendUint64(nil, p.term)
			f := l.raft.ApplyLog(raft.Log{Data: p.entry, Extensions: term}, 0)
			go func() { l.proposalDone(p, f, f.Error()) }()
		case <-l.ctx.Done():
			return
		}
	}
}

// proposalDone reports a proposal that was not applied. Applied ones are delivered.
func (l *Log) proposalDone(p proposal, f raft.ApplyFuture, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inFlight--
	switch {
	case err == nil && f.Response() != void:
	case err == nil,
		errors.Is(err, raft.ErrNotLeader),
		errors.Is(err, raft.ErrLeadershipTransferInProgress):
		l.deliver(actors.ProposerName, store.ProposalFailed{Seq: p.seq})
	default:
		l.deliver(actors.ProposerName, store.ProposalFailed{Seq: p.seq, Unknown: true})
	}
}

// Applied implements [store.Log].
func (l *Log) Applied(index uint64) {
	l.mu.Lock()
	l.applied = max(l.applied, index)
	l.checkCaughtUp()
	if l.catchUp.done && l.mustCatchUp.Load() {
		wake(l.changed)
	}
	l.mu.Unlock()
	wake(l.progress)
}

// wake signals a channel without blocking.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// repeatEvery limits repeated warnings: raft reports an unreachable server several times a
// second.
const repeatEvery = 10 * time.Second

// logTo returns a logger for raft that writes to log.
func logTo(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(&sink{log: log, logged: map[string]time.Time{}})
	return l
}

// sink forwards raft's log. Its information and warnings are about routine events, such as
// elections and servers that are behind, so they are logged as debug. The agent reports the
// leader.
type sink struct {
	log *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // by text; raft has several dozen
}

// unreachableErrors are raft's errors about unreachable servers, which the transport and gossip already
// report.
var unreachableErrors = []string{
	"failed to make requestVote RPC",
	"failed to appendEntries to",
	"failed to heartbeat to",
	"failed to pipeline appendEntries",
	"failed to start pipeline replication to",
	"peer has newer term, stopping replication",
}

// isClosedConn recognizes a closed connection, as when either server stops.
func isClosedConn(arg any) bool {
	err, is := arg.(error)
	return is && (errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET))
}

// Accept implements [hclog.SinkAdapter].
func (s *sink) Accept(_ string, level hclog.Level, text string, args ...any) {
	to := slog.LevelDebug
	if level >= hclog.Error && !slices.Contains(unreachableErrors, text) && !slices.ContainsFunc(args, isClosedConn) {
		to = slog.LevelWarn
	}
	if !s.log.Enabled(context.Background(), to) || (to == slog.LevelWarn && s.loggedRecently(text)) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		} else if s, ok := a.(fmt.Stringer); ok {
			args[i] = s.String()
		}
	}
	s.log.Log(context.Background(), to, text, args...)
}

func (s *sink) loggedRecently(text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.logged[text]) < repeatEvery {
		return true
	}
	s.logged[text] = now
	return false
}
