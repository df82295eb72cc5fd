package actors

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Executions that use resources wait in lines: one line for all executions that ask for the same
// members and amounts. Only the head of a line can be next, so the cost of a round depends on the
// number of lines, not on their length.
//
// A round serves the heads by turn, interleaved with the executions that use no resources. A run gets
// its members and its resources together, or nothing, so there is no deadlock. If a run lacks one
// thing, either a resource of the cluster or capacity on members, the round keeps that thing for it:
// later runs see it as used. A run that lacks several things may be overtaken for overtakenFor. After
// that, everything that it needs is kept for it, for one such run at a time.
//
// A scope's quota of runs is such a resource, but nothing is kept for a run that lacks it: other scopes would wait too.
//
// A roll holds the cluster's resources between its members too. Its next member is served first: what a round kept for
// a run that waits for the roll would never be used.
//
// No counts carry over between rounds: each round computes the amounts in use from the attempts and the rolls.

// overtakenFor lets short runs use what would otherwise stand idle, and still keeps the order that users see.
const overtakenFor = time.Minute

// lines holds the executions that wait for resources, and those that are about to get them.
type lines struct {
	byShape map[string]*line
	waiting map[orrery.ExecutionID]inLine
	grants  map[orrery.ExecutionID][]*grant
	rolls   map[orrery.ExecutionID]*orrery.Job // that hold resources until they end

	// The run that was overtaken for overtakenFor, and for which everything is kept; 0: none.
	starved orrery.ExecutionID

	mustRead bool               // some waiting executions predate this leadership, and have not been read
	reading  bool               // those executions are being read, or have been
	tests    []testHold         // of test runs
	leaked   []map[string]int64 // only for KnobHoldInBackoff
}

// line is the executions that ask for the same members and amounts.
type line struct {
	shape    string
	def      *store.Definition // of any of them
	home     fileHome
	needs    orrery.Features // as in [store.JobExecution]
	waiters  []waiter        // by turn
	lackedAt time.Duration   // by Boot; when its head last lacked a resource of the cluster
}

type waiter struct {
	turn    store.Turn
	since   time.Time
	version uint64 // of its job
}

type inLine struct {
	line    *line
	turn    store.Turn
	overdue bool // it is being read to report that it found no member
}

// grant is what a pending Assign gives to an execution. It counts as used until the execution was read
// after the proposal's outcome: only then are its attempts known with their amounts.
type grant struct {
	def     *store.Definition
	slot    int // the first that it is for
	places  []reservation
	settled bool
}

func waiterOf(x *orrerypb.ExecutionRecord) waiter {
	turn := turnOf(x)
	if x.GetProgress().GetKeepsResources() {
		turn = store.TurnOf(0, turn.Execution())
	}
	return waiter{turn, wire.Time(max(x.GetCreatedNs(), x.GetReleasedNs())), x.GetJobVersion()}
}

func (l *line) find(turn store.Turn) int {
	i, _ := slices.BinarySearchFunc(l.waiters, turn, func(w waiter, turn store.Turn) int {
		return cmp.Compare(w.turn, turn)
	})
	return i
}

// lineRead updates the lines with the current state of an execution.
func (d *Dispatcher) lineRead(id orrery.ExecutionID, je store.JobExecution) {
	l := &d.lines
	if x := je.Execution; x.GetProgress().GetKeepsResources() && orrery.Outcome(x.GetOutcome()) == orrery.OutcomeNone {
		l.rolls[id] = &je.Definition.Job
	}
	if grants := l.grants[id]; grants != nil {
		d.capacityFreed = true
		l.grants[id] = slices.DeleteFunc(grants, func(g *grant) bool { return d.releaseSettled(g, je) })
		if len(l.grants[id]) > 0 {
			return
		}
		delete(l.grants, id)
	}
	x := je.Execution
	if !x.GetReady() || !store.UsesResources(x, je.Definition) {
		d.leaveLine(id)
		return
	}
	if _, waits := l.waiting[id]; waits {
		return
	}
	job := &je.Definition.Job
	shape := fmt.Sprintf("%v %q %q %v %d %d %t %t",
		job.Uses, job.Tags, job.Executor, homeOf(x), job.Targets, job.Compat, job.TakesParams(), job.Each.IsZero())
	if needs := job.Placement(d.config).Needs | je.Needs; needs != 0 {
		shape += fmt.Sprintf(" %d", needs)
	}
	if scope := job.Scope(); scope != "" { // it may be defined at any time
		shape += fmt.Sprintf(" %q %q", scope, job.ExecutorConfig["su"])
	}
	if l.byShape[shape] == nil {
		l.byShape[shape] = &line{
			shape:    shape,
			def:      je.Definition,
			home:     homeOf(x),
			needs:    je.Needs,
			lackedAt: math.MinInt64,
		}
	}
	line := l.byShape[shape]
	line.waiters = slices.Insert(line.waiters, line.find(turnOf(x)), waiterOf(x))
	l.waiting[id] = inLine{line: line, turn: turnOf(x)}
	d.capacityFreed = true
	if _, timed := d.unplaced.checkAt[id]; !timed {
		d.awaitMember(id)
	}
}

// releaseSettled releases a grant if its proposal is settled and its slot was read, and reports whether it did.
func (d *Dispatcher) releaseSettled(g *grant, je store.JobExecution) bool {
	if !g.settled || (je.Some != nil && je.Slot(g.slot) == nil) {
		return false
	}
	d.release(g.places)
	return true
}

// leaveLine removes an execution from its line, if it is in one.
func (d *Dispatcher) leaveLine(id orrery.ExecutionID) {
	at, waits := d.lines.waiting[id]
	if !waits {
		return
	}
	delete(d.lines.waiting, id)
	if i := at.line.find(at.turn); i == 0 {
		at.line.waiters = at.line.waiters[1:]
	} else {
		at.line.waiters = slices.Delete(at.line.waiters, i, i+1)
	}
	if len(at.line.waiters) == 0 {
		delete(d.lines.byShape, at.line.shape)
	}
	d.capacityFreed = true // whatever was kept for it is free
}

// endRoll frees what an execution that has ended held between its members, if it did.
func (d *Dispatcher) endRoll(id orrery.ExecutionID) {
	if d.lines.rolls[id] != nil {
		delete(d.lines.rolls, id)
		d.capacityFreed = true
	}
}

// checkLines starts a round, and reads the executions whose Assign was not applied.
func (d *Dispatcher) checkLines() {
	for id, grants := range d.lines.grants {
		for _, g := range grants {
			d.readSlot(id, g.slot)
		}
	}
	d.capacityFreed = d.capacityFreed || len(d.lines.waiting) > 0 || len(d.retries) > 0
}

// markOverdue notes that an execution's wait for members has timed out, and reports true. It reports false
// if the execution has been waiting for the cluster's resources instead.
func (d *Dispatcher) markOverdue(id orrery.ExecutionID) bool {
	at, waits := d.lines.waiting[id]
	if waits {
		at.overdue = at.line.lackedAt+d.config.MisfireAfter+d.config.HeartbeatEvery <= d.env.Boot()
		d.lines.waiting[id] = at
	}
	return !waits || at.overdue
}

// takeOverdue reports whether an execution was read because its wait has timed out. Executions that
// use resources are read for other reasons too.
func (d *Dispatcher) takeOverdue(id orrery.ExecutionID) bool {
	at, waits := d.lines.waiting[id]
	if waits {
		d.lines.waiting[id] = inLine{line: at.line, turn: at.turn}
	}
	return d.lines.grants[id] == nil && (!waits || at.overdue)
}

// placement returns where a job runs, with what it uses of each member.
func (d *Dispatcher) placement(job *orrery.Job) orrery.Placement {
	if len(job.Uses) == 0 {
		return d.catalog.Placement(job, d.config)
	}
	return d.placementInLine(job)
}

// placementInLine is placement for a round. It always has the resource slots, converted to units of cost.
func (d *Dispatcher) placementInLine(job *orrery.Job) orrery.Placement {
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
func costOfJob(job *orrery.Job) int {
	return cmp.Or(int(min(job.Uses[orrery.ResourceSlots], math.MaxInt32/processCost))*processCost, costOf(job.Executor))
}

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

// A round hands out what is free at one moment. nil is a round in which nobody waits.
type round struct {
	d           *Dispatcher
	candidates  []orrery.Candidate // shared with the caller; what is kept counts as running
	used        map[string]int64   // in the whole cluster
	holding     map[orrery.ExecutionID]bool
	keptMembers map[string]bool // members
	heads       []head          // by turn
}

// head is the first execution of a line. A retry is the head of a line of its own.
type head struct {
	waiter
	line  *line
	retry *retry
}

// newRound returns a round over the candidates, or nil.
func (d *Dispatcher) newRound(candidates []orrery.Candidate) *round {
	var heads []head
	for _, l := range d.lines.byShape {
		heads = append(heads, head{waiter: l.waiters[0], line: l})
	}
	for _, r := range d.retries {
		if d.placeable(r) && len(d.catalog.Uses(&r.read.Definition.Job)) > 0 {
			heads = append(heads, head{
				waiterOf(r.read.Execution), &line{def: r.read.Definition, needs: r.read.Needs}, r,
			})
		}
	}
	if heads == nil || d.phase != dispatcherPlacing {
		return nil
	}
	slices.SortStableFunc(heads, compareHeads)
	if !slices.ContainsFunc(heads, func(h head) bool { return h.turn.Execution() == d.lines.starved }) {
		d.lines.starved = 0
	}
	r := &round{
		d:           d,
		candidates:  candidates,
		used:        map[string]int64{},
		holding:     map[orrery.ExecutionID]bool{},
		keptMembers: map[string]bool{},
		heads:       heads,
	}
	r.countUsed()
	return r
}

func compareHeads(a, b head) int { return cmp.Compare(a.turn, b.turn) }

// countUsed adds up what attempts, grants, rolls and test runs use. The cluster's resources count once for an
// execution, or for each item.
func (r *round) countUsed() {
	byMember := map[string]map[string]int64{}
	for i := range r.candidates {
		r.candidates[i].Used = map[string]int64{}
		byMember[r.candidates[i].Member] = r.candidates[i].Used
	}
	count := func(id orrery.ExecutionID, member string, job *orrery.Job) {
		uses := r.d.catalog.Uses(job)
		if len(uses) == 0 {
			return
		}
		r.hold(id, job, uses)
		if used := byMember[member]; used != nil && !r.d.env.Knob(KnobIgnoreMemberResources) {
			addTo(used, uses)
		}
	}
	for _, a := range r.d.attempts {
		if a.job != nil {
			count(a.id.Execution, a.member, a.job)
		}
	}
	for id, grants := range r.d.lines.grants {
		for _, g := range grants {
			for _, p := range g.places {
				count(id, p.place.GetMember(), &g.def.Job)
			}
		}
	}
	for id, job := range r.d.lines.rolls {
		r.hold(id, job, r.d.catalog.Uses(job))
	}
	for _, t := range r.d.lines.tests {
		addTo(r.used, t.hold.GetUses())
	}
	for _, uses := range r.d.lines.leaked {
		addTo(r.used, uses)
	}
}

func (r *round) hold(id orrery.ExecutionID, job *orrery.Job, uses map[string]int64) {
	if !r.holding[id] {
		r.holding[id] = job.Each.IsZero()
		addTo(r.used, uses)
	}
}

// lastTurn is after all others.
const lastTurn = store.Turn(math.MaxUint64)

// serve serves all heads whose turn is earlier than before.
func (r *round) serve(before store.Turn) {
	for r != nil && len(r.heads) > 0 && r.heads[0].turn < before {
		h := r.heads[0]
		r.heads = r.heads[1:]
		if r.d.env.Knob(KnobServeLatestFirst) && h.retry == nil {
			h.waiter = h.line.waiters[len(h.line.waiters)-1]
		}
		next := r.offer(h)
		if h.retry != nil && !h.retry.placed && h.retry.isItem() {
			// Its other items lack the same, and it is kept only once.
			r.heads = slices.DeleteFunc(r.heads, func(other head) bool {
				return other.turn == h.turn && other.retry != nil && other.retry.isItem()
			})
		}
		if !next {
			continue
		}
		if i := h.line.find(h.turn + 1); i < len(h.line.waiters) {
			h.waiter = h.line.waiters[i]
			at, _ := slices.BinarySearchFunc(r.heads, h, compareHeads)
			r.heads = slices.Insert(r.heads, at, h)
		}
	}
}

// offer places a run, or keeps for it what it lacks. It reports whether the next run in its line may still
// get something in this round.
func (r *round) offer(h head) bool {
	id := h.turn.Execution()
	uses := r.d.catalog.Uses(&h.line.def.Job)
	d := r.d
	lacks, ofCluster, keeps := r.lacks(id, uses)
	if len(lacks) > 0 && r.hasMember(h) {
		h.line.lackedAt = d.env.Boot()
	}
	starved := d.lines.starved == id
	overdue := starved || (d.lines.starved == 0 && d.clock.now().Sub(h.since) >= overtakenFor)
	var members []string
	fits := false
	somethingToKeep := keeps && (overdue || len(lacks) == 0 || (len(lacks) == 1 && r.someFree(lacks[0])))
	if somethingToKeep {
		members, fits = r.choose(h)
	}
	if starved {
		d.lines.starved = 0
	}
	lacksSeveral := len(lacks) > 1 || (len(lacks) == 1 && !fits) // room on its members counts as one
	switch {
	case members == nil:
	case fits && len(lacks) == 0:
		r.place(h, members)
		return true
	case d.env.Knob(KnobOvertakeInLine):
	case starved || (overdue && lacksSeveral):
		d.env.Emit(ProbeKeptSeveral)
		d.lines.starved = id
		r.hold(id, &h.line.def.Job, uses)
		r.take(h, members)
	case fits && len(lacks) == 1:
		d.env.Emit(ProbeKeptResource)
		r.used[lacks[0]] += uses[lacks[0]]
	case len(lacks) == 0 && !r.keptMembers[members[0]]:
		d.env.Emit(ProbeKeptMember)
		r.keptMembers[members[0]] = true
		r.take(h, members)
		// The next run may keep another member, unless the cluster's resources would let only one start.
		return !ofCluster
	}
	return false
}

// lacks returns the cluster's resources of which too little is free for a run. ofCluster reports
// whether the run uses any of the cluster's resources, and keeps whether anything may be kept for it: not if
// their capacities could never suffice, or its scope's quota is used up.
func (r *round) lacks(id orrery.ExecutionID, uses map[string]int64) (names []string, ofCluster, keeps bool) {
	keeps = true
	for name, n := range uses {
		capacity, ok := r.d.catalog.Capacity(name)
		ofCluster = ofCluster || ok
		if ok && !r.holding[id] && r.used[name]+n > capacity && !r.d.env.Knob(KnobIgnoreCapacity) {
			_, isQuota := orrery.ScopeOfRuns(name)
			names, keeps = append(names, name), keeps && n <= capacity && !isQuota
		}
	}
	return names, ofCluster, keeps
}

// placement returns where a run may start.
func (r *round) placement(h head) orrery.Placement {
	p := r.d.placementInLine(&h.line.def.Job)
	p.Needs |= h.line.needs
	return p
}

// hasMember reports whether some member could run a run if it had room. Otherwise that is what the run waits for.
func (r *round) hasMember(h head) bool {
	p := r.placement(h)
	return slices.ContainsFunc(h.line.home.choose(r.candidates, p), p.Suits)
}

func (r *round) someFree(name string) bool {
	capacity, _ := r.d.catalog.Capacity(name)
	return r.used[name] < capacity
}

// choose returns the members that have room for a run. If there are too few, it returns the members that
// lack least, so that the choice stays the same while they drain. It returns nil if no member could ever
// run it.
func (r *round) choose(h head) (members []string, fits bool) {
	const short = math.MaxInt32 // more than any load
	p := r.placement(h)
	var ranked []orrery.Candidate
	for _, c := range h.line.home.choose(r.candidates, p) {
		if p.Suits(c) {
			if lack := shortage(p, c); lack > 0 {
				c.Running = short + lack
			}
			c.Slots = 0
			c.Used = nil
			ranked = append(ranked, c)
		}
	}
	if h.retry != nil {
		members = r.d.chooseRetry(h.retry, ranked)
	} else if !r.d.awaitsWorker(p) {
		members = p.Choose(ranked, uint64(h.turn.Execution()))
	}
	return members, !slices.ContainsFunc(ranked, func(c orrery.Candidate) bool {
		return c.Running >= short && slices.Contains(members, c.Member)
	})
}

// shortage sums up what a member lacks for a run, in thousandths of each amount.
func shortage(p orrery.Placement, c orrery.Candidate) (sum int) {
	for _, name := range p.Lacks(c) {
		free := c.Has[name] - c.Used[name]
		if name == orrery.ResourceSlots {
			free = int64(c.Slots - c.Running)
		}
		sum += 1 + int((p.Uses[name]-max(free, -p.Uses[name]))*1000/p.Uses[name])
	}
	return sum
}

// take counts a run as running on members, for the rest of the round.
func (r *round) take(h head, members []string) {
	for i := range r.candidates {
		if c := &r.candidates[i]; slices.Contains(members, c.Member) {
			c.Running += costOfJob(&h.line.def.Job)
			addTo(c.Used, h.line.def.Job.Uses)
		}
	}
}

// place assigns a run to its members.
func (r *round) place(h head, members []string) {
	d := r.d
	id := h.turn.Execution()
	job := &h.line.def.Job
	g := &grant{def: h.line.def, places: d.reserve(slices.Clone(r.candidates), members, costOfJob(job))}
	r.hold(id, job, d.catalog.Uses(job))
	r.take(h, members)
	item := d.firstAttempts(uint64(id), h.version, g.places)
	if h.retry != nil {
		h.retry.placed = true
		h.retry.member = members[0]
		g.slot = h.retry.slot
		item.Slots[0].Slot, item.Slots[0].N = uint32(h.retry.slot), uint32(h.retry.n+1)
	}
	d.leaveLine(id)
	d.lines.grants[id] = append(d.lines.grants[id], g)
	d.assigns = append(d.assigns, assignment{item: item, grant: g})
}
