package defs

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The pause that job skip writes covers certain due times. A command that moves them also moves that pause, so no due
// time can fire in between. The leader computes the new window, as it does all times.

// MovedSkip returns how the skip of a job must move at a time, or nil if the job has none or it stays. def is the job's
// stored version, and edited is the job from now on. They are the same job if only a calendar or the cluster's zone has
// changed.
func (c *Catalog) MovedSkip(def *Definition, edited *orrery.Job, now time.Time) *orrerypb.MovedSkip {
	after := func() *orrery.Schedule {
		spec := edited.ScheduleSpec(c.config(c.calendars), wire.Time(def.Record.CreatedNs))
		parsed, _ := orrery.ParseSchedule(spec) // a job that cannot be read has no due time to skip
		return parsed
	}
	return MoveSkipTo(c, def, after, now)
}

// MoveSkipTo is MovedSkip for a schedule, which may be nil. It calls to only if the job has a skip.
func MoveSkipTo(c *Catalog, def *Definition, to func() *orrery.Schedule, now time.Time) *orrerypb.MovedSkip {
	skip := pause.PendingSkip(OrEmpty(c).jobs, def.Job.Name, def.Job.Scope(), now)
	if skip == nil {
		return nil
	}
	record := Current(c, RefOf(wire.KindPause, skip.Name))
	whenWritten := c.config(c.calendarsBefore(def, record.UpdatedNs+1))
	whenWritten.Zone = skip.Timezone
	before, after := WithSettings(def, whenWritten).Schedule, to()
	if before == nil || after == nil {
		return nil
	}
	first, last, moved := pause.MoveSkip(skip, before, after, now)
	if !moved {
		return nil
	}
	return &orrerypb.MovedSkip{
		Pause:    skip.Name,
		Version:  record.Version,
		FromNs:   wire.Nanos(first),
		UntilNs:  wire.Nanos(last.Add(pause.SkipLength)),
		Timezone: after.Zone().String(),
	}
}
