package merge

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// Members send heartbeats every second, so a member that did nothing for frozen was stopped, and
// one that worked but heard nobody for deaf was cut off, if there was a leader to be heard.
const (
	frozen = 2500 * time.Millisecond
	deaf   = 6 * time.Second
)

// gap is a time in which a member did nothing, or heard nobody.
type gap struct {
	verb     string // of a scenario: pause, partition
	from, to time.Duration
}

// alive notes a step of the agent.
func (l *Life) alive(at time.Duration) {
	if at-l.to > frozen {
		l.gaps = append(l.gaps, gap{"pause", l.to, at})
		l.heard = max(l.heard, at) // it could not listen
	}
	l.to = max(l.to, at)
}

// hears notes a message of another member.
func (l *Life) hears(at time.Duration) {
	if at-l.heard > deaf {
		l.gaps = append(l.gaps, gap{"partition", l.heard, at})
	}
	l.heard = max(l.heard, at)
}

// faults returns what went wrong as far as the members' steps show it: agents that ended, did
// nothing for a while, or worked and heard nobody.
func (r *Run) faults() (faults []promise.Fault, crashes []promise.Crash) {
	end := r.end()
	for i, l := range r.Lives {
		for _, g := range l.gaps {
			if g.verb != "partition" || r.ledBeside(l.Member, g) {
				faults = append(faults, r.fault(g, l.Member))
			}
		}
		again := time.Duration(-1)
		if i+1 < len(r.Lives) && r.Lives[i+1].Member == l.Member {
			again = max(l.to, r.Lives[i+1].from)
		}
		if again < 0 && l.to > end-2*frozen || l.Outcome == nil {
			continue // it still runs, or nobody knows
		}
		crashes = append(crashes, promise.Crash{Member: l.Member, At: l.to})
		faults = append(faults, r.fault(gap{"crash", l.to, again}, l.Member))
	}
	faults = append(faults, r.handovers(faults)...)
	slices.SortStableFunc(faults, func(a, b promise.Fault) int { return cmp.Compare(a.From, b.From) })
	return faults, crashes
}

func (r *Run) fault(g gap, member string) promise.Fault {
	f := promise.Fault{Verb: g.verb, Text: g.verb + " " + member, Members: []string{member}, From: g.from, To: g.to}
	if g.verb == "partition" {
		var others []string
		for _, m := range r.Members() {
			if m.Name != member {
				others = append(others, m.Name)
			}
		}
		f.Text += " | " + strings.Join(others, ", ")
		f.Members = append(f.Members, others...)
	}
	return f
}

// ledBeside reports whether another member led for most of a gap.
func (r *Run) ledBeside(member string, g gap) bool {
	led := time.Duration(0)
	for _, l := range r.reigns() {
		if l.Member != member {
			led += max(0, min(l.To, g.to)-max(l.From, g.from))
		}
	}
	return led > (g.to-g.from)/2
}

// handovers returns the leaderships that were lost without another fault just before.
func (r *Run) handovers(others []promise.Fault) (lost []promise.Fault) {
	end := r.end()
	for _, l := range r.reigns() {
		explained := func(f promise.Fault) bool {
			return slices.Contains(f.Members, l.Member) && f.From <= l.To+frozen && (f.To < 0 || f.To >= l.To-frozen)
		}
		if l.To < end-frozen && !slices.ContainsFunc(others, explained) {
			lost = append(lost, promise.Fault{Verb: "transfer-leader", Text: "transfer-leader", Members: []string{l.Member}, From: l.To, To: l.To})
		}
	}
	return lost
}
