// Package supervisor connects an agent in the sandbox to the simulated supervisor of its machine.
// It speaks the protocol of package executor with the agent's real client, and translates orders
// and answers to and from the model of processes. It never blocks.
package supervisor

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/message"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/sim/process"
)

const (
	// protocol and newest are the oldest and newest supported versions; see package executor.
	protocol = 1
	newest   = 4

	// maxOrder limits an order, in bytes. Real ones are much shorter.
	maxOrder = 64 << 20

	// maxPiece limits the pieces that are sent, in bytes.
	maxPiece = 32 << 10
)

// Port is a connection of an agent. Use New to create one.
type Port struct {
	processes *process.Supervisor
	send      func([]byte)
	unread    bytes.Buffer // an incomplete order
	greeted   bool
	closed    bool
}

// New returns the supervisor's end of a new connection. send receives the stream of answers in
// pieces of at most 32 KiB, which it may keep; an empty piece ends the stream.
func New(processes *process.Supervisor, send func([]byte)) *Port {
	return &Port{processes: processes, send: send}
}

// Receive handles the next piece of the stream of orders. After an error or a Bye, the connection
// is closed and further pieces are dropped.
func (p *Port) Receive(piece []byte) error {
	if p.closed {
		return nil
	}
	p.unread.Write(piece)
	for !p.closed {
		order, err := p.next()
		if order == nil && err == nil {
			return nil
		}
		if err == nil {
			err = p.handle(order)
		}
		if err != nil {
			p.Close()
			return fmt.Errorf("the agent's orders to its supervisor: %w", err)
		}
	}
	return nil
}

// Close closes the connection, which the agent notices. The processes keep running.
func (p *Port) Close() {
	if !p.closed {
		p.closed = true
		p.unread = bytes.Buffer{}
		p.send(nil)
	}
}

// next returns the next order, or nil if it is incomplete.
func (p *Port) next() (*supervisorpb.Order, error) {
	length, n := binary.Uvarint(p.unread.Bytes())
	switch {
	case n < 0 || length > maxOrder:
		return nil, fmt.Errorf("an order is longer than %d bytes", maxOrder)
	case n == 0 || uint64(p.unread.Len()-n) < length:
		return nil, nil
	}
	p.unread.Next(n)
	order := &supervisorpb.Order{}
	if err := proto.Unmarshal(p.unread.Next(int(length)), order); err != nil {
		return nil, fmt.Errorf("read an order: %w", err)
	}
	return order, nil
}

func (p *Port) handle(order *supervisorpb.Order) error {
	hello := order.GetHello()
	if p.greeted == (hello != nil) {
		return errors.New("want exactly one Hello, as the first order")
	}
	switch o := order.GetBody().(type) {
	case *supervisorpb.Order_Hello:
		return p.greet(hello)
	case *supervisorpb.Order_Start:
		return p.start(o.Start)
	case *supervisorpb.Order_End:
		p.processes.End(execution.Fence(o.End.GetFence()), execution.Reason(o.End.GetReason()))
	case *supervisorpb.Order_Lease:
		p.processes.SetLease(time.Duration(o.Lease.GetUntilBootNs()))
	case *supervisorpb.Order_Leased:
		p.processes.SetLeased(execution.Fence(o.Leased.GetFence()), o.Leased.GetLeased())
	case *supervisorpb.Order_Forget:
		p.processes.Forget(execution.Fence(o.Forget.GetFence()))
	case *supervisorpb.Order_Ping:
		if p.processes.Faults().StartsHang {
			break
		}
		var b bytes.Buffer
		add(&b, &supervisorpb.Answer{Body: &supervisorpb.Answer_Pong{Pong: &supervisorpb.Pong{}}})
		p.sendAll(b.Bytes())
	case *supervisorpb.Order_Bye:
		p.Close()
	}
	return nil // ignore orders of a newer protocol
}

// greet answers a Hello with the state of all processes.
func (p *Port) greet(hello *supervisorpb.Hello) error {
	if theirs := hello.GetProtocol(); theirs < protocol {
		return fmt.Errorf("it speaks protocol %d, want %d or newer", theirs, protocol)
	}
	p.greeted = true
	var b bytes.Buffer
	// Echo the agent's release, so that it sees no mismatch.
	welcome := &supervisorpb.Welcome{Protocol: min(hello.GetProtocol(), newest), Release: hello.GetRelease()}
	add(&b, &supervisorpb.Answer{Body: &supervisorpb.Answer_Welcome{Welcome: welcome}})
	for _, f := range p.processes.Found() {
		held := &supervisorpb.Held{Run: f.Run}
		if f.Ended != nil {
			held.Ended = wire.FromResult(*f.Ended)
		}
		add(&b, &supervisorpb.Answer{Body: &supervisorpb.Answer_Held{Held: held}})
	}
	add(&b, &supervisorpb.Answer{Body: &supervisorpb.Answer_Ready{Ready: &supervisorpb.Ready{}}})
	p.sendAll(b.Bytes())
	return nil
}

func (p *Port) start(o *supervisorpb.Start) error {
	if o.GetRun().GetAttempt().GetFence() == 0 || o.GetTimeoutNs() < 0 || o.GetGraceNs() < 0 {
		return fmt.Errorf("invalid start: fence %d, timeout %v, grace %v",
			o.GetRun().GetAttempt().GetFence(), time.Duration(o.GetTimeoutNs()), time.Duration(o.GetGraceNs()))
	}
	p.processes.Start(actors.StartProcess{
		Run:     o.GetRun(),
		Leased:  o.GetLeased(),
		Timeout: time.Duration(o.GetTimeoutNs()),
		Grace:   time.Duration(o.GetGraceNs()),
	})
	return nil
}

// Deliver sends the agent an [actors.ProcessStarted] or [actors.ProcessEnded]. It is dropped
// before the agent's Hello, after the end of the connection, and for forgotten processes.
func (p *Port) Deliver(msg any) {
	if !p.greeted || p.closed {
		return
	}
	var b bytes.Buffer
	switch m := msg.(type) {
	case actors.ProcessStarted:
		add(&b, &supervisorpb.Answer{
			Body: &supervisorpb.Answer_Started{Started: &supervisorpb.Started{Fence: uint64(m.Fence)}},
		})
	case actors.ProcessEnded:
		run := p.processes.Run(m.Fence)
		if run == nil {
			return
		}
		held := &supervisorpb.Held{Run: run, Ended: wire.FromResult(m.Result)}
		add(&b, &supervisorpb.Answer{Body: &supervisorpb.Answer_Ended{Ended: held}})
	case message.HealthObserved: // a real agent notices for itself that its pings get no answer
	default:
		panic(fmt.Sprintf("supervisor: %T is not a message of a supervisor", msg))
	}
	p.sendAll(b.Bytes())
}

// add appends an answer, preceded by its length.
func add(b *bytes.Buffer, answer *supervisorpb.Answer) {
	if _, err := protodelim.MarshalTo(b, answer); err != nil {
		panic("supervisor: " + err.Error()) // cannot fail: it came from a valid message
	}
}

// sendAll sends b in pieces.
func (p *Port) sendAll(b []byte) {
	for len(b) > 0 {
		n := min(len(b), maxPiece)
		p.send(b[:n:n])
		b = b[n:]
	}
}
