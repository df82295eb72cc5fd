package reads

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// listBackfills lists backfills, newest first.
func listBackfills(q txn.Query, req *orrerypb.ListBackfillsRequest, r *orrerypb.Response) error {
	q.KV.ScanDown(records.Backfills.Prefix, "", func(key, value string) bool {
		if req.Id != 0 && records.LastNumber(key) != req.Id {
			return true
		}
		b := new(orrerypb.BackfillRecord)
		records.Decode(value, b)
		if !q.SeesAll() {
			b.Jobs = slices.DeleteFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return q.HidesJob(part.Uid) })
			b.Request = &orrerypb.StartBackfillRequest{FromDate: b.Request.GetFromDate(), ToDate: b.Request.GetToDate()}
		}
		if (req.Job == "" && len(b.Jobs) > 0) ||
			slices.ContainsFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return part.Name == req.Job }) {
			r.Backfills = append(r.Backfills, b)
		}
		return true
	})
	if req.Id != 0 && len(r.Backfills) == 0 {
		return orrery.Errorf(orrery.NotFound, "no backfill %d; the latest %d are kept", req.Id, limits.BackfillsKept)
	}
	return nil
}
