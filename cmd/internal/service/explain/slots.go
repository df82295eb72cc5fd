package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// room is something that runs share, and of which lists leave a headroom: the slots of some members, or a quota.
type room struct {
	name     string // such as "the 8 slots of m1"
	size     int64
	headroom int64
	perItem  int64 // what an item of the job takes; 0: only a fraction
	use      *orrerypb.ResourceUse
}

// aboutRoom says what fills the slots and the quota that an execution waits for, and what its own items leave of them.
// Each sentence begins with a space.
func (c Cluster) aboutRoom(r *orrerypb.ExecutionRecord, j job.Job) (text string) {
	waits := c.waitsForRoom(r)
	list := queue.NoList
	if r.GetProgress().GetRunning()+r.GetProgress().GetDue() > 0 {
		list = queue.ListOf(&j)
	}
	if c.State == nil || (!waits && list != queue.Bounded) {
		return ""
	}
	for _, room := range c.about(r).roomsOf(r, j) {
		free := room.size - room.use.GetUsed()
		tight := waits && room.use.GetUsed() > 0 && free < room.headroom+max(room.perItem, 1)
		saidBefore := room.use.GetCluster() && WaitsForMember(r) && free <= 0 // by aboutResources
		if tight && !saidBefore {
			text += fmt.Sprintf(" In use: %d of %s, by %s.",
				min(room.use.GetUsed(), room.size), room.name, holdersOf(room.use))
		}
		if held := room.use.GetHostUsed(); tight && held > 0 {
			text += fmt.Sprintf(" Calls to %s hold %d of them.", room.use.GetHost(), min(held, room.size))
		}
		switch {
		case list == queue.Bounded && int64(r.GetProgress().GetParallel())*room.perItem >= room.size:
			text += fmt.Sprintf(" With %s, its items can take all of %s, and other executions then wait.",
				"parallel: "+j.Parallel.String(), room.name)
		case list == queue.Unbounded && tight && room.headroom > 0:
			text += fmt.Sprintf(" Its items leave %d free for other executions; set parallel to use more.",
				room.headroom)
		case tight:
			text += c.aboutLargestHolder(r, room)
		}
	}
	return text
}

// waitsForRoom reports whether an execution could start an attempt now, if it had a member and its resources.
func (c Cluster) waitsForRoom(r *orrerypb.ExecutionRecord) bool {
	return WaitsForMember(r) || r.GetProgress().GetDue() > 0 ||
		slices.ContainsFunc(r.GetSlots(), func(s *orrerypb.SlotRecord) bool {
			next := wire.Time(s.GetBackoffSetNs() + s.GetBackoffForNs())
			return execution.State(s.GetState()) == execution.StateBackoff && c.Now.After(next.Add(minDelay))
		})
}

// roomsOf returns the quota of an execution and the slots of its members, as far as the state says who holds them.
func (c Cluster) roomsOf(r *orrerypb.ExecutionRecord, j job.Job) (all []room) {
	req := &orrerypb.ResourceUseRequest{}
	if r.GetUnderQuota() {
		req.Names = []string{access.RunsResource(r.GetScope())}
	}
	slots := room{perItem: j.Uses[placement.ResourceSlots]}
	if job.TakesSlot(&j) {
		slots.perItem = max(slots.perItem, 1)
	}
	for _, m := range c.membersFor(r, j) {
		req.SlotsOf = append(req.SlotsOf, m.Member)
		slots.size += int64(m.Slots)
		slots.headroom += queue.Headroom(int64(m.Slots))
	}
	uses, _ := c.State.ResourceUse(req) // the explanation is correct without them
	for _, use := range uses {
		if use.GetCluster() {
			n := use.GetCapacity()
			name := fmt.Sprintf("the %s in the quota of scope %s", check.Plural(int(n), "run"), r.GetScope())
			all = append(all, room{name: name, size: n, headroom: queue.Headroom(n), perItem: 1, use: use})
		} else if use.GetName() == placement.ResourceSlots {
			slots.name = "the " + check.Plural(int(slots.size), "slot") + " of " +
				firstOf(req.SlotsOf, len(req.SlotsOf))
			slots.use = use
			all = append(all, slots)
		}
	}
	return all
}

// membersFor returns the members with a limited number of slots that could run an execution now. r may be nil.
func (c Cluster) membersFor(r *orrerypb.ExecutionRecord, j job.Job) (all []placement.Candidate) {
	where := c.placement(j)
	for _, m := range c.Members {
		_, paused := c.Pauses.OfMember(m.Tags).At(c.Now)
		atHome := len(r.GetSeenBy()) == 0 || slices.Contains(r.GetSeenBy(), m.Member)
		if m.Slots > 0 && !paused && atHome && where.Suits(m) {
			all = append(all, m)
		}
	}
	return all
}

// Fillers finds the job or host that fills the slots which other jobs wait for. It reads the state once for each set of
// members. The zero value is ready to use.
type Fillers struct {
	byMembers map[string]string
}

// Of returns a clause such as "sync holds 7 of the 8 slots of db1" if the members that could run a job are full, and one job
// or the calls to one host hold more than half of their slots. Otherwise it returns "".
func (f *Fillers) Of(c Cluster, j job.Job) string {
	var names []string
	var size int64
	for _, m := range c.membersFor(nil, j) {
		names = append(names, m.Member)
		size += int64(m.Slots)
	}
	key := strings.Join(names, " ")
	if clause, isKnown := f.byMembers[key]; isKnown || names == nil {
		return clause
	}
	if f.byMembers == nil {
		f.byMembers = map[string]string{}
	}
	f.byMembers[key] = c.fillerOf(names, size)
	return f.byMembers[key]
}

// fillerOf is [Fillers.Of] for some members, which have size slots together.
func (c Cluster) fillerOf(members []string, size int64) string {
	uses, _ := c.State.ResourceUse(&orrerypb.ResourceUseRequest{SlotsOf: members}) // without it, no job is named
	if len(uses) == 0 || uses[0].GetUsed() < size {
		return ""
	}
	use := uses[0]
	all := "the " + check.Plural(int(size), "slot") + " of " + firstOf(members, len(members))
	held := map[string]int64{}
	for _, h := range use.GetHolders() {
		held[h.GetJob()] += h.GetAmount()
	}
	for job, n := range held {
		if 2*n > use.GetUsed() {
			return fmt.Sprintf("%s holds %d of %s", job, min(n, size), all)
		}
	}
	if use.GetHostUsed() > 0 {
		return fmt.Sprintf("calls to %s hold %d of %s", use.GetHost(), min(use.GetHostUsed(), size), all)
	}
	return ""
}

// aboutLargestHolder says how the list that holds most of some room keeps another execution waiting, if it does.
func (c Cluster) aboutLargestHolder(r *orrerypb.ExecutionRecord, in room) string {
	var largest *orrerypb.ResourceUser
	for _, h := range in.use.GetHolders() {
		if h.GetAmount() > largest.GetAmount() {
			largest = h
		}
	}
	if largest.GetExecution() == 0 || largest.GetExecution() == r.GetId() { // 0: the caller may not see it
		return ""
	}
	view, err := c.State.Job(largest.GetJob())
	if err != nil {
		return ""
	}
	x, err := c.State.PeekExecution(largest.GetExecution())
	if err != nil {
		return ""
	}
	other := JobThen(view, x)
	full := in.use.GetUsed() >= in.size
	switch list := queue.ListOf(&other); {
	case list == queue.Bounded && full:
		return fmt.Sprintf(" The job %s sets %s, so its items leave none free.", other.Name, "parallel: "+other.Parallel.String())
	case list == queue.Unbounded && !full && x.GetProgress().GetDue() > 0 && x.GetRank() < r.GetRank():
		return fmt.Sprintf(" While items of %s wait, the remaining capacity is reserved for executions of priority "+
			"%d or higher.",
			other.Name, other.Priority)
	}
	return ""
}

// holdersOf names the first holders of something, each with its amount if that is more than one.
func holdersOf(use *orrerypb.ResourceUse) string {
	var names []string
	for _, h := range use.GetHolders() {
		name := holderName(h)
		if h.GetAmount() > 1 {
			name += fmt.Sprintf(" (%d)", h.GetAmount())
		}
		names = append(names, name)
	}
	return firstOf(names, int(use.GetHolding()))
}

func holderName(h *orrerypb.ResourceUser) string {
	switch {
	case h.GetTest():
		return "a test run of " + h.GetJob()
	case h.GetExecution() == 0:
		return h.GetJob()
	}
	return fmt.Sprintf("%s %d", h.GetJob(), h.GetExecution())
}
