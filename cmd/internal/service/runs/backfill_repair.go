package runs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// `backfill --failed` repairs the executions that did not succeed, anywhere in their chains. Running a failed date from
// its first job would repeat the due times, jobs and items that have succeeded, so that is only the last resort.

// obstacle says why a date must run from the start, although parts of it may have succeeded.
type obstacle string

const (
	newValues   obstacle = "you passed a parameter that the failed job does not have"
	otherValues obstacle = "the parameter values differ from those of the latest backfill, " +
		"which counts as a correction only with --yes"
	newJobs    obstacle = "a job was not named in the latest backfill"
	notKept    obstacle = "an execution that did not succeed is no longer kept"
	notAllowed obstacle = "a repair needs the role run in another scope"
	unmetWait  obstacle = "a job gave up waiting for another job"
)

// pastDate is what the history knows about one date of a backfill.
type pastDate struct {
	broken   []*orrerypb.ExecutionRecord // they did not succeed, and have no repair
	open     uint64                      // an execution that continues the date outside the backfill; 0: none
	obstacle obstacle                    // "": none
}

// chooseRepairs replaces the dates of a request by repairs, and returns the executions to repair. It leaves out work
// that is done, dismissed or under way, and work that needs a confirmation unless confirmed is set.
func chooseRepairs(
	c *gateway.Client, b api.Backfill, former *orrerypb.BackfillRecord, request *orrerypb.StartBackfillRequest,
	confirmed bool,
) (broken []*orrerypb.ExecutionRecord, err error) {
	parts, fansOut, err := partsFrom(c, former, b.Jobs)
	if err != nil {
		return nil, err
	}
	general := obstacleToAll(b, former)
	past, err := readPastDates(c, former.GetId(), parts, request.Dates)
	if err != nil {
		return nil, err
	}
	fix := correctionFor(former, b.Params, confirmed)
	var whole []int32
	hindered := map[obstacle][]int32{}
	for _, date := range request.Dates {
		d := past[date]
		why := cmp.Or(general, d.obstacle)
		if why == "" && d.open != 0 {
			return nil, check.Errorf(check.Conflict, "execution %d is still repairing %v: wait for it, or cancel it",
				d.open, schedule.Date(date))
		}
		left, takeValues, err := fix.withoutSettled(c, d.broken)
		switch {
		case err != nil:
			return nil, err
		case why == "" && len(left) == 0:
		case why == "" && len(fix.replaced) > 0: // other values are other work, so the failures stay listed
			whole = append(whole, date)
			hindered[otherValues] = append(hindered[otherValues], date)
		case why == "" && takeValues:
			broken = append(broken, left...)
		default:
			whole = append(whole, date)
			why = cmp.Or(why, newValues)
			hindered[why] = append(hindered[why], date)
			if why == newValues && fix.keepsFormer {
				request.Replaces = append(request.Replaces, idsOf(left)...)
			}
		}
	}
	if len(whole)+len(broken) == 0 {
		return nil, check.Errorf(check.Conflict, "backfill %d has nothing left to repair in these jobs", former.GetId())
	}
	if fansOut {
		warnOfWholeDates(c, hindered)
	} else if len(hindered[otherValues]) > 0 {
		c.Warn("", "the failures stay listed, because "+string(otherValues))
	}
	hasDoneItems := func(x *orrerypb.ExecutionRecord) bool { return x.Progress.GetSucceeded()+x.Progress.GetSettled() > 0 }
	if len(b.Params) > 0 && slices.ContainsFunc(broken, hasDoneItems) {
		c.Warn("", "the items that have succeeded with the former values do not run again")
	}
	if b.LatestFirst {
		slices.SortStableFunc(broken, func(x, y *orrerypb.ExecutionRecord) int { return cmp.Compare(y.Date, x.Date) })
	}
	request.Dates = whole
	request.Finishes = true
	request.Corrects = len(b.Params) > 0
	request.Repairs = idsOf(broken)
	return broken, nil
}

func idsOf(all []*orrerypb.ExecutionRecord) (ids []uint64) {
	for _, x := range all {
		ids = append(ids, x.Id)
	}
	return ids
}

// partsFrom returns the parts of a backfill that belong to the named jobs or to jobs after them, and whether one of
// those jobs fans out.
func partsFrom(
	c *gateway.Client, b *orrerypb.BackfillRecord, names []string,
) (parts []*orrerypb.BackfillJob, fansOut bool, err error) {
	jobs := map[*orrerypb.BackfillJob]job.Job{}
	for _, part := range b.GetJobs() {
		view, err := c.AsMember().PeekJob(part.GetName()) // a chain may pass through another team
		if err == nil {
			jobs[part] = gateway.DefinitionOf(view)
		} else if check.CodeOf(err) != check.NotFound {
			return nil, false, err
		}
	}
	for queue := slices.Clone(names); len(queue) > 0; queue = queue[1:] {
		for _, part := range b.GetJobs() {
			j := jobs[part]
			follows := slices.ContainsFunc(j.Needs, func(need job.Need) bool { return need.Job == queue[0] })
			if j.Name == queue[0] || follows {
				delete(jobs, part)
				queue = append(queue, j.Name)
				parts = append(parts, part)
				fansOut = fansOut || j.FansOut()
			}
		}
	}
	return parts, fansOut, nil
}

// obstacleToAll returns why a request cannot repair any date of the former backfill, or "".
func obstacleToAll(b api.Backfill, former *orrerypb.BackfillRecord) obstacle {
	isNew := func(name string) bool { return !slices.Contains(former.GetRequest().GetNames(), name) }
	if slices.ContainsFunc(b.Jobs, isNew) {
		return newJobs
	}
	return ""
}

// readPastDates reads the history of some dates, in those parts of a backfill that the caller sees.
func readPastDates(
	c *gateway.Client, backfill uint64, parts []*orrerypb.BackfillJob, dates []int32,
) (map[int32]*pastDate, error) {
	past := map[int32]*pastDate{}
	for _, date := range dates {
		past[date] = &pastDate{}
	}
	var all []*orrerypb.ExecutionRecord
	isEnabled := map[uint64]bool{}
	for _, part := range parts {
		if !c.SeesJob(part.GetName()) {
			continue
		}
		kept, _, err := c.Linearizable().Executions(&orrerypb.ListExecutionsRequest{Job: part.GetName()}, gateway.All)
		if err != nil {
			return nil, err
		}
		settled, err := c.SettledDates(backfill, part)
		if err != nil {
			return nil, err
		}
		for _, date := range forgottenDates(backfill, part, kept) {
			if d := past[date]; d != nil && !slices.Contains(settled, date) {
				d.obstacle = notKept
			}
		}
		all = append(all, kept...)
		isEnabled[part.GetUid()] = isEnabledNow(c, part)
	}
	slices.SortFunc(all, func(x, y *orrerypb.ExecutionRecord) int { return cmp.Compare(x.Id, y.Id) })
	trees := treesOf(backfill, all)
	for _, x := range all {
		if d := past[x.Date]; d != nil && trees[x.Root] {
			d.add(x, c.Caller().Rights, isEnabled[x.Uid])
		}
	}
	for _, d := range past {
		if d.onlyWaited() {
			d.obstacle = cmp.Or(d.obstacle, unmetWait)
		}
	}
	return past, nil
}

// droppedByDisabling returns the executions of a job in a backfill that did not run because the job was disabled,
// provided that it is enabled again. The backfill does not list their dates as failed.
func droppedByDisabling(
	c *gateway.Client, backfill uint64, part *orrerypb.BackfillJob,
) ([]*orrerypb.ExecutionRecord, error) {
	if part.GetSkipped()+part.GetCancelled() == 0 || !isEnabledNow(c, part) {
		return nil, nil
	}
	kept, _, err := c.Linearizable().Executions(&orrerypb.ListExecutionsRequest{Job: part.GetName()}, gateway.All)
	return slices.DeleteFunc(kept, func(x *orrerypb.ExecutionRecord) bool {
		return x.Backfill != backfill || execution.Reason(x.Reason) != execution.ReasonDisabled
	}), err
}

// isEnabledNow reports whether the job of a part of a backfill still exists, and is enabled.
func isEnabledNow(c *gateway.Client, part *orrerypb.BackfillJob) bool {
	view, err := c.LatestJob(part.GetName())
	return err == nil && view.GetState().GetUid() == part.GetUid() && !view.GetState().GetDisabled()
}

// treesOf returns the roots of a backfill's executions. Their trees also have the repairs that people have made since,
// and the jobs that ran after those.
func treesOf(backfill uint64, all []*orrerypb.ExecutionRecord) map[uint64]bool {
	roots := map[uint64]bool{}
	for _, x := range all {
		if x.Backfill == backfill {
			roots[x.Root] = true
		}
	}
	return roots
}

// forgottenDates returns the failed dates of a job in a backfill for which the history may lack an execution.
func forgottenDates(backfill uint64, part *orrerypb.BackfillJob, kept []*orrerypb.ExecutionRecord) []int32 {
	found := 0
	known := map[int32]bool{}
	for _, x := range kept {
		if x.Backfill == backfill && execution.Outcome(x.Outcome) != execution.OutcomeSucceeded {
			found++
			known[x.Date] = true
		}
	}
	unsuccessful := int(part.Failed + part.Cancelled + part.Skipped)
	if found < unsuccessful && unsuccessful > len(part.FailedDates) { // one of several on any date may be missing
		return part.FailedDates
	}
	return slices.DeleteFunc(slices.Clone(part.FailedDates), func(date int32) bool { return known[date] })
}

// add takes account of an execution in one of the date's trees. isEnabled is about its job, now.
func (d *pastDate) add(x *orrerypb.ExecutionRecord, rights access.Rights, isEnabled bool) {
	notMeant := []execution.Reason{execution.ReasonEarly, execution.ReasonOver, execution.ReasonResumed}
	if !isEnabled {
		notMeant = append(notMeant, execution.ReasonDisabled)
	}
	switch {
	case execution.Outcome(x.Outcome) == execution.OutcomeNone:
		d.open = x.Id
	case !needsRepair(x), slices.Contains(notMeant, execution.Reason(x.Reason)):
	case execution.Reason(x.Reason) == execution.ReasonIncomplete && items.OnlyAwaits(x.Progress): // it follows by itself
	case !rights.May(access.RoleRun, x.Scope):
		d.obstacle = cmp.Or(d.obstacle, notAllowed)
	default:
		d.broken = append(d.broken, x)
	}
}

// onlyWaited reports whether all that is broken are repairs that were skipped for their wait_for. More would be too.
func (d *pastDate) onlyWaited() bool {
	return len(d.broken) > 0 && !slices.ContainsFunc(d.broken, func(x *orrerypb.ExecutionRecord) bool {
		return x.Repairs == 0 || execution.Reason(x.Reason) != execution.ReasonUnmet
	})
}

func warnOfWholeDates(c *gateway.Client, hindered map[obstacle][]int32) {
	for _, why := range slices.Sorted(maps.Keys(hindered)) {
		dates := hindered[why]
		which := schedule.Date(dates[0]).String()
		if n := len(dates); n > 1 {
			which = fmt.Sprintf("%d dates from %s to %v", n, which, schedule.Date(dates[n-1]))
		}
		c.Warn("", fmt.Sprintf("all items of %s run again, because %s", which, why))
	}
}
