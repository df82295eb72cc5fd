package concerns

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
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

// A chain stops at a job that has failed or is disabled. The jobs downstream are stranded: they get no execution that
// could show the problem, so the checks in this file start from the job at which the chain stopped.

// checkStranded adds concerns for the jobs that the failures of the job uid keep from running. A stranded job gets a
// concern for each piece of owed work, such as each failed date. Failed bookings and failures that are not owed add a
// concern only if the stranded job has none for this culprit yet.
func (in *inspection) checkStranded(uid uint64) {
	stored := &lazy.Job{Query: in.Query, UID: uid}
	_, hasDependents := records.FirstID(in.KV, records.Edges.Of(stored.Name()))
	if !hasDependents || in.State.JobIndex.Disabled.Contains(uid) {
		return
	}
	culprit, added := stored.Brief().State, map[uint64]bool{}
	addStranded := func(broken *orrerypb.ExecutionRecord, u *orrerypb.Undone) {
		hasOwnEntry := u.GetOwed() && facts.BookingKeyOf(broken) == ""
		for _, s := range owed.StrandedBy(in.Query, culprit.Name, broken) {
			// If the stranded job has its own record of this work, addLeftBehind reports the work.
			handedOn := load.Undone(in.KV, s.Job.Uid, owed.WorkKey(work.KeyOf(broken))).GetBehind() != 0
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
			x = link // a rerun outside the chain has failed too; only a repair of link continues the chain
		}
		if x != nil && !u.Missed && x.RepairedBy == 0 {
			addStranded(x, u)
		}
		left--
		return left > 0
	})
	// The failure in the chain may have no record of undone work. If it is owed, the stranded jobs have their own.
	if link != nil && !link.Owed && len(link.Parents) > 0 {
		addStranded(link, nil)
	}
}

// workBehind returns the part of a culprit's undone work that the concern of a stranded job shows. The booking key and
// the values are included only if the reader may see the culprit's run. It returns nil if u is nil.
func (in *inspection) workBehind(u *orrerypb.Undone) *orrerypb.Undone {
	if u == nil {
		return nil
	}
	shown := outlineOf(u)
	if in.Sees(u.Scope) {
		shown.Booking = u.Booking
		shown.Values = u.Values
	}
	return shown
}

// addLeftBehind adds the concern "stranded" for owed work that a job never got a run for, because the chain stopped at
// the execution u.Behind of another job. The other job is the culprit as long as its failure has no repair.
func (in *inspection) addLeftBehind(j *orrerypb.JobState, u *orrerypb.Undone) *orrerypb.Concern {
	c := in.add(j, attention.Stranded, u.SinceNs, u.AtNs)
	c.Undone = pick.If(in.Sees(u.Scope), u, outlineOf(u))
	broken := load.Execution(in.KV, u.Behind)
	hasStopped := facts.IsFailure(broken.GetOutcome()) || broken.GetTakenOverBy() != 0
	if !hasStopped || broken.RepairedBy != 0 {
		return c
	}
	if culprit := load.Job(in.KV, broken.Uid); !culprit.Deleted {
		c.Join = len(broken.Parents) > 0
		in.blame(c, culprit, broken)
	}
	return c
}

// isInOpenChain reports whether an execution, or any other execution of the same chain, is still open.
func (in *inspection) isInOpenChain(id uint64) bool {
	x := load.Execution(in.KV, id)
	return x != nil && (x.Outcome == 0 || load.BriefTree(in.KV, x.Root).GetOpen() > 0)
}

// checkDisabledLink adds a concern if a disabled job interrupts a chain: it has an enabled parent, and enabled jobs
// cannot run without it. A reader who may not see the disabled job gets a concern for each visible job that is cut off
// instead.
func (in *inspection) checkDisabledLink(uid uint64) {
	stored := &lazy.Job{Query: in.Query, UID: uid}
	if stored.Text(field.JobNeeds) == "" {
		return
	}
	j := stored.Brief().State
	def := in.State.Definition(in.KV, uid, j.Version)
	hasEnabledParent := slices.ContainsFunc(def.Job.Needs, func(n job.Need) bool {
		parent, exists := load.UID(in.KV, n.Job)
		return exists && !in.State.JobIndex.Disabled.Contains(parent)
	})
	if !hasEnabledParent {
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

// cutOffBy returns the enabled jobs that no chain can start unless the named job succeeds, nearest first.
func (in *inspection) cutOffBy(name string) (all []*orrerypb.JobState) {
	cut := map[string]bool{name: true}
	isCut := func(n job.Need) bool { return cut[n.Job] && n.On == job.NeedSuccess }
	isOpen := func(n job.Need) bool { return !isCut(n) }
	for queue := []string{name}; len(queue) > 0 && len(cut) < txn.MaxLinked; queue = queue[1:] {
		for _, uid := range load.ChildIDs(in.KV, queue[0]) {
			j := load.Job(in.KV, uid)
			def := &in.State.Definition(in.KV, uid, j.Version).Job
			hasOtherWay := def.Join == job.JoinAny && slices.ContainsFunc(def.Needs, isOpen)
			if cut[j.Name] || hasOtherWay || !slices.ContainsFunc(def.Needs, isCut) {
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
