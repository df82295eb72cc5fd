// Package sandbox is the engine that runs the production agent in a world of package sim.
// cmd/orrery is built for WebAssembly with the real raft, serf and HTTP, and each member is
// one instance that uses the world's clocks, network, disks and randomness. Two runs with
// the same seed are identical.
//
// Each machine has a disk with files (sim/files), the sockets of an operating system
// (netsim/socket), a supervisor of job processes (sim/process), and the agent (kernel).
// After a crash, the operating system resets the agent's connections; a power loss closes
// none and drops unsynced data. Clients talk HTTP to the members over the same network
// (outside).
//
// The promises are checked against the supervisor's processes, the responses to clients, the webhooks received, and
// the log entries that the agent applied and reports through a device (tap).
package sandbox

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/guest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/kernel"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/outside"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// Options configure [Open].
type Options struct {

	// Progress is called before slow steps; it may be nil.
	Progress func(line string)
}

// Engine runs scenarios with production agents. It can serve many worlds at the same time.
type Engine struct {
	guest *kernel.Program

	// For bootstrap tests:
	expect int // bootstrap-expect; 0 means the number of servers

	// Whether gossip about one server has not reached another yet; nil means random.
	late func(now time.Duration, to, of string) bool
}

var _ sim.Engine = (*Engine)(nil)

// Open returns an engine. It builds the guest from this module's sources and compiles it to machine code,
// unless both are in the cache.
func Open(ctx context.Context, o Options) (*Engine, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	path, err := guest.Build(ctx, o.Progress)
	if err != nil {
		return nil, err
	}
	e := &Engine{}
	e.guest, err = load(ctx, path, o.Progress)
	if err != nil {
		return nil, err
	}
	return e, nil
}

func load(ctx context.Context, path string, progress func(string)) (*kernel.Program, error) {
	wasm, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("cache of compiled guests: %w", err)
	}
	p, err := kernel.Load(ctx, wasm, filepath.Join(cache, "orrery-sandbox", "compiled"), progress)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// Check returns an error that lists the lines of s that the sandbox does not support.
func (e *Engine) Check(s *scenario.Scenario) error {
	var errs []error
	if n := s.Members.Servers + s.Members.Agents; n > maxMembers {
		errs = append(errs, fmt.Errorf("%s: the sandbox cannot have %d members: at most %d", s.Name, n, maxMembers))
	}
	errs = append(errs, s.NeedsModel("the sandbox"))
	for _, k := range s.Knobs {
		if !actors.Knobs.Has(k.Name) && !store.Knobs.Has(k.Name) && !ownKnobs[k.Name] {
			errs = append(errs, fmt.Errorf("%s:%d: the sandbox cannot break %s: it is a rule of the model; the sandbox only has the knobs of actors and state", s.Name, k.Line, k.Name))
		}
	}
	for _, f := range s.Faults {
		if f.Verb == scenario.Lie {
			errs = append(errs, fmt.Errorf(
				"%s:%d: the sandbox cannot %s: it runs the agents of production; only the model can",
				s.Name, f.Line, f.Verb,
			))
		}
		if f.Verb == scenario.DiskRot { // a disk-rot that a swarm draws has no effect here
			errs = append(errs, fmt.Errorf("%s:%d: the sandbox cannot %s: its files keep what was written",
				s.Name, f.Line, f.Verb))
		}
	}
	return errors.Join(errs...)
}

// maxMembers is limited by the memory of a typical machine.
const maxMembers = 32

// ownKnobs are implemented by the simulated world, and not by the agent.
var ownKnobs = map[string]bool{"canary": true, "forget-sync": true, knobAddressPerServer: true}

// Ports of every member, and of the receivers of webhooks.
const (
	gossipPort = 8946
	rpcPort    = 6868
	apiPort    = 8080
	httpPort   = 80
)

// frameSegment is the tag of all frames. Each has a segment or packet from a machine's sockets.
const frameSegment = 'S'

// cluster holds the machines of one run and the other hosts on their network.
type cluster struct {
	engine    *Engine
	site      *sim.Site
	machines  map[string]*machine
	clients   map[string]*client
	receivers []*outside.Receiver // of webhooks
	hosts     []host
	named     map[string]int    // index in hosts, by name
	secrets   []string          // cluster secrets, oldest first; "": no encryption
	protocols map[connID]string // the protocols of connections between members
}

// host is an endpoint with an address.
type host struct{ name, ip string }

// Open implements [sim.Engine].
func (e *Engine) Open(site *sim.Site) (sim.Cluster, error) {
	c := &cluster{
		engine:    e,
		site:      site,
		machines:  map[string]*machine{},
		clients:   map[string]*client{},
		named:     map[string]int{},
		protocols: map[connID]string{},
	}
	for i, name := range site.Scenario().Members.Names() {
		c.join(name, fmt.Sprintf("10.0.0.%d", i+1))
	}
	c.secrets = []string{firstSecret(site.Stream("secret"), c.needsToken())}
	c.openReceiver()
	c.openIncidentReceivers()
	site.OverAPI()
	return c, nil
}

// firstSecret returns a secret if one is needed and for one seed in four, and "" otherwise, because encryption halves
// the speed here.
func firstSecret(chance *rand.Rand, needed bool) string {
	if chance.Uint32()%4 > 0 && !needed {
		return ""
	}
	return drawSecret(chance)
}

// secret returns the cluster's secret after the given number of changes.
func (c *cluster) secret(changes int) string {
	for len(c.secrets) <= changes {
		c.secrets = append(c.secrets, drawSecret(c.site.Stream(fmt.Sprint("secret/", len(c.secrets)))))
	}
	return c.secrets[changes]
}

func drawSecret(chance *rand.Rand) string {
	var key [32]byte
	for i := range key {
		key[i] = byte(chance.Uint32())
	}
	return base64.StdEncoding.EncodeToString(key[:])
}

// join adds an endpoint with a name and an address.
func (c *cluster) join(name, ip string) {
	c.named[name] = len(c.hosts)
	c.hosts = append(c.hosts, host{name, ip})
	c.site.Join(name)
}

// resolve returns the address for a name.
func (c *cluster) resolve(name string) (ip string, ok bool) {
	i, ok := c.named[name]
	if !ok {
		return "", false
	}
	return c.hosts[i].ip, true
}

// endpoint returns the name for an address.
func (c *cluster) endpoint(ip string) (name string, ok bool) {
	i := slices.IndexFunc(c.hosts, func(h host) bool { return h.ip == ip })
	if i < 0 {
		return "", false
	}
	return c.hosts[i].name, true
}

// stack returns a new network stack for an endpoint.
func (c *cluster) stack(name string) *socket.Stack {
	return socket.New(name, wire{c, name}, c.site.Stream("socket/"+name))
}

// wire connects the sockets of one machine to the network.
type wire struct {
	*cluster
	name string
}

func (w wire) Now() time.Duration { return w.site.Now() }

func (w wire) After(d time.Duration, f func()) (stop func()) { return w.site.After(d, f) }

func (w wire) Send(to string, segment []byte) {
	if m := w.machines[w.name]; m != nil && !m.nat.passesOut(to, segment) {
		return
	}
	w.site.Send(w.name, to, frameSegment, w.label(w.name, to, segment), segment, netsim.Frame{Packet: true})
}

// connID identifies a connection between members by its dialer, source port and target.
type connID struct {
	from string
	port uint16
	to   string
}

// label names a segment for the trace: by the service's port, and for connections between members by the
// first data sent.
func (c *cluster) label(from, to string, segment []byte) string {
	seen, _ := socket.Inspect(segment)
	switch min(seen.From, seen.To) { // the other port is a random high one
	case gossipPort:
		return "gossip segment"
	case apiPort, httpPort:
		return "http segment"
	case rpcPort:
	default:
		return "segment"
	}
	id := connID{from, seen.From, to}
	switch {
	case seen.From == rpcPort:
		id = connID{to, seen.To, from}
	case seen.Begins:
		delete(c.protocols, id)
	case c.protocols[id] == "" && len(seen.Data) > 0:
		c.protocols[id] = protocolOf(seen.Data)
	}
	return cmp.Or(c.protocols[id], "rpc segment")
}

// protocolOf returns a connection's protocol. Its first data names it, with or without TLS.
func protocolOf(data []byte) string {
	switch {
	case bytes.Contains(data, []byte("orrery-raft")):
		return "raft segment"
	case bytes.Contains(data, []byte("http/1.1")):
		return "http segment"
	}
	return "rpc segment" // frames between members
}

// Machine implements [sim.Cluster].
func (c *cluster) Machine(at *sim.Place) (sim.Machine, error) {
	if _, known := c.named[at.Name()]; !known {
		c.join(at.Name(), fmt.Sprintf("10.0.3.%d", len(c.hosts)))
	}
	m := newMachine(c, at)
	if former := c.machines[at.Name()]; former != nil {
		// It replaces one that has lost its power, and must draw other keys and ports.
		m.on = false
		m.outages = former.outages
		m.chance = former.chance
		m.sockets = former.sockets
	}
	if at.Remote() {
		m.nat = nat{}
	}
	c.machines[at.Name()] = m
	return m, nil
}

// Close implements [sim.Cluster]. The agents end silently, as with a power loss, because nothing
// after the end belongs to the run.
func (c *cluster) Close() {
	for _, h := range c.hosts {
		if m := c.machines[h.name]; m != nil && m.agent != nil {
			m.agent.Kill(true)
		}
		if client := c.clients[h.name]; client != nil && client.http != nil {
			client.http.Abandon()
		}
	}
	for _, r := range c.receivers {
		r.Abandon()
	}
}

// receiverName is the host name of the webhook receivers, also in jobs that clients write.
const receiverName = "receivers.test"

// client is a client outside the cluster, with its own sockets.
type client struct {
	sockets *socket.Stack
	http    *outside.Client
}

// Client implements [sim.Cluster].
func (c *cluster) Client(name string) {
	c.join(name, fmt.Sprintf("10.0.1.%d", len(c.clients)+1))
	sockets := c.stack(name)
	c.clients[name] = &client{sockets, outside.NewClient(sockets, c.site.After)}
}

// RequestID implements [sim.Cluster].
func (c *cluster) RequestID(key string) string {
	if c.needsToken() {
		return question.AdminRequestID(key)
	}
	return question.RequestID(key)
}

// Ask implements [sim.Cluster].
func (c *cluster) Ask(name, member string, id uint64, r *orrerypb.Request) (giveUp func()) {
	return c.clients[name].http.Ask(socket.Address{Host: member, Port: apiPort}, r, func(response *orrerypb.Response) {
		c.site.Answered(name, id, response)
	})
}

// Receive implements [sim.Cluster].
func (c *cluster) Receive(name, from string, tag byte, body []byte) {
	if tag == frameSegment {
		c.clients[name].sockets.Receive(from, body)
	}
}

// openReceiver starts the receiver of the webhooks for events.
func (c *cluster) openReceiver() {
	chance := c.site.Stream("notify")
	got := func(n outside.Notification, answer func(status int)) {
		c.serve(chance, answer, func(had, confirmed bool) {
			c.site.Notified(promise.Effect{
				Had: had, Failed: !confirmed,
				ID: n.ID, Execution: n.Execution, Job: n.Job(), Kind: n.Kind, Own: n.Own, Corrects: n.Corrects,
			})
		})
	}
	c.keep(outside.Receive(c.outsideHost(receiverName, "10.0.2.1"), httpPort, got, c.refused))
}

// outsideHost adds a host that only answers, and returns its sockets.
func (c *cluster) outsideHost(name, ip string) *socket.Stack {
	sockets := c.stack(name)
	c.clients[name] = &client{sockets: sockets}
	c.join(name, ip)
	return sockets
}

// keep adds a receiver that was just started.
func (c *cluster) keep(r *outside.Receiver, err error) {
	if err != nil {
		panic("sandbox: " + err.Error()) // unreachable: nothing else listens on its port
	}
	c.receivers = append(c.receivers, r)
}

// serve handles a request as all receivers do. They are slow, and sometimes fail, report a failure although they
// succeeded, or never answer. The final heal ends these faults too. record learns whether the receiver had the message,
// and whether it said so.
func (c *cluster) serve(chance *rand.Rand, answer func(status int), record func(had, confirmed bool)) {
	now := func(what string) bool { return !c.site.Healed() && c.site.Chance(what) }
	c.site.After(netsim.Between(chance, time.Millisecond, 50*time.Millisecond), func() {
		fails := now("notify-fails")
		had := !fails || now("notify-fails-late")
		hangs := now("notify-hangs")
		record(had, !fails && !hangs)
		switch {
		case hangs:
		case fails:
			answer(http.StatusServiceUnavailable)
		default:
			answer(http.StatusOK)
		}
	})
}

func (c *cluster) refused(from socket.Address, err error) {
	c.site.Bug(fmt.Sprintf("the webhook receiver got an invalid notification from %s: %v", from.Host, err))
}
