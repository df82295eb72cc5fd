package reads

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/runs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// hidesResource reports whether a resource belongs to a scope that the reader may not see.
func hidesResource(q txn.Query, name string) bool {
	scope, isQuota := orrery.ScopeOfRuns(name)
	if !isQuota {
		scope = defs.Current(q.State.Catalog, defs.RefOf(wire.KindResource, name)).GetNamed().GetScope()
	}
	return scope != "" && !q.Sees(scope)
}

// MaxResourcesAsked is how many resources one request may ask for, so that their holders and waiters fit a message.
const MaxResourcesAsked = 100

// resourceUse lists who holds and who waits for resources, of the cluster or of members.
func resourceUse(q txn.Query, req *orrerypb.ResourceUseRequest, r *orrerypb.Response) error {
	if len(req.Names) > MaxResourcesAsked {
		return orrery.Invalidf("use of %d resources: at most %d can be asked for at once",
			len(req.Names), MaxResourcesAsked)
	}
	for _, name := range req.Names {
		if hidesResource(q, name) {
			r.Resources = append(r.Resources, &orrerypb.ResourceUse{Name: name})
			continue
		}
		use := &orrerypb.ResourceUse{Name: name, Used: runs.InUse(q.KV, q.State.Meta, name)}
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

func resourceUser(q txn.Query, key, amount string) *orrerypb.ResourceUser {
	x := load.Execution(q.KV, uint64(index.Turn(records.LastNumber(key)).Execution()))
	if !q.Sees(x.Scope) {
		return &orrerypb.ResourceUser{Job: answers.ForeignJob(x.Scope), Amount: int64(records.ParseNumber(amount))}
	}
	user := &orrerypb.ResourceUser{Execution: x.Id, Job: x.JobName, Amount: int64(records.ParseNumber(amount))}
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateRunning) {
			user.Members = append(user.Members, slot.Member)
		}
	}
	return user
}
