package cache

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

const (
	minute     = int64(time.Minute)
	endMinutes = 60 // for which ends are counted
)

// EndCounts counts how executions ended recently, by minute of the leaders' stamps. Histories drop most
// of what a busy job did in an hour. The counts are derived from the entries applied by this server
// and are not part of the state: for the time before a snapshot, only the histories are available.
type EndCounts struct {
	Minutes [endMinutes + 4]endCount // ring buffer by minute; the extra ones allow for clock differences
	Cut     int64                    // counts before this time may be incomplete; 0: all are complete
	Fresh   []end                    // of the entry that is being applied, which may be rolled back
}

type end struct {
	at int64
	EndKind
	n uint64 // 0: one is taken back
}

type EndKind struct {
	Scope   string
	Outcome orrery.Outcome
}

type endCount struct {
	start int64 // in minutes since 1970
	by    map[EndKind]uint64
}

// Add adds an end, which counts once its entry is applied.
func (e *EndCounts) Add(at int64, kind EndKind) { e.Fresh = append(e.Fresh, end{at, kind, 1}) }

// TakeBack is the inverse of add.
func (e *EndCounts) TakeBack(at int64, kind EndKind) { e.Fresh = append(e.Fresh, end{at, kind, 0}) }

// Settle counts the ends of an entry that was applied.
func (e *EndCounts) Settle() {
	for _, one := range e.Fresh {
		e.count(one)
	}
	e.Fresh = e.Fresh[:0]
}

func (e *EndCounts) count(one end) {
	start := one.at / minute
	if start < 0 || one.Outcome > orrery.OutcomeSkipped {
		return
	}
	c := &e.Minutes[start%int64(len(e.Minutes))]
	if c.start < start || c.by == nil {
		*c = endCount{start, map[EndKind]uint64{}}
	}
	switch {
	case c.start != start:
	case one.n > 0:
		c.by[one.EndKind] += one.n
	case c.by[one.EndKind] > 0:
		c.by[one.EndKind]--
	}
}

// Recall adds the ends in the histories of a state that was restored from a snapshot.
func (e *EndCounts) Recall(execution string, last int64) {
	outcome := orrery.Outcome(peek.Number(execution, field.ExecutionOutcome))
	closed := int64(peek.Number(execution, field.ExecutionClosed))
	if outcome != orrery.OutcomeNone && closed > last-(endMinutes+1)*minute {
		e.count(end{
			closed,
			EndKind{strings.Clone(peek.Bytes(execution, field.ExecutionScope)), outcome},
			max(1, peek.Number(execution, field.ExecutionSkips)),
		})
	}
}

// Before counts how the executions of some scopes ended in the last hour, including the current minute.
func (e *EndCounts) Before(now int64, includes func(scope string) bool) (by []uint64, cut bool) {
	by = make([]uint64, orrery.OutcomeSkipped+1)
	for _, c := range e.Minutes {
		for kind, n := range c.by {
			if e.counts(now/minute-c.start) && includes(kind.Scope) {
				by[kind.Outcome] += n
			}
		}
	}
	return by, e.Cut > now-endMinutes*minute
}

// FailuresBefore counts the executions that failed or were lost in each minute of the last hour,
// the current one first. Stamps that are slightly in the future count for the current minute.
func (e *EndCounts) FailuresBefore(now int64, includes func(scope string) bool) []uint64 {
	by := make([]uint64, endMinutes)
	for _, c := range e.Minutes {
		for kind, n := range c.by {
			if age := now/minute - c.start; e.counts(age) && facts.IsFailure(uint32(kind.Outcome)) && includes(kind.Scope) {
				by[max(age, 0)] += n
			}
		}
	}
	return by
}

// counts reports whether a minute of that age, in minutes, belongs to the last hour.
func (e *EndCounts) counts(age int64) bool {
	return age < endMinutes && age > -int64(len(e.Minutes)-endMinutes)
}
