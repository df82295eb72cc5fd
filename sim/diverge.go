package sim

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// The fault diverge gives the state of one server a stray record: a secret that no job uses. So its hash differs, but
// none of its decisions do, and all promises must hold while the servers find the difference and remove it.

// strayRecord names that secret. No client can write such a name.
const strayRecord = "stray record"

// divergence follows a stray record, which snapshots may copy to other servers.
type divergence struct {
	armed   *member          // gets the record with its next entry; nil once it has
	holders map[*member]bool // whose latest state has the record
	end     func()           // of the fault in the history
}

func (d *divergence) over() bool { return d == nil || (d.armed == nil && len(d.holders) == 0) }

// diverge arms the fault. There is one at a time, so that a right state remains.
func (x executor) diverge(m *member, f scenario.Fault) {
	switch {
	case x.overAPI:
		x.nemesis.Skip("only the states of the model can diverge")
	case !x.divergence.over():
		x.nemesis.Skip("a state diverges already")
	case m.agent.(*modelAgent).chosen:
		x.nemesis.Skip("the operator has chosen the state of " + m.name + ", so it would replace the right ones")
	default:
		x.divergence = &divergence{armed: m, holders: map[*member]bool{}, end: x.Record(f, []string{m.name})}
	}
}

// withStrayRecord returns an entry as this server applies it: with one more command, if the fault is armed for it.
func (l *modelAgent) withStrayRecord(c store.Committed) []byte {
	w := l.member.world
	if w.divergence == nil || w.divergence.armed != l.member || w.nemesis.Stopped() {
		return c.Entry
	}
	entry, err := wire.DecodeEntry(c.Entry)
	if err != nil || len(entry.Commands) == 0 || entry.Term != c.Term {
		return c.Entry // it has no effect
	}
	secret := &orrerypb.PutSecret{Name: strayRecord, Sealed: fmt.Append(nil, c.Index), Scope: access.AllScopes}
	entry.Commands = append(entry.Commands, &orrerypb.Command{
		AtNs: entry.Commands[len(entry.Commands)-1].AtNs,
		Body: &orrerypb.Command_PutSecret{PutSecret: secret},
	})
	data, err := wire.EncodeEntry(entry)
	if err != nil {
		return c.Entry // it is full
	}
	w.divergence.armed = nil
	w.divergence.holders[l.member] = true
	l.strayAt = c.Index
	return data
}

// withoutStrayAnswer hides the answer to that command from the Proposer, which has not sent it.
func (l *modelAgent) withoutStrayAnswer(msg any) any {
	applied, ok := unwrap(msg).(actors.Applied)
	if !ok || applied.Index != l.strayAt {
		return msg
	}
	applied.Answers = applied.Answers[:len(applied.Answers)-1]
	return applied // without its letter, so that a recording keeps what was delivered
}

// hasStrayRecord reports whether the state has the record, or is about to apply it.
func (l *modelAgent) hasStrayRecord() bool {
	return l.state.Index() < l.strayAt || len(l.state.Secrets([]string{strayRecord}, true)) > 0
}

// followDivergence notes whether the new state of m has the stray record. The fault ends when none has.
func (w *World) followDivergence(m *member) {
	d := w.divergence
	switch {
	case d == nil:
	case m.agent.(*modelAgent).hasStrayRecord():
		d.holders[m] = true
	case d.holders[m]:
		delete(d.holders, m)
		if d.over() {
			w.probe(probeConverged)
			w.note(Faulted, "", "", nil, "end of diverge: the state of %s is right again", m.name)
			d.end()
		}
	}
}

// mayDiffer reports whether the fault explains that the state of m differs. Once the cluster must have settled, it no
// longer does, and the promise states-agree gets to see the hash.
func (w *World) mayDiffer(m *member) bool {
	if w.divergence == nil || !w.divergence.holders[m] {
		return false
	}
	h := w.history
	return !w.nemesis.Stopped() || !h.InCore(m.name) || w.now < h.Healed+promise.CalmBound(h.Config, promise.Params{})
}

// chooseTakes is how long the operator needs to resolve a split. Many end by themselves before.
const chooseTakes = 5 * time.Second

// resolveSplit has the operator choose a right state if none has a majority, as docs/reference/member-reference.md asks.
func (w *World) resolveSplit(m *member, e actors.Compared) {
	if w.divergence == nil {
		return
	}
	l := m.agent.(*modelAgent)
	if len(e.Groups) == 1 && len(e.Silent) == 0 {
		l.chosen = false
	}
	if e.Verdict != actors.VerdictSplit {
		return
	}
	l.lane.after(chooseTakes, func() {
		if !w.divergence.holders[m] && w.divergence.armed != m {
			l.chosen = true
			l.host.post(actors.ComparerName, actors.ChooseState{})
		}
	})
}
