package executor_test

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// natsServer starts a NATS server with the user bob, who may not publish to others' secrets.
func natsServer(t *testing.T, change func(*natsserver.Options)) string {
	o := &natsserver.Options{
		Host:       "127.0.0.1",
		Port:       -1,
		NoSigs:     true,
		NoLog:      true,
		MaxPayload: 1 << 10,
		JetStream:  true,
		StoreDir:   t.TempDir(),
	}
	o.Users = []*natsserver.User{{Username: "bob", Password: "hidden/1", Permissions: &natsserver.Permissions{
		Publish: &natsserver.SubjectPermission{Deny: []string{"closed.>"}},
	}}}
	if change != nil {
		change(o)
	}
	s, err := natsserver.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(within) {
		t.Fatal("the server of NATS did not start")
	}
	return s.Addr().String()
}

// silent starts a server that accepts connections and never answers.
func silent(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func TestMessagesToNATS(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	at := natsServer(t, nil)
	away := networktest.Address(t)
	mute := silent(t)
	conn, err := nats.Connect(at, nats.UserInfo("bob", "hidden/1"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sub, err := conn.SubscribeSync("open.>")
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{
		Name:     "ORDERS",
		Subjects: []string{"orders.*"},
	}); err != nil {
		t.Fatal(err)
	}
	tiny := jetstream.StreamConfig{Name: "FULL", Subjects: []string{"full"}, MaxMsgs: 1, Discard: jetstream.DiscardNew}
	if _, err := js.CreateStream(t.Context(), tiny); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), "full", nil); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		config map[string]string // with bob's password, unless it has one
		reason execution.Reason
		output string // the whole output
	}{
		{
			"sent",
			map[string]string{"url": "nats://" + at, "subject": "open.a", "message": "hello"},
			"",
			"sent 5 bytes to open.a at " + at,
		},
		{
			"the second server",
			map[string]string{"url": away + ", " + at, "subject": "open.b"},
			"",
			"sent 0 bytes to open.b at " + at,
		},
		{
			"user in the address",
			map[string]string{"url": "nats://bob:hidden%2F1@" + at, "subject": "open.c", "userName": ""},
			"",
			"sent 0 bytes to open.c at " + at,
		},
		{
			"stored",
			map[string]string{"url": at, "subject": "orders.new", "message": "hello", "jetStream": "true"},
			"",
			"stored 5 bytes to orders.new in stream ORDERS at " + at + ", sequence 1",
		},
		{
			"mandatory, with a subscriber",
			map[string]string{"url": at, "subject": "open.d", "mandatory": "true"},
			"",
			"sent 0 bytes to open.d at " + at,
		},
		{
			"mandatory, without one",
			map[string]string{"url": at, "subject": "nowhere", "mandatory": "true"},
			"exit",
			"send to nowhere at " + at + ": the subject has neither a stream nor a subscriber; set mandatory: false to ignore this",
		},
		{
			"no stream",
			map[string]string{"url": at, "subject": "nowhere", "jetStream": "true"},
			"exit",
			"store to nowhere at " + at + ": no stream has this subject",
		},
		{
			"a full stream",
			map[string]string{"url": at, "subject": "full", "jetStream": "true"},
			"exit",
			"store to full at " + at + ": API error: code=503 err_code=10077 description=maximum messages exceeded",
		},
		{
			"not allowed",
			map[string]string{"url": at, "subject": "closed.a"},
			"exit",
			"send to closed.a at " + at + `: permissions violation: Permissions Violation for Publish to "closed.a"`,
		},
		{
			"too long",
			map[string]string{"url": at, "subject": "open.a", "message": strings.Repeat("x", 1<<11)},
			"exit",
			"send to open.a at " + at + ": maximum payload exceeded",
		},
		{
			"another password",
			map[string]string{"url": at, "subject": "open.a", "password": "hidden"},
			"exit",
			"connect to " + at + ": Authorization Violation",
		},
		{
			"away",
			map[string]string{"url": "nats://me:hidden@" + away, "subject": "open.a"},
			"exit",
			"connect to " + away + ": connection refused",
		},
		{
			"silent",
			map[string]string{"url": mute, "subject": "open.a", "timeout": "200ms"},
			"timeout",
			"aborted after its timeout of 200ms: could not connect to " + mute,
		},
		{
			"no address",
			map[string]string{"url": "http://bob:hidden@host", "subject": "open.a"},
			"start_failed",
			"url: expected nats://host:port or tls:// or ws:// or wss://…",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, given := c.config["userName"]; !given {
				c.config["userName"] = "bob"
			}
			if _, given := c.config["password"]; !given && c.config["userName"] != "" {
				c.config["password"] = "hidden/1"
			}
			r := m.run(order(nextFence(), "nats", c.config))
			if r.Reason != c.reason || string(r.Output) != c.output+"\n" {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
	for _, want := range []string{"open.a hello", "open.b ", "open.c "} {
		got, err := sub.NextMsg(within)
		if err != nil || got.Subject+" "+string(got.Data) != want {
			t.Errorf("received %v, %v, want %q", got, err, want)
		}
	}
}

// A stream stores the message of an execution once, even if the first attempt missed the
// acknowledgement.
func TestJetStreamDeduplicatesRetries(t *testing.T) {
	t.Parallel()
	m, at := newMember(t), natsServer(t, func(o *natsserver.Options) { o.Users = nil })
	conn, err := nats.Connect(at)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{
		Name:     "ORDERS",
		Subjects: []string{"orders"},
	}); err != nil {
		t.Fatal(err)
	}
	first := order(1, "nats", map[string]string{"url": at, "subject": "orders", "jetStream": "yes"})
	again := order(2, "nats", first.Run.GetExecutorConfig())
	again.Run.Attempt.Execution = first.Run.Attempt.Execution
	again.Run.Attempt.N = 2
	other := order(3, "nats", first.Run.GetExecutorConfig())
	for i, want := range []string{"sequence 1\n", "already has the message, at sequence 1\n", "sequence 2\n"} {
		r := m.run([]actors.StartProcess{first, again, other}[i])
		if !r.Succeeded || !strings.HasSuffix(string(r.Output), want) {
			t.Errorf("%+v: %q, want %q", r, r.Output, want)
		}
	}
}

func TestNATSOverTLS(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate
	t.Cleanup(web.Close)
	m := newMember(t)
	at := natsServer(t, func(o *natsserver.Options) {
		o.Users = nil
		o.TLS = true
		o.TLSTimeout = within.Seconds()
		o.TLSConfig = &tls.Config{Certificates: web.TLS.Certificates}
	})
	ca := filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		url, option, value string
		output             string
	}{
		"a stranger": {
			"tls://" + at,
			"",
			"",
			"connect to " + at +
				": tls error: tls: failed to verify certificate: x509: certificate signed by unknown authority",
		},
		"a stranger, by any address": {
			at,
			"",
			"",
			"connect to " + at +
				": tls error: tls: failed to verify certificate: x509: certificate signed by unknown authority",
		},
		"its authority": {"tls://" + at, "tlsRootCAsFile", ca, "sent 0 bytes"},
		"unverified":    {at, "tlsNoVerifyPeer", "true", "sent 0 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			r := m.run(order(nextFence(), "nats", map[string]string{"url": c.url, "subject": "a", c.option: c.value}))
			if !strings.HasPrefix(string(r.Output), c.output) {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
}

// A publish in progress can be ended, and the record says why.
func TestCancelPublish(t *testing.T) {
	t.Parallel()
	m, mute := newMember(t), silent(t)
	for kind, config := range map[string]map[string]string{
		"nats":     {"url": mute, "subject": "a"},
		"kafka":    {"brokerAddress": mute, "topic": "a"},
		"rabbitmq": {"url": "amqp://" + mute, "queue.name": "a"},
	} {
		fence := nextFence()
		m.Start(order(fence, kind, config))
		m.waitStarted(execution.Fence(fence))
		m.End(execution.Fence(fence), execution.ReasonUser)
		r := m.wait(execution.Fence(fence))
		if r.Reason != execution.ReasonUser || string(r.Output) != "aborted: it was cancelled\n" {
			t.Errorf("%s: %+v: %q", kind, r, r.Output)
		}
	}
}
