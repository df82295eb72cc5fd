package leader

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MinBurst is how many jobs make a burst if they are due at one instant.
const MinBurst = 32

// IsBurst reports whether at least [MinBurst] jobs are next due at exactly that instant.
func IsBurst(s *txn.State, at time.Time) bool {
	jobs := 0
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Of(at.UnixNano()), "", func(string, string) bool {
			jobs++
			return jobs < MinBurst
		})
	})
	return jobs == MinBurst
}

// DueAt returns up to limit jobs that are next due at exactly that instant, by uid, after the given one.
func DueAt(s *txn.State, at time.Time, after orrery.UID, limit int) (due []DueJob) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(
			records.Due.Of(at.UnixNano()),
			records.Due.Key(at.UnixNano(), uint64(after)+1),
			func(key, _ string) bool {
				if len(due) >= limit {
					return false
				}
				due = append(due, dueJob(s, t, records.LastNumber(key)))
				return true
			},
		)
	})
	return due
}
