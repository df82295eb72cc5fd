package store

import (
	"time"

	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/leader"
)

// Timer is a timeout that is stored in the state, so that it survives a change of leader.
type Timer = index.Timer

// TimerKind says what a timer is for.
type TimerKind = index.TimerKind

// The kinds of timers, each with what its expiry means.
const (
	TimerBackoff       = index.TimerBackoff       // the next attempt of a slot may start
	TimerStartDeadline = index.TimerStartDeadline // the execution is too late to start
	TimerDeadline      = index.TimerDeadline      // the execution has exceeded its deadline
	TimerSlow          = index.TimerSlow          // the execution is to be reported as slow
	TimerFinishBy      = index.TimerFinishBy      // the job's finish_by has to be checked
)

// LeaderTime describes the clock of the current leader. With it, the leader can evaluate timers that earlier leaders
// have set by different clocks.
type LeaderTime = leader.LeaderTime

// Timers returns up to limit timers that have expired by the leader's clock. next is the earliest time on that clock at
// which another timer may expire, or zero if there is no other timer. A timer for finish_by comes with its Verdict, the
// command to propose.
func (s *State) Timers(by LeaderTime, limit int) (timers []Timer, next time.Time) {
	return leader.Timers(&s.data, by, limit)
}
