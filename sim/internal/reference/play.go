package reference

import (
	"cmp"
	"slices"
	"time"
)

// Action is something that a user does.
type Action struct {
	At time.Duration
	Do func(*Scheduler)
}

// Behavior says what the process of a part's latest attempt does if nothing stops it. It obeys TERM at once.
type Behavior func(*Part) (takes time.Duration, result Result)

// Play runs a cluster without faults or delays until its end, and returns it with its Runs and Notices. Actions must be
// in the order of their times, which are above 0.
func Play(c Cluster, actions []Action, behave Behavior) *Scheduler {
	s, results := New(c), map[*Part]Result{}
	for {
		agenda := append(s.Agenda(), step(Subject{Kind: Wake}, Never))
		for i, st := range agenda {
			if st.Kind == Kill {
				takes, _ := behave(st.Part)
				agenda[i].At = min(st.At, st.Part.launched+takes)
			}
		}
		next := slices.MinFunc(agenda, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
		switch {
		case len(actions) > 0 && actions[0].At <= min(next.At, c.End):
			s.Now = actions[0].At
			actions[0].Do(s)
			actions = actions[1:]
		case next.At > c.End:
			return s
		default:
			s.Now = max(s.Now, next.At)
			s.play(next.Subject, behave, results)
		}
	}
}

// play takes a step of the agenda, which the scheduler therefore cannot refuse.
func (s *Scheduler) play(st Subject, behave Behavior, results map[*Part]Result) {
	p := st.Part
	switch st.Kind {
	case Start:
		_ = s.Assign(st.Run, s.Choose(st))
	case Retry:
		_ = s.Retry(p, s.Choose(st)[0])
	case Kill:
		takes, result := behave(p)
		if at, reason := p.Limit(); at < p.launched+takes {
			result = Result{Reason: reason}
		}
		results[p] = result
		s.Exit(p)
	case Report:
		if p.State == Assigned {
			results[p] = Result{Reason: cmp.Or(p.stopping(), "parameters")}
		}
		_ = s.Report(p, results[p])
	default:
		s.Take(st)
	}
}

// StartedAt returns when the first attempt of a run was given to a member; 0 if none was.
func (r *Run) StartedAt() time.Duration { return r.started }
