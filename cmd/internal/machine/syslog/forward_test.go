package syslog

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/leodido/go-syslog/v4/rfc5424"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

// logLines receives what a Forwarder logs.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func (l logLines) await(t *testing.T, part string) {
	t.Helper()
	for {
		select {
		case line := <-l:
			if strings.Contains(line, part) {
				return
			}
		case <-time.After(time.Minute):
			t.Fatalf("the log never said %q", part)
		}
	}
}

// receiver listens with TLS, and returns a Forwarder that trusts it. Its connections wait for accept.
func receiver(t *testing.T) (f *Forwarder, log logLines, accept func(tls.ClientAuthType) *tls.Conn) {
	source := httptest.NewTLSServer(nil) // for its certificate
	source.Close()
	roots := x509.NewCertPool()
	roots.AddCert(source.Certificate())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	address, err := ParseAddress("tls://" + l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	log = make(logLines, 100)
	f = Forward(
		Receiver{address, network.System(), func() (*tls.Config, error) { return &tls.Config{RootCAs: roots}, nil }},
		slog.New(slog.NewTextHandler(log, nil)),
	)
	return f, log, func(auth tls.ClientAuthType) *tls.Conn {
		_ = l.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute))
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		return tls.Server(conn, &tls.Config{Certificates: source.TLS.Certificates, ClientAuth: auth})
	}
}

func send(f *Forwarder, text string) {
	f.Send(Header{Facility: 13, Severity: Info, At: time.Now(), App: "an app", Kind: "audit"}, []byte(text))
}

func expect(t *testing.T, from *bufio.Reader, text string) {
	t.Helper()
	var length int
	if _, err := fmt.Fscanf(from, "%d ", &length); err != nil {
		t.Fatal(err)
	}
	raw := make([]byte, length)
	_, _ = io.ReadFull(from, raw)
	parsed, err := rfc5424.NewParser().Parse(raw)
	if err != nil {
		t.Fatalf("%q: %v", raw, err)
	}
	m := parsed.(*rfc5424.SyslogMessage)
	if *m.Message != text || *m.Priority != 110 || *m.Appname != "an_app" || *m.MsgID != "audit" {
		t.Fatalf("got %q, want the text %q", raw, text)
	}
}

func TestNothingIsLostWhenTheReceiverRestarts(t *testing.T) {
	f, _, accept := receiver(t)
	send(f, "first")
	conn := accept(tls.NoClientCert)
	expect(t, bufio.NewReader(conn), "first")
	_ = conn.CloseWrite()
	if _, err := io.Copy(io.Discard, conn); err != nil { // until the Forwarder has noticed
		t.Fatal(err)
	}
	send(f, "second")
	send(f, "third")
	go f.Close(time.Minute)
	from := bufio.NewReader(accept(tls.NoClientCert))
	expect(t, from, "second")
	expect(t, from, "third")
}

func TestMessagesWaitWhileTheCertificateIsRejected(t *testing.T) {
	f, log, accept := receiver(t)
	defer f.Close(0)
	send(f, "kept")
	_ = accept(tls.RequireAnyClientCert).Handshake()
	log.await(t, "certificate required")
	expect(t, bufio.NewReader(accept(tls.NoClientCert)), "kept")
	log.await(t, "is back")
}

func TestWhatIsDroppedIsCounted(t *testing.T) {
	f, log, _ := receiver(t) // which never answers
	for range maxQueued + 5 {
		send(f, "x")
	}
	log.await(t, "dropping new ones")
	f.Close(0)
	log.await(t, fmt.Sprintf("count=%d", maxQueued+5))
}

func TestAddresses(t *testing.T) {
	for text, port := range map[string]string{
		"tls://siem":       "6514",
		"tcp://siem":       "514",
		"tcp://[::1]:601":  "601",
		"siem:514":         "",
		"udp://siem":       "",
		"tls://":           "",
		"tls://siem/path":  "",
		"tls://user@siem":  "",
		"tls://siem:70000": "",
	} {
		if u, err := ParseAddress(text); (err == nil) != (port != "") || (err == nil && Port(u) != port) {
			t.Errorf("%s: got %v, %v, want port %q", text, u, err, port)
		}
	}
}
