package placement

// A member's default number of slots is only a guess at what its machine can bear, and must not let one hanging job stop
// all others. So when such a member is full, it still takes a job that has nothing there. For that job, each of the
// other jobs counts for one slot only, however many it holds.
//
// For example, a member has 8 slots, and one job holds them all. Seven other jobs can then start, one attempt each. The
// member never runs twice as much as it has slots for.

// SlotCost is one slot, in the units in which the leader counts what attempts use.
const SlotCost = 128

// Shares says how much of a member's capacity each job holds. The zero value holds nothing.
type Shares struct {
	byJob   map[string]share
	surplus int // the sum over byJob
}

// share is what one job holds.
type share struct {
	held  int
	first int // how much of that always counts: a slot, or the largest attempt if the job asks for several
}

func (s share) surplus() int { return max(0, s.held-s.first) }

// Add counts an attempt of a job. If the job is not known yet, its name is "", and the attempt makes no spare capacity for others.
func (s *Shares) Add(job string, cost int) {
	one := s.byJob[job]
	s.set(job, share{held: one.held + cost, first: max(one.first, cost, SlotCost)})
}

// Remove undoes [Shares.Add].
func (s *Shares) Remove(job string, cost int) {
	one := s.byJob[job]
	one.held -= cost
	s.set(job, one)
}

func (s *Shares) set(job string, to share) {
	if job == "" {
		return
	}
	s.surplus += to.surplus() - s.byJob[job].surplus()
	switch {
	case to.held <= 0:
		delete(s.byJob, job)
	case s.byJob == nil:
		s.byJob = map[string]share{job: to}
	default:
		s.byJob[job] = to
	}
}

// spare returns the capacity that a job may use beyond the member's slots. It is 0 if the job already holds a slot, or if
// s is nil.
func (s *Shares) spare(job string) int {
	if s == nil || s.surplus == 0 || s.byJob[job].held >= SlotCost {
		return 0
	}
	return s.surplus
}

// WithShares returns a candidate whose number of slots is the default. It sees later changes of s.
func WithShares(c Candidate, s *Shares) Candidate {
	c.shares = s
	return c
}

// HasSlotFor reports whether a candidate has a slot for a job, if only a spare one. The name "" stands for any job that holds
// nothing there.
func HasSlotFor(c Candidate, job string) bool { return !c.slotsFull(job) }
