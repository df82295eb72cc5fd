package proto

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The kinds of named definitions.
const (
	KindCalendar = "calendar"
	KindPause    = "pause"
	KindResource = "resource"
)

// FromCalendar converts a calendar to the wire.
func FromCalendar(c orrery.Calendar) *orrerypb.Named {
	return &orrerypb.Named{Kind: KindCalendar, Name: c.Name, Description: c.Description, Dates: c.Dates}
}

// ToCalendar is the inverse of FromCalendar. nil is the zero value.
func ToCalendar(w *orrerypb.Named) orrery.Calendar {
	return orrery.Calendar{Name: w.GetName(), Description: w.GetDescription(), Dates: w.GetDates()}
}

// FromResource converts a resource to the wire.
func FromResource(r orrery.Resource) *orrerypb.Named {
	return &orrerypb.Named{Kind: KindResource, Name: r.Name, Description: r.Description, Capacity: r.Capacity}
}

// ToResource is the inverse of FromResource. nil is the zero value.
func ToResource(w *orrerypb.Named) orrery.Resource {
	return orrery.Resource{Name: w.GetName(), Description: w.GetDescription(), Capacity: w.GetCapacity()}
}

// FromPause converts a pause to the wire.
func FromPause(p orrery.Pause) *orrerypb.Named {
	return &orrerypb.Named{Kind: KindPause, Name: p.Name, Description: p.Description, Pause: &orrerypb.Pause{
		Schedule: p.Schedule, ForNs: int64(p.For), Timezone: p.Timezone, Days: FromDays(p.Days),
		FromNs: Nanos(p.From), UntilNs: Nanos(p.Until), ResumedNs: Nanos(p.Resumed), ResumedMissed: uint32(p.ResumedMissed),
		Jobs: p.Jobs, Scope: p.Scope, Members: p.Members, Missed: uint32(p.Missed),
	}}
}

// ToPause is the inverse of FromPause. nil is the zero value.
func ToPause(w *orrerypb.Named) orrery.Pause {
	p := w.GetPause()
	return orrery.Pause{
		Name: w.GetName(), Description: w.GetDescription(),
		Schedule: p.GetSchedule(), For: time.Duration(p.GetForNs()), Timezone: p.GetTimezone(), Days: ToDays(p.GetDays()),
		From: Time(p.GetFromNs()), Until: Time(p.GetUntilNs()),
		Resumed: Time(p.GetResumedNs()), ResumedMissed: orrery.Missed(narrow(p.GetResumedMissed())),
		Jobs: p.GetJobs(), Scope: p.GetScope(), Members: p.GetMembers(), Missed: orrery.Missed(narrow(p.GetMissed())),
	}
}
