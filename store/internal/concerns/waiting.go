package concerns

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkWaits adds up to two concerns about a job that does not get to run. The first is "unplaced" if the latest due
// time found no member, or else "waiting" for the oldest execution that has waited too long. The second is "stranded",
// for the oldest execution whose wait_for is blocked by a failure.
func (in *inspection) checkWaits(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	stored := &lazy.Job{Query: in.Query, UID: uid}
	enabled := stored.Number(field.StateDisabled) == 0
	reported, stranded := false, !enabled
	if enabled && stored.Unplaced() {
		reported = in.addUnplaced(stored.Brief().State)
	}
	left := txn.MaxInspected
	in.KV.Scan(records.Open.Of(uid), "", func(key, _ string) bool {
		open := &lazy.Execution{Query: in.Query, ID: records.LastNumber(key)}
		left--
		if open.Attempts() > 0 || !open.Visible() {
			return left > 0
		}
		switch x := open.Decoded(); {
		case x.Backfill != 0: // the executions of a backfill are meant to wait
		case !reported && in.hasWaitedLong(x):
			reported = true
			since := max(x.CreatedNs, x.ReleasedNs)
			c := in.add(stored.Brief().State, attention.Waiting, since, in.now.UnixNano())
			c.Execution = x.Id
		case !stranded && facts.AwaitsJobs(x):
			if culprit, broken := in.failedUpstream(x.WaitsFor, x); culprit != nil {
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

// addUnplaced adds the concern that the latest due time of a job found no member. It adds nothing, and returns false,
// if a person has dismissed the miss or if the missed dates are listed separately as owed work.
func (in *inspection) addUnplaced(j *orrerypb.JobState) bool {
	last := load.Execution(in.KV, slices.Max(load.RecentClosedIDs(in.KV, j.Uid)))
	u := load.Undone(in.KV, j.Uid, pick.If(last.Owed, owed.WorkKey(work.KeyOf(last)), owed.SharedMiss))
	u = cmp.Or(owed.BootLeftBy(in.KV, j, last), u)
	if u == nil && last.Dismissed {
		return false
	}
	isDateOfGap := func(other *orrerypb.Undone) bool { return other.Owed && other.Execution == last.Id }
	if !last.Owed && slices.ContainsFunc(owed.AllUndone(in.KV, j), isDateOfGap) {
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

// hasWaitedLong reports whether an execution has waited longer than [attention.LongWait] for other runs of its job, for
// a member or for resources. Other waits, such as wait_for, are intended and may take hours.
func (in *inspection) hasWaitedLong(x *orrerypb.ExecutionRecord) bool {
	wait := gate.WaitOf(x)
	return (wait == gate.ForOverlap || wait == gate.ForMember) &&
		in.now.Sub(wire.Time(max(x.CreatedNs, x.ReleasedNs))) > attention.LongWait
}

// checkApprovals adds a concern for each of a job's oldest executions that wait for an approval, up to perJob. The
// field More of the first concern counts the executions beyond that limit.
func (in *inspection) checkApprovals(uid uint64) {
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
