package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// fileHome has the members that have seen the file of a run, in that order. It is empty for other runs.
type fileHome struct {
	members []string
	strict  bool // the run waits for them. Before version 7, only the first is known, and any other may stand in
}

func homeOf(x *orrerypb.ExecutionRecord) fileHome {
	if len(x.GetSeenBy()) == 0 && x.GetPrefers() != "" {
		return fileHome{members: []string{x.GetPrefers()}}
	}
	return fileHome{x.GetSeenBy(), len(x.GetSeenBy()) > 0}
}

// excludes reports whether the run must not go to a member.
func (h fileHome) excludes(c orrery.Candidate) bool {
	return h.strict && !slices.Contains(h.members, c.Member)
}

// choose returns only the first of the members that suits. Without one, it returns the candidates that may stand in.
func (h fileHome) choose(candidates []orrery.Candidate, p orrery.Placement) []orrery.Candidate {
	for _, member := range h.members {
		i := slices.IndexFunc(candidates, func(c orrery.Candidate) bool { return c.Member == member && p.Suits(c) })
		if i >= 0 {
			return candidates[i : i+1]
		}
	}
	if h.strict {
		return nil
	}
	return candidates
}

// fileSeen looks at an execution again if it waits for a member, as another one has its file now.
func (d *Dispatcher) fileSeen(id orrery.ExecutionID, turn queue.Turn) {
	if d.queue.Run(id) != nil || d.queue.Slots(id) != nil {
		d.leaveLine(id) // for that of the runs with the same members
		d.toRead[id] = true
		d.rereadSlots(id)
	} else if _, waits := d.unplaced.checkAt[id]; waits {
		d.sweep(turn)
	}
}
