package raftlog

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
)

// identity records which cluster a server belongs to. Raft compares logs by index and term only,
// so two clusters whose servers reach each other would merge despite their different states.
// Therefore each cluster has a random id, every raft RPC carries the caller's, and a server
// rejects RPCs from other clusters.
//
// A server belongs to the cluster that it agreed to bootstrap or that admitted it. It can still
// switch to another cluster until its own cluster commits an entry.
type identity struct {
	Cluster   string `json:"cluster,omitzero"`   // "": none yet, or bootstrapped by an earlier release
	Founder   string `json:"founder,omitzero"`   // the server that bootstraps it, until the first commit
	Committed bool   `json:"committed,omitzero"` // the cluster has committed an entry

	Recovers bool   `json:"recovers,omitzero"` // a peers file, not yet deleted, replaced the id Before
	Before   string `json:"before,omitzero"`
}

// identityKey is the identity's key in raft's stable store, so it is lost only with the log.
var identityKey = []byte("orrery-cluster")

// loadIdentity reads the stored identity.
func (l *Log) loadIdentity() error {
	var is identity
	data, err := l.disk.Get(identityKey)
	if err != nil && !isNotFound(err) {
		return err
	}
	if len(data) > 0 {
		if err := json.Unmarshal(data, &is); err != nil {
			return fmt.Errorf("read the cluster id: %w", err)
		}
	} else {
		is.Committed = l.initialSnapshot != nil || !l.isBlank() // the log of an earlier release
	}
	l.ids.Store(&is)
	return nil
}

// id returns the current identity.
func (l *Log) id() identity {
	if is := l.ids.Load(); is != nil {
		return *is
	}
	return identity{}
}

// updateIdentity changes the identity. The change is durable when it returns.
func (l *Log) updateIdentity(change func(*identity) error) error {
	l.identityMu.Lock()
	defer l.identityMu.Unlock()
	was := l.id()
	is := was
	if err := change(&is); err != nil || is == was {
		return err
	}
	data, err := json.Marshal(is)
	if err == nil {
		err = l.disk.Set(identityKey, data)
	}
	if err == nil {
		l.ids.Store(&is)
	}
	return err
}

// isBlank reports whether the log has at most its first entry, which only names servers.
func (l *Log) isBlank() bool {
	last, err := l.disk.LastIndex()
	return err == nil && last <= 1
}

// newID returns an id for a new cluster. It is short, as space in gossip is scarce.
func newID() string { return rand.Text()[:8] }

// recover derives a new id, the same on all servers with that peers file. It keeps the old id as
// a prefix, by which agents recognize the cluster.
func (is *identity) recover(peers raft.Configuration) {
	before := is.Cluster
	if is.Recovers { // the server crashed while it recovered
		before = is.Before
	}
	names := make([]string, len(peers.Servers))
	for i, s := range peers.Servers {
		names[i] = string(s.ID)
	}
	slices.Sort(names)
	sum := sha256.Sum256([]byte(before + "\n" + strings.Join(names, "\n")))
	*is = identity{
		Cluster: clusterid.Origin(before) + "-" + base32.StdEncoding.EncodeToString(sum[:])[:4], Committed: true,
		Recovers: true, Before: before,
	}
}

// Cluster returns the id of this server's cluster; "" if there is none yet, or it has no id yet.
func (l *Log) Cluster() string {
	if is := l.id(); is.Committed {
		return is.Cluster
	}
	return ""
}

// RPCs carry the id after the caller's address. committedMark
// follows the id of a cluster that has committed an entry.
const (
	idSeparator   = "#"
	committedMark = "+"
)

// addressWithID appends the identity to this server's address.
func (l *Log) addressWithID(address raft.ServerAddress) []byte {
	text := string(address)
	if is := l.id(); is.Cluster != "" {
		text += idSeparator + is.Cluster
		if is.Committed {
			text += committedMark
		}
	}
	return []byte(text)
}

// callerCluster returns what addressWithID appended. cluster is "" if the caller has none yet.
func callerCluster(rpc raft.RPC) (cluster string, committed bool) {
	call, ok := rpc.Command.(raft.WithRPCHeader)
	if !ok {
		return "", false
	}
	_, id, _ := strings.Cut(string(call.GetRPCHeader().Addr), idSeparator)
	return strings.CutSuffix(strings.TrimSuffix(id, unanimous), committedMark)
}

// errForeign is the reply to RPCs from another cluster.
var errForeign = errors.New("the caller belongs to another cluster: to join this one, start it with an empty data-dir, and keep the old one for its jobs")

// admit returns nil if an RPC comes from this server's cluster. A server whose cluster has
// committed nothing, or that has none, joins the caller's: a caller that lists it as a voter has
// either asked or admitted it.
func (l *Log) admit(rpc raft.RPC) error {
	cluster, committed := callerCluster(rpc)
	is := l.id()
	switch {
	case cluster == "" || cluster == is.Cluster || (is.Cluster == "" && is.Committed):
		return nil
	case is.Committed || (is.Cluster != "" && !committed) || !l.isBlank():
		return errForeign
	case !appendsOrVotes(rpc):
		return nil
	}
	return l.updateIdentity(func(now *identity) error {
		if *now != is { // it has agreed to another one in the meantime
			return errForeign
		}
		*now = identity{Cluster: cluster, Committed: committed}
		if !committed {
			now.Founder = string(rpc.Command.(raft.WithRPCHeader).GetRPCHeader().ID)
		}
		return nil
	})
}

// appendsOrVotes reports whether an RPC appends to the log or asks for a vote.
func appendsOrVotes(rpc raft.RPC) bool {
	switch m := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		return len(m.Entries) > 0
	case *raft.InstallSnapshotRequest, *raft.RequestVoteRequest:
		return true
	}
	return false
}

// reject replies to an RPC with an error.
func reject(rpc raft.RPC, err error) {
	if rpc.Reader != nil {
		_, _ = io.Copy(io.Discard, rpc.Reader) // the connection is reused
	}
	rpc.Respond(nil, err)
}

// barrierBytes is the length of a leader's barrier: barrierMark, and random bytes. The proposed cluster id follows.
const barrierBytes = 16

// clusterIDLearner wraps the state machine to learn the cluster id before entries are delivered.
type clusterIDLearner struct{ machine }

// ApplyBatch implements [raft.BatchingFSM].
func (m clusterIDLearner) ApplyBatch(entries []*raft.Log) []any {
	for _, e := range entries {
		m.l.learn(e)
	}
	return m.machine.ApplyBatch(entries)
}

// learn updates the identity from a committed entry. A cluster bootstrapped by an earlier release
// adopts the id in the first barrier that has one.
func (l *Log) learn(e *raft.Log) {
	id := ""
	if e.Type == raft.LogCommand && len(e.Data) == 0 && len(e.Extensions) > barrierBytes {
		id = string(e.Extensions[barrierBytes:])
	}
	if is := l.id(); is.Committed && (is.Cluster != "" || id == "") {
		return
	}
	err := l.updateIdentity(func(is *identity) error {
		if is.Cluster == "" {
			is.Cluster = id
		}
		is.Founder = ""
		is.Committed = true
		return nil
	})
	if err != nil { // the log itself shows that something was committed
		l.log.Debug("cannot save the cluster id yet", "error", err)
	}
}
