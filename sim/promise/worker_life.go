package promise

import (
	"slices"
	"time"
)

// workerLife is what a history has about one admission of a remote worker.
type workerLife struct {
	name        string
	forgetAfter time.Duration
	states      []WorkerState // at least one
	events      []WorkerEvent
	present     spans      // while it had a link to the leader of that time
	attempts    []*attempt // on its name, under any admission
	succeeded   bool       // its name was admitted again
}

// workerLives returns the admissions in order.
func (h *History) workerLives() (all []*workerLife) {
	byAdmission, latest := map[uint64]*workerLife{}, map[string]*workerLife{}
	for _, s := range h.Workers {
		name, admission := s.Record.GetName(), s.Record.GetAdmission()
		if byAdmission[admission] == nil {
			latest[name] = &workerLife{name: name, forgetAfter: h.member(name).Remote.ForgetAfter}
			byAdmission[admission] = latest[name]
			all = append(all, latest[name])
		}
		byAdmission[admission].states = append(byAdmission[admission].states, s)
	}
	for _, e := range h.WorkerEvents {
		if life := byAdmission[e.Admission]; life != nil {
			life.events = append(life.events, e)
		}
	}
	attempts := map[string][]*attempt{}
	for _, x := range h.ledger().executions {
		for _, a := range slices.Concat(x.attempts, x.withdrawn) {
			attempts[a.member] = append(attempts[a.member], a)
		}
	}
	for _, life := range all {
		life.attempts = attempts[life.name]
		life.succeeded = latest[life.name] != life
		life.present = h.linkedToLeader(life.events)
	}
	return all
}

func (h *History) linkedToLeader(events []WorkerEvent) spans {
	var all []span
	for _, l := range h.Leaders {
		to := h.leadershipEnd(l)
		for _, e := range slices.Backward(events) {
			if e.Server != l.Member {
				continue
			}
			if from := max(e.At, l.From); e.Kind == LinkUp && from < to {
				all = append(all, span{from, to})
			}
			to = min(to, e.At)
		}
	}
	return join(all)
}

// leadershipEnd returns when a leader stepped down or was replaced, or else the end of the run.
func (h *History) leadershipEnd(l Leadership) time.Duration {
	end := h.End
	if l.To >= 0 {
		end = l.To
	}
	for _, next := range h.Leaders {
		if next.Term > l.Term {
			end = min(end, next.From)
		}
	}
	return end
}

// successions counts how often a remote worker has linked under another admission or from another machine than just
// before, within a period.
func (h *History) successions(worker string, from, to time.Duration) (n int) {
	var last WorkerEvent
	for _, e := range h.WorkerEvents {
		if e.Worker != worker || e.Kind != LinkUp || e.At > to {
			continue
		}
		isAnother := e.Admission != last.Admission || e.Address != last.Address
		if isAnother && last.Worker != "" && e.At > from {
			n++
		}
		last = e
	}
	return n
}

// stateAt returns the state at a time; it is zero before the admission.
func (w *workerLife) stateAt(at time.Duration) (found WorkerState) {
	for _, s := range w.states {
		if s.At <= at {
			found = s
		}
	}
	return found
}

// drainAt returns the state that began the drain which holds at a time.
func (w *workerLife) drainAt(at time.Duration) (first WorkerState, drained bool) {
	for _, s := range w.states {
		if s.At > at {
			break
		}
		if !drained {
			first = s
		}
		drained = s.Record.GetDrained() && s.Record.GetRemovedNs() == 0
	}
	return first, drained
}

func (w *workerLife) happenedBy(kind WorkerEventKind, at time.Duration) bool {
	return slices.ContainsFunc(w.events, func(e WorkerEvent) bool { return e.Kind == kind && e.At <= at })
}

// latestChange returns the latest event of the link to a server by a time.
func (w *workerLife) latestChange(server string, at time.Duration) (e WorkerEvent, found bool) {
	for _, e := range slices.Backward(w.events) {
		if e.Server == server && e.At <= at {
			return e, true
		}
	}
	return e, false
}

// longestAbsence returns for how long the worker had been away at most, at any time of a period.
func (w *workerLife) longestAbsence(period span) (longest time.Duration) {
	since := w.states[0].At
	for _, s := range w.present {
		if s.from >= period.from {
			longest = max(longest, min(s.from, period.to)-since)
		}
		since = s.to
	}
	return max(longest, period.to-since)
}

// openAttempt returns an attempt that was open at some time of a period, or nil.
func (w *workerLife) openAttempt(from, to time.Duration) *attempt {
	for _, a := range w.attempts {
		end := a.over()
		if a.withdrawn.happened() {
			end = a.withdrawn
		}
		if a.assigned.at <= to && (!end.happened() || end.at > from) {
			return a
		}
	}
	return nil
}
