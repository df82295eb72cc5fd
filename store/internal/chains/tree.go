package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A child with one need is decided as soon as an execution of the needed job ends. A child with several needs, called a
// join, is decided when nothing in the tree is open, because only then are all ends known.
//
// Either way, the decision to run the child is stored as a row in the outbox. One transaction removes the row and
// creates the child's execution, so the child runs once even if the leader changes in between.

// ContinueAfter records the end of the closed execution x in its tree, and adds the children whose needs are now met to
// the outbox. handed is what [TakeHandedOutput] returned for x. A root without children has no tree, and nothing
// happens for such an execution.
func ContinueAfter(tx *txn.Tx, x *txn.Execution, handed HandedOutput) {
	tree, dependents := tx.TreeAndChildren(x)
	if tree == nil {
		return
	}
	if facts.CountsInChain(x.ExecutionRecord) {
		addEnd(tx, tree, x, handed, dependents)
	}
	tree.Open--
	// The children that addEnd has queued count as open, so joins wait for them. Joins also wait for a follow-up, which
	// the caller creates after this function returns.
	isQuiet := tree.Open == 0 && NextToFollowUp(tx, tree, x) == nil
	if isQuiet {
		decideJoins(tx, tree, x)
		history.PruneForgotten(tx, tree, 0)
	}
	tx.SaveTree(tree)
	if isQuiet && tree.Open == 0 {
		owed.TrackOutdated(tx, tree)
	}
	if tree.Repaired {
		reviewHomes(tx, x)
	}
}

// addEnd records the end of x in the tree, and queues each dependent whose only need is met by this end. dependents are
// the uids of the jobs that need the job of x.
func addEnd(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, handed HandedOutput, dependents []uint64) {
	noteStarter(tx, tree, x)
	if x.Redoes && !facts.IsReopened(x.ExecutionRecord) {
		forgetLaterJobs(tx, tree, x)
	}
	replaces := x.Repairs != 0 || facts.IsReopened(x.ExecutionRecord)
	// In a repaired tree, even a job's first execution can find an end under the job's name: a job that has since been
	// deleted may have had the name.
	if replaces || tree.Repaired {
		dropEnds(tree, x.JobName)
	}
	if len(dependents) > 0 {
		end := newEnd(tx, x, handed)
		handOnItems(tx, tree, x, end)
		tree.Ended = append(tree.Ended, end)
		if tree.Inherited == nil && !tx.Knob("chain-forgets-params") {
			tree.Inherited = rootValues(x)
		}
	}
	if replaces {
		propagateRepair(tx, tree, x)
	}
	if x.Outcome != uint32(execution.OutcomeSucceeded) && !x.Gone {
		tree.Broken = append(tree.Broken, x.Id)
	}
	for _, uid := range dependents {
		child := tx.Job(uid)
		needs := child.Def.Job.Needs
		// A child that was queued before the repair does not run a second time.
		if tree.Repaired && slices.Contains(tree.Decided, uid) && !tx.Knob("repair-runs-twice") {
			continue
		}
		parents := tree.Ended[len(tree.Ended)-1:]
		if len(needs) == 1 && meetsNeed(&child.Def.Job, needs[0], parents) && !stats.SpoilsSuccess(tx, x, needs[0]) {
			queueChild(tx, tree, x, child, x.Id, parents)
		}
	}
}

// dropEnds removes the ends of the named job from a tree, together with the item tables of those ends.
func dropEnds(tree *orrerypb.TreeRecord, name string) {
	tree.Ended = slices.DeleteFunc(tree.Ended, func(p *orrerypb.Parent) bool { return p.Job == name })
	tree.Tables = slices.DeleteFunc(tree.Tables, func(table *orrerypb.ItemTable) bool {
		return !slices.ContainsFunc(tree.Ended, func(p *orrerypb.Parent) bool { return p.Execution == table.Execution })
	})
}

// noteStarter adds the person who started x to the tree's starters. An approval further down the chain may have to come
// from someone else, and by then x may have left the history.
func noteStarter(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	tree.Starters = gate.AddPeople(tree.Starters, IdentityOf(x.Author))
}

// IdentityOf returns a copy of author with only the fields that tell one person from another. It returns nil if the
// author is nil, has no name or is anonymous.
func IdentityOf(author *orrerypb.Author) *orrerypb.Author {
	if author.GetWho() == "" || author.Way == auth.WayAnonymous {
		return nil
	}
	return &orrerypb.Author{Who: author.Who, Person: author.Person, Maker: author.Maker}
}

// decideJoins queues the children with several needs that the tree's ends satisfy, each at most once per tree. It is
// called when nothing in the tree is open; last is the execution that has just ended.
//
// A queued child makes the tree open again. A join that is not satisfied now is examined again the next time that
// nothing is open.
func decideJoins(tx *txn.Tx, tree *orrerypb.TreeRecord, last *txn.Execution) {
	for _, ended := range tree.Ended {
		for _, uid := range load.ChildIDs(tx.KV, ended.Job) {
			child := tx.Job(uid)
			if len(child.Def.Job.Needs) < 2 || slices.Contains(tree.Decided, uid) {
				continue
			}
			if parents, ok := MatchNeeds(child.Def.Job, tree.Ended); ok {
				queueChild(tx, tree, last, child, tree.Root, parents)
			}
		}
	}
}

// MatchNeeds reports whether the ends in a tree satisfy the needs of a job: all needs or, with "join: any", at least
// one. parents are the ends of all jobs that the job needs, whatever their outcomes, in the order of ended.
func MatchNeeds(j job.Job, ended []*orrerypb.Parent) (parents []*orrerypb.Parent, ok bool) {
	for _, p := range ended {
		if slices.ContainsFunc(j.Needs, func(n job.Need) bool { return n.Job == p.Job }) {
			parents = append(parents, p)
		}
	}
	satisfied := 0
	for _, need := range j.Needs {
		if meetsNeed(&j, need, parents) {
			satisfied++
		}
	}
	if j.Join == job.JoinAny {
		return parents, satisfied > 0
	}
	return parents, satisfied == len(j.Needs)
}

// FollowsCancel reports whether the chained execution x exists only because a cancel came too late to stop one of its
// parents. For example, a user cancels export while its member does not answer, and export finishes there. Export has
// then succeeded, but the user has asked the chain to stop, so load must not run. A job with "on: always" would also
// have followed a cancelled export, so the result for that job is false.
func FollowsCancel(x *txn.Execution) bool {
	if !slices.ContainsFunc(x.Parents, (*orrerypb.Parent).GetCancelledLate) {
		return false
	}
	asRequested := slices.Clone(x.Parents)
	for i, p := range asRequested {
		if p.CancelledLate {
			asRequested[i] = &orrerypb.Parent{Job: p.Job, Outcome: uint32(execution.OutcomeCancelled)}
		}
	}
	_, wouldRun := MatchNeeds(x.Def.Job, asRequested)
	return !wouldRun
}

// meetsNeed reports whether one of parents satisfies the given need of a job. Normally the parent's outcome must match
// the need's condition. If the job follows the parent's items, a failed or lost parent also satisfies the need,
// provided that at least one item has succeeded or was marked as done.
func meetsNeed(j *job.Job, need job.Need, parents []*orrerypb.Parent) bool {
	followed := values.FollowedParent(j, parents)
	return slices.ContainsFunc(parents, func(p *orrerypb.Parent) bool {
		bringsItems := p == followed && facts.IsFailure(p.Outcome) && p.RowsDone > 0
		return p.Job == need.Job && (need.On.Matches(execution.Outcome(p.Outcome)) || bringsItems)
	})
}

// queueChild adds a row for child to the outbox, and counts the row as open in the tree and in the backfill, if there
// is one. The row has a copy of the parents' ends, so the parents may leave the history before the child starts. The
// caller saves the tree.
//
// last is the execution that has just ended, from which the child takes its date and backfill. parent is the execution
// id in the row's key: the single parent or, for a join, the root.
func queueChild(
	tx *txn.Tx, tree *orrerypb.TreeRecord, last *txn.Execution, child *txn.Job,
	parent uint64, parents []*orrerypb.Parent,
) {
	row := &orrerypb.OutboxRow{
		Key:        &orrerypb.OutboxKey{Parent: parent, Child: child.Uid},
		Root:       tree.Root,
		Parents:    parents,
		CreatedNs:  tx.At,
		Date:       last.Date,
		Backfill:   last.Backfill,
		Subject:    last.Subject,
		Occurrence: last.Occurrence,
		OwnDate:    last.OwnDate,
		PartOfList: last.PartOfList,
		Inherited:  paramsFor(tx, tree, child),
	}
	inheritOwed(tx, row, last)
	tx.UpdateBackfill(row.Backfill, func(b *orrerypb.BackfillRecord) {
		bookings.EnsureBackfillPart(tx, b, child).Total++
		b.Open++
	})
	tree.Open++
	tree.Decided = append(tree.Decided, child.Uid)
	child.Outbox++
	tx.SaveJob(child)
	if !tx.Knob("forget-outbox") {
		tx.KV.Put(records.ChainOutbox.Key(parent, child.Uid), records.Encode(row))
	}
	tx.EmitJob(child, &orrerypb.Event{Kind: event.OutboxAdded, Parent: parent, Root: tree.Root})
}

// inheritOwed makes the child in row owed if one of its parents is, and gives it the origin of such a parent. last, the
// execution that has just ended, need not be a parent of a join. It stands in for parents that have left the history.
func inheritOwed(tx *txn.Tx, row *orrerypb.OutboxRow, last *txn.Execution) {
	keepsTurn := false
	for _, p := range row.Parents {
		from := last.ExecutionRecord
		if p.Execution != last.Id {
			// After a restore, the id may belong to an execution of another tree.
			if parent := tx.Execution(p.Execution); parent != nil && parent.Root == row.Root {
				from = parent.ExecutionRecord
			}
		}
		row.Owed = row.Owed || from.Owed
		row.Origin = cmp.Or(row.Origin, from.Origin)
		keepsTurn = keepsTurn || (from.Owed && !from.Yields)
	}
	row.Yields = row.Owed && !keepsTurn
}

// TakeFromOutbox removes the outbox row with the given key, and returns the child job with a new execution that is
// built from the row. The caller must admit or close the execution. Both results are nil if the row does not exist, for
// example because an earlier command has taken it.
func TakeFromOutbox(tx *txn.Tx, key *orrerypb.OutboxKey) (*txn.Job, *txn.Execution) {
	row := records.Load[orrerypb.OutboxRow](tx.KV, records.ChainOutbox.Key(key.GetParent(), key.GetChild()))
	if row == nil {
		return nil, nil
	}
	j := tx.Job(row.Key.Child)
	if tx.Knob("keep-outbox-row") {
		tree := tx.MustLoadTree(row.Root)
		tree.Open++
		tx.KV.Put(records.Trees.Key(row.Root), records.Encode(tree))
	} else {
		tx.KV.Del(records.ChainOutbox.Key(key.Parent, key.Child))
		j.Outbox--
		tx.SaveJob(j)
	}
	x := tx.NewExecution(j, execution.CauseChain)
	x.Root = row.Root
	x.Parents = ParentsFor(tx, j, row.Parents)
	x.Date = row.Date
	x.Inherited = Inherit(tx, j, row.Inherited)
	// A repair may have replaced a parent's end while the row waited in the outbox.
	tree := tx.MustLoadTree(row.Root)
	refreshValues(tx, tree, x)
	x.Given = values.GivenTo(tree, j.Uid)
	if tx.Knob("chain-takes-today") {
		x.Date = int32(tx.Date())
	}
	bookings.JoinBackfill(x, row.Backfill, load.Backfill(tx.KV, row.Backfill).GetRequest().GetParallel())
	if !tx.Knob("chain-forgets-owed") {
		owed.InheritWork(x, row)
	}
	owed.Mark(tx, j, x)
	x.Parent = row.Parents[len(row.Parents)-1].Execution
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.OutboxSettled, Parent: row.Key.Parent, Root: row.Root})
	return j, x
}
