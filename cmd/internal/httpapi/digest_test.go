package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// busy is a backend whose events come from the test.
type busy struct {
	alone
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
		assigned.Member, assigned.Attempt = "h1", &orrerypb.AttemptRef{Execution: id, N: 1}
		closed := e(store.EventExecutionClosed)
		closed.Outcome = uint32(orrery.OutcomeSucceeded)
		for _, event := range []*orrerypb.Event{e(store.EventExecutionCreated), e(store.EventExecutionReady), assigned, e(store.EventAttemptEnded), closed} {
			b.events <- event
		}
	}
}

func digestOfText(t *testing.T, text string) (d api.Digest) {
	t.Helper()
	_, data, _ := strings.Cut(text, "data: ")
	if err := json.Unmarshal([]byte(data), &d); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return d
}

// A slow reader gets one digest with the same final state as a fast one, and blocks no other reader.
func TestASlowReaderOfDigestsHasTheNewestState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := newBusy()
		a := New(member, Options{})
		quick, leave := a.digests.join()
		slow, leaveToo := a.digests.join()
		if n := member.listeners.Load(); n != 1 {
			t.Errorf("%d subscriptions for two readers", n)
		}
		for round := range 5 {
			member.steps(1+round*20, 1+round*20+20)
			<-quick.done
			if one, _ := quick.read(digestFilter{job: "job-3"}); len(digestOfText(t, one).Executions) != 2 {
				t.Errorf("of one job: %s", one)
			}
			text, next := quick.read(digestFilter{})
			if d := digestOfText(t, text); len(d.Executions) != 20 || d.More || d.Counts != (api.DigestCounts{Created: 20, Started: 20, Succeeded: 20}) {
				t.Errorf("%+v", d)
			}
			quick = next
		}
		text, next := slow.read(digestFilter{})
		d := digestOfText(t, text)
		if next != quick || len(d.Executions) != 100 || d.Counts.Succeeded != 100 || d.Index != 100 {
			t.Errorf("%+v", d)
		}
		if want := (api.ExecutionDigest{Execution: "100", JobName: "job-0", State: "succeeded", NodeName: "h1", Attempt: 1}); d.Executions[99] != want {
			t.Errorf("%+v, want %+v", d.Executions[99], want)
		}
		text, _ = slow.read(digestFilter{job: "job-3"})
		if d := digestOfText(t, text); len(d.Executions) != 10 || d.Counts.Created != 10 || d.Executions[0].Execution != "3" {
			t.Errorf("of one job: %+v", d)
		}
		if text, _ = slow.read(digestFilter{job: "other"}); text != "" {
			t.Errorf("for a job without changes: %q", text)
		}
		member.leader.Store("b")
		<-quick.done
		text, _ = quick.read(digestFilter{})
		if d := digestOfText(t, text); !d.Cluster || d.Index != 100 {
			t.Errorf("of another leader, after all that happened: %+v", d)
		}
		leave()
		leaveToo()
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
		a := New(member, Options{})
		at, leave := a.digests.join()
		defer leave()
		var took []time.Duration
		read := func() api.Digest {
			began := time.Now()
			select {
			case <-at.done:
			case <-time.After(time.Minute):
				t.Fatal("no digest")
			}
			took = append(took, time.Since(began))
			text, next := at.read(digestFilter{})
			at = next
			return digestOfText(t, text)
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
		for kind, want := range map[string]string{store.EventExecutionReady: "queued", store.EventBackoffSet: "backoff", store.EventCancelling: "cancelling", store.EventAttemptEnded: "running"} {
			member.events <- &orrerypb.Event{Index: 4000, Kind: kind, Job: "a", Execution: 7}
			if d := read(); len(d.Executions) != 1 || d.Executions[0].State != want || d.Executions[0].JobName != "a" {
				t.Errorf("of nothing but %s: %+v", kind, d)
			}
		}
		if took[0] != debounce || took[1] != digestEvery || took[2] > 2*digestEvery {
			t.Errorf("they came after %v", took)
		}
	})
}

// eventsAndDigests pairs the events of a job with their digests.
var eventsAndDigests = []struct {
	kinds   string // separated by blanks
	outcome orrery.Outcome
	want    string
}{
	{strings.Join([]string{store.EventJobPut, store.EventJobDeleted, store.EventJobOver, store.EventJobEnabled, store.EventJobDisabled, store.EventDueMoved, store.EventDueAgain, store.EventRanEarly, store.EventHistoryCleared}, " "), 0, "job"},
	{strings.Join([]string{store.EventPaused, store.EventUnpaused, store.EventWritesPaused, store.EventWritesUnpaused, store.EventConfigSet, store.EventVersionRaised, store.EventSecretSet, store.EventSecretRemoved}, " "), 0, "cluster"},
	{store.EventExecutionCreated, 0, "queued created"}, {store.EventExecutionReady, 0, "queued"},
	{store.EventAttemptAssigned, 0, "running started"}, {store.EventAttemptEnded, 0, "running"}, {store.EventAttemptLost, 0, "running"},
	{store.EventBackoffSet, 0, "backoff"}, {store.EventCancelling, 0, "cancelling"},
	{store.EventExecutionClosed, orrery.OutcomeSucceeded, "succeeded succeeded"}, {store.EventExecutionClosed, orrery.OutcomeFailed, "failed failed"},
	{store.EventExecutionClosed, orrery.OutcomeLost, "lost failed"}, {store.EventExecutionClosed, orrery.OutcomeCancelled, "cancelled"}, {store.EventSkipped, orrery.OutcomeSkipped, "skipped skipped"},
}

func TestDigestOfEachEvent(t *testing.T) {
	for _, test := range eventsAndDigests {
		for kind := range strings.FieldsSeq(test.kinds) {
			c := newChanges()
			c.event(&orrerypb.Event{Index: 5, Kind: kind, Job: "a", Execution: 7, Outcome: uint32(test.outcome)})
			d := c.digest(digestFilter{})
			var says []string
			for _, x := range d.Executions {
				says = append(says, x.State)
			}
			for _, name := range d.Jobs {
				says = append(says, strings.Replace(name, "a", "job", 1))
			}
			if d.Cluster {
				says = append(says, "cluster")
			}
			for what, n := range map[string]int{"created": d.Counts.Created, "started": d.Counts.Started, "succeeded": d.Counts.Succeeded, "failed": d.Counts.Failed, "skipped": d.Counts.Skipped} {
				if n == 1 {
					says = append(says, what)
				}
			}
			if got := strings.Join(says, " "); got != test.want || d.Index != 5 {
				t.Errorf("%s, %s: %q up to %d, want %q", kind, test.outcome, got, d.Index, test.want)
			}
		}
	}
}

// Merged digests equal one digest of all their events.
func TestDigestsAddUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all, first, later := newChanges(), newChanges(), newChanges()
		events := rapid.IntRange(0, 40).Draw(t, "events")
		split := rapid.IntRange(0, events).Draw(t, "split")
		for i := range events {
			drawn := rapid.SampledFrom(eventsAndDigests).Draw(t, "event")
			id := rapid.Uint64Range(1, 9).Draw(t, "execution")
			e := &orrerypb.Event{Index: uint64(i + 1), Kind: rapid.SampledFrom(strings.Fields(drawn.kinds)).Draw(t, "kind"), Job: fmt.Sprintf("job-%d", id%3), Execution: id, Outcome: uint32(drawn.outcome)}
			if e.Kind == store.EventAttemptAssigned {
				e.Member, e.Attempt = "h1", &orrerypb.AttemptRef{Execution: id, N: uint32(i + 1)}
			}
			all.event(proto.CloneOf(e))
			if i < split {
				first.event(e)
			} else {
				later.event(e)
			}
		}
		first.add(later)
		for _, job := range []string{"", "job-0", "job-1"} {
			if diff := cmp.Diff(all.digest(digestFilter{job: job}), first.digest(digestFilter{job: job})); diff != "" {
				t.Fatalf("of %q after %d of %d events (-at once +in turn):\n%s", job, split, events, diff)
			}
		}
	})
}
