package reads

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// getStatus fills r with the cluster's settings, pauses and version, and with the optional reports that the request
// asks for.
func getStatus(q txn.Query, req *orrerypb.StatusRequest, r *orrerypb.Response) {
	if req.GetUpgradeNotes() {
		r.UpgradeNotes, r.MoreUpgradeNotes = notes.List(q)
	}
	if req.GetKnownProblems() && q.SeesAll() {
		r.KnownProblems = alerts.KnownProblems(q.KV)
	}
	if req.GetConfigured() && q.SeesAll() {
		r.Configured = q.State.Meta.Configured
	}
	if req.GetToldReceivers() && q.SeesAll() {
		r.ToldReceivers = notices.ToldReceivers(q.KV)
	}
	if req.GetToldTo() != "" && q.SeesAll() {
		r.Told = notices.ToldTo(q.KV, req.ToldTo)
	}
	if at := req.GetFillsAtNs(); at != 0 {
		r.Quotas, r.Full = quotas(q, at), fullTables(q)
	}
	r.Scoped, r.Archive = q.State.Catalog.Scoped(), proto.CloneOf(q.State.Meta.Archive)
	if r.Archive.GetLocation() != nil {
		r.LastExecution = q.State.Meta.LastExecution
	}
	r.RestoredNs = q.State.Meta.Restored.GetAtNs()
	r.Restored = q.State.Meta.Restored
	r.Paused = q.State.Meta.Paused
	r.WritesPaused = q.State.Meta.WritesPaused
	r.Config = wire.FromConfig(q.State.Config())
	r.Notifications = uint64(q.State.KV.Count(records.Notifications.Prefix))
	r.Version = q.State.Meta.Version
	r.Revision = q.State.Meta.Revision
}

// countAll returns the totals of jobs and of executions in each state, as far as the reader sees them. A reader of the
// whole cluster gets them from counters, at a bounded cost. For other readers the open executions are counted one by
// one.
func countAll(q txn.Query, req *orrerypb.CountRequest) *orrerypb.Count {
	c := &orrerypb.Count{
		Jobs:       uint64(countJobs(q)),
		Disabled:   uint64(q.State.JobIndex.Disabled.Len()),
		Bookings:   uint64(q.State.KV.Count(records.Bookings.Prefix)),
		Awaiting:   q.State.Meta.Awaiting,
		Paused:     q.State.Meta.Held,
		Unapproved: q.State.Meta.Unapproved,
		Backfills:  q.State.Meta.BackfillsWaiting,
	}
	count := func(space string) uint64 { return uint64(q.State.KV.Count(space)) }
	if !q.SeesAll() {
		count = func(space string) uint64 { return countExecutions(q, space, "") }
		c.Disabled = 0
		c.Bookings = 0
		visibleJobs(q, jobsIn(q, &q.State.JobIndex.Disabled))(false, func(*lazy.Job) bool { c.Disabled++; return true })
		c.Awaiting = countExecutions(q, records.Queued.Prefix, "/"+index.LaneAwaiting+"/")
		c.Backfills = countExecutions(q, records.Queued.Prefix, "/"+index.LaneBackfill+"/")
		c.Paused = countExecutions(q, records.Queued.Prefix, "/"+index.LaneHeld+"/")
		c.Unapproved = countExecutions(q, records.Queued.Prefix, "/"+index.LaneUnapproved+"/")
	}
	c.Running = count(records.Assigned.Prefix)
	c.Held = count(records.Queued.Prefix)
	c.Ready = count(records.Ready.Prefix) + count(records.InLine.Prefix)
	// Executions between two attempts are counted as the remainder. Held must still include all queued executions here;
	// it is reduced below to the executions that wait for others of their job.
	c.Retrying = count(records.Open.Prefix) - c.Running - c.Held - c.Ready - count(records.Expected.Prefix)
	c.BothSides, c.Orphaned = strayPinged(q, req.NowNs), orphanedExecutions(q)
	c.Held -= c.Awaiting + c.Unapproved + c.Paused + c.Backfills
	c.Ends, c.Cut = q.State.EndCounts.LastHour(req.NowNs, q.Sees)
	c.Failures = q.State.EndCounts.FailuresByMinute(req.NowNs, q.Sees)
	c.ReadyJobs = readyJobs(q)
	return c
}

// readyJobs counts, for each job, the visible executions at the front of the line for members.
func readyJobs(q txn.Query) (jobs []*orrerypb.ReadyJob) {
	examined, byJob := 0, map[string]*orrerypb.ReadyJob{}
	q.KV.Scan(records.Ready.Prefix, "", func(key, _ string) bool {
		x := &lazy.Execution{Query: q, ID: uint64(index.Turn(records.LastNumber(key)).Execution())}
		if !x.Visible() {
			return true
		}
		name := peek.Bytes(x.Stored(), field.ExecutionJob)
		if byJob[name] == nil {
			byJob[name] = &orrerypb.ReadyJob{Name: name}
			jobs = append(jobs, byJob[name])
		}
		byJob[name].Count++
		examined++
		return examined < maxReadyExamined
	})
	return jobs
}

// maxReadyExamined limits the executions that [readyJobs] counts.
const maxReadyExamined = 1000

// maxOrphansListed limits the result of [orphanedExecutions].
const maxOrphansListed = 100

// orphanedExecutions returns the ids of the oldest visible executions with an orphaned attempt: an attempt that may
// still run on a machine whose member name another machine has taken.
func orphanedExecutions(q txn.Query) (ids []uint64) {
	q.KV.Scan(records.Orphans.Prefix, "", func(key, _ string) bool {
		if x := (&lazy.Execution{Query: q, ID: records.LastNumber(key)}); x.Visible() {
			ids = append(ids, x.ID)
		}
		return len(ids) < maxOrphansListed
	})
	return ids
}

// strayPingListedFor is how long a job is listed after a stray ping. It exceeds a day, so that a job that is pinged
// daily stays listed.
const strayPingListedFor = int64(25 * time.Hour)

// maxStrayPinged limits the result of [strayPinged].
const maxStrayPinged = 100

// strayPinged returns the names of enabled jobs that recently got a stray ping: a report of a run outside the cluster,
// although the cluster's members run the job. Such a job probably runs twice, for example because its old crontab line
// still exists.
func strayPinged(q txn.Query, now int64) (names []string) {
	q.State.JobIndex.StrayPinged.Scan(func(uid uint64) bool {
		j := load.Job(q.KV, uid)
		if now-j.StrayPingNs < strayPingListedFor && !j.Disabled &&
			!q.HidesJob(uid) && !q.State.Definition(q.KV, uid, j.Version).Job.Elsewhere() {
			names = append(names, j.Name)
		}
		return len(names) < maxStrayPinged
	})
	return names
}

// dailyStats lists the counts of outcomes for the latest days on which executions ended, oldest first. The counts cover
// all scopes, so the reader must see the whole cluster.
func dailyStats(q txn.Query, req *orrerypb.StatsRequest, r *orrerypb.Response) error {
	limit := int(req.Days)
	switch {
	case !q.SeesAll():
		return q.Rights.Check(access.RoleRead, access.AllScopes)
	case req.Days > txn.DaysKept:
		return check.Invalidf("stats: %d days, want at most %d, or 0 for all that are kept", req.Days, txn.DaysKept)
	case limit == 0:
		limit = txn.DaysKept
	}
	q.KV.ScanDown(records.Days.Prefix, "", func(_, value string) bool {
		if len(r.Days) == limit {
			return false
		}
		count := new(orrerypb.DayCount)
		records.Decode(value, count)
		r.Days = append(r.Days, count)
		return true
	})
	slices.Reverse(r.Days)
	r.Total = uint64(q.State.KV.Count(records.Days.Prefix))
	return nil
}
