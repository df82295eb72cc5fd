package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// daysKept is the number of days with a count. Days on which nothing ended have none, so the
// oldest may be more than a year ago.
const daysKept = 365

// countDay counts the end of an execution on the day of the leader's stamp. The counts are for
// the whole cluster: deleting or clearing a job does not reduce them.
func (c *transaction) countDay(outcome orrery.Outcome) {
	if !c.Has(feature.DayCounts) || c.s.noHistory {
		return
	}
	switch outcome {
	case orrery.OutcomeSucceeded:
		c.today().Succeeded++
	case orrery.OutcomeFailed, orrery.OutcomeLost:
		c.today().Failed++
	}
}

// today returns the count for the day of the current command.
func (c *transaction) today() *orrerypb.DayCount {
	start := records.DayOf(c.At)
	if c.day != nil && c.day.DayNs == start {
		return c.day
	}
	c.flushDay()
	c.day = cmp.Or(records.Load[orrerypb.DayCount](c.Tx, records.Days.Key(start)), &orrerypb.DayCount{DayNs: start})
	return c.day
}

// flushDay writes the current count, and drops the oldest if there are too many.
func (c *transaction) flushDay() {
	if c.day == nil {
		return
	}
	c.Tx.Put(records.Days.Key(c.day.DayNs), records.Encode(c.day))
	c.day = nil
	if c.Tx.Count(records.Days.Prefix) > daysKept {
		c.Tx.Del(records.FirstKey(c.Tx, records.Days.Prefix))
	}
}
