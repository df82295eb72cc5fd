package cache

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

const (
	minute     = int64(time.Minute)
	endMinutes = 60 // the length of the period that EndCounts covers
)

// EndCounts counts the outcomes of the executions that ended in the last hour, by minute and scope. The histories
// cannot give these numbers, because a busy job drops most of its executions within an hour.
//
// The counts come from the log entries that this server has applied. For the time before a snapshot, only the
// executions that are still in a history can be counted. All times are timestamps of commands, in Unix nanoseconds.
type EndCounts struct {
	Minutes       [endMinutes + 4]endCount // a ring buffer; the four extra minutes allow for differences between clocks
	CompleteSince int64                    // counts before this time may be incomplete; 0: all are complete
	Pending       []end                    // the changes of the log entry being applied, which may still be rolled back
}

// EndKind is what the ends of executions are grouped by.
type EndKind struct {
	Scope   string
	Outcome execution.Outcome
}

// end is one change of the counts.
type end struct {
	at int64 // when the execution ended
	EndKind
	n uint64 // the number of ends to add; 0 subtracts one end
}

// endCount has the counts of one minute.
type endCount struct {
	start int64 // in minutes since 1970
	by    map[EndKind]uint64
}

// Add notes that an execution ended at the given time. The end is not counted until [EndCounts.Commit] is called.
func (e *EndCounts) Add(at int64, kind EndKind) { e.Pending = append(e.Pending, end{at, kind, 1}) }

// TakeBack cancels an earlier [EndCounts.Add] with the same arguments, for an execution that is reopened.
func (e *EndCounts) TakeBack(at int64, kind EndKind) { e.Pending = append(e.Pending, end{at, kind, 0}) }

// Commit commits the pending changes. Call it when a log entry has been applied and can no longer be rolled back.
func (e *EndCounts) Commit() {
	for _, change := range e.Pending {
		e.count(change)
	}
	e.Pending = e.Pending[:0]
}

// AddFromSnapshot counts one encoded execution of a snapshot, if the execution ended in the hour before last, the time
// of the snapshot's last command. A record that stands for several skips counts as that many ends.
func (e *EndCounts) AddFromSnapshot(id string, last int64) {
	outcome := execution.Outcome(peek.Number(id, field.ExecutionOutcome))
	closed := int64(peek.Number(id, field.ExecutionClosed))
	if outcome != execution.OutcomeNone && closed > last-(endMinutes+1)*minute {
		e.count(end{
			closed,
			EndKind{strings.Clone(peek.Bytes(id, field.ExecutionScope)), outcome},
			max(1, peek.Number(id, field.ExecutionSkips)),
		})
	}
}

// count applies one change to its minute in the ring buffer, and discards an older minute in that position.
func (e *EndCounts) count(change end) {
	start := change.at / minute
	if start < 0 || change.Outcome > execution.OutcomeSkipped {
		return
	}
	c := &e.Minutes[start%int64(len(e.Minutes))]
	if c.start < start || c.by == nil {
		*c = endCount{start, map[EndKind]uint64{}}
	}
	switch {
	case c.start != start: // too old: a later minute has taken the position
	case change.n > 0:
		c.by[change.EndKind] += change.n
	case c.by[change.EndKind] > 0:
		c.by[change.EndKind]--
	}
}

// LastHour returns how many executions ended in the hour before now, including the current minute, indexed by outcome.
// includes selects the scopes to count. cut says that the counts may be too low, because part of the hour lies before
// the snapshot that this server started from.
func (e *EndCounts) LastHour(now int64, includes func(scope string) bool) (by []uint64, cut bool) {
	by = make([]uint64, execution.OutcomeSkipped+1)
	for _, c := range e.Minutes {
		for kind, n := range c.by {
			if e.inLastHour(now/minute-c.start) && includes(kind.Scope) {
				by[kind.Outcome] += n
			}
		}
	}
	return by, e.CompleteSince > now-endMinutes*minute
}

// FailuresByMinute returns how many executions failed or were lost in each minute of the hour before now, the current
// minute first. includes selects the scopes to count. Ends that lie slightly in the future count for the current
// minute.
func (e *EndCounts) FailuresByMinute(now int64, includes func(scope string) bool) []uint64 {
	by := make([]uint64, endMinutes)
	for _, c := range e.Minutes {
		for kind, n := range c.by {
			age := now/minute - c.start
			if e.inLastHour(age) && facts.IsFailure(uint32(kind.Outcome)) && includes(kind.Scope) {
				by[max(age, 0)] += n
			}
		}
	}
	return by
}

// inLastHour reports whether a minute that lies age minutes in the past is counted. A slightly negative age is
// accepted, because the leader's clock may be ahead of the reader's.
func (e *EndCounts) inLastHour(age int64) bool {
	return age < endMinutes && age > -int64(len(e.Minutes)-endMinutes)
}
