// Package lineage tells a member from a copy of it. An agent compares the [Place] of its data directory with the one
// recorded there, and a server decides with [Decide] between two processes that have the key of one remote worker.
//
// This guards against accidents. A thief of the key can claim any origin, and is noticed only while the worker answers.
package lineage

import (
	"slices"
	"time"
)

// Hold is how long a worker must have been silent before another machine gets its place. It is the default lost_after:
// far longer than the restart of an agent, and short enough for a move.
const Hold = 30 * time.Second

// lateBy is how long after a machine's end a server may still hear it, through queues on the way.
const lateBy = 10 * time.Second

// Origin is what a worker says about its data directory.
type Origin struct {
	Home    string        `json:"home,omitzero"`    // random; replaced whenever the directory is found in another place
	Earlier []uint64      `json:"earlier,omitzero"` // the latest incarnations before this one, in any home, ascending
	Moved   bool          `json:"moved,omitzero"`   // it has had another home, and no session from this one yet
	Boot    string        `json:"boot,omitzero"`    // of the kernel; "": not known
	Uptime  time.Duration `json:"uptime_ns,omitzero"`
}

// Process is an agent that presents a worker's key.
type Process struct {
	Origin
	Incarnation uint64
	Address     string // "": not known
}

// Claim is a request to a server by another process than the one that had the latest link.
type Claim struct {
	Next      Process
	WantsLink bool // some server has accepted Next; false: it asks for the list of servers

	Last    Process       // that had the latest link; zero: none, since the server has started
	Answers bool          // Last has just answered a probe
	Silent  time.Duration // since Last was heard, or else since the server has learned of the worker
}

// Verdict is a server's answer to a claim.
type Verdict uint8

const (
	Accept    Verdict = iota
	Wait              // try again: the other machine may return, or another server will refuse it
	Refuse            // exit: the other process stays
	Supersede         // start again, with a later incarnation than the other's
	Disown            // start again in a new home, and without the lineage: it belongs to another machine
)

// Decide answers a claim. copied reports that two data directories have certainly used the key. That is never so after
// a restart, a reboot, or a move after which the old directory is not used again.
func Decide(c Claim) (v Verdict, copied bool) {
	// The request of an earlier process may have been under way since before a restart, and proves nothing. If that
	// process still runs, it is superseded, and returns with a forked lineage.
	older := c.Next.Incarnation < c.Last.Incarnation
	ancestor := slices.Contains(c.Last.Earlier, c.Next.Incarnation)
	maybeAncestor := older && !c.Last.excludes(c.Next.Incarnation)
	forked := c.Next.Incarnation == c.Last.Incarnation || c.Next.excludes(c.Last.Incarnation)
	copied = !maybeAncestor && (c.Answers || forked)
	elsewhere := copied || c.ranSideBySide()
	switch {
	case c.Answers && c.WantsLink && older:
		return Wait, copied
	case ancestor:
		return Supersede, copied
	case elsewhere && !c.WantsLink && c.Next.Home != "" && c.Next.Home == c.Last.Home:
		return Disown, copied
	case c.Answers:
		return Refuse, copied
	case c.Silent < Hold && (elsewhere || c.mayBeElsewhere()):
		return Wait, copied
	case c.Next.Incarnation <= c.Last.Incarnation:
		return Supersede, copied
	}
	return Accept, copied
}

// excludes reports whether the directory remembers the time of an incarnation, and does not descend from it.
func (o Origin) excludes(incarnation uint64) bool {
	return len(o.Earlier) > 0 && o.Earlier[0] < incarnation && !slices.Contains(o.Earlier, incarnation)
}

// ranSideBySide reports whether both kernels were up at once, which rules out a reboot. Clocks may drift by 1%.
func (c Claim) ranSideBySide() bool {
	return differ(c.Last.Boot, c.Next.Boot) && c.Next.Uptime > c.Silent+c.Silent/100+lateBy
}

// mayBeElsewhere reports whether anything suggests another machine. An address alone does not: a NAT may have several.
func (c Claim) mayBeElsewhere() bool {
	if c.Last.Home == "" {
		return c.Next.Moved
	}
	return differ(c.Last.Home, c.Next.Home) ||
		(differ(c.Last.Boot, c.Next.Boot) && differ(c.Last.Address, c.Next.Address))
}

// differ reports whether two values are both known, and not the same.
func differ(a, b string) bool { return a != "" && b != "" && a != b }
