package defs

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// FinishingMonth returns a job whose dates release 1.1.0 has moved, with the rules of 1.0.0 up to the end of a month
// that has begun under them. 1.1.0 left the next due time as it was, so that month's run would come a second time. For
// other jobs it returns def.
func FinishingMonth(c *Catalog, def *Definition, j *orrerypb.JobState) *Definition {
	if !def.Record.DatesMoved || def.Schedule == nil {
		return def
	}
	config := OrEmpty(c).config(def.Calendars)
	config.Zone = def.Zone
	config.Compat = def.Compat
	for _, due := range []time.Time{wire.Time(facts.DueOf(j)), wire.Time(j.LastDecidedNs)} {
		if due.IsZero() || schedule.IsDueTime(def.Schedule, due) {
			continue
		}
		until := schedule.MonthAfter(orrery.DateOf(due, def.Schedule.Zone()), 1)
		record := proto.CloneOf(def.Record)
		record.Job.FormerRules = uint32(schedule.Rules6)
		record.Job.FormerUntil = int32(until)
		finishing := Define(record, config)
		if schedule.IsDueTime(finishing.Schedule, due) {
			return finishing
		}
	}
	return def
}
