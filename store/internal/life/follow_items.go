package life

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// followUp creates the follow-ups that the end of an execution calls for.
func followUp(tx *txn.Tx, ended *txn.Execution) {
	for items.HasRows(ended.ExecutionRecord) {
		old := chains.NextToFollowUp(tx, load.Tree(tx.KV, ended.Root), ended)
		if old == nil {
			return
		}
		x := chains.NewRepair(tx, old)
		x.FollowUp = true
		x.Author = nil
		x.RequestId = ""
		x.Given = sharedValues(x)
		if tx.Knob("follow-up-runs-all") {
			chains.RerunRows(x, old.ExecutionRecord, items.Rows(old.ExecutionRecord))
		} else {
			chains.RerunRows(x, old.ExecutionRecord, nil)
		}
		bookings.FollowInBackfill(tx, x, old, ended)
		Admit(tx, tx.Job(x.Uid), x, nil)
	}
}

// sharedValues returns the given values of a follow-up, without those that a person has put in the place of other
// items' results.
func sharedValues(x *txn.Execution) *orrerypb.Values {
	job := &x.Def.Job
	parent := values.FollowedParent(job, x.Parents)
	if x.Given == nil || parent == nil {
		return x.Given
	}
	shared := jobs.SharedParams(job, orrery.Given{}, wire.ToParent(parent)).Names()
	values := proto.CloneOf(x.Given)
	maps.DeleteFunc(values.Plain, func(name, _ string) bool { return !slices.Contains(shared, name) })
	maps.DeleteFunc(values.Sealed, func(name string, _ []byte) bool { return !slices.Contains(shared, name) })
	return values
}
