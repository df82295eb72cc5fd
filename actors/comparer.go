package actors

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// compareEvery is the pause between rounds, and so about how long a wrong state may be used. A
	// round costs two small messages for each other server.
	compareEvery = 5 * time.Second

	// compareSoon is the pause after a start, and until the state agrees with a majority.
	compareSoon = time.Second

	// answerWithin is how long a round waits for servers that are down or behind.
	answerWithin = 2 * time.Second

	// rebuildEvery is the pause between rebuilds, as each makes the leader write a snapshot.
	rebuildEvery = 10 * time.Second
)

// The knobs of the comparison.
const (
	KnobSkipWrite        = "skip-write"
	KnobIgnoreDivergence = "ignore-divergence"
)

const knobCountCopies = "count-copies"

var comparerKnobs = instrument.Knobs{
	{Name: KnobSkipWrite, Component: "Store", Breaks: "the server m1 does not apply the writing of a job named skipped-by-m1, and the leader that of skipped-by-leader"},
	{
		Name:      KnobIgnoreDivergence,
		Component: "Comparer",
		Breaks:    "a server whose state differs from the majority's continues to use it",
	},
	{
		Name:      knobCountCopies,
		Component: "Comparer",
		Breaks:    "a state that was copied from another server counts toward the majority of states",
	},
}

// Replica is the interface to a server's stored copy of the state.
//
// It may take any time to rebuild, fail to, or lose a call of SetDiverged in a crash.
//
// It never changes the server's log, term or vote, or reports a rebuild before the new state is
// durable and the Store has read it.
//
// It should also have the methods Copied() uint64 and Confirm(index uint64), or a copy of another server's state
// counts like any state. Copied returns the index of the latest snapshot that the server got from elsewhere, from
// before the Store reads it, in every incarnation. It returns 0 if there was none, or once Confirm was called with that
// index or a later one. Confirm may be lost.
type Replica interface {
	// SetDiverged records, for [Ports.Diverged], the index at which the state was found to have
	// diverged, or 0 if it agrees again. In between, the server sends no snapshots to others.
	SetDiverged(index uint64)

	// Rebuild keeps the state for inspection, and replaces it with a snapshot of another server's.
	// The answer is Rebuilt, to the Comparer; it is not called again before that.
	Rebuild(from string)
}

// copyTracker is the optional part of a [Replica].
type copyTracker interface {
	Copied() uint64
	Confirm(index uint64)
}

// Rebuilt answers Replica.Rebuild, and is emitted. Err is "" if the state was replaced.
type Rebuilt struct {
	From string
	Err  string
}

// ChooseState makes this server's state the one from which all others are rebuilt. From an operator, to
// the Comparer. It has no effect unless the latest verdict is VerdictSplit, and lasts until a majority
// has that state, a later choice is heard of, or the agent ends.
type ChooseState struct{}

// Verdict is the result of a comparison of states.
type Verdict uint8

const (
	VerdictUnknown  Verdict = iota // too few servers answered, and those agree
	VerdictAgrees                  // the state is that of the majority, or the chosen one
	VerdictDiverged                // the majority, or the chosen server, has another state
	VerdictSplit                   // states differ, and none has a majority
)

// Compared is emitted after each round with a verdict other than VerdictUnknown. Its slices must not be modified.
type Compared struct {
	Verdict Verdict
	Index   uint64
	Jobs    int        // in this server's state
	Groups  [][]string // the voters that answered, by state
	Silent  []string   // those that did not
	Copies  []string   // those in Groups whose state is a copy, and so has no vote
}

// comparerWake is the Comparer's timer. turn is the Comparer's ref when the timer was set.
type comparerWake struct{ turn uint64 }

// Comparer runs on every server, and finds out whether its state is that of the others. In each round it
// asks the voters for their hash after the entry that its own server applied last. That needs neither a
// leader nor an entry in the log.
//
//	waiting ──wake──▶ reading ──HashRead──▶ asking ──all answers, wake──▶ waiting
//	   ▲                                      └──diverged──▶ rebuilding ──Rebuilt──┐
//	   └───────────────────────────────────────────────────────────────────────────┘
//
// Only a verdict of VerdictDiverged takes a state out of use, and only VerdictAgrees puts it back.
//
// A state that came from another server's snapshot repeats that server's errors, so it has no vote. It gets one when
// counting it can outvote nobody: once all voters have that state, a majority without copies has, or it is chosen.
type Comparer struct {
	env     Env
	log     store.Log
	replica Replica

	diverged  uint64       // the index at which the state was found to have diverged; 0: it has not
	verdict   Verdict      // the latest one that was not unknown
	doubted   bool         // it has diverged or is part of a split, and has neither agreed nor been rebuilt since
	choosing  bool         // ChooseState arrived; the next round sets chosen
	chosen    uint64       // the index at which this state was chosen; 0: it is not
	rebuildAt actor.Uptime // the earliest time for the next rebuild

	ref   uint64      // grows with each step; other answers and timers are stale
	stop  func()      // the timer
	round *comparison // asking only
}

// comparison is one round.
type comparison struct {
	own     HashRead
	voters  []string
	answers map[string]*orrerypb.HashKnown // of voters, including this server if it is one
}

// NewComparer returns the Comparer of a server. diverged is [Ports.Diverged].
func NewComparer(env Env, log store.Log, replica Replica, diverged uint64) *Comparer {
	return &Comparer{env: env, log: log, replica: replica, diverged: diverged, doubted: diverged != 0}
}

// Receive handles one message.
func (c *Comparer) Receive(msg any) {
	switch m := msg.(type) {
	case Start:
		c.wait(compareSoon)
	case comparerWake:
		c.wake(m.turn)
	case HashRead:
		if m.Asked == nil {
			c.ask(m)
		} else if m.Known {
			c.env.Send(Address{Member: m.Asked.GetMember(), Actor: ComparerName}, c.hashKnown(m.Asked.GetRound(), m))
		}
	case *orrerypb.AskHash:
		if m.GetMember() != "" {
			c.env.Send(Address{Actor: StoreName}, ReadHash{Asked: m})
		}
	case *orrerypb.HashKnown:
		c.answered(m)
	case ChooseState:
		c.choosing = c.verdict == VerdictSplit
	case Rebuilt:
		c.env.Emit(m)
		c.doubted = c.doubted && m.Err != ""
		c.rebuildAt = actor.UptimeOf(c.env).Add(rebuildEvery)
		c.wait(compareSoon)
	default:
		actor.Unexpected(ComparerName, msg)
	}
}

// nextStep begins a new step; pending answers and timers become stale.
func (c *Comparer) nextStep() {
	if c.stop != nil {
		c.stop()
	}
	c.ref++
	c.stop = nil
	c.round = nil
}

func (c *Comparer) wait(d time.Duration) {
	c.nextStep()
	c.stop = c.env.After(d, comparerWake{c.ref})
}

func (c *Comparer) wake(ref uint64) {
	switch {
	case ref != c.ref:
	case c.round != nil:
		c.conclude()
	default:
		c.nextStep()
		c.env.Send(Address{Actor: StoreName}, ReadHash{})
	}
}

// ask begins a round. After a restart, a server that has diverged first replays its log up to the difference: an earlier
// state might agree.
func (c *Comparer) ask(own HashRead) {
	if own.Idle {
		c.log.TransferLeadership() // the Store's own transfer had no effect
	}
	voters := c.log.Servers()
	if len(voters) == 0 || own.Index < c.diverged {
		c.wait(compareSoon)
		return
	}
	if c.choosing {
		c.choosing = false
		c.chosen = own.Index
	}
	c.wait(answerWithin)
	c.round = &comparison{own: own, voters: voters, answers: map[string]*orrerypb.HashKnown{}}
	for _, name := range voters {
		if name != c.env.Self() {
			c.env.Send(
				Address{Member: name, Actor: ComparerName},
				&orrerypb.AskHash{
					Member: c.env.Self(), Round: c.ref, Index: own.Index, Term: own.Term,
				},
			)
		}
	}
	c.answered(c.hashKnown(c.ref, own))
}

func (c *Comparer) hashKnown(round uint64, read HashRead) *orrerypb.HashKnown {
	return &orrerypb.HashKnown{
		Member: c.env.Self(), Round: round, Index: read.Index, Hash: read.Hash, Chosen: c.chosen, Copy: c.isCopy(),
	}
}

// isCopy reports whether this server's state is a copy that has no vote yet.
func (c *Comparer) isCopy() bool {
	tracker, tracks := c.replica.(copyTracker)
	return tracks && tracker.Copied() != 0 && !c.env.Knob(knobCountCopies)
}

func (c *Comparer) answered(m *orrerypb.HashKnown) {
	r := c.round
	if r == nil || m.GetRound() != c.ref || m.GetIndex() != r.own.Index || !slices.Contains(r.voters, m.GetMember()) {
		return
	}
	r.answers[m.GetMember()] = m
	if len(r.answers) == len(r.voters) {
		c.conclude()
	}
}

// conclude acts on the answers of a round.
func (c *Comparer) conclude() {
	r := c.round
	verdict, source := r.decide()
	proven := verdict == VerdictAgrees
	if verdict == VerdictUnknown && !c.doubted && r.isUncontested() {
		verdict = VerdictAgrees
	}
	if verdict == VerdictUnknown || c.env.Knob(KnobIgnoreDivergence) {
		c.wait(compareSoon)
		return
	}
	if proven && c.isCopy() {
		c.replica.(copyTracker).Confirm(r.own.Index)
	}
	if verdict == VerdictDiverged || r.prevails(r.own.Hash) {
		c.choosing = false
		c.chosen = 0
	}
	c.verdict = verdict
	c.doubted = verdict != VerdictAgrees
	if verdict == VerdictDiverged && c.diverged == 0 {
		c.setDiverged(r.own.Index)
	} else if verdict == VerdictAgrees && c.diverged != 0 {
		c.setDiverged(0)
	}
	c.env.Emit(Compared{
		Verdict: verdict, Index: r.own.Index, Jobs: r.own.Jobs,
		Groups: r.groups(), Silent: r.silent(), Copies: r.copies(),
	})
	switch {
	case source != "" && r.own.Leader != c.env.Self() && actor.UptimeOf(c.env) >= c.rebuildAt:
		c.nextStep()
		c.replica.Rebuild(source)
	case verdict == VerdictAgrees && c.chosen == 0 && !r.own.Idle:
		c.wait(compareEvery)
	default:
		c.wait(compareSoon)
	}
}

func (c *Comparer) setDiverged(index uint64) {
	c.diverged = index
	c.env.Send(Address{Actor: StoreName}, SetDiverged{index != 0})
	c.replica.SetDiverged(index)
}

// decide returns the verdict of a round. For a state that has diverged, source is the server to rebuild
// it from: the chosen one, or else the leader if that belongs to the majority; "": none yet.
func (r *comparison) decide() (verdict Verdict, source string) {
	if chosen := r.chosen(); chosen != nil {
		if chosen.GetHash() == r.own.Hash {
			return VerdictAgrees, ""
		}
		return VerdictDiverged, chosen.GetMember()
	}
	if r.prevails(r.own.Hash) {
		return VerdictAgrees, ""
	}
	if leader := r.answers[r.own.Leader]; leader != nil && r.prevails(leader.GetHash()) {
		return VerdictDiverged, r.own.Leader
	}
	groups := r.groups()
	switch {
	case slices.ContainsFunc(groups, func(g []string) bool { return r.prevails(r.answers[g[0]].GetHash()) }):
		return VerdictDiverged, ""
	case len(groups) > 1:
		return VerdictSplit, ""
	}
	return VerdictUnknown, ""
}

// chosen returns the answer of the server that was chosen last, or nil.
func (r *comparison) chosen() (last *orrerypb.HashKnown) {
	for _, a := range r.answers {
		if a.GetChosen() != 0 &&
			cmp.Or(cmp.Compare(a.GetChosen(), last.GetChosen()), cmp.Compare(a.GetMember(), last.GetMember())) > 0 {
			last = a
		}
	}
	return last
}

// count returns how many voters have a hash, and how many of those are no copies.
func (r *comparison) count(hash uint64) (all, votes int) {
	for _, a := range r.answers {
		if a.GetHash() != hash {
			continue
		}
		all++
		if !a.GetCopy() {
			votes++
		}
	}
	return all, votes
}

// prevails reports whether all voters have a hash, or more than half of them without counting copies.
func (r *comparison) prevails(hash uint64) bool {
	all, votes := r.count(hash)
	return all == len(r.voters) || 2*votes > len(r.voters)
}

// isUncontested reports whether more than half of all voters answered, each with this server's hash. With copies among
// them that proves nothing, but it is enough to use a state that nobody has doubted while a server is down.
func (r *comparison) isUncontested() bool {
	all, _ := r.count(r.own.Hash)
	return all == len(r.answers) && 2*all > len(r.voters)
}

// copies returns the voters that answered for a copy, by name.
func (r *comparison) copies() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.answers)), func(name string) bool {
		return !r.answers[name].GetCopy()
	})
}

// groups returns the servers that answered, by state, in the order of their names.
func (r *comparison) groups() (groups [][]string) {
	for _, name := range slices.Sorted(maps.Keys(r.answers)) {
		i := slices.IndexFunc(groups, func(g []string) bool {
			return r.answers[g[0]].GetHash() == r.answers[name].GetHash()
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], name)
	}
	return groups
}

// silent returns the voters that did not answer, by name.
func (r *comparison) silent() []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(r.voters)), func(name string) bool {
		return r.answers[name] != nil
	})
}
