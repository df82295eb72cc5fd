package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// remembering is a member that has confirmed one request, and counts the writes that it gets.
type remembering struct {
	offline
	id     string
	answer *orrerypb.Answer
	writes *int
}

func (m remembering) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	switch recall := r.GetRecall(); {
	case recall == nil:
		*m.writes++
	case recall.GetRequestId() != m.id:
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
	}
	return &orrerypb.Response{Answer: m.answer}, nil
}

// A request that is rejected now writes nothing, and gets the answer to its first try if there was one of its kind.
func TestARejectedRetryGetsItsFirstAnswer(t *testing.T) {
	invalid, unavailable := check.Invalidf("no such calendar"), check.Errorf(check.Unavailable, "no leader")
	for name, test := range map[string]struct {
		caller, key string
		first       *orrerypb.Answer
		rejection   error
		want        error
	}{
		"a retry":                 {"ci", "k", &orrerypb.Answer{Execution: 7}, invalid, nil},
		"a first try":             {"ci", "other", &orrerypb.Answer{Execution: 7}, invalid, invalid},
		"no key":                  {"ci", "", &orrerypb.Answer{Execution: 7}, invalid, invalid},
		"another caller's key":    {"ops", "k", &orrerypb.Answer{Execution: 7}, invalid, invalid},
		"nobody to ask":           {"ci", "k", &orrerypb.Answer{Execution: 7}, unavailable, unavailable},
		"the key of another kind": {"ci", "k", &orrerypb.Answer{Version: 2}, invalid, errKeyReused},
	} {
		writes := 0
		c := New(remembering{id: "api/ci/k", answer: test.first, writes: &writes}, Options{}).
			Client(t.Context(), Request{Caller: Caller{Name: test.caller}, Key: test.key})
		done, err := c.Unless(test.rejection).StartBackfill(nil)
		if err != test.want || writes > 0 || (err == nil && done.GetExecution() != 7) {
			t.Errorf("%s: %v, %v after %d writes; want %v", name, done.Answer, err, writes, test.want)
		}
	}
}

// The last request is sent before the first gets its response.
func TestSequencedRequestsArePipelined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent string
		all := []string{"a", "b", "c"}
		var wait sync.WaitGroup
		wait.Add(len(all))
		InSequence(OfState(t.Context(), nil), all, func(c *Client, _ int, name string) error {
			sent += name
			Sent(c.Context())
			wait.Done()
			wait.Wait()
			return nil
		})
		if sent != "abc" {
			t.Errorf("sent in the order %s", sent)
		}
	})
}

// repeating is a member that answers the deletion of each job with the index of its first try.
type repeating struct {
	offline
	indexes map[string]uint64
}

func (m repeating) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Answer: &orrerypb.Answer{Index: m.indexes[r.GetDeleteJob().GetName()]}}, nil
}

// lastIndex is a listener that keeps the latest report.
type lastIndex struct {
	deaf
	atomic.Uint64
}

func (l *lastIndex) Reflects(index uint64) { l.Store(index) }

// A read with the index of a response reflects all of its writes, whichever was answered last.
func TestTheIndexOfManyWritesIsTheHighest(t *testing.T) {
	var heard lastIndex
	c := New(repeating{indexes: map[string]uint64{"a": 9, "b": 8}}, Options{}).
		Client(t.Context(), Request{Listener: &heard})
	InSequence(c, []string{"a", "b"}, func(c *Client, _ int, name string) error {
		_, err := c.DeleteJob(name, 0)
		return err
	})
	if got := heard.Load(); got != 9 {
		t.Errorf("the response has the index %d, want 9", got)
	}
}
