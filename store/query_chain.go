package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// maxLinked bounds the number of jobs in one answer about a chain.
const maxLinked = 1000

// chain lists the jobs connected to one by needs and waits in either direction, nearest first. Their
// definitions only contain what determines when they run.
func (q query) chain(req *orrerypb.ChainRequest, r *orrerypb.Response) error {
	if req.Limit == 0 || req.Limit > maxLinked {
		return orrery.Invalidf("chain: limit %d, want 1 to %d", req.Limit, maxLinked)
	}
	uid, ok := q.lookup(req.Name)
	if !ok {
		return noJob(req.Name)
	}
	all, known := []uint64{uid}, map[uint64]bool{uid: true}
	add := func(uid uint64) {
		switch {
		case known[uid], q.hidesJob(uid):
		case uint64(len(all)) == req.Limit:
			r.Cut = true
		default:
			all = append(all, uid)
			known[uid] = true
		}
	}
	for i := 0; i < len(all); i++ {
		seen := lazyJob{q: q, uid: all[i]}
		view := seen.brief()
		view.Record = seen.linked()
		r.Jobs = append(r.Jobs, view)
		for _, need := range slices.Concat(view.Record.Job.Needs, view.Record.Job.WaitFor) {
			if parent, ok := lookupName(q.t, need.Job); ok {
				add(parent)
			}
		}
		q.t.Scan(records.Edges.Of(view.State.Name), "", func(key, _ string) bool {
			add(records.LastNumber(key))
			return !r.Cut
		})
	}
	return nil
}

// linked returns the parts of the job's definition that determine when it runs.
func (j *lazyJob) linked() *orrerypb.JobRecord {
	job, record := new(orrerypb.Job), new(orrerypb.JobRecord)
	records.Decode(j.job(), job)
	created := int64(peek.Number(j.definition, recordCreated))
	record.Version = j.version()
	record.Uid = j.uid
	record.CreatedNs = created
	record.Job = &orrerypb.Job{
		Name: job.Name, Schedule: job.Schedule, Timezone: job.Timezone, Gap: job.Gap, Repeat: job.Repeat,
		StartsAtNs: job.StartsAtNs, ExpiresAtNs: job.ExpiresAtNs, Needs: job.Needs, Join: job.Join,
		Days: job.Days, ForDate: job.ForDate, WaitFor: job.WaitFor, FinishBy: job.FinishBy,
	}
	return record
}
