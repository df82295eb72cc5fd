package actors

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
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

var comparerKnobs = orrery.Knobs{
	{Name: KnobSkipWrite, Component: "Store", Breaks: "the server m1 does not apply the writing of a job named skipped-by-m1, and the leader that of skipped-by-leader"},
	{
		Name:      KnobIgnoreDivergence,
		Component: "Comparer",
		Breaks:    "a server whose state differs from the majority's continues to use it",
	},
}

// Replica is the interface to a server's stored copy of the state.
//
// It may take any time to rebuild, fail to, or lose a call of SetDiverged in a crash.
//
// It never changes the server's log, term or vote, or reports a rebuild before the new state is
// durable and the Store has read it.
type Replica interface {
	// SetDiverged records, for [Ports.Diverged], the index at which the state was found to have
	// diverged, or 0 if it agrees again. In between, the server sends no snapshots to others.
	SetDiverged(index uint64)

	// Rebuild keeps the state for inspection, and replaces it with a snapshot of another server's.
	// The answer is Rebuilt, to the Comparer; it is not called again before that.
	Rebuild(from string)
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
type Comparer struct {
	env     Env
	log     store.Log
	replica Replica

	diverged  uint64        // the index at which the state was found to have diverged; 0: it has not
	verdict   Verdict       // the latest one that was not unknown
	choosing  bool          // ChooseState arrived; the next round sets chosen
	chosen    uint64        // the index at which this state was chosen; 0: it is not
	rebuildAt time.Duration // by Boot: the earliest time for the next rebuild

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
	return &Comparer{env: env, log: log, replica: replica, diverged: diverged}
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
		c.rebuildAt = c.env.Boot() + rebuildEvery
		c.wait(compareSoon)
	default:
		unexpected(ComparerName, msg)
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

// ask begins a round. Older releases do not know the question, so it waits for the state's version;
// a server that has diverged has seen that version before. After a restart, such a server first
// replays its log up to the difference: an earlier state might agree.
func (c *Comparer) ask(own HashRead) {
	if own.Idle {
		c.log.TransferLeadership() // the Store's own transfer had no effect
	}
	voters := c.log.Servers()
	if len(voters) == 0 || own.Index < c.diverged || (!own.Compares && c.diverged == 0) {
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
				&orrerypb.AskHash{Member: c.env.Self(), Round: c.ref, Index: own.Index, Term: own.Term},
			)
		}
	}
	c.answered(c.hashKnown(c.ref, own))
}

func (c *Comparer) hashKnown(round uint64, read HashRead) *orrerypb.HashKnown {
	return &orrerypb.HashKnown{Member: c.env.Self(), Round: round, Index: read.Index, Hash: read.Hash, Chosen: c.chosen}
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
	if verdict == VerdictUnknown || c.env.Knob(KnobIgnoreDivergence) {
		c.wait(compareSoon)
		return
	}
	if verdict == VerdictDiverged || r.isMajority(r.own.Hash) {
		c.choosing = false
		c.chosen = 0
	}
	c.verdict = verdict
	if verdict == VerdictDiverged && c.diverged == 0 {
		c.setDiverged(r.own.Index)
	} else if verdict == VerdictAgrees && c.diverged != 0 {
		c.setDiverged(0)
	}
	c.env.Emit(Compared{Verdict: verdict, Index: r.own.Index, Jobs: r.own.Jobs, Groups: r.groups(), Silent: r.silent()})
	switch {
	case source != "" && r.own.Leader != c.env.Self() && c.env.Boot() >= c.rebuildAt:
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
	if r.isMajority(r.own.Hash) {
		return VerdictAgrees, ""
	}
	if leader := r.answers[r.own.Leader]; leader != nil && r.isMajority(leader.GetHash()) {
		return VerdictDiverged, r.own.Leader
	}
	groups := r.groups()
	switch {
	case slices.ContainsFunc(groups, func(g []string) bool { return 2*len(g) > len(r.voters) }):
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

// isMajority reports whether more than half of all voters have a hash.
func (r *comparison) isMajority(hash uint64) bool {
	n := 0
	for _, a := range r.answers {
		if a.GetHash() == hash {
			n++
		}
	}
	return 2*n > len(r.voters)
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
