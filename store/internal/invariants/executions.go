package invariants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkExecution checks the fields of one execution against each other.
func (a *checker) checkExecution(x *orrerypb.ExecutionRecord) {
	def := a.s.Definition(a.t, x.Uid, x.JobVersion)
	open := x.Outcome == 0
	a.must(x.Id <= a.s.Meta.LastExecution, "execution %d: its id was never issued", x.Id)
	a.must(x.State == uint32(facts.StateOf(x)), "execution %d has state %d, want %d", x.Id, x.State, facts.StateOf(x))
	a.must(open == (x.ClosedNs == 0 && x.ClosedIndex == 0), "execution %d: outcome and end do not agree", x.Id)
	if open && def == nil {
		a.fail("execution %d is open and version %d of its job is gone", x.Id, x.JobVersion)
		return
	}
	for _, p := range index.KeysOf(x, def) {
		a.want[p.Key] = p.Value
	}
	if open {
		a.want[records.Definitions.Key(x.Uid, x.JobVersion)] = ""
		a.must(x.UnderQuota == (!x.Elsewhere && defs.LimitsRuns(a.s.Catalog, x.Scope)),
			"execution %d has missed a change of its scope's quota", x.Id)
		if txn.CountsInTree(x) {
			a.trees[x.Root]++
		}
		a.backfills[x.Backfill] = plus(a.backfills[x.Backfill], index.CountsOf(x))
	}
	sum := a.counts[x.Uid]
	a.counts[x.Uid] = plus(sum, index.CountsOf(x))
	running := 0
	for i, slot := range x.Slots {
		a.checkSlot(x, def, i, slot)
		if slot.State != uint32(orrery.StateClosed) {
			running++
		}
	}
	a.must(len(x.Slots) == 0 || open == (running > 0), "execution %d: %d of its slots are open, its outcome is %d",
		x.Id, running, x.Outcome)
	if x.Progress != nil {
		a.checkProgress(x, def)
	}
}

// gather completes an execution whose slots have records of their own, and expects these.
func (a *checker) gather(x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	a.must(txn.SlotsApart(x) == (x.Progress != nil && x.Outcome == 0), "execution %d has %d slots in its record",
		x.Id, len(x.Slots))
	if !txn.SlotsApart(x) {
		return x
	}
	if _, hasLarge := a.t.Get(records.LargeFields.Key(x.Id)); hasLarge {
		a.want[records.LargeFields.Key(x.Id)] = ""
	}
	for i, slot := range txn.LoadSlots(a.t, x).Slots {
		a.want[records.Slots.Key(x.Id, uint64(i))] = ""
		x.Slots[i] = cmp.Or(slot, &orrerypb.SlotRecord{})
	}
	return x
}

// checkProgress checks the counts of an execution against its slots, and that exactly those are due that may be.
func (a *checker) checkProgress(x *orrerypb.ExecutionRecord, def *defs.Definition) {
	p, rest := x.Progress, proto.CloneOf(x.Progress)
	for i, slot := range x.Slots {
		txn.SlotCountOf(slot).AddTo(rest, -1)
		a.must(slot.Item.GetIndex() < x.Total && (i == 0 || slot.Item.GetIndex() > x.Slots[i-1].Item.GetIndex()),
			"slot %d of execution %d has a wrong index", i, x.Id)
		a.must(slot.State != uint32(orrery.StateQueued) || (slot.N == 0 && i >= int(p.Next)),
			"slot %d of execution %d will never be due", i, x.Id)
		a.must(chains.RowAt(x.Others, slot.Item.GetIndex()) == nil, "slot %d of execution %d is also among its others", i, x.Id)
	}
	a.must(int(p.Settled+p.Left+p.Awaited+p.Away) == len(x.Others), "execution %d miscounts its others: %v", x.Id, p)
	a.must(rest.Waiting|rest.Due|rest.Running|rest.Backoff|rest.Succeeded|rest.Failed|rest.Cancelled|rest.Unstarted|rest.Started|rest.Orphaned == 0,
		"execution %d: its counts do not match its slots: %v", x.Id, p)
	if x.Outcome != 0 {
		return
	}
	window, canary := jobs.Window(&def.Job, int(x.Total), int(p.Succeeded))
	inProgress, limit := p.Due+p.Running+p.Backoff, uint32(window)
	failures := pick.If(canary, 1, jobs.FailureLimit(&def.Job, int(x.Total)))
	stopped := x.Cancelling != "" || (failures > 0 && int(p.Failed) >= failures)
	a.must(inProgress <= limit+outOfTurn(x), "execution %d has %d slots in progress, parallel allows %d",
		x.Id, inProgress, limit)
	a.must(p.Waiting == 0 || p.Held != "" || inProgress >= limit || p.Due >= attempts.MaxDue,
		"execution %d: slots wait although they may start", x.Id)
	a.must(p.Held == "" || p.Due == 0, "execution %d: slots are due although it is held", x.Id)
	a.must(!stopped || p.Waiting+p.Due == 0, "execution %d: slots may still start although it was stopped", x.Id)
}

// outOfTurn returns how many slots of an execution run again after they had ended. Others may have got their turn.
func outOfTurn(x *orrerypb.ExecutionRecord) (n uint32) {
	for _, slot := range x.Slots {
		if slot.Final && slot.State == uint32(orrery.StateRunning) {
			n++
		}
	}
	return n
}

func (a *checker) checkSlot(x *orrerypb.ExecutionRecord, def *defs.Definition, i int, slot *orrerypb.SlotRecord) {
	name := fmt.Sprintf("slot %d of execution %d", i, x.Id)
	if len(slot.Attempts) == 0 {
		a.must(slot.N == 0 && slot.Fence == 0 && slot.State != uint32(orrery.StateRunning),
			"%s has no attempt but is at attempt %d", name, slot.N)
		return
	}
	last := slot.Attempts[len(slot.Attempts)-1]
	a.must(last.N == slot.N && last.Fence == slot.Fence && last.Member == slot.Member,
		"%s does not match its last attempt", name)
	for k, attempt := range slot.Attempts {
		a.must(attempt.N == slot.N-uint32(len(slot.Attempts)-1-k), "%s: its attempts are not numbered in order", name)
		under := attempt == last && slot.State == uint32(orrery.StateRunning)
		a.must(under == (attempt.Outcome == 0), "%s: attempt %d has outcome %d", name, attempt.N, attempt.Outcome)
		a.must(attempt.Fence <= a.s.Meta.LastFence, "%s: fence %d was never issued", name, attempt.Fence)
		a.must(a.fences[attempt.Fence] == 0, "%s: fence %d is also that of execution %d",
			name, attempt.Fence, a.fences[attempt.Fence])
		a.fences[attempt.Fence] = x.Id
	}
	a.must((slot.State == uint32(orrery.StateClosed)) == (slot.Outcome != 0), "%s: state %d with outcome %d",
		name, slot.State, slot.Outcome)
	if def == nil || (x.CarriedOver && x.Outcome != 0) { // it may have run under a later version
		return
	}
	a.must(int(slot.N) <= 1+def.Job.Retry.Max, "%s is at attempt %d of %d", name, slot.N, 1+def.Job.Retry.Max)
	if slot.State == uint32(orrery.StateBackoff) {
		a.must(x.Cancelling == "", "%s waits for another attempt although it is being cancelled", name)
		withdrawn := slot.BackoffForNs == 0 && a.s.Has(feature.Withdrawals) // the next attempt, which never started
		a.must(withdrawn || slot.BackoffForNs == attempts.BackoffFor(def, x.Id, i, slot.N),
			"%s waits for %d ns", name, slot.BackoffForNs)
		a.must(int(slot.N) <= def.Job.Retry.Max, "%s waits for an attempt it may not have", name)
	}
}

// checkDecisions checks that a job's due times are decided in order, each once.
func (a *checker) checkDecisions() {
	decided := make(map[uint64]int64)
	for _, x := range a.executions {
		cause := orrery.CauseKind(x.Cause)
		if (cause != orrery.CauseScheduled && cause != orrery.CauseCatchUp) || x.Early || x.Overtaken || x.CarriedOver {
			continue
		}
		before, some := decided[x.Uid]
		a.must(!some || x.DueNs > before, "execution %d: its due time was decided out of order", x.Id)
		decided[x.Uid] = max(x.DueNs, x.SkippedToNs)
	}
	for _, j := range a.jobs {
		latest, some := decided[j.Uid]
		a.must(!some || latest <= j.LastDecidedNs, "job %q: an execution is due after the last decided time", j.Name)
		a.must(facts.NextDue(j) == 0 || j.NextNs > j.LastDecidedNs, "job %q: its next due time is already decided", j.Name)
	}
}

// checkCauses checks that there is one execution per request and job, and per parent and child.
func (a *checker) checkCauses() {
	seen := make(map[string]uint64)
	for _, x := range a.executions {
		var cause string
		switch orrery.CauseKind(x.Cause) {
		case orrery.CauseChain:
			cause = fmt.Sprintf("parent %d", x.Parent)
		case orrery.CauseBooking:
			mayLackIt := x.Outcome != 0 || x.CarriedOver || facts.IsReopened(x)
			a.must(mayLackIt || load.Booking(a.t, x.Uid, x.Booking).GetExecution() == x.Id,
				"execution %d is not that of its booking", x.Id)
		case orrery.CauseRepair:
			cause = fmt.Sprintf("repair of %d", x.Repairs)
		case orrery.CauseManual:
			cause = "request " + x.RequestId
		}
		if cause == "" || cause == "request " || x.CarriedOver || facts.IsWithdrawn(x) {
			continue
		}
		cause = fmt.Sprintf("job %d, %s", x.Uid, cause)
		a.must(seen[cause] == 0, "executions %d and %d have one cause: %s", seen[cause], x.Id, cause)
		seen[cause] = x.Id
	}
}

// checkOutbox checks the counts of open executions and rows in trees.
func (a *checker) checkOutbox() {
	for _, row := range a.rowRecords {
		a.rows[row.Key.Child]++
		a.trees[row.Root]++
		a.backfills[row.Backfill] = plus(a.backfills[row.Backfill], index.Counts{Open: 1})
		a.must(len(row.Parents) > 0, "the chain decision of %d and %d has no parents", row.Key.Parent, row.Key.Child)
	}
	for _, tree := range a.treeRecords {
		for _, id := range tree.Broken {
			x := load.Execution(a.t, id)
			a.must(
				x.GetRoot() == tree.Root && x.GetOutcome() > uint32(orrery.OutcomeSucceeded) && x.GetRepairedBy() == 0,
				"the tree of %d: execution %d is not to be repaired",
				tree.Root,
				id,
			)
		}
		for _, x := range tree.Forgotten {
			a.must(x.Root == tree.Root && load.Execution(a.t, x.Id).GetRoot() != tree.Root,
				"the tree of %d: execution %d is not forgotten", tree.Root, x.Id)
		}
		reachable := len(tree.Forgotten) > 0 && slices.ContainsFunc(tree.Ended, func(p *orrerypb.Parent) bool {
			return load.Execution(a.t, p.Execution).GetRoot() == tree.Root
		})
		if tree.Open == 0 {
			a.historyBytes += int64(len(records.Encode(tree)))
		}
		a.must((tree.Open > 0 || len(tree.Broken) > 0 || reachable) && tree.Open == a.trees[tree.Root],
			"the tree of %d counts %d open, and has %d", tree.Root, tree.Open, a.trees[tree.Root])
		delete(a.trees, tree.Root)
	}
	for _, root := range slices.Sorted(maps.Keys(a.trees)) {
		a.fail("the tree of %d has %d open but no record", root, a.trees[root])
	}
}

// checkBackfills checks the counts of backfills, and that none is stranded.
func (a *checker) checkBackfills() {
	var all index.Counts
	for _, has := range a.backfills {
		all = plus(all, has)
	}
	for _, b := range a.backfillRecords {
		has := a.backfills[b.Id]
		a.must(b.Open == has.Open && b.Awaiting == has.Awaiting,
			"backfill %d counts %d open and %d awaiting, and has %+v", b.Id, b.Open, b.Awaiting, has)
		a.must((b.Open == b.Awaiting) == (b.ClosedNs != 0) && (b.ClosedNs == 0 || b.Open == 0),
			"backfill %d: its end does not match its %d open executions", b.Id, b.Open)
		delete(a.backfills, b.Id)
	}
	delete(a.backfills, 0)
	a.must(
		a.s.Meta.Awaiting == all.Awaiting && a.s.Meta.Held == all.Held &&
			a.s.Meta.BackfillsWaiting == all.BackfillsWaiting && a.s.Meta.Unapproved == all.Unapproved,
		"the totals of waiting executions are not those of %+v",
		all,
	)
	a.must(len(a.backfills) == 0, "backfills %v have executions but no record", slices.Sorted(maps.Keys(a.backfills)))
}
