package store

import (
	"github.com/tidwall/btree"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// jobIndex indexes jobs by their properties, so that lists examine few of them. It is derived
// from the records.
type jobIndex struct {
	disabled      btree.Set[uint64]
	failing       btree.Set[uint64]      // the last run failed or was lost
	hasFailed     btree.Set[uint64]      // any run did
	troubled      btree.Set[uint64]      // it has had a problem since its last success, or has bookings that failed
	maybeUnplaced btree.Set[uint64]      // the latest due time may have found no member
	strayPinged   btree.Set[uint64]      // a run elsewhere was reported while members ran the job
	early         btree.Set[uint64]      // it has early runs, or had them a day ago
	searchable    map[uint64]*searchable // filled by searches; missing ones are looked up
	streaks       streaks

	scopes  map[uint64]string // of the jobs that have one and are not deleted
	inScope map[string]int    // their number
}

// update updates the index after a job was written.
func (f *jobIndex) update(j *orrerypb.JobState) {
	setMembership(&f.disabled, j.Uid, j.Disabled && !j.Deleted)
	setMembership(&f.failing, j.Uid, isFailure(j.LastOutcome) && !j.Deleted)
	setMembership(&f.hasFailed, j.Uid, j.LastFailure != 0 && !j.Deleted)
	setMembership(&f.troubled, j.Uid, (TroubleOf(j) != 0 || j.PausedAfter || j.BookingsFailed > 0) && !j.Deleted)
	setMembership(&f.maybeUnplaced, j.Uid, (j.Open > 0 || j.LastSkipNs > max(j.LastSuccessNs, j.LastErrorNs)) && !j.Deleted)
	setMembership(&f.strayPinged, j.Uid, j.StrayPingNs != 0 && !j.Deleted)
	setMembership(&f.early, j.Uid, len(j.Early) > 0 && !j.Deleted)
	if !isFailure(j.LastOutcome) || j.Deleted {
		delete(f.streaks.of, j.Uid)
	}
	if j.Deleted {
		delete(f.searchable, j.Uid)
	}
	f.setScope(j.Uid, ifElse(j.Deleted, "", j.Scope))
}

func (f *jobIndex) setScope(uid uint64, scope string) {
	former := f.scopes[uid]
	if former == scope {
		return
	}
	if f.scopes == nil {
		f.scopes, f.inScope = map[uint64]string{}, map[string]int{}
	}
	delete(f.scopes, uid)
	if f.inScope[former]--; f.inScope[former] <= 0 {
		delete(f.inScope, former)
	}
	if scope != "" {
		f.scopes[uid] = scope
		f.inScope[scope]++
	}
}

func setMembership(to *btree.Set[uint64], uid uint64, member bool) {
	if member {
		to.Insert(uid)
	} else {
		to.Delete(uid)
	}
}
