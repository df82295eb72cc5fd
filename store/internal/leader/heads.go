package leader

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/fired"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// NextDue is a job's first undecided due time, with what the leader needs to compute that time again.
type NextDue struct {
	*defs.Definition           // the job's current version
	Head             time.Time // the first undecided due time; zero if there is none
	Last             time.Time // the latest due time that was fired or skipped; zero if there is none
	Moved            bool      // Head was moved since Last was decided

	// LastDate is the date of the latest due time that has run, is about to run, or was skipped by "orrery job skip".
	// Only [NextDues] sets it, and only for a job in the cluster's time zone whose history has that run. Otherwise it is 0.
	LastDate schedule.Date

	// State is the input for [defs.Catalog.Timeline]. It is nil if the cluster has never had a named definition, such
	// as a calendar or a pause, unless Last is in the future, or a due time after Last has fired.
	State *orrerypb.JobState
}

func nextDue(s *txn.State, t *kv.Tx, j *orrerypb.JobState) NextDue {
	d := NextDue{
		Definition: s.WithSchedule(t, j.Uid, j.Version),
		Head:       wire.Time(j.NextNs),
		Last:       wire.Time(j.LastDecidedNs),
		Moved:      j.MovedNs == j.NextNs,
	}
	if s.Catalog != nil || j.LastDecidedNs > s.Meta.LastAtNs || fired.Spans(j.Fired).Last() > j.LastDecidedNs {
		d.State = j
	}
	return d
}

// NextDues pages through all jobs, so that the leader can compute their next due times again. It examines up to limit
// jobs with uids greater than after. It returns the jobs that have or should have a next due time, that a pause holds,
// or that have decided a due time which is still in the future. last is the value of after for the next page, or 0 at
// the end.
func NextDues(s *txn.State, after job.UID, limit int) (found []NextDue, last job.UID) {
	examined := 0
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Jobs.Prefix, records.Jobs.Key(uint64(after)+1), func(key, value string) bool {
			j := new(orrerypb.JobState)
			records.Decode(value, j)
			isAhead := j.LastDecidedNs > s.Meta.LastAtNs && !j.Deleted && !j.Over
			if facts.NextDue(j) != 0 || j.PausedBy != "" || isAhead || (facts.IsEnabled(j) && lacksHead(s, t, j)) {
				d := nextDue(s, t, j)
				if d.Job.Timezone == "" && j.LastDecidedNs != 0 && len(j.Early) == 0 {
					d.LastDate = max(lastDateRun(t, j.Uid), defs.DateSkippedByHand(s.Catalog, d.Definition, d.Last))
				}
				found = append(found, d)
			}
			examined, last = examined+1, job.UID(j.Uid)
			return examined < limit
		})
	})
	if examined < limit {
		last = 0
	}
	return found, last
}

// lastDateRun returns the date of a job's latest execution for a due time that is open or has started, or that a
// manual run has replaced. It returns 0 if there is none.
func lastDateRun(t *kv.Tx, uid uint64) schedule.Date {
	ids := append(load.OpenIDs(t, uid), load.RecentClosedIDs(t, uid)...)
	slices.Sort(ids)
	for _, id := range slices.Backward(ids) {
		x := load.Execution(t, id)
		hasRun := x.Outcome == uint32(execution.OutcomeNone) || work.HasStarted(x) || x.TakenOverBy != 0
		if work.IsForDueTime(x) && hasRun {
			return schedule.Date(x.Date)
		}
	}
	return 0
}

// lacksHead reports whether the schedule of a job without a head still has a due time in the future. This happens if a
// job for 12:00 was written while the clock wrongly showed 13:00, and the clock was then set back to 11:00.
func lacksHead(s *txn.State, t *kv.Tx, j *orrerypb.JobState) bool {
	schedule := s.WithSchedule(t, j.Uid, j.Version).Schedule
	return schedule != nil && !schedule.Next(wire.Time(s.Meta.LastAtNs)).IsZero()
}

// FollowsZones reports whether the next due times of all jobs were computed with the given release of the time zone
// database, and nothing has asked since for them to be recomputed.
func FollowsZones(s *txn.State, release string) bool {
	meta := s.Meta
	return meta.GetZones() == release && meta.GetHeadsWanted() == 0
}

// Walk is one page of the jobs whose next due times must be computed again, because a named definition that affects
// them, such as a calendar or a pause, has changed.
type Walk struct {
	Ref  string    // the kind and name of the changed definition, as the command MoveDue takes them
	Jobs []NextDue // the jobs of the page, except jobs that are disabled or will never run again
	Last uint64    // the highest uid on the page; 0 on the final page
}

// NextWalk returns the next page of up to limit jobs that a changed calendar or pause affects, or nil if no change is
// pending. Changed pauses come first, because the jobs that they held are already due.
func NextWalk(s *txn.State, limit int) (page *Walk) {
	if s.KV.Count(records.Walks.Prefix) == 0 {
		return nil
	}
	s.KV.View(func(t *kv.Tx) {
		var uids []uint64
		t.ScanDown(records.Walks.Prefix, "", func(key, value string) bool {
			page = &Walk{Ref: records.Walks.Name(key)}
			uids = load.UsersAfter(t, page.Ref, records.ParseNumber(value), limit)
			return false
		})
		for _, uid := range uids {
			if j := load.Job(t, uid); facts.IsEnabled(j) {
				page.Jobs = append(page.Jobs, nextDue(s, t, j))
			}
		}
		if len(uids) == limit {
			page.Last = uids[limit-1]
		}
	})
	return page
}
