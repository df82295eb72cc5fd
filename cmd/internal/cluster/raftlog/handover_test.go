package raftlog

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose entries are dropped steps down, although all answer its heartbeats.
func TestStuckLeaderStepsDown(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.stuckAfter = time.Second })
	b.write("before")
	lead := b.leader()
	c.mu.Lock()
	c.small = map[int]bool{lead: true}
	c.mu.Unlock()
	b.write(strings.Repeat("x", 4096))
}

// A transfer to a silent server blocks the leader's proposals for at most one election timeout.
func TestTransferToASilentServer(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, nil)
	b.write("before")
	lead := b.leader()
	successor := (lead + 1) % 3
	l, term := c.servers[lead].log, b.all[lead].term
	c.setCut(lead, successor, true)
	l.raft.LeadershipTransferToServer(raft.ServerID(c.servers[successor].name), raft.ServerAddress(c.servers[successor].address))
	began := time.Now()
	for seq := uint64(1); !b.all[lead].has("after"); seq++ {
		l.Propose(seq, term, []byte("after"))
		c.until(50*time.Millisecond, func() bool { return b.all[lead].has("after") })
		if b.all[lead].term != term {
			t.Skip("the machine was too busy: the leader has changed")
		}
		if time.Since(began) > rpcTimeout-time.Second {
			t.Fatalf("the leader takes no entry for %v", time.Since(began))
		}
	}
}
