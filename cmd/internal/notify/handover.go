package notify

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The next leader retries an event that has failed, and so finds that failure again. An event that a receiver has
// refused leaves the outbox. So the leader records each refusal as a sighting in the state, for the next one to read.

const (
	// maxRecorded bounds the recorded refusals, so that other problems keep their room in the state. Only this leader
	// lists further ones.
	maxRecorded = attention.MaxSightings / 2

	// recordAgainAfter is how much newer a refusal must be to replace the recorded one of its job and receiver. So a busy
	// job does not cost a write for each event.
	recordAgainAfter = time.Minute

	// maxRecordedError is the maximum length of a recorded error, in bytes.
	maxRecordedError = 500

	// refusalID is the format of a sighting's id: the job's uid, the receiver's name and digest, the owner's address, and
	// the hashes of the URL and of the whole of the job's own webhook. It is stored.
	refusalID = gateway.RefusalPrefix + "%d %q %x %q %x %x"
)

// handover is what this server knows of the refusals in the state.
type handover struct {
	turn     chan struct{}        // has a value while a goroutine reads or changes the refusals in the state
	term     atomic.Uint64        // in which they were read
	recorded map[string]time.Time // by id, when each has happened; zero: it may or may not be in the state
}

// leadingTerm returns the term in which this server leads, or 0.
func (s *Sender) leadingTerm() uint64 {
	if s.cfg.Term == nil {
		return 0
	}
	return s.cfg.Term()
}

// inTurn calls do, unless other calls keep it waiting for too long. A later call makes up for that.
func (h *handover) inTurn(ctx context.Context, do func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
		do(ctx)
	case <-ctx.Done():
	}
}

// recallRefusals adds the refusals in the state to the failures, once in each term that this server leads. Call it
// before anything that can end a failure.
func (s *Sender) recallRefusals(ctx context.Context) {
	h, term := &s.handover, s.leadingTerm()
	if term == 0 || term == h.term.Load() {
		return
	}
	h.inTurn(ctx, func(ctx context.Context) {
		if term == h.term.Load() {
			return
		}
		state, err := s.status(ctx, &orrerypb.StatusRequest{Consistent: true, KnownProblems: true})
		if err != nil {
			return
		}
		s.failures.forgetRecorded(h.recorded) // another leader may have seen their end
		h.recorded = map[string]time.Time{}
		for _, problem := range state.GetKnownProblems() {
			to, one, isRefusal := parseRefusal(problem.GetSighting())
			if isRefusal && wire.Nanos(one.At) >= state.GetRestoredNs() { // that of a snapshot is about another time
				s.failures.adopt(to, one)
				h.recorded[problem.GetId()] = one.At
			}
		}
		h.term.Store(term)
	})
}

// recordRefusals makes the refusals in the state equal to those among the failures.
func (s *Sender) recordRefusals(ctx context.Context) {
	h := &s.handover
	if term := s.leadingTerm(); term == 0 || term != h.term.Load() {
		return
	}
	h.inTurn(ctx, func(ctx context.Context) {
		current := s.failures.refused()
		change := h.changeTo(current)
		if len(change.Seen)+len(change.Ended) == 0 {
			return
		}
		for _, seen := range change.Seen {
			h.recorded[seen.Id] = time.Time{}
		}
		request := &orrerypb.Request{Body: &orrerypb.Request_AcknowledgeProblem{AcknowledgeProblem: change}}
		if _, err := s.read(ctx, request); err != nil {
			return
		}
		for _, seen := range change.Seen {
			h.recorded[seen.Id] = current[seen.Id].At
		}
		for _, id := range change.Ended {
			delete(h.recorded, id)
		}
	})
}

// changeTo returns the command that gives the state some refusals, by their ids, in place of the recorded ones.
func (h *handover) changeTo(current map[string]failure) *orrerypb.AcknowledgeProblem {
	change := &orrerypb.AcknowledgeProblem{}
	for _, id := range slices.Sorted(maps.Keys(h.recorded)) {
		if _, lasts := current[id]; !lasts {
			change.Ended = append(change.Ended, id)
		}
	}
	room := maxRecorded - len(h.recorded) + len(change.Ended)
	for _, id := range slices.Sorted(maps.Keys(current)) {
		one := current[id]
		at, isRecorded := h.recorded[id]
		if !isRecorded {
			room--
		}
		if (isRecorded || room >= 0) && one.At.Sub(at) >= recordAgainAfter {
			text := cut(strings.ToValidUTF8(one.Err, ""), maxRecordedError)
			change.Seen = append(change.Seen, &orrerypb.Sighting{
				Id: id, SinceNs: wire.Nanos(one.Since), Job: one.Job, Text: text,
			})
		}
	}
	return change
}

// idOfRefusal returns the id of the sighting of a failure.
func idOfRefusal(to destination, one failure) string {
	return fmt.Sprintf(refusalID, to.job, to.receiver.name, to.receiver.digest, to.address, to.webhook, one.webhook)
}

// parseRefusal returns the failure of a sighting, which may be nil, and reports whether that is about a refusal.
func parseRefusal(seen *orrerypb.Sighting) (to destination, one failure, ok bool) {
	_, err := fmt.Sscanf(seen.GetId(), refusalID,
		&to.job, &to.receiver.name, &to.receiver.digest, &to.address, &to.webhook, &one.webhook)
	at := wire.Time(seen.GetRecordedNs())
	one.final = true
	one.Undelivered = gateway.Undelivered{
		Job: seen.GetJob(), Receiver: to.receiver.name, Err: seen.GetText(),
		Made: at, Since: wire.Time(seen.GetSinceNs()), At: at,
	}
	return to, one, err == nil
}

// refused returns the refusals of the events of existing jobs, by the ids of their sightings.
func (f *failures) refused() map[string]failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := map[string]failure{}
	for to, one := range f.of {
		if one.final && to.job != 0 && !one.Deleted {
			all[idOfRefusal(to, one)] = one
		}
	}
	return all
}

// forgetRecorded forgets the refusals whose sightings have some ids.
func (f *failures) forgetRecorded(ids map[string]time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(to destination, one failure) bool {
		return one.final && !ids[idOfRefusal(to, one)].IsZero()
	})
}

// adopt adds a failure, unless its destination has a later one.
func (f *failures) adopt(to destination, one failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of, f.logged = map[destination]failure{}, map[string]bool{}
	}
	if !f.of[to].At.After(one.At) {
		f.of[to] = one
	}
}
