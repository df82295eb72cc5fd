package store

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A root execution and all executions that ran after it, directly or indirectly, form a tree. A
// job with one need is decided when an execution of that need ends. A job with several needs is
// decided when nothing in the tree is open, so no further ends can come. Either way the
// decision is a row in the outbox that works as a token: removing it and creating the execution
// is one transaction.

// chain adds the jobs that run after a closed execution to the outbox.
func (c *transaction) chain(x *execution) {
	tree, dependents := c.tree(x)
	if tree == nil {
		return
	}
	if len(dependents) > 0 {
		tree.Ended = append(tree.Ended, asParent(x))
	}
	for _, uid := range dependents {
		child := c.job(uid)
		needs := child.def.Job.Needs
		if len(needs) == 1 && needs[0].On.Matches(orrery.Outcome(x.Outcome)) && !(needs[0].On == orrery.NeedSuccess && partly(x)) {
			c.queueChild(tree, child, x.Id, tree.Ended[len(tree.Ended)-1:])
		}
	}
	tree.Open--
	if tree.Open == 0 {
		c.decideJoins(tree)
	}
	if tree.Open == 0 {
		c.t.del(treeKey(tree.Root))
		return
	}
	c.t.put(treeKey(tree.Root), encode(tree))
}

// tree returns the tree of an execution, and the jobs that run after it. A root without such
// jobs has no tree.
func (c *transaction) tree(x *execution) (*orrerypb.TreeRecord, []uint64) {
	dependents := dependentIDs(c.t, x.JobName)
	if c.raisedTo(versionOwnChildren) && c.job(x.Uid).Deleted {
		dependents = nil // they need the job that has the name now
	}
	if x.Root == x.Id {
		if len(dependents) == 0 {
			return nil, nil
		}
		return &orrerypb.TreeRecord{Root: x.Id, Open: 1}, dependents
	}
	return c.treeOf(x.Root), dependents
}

// treeOf returns the tree of a root that has open executions.
func (c *transaction) treeOf(root uint64) *orrerypb.TreeRecord {
	tree := load[orrerypb.TreeRecord](c.t, treeKey(root))
	if tree == nil {
		panic("store: chained execution has no tree")
	}
	return tree
}

// decideJoins decides the jobs with several needs, each once per root, when nothing in the tree
// is open. Its decisions reopen the tree; jobs that are not satisfied yet may be when it closes
// again.
func (c *transaction) decideJoins(tree *orrerypb.TreeRecord) {
	for _, ended := range tree.Ended {
		for _, uid := range dependentIDs(c.t, ended.Job) {
			child := c.job(uid)
			if len(child.def.Job.Needs) < 2 || slices.Contains(tree.Decided, uid) {
				continue
			}
			if parents, ok := joined(child.def.Job, tree.Ended); ok {
				c.queueChild(tree, child, tree.Root, parents)
			}
		}
	}
}

// joined reports whether the ends in a tree satisfy the needs of a job, and returns those that
// do, in the order of the needs.
func joined(job orrery.Job, ended []*orrerypb.Parent) (parents []*orrerypb.Parent, ok bool) {
	satisfied := 0
	for _, need := range job.Needs {
		if slices.ContainsFunc(ended, func(p *orrerypb.Parent) bool {
			return p.Job == need.Job && need.On.Matches(orrery.Outcome(p.Outcome))
		}) {
			satisfied++
		}
	}
	for _, p := range ended {
		if slices.ContainsFunc(job.Needs, func(n orrery.Need) bool { return n.Job == p.Job }) {
			parents = append(parents, p)
		}
	}
	if job.Join == orrery.JoinAny {
		return parents, satisfied > 0
	}
	return parents, satisfied == len(job.Needs)
}

// queueChild adds a decision for a child to the outbox. It contains everything that the child needs
// from its parents, which may then be forgotten.
func (c *transaction) queueChild(tree *orrerypb.TreeRecord, child *job, parent uint64, parents []*orrerypb.Parent) {
	row := &orrerypb.OutboxRow{
		Key:  &orrerypb.OutboxKey{Parent: parent, Child: child.Uid},
		Root: tree.Root, Parents: parents, CreatedNs: c.at,
	}
	tree.Open++
	tree.Decided = append(tree.Decided, child.Uid)
	child.Outbox++
	c.saveJob(child)
	if !c.s.knobs["forget-outbox"] {
		c.t.put(outboxKey(parent, child.Uid), encode(row))
	}
	c.emitJob(child, &orrerypb.Event{Kind: EventOutboxAdded, Parent: parent, Root: tree.Root})
}

// asParent returns the part of an execution that its children see.
func asParent(x *execution) *orrerypb.Parent {
	return &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: x.Outcome, Output: outputOf(x.ExecutionRecord)}
}

// outputOf concatenates the output of the last attempts of all slots.
func outputOf(x *orrerypb.ExecutionRecord) []byte {
	var output []byte
	for _, slot := range x.Slots {
		output = append(output, lastAttempt(slot).GetResult().GetOutput()...)
	}
	return output[:min(len(output), orrery.MaxChainOutput)]
}

// runAfter takes a decision from the outbox and carries it out: the child runs subject to its
// overlap policy, or a skipped execution records why it does not.
func (c *transaction) runAfter(key *orrerypb.OutboxKey) *orrerypb.Answer {
	j, x := c.takeFromOutbox(key)
	if x == nil {
		return unchanged() // already taken
	}
	switch {
	case j.Deleted:
		c.skip(x, orrery.ReasonDeleted, 0)
	case j.Disabled:
		c.skip(x, orrery.ReasonDisabled, 0)
	case c.isOver(j):
		c.skip(x, orrery.ReasonOver, 0)
	case c.raisedTo(versionEarly) && j.def.Record.Job.StartsAtNs > c.at:
		c.skip(x, orrery.ReasonEarly, 0)
	default:
		c.admit(j, x, nil)
	}
	return created(j, x)
}

// takeFromOutbox removes a row, and returns its child with a new execution, or nil if there is
// no such row.
func (c *transaction) takeFromOutbox(key *orrerypb.OutboxKey) (*job, *execution) {
	row := load[orrerypb.OutboxRow](c.t, outboxKey(key.GetParent(), key.GetChild()))
	if row == nil {
		return nil, nil
	}
	j := c.job(row.Key.Child)
	if c.s.knobs["keep-outbox-row"] {
		tree := c.treeOf(row.Root)
		tree.Open++
		c.t.put(treeKey(row.Root), encode(tree))
	} else {
		c.t.del(outboxKey(key.Parent, key.Child))
		j.Outbox--
		c.saveJob(j)
	}
	x := c.newExecution(j, orrery.CauseChain)
	x.Root, x.Parents = row.Root, row.Parents
	x.Parent = row.Parents[len(row.Parents)-1].Execution
	c.emitExecution(x, &orrerypb.Event{Kind: EventOutboxSettled, Parent: row.Key.Parent, Root: row.Root})
	return j, x
}

// checkNeeds rejects a definition whose needs do not exist, form a cycle, or can never be
// satisfied together. Only writes of jobs are checked, so if two writes together form a cycle,
// the second is rejected.
func (c *transaction) checkNeeds(definition *orrerypb.Job) *orrerypb.Answer {
	for _, need := range definition.Needs {
		if _, ok := lookupName(c.t, need.Job); !ok && need.Job != definition.Name {
			return refuse(orrery.NotFound, "specified parent job not found: %q", need.Job)
		}
	}
	needs := c.needsWith(definition)
	if cycle := orrery.FindCycle(definition.Name, needs); cycle != nil {
		return refuse(orrery.Invalid, "the needs of %q lead back to it: %s", definition.Name, strings.Join(cycle, " needs "))
	}
	for _, job := range c.descendants(definition.Name) {
		if parents := needs(job); len(parents) > 1 && !orrery.HaveCommonRoot(parents, needs) {
			return refuse(orrery.Invalid, "the needs of %q have no common job from which they all run: %s", job, strings.Join(parents, ", "))
		}
	}
	return nil
}

// needsWith returns the needs of all jobs as if the definition were current.
func (c *transaction) needsWith(definition *orrerypb.Job) func(name string) []string {
	return func(name string) []string {
		if name == definition.Name {
			return needed(definition.Needs)
		}
		if j := c.jobNamed(name); j != nil {
			return needed(j.def.Record.Job.Needs)
		}
		return nil
	}
}

// descendants returns a job and all jobs that run after it, at any distance. There must be no
// cycle.
func (c *transaction) descendants(name string) []string {
	all := []string{name}
	for i := 0; i < len(all); i++ {
		for _, uid := range dependentIDs(c.t, all[i]) {
			if child := c.job(uid).Name; !slices.Contains(all, child) {
				all = append(all, child)
			}
		}
	}
	return all
}

// maxLinked bounds the number of jobs in one answer about a chain.
const maxLinked = 1000

// chain lists the jobs connected to one by needs in either direction, nearest first. Their
// definitions only contain what determines when they run.
func (q query) chain(req *orrerypb.ChainRequest, r *orrerypb.Response) error {
	if req.Limit == 0 || req.Limit > maxLinked {
		return orrery.Invalidf("chain: limit %d, want 1 to %d", req.Limit, maxLinked)
	}
	uid, ok := lookupName(q.t, req.Name)
	if !ok {
		return noJob(req.Name)
	}
	all, known := []uint64{uid}, map[uint64]bool{uid: true}
	add := func(uid uint64) {
		switch {
		case known[uid]:
		case uint64(len(all)) == req.Limit:
			r.Cut = true
		default:
			all, known[uid] = append(all, uid), true
		}
	}
	for i := 0; i < len(all); i++ {
		seen := lazyJob{q: q, uid: all[i]}
		view := seen.brief()
		view.Record = seen.linked()
		r.Jobs = append(r.Jobs, view)
		for _, need := range view.Record.Job.Needs {
			if parent, ok := lookupName(q.t, need.Job); ok {
				add(parent)
			}
		}
		q.t.scan(edgePrefix(view.State.Name), "", func(key, _ string) bool {
			add(lastNumber(key))
			return !r.Cut
		})
	}
	return nil
}

// linked returns the parts of the job's definition that determine when it runs.
func (j *lazyJob) linked() *orrerypb.JobRecord {
	job, record := new(orrerypb.Job), new(orrerypb.JobRecord)
	decode(j.job(), job)
	created := int64(peekNumber(j.definition, recordCreated))
	record.Uid, record.Version, record.CreatedNs = j.uid, j.version(), created
	record.Job = &orrerypb.Job{
		Name: job.Name, Schedule: job.Schedule, Timezone: job.Timezone, Gap: job.Gap, Repeat: job.Repeat,
		StartsAtNs: job.StartsAtNs, ExpiresAtNs: job.ExpiresAtNs, Needs: job.Needs, Join: job.Join,
	}
	return record
}
