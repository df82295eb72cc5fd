package link

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const testKey Key = "the key of w1"

// world has the servers s1 and s2, which know the worker w1, in virtual time. Workers dial s1, which relays to s2.
type world struct {
	*testing.T
	net        *networktest.Memory
	address    string // that workers dial
	s1, s2     *Hub
	relay      Relay
	between    path    // s1 and s2
	posted     mailbox // by s2
	violations atomic.Int64
	copies     atomic.Int64
	applied    atomic.Int64
	lags       atomic.Bool
	nameTaken  atomic.Bool
}

func inWorld(t *testing.T, test func(*world)) {
	defer runtime.GC() // two collections empty yamux's pool of timers, which belong to this bubble
	defer runtime.GC()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, net: networktest.NewMemory(), address: "127.0.0.1:1"}
		t.Cleanup(func() { time.Sleep(time.Hour) }) // slow paths run empty
		w.s1, w.s2 = w.hub("s1", func(string, any) {}), w.hub("s2", w.posted.post)
		w.setWorkers(&orrerypb.WorkerRecord{Name: "w1", Admission: 7, KeyHash: testKey.Hash()})
		w.between.Memory = w.net
		toS2 := &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return w.between.Dial(ctx, "127.0.0.1:2")
			},
		}
		w.listen("127.0.0.1:2", w.s2.ServeRelayed)
		w.listen(w.address, func(out http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodPost:
				w.applied.Add(1)
			case ServerOf(r) == "s2":
				w.relay.Pass(out, r, toS2)
			default:
				w.s1.ServeHTTP(out, r)
			}
		})
		test(w)
	})
}

func (w *world) hub(name string, post func(string, any)) *Hub {
	h := NewHub(HubConfig{
		Self: name, Incarnation: 1, Vault: vault.New([]byte("cluster")), Log: slog.New(slog.DiscardHandler), Post: post,
		CaughtUp: func() bool { return !w.lags.Load() }, IsMember: func(string) bool { return w.nameTaken.Load() },
		Violated: func(*orrerypb.WorkerRecord, string) { w.violations.Add(1) },
		Copied:   func(*orrerypb.WorkerCopy) { w.copies.Add(1) },
		HTTP:     func(_ http.ResponseWriter, r *http.Request, _ actors.Link) { _, _ = io.Copy(io.Discard, r.Body) },
	})
	h.SetCluster("c1", map[string]bool{"s1": true, "s2": true})
	w.Cleanup(func() { h.Close() })
	return h
}

func (w *world) setWorkers(all ...*orrerypb.WorkerRecord) {
	w.s1.SetWorkers(actors.WorkersChanged{Workers: all, All: true})
	w.s2.SetWorkers(actors.WorkersChanged{Workers: all, All: true})
}

func (w *world) listen(address string, h http.HandlerFunc) {
	l, err := w.net.Listen(w.Context(), address)
	if err != nil {
		w.Fatal(err)
	}
	server := &http.Server{Handler: h, ReadTimeout: time.Minute, WriteTimeout: time.Minute}
	go server.Serve(l)
	w.Cleanup(func() { server.Close() })
}

// within fails unless something holds within a time.
func (w *world) within(d time.Duration, what string, holds func() bool) {
	w.Helper()
	for end := time.Now().Add(d); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			w.Fatalf("not within %v: %s", d, what)
		}
	}
}

// agent is a running worker.
type agent struct {
	*Worker
	log   witness.Log
	ended chan error
}

func (a *agent) linked() bool { return len(a.Servers()) == 2 }

// start runs w1 behind a path. It answers each request with endless small writes.
func (w *world) start(incarnation uint64, p *path, changes ...func(*WorkerConfig)) *agent {
	a := &agent{ended: make(chan error, 1)}
	p.Memory = w.net
	cfg := WorkerConfig{
		URL: &url.URL{Scheme: "http", Host: w.address}, Network: p, Log: slog.New(slog.NewTextHandler(&a.log, nil)),
		Name: "w1", Incarnation: incarnation, Key: testKey, Admission: Admission{"c1", 7},
		Token: func() (string, error) { return "valid", nil }, Post: func(string, any) {},
		HTTP: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for http.NewResponseController(w).Flush() == nil {
				_, _ = w.Write(make([]byte, 100))
			}
		}),
	}
	for _, change := range changes {
		change(&cfg)
	}
	a.Worker = NewWorker(cfg)
	go func() { a.ended <- a.Run(w.Context()) }()
	return a
}

func (w *world) connect(incarnation uint64, p *path) *agent {
	w.Helper()
	a := w.start(incarnation, p)
	w.within(time.Second, "two links", func() bool { return a.linked() && w.s2.Stats().Up == 1 })
	return a
}

// end returns why a worker has ended, within five seconds.
func (w *world) end(a *agent) error {
	w.Helper()
	w.within(5*time.Second, "the end of the worker", func() bool { return len(a.ended) > 0 })
	return <-a.ended
}

type mailbox struct {
	mu  sync.Mutex
	all []any
}

func (m *mailbox) post(_ string, msg any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, msg)
}

func count[T any](m *mailbox) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, msg := range m.all {
		if _, is := msg.(T); is {
			n++
		}
	}
	return n
}

// path is what lies between a worker and the cluster. It buffers almost without limit.
type path struct {
	*networktest.Memory
	idle    time.Duration // after which it closes a connection; 0: never
	perByte time.Duration
	limp    atomic.Int64 // nanoseconds for each packet
	flushes atomic.Int64 // connections from before the latest lose everything, even their end
}

func (p *path) Dial(ctx context.Context, address string) (net.Conn, error) {
	far, err := p.Memory.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	time.Sleep(2 * time.Duration(p.limp.Load())) // the handshake
	own, near := net.Pipe()
	born := p.flushes.Load()
	carry := func(to, from net.Conn) {
		packets := make(chan []byte, 1<<12)
		go func() {
			defer close(packets)
			for buffer := make([]byte, 4<<10); ; {
				if p.idle > 0 {
					_ = from.SetReadDeadline(time.Now().Add(p.idle))
				}
				n, err := from.Read(buffer)
				if err != nil {
					return
				}
				packets <- append([]byte(nil), buffer[:n]...)
			}
		}()
		for packet := range packets {
			time.Sleep(time.Duration(len(packet))*p.perByte + time.Duration(p.limp.Load()))
			if p.flushes.Load() == born {
				_, _ = to.Write(packet)
			}
		}
		if p.flushes.Load() == born {
			to.Close()
		}
	}
	go carry(far, near)
	go carry(near, far)
	return own, nil
}
