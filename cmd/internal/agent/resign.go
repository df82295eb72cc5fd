package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A remote worker is released when it gives up its key, or the leader forgets it. Unlike one that an admin has removed,
// it may then make a new key, and apply again with its token.

// resignPath is where a worker gives up its key, with a POST over a link. The parameter unsent counts the attempts whose
// output it gives up too.
const resignPath = "/resign"

const (
	resignTimeout = 5 * time.Second // an election and a dial
	resignEvery   = 250 * time.Millisecond
)

// serveResign voids the key of the worker that asks. That closes its link, so the response may not arrive.
func (m *clusterMember) serveResign(w http.ResponseWriter, r *http.Request, from actors.Link) {
	ref := &orrerypb.WorkerRef{Name: from.Worker, Admission: from.Admission}
	unsent, _ := strconv.ParseUint(r.URL.Query().Get("unsent"), 10, 32) // absent is 0
	ref.Unsent = uint32(unsent)
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Resign{Resign: ref}}
	_, err := m.ask(r.Context(), &orrerypb.Request{
		Author: &orrerypb.Author{Who: m.name, Member: m.name, Admin: true},
		Body:   &orrerypb.Request_WriteWorker{WriteWorker: write},
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
	}
}

// stopForGood stops a drained worker that will not return. It leaves no attempt running: nobody would report its end.
func (m *member) stopForGood() {
	began := time.Now()
	if m.cfg.Stop != "end" {
		m.await("attempts to end", m.cfg.StopTimeout, func() bool { return m.executor.Count() == 0 })
	}
	m.endAttempts()
	m.awaitOutput(max(lastOutputTimeout, m.cfg.StopTimeout-time.Since(began)))
	m.kind.depart()
}

// resign gives up the worker's key. If that is not confirmed, the worker keeps the key, and its next start shows
// whether that is still valid.
func (m *remoteWorker) resign() {
	if m.file.get().Admission == 0 {
		return
	}
	err := m.awaitRelease()
	if err == nil {
		err = m.dropKey()
	}
	if err != nil {
		m.log.Warn("cannot give up the key of this worker: it may stay in the cluster until it is forgotten, "+
			"or until orrery member delete "+m.name, "error", err)
		return
	}
	m.log.Info("this worker has given up its key, and its name is free")
}

// awaitRelease asks until a server confirms the release, or refuses the key because of it.
func (m *remoteWorker) awaitRelease() error {
	ctx, cancel := context.WithTimeout(context.Background(), resignTimeout)
	defer cancel()
	for {
		err := m.askForRelease(ctx)
		if err == nil {
			return nil
		}
		select {
		case failure := <-m.failures:
			if errors.Is(failure, link.ErrReleased) {
				return nil
			}
			return failure
		case <-ctx.Done():
			return err
		case <-time.After(resignEvery):
		}
	}
}

func (m *remoteWorker) askForRelease(ctx context.Context) error {
	if held := m.executor.Held(); held > 0 { // they would be lost, although their work is done
		return fmt.Errorf("results that the leader has not confirmed: %d", held)
	}
	path := fmt.Sprint(resignPath, "?unsent=", m.outputs.sender.Backlog().Open)
	answer, err := m.postToLeader(ctx, path, nil, "connect-ephemeral")
	if err == nil {
		_ = answer.Close() // it is empty
	}
	return err
}

// startOver prepares a released worker for a new admission. It returns [link.ErrReleased] unless that fails.
func (m *remoteWorker) startOver() error {
	m.log.Warn("the cluster has forgotten this worker: ending its attempts, and applying again with its token",
		"attempts", m.executor.Count(), "results_dropped", m.executor.Held())
	m.endAttempts()
	m.executor.ForgetEnded()
	return cmp.Or(m.dropKey(), link.ErrReleased)
}

// dropKey forgets a released admission. After a crash in between, the servers refuse the key again.
func (m *remoteWorker) dropKey() error {
	m.discardOutput()
	if err := m.file.update(func(n *memberState) { n.Admission = 0 }); err != nil {
		return err
	}
	return os.Remove(filepath.Join(m.cfg.DataDir, workerKeyFile))
}
