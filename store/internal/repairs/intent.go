package repairs

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The API asks where the work stands before it sends a retry, and explains a refusal. The state decides again, because
// another request may have come in between, as when two colleagues press Retry at once.

// hasIntent reports whether a command is a retry whose intent the state checks.
func hasIntent(tx *txn.Tx, command *orrerypb.Repair) bool {
	return work.Intent(command.Intent) != work.Unchecked && !command.Done
}

// query returns a view of the state that includes the changes of this transaction, with the author's rights.
func query(tx *txn.Tx) txn.Query {
	tx.Flush()
	return txn.Query{State: tx.State, KV: tx.KV, Rights: tx.Rights}
}

// refuseIntent returns a refusal if [work.Decide] does not let a command retry x, and nil otherwise.
func refuseIntent(tx *txn.Tx, x *txn.Execution, command *orrerypb.Repair) *orrerypb.Answer {
	if !hasIntent(tx, command) {
		return nil
	}
	standing := owed.NewStandings(query(tx)).OfRetry(x.ExecutionRecord, command)
	request := work.Request{Way: work.Retry, Intent: work.Intent(command.Intent), Confirmed: command.Confirmed}
	if err := work.Decide(standing, request); err != nil {
		return apply.Refuse(check.Conflict, "%v", err)
	}
	return nil
}

// withoutRefused returns those of the broken executions after a success that a command may retry, and the first refusal
// of the others, or nil. The others stay listed, each with its own advice.
func withoutRefused(
	tx *txn.Tx, broken []*txn.Execution, command *orrerypb.Repair,
) (allowed []*txn.Execution, first *orrerypb.Answer) {
	if !hasIntent(tx, command) {
		return broken, nil
	}
	for _, old := range broken {
		asked := proto.CloneOf(command)
		if old.Owed && !old.Dismissed { // the person has not named this execution, and so has not asked to repeat it
			asked.Intent = uint32(work.Finish)
		}
		refused := refuseIntent(tx, old, asked)
		if _, err := correctionsOf(tx, old, nil); err != nil {
			refused = apply.Refusal(err)
		}
		if refused == nil {
			allowed = append(allowed, old)
		}
		first = cmp.Or(first, refused)
	}
	return allowed, first
}

// newRepair returns the repair of old for a command that names no items. If other chains have done all that old has
// left, a retry can only be meant to run those items again, so it gets them. They stay done if that retry is cancelled or
// fails, unless it was given other values.
func newRepair(tx *txn.Tx, old *txn.Execution, command *orrerypb.Repair) *txn.Execution {
	if command.Done || !owed.IsAllDoneElsewhere(old.ExecutionRecord) {
		return chains.NewRepair(tx, old)
	}
	done := old.DoneElsewhere
	old.DoneElsewhere = nil
	x := chains.NewRepair(tx, old)
	if command.Values == nil {
		old.DoneElsewhere = done
	}
	return x
}
