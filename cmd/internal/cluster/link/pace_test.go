package link

import (
	"bytes"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// transfer sends a request with a body of a size, and reads up to a size of the response.
func (w *world) transfer(to http.RoundTripper, sends, reads int64) {
	r, _ := http.NewRequestWithContext(w.Context(), http.MethodPut, "/", bytes.NewReader(make([]byte, sends)))
	response, err := to.RoundTrip(r)
	if err == nil {
		defer response.Body.Close()
		_, err = io.CopyN(io.Discard, response.Body, reads)
	}
	if err != nil && w.Context().Err() == nil {
		w.Error(err)
	}
}

// wantPromptWhile runs transfers, and returns how long they took. Meanwhile, nothing else may take longer than a time.
func (w *world) wantPromptWhile(a *agent, most time.Duration, transfers ...func()) time.Duration {
	began, done := time.Now(), make(chan struct{}, len(transfers))
	for _, transfer := range transfers {
		go func() {
			transfer()
			done <- struct{}{}
		}()
	}
	for n := 1; len(done) < len(transfers); n++ {
		time.Sleep(300 * time.Millisecond)
		a.Send(dispatcher, heartbeat)
		a.Send(dispatcher, &orrerypb.AttemptDone{Member: "w1", Incarnation: 1, Result: &orrerypb.Result{}})
		w.within(most, "a heartbeat and a result", func() bool {
			return count[*orrerypb.Heartbeat](&w.posted) == n && count[*orrerypb.AttemptDone](&w.posted) == n
		})
	}
	return time.Since(began)
}

func TestOutputUsesASlowLineWithoutDelayingMessages(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{perByte: 16 * time.Microsecond}) // 500 kbit/s
		upload := func() { w.transfer(a.RoundTripper("s2"), 500_000, 0) }
		// The order of goroutines varies the delay up to 0.4 s. Without pacing it is 4 s.
		if took := w.wantPromptWhile(a, time.Second, upload, upload); took > 17*time.Second {
			w.Errorf("what the line carries in 16 s took %v", took)
		}
	})
}

func TestUploadsAndReadsOnAllLinksShareTheBandwidth(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{})
		limited := newUplink(32_000)
		a.uplink.limit = limited.limit
		a.uplink.maxPiece = limited.maxPiece
		toWorker, _ := w.s2.RoundTripper("w1")
		took := w.wantPromptWhile(a, 10*time.Millisecond,
			func() { w.transfer(a.RoundTripper("s1"), 160_000, 0) },
			func() { w.transfer(toWorker, 0, 160_000) },
		)
		if took < 10*time.Second || took > 13*time.Second {
			w.Errorf("what the bandwidth allows in 10 s took %v", took)
		}
	})
}

func TestAReaderThatStopsHoldsUpNoOtherOutput(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{perByte: time.Microsecond})
		toWorker, _ := w.s2.RoundTripper("w1")
		r, _ := http.NewRequest(http.MethodGet, "/", nil)
		response, err := toWorker.RoundTrip(r)
		if err != nil {
			w.Fatal(err)
		}
		defer response.Body.Close()
		time.Sleep(time.Second)
		began := time.Now()
		w.transfer(a.RoundTripper("s2"), 1_000_000, 0)
		if took := time.Since(began); took > 1200*time.Millisecond {
			w.Errorf("what the line carries in 1 s took %v", took)
		}
	})
}

func TestTheWindowOpensOnALongLineThatIsFast(t *testing.T) {
	for _, trip := range []time.Duration{30 * time.Millisecond, 150 * time.Millisecond, 600 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c, line := &conn{ctx: t.Context(), streams: &streams{}, writing: true}, newUplink(0)
			line.pace(c)
			for began := time.Now(); time.Since(began) < 30*trip; {
				c.streams.pacer.take(t.Context())
				time.AfterFunc(trip, c.streams.pacer.ponged)
			}
			synctest.Wait()
			if line.window != window {
				t.Errorf("after 30 round trips of %v, the window has %d bytes", trip, line.window)
			}
		})
	}
}
