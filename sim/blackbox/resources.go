package blackbox

import (
	"slices"
	"strconv"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// A resource is contested while the processes that really run leave too little of it for some job. Until then nobody
// lacks it, so none of it is kept for anybody, and each job that needs it must start.

// slots is the resource of which each attempt takes some.
const slots = "slots"

// uses returns how much of a resource an attempt takes.
func (j *job) uses(name string) (n int) {
	if i := slices.IndexFunc(j.Uses, func(p scenario.Pair) bool { return p.Name == name }); i >= 0 {
		n, _ = strconv.Atoi(j.Uses[i].Value) // the parser has checked it
	} else if name == slots {
		n = 1
	}
	return n
}

// has returns how much of a resource a member has; -1: any amount.
func has(m promise.Member, name string) int {
	if name != slots {
		return int(m.Resources[name])
	} else if m.Slots == 0 {
		return -1
	}
	return m.Slots
}

// resource returns the editions of one of the cluster's resources.
func (es editions) resource(name string) editions {
	return slices.DeleteFunc(slices.Clone(es), func(e edition) bool { return e.Kind != scenario.KindResource || e.Name != name })
}

// fits reports whether a member has enough of all that a job does not ask of the cluster.
func (j *job) fits(m promise.Member, es editions) bool {
	return !slices.ContainsFunc(j.Uses, func(p scenario.Pair) bool {
		return len(es.resource(p.Name)) == 0 && has(m, p.Name) >= 0 && j.uses(p.Name) > has(m, p.Name)
	})
}

// contested returns when a resource with a capacity was contested on a member, or in the cluster for "". A member that
// is away may hold some until it counts as lost.
func (j *judge) contested(name string, capacity int, member string) spans {
	var used []load
	largest := 0
	for _, job := range j.jobs {
		n := job.uses(name)
		if n == 0 || member != "" && !slices.Contains(job.on, member) {
			continue
		}
		if job.Uses != nil && n <= capacity {
			largest = max(largest, n)
		}
		for _, p := range job.processes {
			if member == "" || p.Member == member {
				used = append(used, load{span{p.Started, min(j.reported(p), forever-spare) + spare}, n})
			}
		}
		for _, m := range job.on {
			for _, away := range always.without(j.reachable[m]) {
				if job.OnLost != scenario.LostWaits {
					away.to = min(away.to, j.works.without(j.limping[m]).clock(away.from, j.lostWithin(m)))
				}
				if member == "" {
					used = append(used, load{span{away.from, min(away.to, forever-settle) + settle}, capacity})
				}
			}
		}
	}
	if largest == 0 {
		return nil
	}
	return loaded(used, capacity-largest+1)
}

// contest returns when a job may lack a resource of the cluster, and by member when it may lack one there.
func (j *judge) contest(job *job) (cluster spans, members map[string]spans) {
	if !j.usesResources {
		return nil, job.barredOn
	}
	members, local := map[string]spans{}, false
	for _, use := range job.Uses {
		es, free := j.editions.resource(use.Name), spans{}
		for _, e := range es {
			if job.uses(use.Name) <= e.Capacity {
				free = append(free, spans{e.sure}.without(j.contested(use.Name, e.Capacity, ""))...)
			}
		}
		if local = local || len(es) == 0; len(es) > 0 {
			cluster = join(append(cluster, always.without(join(free))...))
		}
	}
	for _, m := range j.history.Members {
		if !local && m.Slots == 0 {
			continue
		}
		members[m.Name] = j.contested(slots, has(m, slots), m.Name)
		for name := range m.Resources {
			members[m.Name] = join(append(members[m.Name], j.contested(name, has(m, name), m.Name)...))
		}
		if job.Everywhere && job.Uses != nil && slices.Contains(job.on, m.Name) { // it needs all members at once
			cluster = join(slices.Concat(cluster, members[m.Name], j.full[m.Name]))
		}
	}
	for m, barred := range job.barredOn {
		members[m] = join(slices.Concat(members[m], barred))
	}
	return cluster, members
}
