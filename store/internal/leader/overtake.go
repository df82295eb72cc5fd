package leader

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Yields reports whether the due times of a job are decided late while the servers are overloaded: it makes calls, and
// has no priority above the default. All other jobs overtake those.
func Yields(executor string, priority int) bool { return priority <= 0 && orrery.IsCall(executor) }

// DuePosition is a place in the order of due jobs. The zero value is before the first.
type DuePosition string

// Bounds of one search for jobs that overtake: about 10 ms, and a quarter of an entry.
const (
	overtakeExamines = 4096
	overtakeFinds    = orrery.MaxFires / 4
)

// Overtaking returns due jobs that do not yield, from behind both the first page of [Due] with that limit and a
// position. It examines a bounded number, and returns the position from which to go on.
func Overtaking(s *txn.State, now time.Time, limit int, from DuePosition) (due []DueJob, next DuePosition) {
	until, examined := now.UnixNano(), 0
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if records.Due.Time(key) <= until {
				limit, from = limit-1, max(from, DuePosition(key))
				return limit > 0
			}
			return false
		})
		next = from
		if limit > 0 {
			next = "" // the page has all that is due
			return
		}
		t.Scan(records.Due.Prefix, string(from)+"\x00", func(key, _ string) bool {
			if records.Due.Time(key) > until {
				return false
			}
			if uid := records.LastNumber(key); !yields(t, uid) {
				due = append(due, dueJob(s, t, uid))
			}
			next, examined = DuePosition(key), examined+1
			return examined < overtakeExamines && len(due) < overtakeFinds
		})
	})
	return due, next
}

func yields(t *kv.Tx, uid uint64) bool {
	state, _ := t.Get(records.Jobs.Key(uid))
	record, _ := t.Get(records.Definitions.Key(uid, peek.Number(state, field.StateVersion)))
	job := peek.Bytes(record, field.RecordJob)
	return Yields(peek.Bytes(job, field.JobExecutor), int(int64(peek.Number(job, field.JobPriority))))
}
