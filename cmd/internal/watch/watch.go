// Package watch implements [actors.Sources]: it reads folders, and listens to NATS JetStream, Kafka
// and RabbitMQ, one file each. It decides nothing: the Watcher says what is booked and acknowledged.
package watch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// brokerTimeout limits connecting, and each request to a broker.
	brokerTimeout = 8 * time.Second

	// checkEvery is how often a quiet subscription checks that its broker is still there, and how
	// often it tells the broker that a message is still being held.
	checkEvery = 5 * time.Second
)

// Config configures the sources of a member.
type Config struct {
	Network network.Network
	Vault   *vault.Vault  // opens the secrets of triggers, and seals those of messages
	Dir     string        // keeps when files have arrived; it is created in a folder that exists
	RunAs   string        // folders and certificates are read with this user's permissions; "": the agent's
	Cluster func() string // its id, which keeps the subscriptions of clusters apart
	Deliver func(msg any) // to the Watcher; must not block

	// Upgraded is since when the member has run release 1.1.0 or later, which reads all streams of a NATS subject.
	Upgraded time.Time

	stallsAfter time.Duration // for tests; 0: kafkaStallsAfter
	aliveEvery  time.Duration // for tests; 0: natsAliveEvery
	goneAfter   time.Duration // for tests; 0: natsGoneAfter
}

// Sources implements [actors.Sources]. No method blocks, except Stop.
type Sources struct {
	cfg       Config
	listeners sync.WaitGroup
	keeping   sync.WaitGroup
	running   context.Context // until Stop
	stop      context.CancelFunc

	mu            sync.Mutex
	subscriptions map[uint64]*subscription
	scans         map[uint64]*series
	keepers       []*keeper

	caughtUp sync.Map // see subscription
}

// New returns sources that watch nothing yet.
func New(cfg Config) *Sources {
	running, stop := context.WithCancel(context.Background())
	return &Sources{
		cfg:           cfg,
		running:       running,
		stop:          stop,
		subscriptions: map[uint64]*subscription{},
		scans:         map[uint64]*series{},
	}
}

// broker runs a subscription until it fails or ctx ends. It never returns nil.
type broker func(ctx context.Context, s *subscription, o *option.Values) error

// subscription is one Listen.
type subscription struct {
	Config
	ref     uint64
	trigger *orrerypb.WatchedTrigger
	acked   chan struct{}
	cancel  context.CancelFunc
	keeper  *keeper // of its queue; may be nil

	// caughtUp has a key for each queue in doubt from which the member has got a new message. Only restores add any.
	caughtUp *sync.Map

	masks    *strings.Replacer // of its secrets
	reported any               // see report
}

// Listen implements [actors.Sources].
func (s *Sources) Listen(ref uint64, trigger *orrerypb.WatchedTrigger) {
	ctx, cancel := context.WithCancel(s.running)
	sub := &subscription{Config: s.cfg, ref: ref, trigger: trigger, acked: make(chan struct{}, 1), cancel: cancel}
	sub.caughtUp = &s.caughtUp
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subscriptions[ref], sub.keeper = sub, s.keeperOf(trigger)
	s.listeners.Go(func() {
		err := sub.run(ctx)
		if ctx.Err() == nil {
			s.cfg.Deliver(actors.ListenEnded{Ref: ref, Err: err.Error()})
		}
	})
}

// Ack implements [actors.Sources].
func (s *Sources) Ack(ref uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.subscriptions[ref]; sub != nil && len(sub.acked) == 0 {
		sub.acked <- struct{}{}
	}
}

// Close implements [actors.Sources].
func (s *Sources) Close(ref uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub := s.subscriptions[ref]; sub != nil {
		sub.cancel()
	}
	delete(s.subscriptions, ref)
	delete(s.scans, ref)
}

// Stop ends all subscriptions and waits for them. It does not wait for scans, which may hang.
func (s *Sources) Stop() {
	s.stop()
	s.mu.Lock()
	clear(s.scans)
	s.mu.Unlock()
	s.listeners.Wait()
	s.keeping.Wait()
}

// run returns an error without secrets.
func (s *subscription) run(ctx context.Context) error {
	listen := brokers[s.trigger.GetTrigger().GetKind()]
	if listen == nil {
		return errors.New("this member cannot listen to such a broker; upgrade it")
	}
	o, err := s.options()
	if err != nil {
		return err
	}
	return errors.New(s.withoutSecrets(listen(ctx, s, o)))
}

// options returns the trigger's options with the values of their secrets, and sets RunAs and masks. Its errors
// have no secrets.
func (s *subscription) options() (_ *option.Values, err error) {
	s.RunAs, err = wire.ToConfinement(s.trigger.GetConfinement()).RunAs(s.RunAs)
	if err != nil {
		return nil, err
	}
	t := job.Trigger{Kind: s.trigger.GetTrigger().GetKind(), Options: s.trigger.GetTrigger().GetOptions()}
	set, _ := option.OfTrigger(t.Kind) // each broker has them
	secrets, masks := map[string]string{}, []string{}
	for name, sealed := range s.trigger.GetSecrets() {
		if len(sealed) == 0 {
			return nil, fmt.Errorf("secret %q is not available to this job", name)
		}
		value, err := s.Vault.Open(name, sealed)
		if err != nil {
			return nil, err
		}
		secrets[name] = value
		if value != "" {
			masks = append(masks, value, option.Redacted)
		}
	}
	options, err := option.FillSecrets(t.Kind, t.Options, secrets)
	if err != nil {
		return nil, option.AdviseScope(err, s.trigger.GetConfinement().GetScope())
	}
	s.masks = strings.NewReplacer(masks...)
	return set.Read(options), nil
}

func (s *subscription) withoutSecrets(err error) string {
	if malformed := (*url.Error)(nil); errors.As(err, &malformed) { // its text has the password
		return "url: malformed"
	}
	return s.masks.Replace(err.Error())
}

// report tells the Watcher that the subscription works, or why it may miss messages, unless that is what it said last.
func (s *subscription) report(problem error) {
	var state any = actors.Listening{Ref: s.ref}
	if problem != nil {
		state = actors.ListenStalled{Ref: s.ref, Err: s.withoutSecrets(problem)}
	}
	if state != s.reported {
		s.reported = state
		s.Deliver(state)
	}
}

// message is what a broker delivered.
type message struct {
	id     string // the same for each delivery, and for no other message
	source string // names it for users
	body   []byte

	counted  bool // see [actors.MessageArrived], as for the next two
	stored   time.Time
	isNew    bool
	formerID string // under which a member of release 1.0.0 may have booked it; "": the same
}

// plausible returns the time that a publisher has given a message, or zero if it is missing or cannot be true, as with
// a wrong unit. Clocks may differ by a minute.
func plausible(stored time.Time) time.Time {
	if stored.Unix() <= 0 || time.Until(stored) > time.Minute {
		return time.Time{}
	}
	return stored
}

// keyOf returns the key of the booking for a message's id, or "" for none.
func keyOf(id string) string {
	if id != "" && job.CheckBookingKey(id) != nil {
		return fmt.Sprintf("message-%.16x", sha256.Sum256([]byte(id)))
	}
	return id
}

// book hands a message to the Watcher, and returns nil once it is booked. For hold, see await.
func (s *subscription) book(ctx context.Context, m message, hold func() error) error {
	params := wire.ToParams(s.trigger.GetParams())
	values, err := params.Extract(m.body)
	var given job.Given
	if err != nil {
		given = job.Unfit(err)
	} else if given, err = params.Seal(values, s.Vault.Seal); err != nil {
		return err
	}
	s.Deliver(actors.MessageArrived{
		Ref:      s.ref,
		Key:      keyOf(m.id),
		OtherKey: keyOf(m.formerID),
		Source:   strings.ToValidUTF8(m.source, "?"),
		Given:    given,
		Counted:  m.counted,
		Body:     s.Vault.KeepBody(m.body, params, len(values)),
		Stored:   m.stored,
		IsNew:    m.isNew,
	})
	return await(ctx, s.acked, hold)
}

// await returns nil once it has received a signal. Meanwhile it calls hold every checkEvery, and returns its error.
func await(ctx context.Context, signal <-chan struct{}, hold func() error) error {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-signal:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			if err := hold(); err != nil {
				return err
			}
		}
	}
}

var notInGroupName = regexp.MustCompile(`[^\w-]+`)

// group returns the name under which members share the messages of a topic. Edits of the job keep it.
func (s *subscription) group(topic string) string { return s.groupIn(s.Cluster(), topic) }

// groupIn returns the name that the job's group has in some cluster.
func (s *subscription) groupIn(cluster, topic string) string {
	return s.groupPrefix() + groupIdentity(cluster, s.trigger.GetUid(), topic)
}

func groupIdentity(cluster string, uid uint64, topic string) string {
	identity := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", cluster, uid, topic))
	return hex.EncodeToString(identity[:4])
}

// groupPrefix begins the groups of all jobs that were created with this name. A rename keeps it.
func (s *subscription) groupPrefix() string {
	return "orrery-" + notInGroupName.ReplaceAllString(cmp.Or(s.trigger.GetFirstName(), s.trigger.GetJob()), "_") + "-"
}

// start returns where a group begins that the broker does not know, or has forgotten.
func start(sinceNs int64) time.Time {
	return time.Unix(0, max(sinceNs, time.Now().Add(-actors.MaxSourceAge).UnixNano()))
}

func (s *subscription) readTLS(o *option.Values, noVerify string) task.TLS {
	return task.ReadTLS(o, noVerify, &supervisorpb.Settings{RunAs: s.RunAs})
}

// dial opens a connection that closes a second after ctx ends, so that no library waits for a
// silent broker, but each can disconnect cleanly.
func (s *subscription) dial(ctx context.Context, address string) (net.Conn, error) {
	limited, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	conn, err := s.Network.Dial(limited, address)
	if err == nil {
		context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, func() { conn.Close() }) })
	}
	return conn, err
}
