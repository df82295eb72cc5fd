package link

import (
	"encoding/json"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	// maxPauseIfFailed is the pause between tries to reach a server that the others cannot reach. It is still dialled,
	// because it may be they who are cut off.
	maxPauseIfFailed = 10 * time.Second

	// quietTries is how often a server may be unreachable before that is logged: by then, gossip knows if
	// it has failed.
	quietTries = 12

	// minPing is the shortest interval of pings, for balancers that close idle connections within a second.
	minPing = pingEvery / 8
)

// server is a worker's end of its successive links to one server.
type server struct {
	worker  *Worker
	name    string
	revived chan struct{} // another server says that this one is alive again

	ping    time.Duration
	idleCut bool // the last link was closed while idle, before its first ping

	slowProbes int // in a row, after which a relayed link is replaced
	stagger    stagger

	// Guarded by the worker's lock.
	conn *conn // nil: there is no link
	view *view // nil: the link is not up
}

// dialLoop keeps a link to the server for as long as any view names it.
func (s *server) dialLoop() {
	w := s.worker
	for tries := 0; w.ctx.Err() == nil; tries++ {
		alive, named := s.standing()
		if !named {
			return
		}
		longest := maxPause
		if !alive {
			s.stagger.holdBack() // no other member would reach it either
		} else if w.hasRoomForCopies() {
			s.stagger = stagger{}
		}
		if link, refused := s.dial(w.ctx); refused == nil {
			began := time.Now()
			for link != nil {
				link = s.serve(link)
			}
			if time.Since(began) > maxPause {
				tries = 0
			}
		} else {
			w.failed(refused, refused.reason == reasonNoUpgrade || (alive && tries >= quietTries))
			if !alive {
				longest = maxPauseIfFailed
			}
		}
		pause(w.ctx, tries, longest, s.revived)
	}
}

// standing returns what the views say about the server. If none names it, the worker forgets it.
func (s *server) standing() (alive, named bool) {
	w := s.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	alive, named = w.named[s.name]
	for _, other := range w.up() {
		isAlive, isNamed := w.servers[other].view.Servers[s.name]
		alive, named = alive || isAlive, named || isNamed
	}
	if !named {
		delete(w.servers, s.name)
	}
	return alive, named
}

// serve runs one link, and reports its end. It returns the link that has replaced it, or nil.
func (s *server) serve(link *dialled) (next *dialled) {
	w, c := s.worker, link.conn
	var rerouting sync.WaitGroup
	if link.relayed {
		rerouting.Go(func() { next = s.reroute(c) })
	}
	why := c.run(s, s.ping)
	s.forget(c)
	rerouting.Wait()
	if next == nil && w.ctx.Err() == nil {
		w.cfg.Log.Info("a link is down", "server", s.name, "why", why)
		s.adaptPing(c, why)
		wake(w.cutOff)
	}
	return next
}

// forget reports the server as failed, unless the link that has ended was replaced.
func (s *server) forget(ended *conn) {
	s.worker.mu.Lock()
	defer s.worker.mu.Unlock()
	if s.conn != ended {
		return
	}
	if s.view != nil {
		s.post(placement.MemberFailed)
	}
	s.conn = nil
	s.view = nil
	s.worker.heldAt = time.Now()
}

// adaptPing halves the interval of pings after two links in a row were closed before their first.
func (s *server) adaptPing(c *conn, why error) {
	unheard, _ := c.silence()
	before := s.idleCut
	s.idleCut = !c.ponged.Load() && unheard > minPing && !errors.Is(why, errSilent)
	if before && s.idleCut && s.ping > minPing {
		s.ping /= 2
		s.worker.cfg.Log.Info(
			"a proxy seems to close idle links: sending more pings", "server", s.name, "every", s.ping,
		)
	}
}

// post reports the server to the Roster. The worker's lock must be held.
func (s *server) post(status placement.MemberStatus) {
	m := actors.Member{
		Name:        s.name,
		Incarnation: s.view.Incarnation,
		Status:      status,
		Server:      true,
		Tags:        map[string]string{},
	}
	s.worker.cfg.Post(actors.RosterName, actors.MemberChanged{Member: m})
}

func (s *server) receiveState(state []byte) error {
	var v view
	if err := json.Unmarshal(state, &v); err != nil {
		return err
	}
	w := s.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.up()) == 0 {
		clear(w.reported)
		w.cfg.Log.Info("connected to the cluster", "server", s.name, "scope", v.Remote.Scope, "tags", v.Remote.Tags)
	} else if s.view == nil {
		w.cfg.Log.Info("a link is up", "server", s.name)
	}
	s.view = &v
	w.adopt(v)
	s.post(placement.MemberAlive)
	return nil
}

func (s *server) receiveMessage(to string, msg proto.Message) error {
	s.worker.cfg.Post(to, msg)
	return nil
}
