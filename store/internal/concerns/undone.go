package concerns

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// troubled adds what the state of a job says: failed, paused, missed and late. Of a disabled job, only owed work counts.
func (in *inspection) troubled(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	j, first := load.Job(in.KV, uid), len(in.found)
	in.undone(j)
	if j.UndoneDropped > 0 {
		in.add(j, attention.Failed, j.UndoneDroppedNs, j.UndoneDroppedNs).Dropped = j.UndoneDropped
	}
	if j.Disabled {
		return
	}
	in.paused(j, in.found[first:])
	if j.Late != nil && j.Finish != nil {
		in.late(j)
	}
}

// undoneOf returns the records of a job, newest first.
func (in *inspection) undoneOf(j *orrerypb.JobState) []*orrerypb.Undone {
	if j.UndoneKnown {
		return owed.AllUndone(in.KV, j)
	}
	return owed.InferUndone(in.KV, j, func(id uint64) *orrerypb.ExecutionRecord { return load.Execution(in.KV, id) })
}

// undone adds a concern for each record of a job, and one for all its failed bookings.
func (in *inspection) undone(j *orrerypb.JobState) {
	all := in.undoneOf(j)
	isBooking := func(u *orrerypb.Undone) bool { return j.BookingsFailed > 0 && owed.IsFailedBooking(in.KV, j.Uid, u) }
	if i := slices.IndexFunc(all, isBooking); i >= 0 {
		in.failedBookings(j, all[i])
	} else if j.BookingsFailed > 0 {
		in.failedBookings(j, nil)
	}
	all = slices.DeleteFunc(all, isBooking)
	open := in.openWork(j, txn.MaxInspected*len(all))
	all = slices.DeleteFunc(all, in.needsNobody(j, all, open))
	listed := min(len(all), in.perJob)
	for i, u := range all[:listed] {
		c := in.addUndone(j, u)
		if other := open.byWork[owed.WorkKeyOf(u)]; other != 0 && c.Repairing == 0 && c.Culprit == j.Name {
			c.Broken = 0 // a retry would do the work twice
			c.Repairing = other
		}
		if i == 0 {
			c.More = uint64(len(all) - listed)
		}
	}
}

// openWork is what the open executions of a job are doing.
type openWork struct {
	ids    map[uint64]bool
	byWork map[string]uint64 // one that is no repair, by the name that the record of its work would have
}

// openWork examines up to limit executions.
func (in *inspection) openWork(j *orrerypb.JobState, limit int) openWork {
	open := openWork{ids: map[uint64]bool{}, byWork: map[string]uint64{}}
	in.KV.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		x := load.Execution(in.KV, records.LastNumber(key))
		open.ids[x.Id] = true
		if x.Repairs == 0 && in.Sees(x.Scope) {
			open.byWork[owed.WorkKey(x.Date, x.Subject)] = x.Id
		}
		return len(open.ids) < limit
	})
	return open
}

// needsNobody returns the test for those records of a job that a run is taking care of, or that another concern reports.
func (in *inspection) needsNobody(
	j *orrerypb.JobState, all []*orrerypb.Undone, open openWork,
) func(*orrerypb.Undone) bool {
	lazy := &lazy.Job{Query: in.Query, UID: j.Uid}
	dated := map[uint64]bool{} // a gap of due times has a record for each date, besides the shared one
	for _, u := range all {
		dated[u.Execution] = dated[u.Execution] || u.Owed
	}
	var unplaced *orrerypb.ExecutionRecord // waits reports it
	if !j.Disabled && lazy.Unplaced() {
		unplaced = load.Execution(in.KV, slices.Max(load.RecentClosedIDs(in.KV, j.Uid)))
	}
	return func(u *orrerypb.Undone) bool {
		switch {
		case open.ids[u.Execution]: // its member has come back with it
			return true
		case u.Behind != 0 && in.isInOpenChain(u.Behind):
			return true
		case u.Owed:
			return u.Missed && (open.byWork[owed.WorkKeyOf(u)] != 0 || (unplaced.GetOwed() && u.Execution == unplaced.Id))
		case u.Missed:
			return j.Disabled || unplaced != nil || dated[u.Execution] || lazy.RunsNow()
		}
		return j.Disabled
	}
}

// addUndone adds the concern for a record.
func (in *inspection) addUndone(j *orrerypb.JobState, u *orrerypb.Undone) *orrerypb.Concern {
	if u.Behind != 0 {
		return in.addLeftBehind(j, u)
	}
	c := in.add(j, pick.If(u.Missed, attention.Missed, attention.Failed), u.SinceNs, u.AtNs)
	if u.Former && !u.Missed {
		c.SinceNs = cmp.Or(c.Streak.GetSinceNs(), c.SinceNs)
	}
	if !in.Sees(u.Scope) { // the job has moved
		c.Undone = outlineOf(u)
		in.blame(c, j, nil)
		return c
	}
	x := load.Execution(in.KV, u.Execution)
	c.Undone = u
	c.Execution = x.GetId()
	in.blame(c, j, x)
	switch {
	case len(x.GetWaitsFor()) > 0: // running it again would use what is not there
		if culprit, broken := in.failedBefore(x.WaitsFor, x); culprit != nil {
			in.blame(c, culprit, broken)
		}
	case x != nil && !u.Missed && !u.Chained && c.Repairing == 0: // a repair within its chain would do more
		if link := in.brokenLink(j); link != nil && link.Root != link.Id && facts.SameWork(link, x) {
			in.blame(c, j, link)
		}
	}
	return c
}

// outlineOf returns a record without what only the scope of its run may see.
func outlineOf(u *orrerypb.Undone) *orrerypb.Undone {
	return &orrerypb.Undone{Owed: u.Owed, Date: u.Date, Subject: min(u.Subject, 1), Former: u.Former, SinceNs: u.SinceNs}
}

// failedBookings adds that bookings of a job have failed. latest is the record of one of them, or nil.
func (in *inspection) failedBookings(j *orrerypb.JobState, latest *orrerypb.Undone) {
	since, _ := load.FirstBooking(in.KV, records.FailedBookings, j.Uid)
	c := in.add(j, attention.Failed, since, cmp.Or(latest.GetAtNs(), j.LastErrorNs, since))
	c.Bookings = j.BookingsFailed
	x := load.Execution(in.KV, latest.GetExecution())
	in.blame(c, j, x)
	if x != nil && lazy.SeesExecution(in.Query, x) && facts.IsFailure(j.LastOutcome) {
		c.Execution = x.Id
	}
}

// paused turns the latest failure among the concerns of a job into its pause, if pause_after has begun one.
func (in *inspection) paused(j *orrerypb.JobState, concerns []*orrerypb.Concern) {
	pause := defs.Current(in.State.Catalog, defs.RefOf(wire.KindPause, facts.FailurePauseName(j))).GetNamed().GetPause()
	if !j.PausedAfter || pause == nil || pause.ResumedNs != 0 || cmp.Or(pause.Scope, j.Scope) != j.Scope {
		return
	}
	if i := slices.IndexFunc(concerns, func(c *orrerypb.Concern) bool { return c.Kind == attention.Failed }); i >= 0 {
		concerns[i].Kind = attention.Paused
		return
	}
	at := cmp.Or(j.LastErrorNs, pause.FromNs)
	c, last := in.add(j, attention.Paused, at, at), load.Execution(in.KV, j.LastFailure)
	in.blame(c, j, last)
	if last != nil && lazy.SeesExecution(in.Query, last) {
		c.Execution = last.Id
	}
}
