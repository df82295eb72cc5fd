package outside

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

// world has two machines, "client" and "server", a lossless wire and a virtual clock.
type world struct {
	worldtest.Clock
	t      *testing.T
	stacks map[string]*socket.Stack
	cut    bool // the wire drops everything
	client *Client
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, stacks: map[string]*socket.Stack{}}
	for _, name := range []string{"client", "server"} {
		w.stacks[name] = socket.New(name, host{w, name}, netsim.Stream(1, name))
	}
	w.client = NewClient(w.stacks["client"], w.After)
	return w
}

type host struct {
	*world
	name string
}

func (h host) Now() time.Duration { return h.world.Now }
func (h host) Send(to string, segment []byte) {
	if !h.cut {
		h.After(time.Millisecond, func() { h.stacks[to].Receive(h.name, segment) })
	}
}

// peer is one end of a connection that the test drives: it collects input and sends on request.
type peer struct {
	*socket.Conn
	came   []byte
	ended  error
	unsent []byte
}

func newPeer(c *socket.Conn) *peer {
	p := &peer{Conn: c}
	c.Ready(p.work)
	p.work()
	return p
}

func (p *peer) work() {
	for p.ended == nil {
		b := make([]byte, 1000)
		n, err := p.Read(b)
		if err == socket.ErrWouldBlock {
			break
		}
		p.came = append(p.came, b[:n]...)
		p.ended = err
	}
	for len(p.unsent) > 0 {
		n, err := p.Write(p.unsent)
		p.unsent = p.unsent[n:]
		if err != nil {
			return
		}
	}
}

func (p *peer) send(text string) {
	p.unsent = append(p.unsent, text...)
	p.work()
}

// serve passes each connection to the server's port 80 to a function.
func (w *world) serve(each func(p *peer)) {
	l, err := w.stacks["server"].Listen(80)
	if err != nil {
		w.t.Fatal(err)
	}
	l.Ready(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			each(newPeer(c))
		}
	})
}

// dial opens a raw connection to the server.
func (w *world) dial() *peer {
	p := newPeer(w.stacks["client"].Dial(server))
	w.Pass(time.Second)
	return p
}

var server = socket.Address{Host: "server", Port: 80}

func (p *peer) want(t *testing.T, came string, ended bool) {
	t.Helper()
	if string(p.came) != came || (p.ended != nil) != ended {
		t.Errorf("got %q, %v; want %q, ended %v", p.came, p.ended, came, ended)
	}
}
