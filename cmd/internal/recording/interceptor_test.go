package recording

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// below is an actor's Env and ports, and records the calls to them.
type below struct {
	actors.Env
	asked []string
}

func (p *below) ask(what string, of ...any) {
	p.asked = append(p.asked, fmt.Sprint(append([]any{what}, of...)...))
}

func (*below) Self() string                                      { return "m1" }
func (p *below) Send(to actors.Address, _ any)                   { p.ask("Send", to.Member, to.Actor) }
func (p *below) After(d time.Duration, _ any) func()             { p.ask("After", d); return nil }
func (p *below) Emit(any)                                        { p.ask("Emit") }
func (p *below) Propose(seq, term uint64, entry []byte)          { p.ask("Propose", seq, term, entry) }
func (p *below) Verify(seq, term uint64)                         { p.ask("Verify", seq, term) }
func (p *below) TransferLeadership()                             { p.ask("TransferLeadership") }
func (p *below) TransferLeadershipTo(server string)              { p.ask("TransferLeadershipTo " + server) }
func (*below) Servers() []string                                 { return []string{"m1", "m2"} }
func (p *below) Applied(index uint64)                            { p.ask("Applied", index) }
func (p *below) SnapshotChunk(id, i uint64, b []byte, l bool)    { p.ask("SnapshotChunk", id, i, b, l) }
func (p *below) Restored(id uint64, err error)                   { p.ask("Restored", id, err) }
func (p *below) Start(s actors.StartProcess)                     { p.ask("Start", s.Grace) }
func (p *below) End(fence execution.Fence, why execution.Reason) { p.ask("End", fence, why) }
func (p *below) SetLease(until time.Duration)                    { p.ask("SetLease", until) }
func (p *below) SetLeased(fence execution.Fence, leased bool)    { p.ask("SetLeased", fence, leased) }
func (p *below) Forget(fence execution.Fence)                    { p.ask("Forget", fence) }
func (p *below) SetTags(tags map[string]string)                  { p.ask("SetTags", tags) }
func (p *below) Leave()                                          { p.ask("Leave") }
func (p *below) Notify(n *orrerypb.Notification)                 { p.ask("Notify", n.GetId()) }

// Each effect is passed on, and recorded with the details in which another decision would differ.
func TestAllActsAreRecorded(t *testing.T) {
	world := &below{}
	w := &interceptor{env: world}
	w.begin(1)
	p := w.wrap(actors.Ports{Log: world, Notify: world, Supervisor: world, Membership: world})
	run := &orrerypb.RunAttempt{Attempt: &orrerypb.AttemptRef{Fence: 7}}
	done := 0
	for _, c := range []struct {
		do              func()
		recorded, asked string
	}{
		{func() { w.Send(actors.Address{Actor: actors.StoreName}, run) }, "RunAttempt to store", "Sendstore"},
		{
			func() { w.Send(actors.Address{Member: "m1", Actor: actors.StoreName}, run) },
			"RunAttempt to store",
			"Sendm1store",
		},
		{
			func() { w.Send(actors.Address{Member: "m2", Actor: actors.ExecutorName}, run) },
			"RunAttempt of 4 bytes to executor of m2",
			"Sendm2executor",
		},
		{func() { w.Send(actors.Address{Member: "m2", Actor: "user"}, run) }, "RunAttempt to a client", "Sendm2user"},
		{func() { w.Send(actors.Address{Actor: "user"}, run) }, "RunAttempt to a client", "Senduser"},
		{func() { w.After(time.Second, run) }, "a timer, RunAttempt in 1s", "After1s"},
		{func() { w.After(-time.Second, run) }, "a timer, RunAttempt in 0s", "After-1s"},
		{func() { w.Emit(actors.StateHash{Index: 3, Hash: 255}) }, "emit state hash: index 3, hash ff", "Emit"},
		{func() { w.Emit(actors.Probe("here")) }, "emit probe here", "Emit"},
		{func() { w.Emit(actors.AttemptBegun{}) }, "emit AttemptBegun", "Emit"},
		{
			func() { p.Log.Propose(4, 2, []byte{1}) },
			"propose entry 4 in term 2: 1 bytes, checksum a016d052",
			"Propose4 2 [1]",
		},
		{func() { p.Log.Verify(5, 2) }, "verify leadership, question 5 in term 2", "Verify5 2"},
		{func() { p.Log.TransferLeadership() }, "hand over leadership", "TransferLeadership"},
		{
			func() { p.Log.(store.TargetedLog).TransferLeadershipTo("s2") },
			"hand over leadership", "TransferLeadershipTo s2",
		},
		{func() { p.Log.Applied(6) }, "applied up to 6", "Applied6"},
		{func() { p.Log.SnapshotChunk(8, 6, []byte{1}, true) }, "a piece of snapshot 8", "SnapshotChunk8 6 [1] true"},
		{func() { p.Log.Restored(8, nil) }, "restored snapshot 8: done", "Restored8 <nil>"},
		{func() { p.Log.Restored(8, errors.New("torn")) }, "restored snapshot 8: torn", "Restored8 torn"},
		{
			func() { p.Supervisor.Start(actors.StartProcess{Run: run, Grace: time.Second}) },
			"start a process, fence 7",
			"Start1s",
		},
		{
			func() { p.Supervisor.End(7, execution.ReasonUser) },
			"end the process with fence 7: " + string(execution.ReasonUser),
			"End7 " + string(execution.ReasonUser),
		},
		{
			func() { p.Supervisor.SetLease(time.Minute) },
			"processes may run until 1m0s after the machine's start",
			"SetLease1m0s",
		},
		{func() { p.Supervisor.SetLeased(7, true) }, "the lease binds the process with fence 7: 1", "SetLeased7 true"},
		{
			func() { p.Supervisor.SetLeased(7, false) },
			"the lease binds the process with fence 7: 0",
			"SetLeased7 false",
		},
		{func() { p.Supervisor.Forget(7) }, "forget the process with fence 7", "Forget7"},
		{func() { p.Membership.SetTags(map[string]string{"a": "b"}) }, "set 1 tags", "SetTagsmap[a:b]"},
		{func() { p.Membership.Leave() }, "leave the cluster", "Leave"},
		{func() { p.Notify.Notify(&orrerypb.Notification{Id: 9}) }, "send notification 9", "Notify9"},
	} {
		c.do()
		done++
		all := describeActs(&kinds().layout, w.effects.bytes)
		if len(all) != done || all[done-1] != c.recorded || len(world.asked) != done ||
			strings.ReplaceAll(world.asked[done-1], " ", "") != strings.ReplaceAll(c.asked, " ", "") {
			t.Fatalf("recorded %q and called %q, want %q and %q",
				all[min(done, len(all))-1:], world.asked, c.recorded, c.asked)
		}
	}
	if got := p.Log.Servers(); len(got) != 2 || len(w.servers) != 1 || !slices.Equal(w.servers[0], got) {
		t.Errorf("the servers are %v, and were noted as %v", got, w.servers)
	}
}
