package memserver

import (
	"bytes"
	"context"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Serve starts an empty cluster of one [Server], and returns the URL of its API, which needs no token and ends with the
// test. The cluster has no raft, gossip or archive: to drain a member or to save a snapshot, start a real agent.
func Serve(t testing.TB) (url string) {
	t.Helper()
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	member := backend{server: Start(t, state, nil)}
	web := httptest.NewUnstartedServer(nil)
	options := httpapi.Options{Vault: vault.New(bytes.Repeat([]byte{7}, 32)), Notifier: noReceivers{}}
	web.Config = httpapi.Server(httpapi.New(member, options))
	web.Start()
	t.Cleanup(func() {
		web.CloseClientConnections()
		web.Close()
	})
	return web.URL
}

// noReceivers is the notifier of a cluster whose configuration names no receiver.
type noReceivers struct {
	httpapi.Notifier // nil, so a test of a receiver fails
}

func (noReceivers) Receivers(context.Context) ([]api.Receiver, error) { return nil, nil }

// SoleLeader has the methods of [httpapi.Backend] that are the same for every healthy cluster of one server. Embed it,
// and add the methods that a test needs.
type SoleLeader struct {
	httpapi.Backend // nil, so a request that needs another method fails
}

func (SoleLeader) Leader() string          { return Name }
func (SoleLeader) Ready() error            { return nil }
func (SoleLeader) Leaves(string) bool      { return false }
func (SoleLeader) Stops(string) bool       { return false }
func (SoleLeader) Lags() map[string]uint64 { return nil }

func (SoleLeader) Peers() ([]api.Peer, error) {
	return []api.Peer{{Node: Name, ID: Name, Leader: true, Voter: true}}, nil
}

// backend is a [Server] as its API sees it.
type backend struct {
	SoleLeader
	server *Server
}

func (backend) Self() gateway.Self    { return gateway.Self{Name: Name, Server: true} }
func (b backend) Spool() output.Spool { return b.server.Output.Reader() }

func (backend) Members() []api.Member {
	m := api.Member{Name: Name, ID: Name, Server: true, Slots: slots, Executors: executors}
	m.SetStatus(placement.MemberAlive)
	return []api.Member{m}
}

func (b backend) Standing() gateway.Standing {
	elected := time.Now().Add(-time.Hour) // so that no check gives the leader time to settle
	return gateway.Standing{Leader: Name, Since: elected, CaughtUp: true, Reports: b.server.Observer.Reports()}
}

func (b backend) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	return b.server.Host.AskInOrder(ctx, r, func() { gateway.Sent(ctx) })
}

func (b backend) Events(index uint64, nth uint32) (events <-chan *orrerypb.Event, all bool, stop func()) {
	listener, all := b.server.Observer.Stream.Listen(index, nth)
	return listener.C, all, listener.Close
}
