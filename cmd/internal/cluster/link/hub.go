package link

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// HubConfig configures a hub. Its functions, except HTTP, must neither block nor call the hub.
type HubConfig struct {
	Self        string
	Incarnation uint64
	Vault       *vault.Vault // the cluster's
	Log         *slog.Logger

	Post     func(to string, msg any) // to an actor of this server
	CaughtUp func() bool              // whether the server's state is recent enough to judge keys
	IsMember func(name string) bool   // whether a member of the gossip has the name, which no worker may use then

	// HTTP handles a request of a worker, which may be anything.
	HTTP func(w http.ResponseWriter, r *http.Request, from actors.Link)

	// Violated is called when a link was closed because its worker broke the protocol. why is one line.
	Violated func(worker *orrerypb.WorkerRecord, why string)

	// Copied is called when two machines have used a worker's key, at most every ten minutes for each. It may be nil.
	Copied func(*orrerypb.WorkerCopy)

	Knob func(name string) bool // see [actors.Env]; may be nil
}

// Hub is a server's end of the links of all workers. It is safe for concurrent use.
type Hub struct {
	cfg    HubConfig
	ctx    context.Context // ends with Close
	close  context.CancelCauseFunc
	wg     sync.WaitGroup // of the links
	counts counts

	mu       sync.Mutex
	admitted map[string]*workerState // by name
	cluster  string
	servers  map[string]bool // as in view; nil: not known yet
}

// workerState is what a hub knows about one admission of a remote worker.
type workerState struct {
	budget   *budget
	requests *rate.Limiter
	greeting sync.Mutex // held while a request is answered

	// Guarded by the hub's lock.
	record   *orrerypb.WorkerRecord
	link     *accepted   // nil: none
	up       bool        // as the Roster knows; there is a link then
	reported actors.Link // to the Roster
	latest   hello       // of the latest link
	profile  Profile
	heard    time.Time // last, on a link that has ended; before the first, when the hub learned of the worker
	copied   time.Time // when a copy was last reported
}

// An agent makes a request every few seconds, or a few at once.
const requestsPerSecond, requestBurst = 2, 20

// NewHub returns a hub that refuses all workers until [Hub.SetWorkers] and [Hub.SetCluster] were called.
func NewHub(cfg HubConfig) *Hub {
	h := &Hub{cfg: cfg, admitted: map[string]*workerState{}}
	h.ctx, h.close = context.WithCancelCause(context.Background())
	return h
}

// Close closes all links, and waits for them.
func (h *Hub) Close() error {
	h.mu.Lock()
	h.close(errClosed)
	h.mu.Unlock()
	h.wg.Wait()
	return nil
}

// SetWorkers updates the table of keys, and closes the links of removed workers. It does not block.
func (h *Hub) SetWorkers(change actors.WorkersChanged) {
	h.mu.Lock()
	defer h.mu.Unlock()
	listed := map[string]bool{}
	for _, record := range change.Workers {
		s := h.admitted[record.GetName()]
		same := s != nil && s.record.GetAdmission() == record.GetAdmission() &&
			slices.Equal(s.record.GetKeyHash(), record.GetKeyHash())
		if s != nil && (!same || record.GetRemovedNs() != 0) {
			h.drop(s, ErrRemoved)
		}
		if !same {
			s = &workerState{budget: newBudget(&h.counts), requests: rate.NewLimiter(requestsPerSecond, requestBurst)}
			s.heard = time.Now()
		}
		h.admitted[record.GetName()] = s
		s.record = record
		listed[record.GetName()] = true
	}
	for name, s := range h.admitted {
		if change.All && !listed[name] {
			h.drop(s, ErrRemoved)
			delete(h.admitted, name)
		}
	}
}

var errNameTaken = errors.New("another member has its name")

// SetCluster sets the cluster's id and its servers, each with whether it is alive. Call it whenever gossip changes: it
// also closes the links of workers whose name a member has taken. It keeps the map, and does not block.
func (h *Hub) SetCluster(id string, servers map[string]bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := id != h.cluster || !maps.Equal(servers, h.servers)
	h.cluster = id
	h.servers = servers
	for name, s := range h.admitted {
		switch {
		case s.link == nil:
		case h.cfg.IsMember(name):
			h.drop(s, errNameTaken)
		case changed:
			s.link.push(laneUrgent, kindState, h.viewFor(s))
		}
	}
}

// viewFor returns the view for a worker as JSON. The lock must be held.
func (h *Hub) viewFor(s *workerState) []byte {
	return marshal(view{
		Incarnation: h.cfg.Incarnation,
		Cluster:     h.cluster,
		Servers:     h.servers,
		Remote:      wire.ToRemote(s.record),
	})
}

// drop closes a worker's link, if it has one. The lock must be held, which keeps the reports to the Roster in order.
func (h *Hub) drop(s *workerState, why error) {
	if s.link == nil {
		return
	}
	s.link.close(why)
	if s.up {
		unheard, _ := s.link.silence()
		s.heard = time.Now().Add(-unheard)
		s.up = false
		h.cfg.Post(actors.RosterName, s.change())
	}
	s.link = nil
}

// change returns what the Roster should know about the worker. The hub's lock must be held.
func (s *workerState) change() actors.LinkChanged {
	return actors.LinkChanged{
		Link: s.reported, Up: s.up, Tags: s.profile.Tags, Address: s.latest.address, TrustEnds: s.profile.TrustEnds,
	}
}

// find returns the link of a worker, or nil if it is not up. known is false if no worker has, or had, the name.
func (h *Hub) find(name string) (link *accepted, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s, known := h.admitted[name]
	if known && s.up {
		link = s.link
	}
	return link, known
}

// Send sends a message to an actor of a worker, or drops it. It returns false if the address is not that of a worker.
// It never blocks.
func (h *Hub) Send(to actors.Address, msg proto.Message) bool {
	link, known := h.find(to.Member)
	switch {
	case !known || h.cfg.IsMember(to.Member):
		return false
	case link == nil:
		h.counts.dropped.Add(1)
	default:
		link.sendMessage(to, msg)
	}
	return true
}

// RoundTripper returns what sends requests over a worker's current link, or nil if there is none. The responses may be
// anything.
func (h *Hub) RoundTripper(name string) (to http.RoundTripper, admission uint64) {
	if link, _ := h.find(name); link != nil {
		return link.streams, link.filter.Admission
	}
	return nil, 0
}

// Info describes a worker. Nothing in it may be modified.
type Info struct {
	Record      *orrerypb.WorkerRecord
	Up          bool
	Incarnation uint64  // 0: it has had no link to this hub
	Profile     Profile // the latest
	Address     string  // the IP address of its latest link to this hub; "": not known
}

// Workers returns the workers that were not removed, in no order.
func (h *Hub) Workers() (all []Info) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.admitted {
		if s.record.GetRemovedNs() == 0 {
			all = append(all, Info{s.record, s.up, s.latest.Incarnation, s.profile, s.latest.address})
		}
	}
	return all
}

// Stats returns the current counters.
func (h *Hub) Stats() Stats {
	return h.counts.stats(len(slices.DeleteFunc(h.Workers(), func(w Info) bool { return !w.Up })))
}
