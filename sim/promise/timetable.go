package promise

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
)

const (
	daySeconds = 24 * 60 * 60
	dayNanos   = daySeconds * int64(time.Second)
	unixDate   = 719_163 // 1970-01-01
)

// timetable has the due times of a version of a job, by the oracle. Next knows only the latest calendars.
type timetable struct {
	*oracle.Schedule
	until  int64      // when the job expires; 0: never
	edited int64      // stamp of the last edit of calendars
	former *timetable // for the due times up to then; nil: there was none
}

// next returns the first due time after a stamp, by the calendars of its time, or 0.
func (o *timetable) next(after int64) int64 {
	if o.former != nil && after < o.edited {
		if due := o.former.next(after); due != 0 && due <= o.edited {
			return due
		}
		after = o.edited
	}
	return o.Next(after)
}

// dateFor returns the date of a run that is due at a stamp.
func (o *timetable) dateFor(stamp int64) schedule.Date {
	return schedule.Date(unixDate + o.DateFor(stamp))
}

// newTimetable reads the schedule of a job that was created at a time. c may be nil.
func newTimetable(
	def job.Job, cfg job.ClusterConfig, c *calendars, created time.Time, reach int64,
) (*timetable, error) {
	dates := cmp.Or(c, &calendars{}).dates
	spec := oracle.Spec{
		Text:  def.Schedule,
		Name:  def.Name,
		Dkron: followsDkron(def, cfg),
		Zone:  cmp.Or(def.Timezone, cfg.Zone),
		DST: oracle.DST{
			SkipGap:    def.DST.Gap == schedule.GapSkip,
			RepeatLast: def.DST.Repeat == schedule.RepeatLast,
			RepeatBoth: def.DST.Repeat == schedule.RepeatBoth,
		},
		Days: oracle.Days{
			Only:    oracle.Entries(def.Days.Only, dates),
			Except:  oracle.Entries(def.Days.Except, dates),
			Shift:   map[schedule.ForDate]int64{schedule.ForPrevious: -1, schedule.ForNext: 1}[def.ForDate],
			Instead: map[schedule.Instead]int64{schedule.InsteadPrevious: -1, schedule.InsteadNext: 1}[def.Days.Instead],
			Count:   oracle.Count(def.WorkingDays),
		},
		From:    unixNanos(def.StartsAt),
		Until:   unixNanos(def.ExpiresAt),
		Created: unixNanos(created),
		Reach:   reach,
	}
	schedule, err := oracle.Read(spec, schedule.LoadZone)
	if err != nil {
		return nil, err
	}
	return &timetable{Schedule: schedule, until: spec.Until}, nil
}

// timetableKey identifies everything a schedule depends on. Jobs and versions with the same key
// share a timetable.
type timetableKey struct {
	schedule, zone string
	name           string // only for ~, which draws from it
	dkron          bool
	dst            schedule.DST
	from, until    int64
	created, reach int64  // only for @every, which counts from then
	days           string // with for_date
	calendars      *calendars
}

// timetableOf returns the timetable of a version. The oracle lists whole days, so all promises share it.
func (l *ledger) timetableOf(v *version) (*timetable, error) {
	key := timetableKey{
		schedule: v.def.Schedule,
		zone:     cmp.Or(v.def.Timezone, v.config.Zone),
		dst:      v.def.DST,
		from:     unixNanos(v.def.StartsAt),
		until:    unixNanos(v.def.ExpiresAt),
	}
	if !v.def.Days.IsZero() || v.def.ForDate != schedule.ForSame {
		key.days = fmt.Sprint(v.def.Days, v.def.ForDate, v.def.WorkingDays)
		key.calendars = v.calendars
	}
	if strings.Contains(key.schedule, "~") {
		key.name = v.def.Name
		key.dkron = followsDkron(v.def, v.config)
	}
	if strings.Contains(key.schedule, "@every") {
		key.created = v.job.created
		key.reach = v.reach
	}
	if o := l.timetables[key]; o != nil {
		return o, nil
	}
	o, err := newTimetable(v.def, v.config, key.calendars, wire.Time(v.job.created), v.reach)
	if err != nil {
		return nil, err
	}
	if c := key.calendars; c != nil && c.former != nil {
		former := *v
		former.calendars = c.former
		o.edited = c.edited
		o.former, _ = l.timetableOf(&former)
	}
	l.timetables[key] = o
	return o, nil
}

func unixNanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}
