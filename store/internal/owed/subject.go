package owed

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// subjectOf computes the subject of the first execution of a chain. That is a digest of its booking key if it has one,
// and otherwise of its chosen items and of the given values that differ from the defaults. The result is 0 if there is
// nothing to digest. A secret is encrypted differently each time, so two runs that were each given a secret never
// share a subject.
func subjectOf(x *txn.Execution) uint64 {
	if x.Booking != "" {
		return bookingSubject(x.Booking)
	}
	text := encodeChosenItems(x)
	if x.Given == nil && text == nil {
		return 0
	}
	for _, name := range slices.Sorted(maps.Keys(x.Given.GetPlain())) {
		value, usual := x.Given.Plain[name], x.Def.Job.Params[name].Default
		if usual == nil || *usual != value {
			text = fmt.Appendf(text, "%x=%x,", name, value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.Given.GetSealed())) {
		text = fmt.Appendf(text, "%x:%x,", name, x.Given.Sealed[name])
	}
	if text == nil {
		return 0
	}
	return DigestOf(text)
}

// inputOf returns a digest of the values that an execution's command gets, from whichever source. It leaves out the
// parameter with the list of items. The result is 0 if nothing is left, or if the values are unknown.
func inputOf(x *txn.Execution) uint64 {
	if x.Def == nil {
		return 0
	}
	resolved, _ := values.Of(&x.Def.Job, x.ExecutionRecord) // no command has got values that do not fit
	return digestOfValues(&x.Def.Job, resolved)
}

// inputOfItem is like [inputOf] for one item of the closed execution x, and includes the item's own values. The result is
// 0 if the item has no slot in x.
func inputOfItem(x *txn.Execution, row *orrerypb.ItemRow) uint64 {
	slot := items.SlotOf(x.ExecutionRecord, row)
	if x.Def == nil || slot == nil {
		return 0
	}
	resolved, err := values.OfSlot(&x.Def.Job, x.ExecutionRecord, slot.Item)
	if err != nil {
		return 0
	}
	return digestOfValues(&x.Def.Job, resolved)
}

// digestOfValues returns a digest of the values for a job, without its list of items, or 0 if there are no others.
func digestOfValues(j *job.Job, resolved job.Values) uint64 {
	list, _, _ := strings.Cut(j.Each.From, ".")
	var text []byte
	for _, v := range resolved {
		if v.Name != list {
			text = fmt.Appendf(text, "%x=%x:%x,", v.Name, v.Text, v.Sealed)
		}
	}
	if text == nil {
		return 0
	}
	return DigestOf(text)
}

// correctedSubject returns the subject that a repair has by its own values, as opposed to the subject that it has
// inherited. If the run for customer=acne is retried with customer=acme, the repair's success settles the work of both
// subjects.
//
// The result is simply x.Subject unless x repairs the first run of a chain, is for no booking, and has values of its
// own.
func correctedSubject(x *txn.Execution) uint64 {
	if x.Repairs == 0 || len(x.Parents) > 0 || x.RepairsBooking != "" || x.Def == nil {
		return x.Subject
	}
	if x.SharedGiven != nil || x.PartOfList { // the repair's values applied to only some of the items
		return x.Subject
	}
	return cmp.Or(subjectOf(x), x.Subject)
}

// bookingSubject returns the subject of the runs for the booking with the given key.
func bookingSubject(key string) uint64 { return DigestOf([]byte("booking " + key)) }

// encodeChosenItems encodes the items or members to which a person has restricted a run, as input for the run's
// subject. Their order does not matter. The result is nil if the run is for the whole list.
func encodeChosenItems(x *txn.Execution) []byte {
	if !x.PartOfList {
		return nil
	}
	names := slices.Clone(x.Members)
	for _, item := range x.Rerun {
		names = append(names, item.Text)
	}
	return fmt.Appendf(nil, "%x;", DistinctNames(names))
}

// DigestOf returns the first 64 bits of the SHA-256 hash of text. It never returns 0, which stands for no subject.
func DigestOf(text []byte) uint64 {
	sum := sha256.Sum256(text)
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// DistinctNames returns names sorted, without empty names and duplicates. It overwrites its argument.
func DistinctNames(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}
