package leader

import (
	"time"

	"github.com/orrery-scheduler/orrery/store/internal/forecast"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// LeaderTime describes the clock of the current leader. With it, the leader can evaluate timers that earlier leaders
// have set by different clocks.
type LeaderTime struct {
	Now    time.Time     // the current time on the leader's clock
	Term   uint64        // the raft term in which the leader leads
	Gained time.Time     // when the leader took office, on its own clock
	Ahead  time.Duration // how far the timestamps of earlier leaders were ahead of Gained; at least 0
}

// Timers returns up to limit timers that have expired by the leader's clock. next is the earliest time on that clock at
// which another timer may expire, or zero if there is no other timer. A timer for finish_by comes with its Verdict, the
// command to propose.
func Timers(s *txn.State, by LeaderTime, limit int) (timers []index.Timer, next time.Time) {
	wakeBy := func(at time.Time) {
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Timers.Prefix, "", func(key, value string) bool {
			timer := index.ParseTimer(key, value)
			switch at := ExpiresAt(by, timer); {
			case len(timers) >= limit:
				wakeBy(at)
				return false
			case !at.After(by.Now):
				if timer.Kind == index.TimerFinishBy {
					timer.Verdict = forecast.Verdict(txn.Query{State: s, KV: t}, uint64(timer.Execution), by.Now)
				}
				timers = append(timers, timer)
			case timer.At.After(by.Now.Add(by.Ahead)):
				// The index is ordered by At, and no timer expires more than by.Ahead before its At.
				wakeBy(timer.At.Add(-by.Ahead))
				return false
			default:
				wakeBy(at)
			}
			return true
		})
	})
	return timers, next
}

// ExpiresAt returns when a timer expires on the leader's clock. Normally that is t.At. But an earlier leader's clock
// may have been ahead, so its timers expire at the latest when the current leader has led for their whole duration. For
// example, a back-off of 10 s that was set by a clock one hour ahead ends 10 s after the takeover.
func ExpiresAt(l LeaderTime, t index.Timer) time.Time {
	if waited := l.Gained.Add(t.For); t.Term != l.Term && waited.Before(t.At) {
		return waited
	}
	return t.At
}
