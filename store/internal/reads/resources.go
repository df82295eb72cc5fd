package reads

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// MaxResourcesAsked is the most resources that one request may ask about, so that the lists of their holders and
// waiters fit into one message.
const MaxResourcesAsked = 100

// resourceUse answers with the executions that hold each requested resource, and the executions that wait for it. A
// resource that the reader may not see is returned with only its name.
func resourceUse(q txn.Query, req *orrerypb.ResourceUseRequest, r *orrerypb.Response) error {
	if len(req.Names) > MaxResourcesAsked {
		return check.Invalidf("use of %d resources: at most %d can be asked for at once",
			len(req.Names), MaxResourcesAsked)
	}
	for _, name := range req.Names {
		if hidesResource(q, name) {
			r.Resources = append(r.Resources, &orrerypb.ResourceUse{Name: name})
			continue
		}
		use := &orrerypb.ResourceUse{Name: name, Used: attempts.ResourceInUse(q.KV, q.State.Meta, name)}
		use.Capacity, use.Cluster = q.State.Catalog.Capacity(name)
		q.KV.Scan(records.Holds.Of(name), "", func(key, amount string) bool {
			use.Holding++
			if use.Holding <= catalog.JobsShown {
				use.Holders = append(use.Holders, resourceUser(q, key, amount))
			}
			return true
		})
		addTestHolders(q, use)
		q.KV.Scan(records.Wants.Of(name), "", func(key, amount string) bool {
			use.Waiting++
			if use.Waiting <= catalog.JobsShown {
				use.Waiters = append(use.Waiters, resourceUser(q, key, amount))
			}
			if uint64(index.Turn(records.LastNumber(key)).Execution()) == req.Execution {
				use.Position = use.Waiting
			}
			return true
		})
		r.Resources = append(r.Resources, use)
	}
	if len(req.SlotsOf) > 0 {
		r.Resources = append(r.Resources, slotUse(q, req.SlotsOf))
	}
	return nil
}

// hidesResource reports whether a resource belongs to a scope that the reader may not see.
func hidesResource(q txn.Query, name string) bool {
	scope, isQuota := access.ScopeOfRuns(name)
	if !isQuota {
		scope = defs.Current(q.State.Catalog, defs.RefOf(wire.KindResource, name)).GetNamed().GetScope()
	}
	return scope != "" && !q.Sees(scope)
}

// resourceUser describes the execution in one row of the index of a resource's holders or waiters. If the reader may
// not see the execution, only its scope and the amount are shown.
func resourceUser(q txn.Query, key, amount string) *orrerypb.ResourceUser {
	x := load.Execution(q.KV, uint64(index.Turn(records.LastNumber(key)).Execution()))
	if !q.Sees(x.Scope) {
		return &orrerypb.ResourceUser{Job: answers.ForeignJob(x.Scope), Amount: int64(records.ParseNumber(amount))}
	}
	user := &orrerypb.ResourceUser{Execution: x.Id, Job: x.JobName, Amount: int64(records.ParseNumber(amount))}
	for _, slot := range x.Slots {
		if slot.State == uint32(execution.StateRunning) {
			user.Members = append(user.Members, slot.Member)
		}
	}
	return user
}

// addTestHolders adds the test runs that hold a resource to use. Test runs are not executions, so the index of holders
// lacks them.
func addTestHolders(q txn.Query, use *orrerypb.ResourceUse) {
	for _, h := range q.State.Meta.TestHolds {
		if h.Uses[use.Name] == 0 {
			continue
		}
		user := &orrerypb.ResourceUser{Job: answers.ForeignJob(h.Scope), Amount: h.Uses[use.Name], Test: true}
		if q.Sees(h.Scope) {
			user.Job = h.Job
			user.Members = []string{h.Member}
		}
		use.Holding++
		if use.Holding <= catalog.JobsShown {
			use.Holders = append(use.Holders, user)
		}
	}
}

// slotUse lists the executions that occupy the slots, that is the capacity, of the given members, largest user first.
// Amounts are rounded down to whole slots, so a single call counts as 0.
func slotUse(q txn.Query, members []string) *orrerypb.ResourceUse {
	asked := map[string]bool{}
	for _, name := range members {
		asked[name] = true
	}
	var holders []*orrerypb.ResourceUser
	var total int64
	byHost := map[string]int64{}
	var largest string // the host whose calls hold most
	q.KV.Scan(records.Assigned.Prefix, "", func(key, _ string) bool {
		x := txn.LoadSlots(q.KV, load.Execution(q.KV, records.LastNumber(key)))
		cost := heldCost(q, x, asked)
		if cost == 0 {
			return true
		}
		total += cost
		user := &orrerypb.ResourceUser{Job: answers.ForeignJob(x.Scope), Amount: cost / job.ProcessCost}
		if q.Sees(x.Scope) {
			user.Job = x.JobName
			user.Execution = x.Id
			host := calledHost(q, x)
			byHost[host] += cost
			if byHost[host] > byHost[largest] {
				largest = host
			}
		}
		holders = append(holders, user)
		return true
	})
	slices.SortStableFunc(holders, func(a, b *orrerypb.ResourceUser) int { return cmp.Compare(b.Amount, a.Amount) })
	use := &orrerypb.ResourceUse{
		Name:    placement.ResourceSlots,
		Used:    total / job.ProcessCost,
		Holders: holders[:min(len(holders), catalog.JobsShown)],
		Holding: uint64(len(holders)),
	}
	if held := byHost[largest]; largest != "" && 2*held > total {
		use.Host = largest
		use.HostUsed = held / job.ProcessCost
	}
	return use
}

// calledHost returns the host that an execution calls, or "" if it makes no call.
func calledHost(q txn.Query, x *orrerypb.ExecutionRecord) string {
	j := &q.State.Definition(q.KV, x.Uid, x.JobVersion).Job
	return job.HolderOf(j, func() (job.Values, error) { return values.Of(j, x) }).Host
}

// heldCost returns how much capacity the running attempts of an execution use on the given members; [jobs.ProcessCost]
// is one slot. The result may be too high: calls cost less on some members, and only the leader knows on which.
func heldCost(q txn.Query, x *orrerypb.ExecutionRecord, members map[string]bool) int64 {
	var running int64
	for _, slot := range x.Slots {
		if slot.State == uint32(execution.StateRunning) && members[slot.Member] && !x.Elsewhere {
			running++
		}
	}
	if running == 0 {
		return 0
	}
	j := &q.State.Definition(q.KV, x.Uid, x.JobVersion).Job
	return running * int64(job.Cost(j))
}
