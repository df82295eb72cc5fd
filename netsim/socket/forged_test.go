package socket

import "testing"

// forge makes b receive data from a at offsets beyond what has arrived.
func forge(b *Conn, data string, offsets ...uint64) {
	for _, offset := range offsets {
		g := segment{flags: flagACK, from: b.at.remote.Port, to: b.at.port, seq: b.in.next + offset, ack: b.out.max}
		b.stack.Receive(b.at.remote.Host, append(g.frame(0), data...))
	}
}

func TestDataBeyondTheWindowIsCut(t *testing.T) {
	w, _, b := connected(t)
	left := b.in.right - b.in.next
	forge(b, "0123456789", left, left+1, left+1<<40, left-4)
	if len(b.in.early) != 1 || b.in.early[0].to != b.in.right {
		t.Errorf("kept %v with a window up to %d", b.in.early, b.in.right)
	}
	w.settle()
}

func TestPiecesOutOfOrderAreBounded(t *testing.T) {
	w, _, b := connected(t)
	for i := range uint64(2 * maxHoles) {
		forge(b, "x", 2*i+1)
	}
	if n := len(b.in.early); n != maxHoles {
		t.Errorf("%d pieces are kept", n)
	}
	forge(b, "y", 0)
	wantRead(t, b, "yx")
	w.settle()
}

// TestWindowUpdateIsImmediate checks that a writer need not probe a reader that resumes.
func TestWindowUpdateIsImmediate(t *testing.T) {
	w, a, b := connected(t)
	for _, err := a.Write(make([]byte, 10_000)); err == nil; _, err = a.Write(make([]byte, 10_000)) {
		w.Pass(100 * ms)
	}
	if a.CanWrite() {
		t.Fatal("the buffer is not full")
	}
	_, _ = b.Read(make([]byte, bufferMax))
	w.Pass(50 * ms) // the first probe comes after 200 ms
	if !a.CanWrite() || !b.CanRead() {
		t.Error("the writer was not notified")
	}
	b.Close()
	w.settle()
}

// TestPowerLossWhileReceiving has the power fail between two frames that a machine sent to itself.
func TestPowerLossWhileReceiving(t *testing.T) {
	w := newWorld(t, "a")
	s := w.stacks["a"]
	from, _ := s.ListenPacket(0)
	var next *Packets
	to, _ := s.ListenPacket(53)
	to.Ready(func() {
		s.PowerLoss()
		next, _ = s.ListenPacket(53)
	})
	_ = from.SendTo(to.Address(), []byte("before"))
	_ = from.SendTo(to.Address(), []byte("after"))
	w.settle()
	if next == nil || next.CanReceive() {
		t.Error("a frame in flight survived the power loss")
	}
}
