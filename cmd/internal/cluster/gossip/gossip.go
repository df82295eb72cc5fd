// Package gossip finds the other members: it runs serf behind [actors.Membership], over the
// agent's [network.Network]. It keeps trying to reach lost members, and reports every change
// once. It knows nothing about leaders or jobs.
package gossip

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// label marks every packet and stream, so that serf clusters of other programs are not joined
// by mistake.
const label = "orrery"

// tombstone is how long a member that left is listed: longer than others may be cut off, or
// they would bring it back.
const tombstone = 24 * time.Hour

// joinWithin is how long Leave waits for a pending join: a new member may not yet know anyone
// to notify.
const joinWithin = 2 * time.Second

// Config describes a member and how it finds the others.
type Config struct {
	Name        string // unique in the cluster; up to 128 bytes, no blanks, no slashes
	Incarnation uint64 // of the agent
	Server      bool
	Expect      int               // number of servers required for the first election; 0: none
	Tags        map[string]string // the user's
	Cluster     string            // see [Gossip.SetCluster]
	Datacenter  string
	Region      string
	Executors   []string // offered executors
	Slots       int      // maximum concurrent attempts
	Version     string   // of the program
	RPC         string   // "host:port" that members dial; without a host it is the gossip's

	Bind      string // "host:port"
	Advertise string // "host:port" for other members, or a go-sockaddr template; "" follows from Bind
	Key       []byte // the cluster's secret, at least 16 bytes; nil: no encryption
	Profile   string // timings: "lan", "wan" or "local"

	Join          []string      // tried once: host or host:port; all addresses of a name
	RetryJoin     []string      // tried until one answers, and again when needed; also queries of package discover
	RetryInterval time.Duration // after a few quick tries
	RetryMax      int           // give up after this many intervals without an answer; 0: never
	Lost          time.Duration // after which a failed member is removed
	Claim         time.Duration // how long another member may claim the same name; 0 is a minute, or five for wan
	Remember      string        // file that keeps the addresses of others over a restart; "": none
	AwaitWrite    func(func())  // runs a write of that file, and may stop waiting if the disk hangs; may be nil

	Network network.Network

	// Deliver sends a message to an actor of this member. It must not block.
	Deliver func(actor string, msg any)

	// Changed is called after changes of [Gossip.Members], possibly once for many. It must not
	// block.
	Changed func()

	// Failed is called with a fatal error. It must not block.
	Failed func(err error)

	Log *slog.Logger
}

// profiles are the timings by name, and how long two members may claim one name.
var profiles = map[string]struct {
	memberlist func() *memberlist.Config

	// Between tries to reach lost members: a healed network is complete again after about three.
	reconnect time.Duration

	claim time.Duration // well above the time until a dead member is considered failed
}{
	"lan":   {memberlist.DefaultLANConfig, 5 * time.Second, time.Minute},
	"wan":   {memberlist.DefaultWANConfig, 10 * time.Second, 5 * time.Minute},
	"local": {memberlist.DefaultLocalConfig, 2 * time.Second, time.Minute},
}

// Gossip is a member's view of the cluster, from Open to Close. It is safe for concurrent use.
type Gossip struct {
	cfg  Config
	serf *serf.Serf
	wire *wire
	logs *serfLog
	port int // default port for gossip addresses

	events chan serf.Event
	dirty  chan struct{} // something has changed
	retag  chan struct{} // new tags must be sent
	rejoin chan struct{} // retry now

	introductions chan string // members that do not know this one

	joining chan struct{} // holds one token while serf joins, and after Leave

	ctx   context.Context // ends with Close
	stop  context.CancelFunc
	loops sync.WaitGroup

	tags *tagSet

	mu         sync.Mutex
	members    map[string]Info  // according to serf, without stale updates
	alive      []string         // addresses of alive members, accepted or not
	left       bool             // Leave was called
	joinErrors map[string]error // last error by address to join
	asked      bool             // all addresses to join were asked once
	claim      claim

	closeMu sync.Mutex // serializes Leave and Close

	peersMu sync.Mutex // for the file

	refreshMu sync.Mutex
	reported  map[string]Info // used by watch: the members last reported
}

var _ actors.Membership = (*Gossip)(nil)

// Open opens the member's addresses, but does not contact others before Start. Errors name the
// invalid option, or the address in use.
func Open(ctx context.Context, cfg Config) (*Gossip, error) {
	profile, known := profiles[cfg.Profile]
	if !known {
		return nil, fmt.Errorf("profile %q: want lan, wan or local", cfg.Profile)
	}
	cfg.Claim = cmp.Or(cfg.Claim, profile.claim)
	if err := checkUser(cfg.Tags); err != nil {
		return nil, err
	}
	host, port, err := splitAddress(cfg.Bind, defaultPort)
	if err != nil {
		return nil, fmt.Errorf("bind-addr: %w", err)
	}
	w, bound, err := listen(ctx, cfg.Network, host, port)
	if err != nil {
		return nil, fmt.Errorf("bind-addr: %w", err)
	}
	w.log = cfg.Log
	g := &Gossip{
		cfg: cfg, wire: w, logs: newSerfLog(cfg.Log), port: defaultPort,
		events:        make(chan serf.Event, 64),
		dirty:         make(chan struct{}, 1),
		retag:         make(chan struct{}, 1),
		rejoin:        make(chan struct{}, 1),
		introductions: make(chan string, 16),
		joining:       make(chan struct{}, 1),
		members:       map[string]Info{},
		joinErrors:    map[string]error{},
	}
	g.ctx, g.stop = context.WithCancel(context.Background())
	if port != 0 {
		g.port = port
	}
	if err := g.open(ctx, host, bound); err != nil {
		g.stop()
		g.loops.Wait()
		return nil, errors.Join(err, w.Shutdown())
	}
	g.refresh()
	return g, nil
}

func (g *Gossip) open(ctx context.Context, host string, port int) error {
	var err error
	g.wire.advertise, err = advertiseAddress(ctx, g.cfg.Advertise, host, port)
	if err != nil {
		return err
	}
	rpc, rpcPort, err := rpcAddress(g.cfg.RPC, g.wire.advertise.Addr())
	if err != nil {
		return err
	}
	g.tags = newTagSet(g.cfg.own(rpc, rpcPort), g.cfg.Tags)
	if err := checkSize(g.tags.all()); err != nil {
		return err
	}
	config, err := g.config()
	if err != nil {
		return err
	}
	g.wire.run()
	g.loops.Go(g.drain)
	g.serf, err = serf.Create(config)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// rpcAddress completes the address that other members dial.
func rpcAddress(text string, host netip.Addr) (address, port string, err error) {
	if text == "" {
		return "", "", nil
	}
	h, p, err := net.SplitHostPort(text)
	if err != nil {
		return "", "", fmt.Errorf("advertised RPC address %q: want host:port", text)
	}
	if h == "" {
		h = host.String()
	}
	return net.JoinHostPort(h, p), p, nil
}

func (g *Gossip) config() (*serf.Config, error) {
	profile := profiles[g.cfg.Profile]
	m := profile.memberlist()
	m.Logger = g.logs.logger()
	m.Transport = g.wire
	m.Label = label
	m.Alive = &g.claim
	m.Merge = mergeGuard{g}
	m.DeadNodeReclaimTime = 1 // a failed member may return at another address immediately
	if g.cfg.Key != nil {
		key, err := hkdf.Key(sha256.New, g.cfg.Key, nil, "orrery gossip 1", 32)
		if err != nil {
			return nil, fmt.Errorf("encrypt: %w", err)
		}
		m.Keyring, err = memberlist.NewKeyring(nil, key)
		if err != nil {
			return nil, fmt.Errorf("encrypt: %w", err)
		}
	}
	g.claim.init(g.cfg.Name, g.wire.advertise, g.retryJoin)

	c := serf.DefaultConfig()
	c.Tags = g.tags.all()
	c.NodeName = g.cfg.Name
	c.MemberlistConfig = m
	c.EventCh = g.events
	c.LogOutput, c.Logger = nil, g.logs.logger()
	c.ReconnectInterval = profile.reconnect
	c.ReconnectTimeout = g.cfg.Lost
	c.TombstoneTimeout = tombstone
	c.BroadcastTimeout = 2 * time.Second // a broadcast takes a few gossip rounds; Leave waits for two
	c.DisableCoordinates = true          // unused
	// Otherwise serf's vote would shut down a member that restarted at another address, until
	// the others notice that the old one is dead: see claim.
	c.EnableNameConflictResolution = false
	// serf's snapshot file panics if the disk fails at the wrong moment; Config.Remember replaces it.
	c.SnapshotPath = ""
	return c, nil
}

// Start reports the known members to the Roster, which must exist by now, and starts looking
// for others.
func (g *Gossip) Start() {
	g.loops.Go(g.watch)
	g.loops.Go(g.tagLoop)
	g.loops.Go(g.joinLoop)
	g.loops.Go(g.introduceLoop)
}

// drain discards serf's events, so that it does not block: changes are read from its member
// list.
func (g *Gossip) drain() {
	for {
		select {
		case <-g.events:
			wake(g.dirty)
		case <-g.ctx.Done():
			return
		}
	}
}

// wake signals a channel without blocking.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (g *Gossip) retryJoin() { wake(g.rejoin) }

// Leave announces that this member leaves, so that others do not consider it failed. It waits
// until they know, for some seconds at most. After a restart, the member only returns if
// RetryJoin says so.
func (g *Gossip) Leave() {
	g.closeMu.Lock()
	defer g.closeMu.Unlock()
	g.mu.Lock()
	already := g.left || g.ctx.Err() != nil
	g.left = true
	g.mu.Unlock()
	if already {
		return
	}
	g.forgetPeers()
	if g.claim.lostError() != nil {
		return // they would attribute it to the member that has the name
	}
	select { // a join that completes after the leave would revoke it
	case g.joining <- struct{}{}:
	case <-time.After(joinWithin):
		g.wire.cancelCalls()
		g.joining <- struct{}{}
	}
	// The tag distinguishes a voluntary leave from an operator's removal of a partitioned member.
	g.tags.set(tagLeft, "1")
	if err := g.tags.apply(g.serf); err != nil {
		g.cfg.Log.Debug("gossip: the leave may not reach all members", "error", err)
	}
	if err := g.serf.Leave(); err != nil {
		g.cfg.Log.Warn(
			"gossip: cannot announce the leave; other members will consider this member failed", "error", err,
		)
	}
}

// AwaitName waits until the others accept the member's name. If ctx ends first, the error says why
// they do not. Contact no other member before that.
func (g *Gossip) AwaitName(ctx context.Context) error { return g.claim.wait(ctx) }

// NameConflict returns an error while another member has this member's name.
func (g *Gossip) NameConflict() error { return g.claim.lostError() }

// Remove makes the cluster forget a failed member immediately; it may still return. It fails for a
// member that is alive, has left, or is unknown.
//
// serf's pruning is more thorough, but a delayed copy of that command would remove a member that
// has returned from some members' lists, until it fails again.
func (g *Gossip) Remove(name string) error {
	m, known := g.Member(name)
	switch {
	case !known:
		return fmt.Errorf("remove member %q: no such member", name)
	case m.Status == placement.MemberAlive:
		return fmt.Errorf("remove member %q: it is alive: stop it first, or make it leave", name)
	case m.Status == placement.MemberLeft:
		return fmt.Errorf("remove member %q: it has left, and is forgotten within %v", name, tombstone)
	}
	if err := g.serf.RemoveFailedNode(name); err != nil {
		return fmt.Errorf("remove member %q: %w", name, err)
	}
	return nil
}

// Close stops gossip without announcing a leave.
func (g *Gossip) Close() error {
	g.closeMu.Lock()
	defer g.closeMu.Unlock()
	g.logs.closing.Store(true)
	g.stop()
	err := g.serf.Shutdown()
	g.loops.Wait()
	return err
}

// Stats returns serf's own statistics.
func (g *Gossip) Stats() map[string]string { return g.serf.Stats() }
