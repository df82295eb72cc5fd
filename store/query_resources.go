package store

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// hidesResource reports whether a resource belongs to a scope that the reader may not see.
func (q query) hidesResource(name string) bool {
	scope, isQuota := orrery.ScopeOfRuns(name)
	if !isQuota {
		scope = q.s.catalog.current(refOf(wire.KindResource, name)).GetNamed().GetScope()
	}
	return scope != "" && !q.sees(scope)
}

// MaxResourcesAsked is how many resources one request may ask for, so that their holders and waiters fit a message.
const MaxResourcesAsked = 100

// resourceUse lists who holds and who waits for resources, of the cluster or of members.
func (q query) resourceUse(req *orrerypb.ResourceUseRequest, r *orrerypb.Response) error {
	if len(req.Names) > MaxResourcesAsked {
		return orrery.Invalidf("use of %d resources: at most %d can be asked for at once",
			len(req.Names), MaxResourcesAsked)
	}
	for _, name := range req.Names {
		if q.hidesResource(name) {
			r.Resources = append(r.Resources, &orrerypb.ResourceUse{Name: name})
			continue
		}
		use := &orrerypb.ResourceUse{Name: name, Used: inUse(q.t, q.s.meta, name)}
		use.Capacity, use.Cluster = q.s.catalog.Capacity(name)
		q.t.Scan(records.Holds.Of(name), "", func(key, amount string) bool {
			use.Holding++
			if use.Holding <= jobsShown {
				use.Holders = append(use.Holders, q.resourceUser(key, amount))
			}
			return true
		})
		q.addTestHolders(use)
		q.t.Scan(records.Wants.Of(name), "", func(key, amount string) bool {
			use.Waiting++
			if use.Waiting <= jobsShown {
				use.Waiters = append(use.Waiters, q.resourceUser(key, amount))
			}
			if uint64(Turn(records.LastNumber(key)).Execution()) == req.Execution {
				use.Position = use.Waiting
			}
			return true
		})
		r.Resources = append(r.Resources, use)
	}
	if len(req.SlotsOf) > 0 {
		r.Resources = append(r.Resources, q.slotUse(req.SlotsOf))
	}
	return nil
}

func (q query) resourceUser(key, amount string) *orrerypb.ResourceUser {
	x := loadExecution(q.t, uint64(Turn(records.LastNumber(key)).Execution()))
	if !q.sees(x.Scope) {
		return &orrerypb.ResourceUser{Job: foreignJob(x.Scope), Amount: int64(records.ParseNumber(amount))}
	}
	user := &orrerypb.ResourceUser{Execution: x.Id, Job: x.JobName, Amount: int64(records.ParseNumber(amount))}
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateRunning) {
			user.Members = append(user.Members, slot.Member)
		}
	}
	return user
}
