package raft

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/store"
	"github.com/orrery-scheduler/orrery/store/logtest"
)

// watch is a cluster with one adversarial choice enabled, and the observed effects.
type watch struct {
	*storm
	stepped  map[string]time.Duration // when a server stepped down last
	lateLoss bool                     // a Store was notified later than that
	events   []Event
}

func newWatch(t *testing.T, chance string) *watch {
	w := &watch{
		storm:   newStorm(t, 1, 3, func(cfg *Config) { cfg.MaxAppendEntries = 100 }),
		stepped: map[string]time.Duration{},
	}
	odd := netsim.Stream(1, "odd")
	w.buggify = func(what string) bool { return what == chance && netsim.PPM(odd, 500_000) }
	noted, deliver := w.noted, w.deliver
	w.noted = func(on *server, e Event) {
		w.events = append(w.events, e)
		if e.Kind == SteppedDown {
			w.stepped[on.name] = w.Now
		}
		noted(on, e)
	}
	w.deliver = func(on *server, actor string, msg any) {
		if _, ok := msg.(store.LeadershipLost); ok && w.Now > w.stepped[on.name] {
			w.lateLoss = true
		}
		deliver(on, actor, msg)
	}
	return w
}

func (w *watch) saw(kind EventKind, text string) bool {
	return slices.ContainsFunc(w.events, func(e Event) bool { return e.Kind == kind && strings.Contains(e.Text, text) })
}

// trouble proposes, and partitions leaders while proposals are in flight.
func (w *watch) trouble() (proposals []*logtest.Proposal) {
	for round := range 12 {
		w.pass(2 * time.Second)
		for i := range w.servers {
			for term := w.Server(i).Leading; term > 0 && len(proposals) < 30*(round+1); {
				proposals = append(proposals, w.Propose(i, term))
			}
		}
		if l := w.leader(); round%2 == 0 && l != nil {
			w.do(action{kind: isolate, a: l.index, lasts: 1500 * time.Millisecond})
		}
	}
	w.calm()
	return proposals
}

// TestAdversarialChoices enables one adversarial choice at a time and checks that it happens. A model that is kinder
// than its port's contract tests nothing.
func TestAdversarialChoices(t *testing.T) {
	unanswered := func(w *watch, proposals []*logtest.Proposal) bool {
		return slices.ContainsFunc(proposals, func(p *logtest.Proposal) bool {
			_, committed := w.Committed(p)
			return !committed && !p.Unknown && !p.Refused
		})
	}
	tests := map[string]func(w *watch, proposals []*logtest.Proposal) bool{
		"raft/unknown": func(w *watch, proposals []*logtest.Proposal) bool {
			return slices.ContainsFunc(proposals, func(p *logtest.Proposal) bool {
				_, committed := w.Committed(p)
				return committed && p.Unknown
			})
		},
		"raft/never-answer":     unanswered,
		"raft/late-loss":        func(w *watch, _ []*logtest.Proposal) bool { return w.lateLoss },
		"raft/brief-leadership": func(w *watch, _ []*logtest.Proposal) bool { return w.saw(SteppedDown, "by chance") },
		"raft/early-snapshot": func(w *watch, _ []*logtest.Proposal) bool {
			return slices.ContainsFunc(w.events, func(e Event) bool { return e.Kind == SnapshotBegun && e.Index < 40 })
		},
		"raft/abandon-snapshot": func(w *watch, _ []*logtest.Proposal) bool { return w.saw(SnapshotAbandoned, "") },
		"nothing": func(w *watch, proposals []*logtest.Proposal) bool {
			early := slices.ContainsFunc(w.events, func(e Event) bool {
				return e.Kind == SnapshotBegun && e.Index < 40
			})
			return !unanswered(w, proposals) && !w.lateLoss && !early &&
				!w.saw(SteppedDown, "by chance") && !w.saw(SnapshotAbandoned, "")
		},
	}
	for name, done := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWatch(t, name)
			if !done(w, w.trouble()) {
				t.Errorf("%s: never observed", name)
			}
		})
	}
}

// calmCluster is three healthy servers whose Stores apply immediately.
func calmCluster(t *testing.T) *cluster {
	c := newCluster(t, 1, 3, netsim.LAN(), disk.DefaultConfig(), func(*Config) {})
	applyAll(c)
	c.start()
	c.mustLeader()
	c.Pass(time.Second)
	return c
}

func TestTransferMayBeIgnored(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	c.buggify = func(what string) bool { return what == "raft/no-transfer" }
	l.node.TransferLeadership()
	c.Pass(5 * time.Second)
	if c.leader() != l {
		t.Errorf("leadership went from %s to %s", l.name, c.leader().name)
	}
}

// TestTheOldLeaderIsNamedForTheNewTerm checks that the transferee and its voters report the old leader until the new
// one leads.
func TestTheOldLeaderIsNamedForTheNewTerm(t *testing.T) {
	c := calmCluster(t)
	old := c.mustLeader()
	c.buggify = func(what string) bool { return what == "raft/recall-leader" }
	named := map[string][]string{} // by server
	deliver := c.deliver
	c.deliver = func(on *server, actor string, msg any) {
		if m, ok := msg.(store.LeaderChanged); ok && m.Leader != "" {
			named[on.name] = append(named[on.name], m.Leader)
		}
		deliver(on, actor, msg)
	}
	old.node.TransferLeadership()
	if !c.until(5*time.Second, func() bool { l := c.leader(); return l != nil && l != old }) {
		t.Fatal("no other server became leader")
	}
	c.Pass(time.Second)
	transferee := c.mustLeader().name
	for _, s := range c.servers {
		want := []string{old.name, transferee}
		if s == old {
			want = want[1:] // it got no heartbeats
		}
		if !slices.Equal(named[s.name], want) {
			t.Errorf("%s named %q, want %q", s.name, named[s.name], want)
		}
	}
	if c.probes[probeLeaderRecalled] != len(c.servers)-1 {
		t.Errorf("%d were seen to", c.probes[probeLeaderRecalled])
	}
}

// TestTransferToDeadServer checks that proposals are refused during a transfer, and accepted again after it times out.
func TestTransferToDeadServer(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	term, _ := l.node.Leading()
	var refused []uint64
	deliver := c.deliver
	c.deliver = func(s *server, actor string, msg any) {
		if m, ok := msg.(store.ProposalFailed); ok && !m.Unknown && actor == actors.ProposerName {
			refused = append(refused, m.Seq)
		}
		deliver(s, actor, msg)
	}
	l.node.TransferLeadership()
	transferee := l.node.lead.transferee
	c.Partition("heir", []string{transferee.name}, []string{l.name})
	l.node.Propose(1, term, []byte("too soon"))
	c.Pass(2 * time.Second)
	if now, ok := l.node.Leading(); !ok || now != term {
		t.Fatalf("%s leads in term %d: %v, want %d: its heir was cut off", l.name, now, ok, term)
	}
	before := l.node.Committed()
	l.node.Propose(2, term, []byte("in time"))
	c.Pass(time.Second)
	if !slices.Equal(refused, []uint64{1}) || l.node.Committed() != before+1 {
		t.Errorf("refused %d, committed %d, want [1] and %d", refused, l.node.Committed(), before+1)
	}
}

// TestNoSecondTransferToAServerThatIsBehind checks that a leader which keeps asking such a server still takes proposals.
func TestNoSecondTransferToAServerThatIsBehind(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	term, _ := l.node.Leading()
	behind := l.node.peers[0].name
	c.Partition("behind", []string{behind}, []string{l.name})
	l.node.Propose(1, term, []byte("not for all"))
	l.node.TransferLeadershipTo(behind)
	c.Pass(2 * time.Second)

	before := l.node.Committed()
	l.node.TransferLeadershipTo(behind)
	l.node.Propose(2, term, []byte("after the second request"))
	c.Pass(time.Second)
	if got := l.node.Committed(); got != before+1 {
		t.Errorf("committed %d, want %d", got, before+1)
	}
}

// TestSmallBatches checks that Chance can force entries to be sent one by one.
func TestSmallBatches(t *testing.T) {
	for name, small := range map[string]bool{"small": true, "as large as they are": false} {
		t.Run(name, func(t *testing.T) {
			c := calmCluster(t)
			l := c.leader()
			term, _ := l.node.Leading()
			c.buggify = func(what string) bool { return small && what == "raft/small-batch" }
			before := c.Frames
			for i := range 100 {
				l.node.Propose(uint64(i), term, []byte("x"))
			}
			c.Pass(time.Second)
			if sent := c.Frames - before; small != (sent > 300) {
				t.Errorf("%d frames", sent)
			}
		})
	}
}

// TestVerifyBatches checks that quorum checks which arrive during a round share the next one.
func TestVerifyBatches(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	term, _ := l.node.Leading()
	verified := map[string]int{}
	c.deliver = func(_ *server, actor string, msg any) {
		if m, ok := msg.(store.Verified); ok && m.OK {
			verified[actor]++
		}
	}
	before := l.node.lead.round
	for i := range uint64(50) {
		l.node.Verify(store.VerifySeq(store.VerifierDispatcher, i), term)
		l.node.Verify(store.VerifySeq(store.VerifierGateway, i), term)
	}
	c.Pass(20 * time.Millisecond)
	rounds := l.node.lead.round - before
	if rounds > 3 || verified[actors.DispatcherName] != 50 || verified[actors.GatewayName] != 50 {
		t.Errorf("%d rounds for 100 checks, of which %v were answered", rounds, verified)
	}
}

func TestConfigIsChecked(t *testing.T) {
	tests := map[string]func(*Config){
		"a stranger":                         func(c *Config) { c.Self = "s9" },
		"heartbeats as rare as elections":    func(c *Config) { c.HeartbeatEvery = c.ElectionTimeout.Lo },
		"an election timeout upside down":    func(c *Config) { c.ElectionTimeout.Hi = c.ElectionTimeout.Lo - 1 },
		"a lease that no heartbeat can keep": func(c *Config) { c.LeaseTimeout = c.HeartbeatEvery },
		"no entries in a frame":              func(c *Config) { c.MaxAppendEntries = 0 },
		"no entries to the Store":            func(c *Config) { c.Window = 0 },
	}
	for name, spoil := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.Self = "s1"
			cfg.Servers = []string{"s1"}
			New(&deaf{}, netsim.Stream(1, "config"), cfg, nil)
			spoil(&cfg)
			defer func() {
				if text, _ := recover().(string); !strings.HasPrefix(text, "raft: ") {
					t.Errorf("panic %q, want one of raft", text)
				}
			}()
			New(&deaf{}, netsim.Stream(1, "config"), cfg, nil)
		})
	}
}

// TestBreakKnowsEachKnob matters because no test would notice a knob without effect.
func TestBreakKnowsEachKnob(t *testing.T) {
	seen := map[knobs]string{{}: "no knob"}
	for _, knob := range Knobs {
		if knob.Component != "raft" || knob.Breaks == "" {
			t.Errorf("%q sits in %q and breaks %q", knob.Name, knob.Component, knob.Breaks)
		}
		var cfg Config
		cfg.Break(knob.Name)
		if other, ok := seen[cfg.broken]; ok {
			t.Errorf("%q breaks the same as %s", knob.Name, other)
		}
		seen[cfg.broken] = knob.Name
	}
	var cfg Config
	cfg.Break("ignore-fence")
	if cfg.broken != (knobs{}) {
		t.Error("a knob of another package breaks something")
	}
}

// TestALeaderThatIsStuckLetsOthersLead uses a network that passes heartbeats but not entries.
func TestALeaderThatIsStuckLetsOthersLead(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	term, _ := l.node.Leading()
	c.Narrow("tunnel", netsim.Link{From: l.name, To: netsim.Any})
	l.node.Propose(1, term, []byte(strings.Repeat("x", 4096)))
	c.Pass(stuckAfter + 5*time.Second)
	if now := c.leader(); now == l {
		t.Errorf("%s still leads", l.name)
	}
}

func TestALeaderWithABadDiskHandsOver(t *testing.T) {
	slow := disk.Config{Sync: netsim.Range{Lo: slowWrite, Hi: slowWrite}}
	for name, test := range map[string]struct {
		disk      disk.Config
		followers int // with the same disk
		writes    int
		handsOver bool
	}{
		"full":                   {disk: disk.Config{Full: true}, writes: 1, handsOver: true},
		"slow":                   {disk: slow, writes: slowWrites, handsOver: true},
		"slow for one write":     {disk: slow, writes: 1},
		"slow like a follower's": {disk: slow, followers: 1, writes: 10},
	} {
		t.Run(name, func(t *testing.T) {
			c := calmCluster(t)
			l := c.leader()
			term, _ := l.node.Leading()
			for i := range 1 + test.followers {
				c.servers[(l.index+i)%len(c.servers)].disk.Configure(test.disk)
			}
			for seq := range uint64(test.writes) {
				l.node.Propose(seq, term, []byte("x"))
				c.Pass(2 * slowWrite) // less than an election timeout
			}
			if now := c.leader(); now == nil || (now != l) != test.handsOver {
				t.Errorf("there is a leader: %v; it is another: %v, want %v", now != nil, now != l, test.handsOver)
			}
		})
	}
}

func TestALeaderWhoseDiskHangsStepsDownIfThatHelps(t *testing.T) {
	for followers := range 3 { // whose disks hang too
		c := calmCluster(t)
		l := c.leader()
		term, _ := l.node.Leading()
		for i := range 1 + followers {
			c.servers[(l.index+i)%len(c.servers)].disk.Configure(disk.Config{Hangs: true})
		}
		l.node.Propose(1, term, []byte("x"))
		c.Pass(health.Stall + time.Second)
		if now := c.leader(); now == nil || (now != l) != (followers == 0) {
			t.Errorf("%d followers hang too: there is a leader: %v; it is another: %v", followers, now != nil, now != l)
		}
	}
}

func TestSmallBatchesDoNotHideThatALeaderIsStuck(t *testing.T) {
	c := calmCluster(t)
	l := c.leader()
	term, _ := l.node.Leading()
	c.Narrow("tunnel", netsim.Link{From: l.name, To: netsim.Any})
	for seq := range uint64(50) {
		l.node.Propose(seq+1, term, []byte(strings.Repeat("x", 900)))
	}
	c.Pass(stuckAfter / 2)
	c.buggify = func(what string) bool { return what == "raft/small-batch" }
	c.Pass(stuckAfter)
	if now := c.leader(); now == l {
		t.Errorf("%s still leads", l.name)
	}
}
