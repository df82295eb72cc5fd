// Package recordingtest records simulated clusters, for tests of code that reads recordings.
package recordingtest

import (
	"bytes"
	"errors"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Record is [Cluster.Run] with infrequent checkpoints, as in production.
func Record(t testing.TB, s *scenario.Scenario, release string) (recording []byte, r *sim.Result) {
	t.Helper()
	return (&Cluster{T: t, Release: release, Every: 5_000}).Run(s)
}

// Cluster records the members of a simulated run.
type Cluster struct {
	T       testing.TB
	Release string
	Knobs   []string
	Every   int // messages between two checkpoints; 0 takes only the first checkpoint
	lives   []*life
}

// Run runs a scenario with its first seed, and returns what its members recorded.
func (c *Cluster) Run(s *scenario.Scenario) (recording []byte, r *sim.Result) {
	c.T.Helper()
	for _, k := range s.Knobs {
		c.Knobs = append(c.Knobs, k.Name)
	}
	r, err := sim.Run(s, s.Seeds.First, sim.Options{Engine: sim.Watched(c.Watch)})
	if err != nil {
		c.T.Fatal(err)
	}
	return c.Recording(), r
}

// Watch is the hook for [sim.Watched].
func (c *Cluster) Watch(member string, incarnation uint64, ports actors.Ports) []actors.Named {
	l := &life{cluster: c}
	l.recorder = recording.New(recording.Config{
		Member:      member,
		Incarnation: incarnation,
		Release:     c.Release,
		Knobs:       c.Knobs,
		Sink:        l,
	})
	c.lives = append(c.lives, l)
	all := l.recorder.Actors(ports)
	for i, a := range all {
		all[i].New = func(env actors.Env) actors.Actor { return checkpointing{a.New(env), l} }
	}
	return all
}

// Recording returns what was recorded so far.
func (c *Cluster) Recording() (all []byte) {
	c.T.Helper()
	for _, l := range c.lives {
		if err := l.recorder.Flush(); err != nil {
			c.T.Fatal(err)
		}
		all = append(all, l.written.Bytes()...)
	}
	return all
}

// life is one run of an agent, and the sink of its recorder.
type life struct {
	cluster  *Cluster
	recorder *recording.Recorder
	written  bytes.Buffer
	messages int
}

func (*life) Part() error                   { return nil }
func (l *life) Write(b []byte) (int, error) { return l.written.Write(b) }

// checkpointing wraps an actor and drives the recorder between its messages.
type checkpointing struct {
	actors.Actor
	life *life
}

func (c checkpointing) Receive(msg any) {
	l := c.life
	l.messages++
	if l.cluster.Every > 0 && l.messages%l.cluster.Every == 0 {
		if err := l.recorder.Checkpoint(); err != nil && !errors.Is(err, recording.ErrBusy) {
			l.cluster.T.Error(err)
		}
	}
	if l.recorder.Pending() > 64<<10 {
		l.recorder.Flush()
	}
	c.Actor.Receive(msg)
}
