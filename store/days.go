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
		c.dayOf(c.At).Succeeded++
	case orrery.OutcomeFailed, orrery.OutcomeLost:
		c.dayOf(c.At).Failed++
	}
}

// uncountDay takes back a failure that was counted at a time.
func (c *transaction) uncountDay(at int64) {
	c.flushDay()
	if records.Load[orrerypb.DayCount](c.Tx, records.Days.Key(records.DayOf(at))).GetFailed() > 0 {
		c.dayOf(at).Failed--
	}
}

// dayOf returns the count for the day of a stamp.
func (c *transaction) dayOf(at int64) *orrerypb.DayCount {
	start := records.DayOf(at)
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
	key := records.Days.Key(c.day.DayNs)
	if c.day.Succeeded+c.day.Failed > 0 {
		c.Tx.Put(key, records.Encode(c.day))
	} else {
		c.Tx.Del(key) // its only failure was taken back
	}
	c.day = nil
	if c.Tx.Count(records.Days.Prefix) > daysKept {
		c.Tx.Del(records.FirstKey(c.Tx, records.Days.Prefix))
	}
}
