package lobby_test

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/lobby"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// conn is a connection from an address that records whether it was closed.
type conn struct {
	net.Conn
	from   string
	closed bool
}

func (c *conn) RemoteAddr() net.Addr { return address(c.from) }
func (c *conn) Close() error         { c.closed = true; return nil }

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// A new connection always enters, and evicts the oldest one of the busiest address.
func TestEvictsOldestOfBusiestAddress(t *testing.T) {
	l := lobby.New(10)
	var strangers []*conn
	enter := func(from string) (*conn, func() bool) {
		c := &conn{from: from}
		return c, l.Enter(c)
	}
	member, leave := enter("10.0.0.1:99")
	for i := range 50 {
		c, _ := enter(fmt.Sprint("10.0.0.2:", i))
		strangers = append(strangers, c)
	}
	if member.closed || !leave() {
		t.Error("connections from another address evicted a member")
	}
	if i := slices.IndexFunc(strangers, func(c *conn) bool { return !c.closed }); i != 41 {
		t.Errorf("the first stranger that is left is number %d, want 41", i)
	}
	neighbour, leave := enter("10.0.0.2:99") // from the same address
	_, _ = enter("10.0.0.2:100")
	if neighbour.closed || !leave() || !strangers[41].closed {
		t.Error("the newest connection was evicted, want the oldest")
	}
	for range 2 { // leave is idempotent
		leave()
	}
	before := slices.Clone(strangers)
	first, _ := enter("10.0.0.3:1")
	if first.closed || !slices.Equal(before, strangers) {
		t.Error("a connection was evicted although one had left")
	}
}

func TestLeaveReportsEviction(t *testing.T) {
	l := lobby.New(1)
	for range 20 { // the choice is deterministic
		first, second := &conn{from: "a"}, &conn{from: "b"}
		leaveFirst, leaveSecond := l.Enter(first), l.Enter(second)
		if !first.closed || second.closed {
			t.Fatalf("of two %t and %t were closed, want the first", first.closed, second.closed)
		}
		if leaveFirst() || !leaveSecond() {
			t.Error("leave does not report whether the connection was evicted")
		}
	}
}
