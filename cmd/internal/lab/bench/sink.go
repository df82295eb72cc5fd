//go:build linux

package bench

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// sink records when each call of a load was due and when it arrived.
//
// A long load has millions of calls, and the sink shares the machine with the cluster. So a call takes 40 bytes
// without a pointer for the garbage collector to follow, and each second has its own map, which stays small.
type sink struct {
	url  string
	call Call

	// Infers the due time of a call that does not carry one; may be nil.
	guess func(r *http.Request, now time.Time) (dueTime, bool)

	mu         sync.Mutex
	jobs       map[string]int32           // a number for each, from 1
	calls      map[int64]map[slot]arrival // by the Unix second in which they were due
	duplicates int                        // duplicate calls
	example    string                     // the first of them
}

func newSink() *sink {
	return &sink{jobs: map[string]int32{}, calls: map[int64]map[slot]arrival{}}
}

// dueTime identifies one expected execution.
type dueTime struct {
	job string
	due int64 // Unix nanoseconds
}

// slot identifies a due time within its second.
type slot struct{ job, nanosecond int32 }

// arrival is the first call for a due time.
type arrival struct {
	at      int64    // Unix nanoseconds
	again   int32    // duplicate calls
	attempt [20]byte // padded with zeros; enough for an execution of 16 digits
}

// ServeHTTP records a call.
func (s *sink) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	now := time.Now()
	due, err := time.Parse(time.RFC3339Nano, r.Header.Get("X-Orrery-Due"))
	key, ok := dueTime{r.Header.Get("X-Orrery-Job"), due.UnixNano()}, err == nil
	if !ok && s.guess != nil {
		key, ok = s.guess(r, now)
	}
	if ok { // otherwise it is not from our jobs
		s.record(key, now, r.Header.Get("X-Orrery-Attempt"))
	}
}

func (s *sink) record(key dueTime, at time.Time, attempt string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.jobs[key.job] == 0 {
		s.jobs[key.job] = int32(len(s.jobs) + 1)
	}
	second, within := s.locate(key)
	if s.calls[second] == nil {
		s.calls[second] = make(map[slot]arrival, len(s.calls[second-1]))
	}
	a, again := s.calls[second][within]
	if again {
		a.again++
		s.duplicates++
	} else {
		a.at = at.UnixNano()
		copy(a.attempt[:], attempt)
	}
	s.calls[second][within] = a
	if again && s.duplicates == 1 {
		first := strings.TrimRight(string(a.attempt[:]), "\x00")
		s.example = fmt.Sprintf("%s, by attempt %s and then by %s", key.job, first, attempt)
	}
}

// locate returns the keys of a due time in calls. The caller holds the lock.
func (s *sink) locate(key dueTime) (second int64, within slot) {
	due := time.Unix(0, key.due)
	return due.Unix(), slot{s.jobs[key.job], int32(due.Nanosecond())}
}

// find locks for one due time only, so that no call waits for an evaluation.
func (s *sink) find(key dueTime) (a arrival, arrived bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	second, within := s.locate(key)
	a, arrived = s.calls[second][within]
	return a, arrived
}

// awaitEvery is how often a missing call is looked up: short beside any measurement, and too rare to cost anything.
const awaitEvery = 50 * time.Millisecond

// await waits until the calls of all due times have arrived, or ctx is done.
func (s *sink) await(ctx context.Context, dues iter.Seq[dueTime]) {
	for key := range dues {
		for {
			if _, arrived := s.find(key); arrived {
				break
			}
			if sleep(ctx, awaitEvery) != nil {
				return
			}
		}
	}
}

// tally summarizes what happened to a set of due times.
type tally struct {
	due, missed int
	doubled     int
	first       time.Time       // the earliest call
	lateness    []time.Duration // of those that arrived, sorted
}

// delays returns how late the calls were, and how many were due and missed.
func (v tally) delays() []Figure {
	return []Figure{
		millis("p50", quantile(v.lateness, .5)),
		millis("p99", quantile(v.lateness, .99)),
		millis("worst", quantile(v.lateness, 1)),
		count("due", v.due),
		count("missed", v.missed),
	}
}

func (s *sink) evaluate(dues iter.Seq[dueTime]) (v tally) {
	for key := range dues {
		v.due++
		a, arrived := s.find(key)
		if !arrived {
			v.missed++
			continue
		}
		v.lateness = append(v.lateness, time.Duration(a.at-key.due))
		v.doubled += int(a.again)
		if at := time.Unix(0, a.at); v.first.IsZero() || at.Before(v.first) {
			v.first = at
		}
	}
	slices.Sort(v.lateness)
	return v
}

// instants are Unix nanoseconds, sorted.
type instants []int64

// between counts those in [from, to).
func (all instants) between(from, to time.Time) int {
	first, _ := slices.BinarySearch(all, from.UnixNano())
	end, _ := slices.BinarySearch(all, to.UnixNano())
	return end - first
}

// arrivals returns when the calls arrived, without duplicates. It blocks new calls, so use it after a measurement.
func (s *sink) arrivals() (all instants) {
	s.mu.Lock()
	for _, second := range s.calls {
		for _, a := range second {
			all = append(all, a.at)
		}
	}
	s.mu.Unlock()
	slices.Sort(all)
	return all
}

func (s *sink) doubled() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.duplicates
}

// noteDoubled names the attempts of the first duplicate call, if there is one. They tell a repeated request from a
// retry, and both from a due time that was fired twice.
func (s *sink) noteDoubled(r *Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.duplicates > 0 {
		r.note("the first doubled call: %s", s.example)
	}
}
