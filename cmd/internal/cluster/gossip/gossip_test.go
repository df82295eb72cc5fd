package gossip_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// A pending memberlist ping ends with its own timeout.
var pings = goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")

func TestMain(m *testing.M) {
	longtest.SideBySide()
	witness.NoLeaks(m, pings)
}

const patience = 5 * time.Minute // nearly all tests wait for it in a bubble, where it takes a moment

// secret is this process's, since others may run the same tests.
var secret = rand.Text()

// key is that of the test's cluster: the address of a member that is gone may be given to a
// member of another test while it is still looked for.
func key(t *testing.T) []byte {
	sum := sha256.Sum256([]byte(secret + t.Name()))
	return sum[:]
}

// member is a gossip under test and its reports.
type member struct {
	*gossip.Gossip
	t *testing.T

	mu       sync.Mutex
	latest   map[string]actors.Member // the latest report, by name
	order    []actors.Member          // all reports
	changed  int
	failures []error
	log      witness.Log
}

func (m *member) deliver(actor string, msg any) {
	if _, forgotten := msg.(message.MemberForgotten); forgotten {
		return
	}
	update := msg.(actors.MemberChanged).Member
	m.mu.Lock()
	defer m.mu.Unlock()
	if actor != actors.RosterName {
		m.t.Errorf("%s received %v", actor, update)
	}
	if known, had := m.latest[update.Name]; had {
		if update.Incarnation < known.Incarnation {
			m.t.Errorf("%s: incarnation %d was reported after %d", update.Name, update.Incarnation, known.Incarnation)
		}
		if update.Incarnation == known.Incarnation && known.Status == placement.MemberLeft {
			m.t.Errorf("%s: %+v was reported after it had left", update.Name, update)
		}
	}
	if update.Tags == nil {
		m.t.Errorf("%s was reported without tags", update.Name)
	}
	m.latest[update.Name] = update
	m.order = append(m.order, update)
}

// world is a test and the network of its members.
type world struct {
	*testing.T
	net network.Network
}

// apart runs a test in a synctest bubble with its own network. Time passes only while all members wait,
// so a busy machine delays none of them.
func apart(t *testing.T, test func(*world)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // let memberlist's pending calls time out
		test(&world{t, networktest.NewMemory()})
	})
}

// prepare opens a member without starting it.
func (w *world) prepare(name string, incarnation uint64, edit func(*gossip.Config)) (*member, error) {
	m := &member{t: w.T, latest: map[string]actors.Member{}}
	cfg := gossip.Config{
		Name:          name,
		Incarnation:   incarnation,
		Bind:          "127.0.0.1:0",
		Profile:       "lan",
		RetryInterval: 30 * time.Second,
		Lost:          24 * time.Hour,
		Datacenter:    "dc1",
		Region:        "global",
		RPC:           ":6868",
		Version:       "1",
		Key:           key(w.T),
		Network:       w.net,
		Deliver:       m.deliver,
		Changed:       func() { m.mu.Lock(); m.changed++; m.mu.Unlock() },
		Failed:        func(err error) { m.mu.Lock(); m.failures = append(m.failures, err); m.mu.Unlock() },
		Log:           slog.New(slog.NewTextHandler(&m.log, &slog.HandlerOptions{Level: slog.LevelInfo})),
	}
	if edit != nil {
		edit(&cfg)
	}
	g, err := gossip.Open(w.Context(), cfg)
	if err != nil {
		return nil, err
	}
	m.Gossip = g
	w.Cleanup(func() {
		if err := g.Close(); err != nil {
			w.Error(err)
		}
		if m.log.Has("without a Leave") {
			w.Errorf("the log of %s complains of its end", name)
		}
		if w.Failed() {
			w.Logf("log of %s:\n%s", name, m.log.String())
		}
	})
	return m, nil
}

func (w *world) start(name string, incarnation uint64, edit func(*gossip.Config)) *member {
	w.Helper()
	m, err := w.prepare(name, incarnation, edit)
	if err != nil {
		w.Fatal(err)
	}
	m.Start()
	return m
}

func (m *member) address() string { return m.Self().Address }

// joining names members to join, and to try again.
func joining(others ...*member) func(*gossip.Config) {
	return func(c *gossip.Config) {
		for _, o := range others {
			c.RetryJoin = append(c.RetryJoin, o.address())
		}
		c.RetryInterval = time.Second
	}
}

// until waits for something to become true.
func until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatal("not within patience: ", what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// sees waits until both the reports and the member list show a member in that state.
func (m *member) sees(name string, incarnation uint64, status placement.MemberStatus) {
	m.t.Helper()
	until(m.t, fmt.Sprintf("%s sees %s as %d with status %d", m.Self().Name, name, incarnation, status), func() bool {
		m.mu.Lock()
		reported := m.latest[name]
		m.mu.Unlock()
		info, _ := m.Member(name)
		return reported.Incarnation == incarnation && reported.Status == status &&
			info.Incarnation == incarnation && info.Status == status
	})
}

// A member restarts repeatedly, at the same and at other addresses. No incarnation is reported after a
// newer one, or after it has left; see deliver.
func TestIncarnationsAreReportedInOrder(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		b := t.start("b", 1, joining(a))
		b.sees("a", 1, placement.MemberAlive)
		address := "127.0.0.2:1"
		for life := uint64(1); life <= 8; life++ {
			r := t.start("r", life, func(c *gossip.Config) {
				joining(a, b)(c)
				c.Bind = address
				c.Tags = map[string]string{"life": fmt.Sprint(life)}
			})
			if life%3 == 0 {
				address = fmt.Sprintf("127.0.0.2:%d", life)
			}
			if life%2 == 0 { // else it is gone before others notice
				a.sees("r", life, placement.MemberAlive)
			}
			r.SetInternal("x", fmt.Sprint(life))
			if life%4 == 0 {
				r.Leave()
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			if r.log.Has("may not have reached") {
				t.Error("it warns of tags that nobody needs any more")
			}
		}
		r := t.start("r", 9, joining(a))
		a.sees("r", 9, placement.MemberAlive)
		b.sees("r", 9, placement.MemberAlive)
		r.sees("b", 1, placement.MemberAlive)
	})
}

func TestMembersFindEachOther(t *testing.T) {
	apart(t, func(t *world) {
		// The one that all others ask comes last, after their first tries have failed.
		meeting := "127.0.0.2:1"
		var all []*member
		for i := range 5 {
			all = append(all, t.start(fmt.Sprintf("m%d", 4-i), uint64(100+4-i), func(c *gossip.Config) {
				c.RetryJoin = []string{meeting}
				c.RetryInterval = time.Second
				c.Server = i < 3
				c.Expect = 3
				c.Executors = []string{"shell", "http"}
				c.Tags = map[string]string{"role": fmt.Sprint("r", 4-i)}
				if i == 4 {
					c.Bind = meeting
				}
			}))
		}
		for _, m := range all {
			for i := range 5 {
				m.sees(fmt.Sprintf("m%d", i), uint64(100+i), placement.MemberAlive)
			}
			until(t, "Changed is called", func() bool { m.mu.Lock(); defer m.mu.Unlock(); return m.changed > 0 })
		}
		for _, m := range all {
			if name := m.Self().Name; m.log.Has("member=" + name + " ") {
				t.Errorf("the log of %s mentions the member itself", name)
			}
		}
		if !all[0].latest["m2"].Server || all[0].latest["m0"].Server {
			t.Errorf("the servers are reported as %+v", all[0].latest)
		}
		info, _ := all[0].Member("m2") // the third that was started, a server
		if !info.Server || info.Expect != 3 || info.RPC != "127.0.0.1:6868" || info.Version != "1" ||
			!slices.Equal(info.Executors, []string{"shell", "http"}) ||
			info.Protocol[5] == 0 || info.Address != all[2].address() {
			t.Errorf("%+v", info)
		}
		want := "map[dc:dc1 expect:3 port:6868 region:global role:r2 rpc_addr:127.0.0.1:6868 server:true version:1]"
		if fmt.Sprint(info.Tags) != want {
			t.Errorf("tags: %v, want %v", info.Tags, want)
		}
		if agent, _ := all[0].Member("m0"); agent.Server || agent.Tags["server"] != "" {
			t.Errorf("an agent looks like a server: %+v", agent)
		}
		names := []string{}
		for _, info := range all[3].Members() {
			names = append(names, info.Name)
		}
		if !slices.IsSorted(names) || len(names) != 5 {
			t.Errorf("members: %v", names)
		}
	})
}

// The same over real sockets.
func TestJoinOverSockets(t *testing.T) {
	t.Parallel()
	w := &world{t, network.System()}
	a := w.start("a", 1, nil)
	b := w.start("b", 1, joining(a))
	a.sees("b", 1, placement.MemberAlive)
	b.sees("a", 1, placement.MemberAlive)
}

func TestCrashLeaveAndReturn(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		b := t.start("b", 1, joining(a))
		c := t.start("c", 1, joining(a))
		for _, m := range []*member{a, b, c} {
			for _, name := range []string{"a", "b", "c"} {
				m.sees(name, 1, placement.MemberAlive)
			}
		}
		if err := c.Close(); err != nil { // as a crash
			t.Fatal(err)
		}
		a.sees("c", 1, placement.MemberFailed)
		b.sees("c", 1, placement.MemberFailed)

		c = t.start("c", 2, joining(a)) // on another port
		a.sees("c", 2, placement.MemberAlive)
		b.sees("c", 2, placement.MemberAlive)
		until(t, "b knows the new address of c", func() bool {
			info, _ := b.Member("c")
			return info.Address == c.address()
		})

		c.Leave()
		c.Leave() // idempotent
		a.sees("c", 2, placement.MemberLeft)
		b.sees("c", 2, placement.MemberLeft)
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		c = t.start("c", 3, joining(b))
		a.sees("c", 3, placement.MemberAlive)
		b.sees("c", 3, placement.MemberAlive)
		c.sees("a", 1, placement.MemberAlive)
	})
}

// held is a network that withholds answers until it is released.
type held struct {
	network.Network
	once     sync.Once
	waits    chan struct{} // closed when an answer is waited for
	released chan struct{}
}

func (h *held) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := h.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return &heldConn{Conn: conn, network: h, closed: make(chan struct{})}, nil
}

type heldConn struct {
	net.Conn
	network *held
	once    sync.Once
	closed  chan struct{}
}

func (c *heldConn) Read(b []byte) (int, error) {
	c.network.once.Do(func() { close(c.network.waits) })
	select {
	case <-c.network.released:
	case <-c.closed:
	}
	return c.Conn.Read(b)
}

func (c *heldConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Leave waits for a pending join, which would revoke the leave.
func TestLeaveWhileJoining(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		b := t.start("b", 1, joining(a))
		a.sees("b", 1, placement.MemberAlive) // members that join later do not learn of those that left
		join := func(name string) (*member, *held) {
			slow := &held{Network: t.net, waits: make(chan struct{}), released: make(chan struct{})}
			c := t.start(name, 1, func(c *gossip.Config) {
				joining(a)(c)
				c.Network = slow
			})
			<-slow.waits
			return c, slow
		}
		c, slow := join("c")
		left := make(chan struct{})
		go func() {
			defer close(left)
			c.Leave()
		}()
		time.Sleep(300 * time.Millisecond)
		if c.SaysGoodbye() {
			t.Error("it announces its leave during a join")
		}
		close(slow.released)
		<-left
		for _, m := range []*member{a, b} {
			until(t, m.Self().Name+" knows that c is gone", func() bool { return m.Gone("c") })
		}
		// A join that takes too long is given up.
		late, _ := join("late")
		late.Leave()
	})
}

// A member that returns at another address before its failure was noticed keeps trying, and is
// accepted as soon as the others notice.
func TestReturnElsewhereBeforeTheFailureIsNoticed(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		b := t.start("b", 1, joining(a))
		c := t.start("c", 1, joining(a))
		for life := uint64(2); life < 12; life++ { // it depends on chance how long the failure goes unnoticed
			a.sees("c", life-1, placement.MemberAlive)
			b.sees("c", life-1, placement.MemberAlive)
			if err := c.Close(); err != nil {
				t.Fatal(err)
			}
			c = t.start("c", life, joining(a))
			for _, m := range []*member{a, b} {
				m.sees("c", life, placement.MemberAlive)
				until(t, "the new address of c", func() bool {
					info, _ := m.Member("c")
					return info.Address == c.address()
				})
			}
			c.sees("a", 1, placement.MemberAlive)
			c.sees("b", 1, placement.MemberAlive)
			c.mu.Lock()
			if len(c.failures) > 0 {
				t.Error(c.failures)
			}
			c.mu.Unlock()
		}
	})
}

// Of two live members with one name, the one that the others do not know gives up without ever being
// reported.
func TestNameTakenTwice(t *testing.T) {
	t.Parallel()
	for _, others := range []int{0, 2} {
		t.Run(fmt.Sprint(others, " others"), func(t *testing.T) {
			apart(t, func(t *world) {
				a := t.start("a", 5, nil)
				witnesses := []*member{a}
				for i := range others {
					w := t.start(fmt.Sprint("w", i), 1, joining(a))
					witnesses = append(witnesses, w)
					w.sees("a", 5, placement.MemberAlive)
					a.sees(fmt.Sprint("w", i), 1, placement.MemberAlive)
				}
				life := uint64(6) // without other members, the older one wins
				if others > 0 {
					life = 4
				}
				second := t.start("a", life, func(c *gossip.Config) {
					joining(witnesses...)(c)
					c.Claim = 3 * time.Second
				})
				until(t, "the second a gives up", func() bool {
					second.mu.Lock()
					defer second.mu.Unlock()
					return len(second.failures) > 0
				})
				second.mu.Lock()
				text := second.failures[0].Error()
				second.mu.Unlock()
				if !strings.Contains(text, `"a"`) ||
					!strings.Contains(text, a.address()) ||
					!strings.Contains(text, "node-name") {
					t.Errorf("error %q, want one that names the other and says what to do", text)
				}
				err := second.AwaitName(ended(t))
				if err == nil || !strings.Contains(err.Error(), a.address()) || second.NameConflict() == nil {
					t.Errorf("the second a does not have the name because: %v", err)
				}
				// The first member that the second one contacts does not accept it either.
				late := t.start("late", 1, joining(second))
				if others > 0 {
					late.sees("w0", 1, placement.MemberAlive)
				}
				second.Leave() // must not count as a leave of the first
				if err := second.Close(); err != nil {
					t.Fatal(err)
				}
				for _, w := range append(witnesses, late) {
					if w != late || others > 0 { // else it has met nobody
						w.sees("a", 5, placement.MemberAlive)
					}
					w.mu.Lock()
					if len(w.failures) > 0 {
						t.Error(w.failures)
					}
					for _, update := range w.order {
						if update.Name == "a" && (update.Incarnation != 5 || update.Status != placement.MemberAlive) {
							t.Errorf("%s received %+v", w.Self().Name, update)
						}
					}
					w.mu.Unlock()
				}
				if others > 0 && a.AwaitName(ended(t)) != nil {
					t.Error("the first a has lost the name")
				}
			})
		})
	}
}

// ended is a cancelled context, for calls that must not block.
func ended(t testing.TB) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

func TestTagsChange(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, func(c *gossip.Config) { c.Tags = map[string]string{"old": "1"} })
		b := t.start("b", 1, joining(a))
		b.sees("a", 1, placement.MemberAlive)
		const itself = "port:6868 region:global role:%s rpc_addr:127.0.0.1:6868 version:1]"
		reported := func(m *member, tags string) func() bool {
			return func() bool {
				m.mu.Lock()
				defer m.mu.Unlock()
				return fmt.Sprint(m.latest["a"].Tags) == tags
			}
		}
		until(t, "a has the default role", reported(b, "map[dc:dc1 old:1 "+fmt.Sprintf(itself, "orrery")))
		shown := maps.Clone(a.Self().Tags) // the Roster passes the reported tags back
		delete(shown, "old")
		shown["role"] = "web"
		shown["flag"] = ""
		a.SetTags(shown)
		until(t, "b sees the new tags", reported(b, "map[dc:dc1 flag: "+fmt.Sprintf(itself, "web")))
		until(t, "a's own Roster hears of them", reported(a, "map[dc:dc1 flag: "+fmt.Sprintf(itself, "web")))
		b.mu.Lock()
		before, changed := len(b.order), b.changed
		b.mu.Unlock()
		a.SetInternal("raft", "7")
		until(t, "b sees the internal tag", func() bool {
			info, _ := b.Member("a")
			return info.Internal["raft"] == "7"
		})
		until(t, "b hears that something changed", func() bool {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.changed > changed
		})
		b.mu.Lock()
		known := map[string]actors.Member{}
		for i, update := range b.order {
			if i >= before && reflect.DeepEqual(update, known[update.Name]) {
				t.Errorf("the Roster received an irrelevant update: %+v", update)
			}
			known[update.Name] = update
		}
		b.mu.Unlock()
		if info, _ := b.Member("a"); info.Tags["_raft"] != "" {
			t.Errorf("an internal tag is shown: %+v", info)
		}

		a.SetCluster("c1")
		a.SetExecutors([]string{"http", "late"})
		until(t, "b sees the cluster and the executors", func() bool {
			info, _ := b.Member("a")
			return info.Cluster == "c1" && slices.Equal(info.Executors, []string{"http", "late"})
		})
		if a.log.Has("may not have reached") {
			t.Error("it warns of tags that all have")
		}

		// Tags that cannot be transmitted are refused, and the old ones stay.
		long := map[string]string{"role": strings.Repeat("x", 600)}
		if a.CheckTags(long) == nil || a.CheckTags(map[string]string{"server": "no"}) == nil ||
			a.CheckExecutors([]string{long["role"]}) == nil {
			t.Error("tags without end, or with the names of others, are allowed")
		}
		if err := errors.Join(a.CheckTags(shown), a.CheckExecutors([]string{"http"})); err != nil {
			t.Error(err)
		}
		a.SetInternal("note", long["role"])
		until(t, "the log says which tag is too long", func() bool { return a.log.Has("the largest are _note (605)") })
		a.SetInternal("note", "")
		a.SetTags(long)
		a.SetTags(map[string]string{"server": "true"})
		a.SetInternal("raft", "")
		until(t, "b sees the internal tag go", func() bool {
			info, _ := b.Member("a")
			_, is := info.Internal["raft"]
			return !is
		})
		if info, _ := b.Member("a"); info.Tags["role"] != "web" || info.Server {
			t.Errorf("%+v", info)
		}

		// Tags of the maximum size leave space for the leave tag.
		for most := map[string]string{}; a.CheckTags(most) == nil; most["role"] += "x" {
			a.SetTags(most)
		}
		until(t, "b sees a long tag", func() bool { info, _ := b.Member("a"); return len(info.Tags["role"]) > 100 })
		a.Leave()
		b.sees("a", 1, placement.MemberLeft)
	})
}

func TestRefused(t *testing.T) {
	w := &world{t, networktest.NewMemory()}
	taken := w.start("taken", 1, nil)
	for name, c := range map[string]struct {
		edit func(*gossip.Config)
		want []string
	}{
		"tags too long": {func(c *gossip.Config) {
			c.Tags = map[string]string{"blurb": strings.Repeat("x", 500), "small": "1"}
		}, []string{"bytes too long", "blurb (505)", "512"}},
		"a reserved tag": {
			func(c *gossip.Config) { c.Tags = map[string]string{"rpc_addr": "x"} },
			[]string{`"rpc_addr"`, "dc, region"},
		},
		"no tag's name":   {func(c *gossip.Config) { c.Tags = map[string]string{"": "x"} }, []string{`tag ""`}},
		"an internal tag": {func(c *gossip.Config) { c.Tags = map[string]string{"_x": "x"} }, []string{`"_x"`}},
		"a profile":       {func(c *gossip.Config) { c.Profile = "moon" }, []string{"moon", "lan, wan or local"}},
		"a port taken": {
			func(c *gossip.Config) { c.Bind = taken.address() }, []string{"bind-addr", taken.address()},
		},
		"a port": {func(c *gossip.Config) { c.Bind = "127.0.0.1:99999" }, []string{"bind-addr", "65535"}},
		"a template": {
			func(c *gossip.Config) { c.Advertise = "{{ GetPrivate }}:1" },
			[]string{"advertise-addr", `"GetPrivate" not defined`},
		},
		"an address": {
			func(c *gossip.Config) { c.Advertise = "a:b:c" }, []string{"advertise-addr", "want host:port"},
		},
		"advertise": {func(c *gossip.Config) { c.Advertise = ":1" }, []string{"advertise-addr", "no host"}},
		"RPC":       {func(c *gossip.Config) { c.RPC = "6868" }, []string{"RPC", "host:port"}},
	} {
		t.Run(name, func(t *testing.T) {
			const port = "127.0.0.2:1"
			_, err := w.prepare("x", 1, func(cfg *gossip.Config) { cfg.Bind = port; c.edit(cfg) })
			if err == nil {
				t.Fatal("nothing is wrong with it")
			}
			l, held := w.net.Listen(t.Context(), port)
			if held != nil {
				t.Fatal(held)
			}
			l.Close()
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q, want %q in it", err, want)
				}
			}
		})
	}
}

// If the UDP port is taken, the TCP port is released.
func TestListenNeedsTCPAndUDP(t *testing.T) {
	w := &world{t, network.System()}
	address := networktest.Address(t)
	packets, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	if _, err := w.prepare("x", 1, func(c *gossip.Config) { c.Bind = address }); err == nil {
		t.Fatal("the port is free")
	}
	streams, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	streams.Close()
}

// Members with no key or another key cannot join, and their packets do no harm.
func TestWrongKeyCannotJoin(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		stranger := func(name string, key []byte) *member {
			return t.start(name, 1, func(c *gossip.Config) { joining(a)(c); c.Key = key })
		}
		other, open := stranger("other", []byte("another key, also of 32 bytes ..")), stranger("open", nil)
		packets, err := t.net.ListenPacket(t.Context(), "127.0.0.1:1")
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{
			"", "x", "\x0c\x06orrery", "\x0c\x06orrery\x01\x82", strings.Repeat("\xff", 60_000),
		} {
			stream, err := t.net.Dial(t.Context(), a.address())
			if err != nil {
				t.Fatal(err)
			}
			_, _ = stream.Write([]byte(text)) // it may be closed at the first byte
			_, err = packets.WriteTo([]byte(text), net.UDPAddrFromAddrPort(netip.MustParseAddrPort(a.address())))
			if err := errors.Join(err, stream.Close()); err != nil {
				t.Fatal(err)
			}
		}
		b := t.start("b", 1, joining(a))
		a.sees("b", 1, placement.MemberAlive)
		b.sees("a", 1, placement.MemberAlive)
		for _, m := range []*member{other, open} { // they tried, as b did
			until(t, "the member with the wrong key learns why it cannot join", func() bool {
				return strings.Contains(fmt.Sprint(m.Unanswered()), "a different encrypt secret")
			})
		}
		for _, m := range []*member{a, b} {
			if n := len(m.Members()); n != 2 {
				t.Errorf("%s knows %d members: %+v", m.Self().Name, n, m.Members())
			}
		}
		for _, m := range []*member{other, open} {
			if n := len(m.Members()); n != 1 || m.log.Has("another cluster") {
				t.Errorf("%s knows %d members", m.Self().Name, n)
			}
		}
		if !a.log.Has("from=127.0.0.1") {
			t.Error("the log does not say where gossip of others comes from")
		}
	})
}

func TestRemembersOthers(t *testing.T) {
	apart(t, func(t *world) {
		file := filepath.Join(t.TempDir(), "peers")
		a := t.start("a", 1, nil)
		remembering := func(c *gossip.Config) { c.Remember = file }
		b := t.start("b", 1, func(c *gossip.Config) { joining(a)(c); remembering(c) })
		b.sees("a", 1, placement.MemberAlive)
		a.sees("b", 1, placement.MemberAlive)
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		b = t.start("b", 2, remembering)
		b.sees("a", 1, placement.MemberAlive)
		a.sees("b", 2, placement.MemberAlive)
		b.Leave()
		a.sees("b", 2, placement.MemberLeft)
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		if left, err := filepath.Glob(file + "*"); err != nil || len(left) > 0 {
			t.Fatalf("after Leave %v remains (%v)", left, err)
		}
	})
}

func TestRemove(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, nil)
		b := t.start("b", 1, joining(a))
		c := t.start("c", 1, joining(a))
		for _, m := range []*member{a, b} {
			m.sees("c", 1, placement.MemberAlive)
		}
		if err := a.Remove("c"); err == nil || !strings.Contains(err.Error(), "alive") {
			t.Errorf("a living member is removed: %v", err)
		}
		if err := a.Remove("nobody"); err == nil || !strings.Contains(err.Error(), "no such member") {
			t.Errorf("an unknown member is removed: %v", err)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		a.sees("c", 1, placement.MemberFailed)
		b.sees("c", 1, placement.MemberFailed)
		if err := a.Remove("c"); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*member{a, b} {
			until(t, "c is forgotten", func() bool { _, known := m.Member("c"); return !known })
		}
		// A removal by others is not mistaken for a voluntary leave.
		a.mu.Lock()
		if a.latest["c"].Status != placement.MemberFailed {
			t.Errorf("the Roster received %+v", a.latest["c"])
		}
		a.mu.Unlock()
		t.start("c", 2, joining(a))
		a.sees("c", 2, placement.MemberAlive)
		b.sees("c", 2, placement.MemberAlive)
	})
}

// counted is a network that counts calls.
type counted struct {
	network.Network
	calls atomic.Int64
}

func (c *counted) Dial(ctx context.Context, address string) (net.Conn, error) {
	c.calls.Add(1)
	return c.Network.Dial(ctx, address)
}

// A member that finds nobody retries quickly at first, then at the configured interval.
func TestRetryJoinBacksOff(t *testing.T) {
	apart(t, func(t *world) {
		calls := &counted{Network: t.net}
		a := t.start("a", 1, func(c *gossip.Config) {
			c.Network = calls
			c.RetryJoin = []string{"127.0.0.2:1"}
		})
		for _, want := range []struct {
			within      time.Duration
			least, most int64
		}{{time.Second, 3, 10}, {10 * time.Minute, 15, 40}} {
			time.Sleep(want.within)
			if n := calls.calls.Swap(0); n < want.least || n > want.most {
				t.Errorf("in %v it called %d times, want %d to %d", want.within, n, want.least, want.most)
			}
		}
		if !a.Asked() {
			t.Error("a has not asked all")
		}

		// A member that joins then is known immediately.
		b := t.start("b", 1, joining(a))
		time.Sleep(time.Second)
		_, here := a.Member("b")
		if _, there := b.Member("a"); !here || !there {
			t.Errorf("after a second a knows b: %t; b knows a: %t", here, there)
		}
		time.Sleep(3 * time.Minute)
		if n := a.Streams() + b.Streams(); n > 2 {
			t.Errorf("after some minutes %d streams are open", n)
		}
	})
}

// A server may bootstrap once all addresses were tried, or if others found it first.
func TestAskedOnceFoundByOthers(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, func(c *gossip.Config) { c.Bind = "127.0.0.1:5" })
		until(t, "a, which has nobody to ask, has asked all", a.Asked)
		time.Sleep(time.Minute)
		a.mu.Lock()
		if a.changed != 2 { // it knows itself, and has asked
			t.Errorf("Changed of a was called %d times", a.changed)
		}
		a.mu.Unlock()
		b := t.start("b", 1, func(c *gossip.Config) {
			// At its own port.
			c.Bind = "127.0.0.2:5"
			c.Join = []string{"127.0.0.1"}
			c.RetryJoin = []string{"127.0.0.3"}
		})
		until(t, "b has asked all", b.Asked)
		b.sees("a", 1, placement.MemberAlive)
	})
}

// A restarted member that others do not know introduces itself immediately on request.
func TestIntroduce(t *testing.T) {
	apart(t, func(t *world) {
		at := func(c *gossip.Config) { c.Bind = "127.0.0.2:1" }
		a, b := t.start("a", 1, nil), t.start("b", 1, at)
		a.Introduce("b") // an unknown member
		c := t.start("c", 1, joining(a, b))
		a.sees("b", 1, placement.MemberAlive)
		a.sees("c", 1, placement.MemberAlive)
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		b = t.start("b", 2, at)
		a.Introduce("b")
		time.Sleep(100 * time.Millisecond)
		if _, knows := b.Member("a"); !knows {
			t.Error("b does not know a")
		}
		c.sees("b", 2, placement.MemberAlive)
	})
}

func TestGivesUpAfterRetryMax(t *testing.T) {
	apart(t, func(t *world) {
		other := t.start("other", 1, nil)
		asks := func(name, address string) *member {
			return t.start(name, 1, func(c *gossip.Config) {
				c.RetryJoin = []string{address}
				c.RetryInterval = time.Minute
				c.RetryMax = 2
				c.Lost = time.Minute
			})
		}
		m, joined := asks("a", "127.0.0.2:1"), asks("b", other.address())
		failed := func(m *member) string {
			m.mu.Lock()
			defer m.mu.Unlock()
			return fmt.Sprint(m.failures)
		}
		time.Sleep(2 * time.Minute)
		if text := failed(m); text != "[]" {
			t.Errorf("it gives up too early: %s", text)
		}
		time.Sleep(2 * time.Minute)
		if text := failed(m); !strings.Contains(text, "127.0.0.2:1") || !strings.Contains(text, "retry-join") {
			t.Errorf("it gives up with %s", text)
		}
		joined.sees("other", 1, placement.MemberAlive)
		if err := other.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Minute)
		if text := failed(joined); text != "[]" {
			t.Errorf("a member that had joined gives up: %s", text)
		}
		if info, known := joined.Member("other"); known {
			t.Errorf("a member lost for longer than Config.Lost is still listed: %+v", info)
		}
	})
}

// Two clusters do not merge, and the joining member logs why.
func TestJoiningAnotherClusterFails(t *testing.T) {
	apart(t, func(t *world) {
		of := func(cluster string) func(*gossip.Config) {
			return func(c *gossip.Config) {
				c.Server = true
				c.Cluster = cluster
			}
		}
		a := t.start("a", 1, of("one"))
		b := t.start("b", 1, func(c *gossip.Config) { joining(a)(c); of("two")(c) })
		time.Sleep(150 * time.Second)
		n := strings.Count(b.log.String(), "not joining another cluster")
		if n < 2 || n > 3 || len(a.Members())+len(b.Members()) != 2 {
			t.Errorf("logged %d times in 150 seconds; a knows %v, b %v", n, a.Members(), b.Members())
		}
	})
}

// broken is a network whose sockets fail before some time.
type broken struct {
	network.Network
	until time.Time
}

type brokenListener struct {
	net.Listener
	*broken
}

type brokenPackets struct {
	net.PacketConn
	*broken
}

var errBroken = errors.New("too many open files")

func (b *broken) Listen(ctx context.Context, address string) (net.Listener, error) {
	l, err := b.Network.Listen(ctx, address)
	return brokenListener{l, b}, err
}

func (b *broken) ListenPacket(ctx context.Context, address string) (net.PacketConn, error) {
	p, err := b.Network.ListenPacket(ctx, address)
	return brokenPackets{p, b}, err
}

func (l brokenListener) Accept() (net.Conn, error) {
	if time.Now().Before(l.until) {
		return nil, errBroken
	}
	return l.Listener.Accept()
}

func (p brokenPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	if time.Now().Before(p.until) {
		return 0, nil, errBroken
	}
	return p.PacketConn.ReadFrom(b)
}

// A member recovers from temporary socket errors.
func TestSocketsThatFailForAWhile(t *testing.T) {
	apart(t, func(t *world) {
		a := t.start("a", 1, func(c *gossip.Config) { c.Network = &broken{t.net, time.Now().Add(10 * time.Second)} })
		b := t.start("b", 1, joining(a))
		a.sees("b", 1, placement.MemberAlive)
		b.sees("a", 1, placement.MemberAlive)
	})
}

func TestCloseWhileJoining(t *testing.T) {
	apart(t, func(t *world) {
		// The peer accepts the connection and stays silent.
		silent, err := t.net.Listen(t.Context(), "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		m, err := t.prepare("a", 1, func(c *gossip.Config) { c.Join = []string{silent.Addr().String()} })
		if err != nil {
			t.Fatal(err)
		}
		m.Start()
		conn, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		caller, err := t.net.Dial(t.Context(), m.address()) // also silent
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := caller.Read(make([]byte, 1)); err == nil || time.Since(began) > time.Second {
			t.Errorf("a stream ends %v after the member, with %v", time.Since(began), err)
		}
		if m.log.Has("no member answers") {
			t.Error("it complains of the others at its own end")
		}
	})
}
