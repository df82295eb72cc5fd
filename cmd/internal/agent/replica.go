package agent

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// statePath is where a server offers its state to other members. It is not part of the API.
const statePath = "/raft/state"

// stallTimeout ends a rebuild that makes no progress. The other server first writes a snapshot, which
// takes seconds for the largest state.
const stallTimeout = time.Minute

// replica implements [actors.Replica], and keeps the results of the Comparer for status and metrics.
type replica struct {
	m    *clusterMember
	kept keptStates

	ctx      context.Context // ends with close
	stop     context.CancelFunc
	rebuilds sync.WaitGroup

	diverged atomic.Uint64 // see actors.Ports.Diverged

	mu         sync.Mutex
	last       actors.Compared
	at         time.Time // of last; zero: there was no comparison yet
	rebuildErr string    // of the latest rebuild, while the state has diverged
	files      []string  // of kept states
}

// openReplica must follow the opening of the log.
func (m *clusterMember) openReplica() {
	r := &replica{m: m, kept: keptStates{filepath.Join(m.cfg.DataDir, keptFolder)}}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.files = r.kept.list()
	if index := m.file.get().Diverged; index != 0 && m.raft.Bootstrapped() {
		r.SetDiverged(index)
	} else if index != 0 { // the state was deleted with the log
		r.SetDiverged(0)
	}
	m.replica = r
	m.onClose(func() error {
		r.stop()
		r.rebuilds.Wait()
		return nil
	})
}

// hasDiverged reports whether the state is out of use. It is false for a member without one.
func (r *replica) hasDiverged() bool { return r != nil && r.diverged.Load() != 0 }

// SetDiverged implements [actors.Replica]. It is so rare that it may wait for the disk.
func (r *replica) SetDiverged(index uint64) {
	was := r.diverged.Swap(index)
	r.m.raft.WithholdState(index != 0)
	r.m.save("after a restart, this server may use a wrong state until it has compared it", func(s *memberState) {
		s.Diverged = index
	})
	if index != 0 {
		r.m.log.Error("the state of this server has diverged from that of the others: it neither answers from it nor leads until it is rebuilt", "index", index)
	} else if was != 0 {
		r.m.log.Warn("the state of this server agrees with the majority or the chosen server, and is used again",
			"diverged_at", was)
	}
}

// Copied is an optional method of [actors.Replica].
func (r *replica) Copied() uint64 { return r.m.raft.Copied() }

// Confirm is an optional method of [actors.Replica]. Like SetDiverged, it may wait for the disk.
func (r *replica) Confirm(index uint64) {
	if err := r.m.raft.Confirm(index); err != nil { // the next comparison tries again
		r.m.log.Debug("cannot record yet that the copied state is confirmed", "error", err)
	} else if r.Copied() == 0 {
		r.m.log.Info("the state that this server has copied is confirmed, and counts when states are compared",
			"index", index)
	}
}

// Rebuild implements [actors.Replica].
func (r *replica) Rebuild(from string) {
	r.rebuilds.Go(func() {
		done := actors.Rebuilt{From: from}
		if err := r.rebuild(from); err != nil {
			done.Err = withoutPath(err).Error()
		}
		r.m.host.Post(actors.ComparerName, done)
	})
}

func (r *replica) rebuild(from string) error {
	if err := r.kept.add(r.diverged.Load(), func(w io.Writer) error { return r.m.raft.Backup(r.ctx, w) }); err != nil {
		return fmt.Errorf("keep the old state: %w", err)
	}
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	stalled := time.AfterFunc(stallTimeout, cancel)
	defer stalled.Stop()
	return r.m.raft.Rebuild(ctx, func() (io.ReadCloser, error) {
		body, err := r.fetch(ctx, from)
		if err != nil {
			return nil, fmt.Errorf("get the state of %s: %w", from, err)
		}
		return progressReader{body, stalled}, nil
	})
}

// progressReader restarts a timer with each read.
type progressReader struct {
	io.ReadCloser
	stalled *time.Timer
}

func (p progressReader) Read(b []byte) (int, error) {
	p.stalled.Reset(stallTimeout)
	return p.ReadCloser.Read(b)
}

// fetch requests another server's state.
func (r *replica) fetch(ctx context.Context, from string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+statePath, nil)
	if err != nil {
		return nil, err
	}
	response, err := r.m.transport.RoundTripper(from).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	why, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status is enough
	return nil, fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(why)))
}

// observe handles what the Comparer emits.
func (r *replica) observe(event any) {
	files := r.kept.list() // the operator may have deleted some
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = files
	switch e := event.(type) {
	case actors.Compared:
		if e.Verdict == actors.VerdictSplit && r.last.Verdict != actors.VerdictSplit {
			r.m.log.Error("the states of the servers differ, and none has a majority: see orrery status",
				"index", e.Index, "states", fmt.Sprint(e.Groups), "silent", e.Silent, "copies", e.Copies)
		}
		r.last = e
		r.at = time.Now()
		if !r.hasDiverged() {
			r.rebuildErr = ""
		}
	case actors.Rebuilt:
		r.rebuildErr = e.Err
		if e.Err != "" {
			r.m.log.Error("cannot rebuild the state: trying again", "from", e.From, "error", e.Err)
		} else {
			r.m.log.Warn("state rebuilt",
				"from", e.From, "old_state", filepath.Join(r.kept.dir, keptName(r.diverged.Load())))
		}
	}
}

// report returns what needs attention, or nil if nothing does or the member has no state.
func (r *replica) report() *api.Comparison {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	split := r.last.Verdict == actors.VerdictSplit
	if !split && !r.hasDiverged() && len(r.files) == 0 {
		return nil
	}
	c := &api.Comparison{Diverged: r.diverged.Load(), RebuildError: r.rebuildErr, Jobs: r.last.Jobs}
	if split {
		c.States = r.last.Groups
		c.Silent = r.last.Silent
		c.Copies = r.last.Copies
	}
	for _, name := range r.files {
		c.Kept = append(c.Kept, keptFolder+"/"+name)
	}
	return c
}

// choose makes this server's state the one from which the others are rebuilt.
func (r *replica) choose() error {
	if c := r.report(); c == nil || c.States == nil {
		return check.Errorf(
			check.Conflict, "there is nothing to choose: %s has found no states that differ without a majority",
			r.m.name,
		)
	}
	r.m.log.Warn("an operator has chosen the state of this server: those that differ are rebuilt from it")
	r.m.host.Post(actors.ComparerName, actors.ChooseState{})
	return nil
}

func (r *replica) measure(set observe.Set) {
	r.mu.Lock()
	defer r.mu.Unlock()
	set(
		"orrery_state_diverged",
		"1 while this server's state differs from the majority's, and is not used.",
		false,
		observe.Flag(r.hasDiverged()),
	)
	set(
		"orrery_state_split",
		"1 while the servers' states differ, and none has a majority.",
		false,
		observe.Flag(r.last.Verdict == actors.VerdictSplit),
	)
	set(
		"orrery_diverged_states_kept",
		"States of this server that were replaced because they had diverged, and are still on its disk.",
		false,
		float64(len(r.files)),
	)
	if !r.at.IsZero() {
		set(
			"orrery_state_compared_timestamp_seconds",
			"When this server last compared its state with the others.",
			false,
			float64(r.at.Unix()),
		)
	}
}
