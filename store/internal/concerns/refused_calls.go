package concerns

import "github.com/orrery-scheduler/orrery/internal/attention"

// refusedCalls adds that the latest calls of a job were all refused. Only an accepted one shows that a new key works.
func (in *inspection) refusedCalls(uid uint64) {
	j := in.watched(uid)
	if j == nil || in.age(j.RefusedCalls.AtNs) > attention.RefusedKept {
		return
	}
	if in.State.Definition(in.KV, uid, j.Version).Job.CallSecrets() != nil {
		in.add(j, attention.Trigger, j.RefusedCalls.SinceNs, j.RefusedCalls.AtNs).RefusedCalls = j.RefusedCalls.Count
	}
}
