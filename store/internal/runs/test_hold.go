package runs

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A test run tries a job without creating an execution, but must still respect the cluster's resources. A test hold
// records the resources that one test run uses. The member renews the hold, and releases it at the end. If the renewals
// stop, the leader lets the hold expire. The leader times that by its boot-time clock, so that no step of the wall
// clock ends a hold early.

var holdForTestCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.HoldForTest]{
	AdminOnly: true,
	Apply:     holdForTest,
	NoAudit:   apply.Internal,
})

// holdForTest takes, renews, releases or expires a test hold. Taking or releasing a hold twice changes nothing. Only
// members send the command, after they have checked their caller's rights.
func holdForTest(tx *txn.Tx, command *orrerypb.HoldForTest) *orrerypb.Answer {
	// The command has exactly one of the four steps, so the other three ids are empty.
	id := command.GetTake().GetId() + command.GetRenew() + command.GetRelease() + command.GetExpire().GetId()
	i := slices.IndexFunc(tx.Meta.TestHolds, func(h *orrerypb.TestHold) bool { return h.Id == id })
	switch {
	case i < 0 && command.GetTake() != nil:
		if refused := checkTestHold(tx, command.GetTake()); refused != nil {
			return refused
		}
		putTestHold(tx, command.GetTake())
	case i < 0 && command.GetRenew() != "":
		return apply.Refuse(check.NotFound, "the test run no longer holds its resources")
	case i < 0, command.GetTake() != nil:
		return apply.Unchanged()
	case command.GetRenew() != "":
		putTestHold(tx, removeTestHold(tx, i))
	case command.GetExpire() != nil && command.GetExpire().Renewed != tx.Meta.TestHolds[i].Renewed:
		return apply.Unchanged() // the hold was renewed after the leader decided that it had expired
	default:
		emitTestHold(tx, placement.EventTestReleased, removeTestHold(tx, i))
	}
	return apply.Changed()
}

// checkTestHold returns a refusal unless all resources of a new test hold are free and open to its scope, and the scope
// has fewer than [placement.MaxTestHolds] holds. Otherwise it returns nil.
func checkTestHold(tx *txn.Tx, h *orrerypb.TestHold) *orrerypb.Answer {
	for _, name := range slices.Sorted(maps.Keys(h.Uses)) {
		refused := apply.Refusal(attempts.CheckResourceScope(
			defs.Current(tx.State.Catalog, defs.RefOf(wire.KindResource, name)).GetNamed(), h.Scope,
		))
		if refused != nil {
			return refused
		}
		capacity, ok := tx.State.Catalog.Capacity(name)
		if ok && h.Uses[name] > capacity {
			return apply.Refuse(check.Conflict,
				"job %q uses %d of %s, but its capacity is %d: use less, or raise that with orrery resource set %[3]s",
				h.Job, h.Uses[name], name, capacity)
		}
		if used := attempts.ResourceInUse(tx.KV, tx.Meta, name); ok && used+h.Uses[name] > capacity {
			return apply.Refuse(check.Conflict,
				"job %q uses %d of %s, and %d of %d are in use: test it when that is free; orrery resource queue %[3]s shows the holders",
				h.Job, h.Uses[name], name, used, capacity)
		}
	}
	others := slices.DeleteFunc(slices.Clone(tx.Meta.TestHolds), func(other *orrerypb.TestHold) bool {
		// All scopes without a definition share one limit.
		return tx.State.Catalog.Scope(other.Scope) != tx.State.Catalog.Scope(h.Scope)
	})
	if len(others) >= placement.MaxTestHolds {
		return apply.Refuse(check.Conflict,
			"%d test runs already hold resources, the maximum: retry when one has ended", len(others))
	}
	return nil
}

// putTestHold stores and announces a copy of a test hold, stamped with the current log index as its latest renewal.
func putTestHold(tx *txn.Tx, h *orrerypb.TestHold) {
	h = proto.CloneOf(h) // h belongs to the log entry or to an earlier event
	h.Renewed = tx.Index
	tx.Meta.TestHolds = append(slices.Clone(tx.Meta.TestHolds), h)
	emitTestHold(tx, placement.EventTestHolds, h)
}

// removeTestHold removes the i-th test hold from the state, and returns it. It emits no event.
func removeTestHold(tx *txn.Tx, i int) *orrerypb.TestHold {
	h := tx.Meta.TestHolds[i]
	tx.Meta.TestHolds = slices.Delete(slices.Clone(tx.Meta.TestHolds), i, i+1)
	return h
}

// emitTestHold emits an event of the given kind about a test hold.
func emitTestHold(tx *txn.Tx, kind string, h *orrerypb.TestHold) {
	tx.Emit(&orrerypb.Event{Kind: kind, Scope: h.Scope, Member: h.Member, TestHold: h})
}
