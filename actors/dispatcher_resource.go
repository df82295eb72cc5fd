package actors

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/store"
)

// holders is what holds resources, besides attempts.
type holders struct {
	grants map[orrery.ExecutionID][]*grant
	rolls  map[orrery.ExecutionID]*orrery.Job // that hold the cluster's between their members too
	tests  []testHold                         // of test runs
	leaked []map[string]int64                 // only for KnobHoldInBackoff
}

// grant is what a pending Assign gives to an execution. It counts as used until the execution was read
// after the proposal's outcome: only then are its attempts known with their amounts.
type grant struct {
	def     *store.Definition
	slot    int // the first that it is for
	places  []reservation
	settled bool
	inDoubt int64 // the stamp of its proposal, if the fate of that is unknown
}

func (h *holders) holdings(catalog *store.Catalog) (all []queue.Holding) {
	for id, grants := range h.grants {
		for _, g := range grants {
			held := queue.Holding{Execution: id, List: queue.ListOf(&g.def.Job), Uses: catalog.Uses(&g.def.Job)}
			for _, p := range g.places {
				held.Member = p.place.GetMember()
				all = append(all, held)
			}
		}
	}
	for id, job := range h.rolls {
		all = append(all, queue.Holding{Execution: id, Uses: catalog.Uses(job)})
	}
	for _, t := range h.tests {
		all = append(all, queue.Holding{Uses: t.hold.GetUses()})
	}
	for _, uses := range h.leaked {
		all = append(all, queue.Holding{Uses: uses})
	}
	return all
}

// lineRead updates what an execution holds, and whether it is in line for resources, with its current state.
func (d *Dispatcher) lineRead(id orrery.ExecutionID, je store.JobExecution) {
	h := &d.holders
	if x := je.Execution; x.GetProgress().GetKeepsResources() && orrery.Outcome(x.GetOutcome()) == orrery.OutcomeNone {
		h.rolls[id] = &je.Definition.Job
	}
	if grants := h.grants[id]; grants != nil {
		d.capacityFreed = true
		h.grants[id] = slices.DeleteFunc(grants, func(g *grant) bool { return d.releaseSettled(g, je) })
		if len(h.grants[id]) > 0 {
			return
		}
		delete(h.grants, id)
	}
	x := je.Execution
	if !x.GetReady() || !store.UsesResources(x, je.Definition) {
		d.leaveLine(id)
		return
	}
	if d.queue.Run(id) != nil {
		return
	}
	w := &waiter{Kind: queue.Run, Attempt: 1}
	describeWaiter(w, &je)
	d.queue.AddRun(w, shapeOf(&w.Work, d.config))
	d.capacityFreed = true
	if _, timed := d.unplaced.checkAt[id]; !timed {
		d.awaitMember(id)
	}
}

// shapeOf returns a text that is equal for runs that ask for the same members and amounts.
func shapeOf(k *work, config orrery.ClusterConfig) string {
	job := k.job()
	shape := fmt.Sprintf("%v %q %q %v %d %d %t %t",
		job.Uses, job.Tags, job.Executor, k.home, job.Targets, job.Compat, job.TakesParams(), job.Each.IsZero())
	if needs := job.Placement(config).Needs | k.needs; needs != 0 {
		shape += fmt.Sprintf(" %d", needs)
	}
	if scope := job.Scope(); scope != "" { // it may be defined at any time
		shape += fmt.Sprintf(" %q %q", scope, job.ExecutorConfig["su"])
	}
	return shape
}

// takePlace frees what an Assign has reserved for an attempt that now counts itself. If both counted, the member might
// seem full, and a round would no longer keep a resource for a run that needs room there too.
func (d *Dispatcher) takePlace(a *attempt) {
	for _, g := range d.holders.grants[a.id.Execution] {
		d.setCost(a, costOfJob(&g.def.Job))
		d.releasePlaceOf(a, g.slot, g.places)
	}
	if d.queue.Lines() == 0 { // nothing is kept, so a burst is spared the search
		return
	}
	for _, handler := range d.proposals {
		pending, _ := handler.(assignsProposed)
		for _, b := range pending.batch {
			if b.places != nil && b.item.GetExecution() == uint64(a.id.Execution) {
				d.releasePlaceOf(a, int(b.item.Slots[0].Slot), b.places)
			}
		}
	}
}

// releasePlaceOf frees the reservation of an attempt, if it is among those for the slots from first on.
func (d *Dispatcher) releasePlaceOf(a *attempt, first int, places []reservation) {
	i := a.id.Slot - first
	if i >= 0 && i < len(places) && places[i].place.GetMember() == a.member {
		d.release(places[i : i+1])
		places[i].cost = 0
	}
}

// releaseSettled releases a grant if its proposal is settled and its slot was read, and reports whether it did.
func (d *Dispatcher) releaseSettled(g *grant, je store.JobExecution) bool {
	if !g.settled || (je.Some != nil && je.Slot(g.slot) == nil) {
		return false
	}
	if d.mayStillLand(g.inDoubt) && orrery.State(je.Slot(g.slot).GetState()) != orrery.StateRunning {
		return false
	}
	d.release(g.places)
	return true
}

// leaveLine removes an execution from its line, if it is in one.
func (d *Dispatcher) leaveLine(id orrery.ExecutionID) {
	if d.queue.RemoveRun(id) {
		d.capacityFreed = true // whatever was kept for it is free
	}
}

// endRoll frees what an execution that has ended held between its members, if it did.
func (d *Dispatcher) endRoll(id orrery.ExecutionID) {
	if d.holders.rolls[id] != nil {
		delete(d.holders.rolls, id)
		d.capacityFreed = true
	}
}

// checkLines starts a round, and reads the executions whose Assign was not applied.
func (d *Dispatcher) checkLines() {
	for id, grants := range d.holders.grants {
		for _, g := range grants {
			d.readSlot(id, g.slot)
		}
	}
	d.capacityFreed = d.capacityFreed || d.queue.Lines() > 0
}

// markOverdue notes that an execution's wait for members has timed out, and reports true. It reports false
// if the execution has been waiting for the cluster's resources instead.
func (d *Dispatcher) markOverdue(id orrery.ExecutionID) bool {
	w := d.queue.Run(id)
	if w == nil {
		return true
	}
	w.Work.overdue = d.queue.LackedAt(id)+d.config.MisfireAfter+d.config.HeartbeatEvery <= d.env.Boot()
	return w.Work.overdue
}

// takeOverdue reports whether an execution was read because its wait has timed out. Executions that
// use resources are read for other reasons too.
func (d *Dispatcher) takeOverdue(id orrery.ExecutionID) bool {
	overdue := true
	if w := d.queue.Run(id); w != nil {
		overdue = w.Work.overdue
		w.Work.overdue = false
	}
	return overdue && d.holders.grants[id] == nil
}

// placement returns where a job runs, with what it uses of each member.
func (d *Dispatcher) placement(job *orrery.Job) orrery.Placement {
	if len(job.Uses) == 0 {
		return d.catalog.Placement(job, d.config)
	}
	return d.placementWithSlots(job)
}

// placementWithSlots is placement for a round. It always has the resource slots, converted to units of cost.
func (d *Dispatcher) placementWithSlots(job *orrery.Job) orrery.Placement {
	p := d.catalog.Placement(job, d.config)
	p.Uses = map[string]int64{}
	for name, n := range job.Uses {
		if _, ofCluster := d.catalog.Capacity(name); !ofCluster {
			p.Uses[name] = n
		}
	}
	p.Uses[orrery.ResourceSlots] = int64(costOfJob(job))
	return p
}

// costOfJob returns the cost of an attempt of a job.
func costOfJob(job *orrery.Job) int { return jobs.Cost(job) }

// wouldOverload reports whether a member would have too little of something if it were sent an attempt now. That
// only happens if an Assign was applied after the Dispatcher had given it up, or because of jobs that run
// on all members.
func (d *Dispatcher) wouldOverload(m *member, a *attempt) bool {
	if len(a.job.Uses) == 0 || d.env.Knob(KnobIgnoreMemberResources) {
		return false
	}
	c := m.candidate()
	c.Running = m.busy
	c.Used = map[string]int64{}
	for _, other := range m.attempts {
		if other.job != nil && (other.sent || other.held) {
			addTo(c.Used, other.job.Uses)
		}
	}
	return m.busy > 0 && d.placement(a.job).Lacks(c) != nil
}

func addTo(sum, amounts map[string]int64) {
	for name, n := range amounts {
		sum[name] += n
	}
}
