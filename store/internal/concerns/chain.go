package concerns

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A chain stops at a job that has failed or is disabled. The jobs after it get no run that could report this.

// strandedBehind adds the jobs that the failures of a job keep from running in their chains: for each piece of
// owed work, and for the latest of the failed bookings and of the other runs.
func (in *inspection) strandedBehind(uid uint64) {
	lazy := &lazy.Job{Query: in.Query, UID: uid}
	if _, has := records.FirstID(in.KV, records.Edges.Of(lazy.Name())); !has || in.State.JobIndex.Disabled.Contains(uid) {
		return
	}
	culprit, added := lazy.Brief().State, map[uint64]bool{}
	behind := func(broken *orrerypb.ExecutionRecord, u *orrerypb.Undone) {
		hasOwnEntry := u.GetOwed() && facts.BookingKeyOf(broken) == ""
		for _, s := range owed.StrandedBy(in.Query, culprit.Name, broken) {
			handedOn := load.Undone(in.KV, s.Job.Uid, owed.WorkKey(broken.Date, broken.Subject)).GetBehind() != 0
			if !handedOn && (hasOwnEntry || !added[s.Job.Uid]) && !in.HidesJob(s.Job.Uid) {
				added[s.Job.Uid] = true
				c := in.add(s.Job, attention.Stranded, broken.ClosedNs, broken.ClosedNs)
				c.Join = s.Join
				c.Undone = in.workBehind(u)
				in.blame(c, culprit, broken)
			}
		}
	}
	link, left := in.brokenLink(culprit), txn.MaxInspected
	load.ScanUndone(in.KV, uid, func(u *orrerypb.Undone) bool {
		x := load.Execution(in.KV, u.Execution)
		if x != nil && link != nil && !u.Chained && facts.SameWork(link, x) {
			x = link // it was run again alone, and has failed again
		}
		if x != nil && !u.Missed && x.RepairedBy == 0 {
			behind(x, u)
		}
		left--
		return left > 0
	})
	if link != nil && !link.Owed && (len(link.Parents) > 0 || !culprit.UndoneKnown) { // owed work is handed on
		behind(link, nil)
	}
}

// workBehind describes the work of a record for a job that is stranded behind it. It returns nil for nil.
func (in *inspection) workBehind(u *orrerypb.Undone) *orrerypb.Undone {
	if u == nil {
		return nil
	}
	work := outlineOf(u)
	if in.Sees(u.Scope) {
		work.Booking = u.Booking
		work.Values = u.Values
	}
	return work
}

// brokenLink returns the latest execution of a job within a chain if that has failed and was neither repaired nor
// dismissed, or else nil. Later runs of the job alone do not count: they began chains of their own.
func (in *inspection) brokenLink(j *orrerypb.JobState) (broken *orrerypb.ExecutionRecord) {
	hasNeeds := (&lazy.Job{Query: in.Query, UID: j.Uid}).Text(field.JobNeeds) != ""
	in.Latest(records.Runs.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
		if x.Backfill != 0 || (hasNeeds && len(x.Parents) == 0) {
			return true
		}
		if facts.IsFailure(x.Outcome) && x.RepairedBy == 0 && !x.Dismissed {
			broken = x
		}
		return false
	})
	return broken
}

// addLeftBehind adds the concern for owed work that a job has had no run for; see [owed.leaveBehind].
func (in *inspection) addLeftBehind(j *orrerypb.JobState, u *orrerypb.Undone) *orrerypb.Concern {
	c := in.add(j, attention.Stranded, u.SinceNs, u.AtNs)
	c.Undone = pick.If(in.Sees(u.Scope), u, outlineOf(u))
	broken := load.Execution(in.KV, u.Behind)
	if !facts.IsFailure(broken.GetOutcome()) || broken.RepairedBy != 0 {
		return c
	}
	if culprit := load.Job(in.KV, broken.Uid); !culprit.Deleted {
		c.Join = len(broken.Parents) > 0
		in.blame(c, culprit, broken)
	}
	return c
}

// isInOpenChain reports whether an execution, or another of its chain, has not ended.
func (in *inspection) isInOpenChain(id uint64) bool {
	x := load.Execution(in.KV, id)
	return x != nil && (x.Outcome == 0 || load.BriefTree(in.KV, x.Root).GetOpen() > 0)
}

// disabledLink adds a disabled job that stands between enabled jobs of a chain.
func (in *inspection) disabledLink(uid uint64) {
	lazy := &lazy.Job{Query: in.Query, UID: uid}
	if lazy.Text(field.JobNeeds) == "" {
		return
	}
	j := lazy.Brief().State
	def := in.State.Definition(in.KV, uid, j.Version)
	follows := slices.ContainsFunc(def.Job.Needs, func(n orrery.Need) bool {
		parent, exists := load.UID(in.KV, n.Job)
		return exists && !in.State.JobIndex.Disabled.Contains(parent)
	})
	if !follows {
		return
	}
	var names []string
	for _, after := range in.cutOffBy(j.Name) {
		switch {
		case in.HidesJob(after.Uid):
			names = append(names, answers.ForeignJob(after.Scope))
		case in.HidesJob(uid):
			in.blame(in.add(after, attention.Disabled, def.Record.UpdatedNs, in.now.UnixNano()), j, nil)
		default:
			names = append(names, after.Name)
		}
	}
	if len(names) > 0 && !in.HidesJob(uid) {
		in.add(j, attention.Disabled, def.Record.UpdatedNs, in.now.UnixNano()).Behind = slices.Compact(names)
	}
}

// cutOffBy returns the enabled jobs that cannot run in a chain unless a job succeeds, nearest first.
func (in *inspection) cutOffBy(name string) (all []*orrerypb.JobState) {
	cut := map[string]bool{name: true}
	isCut := func(n orrery.Need) bool { return cut[n.Job] && n.On == orrery.NeedSuccess }
	isOpen := func(n orrery.Need) bool { return !isCut(n) }
	for queue := []string{name}; len(queue) > 0 && len(cut) < txn.MaxLinked; queue = queue[1:] {
		for _, uid := range load.ChildIDs(in.KV, queue[0]) {
			j := load.Job(in.KV, uid)
			job := &in.State.Definition(in.KV, uid, j.Version).Job
			hasOtherWay := job.Join == orrery.JoinAny && slices.ContainsFunc(job.Needs, isOpen)
			if cut[j.Name] || hasOtherWay || !slices.ContainsFunc(job.Needs, isCut) {
				continue
			}
			cut[j.Name] = true
			queue = append(queue, j.Name)
			if facts.IsEnabled(j) {
				all = append(all, j)
			}
		}
	}
	return all
}
