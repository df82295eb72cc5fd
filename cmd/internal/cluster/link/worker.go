package link

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// WorkerConfig configures a worker. Its functions must not call the worker.
type WorkerConfig struct {
	URL     *url.URL                              // of the API of any member
	Roots   *x509.CertPool                        // nil: the system's
	Proxy   func(*http.Request) (*url.URL, error) // as in [http.Transport]; nil: none
	Network network.Network
	Log     *slog.Logger

	// ReadRoots replaces Roots before each dial. After an error, the last ones stay in use. It may be nil.
	ReadRoots func() (*x509.CertPool, error)

	Name        string
	Incarnation uint64
	Key         Key
	Profile     Profile

	// Origin describes the data directory, for each request. It may be nil.
	Origin func() lineage.Origin

	// Token returns the token for an admission. It is called only when one is needed.
	Token func() (string, error)

	// Admission is the latest that Admitted was called with, in any incarnation. That is called before anything arrives
	// under a new one; its error ends [Worker.Run]. It may be nil.
	Admission Admission
	Admitted  func(Admission) error

	// Post sends a message to an actor of this worker: those of the servers, and MemberChanged for the servers and for
	// the worker itself. It must not block.
	Post func(to string, msg any)

	HTTP http.Handler // for the requests of servers; may be nil

	Bandwidth int64 // that output may use, in bytes a second; 0: no limit
}

// ErrRemoved says that a worker's key is void forever.
var ErrRemoved = errors.New("this worker was removed from the cluster")

// ErrReleased says that a worker's key is void because it has given it up, or was away for too long. It may apply again
// with a new key.
var ErrReleased = errors.New("the cluster has forgotten this worker")

// ErrClone says that another process has the worker's key, and answers.
var ErrClone = errors.New("another agent is connected with the same key")

// Superseded says that the servers accept only an incarnation above Latest.
type Superseded struct{ Latest uint64 }

func (s Superseded) Error() string {
	return fmt.Sprintf("another agent has used the key of this worker, with incarnation %d", s.Latest)
}

// Worker is a worker's end of its links to all servers. It is an [actors.Membership], and safe for concurrent use.
type Worker struct {
	cfg      WorkerConfig
	client   *http.Client
	process  string
	counts   counts
	uplink   *uplink
	ctx      context.Context // its cause is why Run ends
	stop     context.CancelCauseFunc
	wg       sync.WaitGroup // of the loops
	cutOff   chan struct{}  // a link has gone down
	checkNow chan struct{}

	mu        sync.Mutex
	profile   Profile
	outlook   outlook
	admission Admission
	remote    placement.Remote
	named     map[string]bool      // the servers in the latest view
	servers   map[string]*server   // that are being dialled
	reported  map[Reason]time.Time // when each was last logged

	fastestDial time.Duration
	heldAt      time.Time // when a server last may have counted this process as the worker; zero: never
}

// NewWorker returns a worker that does nothing before [Worker.Run].
func NewWorker(cfg WorkerConfig) *Worker {
	if cfg.HTTP == nil {
		cfg.HTTP = http.NotFoundHandler()
	}
	w := &Worker{
		cfg:         cfg,
		process:     rand.Text(),
		cutOff:      make(chan struct{}, 1),
		checkNow:    make(chan struct{}, 1),
		outlook:     outlook{roots: cfg.Roots},
		fastestDial: dialTimeout,
		uplink:      newUplink(cfg.Bandwidth),
		profile:     cfg.Profile,
		admission:   cfg.Admission,
		servers:     map[string]*server{},
		reported:    map[Reason]time.Time{},
	}
	w.client = newClient(w)
	w.ctx, w.stop = context.WithCancelCause(context.Background())
	return w
}

// Run gets the worker admitted and keeps its links up. It returns nil when ctx ends or the worker leaves. An error is
// final: [ErrRemoved], [ErrReleased], [ErrClone], a [Superseded], or one line with the cause and the cure.
// Call it once.
func (w *Worker) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, w.Leave)()
	if w.cfg.URL.Scheme == "https" { // otherwise it is on loopback
		w.wg.Go(w.checkLoop)
	}
	w.discoverLoop()
	w.wg.Wait()
	why := context.Cause(w.ctx)
	if errors.Is(why, ErrClone) {
		w.yield(ctx)
	}
	if errors.Is(why, errClosed) {
		return nil
	}
	return why
}

// yieldFor is how long a refused process stays away from the servers that had accepted it. They keep its place for
// [lineage.Hold]. The rest lets the other process dial, restart with a later incarnation, and dial again.
const yieldFor = lineage.Hold + 15*time.Second

// yield delays the exit of a process that one server has refused as a clone, while another had accepted it. After an
// immediate restart, it would take that server again, and neither process might ever reach the leader.
func (w *Worker) yield(ctx context.Context) {
	w.mu.Lock()
	left := time.Until(w.heldAt.Add(yieldFor))
	w.mu.Unlock()
	if left <= 0 {
		return
	}
	w.cfg.Log.Warn("another agent has the key of this worker: exiting once that one can have reached all servers",
		"in", left.Round(time.Second))
	select {
	case <-time.After(left):
	case <-ctx.Done():
	}
}

// Leave closes the links. The cluster lists the worker as failed until it returns or is removed.
func (w *Worker) Leave() { w.stop(errClosed) }

// Profile returns the current profile.
func (w *Worker) Profile() Profile {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.profile
}

// Update changes the profile, and sends it to the servers. The result must pass [Profile.Check]. It does not block.
func (w *Worker) Update(change func(*Profile)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.profile)
	w.postSelf()
	w.sendProfile()
}

// sendProfile sends the profile on all links. The lock must be held.
func (w *Worker) sendProfile() {
	for _, s := range w.servers {
		if s.conn != nil {
			s.conn.push(laneUrgent, kindState, marshal(w.profile))
		}
	}
}

// SetTags replaces the worker's own tags.
func (w *Worker) SetTags(tags map[string]string) { w.Update(func(p *Profile) { p.Tags = tags }) }

// postSelf reports the worker's tags to its Roster, as the servers see them. The lock must be held.
func (w *Worker) postSelf() {
	self := actors.Member{
		Name:        w.cfg.Name,
		Incarnation: w.cfg.Incarnation,
		Status:      placement.MemberAlive,
		Tags:        w.remote.WithTags(w.profile.Tags),
	}
	w.cfg.Post(actors.RosterName, actors.MemberChanged{Member: self})
}

// Servers returns the servers whose link is up, sorted.
func (w *Worker) Servers() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.up()
}

// up is Servers for a holder of the lock.
func (w *Worker) up() (names []string) {
	for name, s := range w.servers {
		if s.view != nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// find returns the link to a server.
func (w *Worker) find(name string) (*conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.servers[name]; s != nil && s.view != nil {
		return s.conn, nil
	}
	return nil, fmt.Errorf("no link to %s", name)
}

// Send sends a message to an actor of a server, or drops it. It never blocks.
func (w *Worker) Send(to actors.Address, msg proto.Message) {
	e := &orrerypb.Envelope{
		FromMember:      w.cfg.Name,
		FromIncarnation: w.cfg.Incarnation,
		ToMember:        to.Member,
		ToActor:         to.Actor,
	}
	if c, err := w.find(to.Member); err != nil {
		w.counts.dropped.Add(1)
	} else if err := c.send(e, msg); err != nil {
		w.cfg.Log.Error("cannot send a message", "member", to.Member, "error", err)
	}
}

// RoundTripper sends requests to a server.
func (w *Worker) RoundTripper(server string) http.RoundTripper {
	return roundTripper(func() (*conn, error) { return w.find(server) })
}

// Stats returns the current counters.
func (w *Worker) Stats() Stats { return w.counts.stats(len(w.Servers())) }
