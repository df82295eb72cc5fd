package reads

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// getChain lists the jobs connected to one by needs and waits in either direction, nearest first. Their
// definitions only contain what determines when they run.
func getChain(q txn.Query, req *orrerypb.ChainRequest, r *orrerypb.Response) error {
	if req.Limit == 0 || req.Limit > txn.MaxLinked {
		return orrery.Invalidf("chain: limit %d, want 1 to %d", req.Limit, txn.MaxLinked)
	}
	uid, ok := q.Lookup(req.Name)
	if !ok {
		return answers.NoJob(req.Name)
	}
	all, known := []uint64{uid}, map[uint64]bool{uid: true}
	add := func(uid uint64) {
		switch {
		case known[uid], q.HidesJob(uid):
		case uint64(len(all)) == req.Limit:
			r.Cut = true
		default:
			all = append(all, uid)
			known[uid] = true
		}
	}
	for i := 0; i < len(all); i++ {
		seen := lazy.Job{Query: q, UID: all[i]}
		view := seen.Brief()
		view.Record = linked(&seen)
		r.Jobs = append(r.Jobs, view)
		for _, need := range slices.Concat(view.Record.Job.Needs, view.Record.Job.WaitFor) {
			if parent, ok := load.UID(q.KV, need.Job); ok {
				add(parent)
			}
		}
		q.KV.Scan(records.Edges.Of(view.State.Name), "", func(key, _ string) bool {
			add(records.LastNumber(key))
			return !r.Cut
		})
	}
	return nil
}

// linked returns the parts of the job's definition that determine when it runs.
func linked(j *lazy.Job) *orrerypb.JobRecord {
	job, record := new(orrerypb.Job), new(orrerypb.JobRecord)
	records.Decode(j.Job(), job)
	created := int64(peek.Number(j.Definition, field.RecordCreated))
	record.Version = j.Version()
	record.Uid = j.UID
	record.CreatedNs = created
	record.Job = &orrerypb.Job{
		Name: job.Name, Schedule: job.Schedule, Timezone: job.Timezone, Gap: job.Gap, Repeat: job.Repeat,
		StartsAtNs: job.StartsAtNs, ExpiresAtNs: job.ExpiresAtNs, Needs: job.Needs, Join: job.Join,
		Days: job.Days, ForDate: job.ForDate, WaitFor: job.WaitFor, FinishBy: job.FinishBy,
	}
	return record
}
