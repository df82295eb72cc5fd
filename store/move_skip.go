package store

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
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
	return c.moveSkipTo(def, after, now)
}

// moveSkipTo is MovedSkip for a schedule, which may be nil. It calls to only if the job has a skip.
func (c *Catalog) moveSkipTo(def *Definition, to func() *orrery.Schedule, now time.Time) *orrerypb.MovedSkip {
	skip := pause.PendingSkip(c.orEmpty().jobs, def.Job.Name, def.Job.Scope(), now)
	if skip == nil {
		return nil
	}
	record := c.current(refOf(wire.KindPause, skip.Name))
	whenWritten := c.config(c.calendarsBefore(def, record.UpdatedNs+1))
	whenWritten.Zone = skip.Timezone
	before, after := def.withSettings(whenWritten).Schedule, to()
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

// moveSkip writes a version of a skip with another window, in the name of the person who skipped. moved may be nil.
func (c *transaction) moveSkip(moved *orrerypb.MovedSkip) {
	if moved == nil || !c.Has(feature.MovedSkips) {
		return
	}
	current := c.s.catalog.current(refOf(wire.KindPause, moved.Pause))
	if current == nil || current.Version != moved.Version {
		return
	}
	named := proto.CloneOf(current.Named)
	named.Pause.FromNs = moved.FromNs
	named.Pause.UntilNs = moved.UntilNs
	named.Pause.Timezone = moved.Timezone
	author := c.Author
	c.Author = current.Author
	c.putVersion(named, current, nil, current.Rules)
	c.Author = author
}
