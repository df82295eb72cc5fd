package owed

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run for its own date or with its own values is owed: no run for other work makes it needless. That is decided
// when it is created. Repairs and the jobs after it inherit the answer. undone.go keeps what such runs leave.

// Mark decides whether a new execution is owed. It must have its date, values and booking, and what it inherits.
func Mark(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !tx.Has(feature.Owed) {
		return
	}
	if x.Root == x.Id {
		x.Subject = subjectOf(x)
	}
	x.OwnDate = x.OwnDate || x.Backfill != 0
	x.Owed = x.Owed || x.OwnDate || x.Subject != 0 || (x.Date != 0 && IsDated(tx, j)) || passesItems(tx, j)
}

// WorkSource is an execution, or the decision to run a job after one.
type WorkSource interface {
	GetOwed() bool
	GetSubject() uint64
	GetOwnDate() bool
	GetPartOfList() bool
}

// InheritWork makes an execution stand for the work of another. The caller sets the date.
func InheritWork(x *txn.Execution, from WorkSource) {
	x.Owed = from.GetOwed()
	x.Subject = from.GetSubject()
	x.OwnDate = from.GetOwnDate()
	x.PartOfList = from.GetPartOfList()
}

// IsDated reports whether each date of a job counts: it, or a job after it, has for_date, finish_by or a waiter.
func IsDated(tx *txn.Tx, j *txn.Job) bool {
	if j.Deleted {
		return false
	}
	if _, linked := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !linked {
		return namesDates(j)
	}
	return slices.ContainsFunc(tx.Descendants(j, load.EdgeNeeds), func(uid uint64) bool {
		after := tx.Job(uid)
		return namesDates(after) || len(load.LinkedIDs(tx.KV, after.Name, load.EdgeWaits)) > 0
	})
}

func namesDates(j *txn.Job) bool { return j.Def.Job.ForDate.Shift() != 0 || j.Def.Job.FinishBy != "" }

// subjectOf returns a digest of the key of a root's booking, or else of its chosen items and its given values that are
// not the defaults. It is 0 if there are none. A secret value is sealed differently each time, so it equals no other.
func subjectOf(x *txn.Execution) uint64 {
	if x.Booking != "" {
		return bookingSubject(x.Booking)
	}
	own := chosenWork(x)
	if x.Given == nil && own == nil {
		return 0
	}
	for _, name := range slices.Sorted(maps.Keys(x.Given.GetPlain())) {
		value, usual := x.Given.Plain[name], x.Def.Job.Params[name].Default
		if usual == nil || *usual != value {
			own = fmt.Appendf(own, "%x=%x,", name, value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.Given.GetSealed())) {
		own = fmt.Appendf(own, "%x:%x,", name, x.Given.Sealed[name])
	}
	if own == nil {
		return 0
	}
	return DigestOf(own)
}

// correctedSubject returns the subject that the repair of a first run has by its own values, which a person may have
// changed. For any other execution, or without such values, it returns its subject.
func correctedSubject(x *txn.Execution) uint64 {
	if x.Repairs == 0 || len(x.Parents) > 0 || x.RepairsBooking != "" || x.Def == nil {
		return x.Subject
	}
	if x.SharedGiven != nil || x.PartOfList { // not all items had these values
		return x.Subject
	}
	return cmp.Or(subjectOf(x), x.Subject)
}

func bookingSubject(key string) uint64 { return DigestOf([]byte("booking " + key)) }

// DigestOf never returns 0.
func DigestOf(text []byte) uint64 {
	sum := sha256.Sum256(text)
	return max(1, binary.BigEndian.Uint64(sum[:]))
}
