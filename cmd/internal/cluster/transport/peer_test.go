package transport

import (
	"errors"
	"io"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The queues hold exactly the frames that were pushed and neither taken nor expired, in order, control
// frames first.
func TestPeerQueues(t *testing.T) {
	const long = maxBytes / 3
	memory := make([]byte, long+100) // of all frames: where one begins is which it is
	rapid.Check(t, func(rt *rapid.T) {
		synctest.Test(t, func(*testing.T) {
			transport := &Transport{cfg: Config{
				Address: func(string) (string, uint64, bool) { return "", 3, true },
				Log:     slog.New(slog.DiscardHandler),
			}}
			p := newPeer(transport, "m")
			type given struct {
				frame *byte
				at    time.Time
			}
			var control, bulk []given
			last := 0
			rt.Repeat(map[string]func(*rapid.T){
				"push": func(rt *rapid.T) {
					last = (last + 1) % 100
					size := rapid.SampledFrom([]int{1, 2, 3, 100, 200, long}).Draw(rt, "size")
					isBulk := rapid.Bool().Draw(rt, "bulk")
					q := &control
					if isBulk {
						q = &bulk
					}
					b := memory[last : last+size]
					before := transport.counts.dropped[dropFull].Load()
					p.push(b, isBulk)
					if transport.counts.dropped[dropFull].Load() == before {
						*q = append(*q, given{&b[0], time.Now()})
					}
				},
				"wait": func(rt *rapid.T) {
					time.Sleep(time.Duration(rapid.IntRange(0, 6000).Draw(rt, "ms")) * time.Millisecond)
				},
				"take": func(rt *rapid.T) {
					late := func(g given) bool { return time.Since(g.at) > maxWait }
					control, bulk = slices.DeleteFunc(control, late), slices.DeleteFunc(bulk, late)
					f, ok := p.next()
					q := &control
					if len(control) == 0 {
						q = &bulk
					}
					if ok != (len(*q) > 0) || (ok && (&f.bytes[0] != (*q)[0].frame || f.incarnation != 3)) {
						rt.Fatalf("there is a next frame: %t, for incarnation %d; want the first of %v and %v",
							ok, f.incarnation, control, bulk)
					}
					if !ok {
						if frames, bytes := p.queued(); frames != 0 || bytes != 0 {
							rt.Fatalf("%d frames and %d bytes wait in an empty queue", frames, bytes)
						}
						return
					}
					if len(f.bytes) < 1000 && rapid.Bool().Draw(rt, "put back") { // the next life is to have it
						p.putBack(f)
						if again, _ := p.next(); &again.bytes[0] != &f.bytes[0] {
							rt.Fatal("after a frame was put back the next is another")
						}
					}
					*q = (*q)[1:]
				},
			})
			for ok := true; ok; {
				_, ok = p.next()
			}
			if frames, bytes := p.queued(); frames != 0 || bytes != 0 {
				rt.Fatalf("%d frames and %d bytes wait in an empty queue", frames, bytes)
			}
		})
	})
}

// A frame for a later incarnation than the stream's waits for the next stream.
func TestFrameForTheNextIncarnation(t *testing.T) {
	p := newPeer(&Transport{cfg: Config{Address: func(string) (string, uint64, bool) { return "", 3, true }}}, "m")
	p.push([]byte("x"), false)
	if err := p.feed(&stream{incarnation: 2}); err == nil {
		t.Error("the stream was not ended")
	}
	if f, ok := p.next(); !ok || string(f.bytes) != "x" {
		t.Errorf("waiting is %q", f.bytes)
	}
}

// unheard is a stream whose sender is gone before it is answered.
type unheard struct{ *script }

func (unheard) SendHeader(metadata.MD) error { return io.ErrClosedPipe }

func TestNothingIsDeliveredIfTheHandshakeFails(t *testing.T) {
	n := receiver(t, func(*orrerypb.Envelope) { t.Error("a frame was delivered") })
	if err := n.receive(unheard{from("5", frameOf(t, "m", 5, "n"))}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the stream ends with %v", err)
	}
}

func TestQueueLimits(t *testing.T) {
	for _, c := range []struct {
		q    queue
		size int
		full bool
	}{
		{queue{bytes: maxBytes - 5}, 5, false}, {queue{bytes: maxBytes - 5}, 6, true},
		{queue{frames: make([]frame, maxFrames-1)}, 1, false}, {queue{frames: make([]frame, maxFrames)}, 1, true},
	} {
		if c.q.full(c.size) != c.full {
			t.Errorf("with %d frames of %d bytes full(%d) is not %t", len(c.q.frames), c.q.bytes, c.size, c.full)
		}
	}
	q := queue{frames: []frame{{bytes: []byte("x")}}}
	memory := q.frames
	q.take()
	if memory[0].bytes != nil {
		t.Error("the bytes of a frame that was taken stay in memory")
	}
	for size, bulk := range map[int]bool{64 << 10: false, 64<<10 + 1: true} {
		if isBulk(&orrerypb.Heartbeat{}, size) != bulk {
			t.Errorf("%d bytes wait for others: %t", size, !bulk)
		}
	}
}
