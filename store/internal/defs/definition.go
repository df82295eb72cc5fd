package defs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Definition is one version of a job: the stored record, the decoded job and the parsed schedule. A Definition is
// shared, so that decoding and parsing happen only once, and must not be modified.
type Definition struct {
	Record *orrerypb.JobRecord

	// Job has its defaults filled in, except for Timezone and Compat, whose zero values stand for the cluster's
	// settings.
	Job job.Job

	// Schedule is parsed with the cluster's settings. It is nil until it has been parsed, and also if Unreadable is
	// set.
	Schedule *schedule.Schedule

	// Unreadable says why this server cannot parse the schedule: its time zone data lack a zone that was known to the
	// server that accepted the job.
	Unreadable error

	Zone      string              // the cluster's time zone that Schedule was parsed with; "" if not parsed yet
	Calendars *schedule.Calendars // the calendars that Schedule was parsed with; nil if the job names none

	Compat schedule.Compat // the cluster's compatibility mode when the defaults of Job were filled in

	readsDate bool
	elsewhere bool     // the job runs outside the cluster, and the state supports pings
	calendars []string // the names of the calendars that the job refers to
	refs      []string // the refs of the job's calendars and resources
}

// Define decodes one version of a job, and parses its schedule with the given settings of the cluster.
func Define(record *orrerypb.JobRecord, c job.ClusterConfig) *Definition {
	return WithSettings(Decode(record, c.Compat), c)
}

// Decode decodes one version of a job, with the defaults of the cluster's compatibility mode. It leaves Schedule nil,
// because applying log entries does not need schedules. [WithSettings] parses the schedule on demand.
func Decode(record *orrerypb.JobRecord, compat schedule.Compat) *Definition {
	j := wire.ToJob(record.Job)
	zone := j.Timezone
	j = j.WithDefaults(job.ClusterConfig{Compat: compat})
	j.Timezone = zone
	def := &Definition{
		Record:    record,
		Job:       j,
		Compat:    compat,
		readsDate: job.ReadsDate(&j),
		elsewhere: j.Elsewhere(),
		calendars: CalendarsOf(record.Job.GetDays()),
	}
	for _, name := range def.calendars {
		def.refs = append(def.refs, RefOf(wire.KindCalendar, name))
	}
	for name := range j.Uses {
		def.refs = append(def.refs, RefOf(wire.KindResource, name))
	}
	return def
}

// WithSettings returns a definition whose schedule is parsed with the time zone and calendars of c. The result is d
// itself if d was already parsed with those settings, and otherwise a copy.
func WithSettings(d *Definition, c job.ClusterConfig) *Definition {
	c = c.WithDefaults()
	if len(d.calendars) == 0 {
		c.Calendars = nil
	}
	if d.Zone == c.Zone && d.Calendars == c.Calendars {
		return d
	}
	parsed := *d // d may be shared
	parsed.Zone = c.Zone
	parsed.Calendars = c.Calendars
	parsed.Schedule, parsed.Unreadable = schedule.Parse(d.Job.ScheduleSpec(c, wire.Time(d.Record.CreatedNs)))
	return &parsed
}

// Base returns the uid and version that a write must name if it was computed from d. The store rejects the write if the
// job has changed since. A nil d gives the base for creating a job.
func (d *Definition) Base() *orrerypb.JobBase {
	if d == nil {
		return &orrerypb.JobBase{}
	}
	return &orrerypb.JobBase{Uid: d.Record.Uid, Version: d.Record.Version}
}

// UsesCalendars reports whether a job's due times depend on a calendar.
func UsesCalendars(d *Definition) bool { return len(d.calendars) > 0 }

// RefsUsedBy returns the refs of the calendars and resources that a job names. The caller must not modify them.
func RefsUsedBy(d *Definition) []string { return d.refs }

// RunsElsewhere reports whether a job runs outside Orrery, and only reports its executions by pings.
func RunsElsewhere(d *Definition) bool { return d.elsewhere }

// IsDkronCompatible reports whether a job behaves as it would in Dkron, by its own compat setting or else by the
// cluster's. It is false for a nil d.
func IsDkronCompatible(d *Definition) bool {
	return d != nil && cmp.Or(d.Job.Compat, d.Compat) == schedule.CompatDkron
}

// OverlapOf returns the overlap policy that applies to a job. An ephemeral job, which ends with its first success, skips
// overlapping runs instead of allowing them.
func OverlapOf(def *Definition) job.Overlap {
	if def.Record.Job.Ephemeral && def.Job.Overlap == job.OverlapAllow {
		return job.OverlapSkip
	}
	return def.Job.Overlap
}

// ReadsDate is [jobs.ReadsDate], computed once for each definition.
func ReadsDate(def *Definition) bool { return def.readsDate }
