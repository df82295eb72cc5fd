package raftlog

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store"
)

// The survivors of a lost quorum may each see another archive, or none. So only their leader asks what the lost
// servers did, before its leadership is announced and anything can run. The others get the result as a snapshot.

// Recovery adapts a state that has the mark of [store.State.MarkRecovered]. The zero value leaves it as it is.
type Recovery struct {
	// Plan returns the terms for [store.State.AdaptRecovered], without index and term, or nil to leave the state as it
	// is. It must not change the state, and may be called again. The cluster has no leader until it returns.
	Plan func(ctx context.Context, state *store.State) *store.Raised

	// Done is called with the effects once this server has stored the adapted state.
	Done func(restore.Result)
}

// adaptAgainAfter is the pause after a failure, such as a full disk. Each try reads the archive.
const adaptAgainAfter = time.Second

// finishRecovery returns when the state needs no adapting, or the leadership with that barrier has ended.
func (l *Log) finishRecovery(barrier []byte) {
	if id := l.Cluster(); l.cfg.Recovery.Plan == nil || clusterid.Origin(id) == id {
		return
	}
	l.adapting.Lock()
	defer l.adapting.Unlock()
	for term := l.raft.CurrentTerm(); l.barrierPending(barrier); {
		err := l.adaptRecovered(term)
		if err == nil || l.ctx.Err() != nil {
			return
		}
		l.log.Warn("cannot finish the recovery yet", "error", err)
		l.sleep(adaptAgainAfter)
	}
}

// adaptRecovered replaces a recovered state, if the plan says so and this server still leads in a term.
func (l *Log) adaptRecovered(term uint64) error {
	state, err := l.unusedSnapshot()
	if err != nil { // this must not keep a cluster from working that recovered long ago
		l.log.Warn("cannot tell whether a recovery is unfinished; if so, work may run again", "error", err)
	}
	if state == nil {
		return nil
	}
	defer state.Close()
	if !state.Meta().GetArchive().GetRecovered() {
		return nil
	}
	as := l.cfg.Recovery.Plan(l.ctx, state)
	if as == nil {
		return nil
	}
	if err := l.do(l.ctx, func() error { return l.raft.Barrier(0).Error() }); err != nil {
		return err
	}
	as.Index = l.raft.LastIndex() + restoreGap + 1
	as.Term = term
	done := state.AdaptRecovered(*as)
	meta, adapted := restorable(state)
	return l.do(l.ctx, func() error {
		if l.ctx.Err() != nil || l.raft.CurrentTerm() != term { // a stop may have cut the plan short
			return raft.ErrNotLeader
		}
		err := l.raft.Restore(meta, adapted, 0)
		if adapted.Len() == 0 {
			l.cfg.Recovery.Done(done)
		}
		return err
	})
}

// unusedSnapshot returns the state in the newest snapshot, or nil if there is none or a command follows it.
func (l *Log) unusedSnapshot() (*store.State, error) {
	all, err := l.snapshots.List()
	if err != nil || len(all) == 0 {
		return nil, err
	}
	for i := l.raft.LastIndex(); i > all[0].Index; i-- {
		var e raft.Log
		if err := l.disk.cached.GetLog(i, &e); err != nil || len(content(&e)) > 0 {
			return nil, err
		}
	}
	_, from, err := l.snapshots.Open(all[0].ID)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	return convert.ReadSnapshot(l.ctx, from, l.log)
}
