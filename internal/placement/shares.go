package placement

// A member's default number of slots is only a guess at what its machine can bear, and must not let one hanging job stop
// all others. So when such a member is full, it still takes a job that has nothing there. For that job, each of the
// other jobs counts for one slot only, however many it holds.
//
// For example, a member has 8 slots, and one job holds them all. Seven other jobs can then start, one attempt each. The
// member never runs twice as much as it has slots for.
//
// A host that hangs must not stop the member either, however many jobs call it. So the rule applies a second time, with
// all calls to one host as one job. An attempt may start if either count leaves room for it.

// SlotCost is one slot, in the units in which the leader counts what attempts use.
const SlotCost = 128

// MaxLoad is the multiple of its capacity from which a member is sent nothing more, and refuses attempts.
const MaxLoad = 2

// Holder is whom an attempt's use of a member is charged to. The zero value is an attempt whose job is not known yet.
type Holder struct {
	Job  string
	Host string // that the job calls; "" if it makes no call
}

// ofHost returns the holder that all calls to h's host share.
func (h Holder) ofHost() Holder {
	if h.Host == "" {
		return h
	}
	return Holder{Host: h.Host}
}

// HolderOf returns whom the attempts of some work are charged to.
func HolderOf(p *Placement) Holder { return Holder{p.Job, p.Host} }

// Shares says how much of a member's capacity each job and each called host holds. The zero value holds nothing.
type Shares struct{ byJob, byHost ledger }

// Add counts an attempt. One whose holder is zero makes no spare capacity for others.
func (s *Shares) Add(h Holder, cost int) {
	s.byJob.add(Holder{Job: h.Job}, cost)
	s.byHost.add(h.ofHost(), cost)
}

// Remove undoes [Shares.Add].
func (s *Shares) Remove(h Holder, cost int) {
	s.byJob.remove(Holder{Job: h.Job}, cost)
	s.byHost.remove(h.ofHost(), cost)
}

// spare returns the capacity that an attempt may use beyond the member's slots. It is 0 if s is nil.
func (s *Shares) spare(h Holder) int {
	if s == nil {
		return 0
	}
	return max(s.byJob.spare(Holder{Job: h.Job}), s.byHost.spare(h.ofHost()))
}

// ledger is one way to divide a member's load among holders.
type ledger struct {
	shares  map[Holder]share
	surplus int // the sum over shares
}

// share is what one holder holds.
type share struct {
	held  int
	first int // how much of that always counts: a slot, or the largest attempt if the job asks for several
}

func (s share) surplus() int { return max(0, s.held-s.first) }

func (l *ledger) add(h Holder, cost int) {
	one := l.shares[h]
	l.replace(h, one, share{held: one.held + cost, first: max(one.first, cost, SlotCost)})
}

func (l *ledger) remove(h Holder, cost int) {
	one := l.shares[h]
	l.replace(h, one, share{held: one.held - cost, first: one.first})
}

func (l *ledger) replace(h Holder, from, to share) {
	if h == (Holder{}) {
		return
	}
	l.surplus += to.surplus() - from.surplus()
	switch {
	case to.held <= 0:
		delete(l.shares, h)
	case l.shares == nil:
		l.shares = map[Holder]share{h: to}
	default:
		l.shares[h] = to
	}
}

// spare is 0 for a holder that already has a slot.
func (l *ledger) spare(h Holder) int {
	if l.surplus == 0 || l.shares[h].held >= SlotCost {
		return 0
	}
	return l.surplus
}

// WithShares returns a candidate whose number of slots is the default. It sees later changes of s.
func WithShares(c Candidate, s *Shares) Candidate {
	c.shares = s
	return c
}

// HasSlotFor reports whether a candidate has a slot for an attempt, if only a spare one. The zero Holder stands for any
// job that holds nothing there.
func HasSlotFor(c Candidate, h Holder) bool { return !c.slotsFull(h) }
