package store

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A booking that waits in a backup may have run since, and so may a file or message that the backup has never heard of.
// The replaced state and the archive are the witnesses. What they have seen run does not run again, and what they
// cannot vouch for is held.

// bookingID identifies a booking in the restored state.
type bookingID struct {
	uid uint64
	key string
}

// certainty is what is known of a booking that waits.
type certainty int

const (
	unknown     certainty = iota // it may have run if its time has come
	stillWaits                   // the replaced state has not started it
	interrupted                  // it had an open execution in the backup
	retried                      // it had failed, and the end of its retry is not known
	rebooked                     // its time or its values have changed since
	cancelled
	discarded // an earlier restore had held it
)

func (c backupTransaction) nameBooking(effect restore.Effect, job, key string, reason restore.Reason) {
	c.plan.Add(restore.Change{Effect: effect, Kind: restore.KindBooking, Job: job, Reason: reason}, key)
}

// endedBooking is a booking that a witness has seen end, or start, since the backup.
type endedBooking struct {
	bookingID
	reason restore.Reason
}

// noteEnded notes a booking for the plan. It is named later, as a retry may yet make it wait again.
func (c backupTransaction) noteEnded(uid uint64, key string, reason restore.Reason) {
	c.ended = append(c.ended, endedBooking{bookingID{uid, key}, reason})
}

// nameEnded names each booking once that has ended for good.
func (c backupTransaction) nameEnded() {
	named := map[bookingID]bool{}
	for _, b := range c.ended {
		if j := c.job(b.uid); j != nil && !named[b.bookingID] && !isWaiting(loadBooking(c.Tx, b.uid, b.key)) {
			named[b.bookingID] = true
			c.nameBooking(restore.Skip, j.Name, b.key, b.reason)
		}
	}
}

// settleBookings decides about all bookings, once the executions are settled.
func (c backupTransaction) settleBookings() {
	if !c.Has(feature.Bookings) {
		return
	}
	for _, uid := range slices.Sorted(maps.Keys(c.as.Work.jobs)) {
		if replaced := c.as.Work.jobs[uid]; len(replaced.bookings) > 0 && !replaced.deleted {
			c.learnFromJob(replaced)
		}
	}
	c.learnFromEnds()
	c.learnFromAudit()
	c.learnFromRetries()
	c.nameEnded()
	var waiting []bookingID
	for _, index := range []records.ByOwnerAndTime{records.WaitingBookings, records.HeldBookings} {
		c.Tx.Scan(index.Prefix, "", func(row, _ string) bool {
			uid, _, key := index.Split(row)
			waiting = append(waiting, bookingID{uid, key})
			return true
		})
	}
	for _, id := range waiting {
		if j := c.job(id.uid); !j.Deleted {
			c.settleBooking(j, id.key)
		}
	}
}

// waitAgain takes a booking back to before its run x. Items that have succeeded there will not run again.
func (c backupTransaction) waitAgain(j *job, key string, b *orrerypb.Booking, x *orrerypb.ExecutionRecord) {
	c.setBooking(j, key, &orrerypb.Booking{
		AtNs: cmp.Or(x.DueNs, c.At), Values: x.Given, Continues: ifElse(c.runOf(j, key, b) != nil, x.Id, 0),
		Dated: b.Dated, Date: b.Date, Source: b.Source, Member: b.Member,
		SeenBy: b.SeenBy, Author: b.Author, Body: b.Body,
	})
}

// learnFromEnds takes the keys of the runs that have ended since the backup, also under a job that was deleted.
func (c backupTransaction) learnFromEnds() {
	jobs := restore.JobsIn(c.evidence)
	for _, uid := range slices.Sorted(maps.Keys(jobs)) {
		j := c.witnessedJob(uid, jobs[uid])
		for _, key := range slices.Sorted(maps.Keys(jobs[uid].Bookings)) {
			switch {
			case j == nil && c.plan.Own && c.as.Work.jobs[uid] != nil: // learnFromJob has named it
			case j == nil:
				c.nameBooking(restore.Drop, jobs[uid].Name, key, restore.HasRun)
			case c.bookings[bookingID{j.Uid, key}] != stillWaits || !c.sawAll(): // or it is a new use of the key
				c.learnRun(j, key, protobuf.CloneOf(jobs[uid].Bookings[key]), true)
			}
		}
	}
}

// witnessedJob returns the job of the backup that a witness has under a uid, or else the one with its name, or nil.
func (c backupTransaction) witnessedJob(uid uint64, seen *restore.JobEvidence) *job {
	if j := c.job(uid); j != nil && !j.Deleted {
		return j
	}
	return c.jobNamed(seen.Name)
}

// counterpart returns the job of the backup that a job of the replaced state is, or else one with its name, or nil.
func (c backupTransaction) counterpart(replaced *replacedJob) *job {
	if j := c.job(replaced.uid); j != nil && c.plan.Own && c.as.Work.isSame(c.Tx, j.JobState) {
		return j
	}
	for _, name := range replaced.names {
		if j := c.jobNamed(name); j != nil {
			return j
		}
	}
	return nil
}

// learnFromJob takes the bookings of a job of the replaced state. Those that wait there only continue in their own
// cluster.
func (c backupTransaction) learnFromJob(replaced *replacedJob) {
	if c.Knob("restore-forgets-keys") {
		return
	}
	j := c.counterpart(replaced)
	for _, row := range replaced.bookings {
		b := new(orrerypb.Booking)
		records.Decode(row.value, b)
		switch {
		case isWaiting(b) && (j == nil || !c.plan.Own):
			c.nameBooking(restore.Drop, replaced.names[0], row.key, "")
		case j == nil && b.Execution != 0:
			c.nameBooking(restore.Drop, replaced.names[0], row.key, restore.HasRun)
		case j == nil, c.bookings[bookingID{j.Uid, row.key}] == stillWaits:
		case isWaiting(b):
			former := loadBooking(c.Tx, j.Uid, row.key)
			if isWaiting(former) || (former == nil && c.makeSpaceForBooking()) {
				c.setBooking(j, row.key, b)
				c.bookings[bookingID{j.Uid, row.key}] = stillWaits
			}
		default:
			c.learnRun(j, row.key, b, c.plan.Own)
		}
	}
}

// learnRun records a booking as a witness has seen it after it had started. If the witness continues the history of the
// backup, its later run replaces an earlier one, such as a failure that was retried since.
func (c backupTransaction) learnRun(j *job, key string, b *orrerypb.Booking, continues bool) {
	former := loadBooking(c.Tx, j.Uid, key)
	switch {
	case former == nil && !c.makeSpaceForBooking():
		return
	case former == nil, isWaiting(former):
		c.noteEnded(j.Uid, key, ifElse(b.Execution != 0, restore.HasRun, restore.Cancelled))
	case former.Outcome == 0, !continues, b.Execution < former.Execution:
		return
	case b.Execution == former.Execution && b.Outcome != uint32(orrery.OutcomeSucceeded): // or its loss was taken back
		return
	}
	if b.Outcome == 0 { // its run was not carried over
		b.AtNs = c.At
		b.Outcome = uint32(orrery.OutcomeLost)
		b.Reason = string(orrery.ReasonRestored)
	}
	if isFailure(b.Outcome) && b.DueNs == 0 && isWaiting(former) && c.Has(feature.BookingRetries) {
		b.DueNs = former.AtNs
		b.Values = former.Values
		b.Scope = j.Scope
	}
	c.setBooking(j, key, b)
}

// learnFromAudit notes what users have done to bookings since the backup. A booking that only the audit log has is
// lost.
func (c backupTransaction) learnFromAudit() {
	type name struct{ job, key string }
	effects := map[string]certainty{
		ActionBookJob: rebooked, ActionCancelBooking: cancelled, restore.ActionDiscard: discarded,
	}
	last, order := map[name]certainty{}, []name(nil)
	for _, row := range restore.AuditIn(c.evidence) {
		known := effects[row.Action]
		if known == unknown || strings.HasPrefix(row.About, aboutAllHeld) {
			continue
		}
		if _, seen := last[name{row.Job, row.About}]; !seen {
			order = append(order, name{row.Job, row.About})
		}
		last[name{row.Job, row.About}] = known
	}
	for _, n := range order {
		switch j := c.jobNamed(n.job); {
		case j == nil:
		case loadBooking(c.Tx, j.Uid, n.key) == nil && last[n] == rebooked:
			c.nameBooking(restore.Drop, j.Name, n.key, restore.Since)
		case last[n] == discarded:
			discard := &orrerypb.Booking{
				AtNs: c.At, Outcome: uint32(orrery.OutcomeCancelled), Reason: string(orrery.ReasonUser),
				Continues: loadBooking(c.Tx, j.Uid, n.key).GetContinues(),
			}
			c.learnRun(j, n.key, discard, false)
		case c.bookings[bookingID{j.Uid, n.key}] != stillWaits:
			c.bookings[bookingID{j.Uid, n.key}] = last[n]
		}
	}
}

// learnFromRetries finds the failures that were retried since the backup, with an end that no witness knows. Such a
// retry is recorded as lost or, for a booking, as interrupted, so that the booking is held.
func (c backupTransaction) learnFromRetries() {
	if !c.Has(feature.Restores) {
		return
	}
	for _, row := range restore.RetriesIn(c.evidence) {
		x := c.execution(row.Execution)
		if x == nil && row.About != "" { // its booking may outlive it
			x, _ = c.transaction.lastRun(&orrerypb.Repair{Job: row.Job, Booking: row.About})
		}
		if x == nil || x.Id != row.Execution || !isFailure(x.Outcome) || x.RepairedBy != 0 || c.job(x.Uid).Deleted {
			continue
		}
		switch key, b := c.bookingOf(x); {
		case key == "":
			c.nameExecution(restore.Drop, x.ExecutionRecord, restore.Retried)
			c.close(c.newRepair(x), orrery.OutcomeLost, orrery.ReasonRestored)
		case b != nil:
			repair := c.newRepair(x)
			_, b = c.bookingOf(repair)
			c.stopAttempts(repair, orrery.ReasonRestored)
			c.waitAgain(c.job(x.Uid), key, b, repair.ExecutionRecord)
			c.bookings[bookingID{x.Uid, key}] = retried
		}
	}
}

// settleBooking decides about a booking that waits, and of which no run is known.
func (c backupTransaction) settleBooking(j *job, key string) {
	b, known := loadBooking(c.Tx, j.Uid, key), c.bookings[bookingID{j.Uid, key}]
	reason := map[certainty]restore.Reason{rebooked: restore.Rebooked, retried: restore.Retried}[known]
	if known != cancelled && !c.opensValues(b.Values) {
		c.nameBooking(restore.Unreadable, j.Name, key, "")
	}
	switch {
	case known == cancelled:
		c.withdrawBooking(j, key, b)
		c.nameBooking(restore.Skip, j.Name, key, restore.Cancelled)
	case known == stillWaits && !b.Held && (c.sawAll() || b.AtNs > c.At):
		c.nameBooking(restore.Run, j.Name, key, restore.StillWaits)
	case known == unknown && !b.Held && b.AtNs > c.At:
		c.nameBooking(restore.Run, j.Name, key, restore.NotDue)
	case c.holdsDoubtful():
		b.Held = true
		c.setBooking(j, key, ifElse(c.Knob("restore-drops-held"), nil, b))
		c.nameBooking(restore.Hold, j.Name, key, reason)
	default:
		if b.Held {
			c.releaseBooking(j, key, b, c.At)
		}
		c.nameBooking(restore.Run, j.Name, key, reason)
	}
}

// opensValues reports whether the cluster can decrypt all secret values.
func (c backupTransaction) opensValues(values *orrerypb.Values) bool {
	for name, sealed := range values.GetSealed() {
		if opens := c.as.With.Opens; opens != nil && !opens(orrery.SealedName(name), sealed) {
			return false
		}
	}
	return true
}

// holdsDoubtful reports whether work that may have run is held. Until all servers are upgraded, it cannot be.
func (c backupTransaction) holdsDoubtful() bool {
	return c.as.SkipMissed && c.Has(feature.Restores) && !c.Knob("restore-holds-nothing")
}

// supersedeRuns keeps the runs from being repaired whose bookings have had another since the backup, with an id above
// last. That happens if an earlier restore has held them, and a person has released them.
func (c backupTransaction) supersedeRuns(last uint64) {
	var unsuccessful []uint64
	c.Tx.Scan(records.Executions.Prefix, "", func(key, x string) bool {
		if peek.Number(x, executionOutcome) > uint64(orrery.OutcomeSucceeded) {
			unsuccessful = append(unsuccessful, records.LastNumber(key))
		}
		return true
	})
	for _, id := range unsuccessful {
		x := c.execution(id)
		key := BookingKeyOf(x.ExecutionRecord)
		if key == "" || x.RepairedBy != 0 || isWithdrawn(x.ExecutionRecord) {
			continue
		}
		b := loadBooking(c.Tx, x.Uid, key)
		if latest := max(b.GetExecution(), b.GetContinues()); latest > max(id, last) {
			c.supersede(x, latest)
		}
	}
}
