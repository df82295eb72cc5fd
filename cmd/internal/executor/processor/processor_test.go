package processor

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// mute is a receiver that never accepts a connection.
type mute struct{}

func (mute) String() string { return "nobody" }

func (mute) connect(ctx context.Context) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (mute) send(net.Conn, attemptOutput) error { panic("there is no connection") }

// The queue of a slow receiver is bounded, and so is the time that a stopping agent waits for it.
func TestSlowReceiver(t *testing.T) {
	var log bytes.Buffer
	f := NewForwarder(slog.New(slog.NewTextHandler(&log, nil)), spool.Open(t.TempDir(), nil), "")
	for range maxUndelivered + 2 {
		f.queue("nobody", delivery{
			run:    &orrerypb.RunAttempt{Job: "a"},
			result: execution.Result{Succeeded: true},
			to:     mute{},
		})
	}
	if n := strings.Count(log.String(), "the queue is full: 1000 attempts"); n != 2 {
		t.Errorf("%d were refused: %s", n, log.String())
	}
	f.Close(0)
	if n := strings.Count(log.String(), "output was not delivered"); n != maxUndelivered+2 {
		t.Errorf("%d were not delivered", n)
	}
	f.queue("late", delivery{run: &orrerypb.RunAttempt{Job: "a"}, to: mute{}})
	if !strings.Contains(log.String(), "the agent is stopping") || f.queues["late"] != nil {
		t.Errorf("output after Close is not logged as lost, or is queued: %s", log.String())
	}
}

// The default framing follows the port and scheme; a job can override it.
func TestSyslogFraming(t *testing.T) {
	for _, c := range []struct{ address, framing, want string }{
		{"tcp://logs", "", "hello\n"},
		{"tcp://logs:514", "", "hello\n"},
		{"tcp://logs:601", "", "5 hello"},
		{"tls://logs", "", "5 hello"},
		{"tls://logs:514", "", "5 hello"},
		{"tcp://logs", "octets", "5 hello"},
		{"tls://logs", "lines", "hello\n"},
		{"tcp://logs:5140", "lines", "hello\n"},
	} {
		config := map[string]string{"address": c.address}
		if c.framing != "" {
			config["framing"] = c.framing
		}
		to, err := newReceiver(option.ProcessorSyslog, config, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := to.(*syslogReceiver).framed([]byte("hello")); string(got) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
