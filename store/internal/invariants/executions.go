package invariants

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkExecution checks that the fields and slots of x agree with each other. It also expects the index keys of x, and
// adds x to the totals of its job, tree and backfill.
func (c *checker) checkExecution(x *orrerypb.ExecutionRecord) {
	def := c.state.Definition(c.kv, x.Uid, x.JobVersion)
	open := x.Outcome == 0
	c.must(x.Id <= c.state.Meta.LastExecution, "execution %d: its id was never issued", x.Id)
	c.must(x.State == uint32(facts.StateOf(x)), "execution %d has state %d, want %d", x.Id, x.State, facts.StateOf(x))
	c.must(open == (x.ClosedNs == 0 && x.ClosedIndex == 0), "execution %d: outcome and end do not agree", x.Id)
	if open && def == nil {
		c.fail("execution %d is open and version %d of its job is gone", x.Id, x.JobVersion)
		return
	}
	for _, p := range index.KeysOf(x, def) {
		c.wantKeys[p.Key] = p.Value
	}
	if open {
		c.wantKeys[records.Definitions.Key(x.Uid, x.JobVersion)] = ""
		c.must(x.UnderQuota == (!x.Elsewhere && defs.LimitsRuns(c.state.Catalog, x.Scope)),
			"execution %d has missed a change of its scope's quota", x.Id)
		if txn.CountsInTree(x) {
			c.openByTree[x.Root]++
		}
		c.countsByBackfill[x.Backfill] = addCounts(c.countsByBackfill[x.Backfill], index.CountsOf(x))
	}
	sum := c.countsByJob[x.Uid]
	c.countsByJob[x.Uid] = addCounts(sum, index.CountsOf(x))
	running := 0
	for i, slot := range x.Slots {
		c.checkSlot(x, def, i, slot)
		if slot.State != uint32(execution.StateClosed) {
			running++
		}
	}
	c.must(len(x.Slots) == 0 || open == (running > 0), "execution %d: %d of its slots are open, its outcome is %d",
		x.Id, running, x.Outcome)
	if x.Progress != nil {
		c.checkProgress(x, def)
	}
}

// checkProgress checks an execution that fans out over items or members. The counts in x.Progress must match the slots.
// While x is open, no more slots may be in progress than parallel allows, no slot may wait without a reason, and no
// slot may be about to start while x is held or stopped.
func (c *checker) checkProgress(x *orrerypb.ExecutionRecord, def *defs.Definition) {
	// Subtracting every slot from a copy of the counts must leave zero in each count.
	p, rest := x.Progress, proto.CloneOf(x.Progress)
	for i, slot := range x.Slots {
		txn.SlotCountOf(slot).AddTo(rest, -1)
		c.must(slot.Item.GetIndex() < x.Total && (i == 0 || slot.Item.GetIndex() > x.Slots[i-1].Item.GetIndex()),
			"slot %d of execution %d has a wrong index", i, x.Id)
		c.must(slot.State != uint32(execution.StateQueued) || ((slot.N == 0 || slot.PassedTurn) && i >= int(p.Next)),
			"slot %d of execution %d will never be due", i, x.Id)
		c.must(items.RowAt(x.Others, slot.Item.GetIndex()) == nil,
			"slot %d of execution %d is also among its others", i, x.Id)
	}
	c.must(int(p.Settled+p.Left+p.Awaited+p.Away) == len(x.Others), "execution %d miscounts its others: %v", x.Id, p)
	leftover := rest.Waiting | rest.Due | rest.Running | rest.Backoff | rest.Succeeded | rest.Failed |
		rest.Cancelled | rest.Unstarted | rest.Started | rest.Orphaned
	c.must(leftover == 0, "execution %d: its counts do not match its slots: %v", x.Id, p)
	if x.Outcome != 0 {
		return
	}
	window, canary := job.Window(&def.Job, int(x.Total), int(p.Succeeded)-attempts.CountSpared(x.Slots))
	inProgress, limit := p.Due+p.Running+p.Backoff, uint32(window)
	failures := pick.If(canary, 1, job.FailureLimit(&def.Job, int(x.Total)))
	stopped := x.Cancelling != "" || (failures > 0 && int(p.Failed) >= failures)
	c.must(inProgress <= limit+countResumedSlots(x), "execution %d has %d slots in progress, parallel allows %d",
		x.Id, inProgress, limit)
	c.must(p.Waiting == 0 || p.Held != "" || inProgress >= limit || p.Due >= attempts.MaxDue,
		"execution %d: slots wait although they may start", x.Id)
	c.must(p.Held == "" || p.Due == 0, "execution %d: slots are due although it is held", x.Id)
	c.must(!stopped || !slices.ContainsFunc(x.Slots, attempts.AwaitsFirstAttempt),
		"execution %d: slots may still start although it was stopped", x.Id)
}

// countResumedSlots returns how many slots of x are running again after they had ended or passed their turn, because an
// attempt that counted as lost has resumed. Other slots may have started in their place, so x may exceed parallel by
// this number.
func countResumedSlots(x *orrerypb.ExecutionRecord) (n uint32) {
	for _, slot := range x.Slots {
		if (slot.Final || slot.PassedTurn) && slot.State == uint32(execution.StateRunning) {
			n++
		}
	}
	return n
}

// checkSlot checks slot number i of x, which is the part of x for one member or item. Its attempts must be numbered
// consecutively, have unique fencing tokens and obey the retry policy, and only the last attempt may be running. def is
// the definition of x, or nil if that version is no longer kept.
func (c *checker) checkSlot(x *orrerypb.ExecutionRecord, def *defs.Definition, i int, slot *orrerypb.SlotRecord) {
	name := fmt.Sprintf("slot %d of execution %d", i, x.Id)
	if len(slot.Attempts) == 0 {
		c.must(slot.N == 0 && slot.Fence == 0 && slot.State != uint32(execution.StateRunning),
			"%s has no attempt but is at attempt %d", name, slot.N)
		return
	}
	last := slot.Attempts[len(slot.Attempts)-1]
	c.must(last.N == slot.N && last.Fence == slot.Fence && last.Member == slot.Member,
		"%s does not match its last attempt", name)
	for k, attempt := range slot.Attempts {
		c.must(attempt.N == slot.N-uint32(len(slot.Attempts)-1-k), "%s: its attempts are not numbered in order", name)
		running := attempt == last && slot.State == uint32(execution.StateRunning)
		c.must(running == (attempt.Outcome == 0), "%s: attempt %d has outcome %d", name, attempt.N, attempt.Outcome)
		c.must(attempt.Fence <= c.state.Meta.LastFence, "%s: fence %d was never issued", name, attempt.Fence)
		c.must(c.fenceOwners[attempt.Fence] == 0, "%s: fence %d is also that of execution %d",
			name, attempt.Fence, c.fenceOwners[attempt.Fence])
		c.fenceOwners[attempt.Fence] = x.Id
	}
	c.must((slot.State == uint32(execution.StateClosed)) == (slot.Outcome != 0), "%s: state %d with outcome %d",
		name, slot.State, slot.Outcome)
	// The remaining checks need the retry policy. A closed execution that a restore has carried over from the replaced
	// state may have run under a later version of the job than def.
	if def == nil || (x.CarriedOver && x.Outcome != 0) {
		return
	}
	c.must(int(slot.N) <= 1+def.Job.Retry.Max, "%s is at attempt %d of %d", name, slot.N, 1+def.Job.Retry.Max)
	if slot.State == uint32(execution.StateBackoff) {
		c.must(x.Cancelling == "", "%s waits for another attempt although it is being cancelled", name)
		// A slot waits without a back-off if its next attempt was withdrawn before it started.
		withdrawn := slot.BackoffForNs == 0
		usual := attempts.BackoffFor(def, x.Id, i, slot.N)
		prolonged := slot.BackoffForNs > usual && slot.BackoffForNs <= attempts.LongestAsked(def) &&
			facts.LastAttempt(slot).GetResult().GetRetryAfterNs() >= slot.BackoffForNs
		c.must(withdrawn || prolonged || slot.BackoffForNs == usual, "%s waits for %d ns", name, slot.BackoffForNs)
		c.must(int(slot.N) <= def.Job.Retry.Max, "%s waits for an attempt it may not have", name)
	}
}

// checkDecisions checks that each job's due times were decided in ascending order, each only once, and that the job's
// next due time is still undecided. Executions that are out of order for a known reason are exempt: a step back of the
// time, an early ping followed by an edit, or a restore.
func (c *checker) checkDecisions() {
	decided := make(map[uint64]int64)
	for _, x := range c.executions {
		if !work.IsForDueTime(x) || x.Early || x.Overtaken || x.CarriedOver {
			continue
		}
		before, some := decided[x.Uid]
		c.must(!some || x.DueNs > before, "execution %d: its due time was decided out of order", x.Id)
		decided[x.Uid] = max(x.DueNs, x.SkippedToNs)
	}
	for _, j := range c.jobs {
		latest, some := decided[j.Uid]
		c.must(!some || latest <= j.LastDecidedNs, "job %q: an execution is due after the last decided time", j.Name)
		c.must(facts.NextDue(j) == 0 || j.NextNs > j.LastDecidedNs,
			"job %q: its next due time is already decided", j.Name)
	}
}

// checkCauses checks that no cause has created two executions of one job, where a cause is a manual request, the end of
// a parent, or the repair of an execution. It also checks that a booking refers back to its open execution.
func (c *checker) checkCauses() {
	seen := make(map[string]uint64)
	for _, x := range c.executions {
		var cause string
		switch execution.CauseKind(x.Cause) {
		case execution.CauseChain:
			cause = fmt.Sprintf("parent %d", x.Parent)
		case execution.CauseBooking:
			mayLackBooking := x.Outcome != 0 || x.CarriedOver || facts.IsReopened(x)
			c.must(mayLackBooking || load.Booking(c.kv, x.Uid, x.Booking).GetExecution() == x.Id,
				"execution %d is not that of its booking", x.Id)
		case execution.CauseRepair:
			cause = fmt.Sprintf("repair of %d", x.Repairs)
		case execution.CauseManual:
			cause = "request " + x.RequestId
		}
		if cause == "" || cause == "request " || x.CarriedOver || facts.IsWithdrawn(x) {
			continue
		}
		cause = fmt.Sprintf("job %d, %s", x.Uid, cause)
		c.must(seen[cause] == 0, "executions %d and %d have one cause: %s", seen[cause], x.Id, cause)
		seen[cause] = x.Id
	}
}

// checkTrees checks the records of trees. A tree consists of the executions of one pass through a chain of jobs. Each
// tree must count its open executions and outbox rows correctly, and may exist only while something in it is open or
// can be repaired. checkTrees also adds the outbox rows to the totals of their jobs and backfills.
func (c *checker) checkTrees() {
	for _, row := range c.outboxRows {
		c.outboxByJob[row.Key.Child]++
		c.openByTree[row.Root]++
		c.countsByBackfill[row.Backfill] = addCounts(c.countsByBackfill[row.Backfill], index.Counts{Open: 1})
		c.must(len(row.Parents) > 0, "the chain decision of %d and %d has no parents", row.Key.Parent, row.Key.Child)
	}
	for _, tree := range c.trees {
		for _, id := range tree.Broken {
			x := load.Execution(c.kv, id)
			c.must(
				x.GetRoot() == tree.Root && x.GetOutcome() > uint32(execution.OutcomeSucceeded) &&
					x.GetRepairedBy() == 0,
				"the tree of %d: execution %d is not to be repaired",
				tree.Root,
				id,
			)
		}
		for _, x := range tree.Forgotten {
			c.must(x.Root == tree.Root && load.Execution(c.kv, x.Id).GetRoot() != tree.Root,
				"the tree of %d: execution %d is not forgotten", tree.Root, x.Id)
		}
		// A failure that has left the history can still be retried through another execution of the tree that is kept.
		reachable := len(tree.Forgotten) > 0 && slices.ContainsFunc(tree.Ended, func(p *orrerypb.Parent) bool {
			return load.Execution(c.kv, p.Execution).GetRoot() == tree.Root
		})
		if tree.Open == 0 {
			c.historyBytes += int64(len(records.Encode(tree)))
		}
		c.must((tree.Open > 0 || len(tree.Broken) > 0 || reachable) && tree.Open == c.openByTree[tree.Root],
			"the tree of %d counts %d open, and has %d", tree.Root, tree.Open, c.openByTree[tree.Root])
		delete(c.openByTree, tree.Root)
	}
	for _, root := range slices.Sorted(maps.Keys(c.openByTree)) {
		c.fail("the tree of %d has %d open but no record", root, c.openByTree[root])
	}
}

// checkBackfills checks that each backfill counts its open executions correctly, and has ended exactly if none is open.
// A backfill whose open executions all wait for other jobs is a violation, because it could never end. The cluster's
// totals of waiting executions are checked here too.
func (c *checker) checkBackfills() {
	var all index.Counts
	for _, has := range c.countsByBackfill {
		all = addCounts(all, has)
	}
	for _, b := range c.backfills {
		has := c.countsByBackfill[b.Id]
		c.must(b.Open == has.Open && b.Awaiting == has.Awaiting,
			"backfill %d counts %d open and %d awaiting, and has %+v", b.Id, b.Open, b.Awaiting, has)
		c.must((b.Open == b.Awaiting) == (b.ClosedNs != 0) && (b.ClosedNs == 0 || b.Open == 0),
			"backfill %d: its end does not match its %d open executions", b.Id, b.Open)
		delete(c.countsByBackfill, b.Id)
	}
	delete(c.countsByBackfill, 0)
	c.must(
		c.state.Meta.Awaiting == all.Awaiting && c.state.Meta.Held == all.Held &&
			c.state.Meta.BackfillsWaiting == all.BackfillsWaiting && c.state.Meta.Unapproved == all.Unapproved,
		"the totals of waiting executions are not those of %+v",
		all,
	)
	c.must(len(c.countsByBackfill) == 0,
		"backfills %v have executions but no record", slices.Sorted(maps.Keys(c.countsByBackfill)))
}
