package promise

import (
	"maps"
	"slices"
	"strconv"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// original returns the execution that x repairs, directly or not, or else x.
func (x *executionFacts) original() *executionFacts {
	for x.repairs != nil {
		x = x.repairs
	}
	return x
}

func (x *executionFacts) onSeveral() bool {
	lostItems := x.continues() != nil && x.continues().hasItems() && x.marked == nil
	return x.hasItems() || len(x.chosen) > 1 || (x.repairs != nil && !x.redoes && !lostItems && x.repairs.onSeveral()) ||
		x.version.def.Placement(job.ClusterConfig{}).Count() != 1
}

// continues returns the latest execution with slots among those that x repairs, or nil. A redo begins afresh.
func (x *executionFacts) continues() *executionFacts {
	for ; x.repairs != nil && !x.redoes; x = x.repairs {
		if x.repairs.assigned {
			return x.repairs
		}
	}
	return nil
}

// markedWhole reports whether a person has marked an execution as done, and not only some of its items.
func (x *executionFacts) markedWhole() bool { return x.marked != nil && x.named == nil }

// lacksMembers reports whether members that were away at the start of a roll are still left out after an execution.
func (x *executionFacts) lacksMembers() bool { return len(x.stillAway()) > 0 }

// stillAway returns those members, by their indexes in the roll.
func (x *executionFacts) stillAway() map[int]string {
	away := map[int]string{}
	for i, member := range x.away {
		away[len(x.chosen)+i] = member
	}
	if x.away != nil || x.repairs == nil || x.redoes || (x.completes && x.named == nil) || x.hasItems() {
		return away
	}
	away = x.repairs.stillAway()
	maps.DeleteFunc(away, func(index int, member string) bool {
		return slices.Contains(x.named, member) || slices.Contains(x.named, strconv.Itoa(index))
	})
	return away
}

// standsForDate reports whether the end of an execution counts for wait_for and finish_by.
func (x *executionFacts) standsForDate() bool { return !x.dropped && !x.someItems && !x.completes }

// keepsFormerEnd reports whether a repair was withdrawn, or is a redo that was dropped before it started.
func (x *executionFacts) keepsFormerEnd() bool {
	isDropped := x.outcome == execution.OutcomeSkipped || x.outcome == execution.OutcomeCancelled
	return x.gaveWay() || (x.redoes && len(x.attempts) == 0 && isDropped)
}

// countsInChain reports whether an execution has an end that the jobs after it see.
func (x *executionFacts) countsInChain() bool {
	return x.closed.happened() && !x.completes && !x.keepsFormerEnd()
}
