package concerns

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// What needs attention is derived from the records on request, so it is never out of date. The state does not know the
// members: it reports unplaced and waiting as suspicions, which the leader confirms.

// maxConcerns bounds an answer to a few megabytes.
const maxConcerns = 20_000

// inspection collects the concerns for one request.
type inspection struct {
	txn.Query
	now    time.Time
	perJob int // how many records of undone work, and questions, are listed
	found  []*orrerypb.Concern
}

// List lists the concerns about jobs. The cost grows with the jobs that are in trouble, are disabled, have open
// executions or have ever failed.
func List(q txn.Query, req *orrerypb.AttentionRequest, r *orrerypb.Response) error {
	in, index := &inspection{Query: q, now: wire.Time(req.NowNs)}, &q.State.JobIndex
	in.perJob = pick.If(req.Job == "", attention.FewUndone, attention.MaxUndone)
	related, err := relatedTo(q, req.Job)
	if err != nil {
		return err
	}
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
	each(&index.Troubled, in.troubled)
	each(&index.Holding, in.held)
	if q.State.KV.Count(records.Edges.Prefix) > 0 {
		each(&index.Disabled, in.disabledLink)
	}
	each(&index.MaybeUnplaced, in.waits)
	each(&index.MaybeUnplaced, in.stuck)
	each(&index.MaybeUnplaced, in.unapproved)
	each(&index.Refusing, in.refusedCalls)
	in.missingSecrets(related)
	if q.State.KV.Count(records.Trees.Prefix) > 0 {
		each(&index.HasFailed, in.strandedBehind)
	}
	r.Concerns = in.found
	return nil
}

// relatedTo returns a job, those that depend on it, and those that it runs after; nil for "".
func relatedTo(q txn.Query, name string) ([]uint64, error) {
	if name == "" {
		return nil, nil
	}
	uid, ok := q.Lookup(name)
	if !ok {
		return nil, answers.NoJob(name)
	}
	all := load.Descendants(q.KV, uid, load.EdgeAny, func(uid uint64) string { return (&lazy.Job{Query: q, UID: uid}).Name() })
	def, _ := q.JobNamed(name)
	for _, before := range forecast.ChainOf(q, def)[1:] {
		all = append(all, before.Record.Uid)
	}
	return all, nil
}

// watched returns the state of a job, or nil if it is disabled or the reader may not see it.
func (in *inspection) watched(uid uint64) *orrerypb.JobState {
	if in.HidesJob(uid) || in.State.JobIndex.Disabled.Contains(uid) {
		return nil
	}
	return load.Job(in.KV, uid)
}

func (in *inspection) add(j *orrerypb.JobState, kind attention.Kind, since, at int64) *orrerypb.Concern {
	c := ConcernOf(j, kind, in.now)
	c.Streak = (&lazy.Job{Query: in.Query, UID: j.Uid}).StreakRecord()
	c.SinceNs = since
	c.AtNs = at
	in.found = append(in.found, c)
	return c
}

// blame names the job whose run cures a concern, and its execution that can be repaired, which may be nil.
func (in *inspection) blame(c *orrerypb.Concern, culprit *orrerypb.JobState, broken *orrerypb.ExecutionRecord) {
	for range txn.MaxLinked {
		awaited := awaitedBy(in.Query, broken)
		if awaited == nil {
			break
		}
		culprit, broken = load.Job(in.KV, awaited.Uid), awaited
	}
	c.Foreign = in.HidesJob(culprit.Uid)
	if c.Foreign {
		c.Culprit = answers.ForeignJob(culprit.Scope)
		return
	}
	c.Elsewhere = (&lazy.Job{Query: in.Query, UID: culprit.Uid}).Text(field.JobExecutor) == orrery.ExecutorElsewhere
	c.Culprit = culprit.Name
	switch {
	case broken == nil || broken.SkippedToNs != 0 || !lazy.SeesExecution(in.Query, broken):
	case broken.RepairedBy == 0:
		c.Broken = broken.Id
	case slices.Contains(load.OpenIDs(in.KV, culprit.Uid), broken.RepairedBy):
		c.Repairing = broken.RepairedBy
	}
}

// late adds the report that a job's finish_by cannot hold.
func (in *inspection) late(j *orrerypb.JobState) {
	c := in.add(j, attention.Late, j.Late.DueNs, min(j.Late.ByNs, in.now.UnixNano()))
	c.Late = j.Late
	forecast.MaskForecast(in.Query, c.Late)
	if uid, ok := load.UID(in.KV, j.Late.Path[0]); ok {
		culprit := load.Job(in.KV, uid)
		in.blame(c, culprit, in.failureOn(culprit, j.Late.Date))
	} else {
		c.Culprit = j.Late.Path[0]
		c.Foreign = true
	}
}

// waits adds that the latest due time of a job found no member, or else the oldest execution that has waited for long.
// It also adds the oldest that waits for a job that has failed.
func (in *inspection) waits(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	stored := &lazy.Job{Query: in.Query, UID: uid}
	enabled := stored.Number(field.StateDisabled) == 0
	reported, stranded := false, !enabled
	if enabled && stored.Unplaced() {
		reported = in.unplaced(stored.Brief().State)
	}
	left := txn.MaxInspected
	in.KV.Scan(records.Open.Of(uid), "", func(key, _ string) bool {
		open := &lazy.Execution{Query: in.Query, ID: records.LastNumber(key)}
		left--
		if open.Attempts() > 0 || !open.Visible() {
			return left > 0
		}
		switch x := open.Decoded(); {
		case x.Backfill != 0:
		case !reported && in.hasWaitedLong(x):
			reported = true
			in.add(
				stored.Brief().State, attention.Waiting, max(x.CreatedNs, x.ReleasedNs), in.now.UnixNano(),
			).Execution = x.Id
		case !stranded && facts.AwaitsJobs(x):
			if culprit, broken := in.failedBefore(x.WaitsFor, x); culprit != nil {
				stranded = true
				since := max(x.CreatedNs, broken.ClosedNs)
				c := in.add(stored.Brief().State, attention.Stranded, since, since)
				c.Execution = x.Id
				in.blame(c, culprit, broken)
			}
		}
		return left > 0
	})
}

// unplaced adds that the latest due time of a job found no member, unless that was dismissed, and reports whether it has.
func (in *inspection) unplaced(j *orrerypb.JobState) bool {
	last := load.Execution(in.KV, slices.Max(load.RecentClosedIDs(in.KV, j.Uid)))
	u := load.Undone(in.KV, j.Uid, pick.If(last.Owed, owed.WorkKey(last.Date, last.Subject), owed.SharedMiss))
	if u == nil && last.Dismissed {
		return false
	}
	isDateOfGap := func(other *orrerypb.Undone) bool { return other.Owed && other.Execution == last.Id }
	if !last.Owed && slices.ContainsFunc(owed.AllUndone(in.KV, j), isDateOfGap) { // each is listed
		return false
	}
	c := in.add(j, attention.Unplaced, cmp.Or(last.DueNs, last.CreatedNs), last.ClosedNs)
	c.Execution = last.Id
	in.blame(c, j, last)
	if u.GetExecution() == last.Id {
		c.Undone = pick.If(in.Sees(u.Scope), u, outlineOf(u))
	}
	return true
}

// hasWaitedLong reports whether an execution has waited long for other runs of its job, a member or resources. Other
// waits are planned, and may take hours.
func (in *inspection) hasWaitedLong(x *orrerypb.ExecutionRecord) bool {
	wait := gate.WaitOf(x)
	return (wait == gate.ForOverlap || wait == gate.ForMember) &&
		in.now.Sub(wire.Time(max(x.CreatedNs, x.ReleasedNs))) > attention.LongWait
}

// failedBefore returns one of the jobs that a waiter waits for, or one that they run after, which has failed on the
// waiter's date and will not run for it again by itself. It returns nil if there is none.
func (in *inspection) failedBefore(
	names []string, waiter *orrerypb.ExecutionRecord,
) (*orrerypb.JobState, *orrerypb.ExecutionRecord) {
	seen := map[string]bool{}
	for names = slices.Clone(names); len(names) > 0 && len(seen) < txn.MaxLinked; names = names[1:] {
		uid, ok := load.UID(in.KV, names[0])
		if !ok || seen[names[0]] {
			continue
		}
		seen[names[0]] = true
		j := load.Job(in.KV, uid)
		def, next := in.State.WithSchedule(in.KV, uid, j.Version), wire.Time(facts.NextDue(j))
		if !next.IsZero() && def.Schedule != nil && def.Schedule.DateOf(next) == orrery.Date(waiter.Date) {
			continue
		}
		if x := in.failureOn(j, waiter.Date); x != nil {
			return j, x
		}
		if j.Open == 0 && facts.EndOn(j.Ends, orrery.Date(waiter.Date)) == orrery.OutcomeNone {
			names = append(names, edits.NamesOfNeeds(def.Record.Job.Needs)...)
		}
	}
	return nil, nil
}

// failureOn returns the execution to repair if a job has failed on a date and has no open execution, or else nil.
func (in *inspection) failureOn(j *orrerypb.JobState, date int32) (failure *orrerypb.ExecutionRecord) {
	if j.Open > 0 {
		return nil
	}
	if x := in.brokenLink(j); x != nil && x.Date == date && x.Subject == 0 {
		return x
	}
	if u := load.Undone(in.KV, j.Uid, owed.WorkKey(date, 0)); u != nil && !u.Missed {
		return load.Execution(in.KV, u.Execution)
	}
	if facts.IsFailure(uint32(facts.EndOn(j.Ends, orrery.Date(date)))) {
		in.Latest(records.Runs.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
			if x.Date == date && facts.IsFailure(x.Outcome) {
				failure = x
			}
			return failure == nil
		})
	}
	return failure
}
