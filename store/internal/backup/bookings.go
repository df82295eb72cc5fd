package backup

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
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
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
		if j := c.Job(b.uid); j != nil && !named[b.bookingID] && !bookings.IsWaiting(load.Booking(c.KV, b.uid, b.key)) {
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
		c.KV.Scan(index.Prefix, "", func(row, _ string) bool {
			uid, _, key := index.Split(row)
			waiting = append(waiting, bookingID{uid, key})
			return true
		})
	}
	for _, id := range waiting {
		if j := c.Job(id.uid); !j.Deleted {
			c.settleBooking(j, id.key)
		}
	}
}

// waitAgain takes a booking back to before its run x. Items that have succeeded there will not run again.
func (c backupTransaction) waitAgain(j *txn.Job, key string, b *orrerypb.Booking, x *orrerypb.ExecutionRecord) {
	bookings.Set(c.Tx, j, key, &orrerypb.Booking{
		AtNs: cmp.Or(x.DueNs, c.At), Values: x.Given, Continues: pick.If(bookings.LatestRun(c.Tx, j, key, b) != nil, x.Id, 0),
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
func (c backupTransaction) witnessedJob(uid uint64, seen *restore.JobEvidence) *txn.Job {
	if j := c.Job(uid); j != nil && !j.Deleted {
		return j
	}
	return c.JobNamed(seen.Name)
}

// counterpart returns the job of the backup that a job of the replaced state is, or else one with its name, or nil.
func (c backupTransaction) counterpart(replaced *replacedJob) *txn.Job {
	if j := c.Job(replaced.uid); j != nil && c.plan.Own && c.as.Work.isSame(c.KV, j.JobState) {
		return j
	}
	for _, name := range replaced.names {
		if j := c.JobNamed(name); j != nil {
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
		records.Decode(row.Value, b)
		switch {
		case bookings.IsWaiting(b) && (j == nil || !c.plan.Own):
			c.nameBooking(restore.Drop, replaced.names[0], row.Key, "")
		case j == nil && b.Execution != 0:
			c.nameBooking(restore.Drop, replaced.names[0], row.Key, restore.HasRun)
		case j == nil, c.bookings[bookingID{j.Uid, row.Key}] == stillWaits:
		case bookings.IsWaiting(b):
			former := load.Booking(c.KV, j.Uid, row.Key)
			if bookings.IsWaiting(former) || (former == nil && starts.MakeSpaceForBooking(c.Tx)) {
				bookings.Set(c.Tx, j, row.Key, b)
				c.bookings[bookingID{j.Uid, row.Key}] = stillWaits
			}
		default:
			c.learnRun(j, row.Key, b, c.plan.Own)
		}
	}
}

// learnRun records a booking as a witness has seen it after it had started. If the witness continues the history of the
// backup, its later run replaces an earlier one, such as a failure that was retried since.
func (c backupTransaction) learnRun(j *txn.Job, key string, b *orrerypb.Booking, continues bool) {
	former := load.Booking(c.KV, j.Uid, key)
	switch {
	case former == nil && !starts.MakeSpaceForBooking(c.Tx):
		return
	case former == nil, bookings.IsWaiting(former):
		c.noteEnded(j.Uid, key, pick.If(b.Execution != 0, restore.HasRun, restore.Cancelled))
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
	if facts.IsFailure(b.Outcome) && b.DueNs == 0 && bookings.IsWaiting(former) && c.Has(feature.BookingRetries) {
		b.DueNs = former.AtNs
		b.Values = former.Values
		b.Scope = j.Scope
	}
	bookings.Set(c.Tx, j, key, b)
}

// learnFromAudit notes what users have done to bookings since the backup. A booking that only the audit log has is
// lost.
func (c backupTransaction) learnFromAudit() {
	type name struct{ job, key string }
	effects := map[string]certainty{
		action.BookJob: rebooked, action.CancelBooking: cancelled, restore.ActionDiscard: discarded,
	}
	last, order := map[name]certainty{}, []name(nil)
	for _, row := range restore.AuditIn(c.evidence) {
		known := effects[row.Action]
		if known == unknown || strings.HasPrefix(row.About, starts.AboutAllHeld) {
			continue
		}
		if _, seen := last[name{row.Job, row.About}]; !seen {
			order = append(order, name{row.Job, row.About})
		}
		last[name{row.Job, row.About}] = known
	}
	for _, n := range order {
		switch j := c.JobNamed(n.job); {
		case j == nil:
		case load.Booking(c.KV, j.Uid, n.key) == nil && last[n] == rebooked:
			c.nameBooking(restore.Drop, j.Name, n.key, restore.Since)
		case last[n] == discarded:
			discard := &orrerypb.Booking{
				AtNs: c.At, Outcome: uint32(orrery.OutcomeCancelled), Reason: string(orrery.ReasonUser),
				Continues: load.Booking(c.KV, j.Uid, n.key).GetContinues(),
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
		x := c.Execution(row.Execution)
		if x == nil && row.About != "" { // its booking may outlive it
			x, _ = repairs.LastRunOfBooking(c.Tx, &orrerypb.Repair{Job: row.Job, Booking: row.About})
		}
		if x == nil || x.Id != row.Execution || !facts.IsFailure(x.Outcome) || x.RepairedBy != 0 || c.Job(x.Uid).Deleted {
			continue
		}
		switch key, b := bookings.OfRun(c.Tx, x); {
		case key == "":
			c.nameExecution(restore.Drop, x.ExecutionRecord, restore.Retried)
			life.Close(c.Tx, chains.NewRepair(c.Tx, x), orrery.OutcomeLost, orrery.ReasonRestored)
		case b != nil:
			repair := chains.NewRepair(c.Tx, x)
			_, b = bookings.OfRun(c.Tx, repair)
			life.StopAttempts(c.Tx, repair, orrery.ReasonRestored)
			c.waitAgain(c.Job(x.Uid), key, b, repair.ExecutionRecord)
			c.bookings[bookingID{x.Uid, key}] = retried
		}
	}
}

// settleBooking decides about a booking that waits, and of which no run is known.
func (c backupTransaction) settleBooking(j *txn.Job, key string) {
	b, known := load.Booking(c.KV, j.Uid, key), c.bookings[bookingID{j.Uid, key}]
	reason := map[certainty]restore.Reason{rebooked: restore.Rebooked, retried: restore.Retried}[known]
	if known != cancelled && !c.opensValues(b.Values) {
		c.nameBooking(restore.Unreadable, j.Name, key, "")
	}
	switch {
	case known == cancelled:
		starts.WithdrawBooking(c.Tx, j, key, b)
		c.nameBooking(restore.Skip, j.Name, key, restore.Cancelled)
	case known == stillWaits && !b.Held && (c.sawAll() || b.AtNs > c.At):
		c.nameBooking(restore.Run, j.Name, key, restore.StillWaits)
	case known == unknown && !b.Held && b.AtNs > c.At:
		c.nameBooking(restore.Run, j.Name, key, restore.NotDue)
	case c.holdsDoubtful():
		b.Held = true
		bookings.Set(c.Tx, j, key, pick.If(c.Knob("restore-drops-held"), nil, b))
		c.nameBooking(restore.Hold, j.Name, key, reason)
	default:
		if b.Held {
			starts.ReleaseBooking(c.Tx, j, key, b, c.At)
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
	c.KV.Scan(records.Executions.Prefix, "", func(key, x string) bool {
		if peek.Number(x, field.ExecutionOutcome) > uint64(orrery.OutcomeSucceeded) {
			unsuccessful = append(unsuccessful, records.LastNumber(key))
		}
		return true
	})
	for _, id := range unsuccessful {
		x := c.Execution(id)
		key := facts.BookingKeyOf(x.ExecutionRecord)
		if key == "" || x.RepairedBy != 0 || facts.IsWithdrawn(x.ExecutionRecord) {
			continue
		}
		b := load.Booking(c.KV, x.Uid, key)
		if latest := max(b.GetExecution(), b.GetContinues()); latest > max(id, last) {
			bookings.Supersede(c.Tx, x, latest)
		}
	}
}
