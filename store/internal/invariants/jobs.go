package invariants

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/backup"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkJob compares one job with its executions and indices.
func (a *checker) checkJob(j *orrerypb.JobState) {
	counted := index.Counts{
		Open:             j.Open,
		Waiting:          j.Waiting,
		Awaiting:         j.Awaiting,
		Unapproved:       j.Unapproved,
		Held:             j.Held,
		Serial:           j.Serial,
		SerialWaiting:    j.SerialWaiting,
		Backfills:        j.Backfills,
		BackfillsWaiting: j.BackfillsWaiting,
		BookedAhead:      j.BookedAhead,
		Kept:             j.Kept,
		Skips:            j.SkipsKept,
		RunsAside:        j.RunsAside,
		SkipsAside:       j.SkipsAside,
	}
	a.must(counted == a.counts[j.Uid], "job %q counts %+v, and has %+v", j.Name, counted, a.counts[j.Uid])
	a.must(j.Outbox == a.rows[j.Uid], "job %q counts %d chain decisions, and has %d", j.Name, j.Outbox, a.rows[j.Uid])
	delete(a.counts, j.Uid)
	delete(a.rows, j.Uid)
	a.must(j.CountsSinceNs == 0 || a.s.Has(feature.ClearHistory), "job %q has counts_since in a state of version %d",
		j.Name, a.s.Meta.Version)
	a.must(j.Uid <= a.s.Meta.LastUid, "job %q: uid %d was never issued", j.Name, j.Uid)
	a.checkBookings(j)
	a.checkUndone(j)
	if j.Deleted {
		a.must(j.Open+j.Kept+j.Outbox+j.Bookings+j.BookingsDone > 0,
			"job %q is deleted and unreferenced but still has a record", j.Name)
		a.must(j.Waiting == 0, "job %q is deleted but has waiting executions", j.Name)
		return
	}
	def := a.s.Definition(a.t, j.Uid, j.Version)
	if def == nil {
		a.fail("job %q: its current version %d is missing", j.Name, j.Version)
		return
	}
	a.must(def.Record.Job.Name == j.Name && def.Record.Job.Disabled == j.Disabled,
		"job %q does not match its version %d", j.Name, j.Version)
	a.must(!j.Disabled || j.NextNs == 0, "job %q is disabled and has a next due time", j.Name)
	a.checkHistory(j, def)
	a.checkOverlap(j, def)
	a.checkHolds(j, def)
	_, needed := records.FirstID(a.t, records.Edges.Of(j.Name))
	a.must(!j.Over || (j.NextNs == 0 && needed && def.Record.Job.Ephemeral),
		"job %q is over but is due, not needed or not ephemeral", j.Name)
	versions := catalog.KeptVersions(a.t, j.Uid, j.Oldest, j.Version)
	hasJumped := a.s.Meta.Restored != nil && j.Version > backup.VersionGap
	hasAll := versions[0] == cmp.Or(j.Oldest, j.Version) && (hasJumped || len(versions) == int(j.Version-versions[0]+1))
	a.must(len(versions) <= catalog.VersionsKept && hasAll, "job %q keeps the versions %v", j.Name, versions)
	for _, version := range versions {
		a.want[records.Definitions.Key(j.Uid, version)] = ""
	}
	a.want[records.Names.Key(j.Name)] = records.Number(j.Uid)
	for _, edge := range index.KeysOfDefinition(def) {
		a.want[edge.Key] = edge.Value
	}
	a.must((j.Finish != nil) == (def.Job.FinishBy != "" && !j.Disabled),
		"job %q: its check does not match its finish_by", j.Name)
	if j.Finish != nil {
		a.want[index.FinishCheckTimer(j).Key] = index.FinishCheckTimer(j).Value
		a.finishChecks++
	}
	for _, secret := range def.Record.Secrets {
		a.want[records.SecretUsers.Key(secret, j.Uid)] = ""
	}
	a.checkUses(j, def)
	if due := facts.WakeTime(j); due != 0 {
		a.want[records.Due.Key(due, j.Uid)] = ""
	}
	if expiry := index.ExpiryOf(j, def, a.s.Has(feature.JobEnds)); expiry != 0 {
		a.want[records.Expiries.Key(expiry, j.Uid)] = ""
	}
}

// checkHistory checks that runs and skips are stored separately, that the latest failure is
// kept, and that the job's references to its latest ones are right.
func (a *checker) checkHistory(j *orrerypb.JobState, def *defs.Definition) {
	runsKept := history.RunsKept(a.s, def)
	own := func(prefix string) []uint64 { // the limits are for these
		return slices.DeleteFunc(records.AllIDs(a.t, prefix), func(id uint64) bool {
			return j.Moved && load.Execution(a.t, id).GetScope() != j.Scope
		})
	}
	runs, skips := own(records.Runs.Of(j.Uid)), own(records.Skips.Of(j.Uid))
	a.must(uint64(len(skips)) <= min(runsKept, history.SkipsKept), "job %q keeps %d records of skips", j.Name, len(skips))
	for _, id := range records.AllIDs(a.t, records.Runs.Of(j.Uid)) {
		a.must(!j.SkipsApart || load.Execution(a.t, id).Outcome != uint32(orrery.OutcomeSkipped),
			"job %q: skip %d is stored among its runs", j.Name, id)
	}
	if len(runs) > 0 && runs[0] == j.LastFailure {
		runsKept++
	}
	a.must(uint64(len(runs)) <= runsKept, "job %q keeps %d runs of %d", j.Name, len(runs), runsKept)
	for _, prefix := range []string{records.RunsAside.Of(j.Uid), records.SkipsAside.Of(j.Uid)} {
		byAge := slices.DeleteFunc(own(prefix), func(id uint64) bool { return load.Execution(a.t, id).Undone })
		a.must(uint64(len(byAge)) <= history.AsideLimit(a.s, def), "job %q has set too many executions aside in %s",
			j.Name, prefix)
	}
	a.must(j.SkipsKept <= j.SkipCount, "job %q keeps %d records of %d skips", j.Name, j.SkipsKept, j.SkipCount)
	if j.LastFailure != 0 {
		x := load.Execution(a.t, j.LastFailure)
		a.must(x.GetUid() == j.Uid &&
			(x.GetOutcome() == uint32(orrery.OutcomeFailed) || x.GetOutcome() == uint32(orrery.OutcomeLost)),
			"job %q: its last failure %d is not one of its failed executions", j.Name, j.LastFailure)
	}
	if j.LastSkip != 0 {
		x := load.Execution(a.t, j.LastSkip)
		a.must(x.GetUid() == j.Uid && x.GetSkips() > 0, "job %q: its last skip %d is not one of its skips",
			j.Name, j.LastSkip)
		newest, _ := records.LastID(a.t, records.Open.Of(j.Uid))
		a.must(newest < j.LastSkip, "job %q: execution %d came after the skip %d, which the next may join",
			j.Name, newest, j.LastSkip)
	}
	a.must(a.s.Has(feature.SkipsApart) || j.SkipCount+j.SkipsKept+j.LastFailure+j.LastSkip == 0,
		"job %q counts skips in a state of version %d", j.Name, a.s.Meta.Version)
}

// checkOverlap checks that no execution waits that may start, and that the overlap policy is
// not exceeded. The latter only applies if all open executions fired under the current version,
// and none was reopened.
func (a *checker) checkOverlap(j *orrerypb.JobState, def *defs.Definition) {
	ends := a.s.Has(feature.JobEnds)
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial} {
		_, waiting := records.FirstID(a.t, records.Queued.Of(j.Uid, lane))
		a.must(!waiting || !txn.OverlapAllows(j, def, defs.OverlapOf(def, ends), lane), "job %q: an execution waits that may start",
			j.Name)
	}
	if id, waiting := records.FirstID(a.t, records.Queued.Of(j.Uid, index.LaneBackfill)); waiting {
		full := j.Backfills-j.BackfillsWaiting >= uint64(load.Execution(a.t, id).Parallel)
		a.must(full || !txn.OverlapAllows(j, def, defs.OverlapOf(def, ends), index.LaneBackfill), "job %q: a backfill waits that may start",
			j.Name)
	}
	for _, id := range load.OpenIDs(a.t, j.Uid) {
		x := load.Execution(a.t, id)
		if x.JobVersion != j.Version || x.Revision > 0 || x.CarriedOver || facts.IsReopened(x) ||
			(defs.IsDkronCompatible(def) && orrery.CauseKind(x.Cause) == orrery.CauseManual) {
			return
		}
	}
	limit := uint64(def.Job.MaxParallel)
	if def.Job.Overlap != orrery.OverlapAllow {
		limit = 1
	}
	a.must(limit == 0 || j.Open-j.Waiting <= limit, "job %q: %d executions run, its overlap policy allows %d",
		j.Name, j.Open-j.Waiting, limit)
	a.must(j.Serial-j.SerialWaiting <= 1, "job %q: %d catch-ups run at once", j.Name, j.Serial-j.SerialWaiting)
}

// checkHolds checks that exactly those executions of a job are held, or wait for an approval, that must.
func (a *checker) checkHolds(state *orrerypb.JobState, def *defs.Definition) {
	tx, j := txn.New(a.s, a.t), &txn.Job{JobState: state, Def: def}
	for _, id := range load.OpenIDs(a.t, j.Uid) {
		x := tx.Execution(id)
		wait, pause := life.HoldOf(tx, j, x)
		if x.Progress != nil {
			a.must(x.Progress.Held == string(wait) && x.Progress.HeldBy == pause,
				"the slots of execution %d are held for %q, want %q %s", id, x.Progress.Held, wait, pause)
		} else if gate.AwaitsApproval(x.ExecutionRecord) {
			a.must(life.MayRequestApproval(x) && !x.Ready && x.Held == "" && life.ApprovalRule(tx, j, x) != nil,
				"execution %d waits for an approval out of turn", id)
		} else if len(x.Slots) == 0 && !facts.AwaitsJobs(x.ExecutionRecord) {
			a.must(life.IsApproved(x) || life.ApprovalRule(tx, j, x) == nil, "execution %d has passed without an approval", id)
			a.must(x.Held == string(wait) && x.HeldBy == pause, "execution %d is held for %q, want %q %s",
				id, x.Held, wait, pause)
		}
	}
}

// checkUses checks a job against its calendars and its pause. If one has changed since the job was
// examined, a walk must still reach the job.
func (a *checker) checkUses(j *orrerypb.JobState, def *defs.Definition) {
	uses := func(ref string, current bool) {
		a.want[records.Users.Key(ref, j.Uid)] = ""
		a.users[ref]++
		walked, walking := a.t.Get(records.Walks.Key(ref))
		a.must(current || (walking && records.ParseNumber(walked) < j.Uid), "job %q has missed a change of %s",
			j.Name, ref)
	}
	for _, name := range defs.CalendarsOf(def.Record.Job.GetDays()) {
		ref := defs.RefOf(wire.KindCalendar, name)
		a.must(defs.Current(a.s.Catalog, ref) != nil, "job %q names the calendar %q, which does not exist", j.Name, name)
		uses(ref, !facts.IsEnabled(j) || j.Revision >= defs.Current(a.s.Catalog, ref).GetRevision())
	}
	for name := range def.Job.Uses {
		uses(defs.RefOf(wire.KindResource, name), true)
	}
	for _, key := range catalog.WatchKeys(j.Uid, def.Record.Job) {
		a.want[key] = ""
	}
	ref := defs.RefOf(wire.KindPause, j.PausedBy)
	if j.PausedBy != "" || j.PausedUntilNs != 0 {
		a.must(facts.HasWorkToHold(j), "job %q is held without a due time or a booking", j.Name)
		uses(ref, defs.Current(a.s.Catalog, ref) != nil)
	}
}

// checkBookings compares a job with its bookings.
func (a *checker) checkBookings(j *orrerypb.JobState) {
	var waiting, held, done, failed uint64
	prefix := records.Bookings.Of(j.Uid)
	a.t.Scan(prefix, "", func(row, _ string) bool {
		b := load.Booking(a.t, j.Uid, row[len(prefix):])
		if key := bookings.IndexKey(j.Uid, row[len(prefix):], b); key == "" {
			x := load.Execution(a.t, b.Execution)
			a.must(x != nil && x.Outcome == 0, "the booking %s is not done, but its execution is not open", row)
		} else {
			a.want[key] = ""
			if bookings.IsWaiting(b) {
				waiting++
			} else {
				done++
			}
		}
		if b.Held {
			a.must(bookings.IsWaiting(b) && a.s.Has(feature.Restores), "the booking %s cannot be held", row)
			held++
		}
		if owed.HasOpenFailure(b) && a.s.Has(feature.BookingRetries) {
			a.want[bookings.FailedKey(j.Uid, row[len(prefix):], b)] = ""
			failed++
		}
		return true
	})
	first, _ := load.FirstBooking(a.t, records.WaitingBookings, j.Uid)
	a.must(j.Bookings == waiting && j.BookingsDone == done && j.BookedNs == first,
		"job %q has %d waiting bookings from %d on, and %d done; it counts others", j.Name, waiting, first, done)
	a.must(j.BookingsFailed == failed, "job %q has %d failed bookings, and counts %d", j.Name, failed, j.BookingsFailed)
	a.must(j.BookingsHeld == held, "job %q has %d held bookings, and counts %d", j.Name, held, j.BookingsHeld)
	m := txn.StoredBookingMarks(j)
	a.must(m == txn.BookingMarksOf(a.t, j, a.s.Definition(a.t, j.Uid, j.Version)),
		"job %q has the wrong positions for its bookings: %+v", j.Name, m)
	for key, at := range map[string]int64{
		records.BookingWakes.Key(m.Wake, j.Uid): m.Wake,
		records.OldestDone.Key(m.Forget, j.Uid): m.Forget,
		records.DoneCounts.Key(m.Done, j.Uid):   m.Done,
	} {
		if at != 0 {
			a.want[key] = ""
		}
	}
}

// checkUndone compares a job with its records of undone work, and with the executions that are kept for them.
func (a *checker) checkUndone(j *orrerypb.JobState) {
	all, named := load.Records(a.t, records.Undone.Of(j.Uid)), map[uint64]bool{}
	for _, r := range all {
		u := records.Load[orrerypb.Undone](a.t, r.Key)
		a.want[records.Undone.Key(j.Uid, owed.WorkKeyOf(u))] = ""
		a.want[owed.UndoneAgeKey(j.Uid, u)] = ""
		named[u.Execution] = true
	}
	a.must(j.Undone == uint64(len(all)), "job %q has %d records of undone work, and counts %d", j.Name, len(all), j.Undone)
	a.must(j.Undone == 0 || (j.UndoneKnown && !j.Deleted), "job %q cannot have undone work", j.Name)
	for _, history := range []records.ByOwner{records.Runs, records.Skips, records.RunsAside, records.SkipsAside} {
		for _, r := range load.Records(a.t, history.Of(j.Uid)) {
			a.must(r.Value != facts.KeptForRepair || named[records.LastNumber(r.Key)], "%s is kept for no undone work", r.Key)
		}
	}
}

// checkJobIndex compares the cached properties of jobs with their records.
func (a *checker) checkJobIndex() {
	var want cache.JobIndex
	for _, j := range a.jobs {
		want.Update(a.t, j)
	}
	is := &a.s.JobIndex
	for name, sets := range map[string][2][]uint64{
		"disabled": {is.Disabled.Keys(), want.Disabled.Keys()},
		"failing":  {is.Failing.Keys(), want.Failing.Keys()},
		"holding":  {is.Holding.Keys(), want.Holding.Keys()},
		"unsure":   {is.MaybeUnplaced.Keys(), want.MaybeUnplaced.Keys()},
	} {
		a.must(slices.Equal(sets[0], sets[1]), "the index of %s jobs has %v, want %v", name, sets[0], sets[1])
	}
	a.must(slices.Equal(is.OnBoot.Keys(), want.OnBoot.Keys()), "the index of jobs that run at boot is stale")
	is.Rows.Each(false, func(uid uint64, row *cache.JobRow) bool {
		wanted := want.Rows.Get(uid)
		a.must(
			row.State == wanted.State && row.Definition == wanted.Definition &&
				row.Timing == wanted.Timing && row.ScopeName() == wanted.ScopeName(),
			"job %d has a stale row",
			uid,
		)
		want.Rows.Set(uid, cache.JobRow{})
		return true
	})
	a.must(want.Rows.Blocks.Len() == 0, "some jobs have no row")
}
