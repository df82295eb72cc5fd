package audit

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// completeness fills in the CompleteSinceNs and OrderedFrom of a response, for the rows from a time on. Ids are
// consecutive, so the log is complete as far back as it has each of them. That holds for every reader and filter.
func (q Query) completeness(fromNs int64, r *orrerypb.Response) {
	next := q.Meta.GetLastAudit() + 1
	since := q.Meta.GetLastAtNs() + 1
	lowest := next
	var seen, gapless uint64
	r.OrderedFrom = next
	q.KV.ScanDown(records.Audit.Prefix, "", func(key, _ string) bool {
		id := records.LastNumber(key)
		if id+1 == r.OrderedFrom && next-r.OrderedFrom == seen {
			r.OrderedFrom = id
		}
		seen++
		lowest = min(lowest, id)
		if next-lowest == seen {
			gapless = seen
			since = records.Audit.Time(key) + 1
		}
		return since > fromNs
	})
	if gapless == q.Meta.GetLastAudit() {
		return
	}
	if count := q.KV.Count(records.Audit.Prefix); gapless == uint64(count) && count < MaxRows { // the others were too old
		since = min(since, q.Meta.GetLastAtNs()-int64(MaxAge))
	}
	if since > fromNs {
		r.CompleteSinceNs = since
	}
}
