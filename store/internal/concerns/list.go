package concerns

import (
	"slices"
	"time"

	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// maxConcerns is the number of concerns at which [List] stops, which limits a response to a few megabytes.
const maxConcerns = 20_000

// inspection collects the concerns for one request. Methods whose names begin with check examine one job for [List];
// methods that begin with add append to found.
type inspection struct {
	txn.Query
	standings owed.Standings
	now       time.Time
	perJob    int              // how many records of undone work, and how many pending approvals, are listed for one job
	slots     map[string]int64 // how many each member has, as far as the request says
	leftOut   []uint64         // the uids of the jobs whose plain failure gets no concern, ascending
	found     []*orrerypb.Concern
}

// List sets r.Concerns to the concerns that the reader may see: of all jobs or, if the request names jobs, of those and
// the jobs upstream and downstream of them. r.Cut reports that the list was truncated. The error is NotFound if req.Job
// is unknown.
//
// The cost grows with the number of jobs that are in trouble, are disabled, have open executions or have ever failed.
func List(q txn.Query, req *orrerypb.AttentionRequest, r *orrerypb.Response) error {
	in, index := &inspection{Query: q, standings: owed.NewStandings(q), now: wire.Time(req.NowNs)}, &q.State.JobIndex
	in.perJob = pick.If(req.Job == "", attention.FewUndone, attention.MaxUndone)
	in.slots = req.Slots
	related, err := chosenJobs(q, req)
	if err != nil {
		return err
	}
	// each inspects the jobs of a set: only the related jobs if the request names any, and otherwise all.
	each := func(jobs *btree.Set[uint64], inspect func(uid uint64)) {
		for _, uid := range related {
			q.KV.Spend(kv.WorkOfVisit)
			if jobs.Contains(uid) {
				inspect(uid)
			}
		}
		jobs.Scan(func(uid uint64) bool {
			r.Cut = len(in.found) >= maxConcerns
			if r.Cut || related != nil {
				return false
			}
			q.KV.Spend(kv.WorkOfVisit)
			inspect(uid)
			return true
		})
	}
	if req.Slow {
		each(&index.Troubled, in.checkSlow)
		r.Concerns = in.found
		return nil
	}
	if related == nil && req.PlainLimit > 0 {
		r.PlainFailures = in.leaveOutPlainFailures(int(req.PlainLimit))
	}
	each(&index.Troubled, in.checkTrouble)
	each(&index.HasHeldBookings, in.checkHeldBookings)
	if q.State.KV.Count(records.Edges.Prefix) > 0 {
		each(&index.Disabled, in.checkDisabledLink)
	}
	// MaybeUnplaced includes every job that has an open execution.
	each(&index.MaybeUnplaced, in.checkWaits)
	each(&index.MaybeUnplaced, in.checkStuck)
	each(&index.MaybeUnplaced, in.checkApprovals)
	each(&index.RefusingCalls, in.checkRefusedCalls)
	in.addMissingSecrets(related)
	if q.State.KV.Count(records.Trees.Prefix) > 0 {
		each(&index.HasFailed, in.checkStranded)
	}
	r.Concerns = in.found
	return nil
}

// chosenJobs returns the uids of the jobs that a request is about, or nil if it is about all.
func chosenJobs(q txn.Query, req *orrerypb.AttentionRequest) ([]uint64, error) {
	if req.Job != "" {
		uid, ok := q.VisibleUID(req.Job)
		if !ok {
			return nil, answers.NoJob(req.Job)
		}
		return relatedTo(q, req.Job, uid), nil
	}
	if len(req.Jobs) == 0 {
		return nil, nil
	}
	all := []uint64{}
	for _, name := range req.Jobs {
		if uid, ok := q.VisibleUID(name); ok {
			all = append(all, relatedTo(q, name, uid)...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// relatedTo returns the uids of a job, of the jobs that depend on it, and of the jobs that it runs after.
func relatedTo(q txn.Query, name string, uid uint64) []uint64 {
	if q.State.KV.Count(records.Edges.Prefix) == 0 {
		return []uint64{uid}
	}
	nameOf := func(uid uint64) string { return (&lazy.Job{Query: q, UID: uid}).Name() }
	all := load.Descendants(q.KV, uid, load.EdgeAny, nameOf)
	def, _ := q.JobNamed(name)
	for _, before := range forecast.Upstream(q, def)[1:] {
		all = append(all, before.Record.Uid)
	}
	return all
}

// New returns a concern of the given kind about a job, for a problem that still exists at now. Only the fields that all
// kinds share are set, and the job itself is named as the cause (Culprit).
func New(j *orrerypb.JobState, kind attention.Kind, now time.Time) *orrerypb.Concern {
	return &orrerypb.Concern{
		Job:             j.Name,
		Uid:             j.Uid,
		Scope:           j.Scope,
		Kind:            kind,
		AtNs:            now.UnixNano(),
		Culprit:         j.Name,
		Acknowledgement: acknowledgementOf(j),
	}
}

// acknowledgementOf returns the acknowledgement of a job's problems, or nil. An acknowledgement that was given before
// the job moved to another scope does not count.
func acknowledgementOf(j *orrerypb.JobState) *orrerypb.Acknowledgement {
	if j.Acknowledgement.GetScope() != j.Scope {
		return nil
	}
	return j.Acknowledgement
}

// add appends a concern about a job, and returns it for the caller to complete. since is when the problem began and at
// is when it last occurred, both in Unix nanoseconds.
func (in *inspection) add(j *orrerypb.JobState, kind attention.Kind, since, at int64) *orrerypb.Concern {
	c := New(j, kind, in.now)
	c.Streak = (&lazy.Job{Query: in.Query, UID: j.Uid}).StreakRecord()
	c.SinceNs = since
	c.AtNs = at
	in.found = append(in.found, c)
	return c
}

// watchedJob returns the state of a job, or nil if the job is disabled or the reader may not see it.
func (in *inspection) watchedJob(uid uint64) *orrerypb.JobState {
	if in.HidesJob(uid) || in.State.JobIndex.Disabled.Contains(uid) {
		return nil
	}
	return load.Job(in.KV, uid)
}

// age returns how long ago an instant in Unix nanoseconds was, or 0 if ns is 0.
func (in *inspection) age(ns int64) time.Duration {
	if ns == 0 {
		return 0
	}
	return in.now.Sub(wire.Time(ns))
}
