package concerns

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// unapproved adds the oldest executions of a job that wait for an approval. The first counts those that are left out.
func (in *inspection) unapproved(uid uint64) {
	if in.State.Meta.Unapproved == 0 || in.HidesJob(uid) {
		return
	}
	lane := records.Queued.Of(uid, index.LaneUnapproved)
	if _, some := records.FirstID(in.KV, lane); !some {
		return
	}
	j, first := load.Job(in.KV, uid), len(in.found)
	left := j.Unapproved
	in.KV.Scan(lane, "", func(key, _ string) bool {
		left--
		if x := load.Execution(in.KV, records.LastNumber(key)); in.Sees(x.Scope) {
			c := in.add(j, attention.Approval, x.Approval.AskedNs, in.now.UnixNano())
			c.Execution = x.Id
			c.Approval = x.Approval
		}
		return len(in.found)-first < in.perJob
	})
	if len(in.found) > first {
		in.found[first].More = left
	}
}
