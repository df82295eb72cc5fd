package raftlog

import (
	"testing"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// All servers apply a command that panics, including one that replays it at its start.
func TestALogWithACommandThatPanics(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, true, func(cfg *Config) { cfg.tune = steady })
	states := b.withStates(t)
	lead := b.leader()
	entry, err := wire.EncodeEntry(&orrerypb.Entry{Term: b.all[lead].term, Commands: []*orrerypb.Command{
		{AtNs: 1, Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{}}}, // no leader proposes an empty job
		{AtNs: 1, Body: &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: true}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.servers[lead].log.Propose(1, b.all[lead].term, entry)
	agree := func() bool {
		for _, s := range states {
			if !s.state.Paused() || s.state.Hash() != states[lead].state.Hash() {
				return false
			}
		}
		return true
	}
	c.reaches("the rest of the entry on all servers", agree)

	again := (lead + 1) % 3
	c.servers[again].stop()
	states[again].state, err = store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = states[again].state.Close() })
	c.servers[again].start()
	c.reaches("the same on a server that started again", agree)
}
