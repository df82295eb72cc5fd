package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A chain stops at a job that has failed or is disabled. The jobs after it get no run that could report this.

// strandedJob is a job that an unsuccessful execution keeps from running in its chain.
type strandedJob struct {
	job  *orrerypb.JobState
	join bool // it, or one before it, also needs a job that is not stranded
}

// strandedBy returns the enabled jobs that wait for the repair of an execution of a job, nearest first.
func (q query) strandedBy(name string, broken *orrerypb.ExecutionRecord) (all []strandedJob) {
	tree := loadBriefTree(q.t, broken.Root)
	if tree == nil || tree.Open > 0 {
		return nil
	}
	joins := map[string]bool{name: false}
	for queue := []string{name}; len(queue) > 0 && len(joins) < maxLinked; queue = queue[1:] {
		for _, uid := range dependentIDs(q.t, queue[0]) {
			j := loadJob(q.t, uid)
			_, known := joins[j.Name]
			if known || !enabled(j) || slices.Contains(tree.Decided, uid) || q.hasMadeUp(j, broken) {
				continue
			}
			def := q.s.definition(q.t, uid, j.Version)
			if def.Record.CreatedNs > broken.ClosedNs || !needsSuccessOf(def, queue[0]) {
				continue
			}
			other := func(n orrery.Need) bool { _, stranded := joins[n.Job]; return !stranded }
			joins[j.Name] = joins[queue[0]] ||
				(len(broken.Parents) > 0 && def.Job.Join == orrery.JoinAll && slices.ContainsFunc(def.Job.Needs, other))
			queue = append(queue, j.Name)
			all = append(all, strandedJob{j, joins[j.Name]})
		}
	}
	return all
}

func needsSuccessOf(def *Definition, parent string) bool {
	return slices.ContainsFunc(def.Job.Needs, func(n orrery.Need) bool {
		return n.Job == parent && n.On.Matches(orrery.OutcomeSucceeded)
	})
}

// hasMadeUp reports whether a job has a run, since an execution before it has ended, for the work of that.
func (q query) hasMadeUp(j *orrerypb.JobState, broken *orrerypb.ExecutionRecord) (has bool) {
	ranSince := max(j.LastSuccessNs, j.LastErrorNs) > broken.ClosedNs
	if !ranSince && j.Open == 0 {
		return false
	}
	work := &orrerypb.Undone{Owed: broken.Owed, Date: broken.Date, Subject: broken.Subject}
	sawAny := false
	for _, index := range []string{records.Open.Of(j.Uid), records.Runs.Of(j.Uid)} {
		q.latest(index, func(x *orrerypb.ExecutionRecord) bool {
			if x.Outcome == 0 || x.ClosedNs > broken.ClosedNs {
				sawAny = true
				has = has || doesWork(&execution{ExecutionRecord: x}, work)
			}
			return !has
		})
	}
	return has || (!sawAny && !broken.Owed) // the job keeps no history
}

// strandedBehind adds the jobs that the failures of a job keep from running in their chains: for each piece of
// owed work, and for the latest of the failed bookings and of the other runs.
func (in *inspection) strandedBehind(uid uint64) {
	lazy := &lazyJob{q: in.query, uid: uid}
	if _, has := records.FirstID(in.t, records.Edges.Of(lazy.name())); !has || in.s.jobIndex.disabled.Contains(uid) {
		return
	}
	culprit, added := lazy.brief().State, map[uint64]bool{}
	behind := func(broken *orrerypb.ExecutionRecord, u *orrerypb.Undone) {
		hasOwnEntry := u.GetOwed() && BookingKeyOf(broken) == ""
		for _, s := range in.strandedBy(culprit.Name, broken) {
			handedOn := loadUndone(in.t, s.job.Uid, owedWork(broken.Date, broken.Subject)).GetBehind() != 0
			if !handedOn && (hasOwnEntry || !added[s.job.Uid]) && !in.hidesJob(s.job.Uid) {
				added[s.job.Uid] = true
				c := in.add(s.job, attention.Stranded, broken.ClosedNs, broken.ClosedNs)
				c.Join = s.join
				c.Undone = in.workBehind(u)
				in.blame(c, culprit, broken)
			}
		}
	}
	link, left := in.brokenLink(culprit), maxInspected
	scanUndone(in.t, uid, func(u *orrerypb.Undone) bool {
		x := loadExecution(in.t, u.Execution)
		if x != nil && link != nil && !u.Chained && sameWork(link, x) {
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
	if in.sees(u.Scope) {
		work.Booking = u.Booking
		work.Values = u.Values
	}
	return work
}

// brokenLink returns the latest execution of a job within a chain if that has failed and was neither repaired nor
// dismissed, or else nil. Later runs of the job alone do not count: they began chains of their own.
func (in *inspection) brokenLink(j *orrerypb.JobState) (broken *orrerypb.ExecutionRecord) {
	hasNeeds := (&lazyJob{q: in.query, uid: j.Uid}).text(jobNeeds) != ""
	in.latest(records.Runs.Of(j.Uid), func(x *orrerypb.ExecutionRecord) bool {
		if x.Backfill != 0 || (hasNeeds && len(x.Parents) == 0) {
			return true
		}
		if isFailure(x.Outcome) && x.RepairedBy == 0 && !x.Dismissed {
			broken = x
		}
		return false
	})
	return broken
}

// addLeftBehind adds the concern for owed work that a job has had no run for; see [transaction.leaveBehind].
func (in *inspection) addLeftBehind(j *orrerypb.JobState, u *orrerypb.Undone) *orrerypb.Concern {
	c := in.add(j, attention.Stranded, u.SinceNs, u.AtNs)
	c.Undone = ifElse(in.sees(u.Scope), u, outlineOf(u))
	broken := loadExecution(in.t, u.Behind)
	if !isFailure(broken.GetOutcome()) || broken.RepairedBy != 0 {
		return c
	}
	if culprit := loadJob(in.t, broken.Uid); !culprit.Deleted {
		c.Join = len(broken.Parents) > 0
		in.blame(c, culprit, broken)
	}
	return c
}

// isInOpenChain reports whether an execution, or another of its chain, has not ended.
func (in *inspection) isInOpenChain(id uint64) bool {
	x := loadExecution(in.t, id)
	return x != nil && (x.Outcome == 0 || loadBriefTree(in.t, x.Root).GetOpen() > 0)
}

// disabledLink adds a disabled job that stands between enabled jobs of a chain.
func (in *inspection) disabledLink(uid uint64) {
	lazy := &lazyJob{q: in.query, uid: uid}
	if lazy.text(jobNeeds) == "" {
		return
	}
	j := lazy.brief().State
	def := in.s.definition(in.t, uid, j.Version)
	follows := slices.ContainsFunc(def.Job.Needs, func(n orrery.Need) bool {
		parent, exists := lookupName(in.t, n.Job)
		return exists && !in.s.jobIndex.disabled.Contains(parent)
	})
	if !follows {
		return
	}
	var names []string
	for _, after := range in.cutOffBy(j.Name) {
		switch {
		case in.hidesJob(after.Uid):
			names = append(names, foreignJob(after.Scope))
		case in.hidesJob(uid):
			in.blame(in.add(after, attention.Disabled, def.Record.UpdatedNs, in.now.UnixNano()), j, nil)
		default:
			names = append(names, after.Name)
		}
	}
	if len(names) > 0 && !in.hidesJob(uid) {
		in.add(j, attention.Disabled, def.Record.UpdatedNs, in.now.UnixNano()).Behind = slices.Compact(names)
	}
}

// cutOffBy returns the enabled jobs that cannot run in a chain unless a job succeeds, nearest first.
func (in *inspection) cutOffBy(name string) (all []*orrerypb.JobState) {
	cut := map[string]bool{name: true}
	isCut := func(n orrery.Need) bool { return cut[n.Job] && n.On == orrery.NeedSuccess }
	isOpen := func(n orrery.Need) bool { return !isCut(n) }
	for queue := []string{name}; len(queue) > 0 && len(cut) < maxLinked; queue = queue[1:] {
		for _, uid := range dependentIDs(in.t, queue[0]) {
			j := loadJob(in.t, uid)
			job := &in.s.definition(in.t, uid, j.Version).Job
			hasOtherWay := job.Join == orrery.JoinAny && slices.ContainsFunc(job.Needs, isOpen)
			if cut[j.Name] || hasOtherWay || !slices.ContainsFunc(job.Needs, isCut) {
				continue
			}
			cut[j.Name] = true
			queue = append(queue, j.Name)
			if enabled(j) {
				all = append(all, j)
			}
		}
	}
	return all
}
