package defs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func AsDkron(d *Definition) bool {
	return d != nil && cmp.Or(d.Job.Compat, d.Compat) == orrery.CompatDkron
}

// Definition is one version of a job: its record, its decoded form and its schedule. It is
// immutable and shared, so it is decoded and parsed only once.
type Definition struct {
	Record *orrerypb.JobRecord
	Job    orrery.Job // with its defaults; Timezone and Compat are as written: the zero value is the cluster's

	// Schedule uses the cluster's settings. It is nil, with the reason in Unreadable, if this server's
	// zone data lack a zone that the server that accepted the job knew.
	Schedule   *orrery.Schedule
	Unreadable error
	Zone       string            // the cluster's zone that Schedule was parsed with; "": not parsed yet
	Calendars  *orrery.Calendars // likewise, its calendars; nil if the job names none

	Compat orrery.Compat // the cluster's setting that Job's defaults came from

	elsewhere bool     // Job.Elsewhere, in a state that knows pings
	calendars []string // that the job names
	refs      []string // of those calendars, and of the resources that the job uses
}

// Decode decodes a version. Its schedule is parsed on demand, as applying entries does not need
// it.
func Decode(record *orrerypb.JobRecord, compat orrery.Compat) *Definition {
	job := wire.ToJob(record.Job)
	zone := job.Timezone
	job = job.WithDefaults(orrery.ClusterConfig{Compat: compat})
	job.Timezone = zone
	def := &Definition{
		Record:    record,
		Job:       job,
		Compat:    compat,
		elsewhere: job.Elsewhere(),
		calendars: CalendarsOf(record.Job.GetDays()),
	}
	for _, name := range def.calendars {
		def.refs = append(def.refs, RefOf(wire.KindCalendar, name))
	}
	for name := range job.Uses {
		def.refs = append(def.refs, RefOf(wire.KindResource, name))
	}
	return def
}

// DecodeWithoutPings is like define, for a state that does not know pings yet. There, the executor "elsewhere" names a
// plugin like any other, and brings no defaults.
func DecodeWithoutPings(record *orrerypb.JobRecord, compat orrery.Compat) *Definition {
	def := Decode(record, compat)
	if def.Job.Elsewhere() {
		plain := wire.ToJob(record.Job)
		def.Job.StartDeadline = plain.StartDeadline
		def.Job.Deadline = plain.Deadline
		def.Job.Misfire = plain.Misfire
		def.elsewhere = false
	}
	return def
}

// UsesCalendars reports whether a job's due times depend on a calendar.
func UsesCalendars(d *Definition) bool { return len(d.calendars) > 0 }

// RefsUsedBy returns the refs of the calendars and resources that a job names. The caller must not modify them.
func RefsUsedBy(d *Definition) []string { return d.refs }

// RunsElsewhere reports whether a job runs outside Orrery, and only reports its executions by pings.
func RunsElsewhere(d *Definition) bool { return d.elsewhere }

// Define returns the version in a record, with its schedule under the given settings.
func Define(record *orrerypb.JobRecord, c orrery.ClusterConfig) *Definition {
	return WithSettings(Decode(record, c.Compat), c)
}

// Base returns the base to name in a write that was computed from this version; d may be nil.
func (d *Definition) Base() *orrerypb.JobBase {
	if d == nil {
		return &orrerypb.JobBase{}
	}
	return &orrerypb.JobBase{Uid: d.Record.Uid, Version: d.Record.Version}
}

// WithSettings returns the version with its schedule under the given settings.
func WithSettings(d *Definition, c orrery.ClusterConfig) *Definition {
	c = c.WithDefaults()
	if len(d.calendars) == 0 {
		c.Calendars = nil
	}
	if d.Zone == c.Zone && d.Calendars == c.Calendars {
		return d
	}
	read := *d // d may be shared
	read.Zone = c.Zone
	read.Calendars = c.Calendars
	read.Schedule, read.Unreadable = orrery.ParseSchedule(d.Job.ScheduleSpec(c, wire.Time(d.Record.CreatedNs)))
	return &read
}

// OverlapOf returns the overlap policy of a job, which depends on the state's version.
func OverlapOf(def *Definition, hasJobEnds bool) orrery.Overlap {
	if hasJobEnds && def.Record.Job.Ephemeral && def.Job.Overlap == orrery.OverlapAllow {
		return orrery.OverlapSkip
	}
	return def.Job.Overlap
}
