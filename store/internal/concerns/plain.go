package concerns

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// When a service is down, thousands of jobs fail in the same way, and an overview shows twenty of them. The others only
// need to be counted, which takes no decoding.
//
// A failure is plain if [inspection.checkTrouble] would make exactly one concern of it, of the kind "failed", which no
// other concern affects: nobody has acknowledged it, no member has caused it, and it belongs to no chain.

// plainFailure is a job with a plain failure.
type plainFailure struct {
	uid   uint64
	name  string
	since int64 // as in its concern
}

// leaveOutPlainFailures has checkTrouble pass over all plain failures except the limit latest ones, and returns the
// names of their jobs.
func (in *inspection) leaveOutPlainFailures(limit int) (names []string) {
	troubled := &in.State.JobIndex.Troubled
	if troubled.Len() <= limit {
		return nil
	}
	all := make([]plainFailure, 0, troubled.Len())
	troubled.Scan(func(uid uint64) bool {
		in.KV.Spend(kv.WorkOfVisit)
		if f, isPlain := in.plainFailureOf(uid); isPlain {
			all = append(all, f)
		}
		return true
	})
	slices.SortFunc(all, func(a, b plainFailure) int {
		return cmp.Or(cmp.Compare(b.since, a.since), cmp.Compare(a.uid, b.uid))
	})
	for _, f := range all[min(limit, len(all)):] {
		in.leftOut = append(in.leftOut, f.uid)
		names = append(names, f.name)
	}
	slices.Sort(in.leftOut)
	return names
}

// plainFailureOf reports whether the trouble of a job that the reader may see is a plain failure.
func (in *inspection) plainFailureOf(uid uint64) (f plainFailure, isPlain bool) {
	job := lazy.Job{Query: in.Query, UID: uid}
	hasOtherTrouble := peek.HasAny(job.Stored(), field.StateDisabled, field.StateLate, field.StatePausedAfter,
		field.StateBookingsFailed, field.StateAcknowledgement, field.StateUndoneDropped)
	if hasOtherTrouble || peek.Number(job.Stored(), field.StateUndone) != 1 || in.HidesJob(uid) {
		return f, false
	}
	if _, hasDependents := records.FirstID(in.KV, records.Edges.Of(job.Name())); hasDependents {
		return f, false
	}
	var undone string
	in.KV.Scan(records.Undone.Of(uid), "", func(_, value string) bool {
		undone = value
		return false
	})
	reason := execution.Reason(peek.Bytes(undone, field.UndoneReason))
	isSpecial := peek.HasAny(undone,
		field.UndoneMissed, field.UndoneBooking, field.UndoneChained, field.UndoneFormer, field.UndoneBehind)
	if isSpecial || (reason != execution.ReasonExit && reason != execution.ReasonTimeout) {
		return f, false
	}
	return plainFailure{uid, job.Name(), int64(peek.Number(undone, field.UndoneSince))}, true
}
