package digest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// eventsAndDigests pairs the events of a job with their digests.
var eventsAndDigests = []struct {
	kinds   string // separated by blanks
	outcome execution.Outcome
	want    string
}{
	{
		strings.Join([]string{
			store.EventJobPut, store.EventJobDeleted, store.EventJobOver, store.EventJobEnabled, store.EventJobDisabled,
			store.EventDueMoved, store.EventDueAgain, store.EventRanEarly, store.EventHistoryCleared,
		}, " "),
		0,
		"job",
	},
	{
		strings.Join([]string{
			store.EventPaused, store.EventUnpaused, store.EventWritesPaused, store.EventWritesUnpaused,
			store.EventConfigSet, store.EventVersionRaised, store.EventSecretSet, store.EventSecretRemoved,
		}, " "),
		0,
		"cluster",
	},
	{store.EventExecutionCreated, 0, "queued created"},
	{store.EventExecutionReady, 0, "queued"},
	{store.EventAttemptAssigned, 0, "running started"},
	{store.EventAttemptEnded, 0, "running"},
	{store.EventAttemptLost, 0, "running"},
	{store.EventBackoffSet, 0, "backoff"},
	{store.EventSlotsHeld, 0, "running"},
	{store.EventCancelling, 0, "cancelling"},
	{store.EventExecutionClosed, execution.OutcomeSucceeded, "succeeded succeeded"},
	{store.EventExecutionClosed, execution.OutcomeFailed, "failed failed"},
	{store.EventExecutionClosed, execution.OutcomeLost, "lost failed"},
	{store.EventExecutionClosed, execution.OutcomeCancelled, "cancelled"},
	{store.EventSkipped, execution.OutcomeSkipped, "skipped skipped"},
}

func TestDigestOfEachEvent(t *testing.T) {
	for _, test := range eventsAndDigests {
		for kind := range strings.FieldsSeq(test.kinds) {
			c := newChanges()
			c.event(&orrerypb.Event{Index: 5, Kind: kind, Job: "a", Execution: 7, Outcome: uint32(test.outcome)})
			d := c.digest(Filter{})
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
			for what, n := range map[string]int{
				"created":   d.Counts.Created,
				"started":   d.Counts.Started,
				"succeeded": d.Counts.Succeeded,
				"failed":    d.Counts.Failed,
				"skipped":   d.Counts.Skipped,
			} {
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
		all := newChanges()
		first := newChanges()
		later := newChanges()
		events := rapid.IntRange(0, 40).Draw(t, "events")
		split := rapid.IntRange(0, events).Draw(t, "split")
		for i := range events {
			drawn := rapid.SampledFrom(eventsAndDigests).Draw(t, "event")
			id := rapid.Uint64Range(1, 9).Draw(t, "execution")
			e := &orrerypb.Event{
				Index:     uint64(i + 1),
				Kind:      rapid.SampledFrom(strings.Fields(drawn.kinds)).Draw(t, "kind"),
				Job:       fmt.Sprintf("job-%d", id%3),
				Execution: id,
				Outcome:   uint32(drawn.outcome),
			}
			if e.Kind == store.EventAttemptAssigned {
				e.Member = "h1"
				e.Attempt = &orrerypb.AttemptRef{Execution: id, N: uint32(i + 1)}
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
			if diff := cmp.Diff(all.digest(Filter{Job: job}), first.digest(Filter{Job: job})); diff != "" {
				t.Fatalf("of %q after %d of %d events (-at once +in parts):\n%s", job, split, events, diff)
			}
		}
	})
}

// A digest with too many executions sets more.
func TestDigestIsBounded(t *testing.T) {
	c := newChanges()
	for n := range maxTrackedExecutions + 1 {
		if c.more {
			t.Fatalf("%d are too many", n)
		}
		c.setState(executionIn{ExecutionDigest: api.ExecutionDigest{Execution: fmt.Sprint(n)}})
	}
	if !c.more || len(c.executions) != maxTrackedExecutions {
		t.Errorf("%d are noted, more: %t", len(c.executions), c.more)
	}
}

// A flag that is set in either digest is set in their merger.
func TestDigestsAreJoined(t *testing.T) {
	for _, c := range [][2]changes{
		{{more: true}, {}}, {{}, {more: true}}, {{cluster: true}, {}}, {{}, {cluster: true}}, {{}, {}},
	} {
		all := newChanges()
		all.add(&c[0])
		all.add(&c[1])
		if all.more != (c[0].more || c[1].more) || all.cluster != (c[0].cluster || c[1].cluster) {
			t.Errorf("of %+v and %+v follows %+v", c[0], c[1], all)
		}
	}
	for n, more := range map[int]bool{maxDigestItems: false, maxDigestItems + 1: true} {
		all := newChanges()
		for i := range n {
			all.write(jobIn{name: fmt.Sprint(i)})
		}
		if d := all.digest(Filter{}); d.More != more || len(d.Jobs) != maxDigestItems {
			t.Errorf("of %d jobs %d are listed; more: %t", n, len(d.Jobs), d.More)
		}
	}
}
