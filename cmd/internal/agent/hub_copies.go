package agent

import (
	"context"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// copyPause is the time between a server's reports of copies. Those of all workers then take under ten minutes.
	copyPause = 500 * time.Millisecond

	// copyTries outlasts an election. A copy that was refused exits, so it is not seen again.
	copyTries = 60
)

// copied logs that two machines have used a worker's key, and has that recorded. It does not block.
func (m *clusterMember) copied(c *orrerypb.WorkerCopy) {
	m.log.Warn("two machines have used the key of a remote worker: see orrery status",
		"member", c.GetName(), "address", c.GetAddress(), "other_address", c.GetOtherAddress())
	select {
	case m.workers.copies <- c:
	default: // the log has it
	}
}

// recordCopies writes copies to the state until ctx ends.
func (m *clusterMember) recordCopies(ctx context.Context) {
	for {
		select {
		case c := <-m.workers.copies:
			if err := m.recordCopy(ctx, c); err != nil && ctx.Err() == nil {
				m.log.Warn("a copied key may be missing from the status and the audit log",
					"member", c.GetName(), "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *clusterMember) recordCopy(ctx context.Context, c *orrerypb.WorkerCopy) (err error) {
	for range copyTries {
		write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Copied{Copied: c}}
		_, err = m.ask(ctx, &orrerypb.Request{
			Author: &orrerypb.Author{Who: m.name, Member: m.name, Admin: true},
			Body:   &orrerypb.Request_WriteWorker{WriteWorker: write},
		})
		select {
		case <-time.After(copyPause):
		case <-ctx.Done():
			return err
		}
		if code := check.CodeOf(err); code != check.Unavailable && code != check.Unknown {
			break
		}
	}
	return err
}
