package recording

import (
	"bytes"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// BenchmarkStep measures the recorder's overhead for a local message, an external one, and each answer, compressing a
// second's data at a time.
func BenchmarkStep(b *testing.B) {
	begun := &orrerypb.AttemptStarted{Attempt: &orrerypb.AttemptRef{Execution: 1 << 20, N: 1, Fence: 1 << 20}}
	for name, msg := range map[string]any{
		"inside":  actors.Letter{Message: actors.BackoffElapsed{Execution: 1 << 20}, Step: 1, Nth: 1},
		"outside": begun,
	} {
		b.Run(name, func(b *testing.B) {
			r := New(Config{Sink: &memory{}})
			a := &recorded{recorder: r, interceptor: interceptor{env: quick{}, index: 4}}
			a.actor = answering{&a.interceptor}
			r.part = 1
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				a.Receive(msg)
				if n%20_000 == 19_999 {
					r.Flush()
					r.cfg.Sink.(*memory).Reset()
				}
			}
		})
	}
}

// memory is a sink that keeps everything.
type memory struct{ bytes.Buffer }

func (*memory) Part() error { return nil }

// answering is an actor that sends one message and does nothing else.
type answering struct{ env actors.Env }

func (a answering) Receive(any) {
	a.env.Send(actors.Address{Actor: actors.StoreName}, actors.ReadJob{})
}

// quick is an Env that costs nothing.
type quick struct{ actors.Env }

func (quick) Self() string             { return "m1" }
func (quick) Now() time.Time           { return time.Time{} }
func (quick) Send(actors.Address, any) {}
