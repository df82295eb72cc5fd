package pause

import (
	"cmp"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Plan is a pause with its windows. It is immutable; use Parse to create one.
type Plan struct {
	Pause
	starts *schedule.Schedule
}

// Parse computes the windows of a valid pause. They depend on the Zone and the Calendars of cfg.
// The error has code Invalid.
func Parse(p Pause, cfg job.ClusterConfig) (*Plan, error) {
	spec := p.starts().ScheduleSpec(cfg, p.From)
	spec.Stored = true
	starts, err := schedule.Parse(spec)
	if err != nil {
		return nil, err
	}
	return &Plan{p, starts}, nil
}

// Window is a time in which a pause is in force.
type Window struct {
	Pause string    // its name
	From  time.Time // the first instant; zero: no limit
	Until time.Time // the first instant after it; zero: no end
}

// Contains reports whether t is in the window.
func (w Window) Contains(t time.Time) bool { return !t.Before(w.From) && endsAfter(w.Until, t) }

// endsAfter and earlierEnd compare ends, of which zero means never.
func endsAfter(end, t time.Time) bool { return end.IsZero() || end.After(t) }

func earlierEnd(a, b time.Time) time.Time {
	if !b.IsZero() && endsAfter(a, b) {
		return b
	}
	return a
}

// Window returns the window that contains at, or else the next one. It returns false if none is left.
func (p *Plan) Window(at time.Time) (Window, bool) {
	if at.Before(p.From) {
		at = p.From
	}
	if p.Schedule == "" {
		w := Window{p.Name, p.From, earlierEnd(p.Until, p.Resumed)}
		return w, w.Contains(at)
	}
	for start := cmp.Or(p.starts.Prev(at), p.starts.Next(at)); !start.IsZero() &&
		endsAfter(p.Until, start); start = p.starts.Next(start) {
		w := Window{p.Name, start, earlierEnd(start.Add(p.For), p.Until)}
		if start.Before(p.From) {
			w.From = p.From
		}
		if !start.After(p.Resumed) {
			w.Until = earlierEnd(w.Until, p.Resumed)
		}
		if w.Until.After(at) && w.Until.After(w.From) {
			return w, true
		}
		if !endsAfter(p.Until, at) {
			break
		}
	}
	return Window{}, false
}

// Describe returns when the pause is in force, in plain English: "for 4 hours at 01:00 on Sunday, UTC".
func (p *Plan) Describe() string {
	var text []string
	until := p.Until
	if p.Schedule != "" {
		text = append(text, "for "+schedule.FormatDuration(p.For)+" "+p.starts.Describe())
	} else {
		until = earlierEnd(until, p.Resumed)
	}
	const layout = "2006-01-02 15:04 MST"
	if !p.From.IsZero() {
		text = append(text, "from "+p.From.In(p.starts.Zone()).Format(layout))
	}
	if !until.IsZero() {
		text = append(text, "until "+until.In(p.starts.Zone()).Format(layout))
	} else if p.Schedule == "" {
		text = append(text, "until it is resumed")
	}
	return strings.Join(text, ", ")
}
