package recording

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	lab "github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/store"
)

func TestMain(m *testing.M) { lab.NoLeaks(m) }

// alone is the world of a member without any input or output.
type alone struct{ nopPort }

func (alone) Self() string                           { return "m1" }
func (alone) Incarnation() uint64                    { return 7 }
func (alone) Now() time.Time                         { return time.Now() }
func (alone) Boot() time.Duration                    { return time.Hour }
func (alone) Send(actors.Address, any)               {}
func (alone) After(time.Duration, any) (stop func()) { return func() {} }
func (alone) Emit(any)                               {}
func (alone) Chance(string) bool                     { return false }
func (alone) Knob(string) bool                       { return false }

// reading is an actor whose snapshot the log is reading.
type reading struct {
	actors.Actor
	of *store.Snapshot
}

// busy makes a checkpoint fail, after which recording must continue as before.
func (a *recorded) busy(t *testing.T) {
	is := a.actor
	a.actor = &reading{of: &store.Snapshot{}}
	if err := a.recorder.Checkpoint(); !errors.Is(err, ErrBusy) {
		t.Errorf("error %v for a checkpoint while the log reads a snapshot", err)
	}
	a.actor = is
}

// A ring keeps the last part of a life, and that part replays.
func TestTheEndOfALifeIsKept(t *testing.T) {
	const limit, lasts = 60_000, 100
	dir := t.TempDir()
	ends := time.Time{}
	steps := uint64(0)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ring, err := OpenRing(dir, limit)
		if err != nil {
			t.Fatal(err)
		}
		defer ring.Close()
		recorder, world := New(Config{Member: "m1", Incarnation: 7, Sink: ring}), alone{}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- ring.Keep(ctx, recorder) }()
		for _, a := range recorder.Actors(actors.Ports{
			Supervisor: world,
			Membership: world,
			Roster:     actors.RosterBoot{Member: actors.Member{Name: "m1", Incarnation: 7}},
		}) {
			a.New(world).Receive(actors.Start{})
		}
		roster := recorder.actorOf(actors.RosterName)
		for i := range lasts {
			for j := range 40 {
				roster.Receive(actors.MemberChanged{
					Member: actors.Member{
						Name:        fmt.Sprintf("m%d", i),
						Incarnation: uint64(j),
						Tags:        map[string]string{"a": string(random(20 + i))},
					},
				})
			}
			if i == lasts/10 {
				recorder.buffer.setDropping(true) // as if the disk were too slow
			}
			if i == lasts/4 {
				roster.busy(t)
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if recorder.Pending() > 0 || recorder.buffer.dropping() {
				t.Fatalf("after %d s %d bytes wait, and more is dropped: %t",
					i, recorder.Pending(), recorder.buffer.dropping())
			}
		}
		roster.Receive(actors.RosterWanted{})
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if about := ring.About(); about.Bytes > limit || about.Bytes < limit/2 || !about.Since.After(began) {
			t.Errorf("the ring has %+v of a life since %v", about, began)
		}
		ends, steps = time.Now(), recorder.steps.Load()
	})
	parts, err := Load([]string{dir})
	if err != nil {
		t.Fatal(err)
	}
	last, acts := uint64(0), 0
	out, err := Lives(parts)[0].Replay(Options{
		Each: func(s Step) bool { last = s.N; acts += len(s.Acts); return true },
	})
	if err != nil || out.Difference != nil || out.Cut != 0 ||
		!parts[0].Header.Local || acts == 0 || last != steps || !out.To.Equal(ends) {
		t.Errorf("it replays to step %d of %d: %+v, %v", last, steps, out, err)
	}
}
