package store

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

const (
	minute     = int64(time.Minute)
	endMinutes = 60 // for which ends are counted
)

// endCounts counts how executions ended recently, by minute of the leaders' stamps. Histories drop most
// of what a busy job did in an hour. The counts are derived from the entries applied by this server
// and are not part of the state: for the time before a snapshot, only the histories are available.
type endCounts struct {
	minutes [endMinutes + 4]endCount // ring buffer by minute; the extra ones allow for clock differences
	cut     int64                    // counts before this time may be incomplete; 0: all are complete
	fresh   []end                    // of the entry that is being applied, which may be rolled back
}

type end struct {
	at int64
	endKind
	n uint64 // 0: one is taken back
}

type endKind struct {
	scope   string
	outcome orrery.Outcome
}

type endCount struct {
	start int64 // in minutes since 1970
	by    map[endKind]uint64
}

// add adds an end, which counts once its entry is applied.
func (e *endCounts) add(at int64, kind endKind) { e.fresh = append(e.fresh, end{at, kind, 1}) }

// takeBack is the inverse of add.
func (e *endCounts) takeBack(at int64, kind endKind) { e.fresh = append(e.fresh, end{at, kind, 0}) }

// settle counts the ends of an entry that was applied.
func (e *endCounts) settle() {
	for _, one := range e.fresh {
		e.count(one)
	}
	e.fresh = e.fresh[:0]
}

func (e *endCounts) count(one end) {
	start := one.at / minute
	if start < 0 || one.outcome > orrery.OutcomeSkipped {
		return
	}
	c := &e.minutes[start%int64(len(e.minutes))]
	if c.start < start || c.by == nil {
		*c = endCount{start, map[endKind]uint64{}}
	}
	switch {
	case c.start != start:
	case one.n > 0:
		c.by[one.endKind] += one.n
	case c.by[one.endKind] > 0:
		c.by[one.endKind]--
	}
}

// recall adds the ends in the histories of a state that was restored from a snapshot.
func (e *endCounts) recall(execution string, last int64) {
	outcome := orrery.Outcome(peek.Number(execution, executionOutcome))
	closed := int64(peek.Number(execution, executionClosed))
	if outcome != orrery.OutcomeNone && closed > last-(endMinutes+1)*minute {
		e.count(end{
			closed,
			endKind{strings.Clone(peek.Bytes(execution, executionScope)), outcome},
			max(1, peek.Number(execution, executionSkips)),
		})
	}
}

// before counts how the executions of some scopes ended in the last hour, including the current minute.
func (e *endCounts) before(now int64, includes func(scope string) bool) (by []uint64, cut bool) {
	by = make([]uint64, orrery.OutcomeSkipped+1)
	for _, c := range e.minutes {
		for kind, n := range c.by {
			if e.counts(now/minute-c.start) && includes(kind.scope) {
				by[kind.outcome] += n
			}
		}
	}
	return by, e.cut > now-endMinutes*minute
}

// failuresBefore counts the executions that failed or were lost in each minute of the last hour,
// the current one first. Stamps that are slightly in the future count for the current minute.
func (e *endCounts) failuresBefore(now int64, includes func(scope string) bool) []uint64 {
	by := make([]uint64, endMinutes)
	for _, c := range e.minutes {
		for kind, n := range c.by {
			if age := now/minute - c.start; e.counts(age) && isFailure(uint32(kind.outcome)) && includes(kind.scope) {
				by[max(age, 0)] += n
			}
		}
	}
	return by
}

// counts reports whether a minute of that age, in minutes, belongs to the last hour.
func (e *endCounts) counts(age int64) bool {
	return age < endMinutes && age > -int64(len(e.minutes)-endMinutes)
}
