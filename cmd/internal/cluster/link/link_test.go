package link

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/orrery-scheduler/orrery/actors"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var (
	dispatcher = actors.Address{Member: "s2", Actor: actors.DispatcherName}
	heartbeat  = &orrerypb.Heartbeat{Member: "w1", Incarnation: 1}
)

func TestIdleLinksSurviveABalancer(t *testing.T) {
	for idle, learning := range map[time.Duration]time.Duration{4 * time.Second: 0, time.Second: 30 * time.Second} {
		inWorld(t, func(w *world) {
			a := w.connect(1, &path{idle: idle})
			time.Sleep(learning)
			before := a.Stats().Opened
			time.Sleep(5 * time.Minute)
			if a.Stats().Opened != before || !a.linked() {
				w.Errorf("with a timeout of %v: %+v", idle, a.Stats())
			}
		})
	}
}

func TestForgottenConnectionsAreReplaced(t *testing.T) {
	inWorld(t, func(w *world) {
		nat := &path{}
		a := w.connect(1, nat)
		nat.flushes.Add(1)
		w.within(deadAfter+time.Second, "new links", func() bool { return a.Stats().Opened == 4 && a.linked() })
		a.Send(dispatcher, heartbeat)
		w.within(time.Second, "a heartbeat", func() bool {
			return count[*orrerypb.Heartbeat](&w.posted) == 1 && w.relay.Open() == 1
		})
	})
}

func TestASlowRelayedLinkIsReplacedWithoutAGap(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{})
		w.between.limp.Store(int64(200 * time.Millisecond))
		w.within(3*probeEvery+promptDials*slowTrip, "another link", func() bool { return a.Stats().Opened == 3 })
		time.Sleep(10 * time.Minute)
		if a.Stats().Opened > 10 || !a.linked() {
			w.Errorf("while no link is faster: %+v", a.Stats())
		}
		w.posted.mu.Lock()
		defer w.posted.mu.Unlock()
		for _, msg := range w.posted.all {
			if !msg.(actors.LinkChanged).Up {
				w.Error("the worker counted as failed")
			}
		}
	})
}

func TestALongLineIsNotSlow(t *testing.T) {
	inWorld(t, func(w *world) {
		satellite := &path{}
		satellite.limp.Store(int64(300 * time.Millisecond))
		a := w.start(1, satellite)
		time.Sleep(time.Minute)
		if a.Stats().Opened != 2 {
			w.Errorf("%+v", a.Stats())
		}
	})
}

func TestACloneIsRefusedWhileTheOriginalAnswers(t *testing.T) {
	inWorld(t, func(w *world) {
		power := &path{}
		original := w.connect(5, power)
		for incarnation := uint64(4); incarnation <= 6; incarnation++ {
			err := w.end(w.start(incarnation, &path{}))
			if !errors.Is(err, ErrClone) || !strings.Contains(fmt.Sprint(err), "if this machine is a copy") {
				w.Errorf("incarnation %d: %v", incarnation, err)
			}
		}
		if s := original.Stats(); s.Opened != 2 || s.Up != 2 {
			w.Errorf("the original was disturbed: %+v", s)
		}

		power.flushes.Add(1)
		original.Leave()
		restarted := w.start(9, &path{})
		w.within(2*probeTimeout+time.Second, "links after a power loss", restarted.linked)
		restarted.Leave()
		if err := w.end(w.start(6, &path{})); err != (Superseded{9}) {
			w.Errorf("an earlier incarnation: %v", err)
		}
	})
}

func TestARemovedWorkerEndsWithinSeconds(t *testing.T) {
	for name, record := range map[string]*orrerypb.WorkerRecord{
		"removed":  {Name: "w1", Admission: 7, KeyHash: testKey.Hash(), RemovedNs: 1},
		"replaced": {Name: "w1", Admission: 8, KeyHash: NewKey().Hash()},
	} {
		inWorld(t, func(w *world) {
			a := w.connect(1, &path{})
			w.setWorkers(record)
			w.s2.Send(actors.Address{Member: "w1", Actor: actors.RosterName}, &orrerypb.LeaderKnown{})
			a.Send(dispatcher, heartbeat)
			err := w.end(a)
			if !errors.Is(err, ErrRemoved) || a.Stats().Received > 0 || count[*orrerypb.Heartbeat](&w.posted) > 0 {
				w.Errorf("%s: %v, %+v", name, err, a.Stats())
			}
		})
	}
}

func TestAWorkerOutwaitsWhatMayPass(t *testing.T) {
	for want, set := range map[string]func(*world, bool){
		"catching up":                 func(w *world, on bool) { w.lags.Store(on) },
		"another member has the name": func(w *world, on bool) { w.nameTaken.Store(on) },
		"does not know the key": func(w *world, on bool) {
			w.setWorkers(&orrerypb.WorkerRecord{
				Name:      "w1",
				Admission: 7,
				KeyHash:   map[bool]Key{false: testKey, true: "other"}[on].Hash(),
			})
		},
	} {
		inWorld(t, func(w *world) {
			set(w, true)
			a := w.start(1, &path{})
			time.Sleep(time.Minute)
			log := a.log.String()
			if strings.Count(log, "\n") != 1 || !strings.Contains(log, want) || w.applied.Load() > 0 {
				w.Errorf("%d applications, want none and one line with %q:\n%s", w.applied.Load(), want, log)
			}
			set(w, false)
			w.within(maxPause+time.Second, "links", a.linked)
		})
	}
}

func TestLinksFollowTheGossip(t *testing.T) {
	inWorld(t, func(w *world) {
		alone := map[string]bool{"s1": true}
		w.s1.SetCluster("c1", alone)
		a := w.start(1, &path{})
		w.within(time.Second, "one link", func() bool { return len(a.Servers()) == 1 })
		w.s1.SetCluster("c1", map[string]bool{"s1": true, "s2": true})
		w.within(time.Second, "a link to the new server", a.linked)

		w.s2.Close()
		w.s1.SetCluster("c1", alone)
		time.Sleep(time.Minute)
		before := a.Stats()
		time.Sleep(time.Minute)
		if a.Stats() != before {
			w.Errorf("it dials a server that has left: %+v", a.Stats())
		}

		w.nameTaken.Store(true)
		w.s1.SetCluster("c1", alone)
		if w.s1.Stats().Up > 0 || w.s1.Send(actors.Address{Member: "w1"}, heartbeat) {
			w.Error("the worker keeps the name of a member")
		}
	})
}

func TestHeartbeatsOvertakeOutputOnASlowLine(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{perByte: 8 * time.Microsecond}) // 1 Mbit/s
		request := func(to http.RoundTripper, body []byte) error {
			r, _ := http.NewRequestWithContext(w.Context(), http.MethodPut, "/", bytes.NewReader(body))
			response, err := to.RoundTrip(r)
			if err == nil {
				_, err = io.Copy(io.Discard, response.Body)
			}
			return err
		}
		toWorker, _ := w.s2.RoundTripper("w1")
		for range 10 {
			go request(toWorker, nil)
		}
		uploaded := make(chan error, 1)
		go func() { uploaded <- request(a.RoundTripper("s2"), make([]byte, 512<<10)) }()
		for range 1000 {
			a.Send(dispatcher, &orrerypb.AttemptDone{
				Member:      "w1",
				Incarnation: 1,
				Result:      &orrerypb.Result{Output: make([]byte, 100)},
			})
		}
		began := time.Now()
		for n := 1; n < 10 || (len(uploaded) == 0 && time.Since(began) < 2*time.Minute); n++ {
			a.Send(dispatcher, heartbeat)
			w.within(3*time.Second, "a heartbeat", func() bool { return count[*orrerypb.Heartbeat](&w.posted) == n })
		}
		results := count[*orrerypb.AttemptDone](&w.posted)
		if len(uploaded) == 0 || <-uploaded != nil || results != 1000 || a.Stats().Opened != 2 {
			w.Errorf("the upload has failed, or not all results have arrived: %d, %+v", results, a.Stats())
		}
	})
}

func TestRequestsLeaveNothingBehind(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{perByte: time.Microsecond})
		toWorker, _ := w.s2.RoundTripper("w1")
		idle := goleak.IgnoreCurrent()
		for i := range 6 {
			for _, to := range []http.RoundTripper{toWorker, a.RoundTripper("s2")} {
				r, _ := http.NewRequest(http.MethodGet, "/", nil)
				response, err := to.RoundTrip(r) // while the rest of the last response arrives
				if err != nil {
					w.Fatal(err)
				}
				response.Body.Close()
			}
			time.Sleep(time.Duration(i) * time.Second)
		}
		goleak.VerifyNone(w, idle)
	})
}

func TestAFloodIsSlowedAndBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{})
		const flood = 3 * maxQueued
		for range flood {
			a.Send(dispatcher, &orrerypb.AttemptStarted{Member: "w1", Incarnation: 1})
		}
		a.Send(dispatcher, heartbeat)
		time.Sleep(time.Second)
		if n := count[*orrerypb.AttemptStarted](&w.posted); n > 2*bytesPerSecond/costFrame {
			w.Errorf("%d messages in the first second", n)
		}
		w.within(time.Second, "the heartbeat", func() bool { return count[*orrerypb.Heartbeat](&w.posted) == 1 })
		time.Sleep(time.Minute)
		s := a.Stats()
		if s.Opened != 2 || s.Dropped == 0 || int(s.Dropped)+count[*orrerypb.AttemptStarted](&w.posted) != flood {
			w.Errorf("%+v\n%s", s, a.log.String())
		}
	})
}

func TestBookingsOverTheLimitAreDroppedAndTheLinkStays(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{})
		book := &orrerypb.Request_Book{
			Book: &orrerypb.BookRequest{Name: "import", Member: "w1", Key: job.FileKey(nil)},
		}
		passed := 0
		for _, want := range []int{bookingBurst, bookingsPerSecond} {
			for range 2 * bookingBurst {
				a.Send(
					actors.Address{Member: "s2", Actor: actors.GatewayName},
					&orrerypb.ClientRequest{Member: "w1", Incarnation: 1, Request: &orrerypb.Request{Body: book}},
				)
			}
			time.Sleep(time.Second)
			if passed += want; count[*orrerypb.ClientRequest](&w.posted) != passed {
				w.Errorf("%d bookings have passed, want %d", count[*orrerypb.ClientRequest](&w.posted), passed)
			}
		}
		if s := w.s2.Stats(); s.Opened != 1 || int(s.Dropped) != 4*bookingBurst-passed {
			w.Errorf("%+v", s)
		}
	})
}

func TestAMalformedFrameClosesTheLink(t *testing.T) {
	inWorld(t, func(w *world) {
		a := w.connect(1, &path{})
		for name, f := range map[string]frame{
			"an unknown kind":   {kind: 99},
			"no envelope":       {kind: kindEnvelope, content: []byte("hello")},
			"too long":          {kind: kindPing, content: make([]byte, 5<<20)},
			"a long profile":    {kind: kindState, content: marshal(Profile{Version: strings.Repeat("1", maxProfile)})},
			"a part of yamux's": {kind: kindRequests, content: []byte{0: 1, sessionHeader: 0}},
			"a ping of yamux": {
				kind:    kindRequests,
				content: []byte{0: 1, sessionHeader + 1: muxPing, sessionHeader + muxHeader - 1: 0},
			},
		} {
			c, _ := a.find("s2")
			c.push(laneMessages, f.kind, f.content)
			w.within(time.Second, name, func() bool { return w.violations.Swap(0) == 1 })
			time.Sleep(2 * maxPause)
		}
	})
}

func TestALaneCarriesFramesOfAnySize(t *testing.T) {
	for size := maxChunk - 3*frameHeader; size < maxChunk+frameHeader; size++ {
		var out outbox
		var in inbox
		sent := [][]byte{bytes.Repeat([]byte{1}, size), {}, bytes.Repeat([]byte{2}, 3*size), {3}}
		for _, content := range sent {
			out.push(frame{kindEnvelope, []byte("late"), time.Time{}})
			out.push(frame{kindRequests, content, time.Time{}})
		}
		for chunk, _ := out.fill(nil, time.Now()); len(chunk) > 0; chunk, _ = out.fill(chunk[:0], time.Now()) {
			_ = in.add(chunk, func(_ kind, content []byte) error {
				if len(chunk) > maxChunk || !bytes.Equal(content, sent[0]) {
					t.Fatalf("size %d: got %d bytes, want %d", size, len(content), len(sent[0]))
				}
				sent = sent[1:]
				return nil
			})
		}
		if len(sent) > 0 || in != nil || out.bytes != 0 {
			t.Errorf("size %d: %d frames are missing", size, len(sent))
		}
	}
}
