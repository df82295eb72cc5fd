package digest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// busy is a member whose events come from the test.
type busy struct {
	events    chan *orrerypb.Event
	listeners *atomic.Int32
	leader    *atomic.Value
}

func newBusy() busy {
	b := busy{events: make(chan *orrerypb.Event), listeners: new(atomic.Int32), leader: new(atomic.Value)}
	b.leader.Store("a")
	return b
}

func (b busy) Leader() string { return b.leader.Load().(string) }

func (b busy) Events(uint64, uint32) (<-chan *orrerypb.Event, bool, func()) {
	b.listeners.Add(1)
	return b.events, true, func() { b.listeners.Add(-1) }
}

// steps sends the events of executions that succeed.
func (b busy) steps(from, to int) {
	for id := uint64(from); id < uint64(to); id++ {
		e := func(kind string) *orrerypb.Event {
			return &orrerypb.Event{Index: id, Kind: kind, Job: fmt.Sprintf("job-%d", id%10), Execution: id}
		}
		assigned := e(store.EventAttemptAssigned)
		assigned.Member = "h1"
		assigned.Attempt = &orrerypb.AttemptRef{Execution: id, N: 1}
		closed := e(store.EventExecutionClosed)
		closed.Outcome = uint32(execution.OutcomeSucceeded)
		for _, event := range []*orrerypb.Event{
			e(store.EventExecutionCreated), e(store.EventExecutionReady), assigned, e(store.EventAttemptEnded), closed,
		} {
			b.events <- event
		}
	}
}

func (busy) Members() []api.Member { return nil }

func asJSON(d *api.Digest) string {
	text, _ := json.Marshal(d)
	return string(text)
}

// next waits for a reader's digest. It is the zero value if the reader's filter selects nothing.
func next(t *testing.T, r *Reader) (d api.Digest) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	text, _, err := r.Next(ctx)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A slow reader gets one digest with the same final state as a fast one, and blocks no other reader.
func TestASlowReaderOfDigestsHasTheNewestState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := newBusy()
		feed := New(member, asJSON)
		quick, quickOfOne := feed.Open(Filter{}), feed.Open(Filter{Job: "job-3"})
		slow := feed.Open(Filter{})
		slowOfOne := feed.Open(Filter{Job: "job-3"})
		slowOfNone := feed.Open(Filter{Job: "other"})
		if n := member.listeners.Load(); n != 1 {
			t.Errorf("%d subscriptions for several readers", n)
		}
		for round := range 5 {
			member.steps(1+round*20, 1+round*20+20)
			if d := next(t, quickOfOne); len(d.Executions) != 2 {
				t.Errorf("of one job: %+v", d)
			}
			d := next(t, quick)
			if len(d.Executions) != 20 || d.More ||
				d.Counts != (api.DigestCounts{Created: 20, Started: 20, Succeeded: 20}) {
				t.Errorf("%+v", d)
			}
		}
		d := next(t, slow)
		if slow.at != quick.at || len(d.Executions) != 100 || d.Counts.Succeeded != 100 || d.Index != 100 {
			t.Fatalf("%+v", d)
		}
		want := api.ExecutionDigest{Execution: "100", JobName: "job-0", State: "succeeded", NodeName: "h1", Attempt: 1}
		if d.Executions[99] != want {
			t.Errorf("%+v, want %+v", d.Executions[99], want)
		}
		if d := next(t, slowOfOne); len(d.Executions) != 10 ||
			d.Counts.Created != 10 || d.Executions[0].Execution != "3" {
			t.Errorf("of one job: %+v", d)
		}
		if d := next(t, slowOfNone); d.Index != 0 {
			t.Errorf("for a job without changes: %+v", d)
		}
		member.leader.Store("b")
		if d := next(t, quick); !d.Cluster || d.Index != 100 {
			t.Errorf("of another leader, after all that happened: %+v", d)
		}
		for _, r := range []*Reader{quick, quickOfOne, slow, slowOfOne, slowOfNone} {
			r.Close()
		}
		synctest.Wait()
		if n := member.listeners.Load(); n != 0 {
			t.Errorf("%d subscriptions without a reader", n)
		}
	})
}

// A digest has a bounded size and is sent at most once a second, but promptly after a quiet period.
func TestDigestsAreFewAndShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := newBusy()
		reader := New(member, asJSON).Open(Filter{})
		defer reader.Close()
		var took []time.Duration
		read := func() api.Digest {
			began, d := time.Now(), next(t, reader)
			took = append(took, time.Since(began))
			return d
		}
		member.steps(1, 1001)
		if d := read(); len(d.Executions) != maxDigestItems || !d.More || d.Counts.Succeeded != 1000 || d.Cluster {
			t.Errorf("%d executions, more %t, %+v", len(d.Executions), d.More, d.Counts)
		}
		member.events <- &orrerypb.Event{Index: 2000, Kind: store.EventJobPut, Job: "new"}
		if d := read(); !slices.Equal(d.Jobs, []string{"new"}) || d.More || d.Index != 2000 {
			t.Errorf("%+v", d)
		}
		member.leader.Store("b")
		if d := read(); !d.Cluster || len(d.Jobs) > 0 {
			t.Errorf("another leader: %+v", d)
		}
		member.events <- &orrerypb.Event{Index: 3000, Kind: store.EventConfigSet}
		if d := read(); !d.Cluster {
			t.Errorf("other settings, and a look at the members since: %+v", d)
		}
		for kind, want := range map[string]string{
			store.EventExecutionReady: "queued",
			store.EventBackoffSet:     "backoff",
			store.EventCancelling:     "cancelling",
			store.EventAttemptEnded:   "running",
		} {
			member.events <- &orrerypb.Event{Index: 4000, Kind: kind, Job: "a", Execution: 7}
			if d := read(); len(d.Executions) != 1 || d.Executions[0].State != want || d.Executions[0].JobName != "a" {
				t.Errorf("of nothing but %s: %+v", kind, d)
			}
		}
		if took[0] != debounce || took[1] != Every || took[2] > 2*Every {
			t.Errorf("they came after %v", took)
		}
	})
}
