//go:build linux

package bench

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// balancer passes connections to the APIs of members in turn. It has no health checks.
type balancer struct {
	listener net.Listener

	mu      sync.Mutex
	members []*live.Member
	turn    int
	open    context.Context // ends the current connections
	end     context.CancelFunc
}

func newBalancer(members ...*live.Member) (*balancer, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	b := &balancer{listener: listener, members: members}
	b.open, b.end = context.WithCancel(context.Background())
	go func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			go b.pass(front)
		}
	}()
	return b, nil
}

func (b *balancer) url() string { return "http://" + b.listener.Addr().String() }

// spreadOver sets the members for new connections.
func (b *balancer) spreadOver(members []*live.Member) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.members = members
}

// restart closes all connections.
func (b *balancer) restart() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.end()
	b.open, b.end = context.WithCancel(context.Background())
}

func (b *balancer) close() {
	_ = b.listener.Close()
	b.restart()
}

func (b *balancer) pass(front net.Conn) {
	defer front.Close()
	b.mu.Lock()
	b.turn++
	member := b.members[b.turn%len(b.members)]
	ctx, cancel := context.WithCancel(b.open)
	b.mu.Unlock()
	defer cancel()
	back, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(member.URL(), "http://"))
	if err != nil {
		return
	}
	defer back.Close()
	carry := func(to io.Writer, from io.Reader) {
		defer cancel()
		// Between bare sockets, Copy would hold a pipe: four more files for each link.
		_, _ = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 2<<10))
	}
	go carry(back, front)
	go carry(front, back)
	<-ctx.Done()
}
