package raft

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
	"github.com/orrery-scheduler/orrery/sim/disk"
	"github.com/orrery-scheduler/orrery/store"
	"github.com/orrery-scheduler/orrery/store/logtest"

	"pgregory.net/rapid"
)

// action is one step of a storm, with its duration and the delay until the next one.
type action struct {
	kind  deedKind
	a, b  int
	lasts time.Duration
	wait  time.Duration
}

type deedKind int

const (
	propose deedKind = iota
	verify
	flood
	crash
	powerLoss
	pause
	isolate
	oneWay
	clog
	rain
	transfer
	busy
	ambush
	blackout
	deedKinds
)

var deedTexts = [deedKinds]string{
	"propose", "verify", "flood", "crash", "power-loss", "pause",
	"isolate", "one-way", "clog", "rain", "transfer", "busy", "ambush", "blackout",
}

func (d action) String() string {
	return fmt.Sprintf("%s %d %d for %v, then %v", deedTexts[d.kind], d.a, d.b, d.lasts, d.wait)
}

// stormActions draws random actions, with twice as many proposals as faults, so that there is something to lose.
func stormActions(seed uint64, count int) []action {
	r := netsim.Stream(seed, "deeds")
	list := make([]action, count)
	for i := range list {
		kind := deedKind(netsim.Below(r, 3*uint64(deedKinds)))
		if kind >= deedKinds {
			kind %= crash // proposals, checks and floods
		}
		list[i] = action{
			kind: kind, a: int(netsim.Below(r, 5)), b: int(netsim.Below(r, 5)),
			lasts: netsim.Between(r, 0, 3*time.Second), wait: netsim.Between(r, 0, time.Second),
		}
	}
	return list
}

func drawDeeds(t *rapid.T) []action {
	one := rapid.Custom(func(t *rapid.T) action {
		return action{
			kind: deedKind(rapid.IntRange(0, int(deedKinds)-1).Draw(t, "kind")),
			a:    rapid.IntRange(0, 4).Draw(t, "a"),
			b:    rapid.IntRange(0, 4).Draw(t, "b"),
			lasts: rapid.SampledFrom([]time.Duration{0, 3 * time.Second, time.Second, 100 * time.Millisecond}).
				Draw(t, "lasts"),
			wait: rapid.SampledFrom([]time.Duration{
				0, time.Millisecond, time.Second, 300 * time.Millisecond, 5 * time.Millisecond,
			}).Draw(t, "wait"),
		}
	})
	return rapid.SliceOfN(one, 30, 100).Draw(t, "deeds")
}

// storm is a cluster under random actions, whose servers are checked against Raft's guarantees.
type storm struct {
	*cluster
	*logtest.Recorder
	faults  int
	traps   []action          // not triggered yet
	leaders map[uint64]string // by term
	kinds   map[EventKind]int // how often it happened
}

// rough is a disk that is sometimes slow and sometimes fails.
func rough() disk.Config {
	drive := disk.DefaultConfig()
	drive.Sync.Hi = 5 * time.Millisecond
	drive.SlowPPM = 20_000
	drive.FailPPM = 20_000
	return drive
}

func newStorm(t worldtest.T, seed uint64, servers int, tune func(*Config)) *storm {
	s := &storm{leaders: map[uint64]string{}, kinds: map[EventKind]int{}}
	s.cluster = newCluster(t, seed, servers, netsim.LAN(), rough(), func(cfg *Config) {
		cfg.SnapshotEvery = 40
		cfg.TrailingEntries = 10
		cfg.PieceBytes = 500
		cfg.MaxAppendEntries = 8
		cfg.Window = 16
		tune(cfg)
	})
	odd := netsim.Stream(seed, "buggify")
	s.buggify = func(string) bool { return netsim.PPM(odd, 50_000) }
	s.Recorder = logtest.NewRecorder(t, servers, suiteCluster{s.cluster, nil}.Log)
	s.deliver = func(on *server, actor string, msg any) {
		if want := addressee(msg); actor != want {
			t.Fatalf("%T goes to actor %q, want %q", msg, actor, want)
		}
		s.Deliver(on.index, msg)
	}
	s.noted = s.checkElection
	for i := range s.servers {
		s.bring(i)
	}
	return s
}

// addressee is the actor that the port names for a message. The recorder verifies as the
// Gateway does.
func addressee(msg any) string {
	switch msg.(type) {
	case store.ProposalFailed:
		return actors.ProposerName
	case store.Verified:
		return actors.GatewayName
	}
	return actors.StoreName
}

// checkElection checks an event against the guarantees of elections.
func (s *storm) checkElection(on *server, e Event) {
	s.kinds[e.Kind]++
	s.spring(on, e)
	switch e.Kind {
	case BadFrame:
		s.t.Fatalf("%s: %v", on.name, e)
	case BecameLeader:
		if other, ok := s.leaders[e.Term]; ok {
			s.t.Fatalf("election safety: %s and %s both lead in term %d", other, on.name, e.Term)
		}
		s.leaders[e.Term] = on.name
		first, _ := on.node.Bounds()
		for _, entry := range s.Agreed()[min(first-1, uint64(len(s.Agreed()))):] {
			if term, _, ok := on.node.Entry(entry.Index); entry.Term < e.Term && (!ok || term != entry.Term) {
				s.t.Fatalf("leader completeness: %s leads in term %d without %+v", on.name, e.Term, entry)
			}
		}
	}
}

// matching checks the Log Matching property for all pairs of servers.
func (s *storm) matching() {
	for i, a := range s.servers {
		for _, b := range s.servers[:i] {
			if a.Life != 0 && b.Life != 0 {
				s.match(a, b)
			}
		}
	}
}

func (s *storm) match(a, b *server) {
	firstA, lastA := a.node.Bounds()
	firstB, lastB := b.node.Bounds()
	agree := false
	for index := min(lastA, lastB); index >= max(firstA, firstB); index-- {
		termA, dataA, _ := a.node.Entry(index)
		termB, dataB, _ := b.node.Entry(index)
		agree = agree || termA == termB
		if agree && (termA != termB || string(dataA) != string(dataB)) {
			s.t.Fatalf("log matching: %s and %s agree above index %d, where one has term %d and the other %d",
				a.name, b.name, index, termA, termB)
		}
	}
}

func (s *storm) bring(i int) {
	if s.servers[i].Life == 0 {
		s.Begin(i)
		s.servers[i].start()
	}
}

func (s *storm) pass(d time.Duration) {
	s.until(d, func() bool { s.React(); return false })
	s.matching()
}

// do runs one action and schedules its end. It skips impossible ones, such as crashing a server that is down.
func (s *storm) do(d action) {
	on := s.servers[d.a%len(s.servers)]
	other := s.servers[d.b%len(s.servers)]
	s.faults++
	fault := fmt.Sprint("fault ", s.faults)
	end := func() { s.EndFault(fault) }
	switch d.kind {
	case propose, verify, flood:
		s.ask(d)
	case crash:
		s.end(on.crash, on)
		end = func() { s.bring(on.index) }
	case powerLoss:
		s.end(on.powerLoss, on)
		end = func() { s.bring(on.index) }
	case pause:
		on.Paused = on.Life != 0
		end = func() { s.wake(on) }
	case ambush, blackout:
		s.traps = append(s.traps, d)
		return
	case isolate:
		s.Cut(fault, netsim.Link{From: on.name, To: netsim.Any}, netsim.Link{From: netsim.Any, To: on.name})
	case oneWay:
		s.Cut(fault, netsim.Link{From: on.name, To: other.name})
	case clog:
		s.Clog(fault, netsim.Link{From: on.name, To: other.name})
	case rain:
		s.Disturb(fault, netsim.Noise{
			Drop:      50_000,
			Duplicate: 100_000,
			Corrupt:   10_000,
			Delay:     netsim.Range{Lo: 0, Hi: 80 * time.Millisecond},
		}, netsim.Everywhere)
	case transfer:
		if l := s.leader(); l != nil && !l.Paused {
			l.node.TransferLeadership()
		}
	case busy:
		if server := s.Server(on.index); server != nil {
			server.Hold = true
			end = func() { server.Hold = false }
		}
	}
	s.After(d.lasts, end)
	s.pass(d.wait)
}

func (s *storm) end(how func(), on *server) {
	how()
	s.End(on.index)
}

// wake resumes a paused server. Its actors run before the inputs that it missed.
func (s *storm) wake(on *server) {
	if server := s.Server(on.index); server != nil && on.Paused && server.Leading > 0 {
		s.Verify(on.index, server.Leading)
	}
	on.Resume()
}

// spring triggers the traps that wait for an event like e: right after it, the server crashes or loses power, or all
// servers do.
func (s *storm) spring(on *server, e Event) {
	baits := [...]EventKind{
		CommitMoved, BecameLeader, Voted, SnapshotBegun, SnapshotTaken, SnapshotInstalled, DiskFailed,
	}
	s.traps = slices.DeleteFunc(s.traps, func(d action) bool {
		if baits[(5*d.a+d.b)%len(baits)] != e.Kind && (d.kind == ambush || e.Kind != CommitMoved) {
			return false
		}
		life := on.Life
		s.After(0, func() {
			switch {
			case d.kind == blackout:
				for _, on := range s.servers {
					s.end(on.powerLoss, on)
					s.After(d.lasts, func() { s.bring(on.index) })
				}
			case on.Life == life:
				s.end([]func(){on.crash, on.powerLoss}[d.a%2], on)
				s.After(d.lasts, func() { s.bring(on.index) })
			}
		})
		return true
	})
}

// ask proposes and verifies at every server that believes it leads.
func (s *storm) ask(d action) {
	for i, on := range s.servers {
		server := s.Server(i)
		if server == nil || server.Leading == 0 || on.Paused {
			continue
		}
		switch d.kind {
		case verify:
			s.Verify(i, server.Leading)
		case propose:
			for range 1 + d.b {
				s.Propose(i, server.Leading)
			}
		case flood:
			for range 60 {
				s.Propose(i, server.Leading)
			}
		}
	}
}

// calm ends all faults and waits until all servers agree and make progress.
func (s *storm) calm() {
	s.traps = nil
	s.File(s.HealAll(nil, s.Now))
	for i, on := range s.servers {
		on.Resume()
		s.bring(i)
		s.Server(i).Hold = false
	}
	done := func() bool {
		s.React()
		for i := range s.servers {
			if len(s.Server(i).Applied) < len(s.Agreed()) {
				return false
			}
		}
		return true
	}
	for try := range 60 {
		s.ask(action{kind: propose})
		before := len(s.Agreed())
		s.pass(500 * time.Millisecond)
		if try > 2 && len(s.Agreed()) > before && s.until(5*time.Second, done) {
			s.matching()
			s.quiet()
			return
		}
	}
	s.t.Fatalf("seed %d: a minute after all faults ended the servers have %d entries, of which %d, %d … are applied",
		s.seed, len(s.Agreed()), len(s.Server(0).Applied), len(s.Server(1).Applied))
}

// quiet checks the number of frames, because servers that keep repeating requests would otherwise go unnoticed.
//
// It also checks the disks: each record belongs to the log, its snapshot, or one that is being taken.
func (s *storm) quiet() {
	for _, on := range s.servers {
		n := on.node
		s.until(time.Second, func() bool { s.React(); return n.disk.newest() == n.disk.durable })
		want := wanted(n)
		if n.taking != nil {
			want += int(n.taking.pieces)
		}
		if left := on.disk.Records("raft/"); len(left) != want {
			s.t.Fatalf("seed %d: %s has %d records on its disk, want %d", s.seed, on.name, len(left), want)
		}
	}

	const most = 300 // per second; heartbeats are 40, and a storm averages 80
	if seconds := uint64(s.Now / time.Second); s.Frames > most*(seconds+1) {
		s.t.Fatalf("seed %d: %d frames in %d s", s.seed, s.Frames, seconds)
	}
}

func (s *storm) rage(deeds []action) {
	s.pass(time.Second)
	for _, d := range deeds {
		s.do(d)
	}
	s.calm()
}

// TestStorm is the package's main property: under any faults, the servers keep the guarantees of Raft and of the
// port, and converge afterwards.
func TestStorm(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		servers := rapid.SampledFrom([]int{3, 5, 3, 2, 1}).Draw(t, "servers")
		newStorm(t, rapid.Uint64Range(0, 1<<20).Draw(t, "seed"), servers, func(*Config) {}).rage(drawDeeds(t))
	})
}

// tooRare lists probes that 20 storms need not reach, with the tests that cover them.
var tooRare = map[string]func(*testing.T){
	probeCandidateDiskFails: TestFailingDiskPreventsCandidacy,
	probeTransferTimedOut:   TestTransferToDeadServer,
	probeSnapshotOvertaken:  TestASnapshotThatWasOvertakenIsNotRestored,
	probeSnapshotEndsTaking: TestInstallAbandonsOwnSnapshot,
	probeVoteOlder:          TestRecover,
	probeDiskSlow:           TestALeaderWithABadDiskHandsOver,
	probeDiskHangs:          TestALeaderWhoseDiskHangsStepsDownIfThatHelps,
	probeStuck:              TestALeaderThatIsStuckLetsOthersLead,
	probeTransferDropped:    TestNoSecondTransferToAServerThatIsBehind,
}

// TestStormReachesAll runs long storms and checks that they reach all probes.
func TestStormReachesAll(t *testing.T) {
	kinds, probes := map[EventKind]int{}, map[string]int{}
	restores := 0
	for seed := range uint64(20) {
		s := newStorm(t, seed, 3, func(*Config) {})
		s.rage(stormActions(seed, 120))
		for kind, count := range s.kinds {
			kinds[kind] += count
		}
		for name, count := range s.probes {
			probes[name] += count
		}
		for i := range s.servers {
			restores += s.Server(i).Restores
		}
	}
	for kind := BecameCandidate; kind < BadFrame; kind++ {
		if kinds[kind] == 0 {
			t.Errorf("%v: never in 20 storms", kind)
		}
	}
	for _, p := range Probes {
		if _, rare := tooRare[p.Name]; probes[p.Name] == 0 && !rare {
			t.Errorf("%s: never in 20 storms", p.Name)
		}
		delete(probes, p.Name)
	}
	if len(probes) > 0 {
		t.Errorf("not listed: %v", probes)
	}
	if restores == 0 {
		t.Error("no Store was given a snapshot")
	}
}

// TestSameSeedSameStorm runs a storm twice. Every message and event must be the same.
func TestSameSeedSameStorm(t *testing.T) {
	worldtest.SameSeed(t, func(seed uint64) (lines []string) {
		s := newStorm(t, seed, 3, func(*Config) {})
		deliver, noted := s.deliver, s.noted
		s.deliver = func(on *server, actor string, msg any) {
			lines = append(lines, fmt.Sprintf("%v %s %s %T", s.Now, on.name, actor, msg))
			deliver(on, actor, msg)
		}
		s.noted = func(on *server, e Event) {
			lines = append(lines, fmt.Sprintf("%v %s %v", s.Now, on.name, e))
			noted(on, e)
		}
		s.rage(stormActions(seed, 60))
		return lines
	})
}

// caught is the failure of a storm that must fail.
type caught struct{ text string }

// catcher is a worldtest.T that reports failures to the storm's caller.
type catcher struct{}

func (catcher) Helper() {}

func (catcher) Fatalf(format string, args ...any) { panic(caught{fmt.Sprintf(format, args...)}) }

// TestKnobs breaks each rule and expects the storms to report the right violation.
func TestKnobs(t *testing.T) {
	promises := map[string]string{
		voteTwice:           "election safety",
		commitWithoutQuorum: "leader completeness",
		deliverUnpersisted:  "leader completeness",
		staleVerify:         "although a later term had a leader before the check",
		gainedBeforeApplied: "gained leadership in term",
	}
	for _, knob := range Knobs {
		t.Run(knob.Name, func(t *testing.T) {
			const most = 300
			seen := map[string]bool{}
			for seed := range uint64(most) {
				text := mustFail(seed, knob.Name)
				if strings.Contains(text, promises[knob.Name]) {
					t.Logf("seed %d: %s", seed, text)
					return
				}
				seen[text] = true
			}
			t.Errorf("no storm of %d broke %q; they reported %v", most, promises[knob.Name], seen)
		})
	}
}

func mustFail(seed uint64, knob string) (text string) {
	defer func() {
		if failure, ok := recover().(caught); ok {
			text = failure.text
		}
	}()
	newStorm(catcher{}, seed, 3, func(cfg *Config) { cfg.Break(knob) }).rage(stormActions(seed, 80))
	return ""
}
