package store

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// A test run has no execution, so what it holds of the cluster's resources is a record of its own. Its member renews
// and releases it. The leader lets it expire by its boot-time clock, so that no step of the time ends it early.

var holdForTestCommand = apply.Declare(apply.Command[*transaction, *orrerypb.HoldForTest]{
	Since:     feature.TestHolds,
	AdminOnly: true,
	Apply:     (*transaction).holdForTest,
	NoAudit:   apply.Internal,
})

// holdForTest takes one step of a hold. Only members send it, after they have checked their caller's rights.
func (c *transaction) holdForTest(command *orrerypb.HoldForTest) *orrerypb.Answer {
	id := command.GetTake().GetId() + command.GetRenew() + command.GetRelease() + command.GetExpire().GetId()
	i := slices.IndexFunc(c.Meta.TestHolds, func(h *orrerypb.TestHold) bool { return h.Id == id })
	switch {
	case i < 0 && command.GetTake() != nil:
		if refused := c.checkTestHold(command.GetTake()); refused != nil {
			return refused
		}
		c.putTestHold(command.GetTake())
	case i < 0 && command.GetRenew() != "":
		return apply.Refuse(orrery.NotFound, "the test run no longer holds its resources")
	case i < 0, command.GetTake() != nil:
		return apply.Unchanged()
	case command.GetRenew() != "":
		c.putTestHold(c.removeTestHold(i))
	case command.GetExpire() != nil && command.GetExpire().Renewed != c.Meta.TestHolds[i].Renewed:
		return apply.Unchanged()
	default:
		c.emitTestHold(placement.EventTestReleased, c.removeTestHold(i))
	}
	return apply.Changed()
}

// checkTestHold refuses a hold unless all that it asks for is free, and open to its scope.
func (c *transaction) checkTestHold(h *orrerypb.TestHold) *orrerypb.Answer {
	for _, name := range slices.Sorted(maps.Keys(h.Uses)) {
		refused := apply.Refusal(checkResourceScope(
			c.s.catalog.current(refOf(wire.KindResource, name)).GetNamed(), h.Scope,
		))
		if refused != nil {
			return refused
		}
		capacity, ok := c.s.catalog.Capacity(name)
		if ok && h.Uses[name] > capacity {
			return apply.Refuse(orrery.Conflict,
				"job %q uses %d of %s, but its capacity is %d: use less, or raise that with orrery resource set %[3]s",
				h.Job, h.Uses[name], name, capacity)
		}
		if used := inUse(c.Tx, c.Meta, name); ok && used+h.Uses[name] > capacity {
			return apply.Refuse(orrery.Conflict, "job %q uses %d of %s, and %d of %d are in use: test it when that is free; orrery resource queue %[3]s shows the holders",
				h.Job, h.Uses[name], name, used, capacity)
		}
	}
	others := slices.DeleteFunc(slices.Clone(c.Meta.TestHolds), func(other *orrerypb.TestHold) bool {
		// The scopes that are not defined count as one.
		return c.s.catalog.Scope(other.Scope) != c.s.catalog.Scope(h.Scope)
	})
	if len(others) >= placement.MaxTestHolds {
		return apply.Refuse(orrery.Conflict,
			"%d test runs already hold resources, the maximum: retry when one has ended", len(others))
	}
	return nil
}

func (c *transaction) putTestHold(h *orrerypb.TestHold) {
	h = proto.CloneOf(h) // the entry and earlier events must not be modified
	h.Renewed = c.Index
	c.Meta.TestHolds = append(slices.Clone(c.Meta.TestHolds), h)
	c.emitTestHold(placement.EventTestHolds, h)
}

func (c *transaction) removeTestHold(i int) *orrerypb.TestHold {
	h := c.Meta.TestHolds[i]
	c.Meta.TestHolds = slices.Delete(slices.Clone(c.Meta.TestHolds), i, i+1)
	return h
}

func (c *transaction) emitTestHold(kind string, h *orrerypb.TestHold) {
	c.Emit(&orrerypb.Event{Kind: kind, Scope: h.Scope, Member: h.Member, TestHold: h})
}

// inUse returns how much of a resource executions and test runs hold.
func inUse(t *tx, meta *orrerypb.StateMeta, name string) int64 {
	n := held(t, name)
	for _, h := range meta.TestHolds {
		n += h.Uses[name]
	}
	return n
}

// addTestHolders adds the test runs that hold a resource.
func (q query) addTestHolders(use *orrerypb.ResourceUse) {
	for _, h := range q.s.meta.TestHolds {
		if h.Uses[use.Name] == 0 {
			continue
		}
		user := &orrerypb.ResourceUser{Job: foreignJob(h.Scope), Amount: h.Uses[use.Name], Test: true}
		if q.sees(h.Scope) {
			user.Job = h.Job
			user.Members = []string{h.Member}
		}
		use.Holding++
		if use.Holding <= jobsShown {
			use.Holders = append(use.Holders, user)
		}
	}
}
