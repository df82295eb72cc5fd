package cache

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Streaks tracks since when and how often each failing job has failed in a row. A history may be
// shorter than that. Like [EndCounts], it is derived from the entries applied by this server and is not
// part of the state: for the time before a snapshot, only the histories are available.
type Streaks struct {
	Of    map[uint64]Streak // by uid, of failing jobs only
	Fresh []Failure         // of the entry that is being applied, which may be rolled back
}

type Streak struct {
	Since    int64 // when the first failure ended
	Failures uint64
	Cut      bool // there may be earlier failures
}

type Failure struct {
	UID   uint64
	At    int64
	First bool // the run before it did not fail
	Void  bool // it takes the latest one back
}

// Add adds a failure, which counts once its entry is applied.
func (s *Streaks) Add(f Failure) { s.Fresh = append(s.Fresh, f) }

// Settle counts the failures of an entry that was applied.
func (s *Streaks) Settle(jobs *JobIndex) {
	for _, f := range s.Fresh {
		if !jobs.Failing.Contains(f.UID) {
			continue // it succeeded or was deleted later in the entry
		}
		now, known := s.Of[f.UID]
		if f.Void {
			if now.Failures > 0 {
				now.Failures--
				s.set(f.UID, now)
			}
			continue
		}
		if f.First || !known {
			now = Streak{Since: f.At, Cut: !f.First}
		}
		now.Failures++
		s.set(f.UID, now)
	}
	s.Fresh = s.Fresh[:0]
}

func (s *Streaks) set(uid uint64, to Streak) {
	if s.Of == nil {
		s.Of = map[uint64]Streak{}
	}
	s.Of[uid] = to
}

// Recall reads the streak of a failing job from its history, after a snapshot was restored.
func (s *Streaks) Recall(t *kv.Tx, j *orrerypb.JobState) {
	found := Streak{Since: j.LastErrorNs, Cut: true}
	t.ScanDown(records.Runs.Of(j.Uid), "", func(key, _ string) bool {
		x, _ := t.Get(records.Executions.Key(records.LastNumber(key)))
		switch outcome := uint32(peek.Number(x, field.ExecutionOutcome)); {
		case facts.IsFailure(outcome):
			found.Since = min(found.Since, int64(peek.Number(x, field.ExecutionClosed)))
			found.Failures++
		case orrery.Outcome(outcome) != orrery.OutcomeSkipped:
			found.Cut = false
		}
		return found.Cut
	})
	found.Failures = max(found.Failures, 1)
	found.Cut = found.Cut && found.Failures < j.ErrorCount
	s.set(j.Uid, found)
}
