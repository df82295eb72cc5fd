package lobby

import (
	"fmt"
	"net"
	"testing"
)

type stranger struct {
	net.Conn
	from int
}

func (s stranger) RemoteAddr() net.Addr {
	return &net.IPAddr{IP: net.IPv4(10, 0, byte(s.from>>8), byte(s.from))}
}
func (stranger) Close() error { return nil }

// Connections that left take no memory, however many addresses they came from.
func TestLeaveFreesMemory(t *testing.T) {
	l := New(100)
	var leave []func() bool
	for i := range 1000 {
		leave = append(leave, l.Enter(stranger{from: i}))
	}
	for _, f := range leave {
		f()
	}
	if left := fmt.Sprint(l.count, len(l.from)); left != "0 0" {
		t.Errorf("connections and addresses that are left: %s", left)
	}
}
