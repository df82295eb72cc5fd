package invariants

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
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

// checkJob compares the job j with its executions, bookings and definitions, and expects the job's index keys.
func (c *checker) checkJob(j *orrerypb.JobState) {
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
	c.must(counted == c.countsByJob[j.Uid], "job %q counts %+v, and has %+v", j.Name, counted, c.countsByJob[j.Uid])
	c.must(j.Outbox == c.outboxByJob[j.Uid],
		"job %q counts %d chain decisions, and has %d", j.Name, j.Outbox, c.outboxByJob[j.Uid])
	delete(c.countsByJob, j.Uid)
	delete(c.outboxByJob, j.Uid)
	c.must(j.Uid <= c.state.Meta.LastUid, "job %q: uid %d was never issued", j.Name, j.Uid)
	c.checkBookings(j)
	c.checkUndone(j)
	if j.Deleted {
		c.must(j.Open+j.Kept+j.Outbox+j.Bookings+j.BookingsDone > 0,
			"job %q is deleted and unreferenced but still has a record", j.Name)
		c.must(j.Waiting == 0, "job %q is deleted but has waiting executions", j.Name)
		return
	}
	def := c.state.Definition(c.kv, j.Uid, j.Version)
	if def == nil {
		c.fail("job %q: its current version %d is missing", j.Name, j.Version)
		return
	}
	c.must(def.Record.Job.Name == j.Name && def.Record.Job.Disabled == j.Disabled,
		"job %q does not match its version %d", j.Name, j.Version)
	c.must(!j.Disabled || j.NextNs == 0, "job %q is disabled and has a next due time", j.Name)
	c.checkHistory(j, def)
	c.checkOverlap(j, def)
	c.checkHolds(j, def)
	_, needed := records.FirstID(c.kv, records.Edges.Of(j.Name))
	c.must(!j.Over || (j.NextNs == 0 && needed && def.Record.Job.Ephemeral),
		"job %q is over but is due, not needed or not ephemeral", j.Name)
	versions := catalog.KeptVersions(c.kv, j.Uid, j.Oldest, j.Version)
	// The kept versions must be consecutive, unless a restore has made the version number jump.
	hasJumped := c.state.Meta.Restored != nil && j.Version > backup.VersionGap
	hasAll := versions[0] == cmp.Or(j.Oldest, j.Version) && (hasJumped || len(versions) == int(j.Version-versions[0]+1))
	c.must(len(versions) <= catalog.VersionsKept && hasAll, "job %q keeps the versions %v", j.Name, versions)
	for _, version := range versions {
		c.wantKeys[records.Definitions.Key(j.Uid, version)] = ""
	}
	c.wantKeys[records.Names.Key(j.Name)] = records.Number(j.Uid)
	for _, edge := range index.KeysOfDefinition(def) {
		c.wantKeys[edge.Key] = edge.Value
	}
	c.must((j.Finish != nil) == (def.Job.FinishBy != "" && !j.Disabled),
		"job %q: its check does not match its finish_by", j.Name)
	if j.Finish != nil {
		c.wantKeys[index.FinishCheckTimer(j).Key] = index.FinishCheckTimer(j).Value
		c.finishChecks++
	}
	for _, secret := range def.Record.Secrets {
		c.wantKeys[records.SecretUsers.Key(secret, j.Uid)] = ""
	}
	c.checkUses(j, def)
	if due := facts.WakeTime(j); due != 0 {
		c.wantKeys[records.Due.Key(due, j.Uid)] = ""
	}
}

// checkHistory checks that the job's history is within its limits, that skipped executions are stored apart from runs,
// and that LastFailure and LastSkip refer to kept executions of the right kind.
func (c *checker) checkHistory(j *orrerypb.JobState, def *defs.Definition) {
	runsKept := history.RunsKept(c.state, def)
	// The limits apply only to the executions in the job's current scope, not to those from before a move.
	own := func(prefix string) []uint64 {
		return slices.DeleteFunc(records.AllIDs(c.kv, prefix), func(id uint64) bool {
			return j.Moved && load.Execution(c.kv, id).GetScope() != j.Scope
		})
	}
	runs, skips := own(records.Runs.Of(j.Uid)), own(records.Skips.Of(j.Uid))
	c.must(uint64(len(skips)) <= min(runsKept, history.SkipsKept),
		"job %q keeps %d records of skips", j.Name, len(skips))
	for _, id := range records.AllIDs(c.kv, records.Runs.Of(j.Uid)) {
		c.must(load.Execution(c.kv, id).Outcome != uint32(execution.OutcomeSkipped),
			"job %q: skip %d is stored among its runs", j.Name, id)
	}
	// The latest failure is kept even beyond the limit.
	if len(runs) > 0 && runs[0] == j.LastFailure {
		runsKept++
	}
	c.must(uint64(len(runs)) <= runsKept, "job %q keeps %d runs of %d", j.Name, len(runs), runsKept)
	for _, prefix := range []string{records.RunsAside.Of(j.Uid), records.SkipsAside.Of(j.Uid)} {
		byAge := slices.DeleteFunc(own(prefix), func(id uint64) bool { return load.Execution(c.kv, id).Undone })
		c.must(uint64(len(byAge)) <= history.AsideLimit(c.state, def), "job %q has set too many executions aside in %s",
			j.Name, prefix)
	}
	c.must(j.SkipsKept <= j.SkipCount, "job %q keeps %d records of %d skips", j.Name, j.SkipsKept, j.SkipCount)
	if j.LastFailure != 0 {
		x := load.Execution(c.kv, j.LastFailure)
		c.must(x.GetUid() == j.Uid &&
			(x.GetOutcome() == uint32(execution.OutcomeFailed) || x.GetOutcome() == uint32(execution.OutcomeLost)),
			"job %q: its last failure %d is not one of its failed executions", j.Name, j.LastFailure)
	}
	if j.LastSkip != 0 {
		x := load.Execution(c.kv, j.LastSkip)
		c.must(x.GetUid() == j.Uid && x.GetSkips() > 0, "job %q: its last skip %d is not one of its skips",
			j.Name, j.LastSkip)
		newest, _ := records.LastID(c.kv, records.Open.Of(j.Uid))
		c.must(newest < j.LastSkip, "job %q: execution %d came after the skip %d, which the next may join",
			j.Name, newest, j.LastSkip)
	}
}

// checkOverlap checks that no execution of j is queued although the overlap policy lets it start, and that no more
// executions run than the policy allows.
func (c *checker) checkOverlap(j *orrerypb.JobState, def *defs.Definition) {
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial} {
		hasRoom := txn.OverlapAllows(j, def, defs.OverlapOf(def), lane)
		c.must(!hasRoom || life.FirstInLane(txn.New(c.state, c.kv), j.Uid, lane) == 0,
			"job %q: an execution waits that may start", j.Name)
	}
	if id, waiting := records.FirstID(c.kv, records.Queued.Of(j.Uid, index.LaneBackfill)); waiting {
		full := j.Backfills-j.BackfillsWaiting >= uint64(load.Execution(c.kv, id).Parallel)
		c.must(full || !txn.OverlapAllows(j, def, defs.OverlapOf(def), index.LaneBackfill),
			"job %q: a backfill waits that may start", j.Name)
	}
	// The limit can be exceeded legitimately after an edit, a hold, a restore or a resumed attempt, and by a manual run
	// with "compat: dkron". It is not checked while such an execution is open.
	for _, id := range load.OpenIDs(c.kv, j.Uid) {
		x := load.Execution(c.kv, id)
		if x.JobVersion != j.Version || x.Revision > 0 || x.CarriedOver || facts.IsReopened(x) ||
			(defs.IsDkronCompatible(def) && execution.CauseKind(x.Cause) == execution.CauseManual) {
			return
		}
	}
	limit := uint64(def.Job.MaxParallel)
	if def.Job.Overlap != job.OverlapAllow {
		limit = 1
	}
	c.must(limit == 0 || j.Open-j.Waiting <= limit, "job %q: %d executions run, its overlap policy allows %d",
		j.Name, j.Open-j.Waiting, limit)
	c.must(j.Serial-j.SerialWaiting <= 1, "job %q: %d catch-ups run at once", j.Name, j.Serial-j.SerialWaiting)
}

// checkHolds checks that each open execution of a job is held exactly if a pause or the job's being disabled requires
// that. It also checks that no execution waits for an approval without need, or has gone on without a required
// approval.
func (c *checker) checkHolds(state *orrerypb.JobState, def *defs.Definition) {
	tx, j := txn.New(c.state, c.kv), &txn.Job{JobState: state, Def: def}
	for _, id := range load.OpenIDs(c.kv, j.Uid) {
		x := tx.Execution(id)
		wait, pause := life.HoldOf(tx, j, x)
		if x.Progress != nil {
			c.must(x.Progress.Held == string(wait) && x.Progress.HeldBy == pause,
				"the slots of execution %d are held for %q, want %q %s", id, x.Progress.Held, wait, pause)
		} else if gate.AwaitsApproval(x.ExecutionRecord) {
			c.must(life.MayRequestApproval(x) && !x.Ready && x.Held == "" && life.ApprovalRule(tx, j, x) != nil,
				"execution %d waits for an approval out of turn", id)
		} else if len(x.Slots) == 0 && !facts.AwaitsJobs(x.ExecutionRecord) {
			c.must(life.IsApproved(x) || life.ApprovalRule(tx, j, x) == nil,
				"execution %d has passed without an approval", id)
			c.must(x.Held == string(wait) && x.HeldBy == pause, "execution %d is held for %q, want %q %s",
				id, x.Held, wait, pause)
		}
	}
}

// checkUses expects the index keys that link j to its calendars, resources and triggers, and to the pause that holds j.
//
// After a calendar or a pause has changed, the leader walks through the jobs that use it, in the order of their uids.
// So j may be out of date only while such a walk is in progress and has not reached j yet.
func (c *checker) checkUses(j *orrerypb.JobState, def *defs.Definition) {
	uses := func(ref string, current bool) {
		c.wantKeys[records.Users.Key(ref, j.Uid)] = ""
		c.usersByRef[ref]++
		walked, walking := c.kv.Get(records.Walks.Key(ref))
		c.must(current || (walking && records.ParseNumber(walked) < j.Uid), "job %q has missed a change of %s",
			j.Name, ref)
	}
	for _, name := range defs.CalendarsOf(def.Record.Job.GetDays()) {
		ref := defs.RefOf(wire.KindCalendar, name)
		c.must(defs.Current(c.state.Catalog, ref) != nil,
			"job %q names the calendar %q, which does not exist", j.Name, name)
		uses(ref, !facts.IsEnabled(j) || j.Revision >= defs.Current(c.state.Catalog, ref).GetRevision())
	}
	for name := range def.Job.Uses {
		uses(defs.RefOf(wire.KindResource, name), true)
	}
	for _, key := range catalog.WatchKeys(j.Uid, def.Record.Job) {
		c.wantKeys[key] = ""
	}
	ref := defs.RefOf(wire.KindPause, j.PausedBy)
	if j.PausedBy != "" || j.PausedUntilNs != 0 {
		c.must(facts.HasWorkToHold(j), "job %q is held without a due time or a booking", j.Name)
		uses(ref, defs.Current(c.state.Catalog, ref) != nil)
	}
}

// checkBookings recounts the waiting, held, done and failed bookings of j, compares the numbers with the job's
// counters, and expects the bookings' index keys. A booking that is neither waiting nor done must have an open
// execution.
func (c *checker) checkBookings(j *orrerypb.JobState) {
	var waiting, held, done, failed uint64
	prefix := records.Bookings.Of(j.Uid)
	c.kv.Scan(prefix, "", func(row, _ string) bool {
		b := load.Booking(c.kv, j.Uid, row[len(prefix):])
		if key := bookings.IndexKey(j.Uid, row[len(prefix):], b); key == "" {
			x := load.Execution(c.kv, b.Execution)
			c.must(x != nil && x.Outcome == 0, "the booking %s is not done, but its execution is not open", row)
		} else {
			c.wantKeys[key] = ""
			if bookings.IsWaiting(b) {
				waiting++
			} else {
				done++
			}
		}
		if b.Held {
			c.must(bookings.IsWaiting(b), "the booking %s cannot be held", row)
			held++
		}
		if owed.HasOpenFailure(b) {
			c.wantKeys[bookings.FailedKey(j.Uid, row[len(prefix):], b)] = ""
			failed++
		}
		if b.OtherKey != "" {
			c.wantKeys[bookings.OtherKeyRow(j.Uid, row[len(prefix):], b.OtherKey)] = ""
		}
		return true
	})
	first, _ := load.FirstBooking(c.kv, records.WaitingBookings, j.Uid)
	c.must(j.Bookings == waiting && j.BookingsDone == done && j.BookedNs == first,
		"job %q has %d waiting bookings from %d on, and %d done; it counts others", j.Name, waiting, first, done)
	c.must(j.BookingsFailed == failed, "job %q has %d failed bookings, and counts %d", j.Name, failed, j.BookingsFailed)
	c.must(j.BookingsHeld == held, "job %q has %d held bookings, and counts %d", j.Name, held, j.BookingsHeld)
	m := txn.StoredBookingMarks(j)
	c.must(m == txn.BookingMarksOf(c.kv, j, c.state.Definition(c.kv, j.Uid, j.Version)),
		"job %q has the wrong positions for its bookings: %+v", j.Name, m)
	for key, at := range map[string]int64{
		records.BookingWakes.Key(m.Wake, j.Uid):     m.Wake,
		records.OldestDone.Key(m.OldestDone, j.Uid): m.OldestDone,
		records.DoneCounts.Key(m.Done, j.Uid):       m.Done,
	} {
		if at != 0 {
			c.wantKeys[key] = ""
		}
	}
}

// checkUndone checks that j counts its records of undone work correctly, and expects their keys. Every execution that
// the history keeps for a later repair must be named by one of these records.
func (c *checker) checkUndone(j *orrerypb.JobState) {
	all, named := load.Records(c.kv, records.Undone.Of(j.Uid)), map[uint64]bool{}
	for _, r := range all {
		u := records.Load[orrerypb.Undone](c.kv, r.Key)
		c.wantKeys[records.Undone.Key(j.Uid, owed.WorkKeyOf(u))] = ""
		c.wantKeys[owed.UndoneAgeKey(j.Uid, u)] = ""
		named[u.Execution] = true
	}
	c.must(j.Undone == uint64(len(all)),
		"job %q has %d records of undone work, and counts %d", j.Name, len(all), j.Undone)
	c.must(j.Undone == 0 || !j.Deleted, "job %q cannot have undone work", j.Name)
	for _, space := range []records.ByOwner{records.Runs, records.Skips, records.RunsAside, records.SkipsAside} {
		for _, r := range load.Records(c.kv, space.Of(j.Uid)) {
			c.must(r.Value != facts.KeptForRepair || named[records.LastNumber(r.Key)],
				"%s is kept for no undone work", r.Key)
		}
	}
}

// checkJobIndex rebuilds the in-memory index of jobs from the job records, and compares the result with the index that
// the state has maintained incrementally.
func (c *checker) checkJobIndex() {
	var want cache.JobIndex
	for _, j := range c.jobs {
		want.Update(c.kv, j)
	}
	is := &c.state.JobIndex
	for name, sets := range map[string][2][]uint64{
		"disabled": {is.Disabled.Keys(), want.Disabled.Keys()},
		"failing":  {is.Failing.Keys(), want.Failing.Keys()},
		"holding":  {is.HasHeldBookings.Keys(), want.HasHeldBookings.Keys()},
		"unsure":   {is.MaybeUnplaced.Keys(), want.MaybeUnplaced.Keys()},
	} {
		c.must(slices.Equal(sets[0], sets[1]), "the index of %s jobs has %v, want %v", name, sets[0], sets[1])
	}
	c.must(slices.Equal(is.OnBoot.Keys(), want.OnBoot.Keys()), "the index of jobs that run at boot is stale")
	is.Rows.Each(false, func(uid uint64, row *cache.JobRow) bool {
		wanted := want.Rows.Get(uid)
		c.must(
			row.State == wanted.State && row.Definition == wanted.Definition &&
				row.TimingHash == wanted.TimingHash && row.ScopeName() == wanted.ScopeName(),
			"job %d has a stale row",
			uid,
		)
		want.Rows.Set(uid, cache.JobRow{})
		return true
	})
	c.must(want.Rows.Blocks.Len() == 0, "some jobs have no row")
}
