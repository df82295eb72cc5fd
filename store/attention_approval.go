package store

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// unapproved adds the oldest executions of a job that wait for an approval. The first counts those that are left out.
func (in *inspection) unapproved(uid uint64) {
	if in.s.meta.Unapproved == 0 || in.hidesJob(uid) {
		return
	}
	lane := records.Queued.Of(uid, laneUnapproved)
	if _, some := records.FirstID(in.t, lane); !some {
		return
	}
	j, first := loadJob(in.t, uid), len(in.found)
	left := j.Unapproved
	in.t.Scan(lane, "", func(key, _ string) bool {
		left--
		if x := loadExecution(in.t, records.LastNumber(key)); in.sees(x.Scope) {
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
