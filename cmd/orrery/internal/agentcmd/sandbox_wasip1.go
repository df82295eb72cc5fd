package agentcmd

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/tap"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Environment variables set by the sandbox.
const (
	knobsVariable = "ORRERY_SIMULATION_KNOBS" // rules to break on purpose, comma-separated

	snapshotsVariable = "ORRERY_SIMULATION_SNAPSHOTS" // log entries between snapshots; 0 or empty: the default
)

// adaptToPlatform connects the agent to the sandbox's devices. The context ends when the sandbox orders
// the agent to stop.
func adaptToPlatform(ctx context.Context, o *agent.Options) (context.Context, error) {
	s := &simulation{knobs: knobs(os.Getenv(knobsVariable))}
	var err error
	s.every, err = parseVariable(snapshotsVariable, 64)
	if err != nil {
		return nil, err
	}
	s.tap, err = network.Device(tap.Device)
	if err != nil {
		return nil, err
	}
	o.Simulation = s
	o.AwaitDisk = awaitDisk
	control, err := network.Device("control")
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	orders := make(chan agent.Order)
	o.Orders = orders
	o.Rejoin = true
	go readOrders(ctx, control, orders, stop)
	return ctx, nil
}

// awaitDisk blocks while the disk hangs, as a write does on a real machine. The sandbox cannot hold up a write, because
// that would stop all goroutines.
func awaitDisk() {
	conn, err := network.Device("disk")
	if err != nil {
		return
	}
	defer conn.Close()
	_, _ = io.Copy(io.Discard, conn)
}

func knobs(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// parseVariable parses an environment variable as an unsigned number of the given bits. It returns 0 if the variable is
// empty.
func parseVariable(variable string, bits int) (uint64, error) {
	text := os.Getenv(variable)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return 0, fmt.Errorf("%s=%s: want a number of %d bits", variable, text, bits)
	}
	return n, nil
}

// readOrders reads orders from the sandbox's control device, one for each read, until the order is to stop. It panics
// for an unknown order, which is a bug in the sandbox.
func readOrders(ctx context.Context, control net.Conn, orders chan<- agent.Order, stop func()) {
	word := make([]byte, 64)
	for ctx.Err() == nil {
		n, err := control.Read(word)
		if err != nil {
			panic(fmt.Sprintf("device control: %v", err))
		}
		switch order := string(word[:n]); order {
		case "stop":
			stop()
			return
		case "leave":
			sendOrder(ctx, orders, agent.Leave)
		case "hand over":
			sendOrder(ctx, orders, agent.HandOver)
		default:
			panic(fmt.Sprintf("device control: unknown order %q: want stop, leave or hand over", order))
		}
	}
}

// sendOrder passes an order to the agent once it is running.
func sendOrder(ctx context.Context, orders chan<- agent.Order, order agent.Order) {
	select {
	case orders <- order:
	case <-ctx.Done():
	}
}

// urlWriter returns nil, because the sandbox has no local clients that would read the URL of the API from a file.
func urlWriter(string) func(url string) { return nil }

// listenForReloads does nothing, because the sandbox has no clients for the socket.
func listenForReloads(context.Context, string, chan<- func(reloadResult)) error { return nil }

// SignalContext returns a context that never ends. The sandbox has no signals, and Go would busy-wait for them.
func SignalContext() context.Context { return context.Background() }

// CatchHangups returns a channel that never receives, because the sandbox has no signals.
func CatchHangups(context.Context) <-chan os.Signal { return nil }

// SurviveBrokenPipes does nothing, because the sandbox has no signals.
func SurviveBrokenPipes() {}

// BufferLog returns out itself. The simulator always reads the log, and needs the last lines of an agent that it kills.
func BufferLog(out io.Writer) (buffered io.Writer, flush func()) { return out, func() {} }

// simulation is the agent's connection to the sandbox. It reports what the agent does through the tap, a device that
// the simulator reads. The records are not buffered, so a simulated crash loses none.
type simulation struct {
	every uint64 // entries between snapshots
	knobs []string

	mu  sync.Mutex
	tap net.Conn
	buf []byte
}

var _ agent.Simulation = (*simulation)(nil)

// hostChance and hostKnob call the simulator. They return non-zero if an actor should take the named rare path, or
// break the named rule on purpose.
//
//go:wasmimport orrery chance
//go:noescape
func hostChance(what string) uint32

//go:wasmimport orrery knob
//go:noescape
func hostKnob(name string) uint32

func (*simulation) Chance(what string) bool { return hostChance(what) != 0 }
func (*simulation) Knob(name string) bool   { return hostKnob(name) != 0 }
func (s *simulation) Knobs() []string       { return s.knobs }
func (s *simulation) SnapshotEvery() uint64 { return s.every }

// record sends one record to the simulator, in a single write that the tap accepts atomically.
func (s *simulation) record(r tap.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buf = tap.Append(s.buf[:0], r)
	if _, err := s.tap.Write(s.buf); err != nil {
		panic(fmt.Sprintf("device %s: %v", tap.Device, err))
	}
}

func (s *simulation) Emitted(actor string, event any) {
	switch e := event.(type) {
	case *orrerypb.Event: // not reported: the simulator derives these events from the committed log
	case actors.Probe:
		s.record(&tap.Probe{Name: string(e)})
	case actors.StateHash:
		s.record(&tap.StateHash{Index: e.Index, Hash: e.Hash, Restored: e.Restored})
	default:
		s.record(&tap.Emitted{Actor: actor, Kind: reflect.TypeOf(event).Name(), Text: textOf(event)})
	}
}

// textOf describes an event.
func textOf(event any) string {
	switch e := event.(type) {
	case instrument.Probe:
		return e.Name
	case actors.AttemptBegun:
		return fmt.Sprintf("%s of %s", e.Attempt, e.Job)
	case actors.AttemptEnded:
		return fmt.Sprintf("%s of %s: reason %q, exit code %d", e.Attempt, e.Job, e.Result.Reason, e.Result.ExitCode)
	case actors.SessionOpened:
		return fmt.Sprintf("%s in its life %d, session %d", e.Member, e.Incarnation, e.Session)
	case actors.SessionClosed:
		return fmt.Sprintf("%s in its life %d, session %d", e.Member, e.Incarnation, e.Session)
	case actors.ScheduleUnreadable:
		return fmt.Sprintf("%s in version %d: %v", e.Job, e.Version, e.Err)
	case actors.DecisionIgnored:
		return fmt.Sprintf("job %d in version %d, head %s", e.UID, e.Version, e.Head.UTC())
	case actors.NotificationDropped:
		return fmt.Sprintf("%s of execution %d: %s", e.Notification.GetJob(), e.Notification.GetExecution(), e.Err)
	case actors.SnapshotRefused:
		return fmt.Sprintf("at %d: %v", e.Index, e.Err)
	}
	return ""
}

func (s *simulation) Committed(c store.Committed) {
	s.record(&tap.Committed{Index: c.Index, Term: c.Term, Entry: c.Entry})
}

func (s *simulation) Logged(index, term, prevTerm uint64, data []byte) {
	s.record(&tap.Logged{Index: index, Term: term, PrevTerm: prevTerm, Data: data})
}

func (s *simulation) Raft(kind raftlog.RaftEvent, term uint64, text string) {
	s.record(&tap.Raft{Kind: string(kind), Term: term, Text: text})
}
