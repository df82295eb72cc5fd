package queue

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

type amounts = map[string]int64

const quota = "scope:shop"

// spec describes a run whose waiters a test adds.
type spec struct {
	name     string
	kind     Kind
	list     List
	count    int // of waiters; 0 is one
	priority int
	uses     amounts
	on       string // "": any member
}

// fakeCluster assigns what a round starts at the end of that round.
type fakeCluster struct {
	*Queue[spec]
	slots      []int // of m1, m2 …
	capacities amounts
	now        time.Time
	last       execution.ID
	running    []*Waiter[spec]
	proposed   []*Waiter[spec]
	choices    int
}

func newCluster(capacities amounts, slots ...int) *fakeCluster {
	return &fakeCluster{Queue: New[spec](), slots: slots, capacities: capacities, now: time.Unix(0, 0)}
}

func rankOf(priority int) uint32 { return uint32(128 - priority) }

func (c *fakeCluster) add(specs ...spec) {
	for _, s := range specs {
		c.last++
		for slot := range max(1, s.count) {
			w := &Waiter[spec]{
				Kind: s.kind, Turn: Turn{rankOf(s.priority), c.last}, List: s.list,
				Slot: slot, State: Waiting, Since: c.now, Work: s,
			}
			if s.kind == Run {
				c.AddRun(w, fmt.Sprint(s.uses, s.on))
			} else {
				c.PutSlot(w)
			}
		}
	}
}

func (c *fakeCluster) begin() *Round[spec] {
	at := Moment{Now: c.now}
	for i, n := range c.slots {
		m := placement.Candidate{Member: fmt.Sprint("m", i+1), Slots: n * SlotCost, Has: amounts{"gpu": 1}}
		at.Candidates = append(at.Candidates, m)
	}
	for _, w := range c.running {
		charge(at.Candidates, w)
	}
	return c.Round(c, at)
}

// serve runs a round, and returns the names of those that it starts.
func (c *fakeCluster) serve() (names string) {
	c.begin().Finish()
	for _, w := range c.proposed {
		names += w.Work.name
		if w.Kind != Run {
			c.RemoveSlot(w)
		}
	}
	c.running = append(c.running, c.proposed...)
	c.proposed = nil
	return names
}

// end ends the oldest attempt of each of some names.
func (c *fakeCluster) end(names string) {
	for name := range strings.SplitSeq(names, "") {
		i := slices.IndexFunc(c.running, func(w *Waiter[spec]) bool { return w.Work.name == name })
		c.Ended(c.running[i].Execution, c.running[i].List, c.now)
		c.running = slices.Delete(c.running, i, i+1)
	}
}

func (s spec) slots() int64 { return max(1, s.uses[placement.ResourceSlots]) }

func charge(candidates []placement.Candidate, w *Waiter[spec]) {
	i := slices.IndexFunc(candidates, func(m placement.Candidate) bool { return m.Member == w.Member })
	candidates[i].Running += int(w.Work.slots()) * SlotCost
}

func (c *fakeCluster) Kept(Kept)                    {}
func (c *fakeCluster) Knob(string) bool             { return false }
func (c *fakeCluster) Uses(w *Waiter[spec]) amounts { return w.Work.uses }

func (c *fakeCluster) Capacity(resource string) (int64, bool) {
	n, ok := c.capacities[resource]
	return n, ok
}

func (c *fakeCluster) Holdings() iter.Seq[Holding] {
	var all []Holding
	for _, w := range c.running {
		all = append(all, Holding{w.Execution, w.List, w.Member, w.Work.uses})
	}
	return slices.Values(all)
}

func (c *fakeCluster) Running(id execution.ID) (n int) {
	for _, w := range c.running {
		if w.Execution == id {
			n++
		}
	}
	return n
}

func (c *fakeCluster) Eligible(
	w *Waiter[spec], all []placement.Candidate,
) ([]placement.Candidate, placement.Placement) {
	p := placement.Placement{Uses: amounts{placement.ResourceSlots: w.Work.slots() * SlotCost}}
	if n := w.Work.uses["gpu"]; n > 0 {
		p.Uses["gpu"] = n
	}
	return slices.DeleteFunc(slices.Clone(all), func(m placement.Candidate) bool {
		return !p.Suits(m) || cmp.Or(w.Home, w.Work.on, m.Member) != m.Member
	}), p
}

func (c *fakeCluster) Choose(w *Waiter[spec], all []placement.Candidate) []string {
	c.choices++
	eligible, p := c.Eligible(w, all)
	return p.Choose(eligible, uint64(w.Execution))
}

func (c *fakeCluster) Start(w *Waiter[spec], _ []string, candidates []placement.Candidate) {
	charge(candidates, w)
	c.proposed = append(c.proposed, w)
}
