package agent

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// giveUpDeleted repeats [backend.GiveUp] for the deleted members in each term that this server leads, until ctx ends.
// It covers the deletions that only gossip knows, because the state could not record them: those without a leader, and
// those during an upgrade. The status monitor gives up the others.
func (m *clusterMember) giveUpDeleted(ctx context.Context) {
	var doneIn map[string]uint64 // the term, by member
	for tick := time.Tick(time.Second); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		leader, term := m.raft.Leader()
		if leader != m.name {
			continue
		}
		done := map[string]uint64{}
		for _, name := range m.gossip.Removed() {
			if doneIn[name] == term || m.giveUpIfAwaited(ctx, name) == nil {
				done[name] = term
			}
		}
		doneIn = done
	}
}

// giveUpIfAwaited gives up a deleted member if it has an open execution. Any other keeps its boot id in the state, so
// that a return does not repeat its @reboot jobs.
func (m *clusterMember) giveUpIfAwaited(ctx context.Context, name string) error {
	awaited, err := m.hasOpenExecution(ctx, name)
	nameIsFree := slices.Contains(m.gossip.Removed(), name) && !m.isWorker(name) // the search may have taken a while
	if awaited && nameIsFree {
		backend{m}.GiveUp(name)
	}
	return err
}

// hasOpenExecution reports whether an open execution has had an attempt on a member. The read is linearizable, so a new
// leader's Dispatcher has begun its term when it returns.
func (m *clusterMember) hasOpenExecution(ctx context.Context, member string) (bool, error) {
	for before := uint64(0); ; {
		search := &orrerypb.ListExecutionsRequest{
			Consistent: true, Open: true, Member: member, Limit: 1, Looks: gateway.ScanPerRequest, Before: before,
		}
		response, err := m.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: search}})
		found := len(response.GetExecutions()) > 0
		before = response.GetMore()
		if found || before == 0 {
			return found, err
		}
	}
}
