package sandbox

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// engine is built from this module's sources, once for all tests.
func engine(t testing.TB) *Engine {
	t.Helper()
	longtest.Only(t)
	e, err := ready()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

var ready = sync.OnceValues(func() (*Engine, error) { return Open(context.Background(), Options{}) })

func parse(t testing.TB, text string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse("test.scenario", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func run(t *testing.T, e *Engine, text string, seed uint64, o sim.Options) finished {
	t.Helper()
	o.Engine = e
	r, err := sim.Run(parse(t, text), seed, o)
	if err != nil {
		t.Fatal(err)
	}
	return finished{r}
}

// kept fails the test for each violated promise.
func kept(t *testing.T, r finished) {
	t.Helper()
	for _, v := range r.Verdicts {
		for _, e := range v.Evidence {
			t.Errorf("%s: at %v: %s", v.Promise, e.At, e.Text)
		}
	}
}

// finished is a finished run, with queries on its records.
type finished struct{ *sim.Result }

// moments returns the times of a member's records in [from, to) that have the kind and contain part.
func (r finished) moments(member string, kind sim.Kind, part string, from, to time.Duration) (all []time.Duration) {
	for _, rec := range r.Records {
		if rec.Member == member && rec.Kind == kind && rec.At >= from &&
			rec.At < to && strings.Contains(rec.String(), part) {
			all = append(all, rec.At)
		}
	}
	return all
}

// sent counts the frames of each kind.
func (r finished) sent() map[string]int {
	n := map[string]int{}
	for _, rec := range r.Records {
		if rec.Kind == sim.Sent {
			n[rec.What]++
		}
	}
	return n
}

// hit returns the target of the first fault.
func (r finished) hit() string { return string(r.Schedule[0].Targets[0]) }

// led returns the members that became leader in [from, to), with their terms.
func (r finished) led(from, to time.Duration) (all []string) {
	for _, l := range r.History.Leaders {
		if l.From >= from && l.From < to {
			all = append(all, fmt.Sprintf("%s in term %d", l.Member, l.Term))
		}
	}
	return all
}
