package link

import (
	"cmp"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"github.com/orrery-scheduler/orrery/actors"
)

var errReplaced = errors.New("the worker has dialled again")

// ServerOf returns the server that a GET of [Path] is for, or "" if any will do.
func ServerOf(r *http.Request) string { return r.URL.Query().Get("server") }

// ServeHTTP answers a GET of [Path] that is for this server, from anyone. A link continues after it has returned.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) { h.serve(w, r, addressOf(r)) }

// ServeRelayed is [Hub.ServeHTTP] for a request that a [Relay] has passed on. It believes the relay about the worker's
// address, so only members may reach it.
func (h *Hub) ServeRelayed(w http.ResponseWriter, r *http.Request) {
	h.serve(w, r, r.Header.Get(headerAddress))
}

func (h *Hub) serve(w http.ResponseWriter, r *http.Request, address string) {
	w.Header().Set("Cache-Control", "no-store")
	if refused := h.greet(w, r, address); refused != nil {
		h.counts.refused.Add(1)
		refused.send(w)
	}
}

// credentialsOf returns who a request claims to be from.
func credentialsOf(r *http.Request) (who hello, key Key, refused *refusal) {
	presented, hasKey := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	header := r.Header.Get(headerHello)
	if !hasKey || len(header) > maxHello || json.Unmarshal([]byte(header), &who) != nil ||
		who.Incarnation == 0 || who.Incarnation >= maxIncarnation {
		refused = refuse(ReasonDenied, "%s is for agents with the key connect: expected their headers Authorization and %s, which proxies must pass on", Path, headerHello)
	}
	return who, Key(presented), refused
}

func (h *Hub) greet(w http.ResponseWriter, r *http.Request, address string) *refusal {
	who, key, refused := credentialsOf(r)
	if refused != nil {
		return refused
	}
	who.address = address
	wantsLink := ServerOf(r) != ""
	s, view, refused := h.authenticate(who, key, wantsLink)
	if refused != nil {
		return refused
	}
	if !s.requests.Allow() || !s.greeting.TryLock() {
		return refuse(ReasonLater, "%s gets too many requests with the key of this worker", h.cfg.Self)
	}
	defer s.greeting.Unlock()
	if refused := h.checkProcess(s, who, wantsLink); refused != nil {
		return refused
	}
	if !wantsLink {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(view) // the worker asks again
		return nil
	}
	if !asksForUpgrade(r) {
		return errNoUpgrade
	}
	h.upgrade(w, r, s, func(ws *websocket.Conn) bool { return h.open(s, who, key, ws) })
	return nil
}

var errNoUpgrade = refuse(
	reasonNoUpgrade,
	"a proxy does not pass WebSockets on: make it forward the headers Upgrade and Connection for %s, over HTTP/1.1",
	Path,
)

func asksForUpgrade(r *http.Request) bool {
	return r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Upgrade"), "websocket") &&
		strings.Contains(strings.ToLower(r.Header.Get("Connection")), "upgrade")
}

// authenticate returns the state of the worker that has a key, and its view. A stranger learns nothing of the cluster.
func (h *Hub) authenticate(who hello, key Key, wantsLink bool) (*workerState, []byte, *refusal) {
	caughtUp := h.cfg.CaughtUp()
	h.mu.Lock()
	defer h.mu.Unlock()
	s := cmp.Or(h.admitted[who.Name], &workerState{})
	known := subtle.ConstantTimeCompare(s.record.GetKeyHash(), key.Hash()) == 1
	sameCluster := who.Admission.Cluster == h.cluster
	succeeded := sameCluster && who.Admission.ID != 0 && who.Admission.ID < s.record.GetAdmission()
	switch {
	case !caughtUp || h.servers == nil:
		return nil, nil, refuse(ReasonLater, "the server has no leader yet, or is catching up with the cluster")
	case known && s.record.GetReleased():
		return nil, nil, refuse(reasonReleased, "%v: empty its data-dir, and start it with a valid token", ErrReleased)
	case known && s.record.GetRemovedNs() != 0, !known && succeeded:
		return nil, nil, refuse(reasonRemoved, "%v", ErrRemoved)
	case !sameCluster && (!known || wantsLink):
		return nil, nil, refuse(reasonOtherCluster, "this is not the cluster that admitted this worker")
	case !known:
		return nil, nil, refuse(reasonUnknown, "the cluster does not know the key of this worker: if that lasts, empty its data-dir, and start it with a new token")
	case h.cfg.IsMember(who.Name):
		return nil, nil, refuse(ReasonDenied, "another member has the name %s: make that one leave, or give this worker another node-name and an empty data-dir", who.Name)
	}
	return s, h.viewFor(s), nil
}

// open makes a WebSocket the link of a worker, unless that was removed or has restarted meanwhile.
func (h *Hub) open(s *workerState, who hello, key Key, ws *websocket.Conn) bool {
	vault := key.Vault()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil || h.admitted[who.Name] != s || s.record.GetRemovedNs() != 0 ||
		who.Incarnation < s.latest.Incarnation {
		return false
	}
	if s.link != nil {
		s.link.close(errReplaced) // for the Roster, the worker stays alive
	}
	link := &accepted{
		hub: h, worker: s, vault: vault, address: who.address,
		filter: actors.Link{Worker: who.Name, Admission: s.record.GetAdmission(), Incarnation: who.Incarnation},
	}
	link.conn = newConn(h.ctx, ws, link, &h.counts, s.budget)
	s.link = link
	s.latest = who
	link.push(laneUrgent, kindState, h.viewFor(s))
	h.counts.opened.Add(1)
	h.wg.Go(link.serve)
	return true
}
