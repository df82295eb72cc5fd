package store

import (
	"maps"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The leader's Dispatcher decides who gets resources. The state indexes who holds and who wants them,
// and refuses an assignment beyond the capacity of a cluster resource, even if a leader proposes it.
// Both indices are derived from the executions, so nothing can leak.

// Capacity returns the capacity of one of the cluster's resources. For any other name ok is false:
// that is a resource of members.
func (c *Catalog) Capacity(name string) (n int64, ok bool) {
	record := c.current(refOf(wire.KindResource, name))
	return record.GetNamed().GetCapacity(), record != nil
}

// LastTurn returns a turn after those of all executions of a priority.
func LastTurn(priority int) Turn { return TurnOf(rankOf(priority), 1<<idBits-1) }

// Lined returns the executions that are in line for resources: they use resources, and wait for their
// first members. It returns up to limit of them, by id, after the given one. [State.Waiting] leaves them
// out, so that they delay no other execution.
func (s *State) Lined(after orrery.ExecutionID, limit int) []JobExecution {
	return s.indexed(inLineSpace, uint64(after), limit)
}

// appendUses adds the index keys of an execution that holds resources, or waits for them.
func appendUses(keys []indexKey, x *orrerypb.ExecutionRecord, def *Definition) []indexKey {
	for name, n := range def.Job.Uses {
		if isRunning(x) {
			keys = append(keys, indexKey{holdsPrefix(name) + number(x.Id), number(uint64(n))})
		} else if x.Ready {
			keys = append(keys, indexKey{wantsPrefix(name) + number(uint64(TurnOf(x.Rank, orrery.ExecutionID(x.Id)))), number(uint64(n))})
		}
	}
	return keys
}

// held returns how much of a resource executions hold.
func held(t *tx, name string) (n int64) {
	t.scan(holdsPrefix(name), "", func(_, amount string) bool {
		n = min(n+int64(parseNumber(amount)), math.MaxInt64/2)
		return true
	})
	return n
}

// fits reports whether an execution has the cluster's resources that it uses, or can get them.
func (c *transaction) fits(x *execution) bool {
	for name, n := range x.def.Job.Uses {
		if capacity, ok := c.s.catalog.Capacity(name); ok && !isRunning(x.ExecutionRecord) && held(c.t, name)+n > capacity {
			return c.s.knobs["ignore-capacity"]
		}
	}
	return true
}

// checkUses rejects a job that needs more of a resource than the cluster has. A job that needed as
// much before can still be edited after the capacity was lowered. j is nil for a new job.
func (c *transaction) checkUses(j *job, next *orrerypb.Job) *orrerypb.Answer {
	for _, name := range slices.Sorted(maps.Keys(next.GetUses())) {
		n := next.Uses[name]
		if capacity, ok := c.s.catalog.Capacity(name); ok && n > capacity && (j == nil || n > j.def.Job.Uses[name]) {
			return refuse(orrery.Invalid, "uses.%s: %d: the resource has a capacity of %d; use less, or raise that first", name, n, capacity)
		}
	}
	return nil
}

// resourceUse lists who holds and who waits for resources, of the cluster or of members.
func (q query) resourceUse(req *orrerypb.ResourceUseRequest, r *orrerypb.Response) error {
	if len(req.Names) > jobsShown {
		return orrery.Invalidf("use of %d resources: at most %d can be asked for at once", len(req.Names), jobsShown)
	}
	for _, name := range req.Names {
		use := &orrerypb.ResourceUse{Name: name, Used: held(q.t, name)}
		use.Capacity, use.Cluster = q.s.catalog.Capacity(name)
		q.t.scan(holdsPrefix(name), "", func(key, amount string) bool {
			if use.Holding++; use.Holding <= jobsShown {
				use.Holders = append(use.Holders, q.resourceUser(key, amount))
			}
			return true
		})
		q.t.scan(wantsPrefix(name), "", func(key, amount string) bool {
			if use.Waiting++; use.Waiting <= jobsShown {
				use.Waiters = append(use.Waiters, q.resourceUser(key, amount))
			}
			if uint64(Turn(lastNumber(key)).Execution()) == req.Execution {
				use.Position = use.Waiting
			}
			return true
		})
		r.Resources = append(r.Resources, use)
	}
	return nil
}

func (q query) resourceUser(key, amount string) *orrerypb.ResourceUser {
	x := loadExecution(q.t, uint64(Turn(lastNumber(key)).Execution()))
	if !q.sees(x.Scope) {
		return &orrerypb.ResourceUser{Job: foreignJob(x.Scope), Amount: int64(parseNumber(amount))}
	}
	user := &orrerypb.ResourceUser{Execution: x.Id, Job: x.JobName, Amount: int64(parseNumber(amount))}
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateRunning) {
			user.Members = append(user.Members, slot.Member)
		}
	}
	return user
}
