package reads

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// getJob answers with one job. With req.Former it adds the job's earlier versions that the reader may see, newest
// first.
func getJob(q txn.Query, req *orrerypb.GetJobRequest, r *orrerypb.Response) error {
	uid, ok := q.VisibleUID(req.GetName())
	if !ok {
		return answers.NoJob(req.GetName())
	}
	stored := lazy.Job{Query: q, UID: uid}
	view := viewOf(&stored)
	if oldest := view.State.Oldest; req.GetFormer() && oldest != 0 {
		for _, version := range slices.Backward(catalog.KeptVersions(q.KV, uid, oldest, view.State.Version-1)) {
			if record := load.Definition(q.KV, uid, version); q.Sees(facts.ScopeOfJob(record.GetJob())) {
				view.Former = append(view.Former, record)
			}
		}
	}
	r.Jobs = []*orrerypb.JobView{view}
	return nil
}

// ViewFor returns a job as the client author sees it, or nil if the job does not exist or is hidden from that client. A
// nil author sees every job. The record in the view is shared and must not be modified.
func ViewFor(s *txn.State, author *orrerypb.Author, uid uint64) (view *orrerypb.JobView) {
	s.KV.View(func(t *kv.Tx) {
		rights, _ := s.Directory(t).Rights(author, 0)
		q := txn.Query{State: s, KV: t, Rights: rights, Former: catalog.FormerScopesOf(t, rights)}
		stored := lazy.Job{Query: q, UID: uid}
		if stored.Exists() && !q.HidesJob(uid) {
			view = viewOf(&stored)
		}
	})
	return view
}

// viewOf decodes a job for clients: its state, its definition and the names of its dependents. It uses a cached
// definition if there is one, but decodes other definitions without caching them, so that a long list does not flush
// the cache.
func viewOf(j *lazy.Job) *orrerypb.JobView {
	q, v := j.Query, j.Brief()
	if def := q.State.Versions.Get(j.UID, v.State.Version); def != nil {
		v.Record = def.Record
	} else {
		record := new(orrerypb.JobRecord)
		q.KV.Spend(kv.WorkOfDecoding(j.Definition))
		records.Decode(j.Definition, record)
		v.Record = record
	}
	if q.State.KV.Count(records.Edges.Prefix) == 0 {
		return v
	}
	for _, uid := range load.ChildIDs(q.KV, v.State.Name) {
		v.Dependents = append(v.Dependents, shownName(&lazy.Job{Query: q, UID: uid}))
	}
	load.SortInSteps(q.KV, v.Dependents)
	return v
}

// getChain lists the requested job and all visible jobs that are connected to it through needs and wait_for, upstream
// or downstream, nearest first. Each definition is reduced by [chainRecord].
func getChain(q txn.Query, req *orrerypb.ChainRequest, r *orrerypb.Response) error {
	if req.Limit == 0 || req.Limit > txn.MaxLinked {
		return check.Invalidf("chain: limit %d, want 1 to %d", req.Limit, txn.MaxLinked)
	}
	uid, ok := q.VisibleUID(req.Name)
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
		stored := lazy.Job{Query: q, UID: all[i]}
		view := stored.Brief()
		view.Record = chainRecord(&stored)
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

// chainRecord returns a job's record with only the fields that determine when the job runs: its schedule and its
// dependencies.
func chainRecord(j *lazy.Job) *orrerypb.JobRecord {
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
