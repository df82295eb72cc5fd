package cache

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Streaks tracks each failing job's streak: how many times in a row the job has failed, and since when. The job's
// stored history may be too short to tell, so the streaks are counted as this server applies log entries. For the time
// before a snapshot, only the failures that are still in the history are known.
type Streaks struct {
	ByJob   map[uint64]Streak // the consecutive failures of each failing job, by the job's uid
	Pending []Failure         // the changes of the log entry being applied, which may still be rolled back
}

// Streak describes a job's consecutive failed or lost runs, up to its latest run.
type Streak struct {
	Since      int64 // when the first of the runs ended, in Unix nanoseconds
	Failures   uint64
	Incomplete bool // the job may have begun to fail earlier than this server knows
}

// Failure is a pending update to a job's count of consecutive failures. It adds one failed run to the job with the
// given UID or, if TakeBack is set, subtracts one.
type Failure struct {
	UID      uint64
	At       int64 // when the failed run ended, in Unix nanoseconds
	First    bool  // the job's previous run did not fail, so the count starts again
	TakeBack bool  // subtract the latest failure instead, because its execution was reopened
}

// Add notes a failure. The failure is not counted until [Streaks.Commit] is called.
func (s *Streaks) Add(f Failure) { s.Pending = append(s.Pending, f) }

// Commit counts the failures that [Streaks.Add] has noted. Call it after a log entry has been applied and the job index
// has been updated.
func (s *Streaks) Commit(jobs *JobIndex) {
	for _, f := range s.Pending {
		if !jobs.Failing.Contains(f.UID) {
			continue // the job succeeded or was deleted later in the entry
		}
		streak, known := s.ByJob[f.UID]
		if f.TakeBack {
			if streak.Failures > 0 {
				streak.Failures--
				s.set(f.UID, streak)
			}
			continue
		}
		if f.First || !known {
			streak = Streak{Since: f.At, Incomplete: !f.First}
		}
		streak.Failures++
		s.set(f.UID, streak)
	}
	s.Pending = s.Pending[:0]
}

// AddFromSnapshot recounts the consecutive failures of a failing job from the job's history, after a snapshot was
// restored.
func (s *Streaks) AddFromSnapshot(t *kv.Tx, j *orrerypb.JobState) {
	found := Streak{Since: j.LastErrorNs, Incomplete: true}
	t.ScanDown(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		x, _ := t.Get(records.Executions.Key(records.LastNumber(key)))
		switch outcome := uint32(peek.Number(x, field.ExecutionOutcome)); {
		case facts.IsFailure(outcome):
			found.Since = min(found.Since, int64(peek.Number(x, field.ExecutionClosed)))
			found.Failures++
		case execution.Outcome(outcome) != execution.OutcomeSkipped:
			found.Incomplete = false
		}
		return found.Incomplete
	})
	found.Failures = max(found.Failures, 1)
	found.Incomplete = found.Incomplete && found.Failures < j.ErrorCount
	s.set(j.Uid, found)
}

func (s *Streaks) set(uid uint64, to Streak) {
	if s.ByJob == nil {
		s.ByJob = map[uint64]Streak{}
	}
	s.ByJob[uid] = to
}
