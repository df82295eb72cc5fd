package raftlog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// Backup writes a snapshot of this server's current state. The leader's is the most recent. It
// is complete if the error is nil, and names the cluster.
func (l *Log) Backup(ctx context.Context, w io.Writer) error {
	from, err := l.snapshot(ctx)
	if err != nil {
		return withCode("back up the state", err)
	}
	defer from.Close()
	if err := snapshotfile.NameCluster(w, from, l.Cluster()); err != nil {
		return check.Errorf(check.Unavailable, "back up the state: %v", err)
	}
	return nil
}

// snapshot takes a snapshot, which the log keeps like any other.
func (l *Log) snapshot(ctx context.Context) (from io.ReadCloser, err error) {
	var f raft.SnapshotFuture
	err = l.do(ctx, func() error {
		f = l.raft.Snapshot()
		return f.Error()
	})
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		newest, err := l.snapshots.newest()
		if err == nil && newest == nil {
			err = errors.New("no snapshot exists yet")
		}
		return newest, err
	}
	if err != nil {
		return nil, err
	}
	_, from, err = f.Open()
	return from, err
}

// restoreGap separates the newest index in the log from the index of a restored state, which
// must be chosen before raft assigns it, while entries are still being appended.
const restoreGap = 1 << 20

// Terms say how a snapshot is restored. The zero value leaves out missed work, and knows only the two states.
type Terms struct {
	RunMissed bool

	// With returns all options but the cluster's id. It is called while the cluster still works, and may take its time.
	With func(backup *store.State) restore.Options

	// Now returns the time of the restore; nil: that of the system.
	Now func() time.Time

	// Asked is when the caller asked for the restore, by its own clock. If it is zero, Now is not checked.
	Asked time.Time
}

// wait returns how long the restore must wait for its time to be plausible. See [restore.Wait].
func (t Terms) wait(backup *store.State, with restore.Options) (time.Duration, error) {
	if t.Asked.IsZero() {
		return 0, nil
	}
	recorded := backup.Meta().GetLastAtNs()
	if with.Archived != nil {
		recorded = max(recorded, restore.WrittenIn(with.Archived).UntilNs)
	}
	if latest := wire.Time(recorded); latest.After(t.Asked) {
		return restore.Wait(t.now(), latest, "the snapshot or its archive")
	}
	return restore.Wait(t.now(), t.Asked, "your clock")
}

func (t Terms) now() time.Time {
	if t.Now == nil {
		return time.Now()
	}
	return t.Now()
}

func (t Terms) options(backup *store.State, cluster string) (with restore.Options, err error) {
	if t.With != nil {
		err = restore.Guard(func() { with = t.With(backup) })
	}
	with.Cluster = cluster
	return with, err
}

// adapt adapts a backup to the state that as describes. After an error, the backup must not be used.
func (t Terms) adapt(backup *store.State, as store.Raised, with restore.Options) (done restore.Result, err error) {
	as.Floor = t.now()
	as.SkipMissed = !t.RunMissed
	as.With = with
	err = restore.Guard(func() { done = backup.Adapt(as) })
	return done, cmp.Or(err, done.Plan.Refusal)
}

// Restore replaces the cluster's state with a snapshot from Backup, of this cluster or another.
// Only the leader can do that, one at a time, and it steps down afterwards. See
// [store.State.Adapt] for what is kept of the replaced state.
//
// The error is Invalid if the snapshot is corrupt or of a newer format or version, Conflict if
// the cluster does not suit the terms, and Unavailable for other failures that changed nothing.
// Unknown means that the state may or may not have been replaced.
func (l *Log) Restore(ctx context.Context, r io.Reader, terms Terms) (done restore.Result, err error) {
	const what = "restore the state"
	if !l.replacing.CompareAndSwap(false, true) { // two would choose the same index
		return done, check.Errorf(check.Unavailable, "%s: another restore is in progress", what)
	}
	started := false
	end := func() {
		l.refuseProposals(false)
		l.replacing.Store(false)
	}
	defer func() {
		if !started {
			end()
		}
	}()
	backup, term, err := l.readBackup(ctx, what, r)
	if err != nil {
		return done, err
	}
	defer backup.Close()
	with, err := terms.options(backup, l.Cluster())
	if err != nil {
		return done, err
	}
	wait, err := terms.wait(backup, with)
	if err != nil {
		return done, err
	}
	if wait > 0 && !l.sleep(wait) {
		return done, withCode(what, raft.ErrRaftShutdown)
	}
	l.refuseProposals(true) // a due time that fired from now on would fire again in the restored state
	if err := l.do(ctx, l.flush); err != nil {
		return done, check.Errorf(check.Unavailable, "%s: %v", what, err)
	}
	as, err := l.readCurrent(ctx, what)
	if err != nil {
		return done, err
	}
	as.Index = l.raft.LastIndex() + restoreGap + 1
	as.Term = term
	if done, err = terms.adapt(backup, as, with); err != nil {
		return done, err
	}
	meta, raised := restorable(backup)
	started = true
	err = l.do(ctx, func() error { // the restore may end after ctx does
		defer end()
		if l.leaderTerm() != term { // another leader may have restored a state
			return raft.ErrNotLeader
		}
		err := l.raft.Restore(meta, raised, 0)
		if err != nil && raised.Len() == 0 { // raft has stored the state, and then failed to confirm it
			return fmt.Errorf("%w after it was stored here: %w", raft.ErrLeadershipLost, err)
		}
		return err
	})
	// The restore made the actors give up leadership. Step down, so that they can regain it in a
	// new term.
	if l.leaderTerm() == 0 && l.raft.State() == raft.Leader {
		l.stepDown()
	}
	return done, withCode(what, err)
}

// restorable returns an adapted state in the form in which raft restores it.
func restorable(state *store.State) (*raft.SnapshotMeta, *bytes.Buffer) {
	data := new(bytes.Buffer)
	snapshot := state.Snapshot()
	defer snapshot.Close()
	_, _ = snapshot.WriteTo(data) // writes to a buffer cannot fail
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax,
		ID:      "restore",
		Index:   state.Index() - 1, // raft assigns the next
		Term:    state.Term(),
		Size:    int64(data.Len()),
	}, data
}

// PlanRestore returns what Restore would do now, and changes nothing. Its errors are those of Restore.
func (l *Log) PlanRestore(ctx context.Context, r io.Reader, terms Terms) (restore.Result, error) {
	const what = "plan a restore"
	if !l.replacing.CompareAndSwap(false, true) { // each needs the memory of two states
		return restore.Result{}, check.Errorf(check.Unavailable, "%s: another restore is in progress", what)
	}
	defer l.replacing.Store(false)
	backup, _, err := l.readBackup(ctx, what, r)
	if err != nil {
		return restore.Result{}, err
	}
	defer backup.Close()
	with, err := terms.options(backup, l.Cluster())
	if err != nil {
		return restore.Result{}, err
	}
	if _, err := terms.wait(backup, with); err != nil {
		return restore.Result{}, err
	}
	as, err := l.readCurrent(ctx, what)
	if err != nil {
		return restore.Result{}, err
	}
	as.Index, as.Term = backup.Index(), backup.Term()
	return terms.adapt(backup, as, with)
}

// readBackup returns the state in a snapshot, and the term in which this server leads.
func (l *Log) readBackup(ctx context.Context, what string, r io.Reader) (backup *store.State, term uint64, err error) {
	if term = l.leaderTerm(); term == 0 {
		return nil, 0, check.Errorf(check.Unavailable, "%s: this server is not the leader", what)
	}
	backup, err = convert.ReadSnapshot(ctx, r, l.log)
	return backup, term, err
}

// readCurrent returns what a restored backup inherits from the current state.
func (l *Log) readCurrent(ctx context.Context, what string) (store.Raised, error) {
	now, err := l.snapshot(ctx)
	if err != nil {
		return store.Raised{}, withCode(what, err)
	}
	defer now.Close()
	is, err := store.ReadReplaced(now)
	return store.Raised{Above: is.Counters, Audit: is.Audit, Pauses: is.Pauses, Work: is.Work}, err
}

// refuseProposals makes Propose refuse all entries, or accept them again.
func (l *Log) refuseProposals(yes bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusesProposals = yes
}

// flush waits until all proposals are decided.
func (l *Log) flush() error {
	for {
		l.mu.Lock()
		done := l.inFlight == 0 || !l.refusesProposals
		l.mu.Unlock()
		if done {
			return nil
		}
		if !l.sleep(time.Millisecond) {
			return raft.ErrRaftShutdown
		}
	}
}

// leaderTerm returns the term of the leadership announced to the actors, or 0 if there is none that has a state.
func (l *Log) leaderTerm() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holdsFormer {
		return 0
	}
	return l.term
}

// peersFile, in the log's directory, requests a recovery; see the package comment.
const peersFile = "peers.json"

// recover replaces the raft configuration with the peers file, if there is one. The cluster gets
// a new id, which excludes servers that return with the old log.
func (l *Log) recover(config *raft.Config) error {
	if l.cfg.Dir == "" {
		return nil
	}
	path := filepath.Join(l.cfg.Dir, peersFile)
	peers, err := readPeers(path, l.cfg.Self, l.transport.LocalAddr())
	if errors.Is(err, os.ErrNotExist) {
		return l.updateIdentity(func(is *identity) error {
			is.Recovers = false
			is.Before = ""
			return nil
		})
	}
	if err == nil {
		err = l.updateIdentity(func(is *identity) error { is.recover(peers); return nil })
	}
	if err != nil {
		return err
	}
	fsm := &recoveryFSM{l: l, replay: convert.NewReplay(l.ctx, l.log)}
	defer fsm.replay.Close()
	if l.initialSnapshot != nil { // RecoverCluster opens it itself
		_ = l.initialSnapshot.Close()
	}
	err = raft.RecoverCluster(config, fsm, l.disk.cached, l.disk, l.snapshots, l.transport, peers)
	if err != nil {
		return fmt.Errorf("recover from %s: %w", path, err)
	}
	l.initialSnapshot, err = l.snapshots.newest()
	if err != nil {
		return err
	}
	if err := l.allowVoting(); err != nil {
		return err
	}
	l.log.Warn(
		"raft log recovered: all its entries count as committed", "file", path, "servers", fmt.Sprint(peers.Servers),
	)
	l.log.Warn("what only the lost servers knew is gone: unless an archive has it, "+
		"work may run again and revoked access is back", "since", fsm.lastAt)
	return os.Remove(path)
}

// maxPeers bounds the peers file in bytes, enough for a thousand servers.
const maxPeers = 1 << 17

// peer is a server in the peers file.
type peer struct {
	ID       raft.ServerID      `json:"id"`
	Address  raft.ServerAddress `json:"address"`
	NonVoter bool               `json:"non_voter"`
}

// readPeers reads the peers file for the server with that name and address. It validates
// strictly, because a server started with wrong peers waits forever.
func readPeers(path, self string, address raft.ServerAddress) (peers raft.Configuration, err error) {
	data, err := text.ReadFile(path, maxPeers)
	if err != nil {
		return peers, err
	}
	var servers []peer
	values, err := yaml.ParseJSON(data)
	for i := 0; i < len(values) && err == nil; i++ {
		err = values[i].Decode(&servers)
	}
	if err == nil {
		err = checkPeers(servers, raft.ServerID(self))
	}
	if err != nil {
		own, _ := json.Marshal([]map[string]any{{"id": self, "address": address}})
		return peers, check.Invalidf(`%s: %v: want [{"id": member, "address": "host:port"}, …], such as %s`,
			path, err, own)
	}
	for _, s := range servers {
		suffrage := raft.Voter
		if s.NonVoter {
			suffrage = raft.Nonvoter
		}
		peers.Servers = append(peers.Servers, raft.Server{Suffrage: suffrage, ID: s.ID, Address: s.Address})
	}
	return peers, nil
}

func checkPeers(servers []peer, self raft.ServerID) error {
	names, votes := map[raft.ServerID]bool{}, 0
	for i, s := range servers {
		host, port, err := net.SplitHostPort(string(s.Address))
		switch {
		case s.ID == "":
			return fmt.Errorf("server %d has no id", i+1)
		case names[s.ID]:
			return fmt.Errorf("%q is listed twice", s.ID)
		case err != nil || host == "" || port == "":
			return fmt.Errorf("%q has the invalid address %q", s.ID, s.Address)
		}
		names[s.ID] = true
		if !s.NonVoter {
			votes++
		}
	}
	switch {
	case !names[self]:
		return fmt.Errorf("this server, %q, is missing and would wait forever", self)
	case votes == 0:
		return errors.New("no server is a voter")
	}
	return nil
}

// recoveryFSM is the state machine into which a recovery replays the log.
type recoveryFSM struct {
	l      *Log
	replay *convert.Replay
	err    error     // of the first entry that could not be applied
	lastAt time.Time // of the latest command, once the snapshot is taken
}

// Apply implements [raft.FSM].
func (s *recoveryFSM) Apply(e *raft.Log) any {
	if s.err == nil {
		s.err = s.replay.Apply(convert.Entry{Index: e.Index, Term: e.Term, Content: content(e)})
	}
	return nil
}

// Restore implements [raft.FSM].
func (s *recoveryFSM) Restore(from io.ReadCloser) error {
	meta := snapshotReaderOf(from).meta
	return s.replay.Restore(meta.Index, meta.Term, from)
}

// Snapshot implements [raft.FSM]. The log may end with raft's own entries.
func (s *recoveryFSM) Snapshot() (raft.FSMSnapshot, error) {
	last, err := s.l.disk.LastIndex()
	if err != nil {
		return nil, err
	}
	if last > s.replay.Index() {
		var e raft.Log
		if err := s.l.disk.GetLog(last, &e); err != nil {
			return nil, err
		}
		s.Apply(&e)
	}
	if s.err != nil {
		return nil, s.err
	}
	state, err := s.replay.State()
	if err != nil {
		return nil, err
	}
	s.lastAt = wire.Time(state.Meta().GetLastAtNs())
	state.MarkRecovered() // a survivor with a shorter log gets this snapshot, as no entries remain
	return staticSnapshot{state.Snapshot()}, nil
}

// staticSnapshot is a snapshot of a state that no longer changes.
type staticSnapshot struct{ *store.Snapshot }

// Persist implements [raft.FSMSnapshot].
func (w staticSnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := w.WriteTo(sink)
	return err
}

// Release implements [raft.FSMSnapshot].
func (w staticSnapshot) Release() { w.Close() }

// ServersIn returns the names of the raft servers last recorded in dir, or nil if dir has no
// log or the cluster was never bootstrapped. The log must not be open.
func ServersIn(dir string) (names []string, err error) {
	if _, err := os.Stat(filepath.Join(dir, "log")); errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	disk, err := openStorage(dir, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	servers, err := lastConfiguration(disk)
	for _, s := range servers.Servers {
		names = append(names, string(s.ID))
	}
	return names, err
}

// lastConfiguration returns the newest configuration in the log, or else in the snapshots.
func lastConfiguration(disk storage) (c raft.Configuration, err error) {
	first, err := disk.FirstIndex()
	if err != nil {
		return c, err
	}
	last, err := disk.LastIndex()
	if err != nil {
		return c, err
	}
	for i := last; i >= first && i > 0; i-- {
		var e raft.Log
		if err := disk.GetLog(i, &e); err != nil {
			return c, err
		}
		if e.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(e.Data), nil
		}
	}
	snapshots, err := disk.snapshots.List()
	if err == nil && len(snapshots) > 0 {
		c = snapshots[0].Configuration
	}
	return c, err
}
