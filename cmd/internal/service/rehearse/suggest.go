package rehearse

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Suggest looks for start times at which jobs find more free slots. It moves each job, the largest
// first, to where it adds the least overload, by at most Job.Later. It returns the new schedules by
// name.
//
// The estimate uses average durations, which is enough to compare thousands of times; use Run
// to check the result.
func (r Rehearsal) Suggest() (map[string]string, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	loads := newLoads(&r)
	var all, movable []*scheduledJob
	for i := range r.Jobs {
		if r.Jobs[i].Disabled {
			continue
		}
		p, err := loads.due(&r.Jobs[i])
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	for _, p := range all { // only now, so that each job counts in every group
		loads.add(p, 1)
		if p.Later >= time.Minute {
			movable = append(movable, p)
		}
	}
	slices.SortStableFunc(movable, func(a, b *scheduledJob) int {
		return cmp.Compare(b.minutes*len(b.starts), a.minutes*len(a.starts))
	})
	schedules := make(map[string]string)
	for range rounds {
		for _, p := range movable {
			if later := loads.best(p); later != p.later {
				loads.add(p, -1)
				p.later = later
				loads.add(p, 1)
			}
		}
	}
	for _, p := range movable {
		if p.later > 0 {
			schedules[p.Name], _ = Shift(p.Schedule, p.later)
		}
	}
	return schedules, nil
}

// rounds is how often each job is examined: once more after all others have moved.
const rounds = 2

// loads are the slots in use by minute, for the members that can run each kind of job.
type loads struct {
	day    *Rehearsal
	start  time.Time
	groups map[string]*load
	all    []*load // in order of creation
}

type load struct {
	members map[string]bool
	slots   float64 // 0: no limit
	used    []float64
}

// scheduledJob is a job with its starting minutes.
type scheduledJob struct {
	*Job
	load    *load
	starts  []int
	minutes int     // duration
	parts   float64 // of a slot
	later   int     // delay in minutes
}

func newLoads(r *Rehearsal) *loads {
	return &loads{day: r, start: r.From.Add(-maxLead), groups: make(map[string]*load)}
}

func (l *loads) minute(at time.Time) int { return int(at.Sub(l.start) / time.Minute) }

// due returns when a job is due.
func (l *loads) due(j *Job) (*scheduledJob, error) {
	schedule, err := schedule.Parse(j.ScheduleSpec(l.day.Config, cmp.Or(j.Created, l.start)))
	if err != nil {
		return nil, err
	}
	p := &scheduledJob{
		Job:     j,
		load:    l.of(j),
		minutes: max(1, int((j.longest()+time.Minute-1)/time.Minute)),
		parts:   float64(partsOf(j.Executor)) / slotParts,
	}
	for at := schedule.Next(l.start); !at.IsZero() && at.Before(l.day.To); at = schedule.Next(at) {
		p.starts = append(p.starts, l.minute(at))
	}
	return p, nil
}

// of returns the load of the members that can run a job.
func (l *loads) of(j *Job) *load {
	matches, _ := l.day.whereRuns(&j.Job)
	names := map[string]bool{}
	slots := 0
	limited := true
	for _, m := range l.day.Members {
		if matches(m) {
			names[m.Name] = true
			slots, limited = slots+m.Slots, limited && m.Slots > 0
		}
	}
	key := strings.Join(slices.Sorted(maps.Keys(names)), "\x00")
	if l.groups[key] == nil {
		g := &load{members: names, used: make([]float64, l.minute(l.day.To)+1)}
		if limited {
			g.slots = float64(slots)
		}
		l.groups[key] = g
		l.all = append(l.all, g)
	}
	return l.groups[key]
}

// add adds (1) or removes (-1) a job, including its effect on groups that share some of its
// members.
func (l *loads) add(p *scheduledJob, sign float64) {
	for _, g := range l.all {
		shared := 0
		for name := range p.load.members {
			if g.members[name] {
				shared++
			}
		}
		if shared == 0 {
			continue
		}
		part := sign * p.parts * float64(shared) / float64(len(p.load.members))
		for _, begin := range p.starts {
			for t := begin + p.later; t < min(begin+p.later+p.minutes, len(g.used)); t++ {
				g.used[t] += part
			}
		}
	}
}

// best returns the best delay for a job in minutes; the smallest of several.
func (l *loads) best(p *scheduledJob) int {
	if p.load.slots == 0 {
		return p.later
	}
	l.add(p, -1)
	defer l.add(p, 1)
	best, least := p.later, l.excess(p, p.later)
	for later := 0; later <= int(p.Later/time.Minute); later++ {
		if _, ok := Shift(p.Schedule, later); !ok {
			break
		}
		if excess := l.excess(p, later); excess < least-1e-6 {
			best, least = later, excess
		}
	}
	return best
}

// excess returns the overload of a job's members for a delay, in slots times minutes.
func (l *loads) excess(p *scheduledJob, later int) (sum float64) {
	for _, begin := range p.starts {
		for t := begin + later; t < min(begin+later+p.minutes, len(p.load.used)); t++ {
			sum += max(0, p.load.used[t]+p.parts-p.load.slots)
		}
	}
	return sum
}

// named are the schedules with a name that can be shifted, as cron fields.
var named = map[string]string{
	"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
	"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}

// Shift returns a schedule that is due some minutes later, or earlier if they are negative. ok is
// false if changing the minute and hour fields is not enough: the minute is not a plain number, the
// hour would change and is not one either, or the day would change.
func Shift(schedule string, minutes int) (shifted string, ok bool) {
	fields := strings.Fields(schedule)
	zone := 0
	if len(fields) > 0 && strings.Contains(fields[0], "TZ=") {
		zone = 1
	}
	if len(fields) == zone+1 {
		fields = append(fields[:zone], strings.Fields(named[fields[zone]])...)
	}
	at := zone // of the minute field
	switch len(fields) - zone {
	case 5:
	case 6, 7:
		at++
	default:
		return "", false
	}
	minute, err := strconv.Atoi(fields[at])
	switch {
	case err != nil || strings.ContainsAny(schedule, ";\n"):
		return "", false
	case minutes == 0:
		return schedule, true
	}
	minute += minutes
	if hour, err := strconv.Atoi(fields[at+1]); err == nil {
		ofDay := 60*hour + minute
		if ofDay < 0 || ofDay >= 24*60 {
			return "", false
		}
		fields[at+1] = strconv.Itoa(ofDay / 60)
		minute = ofDay % 60
	}
	fields[at] = strconv.Itoa(minute)
	return strings.Join(fields, " "), 0 <= minute && minute < 60
}

// MoveKey is the label that says how much later a job may start.
const MoveKey = "orrery/move"

// ReadLater sets Later from MoveKey in the job's metadata or labels. The error is Invalid.
func (j *Job) ReadLater() error {
	field, text := "metadata", j.Metadata[MoveKey]
	if text == "" {
		field, text = "labels", j.Labels[MoveKey]
	}
	if text == "" {
		return nil
	}
	later, err := schedule.ParseDuration(text)
	if err != nil || later <= 0 {
		return check.Invalidf("job %q: %s %s %q: expected a duration such as 2h", j.Name, field, MoveKey, text)
	}
	j.Later = later
	return nil
}

// Trial is a day on which a suggestion is checked, without and with it.
type Trial struct {
	Name          string // for output
	Before, After Rehearsal
}

// Trials returns the days on which to check the schedules from Suggest: this one, and the next
// with a DST change if its zone has any.
func (r Rehearsal) Trials(schedules map[string]string) []Trial {
	changed := r
	changed.Jobs = make([]Job, len(r.Jobs))
	for i, job := range r.Jobs {
		if schedule := schedules[job.Name]; schedule != "" {
			job.Schedule = schedule
		}
		changed.Jobs[i] = job
	}
	trials := []Trial{{"that day", r, changed}}
	if dst, ok := r.NextClockChange(); ok {
		changed.From = dst.From
		changed.To = dst.To
		trials = append(trials, Trial{"when the clocks change, on " + dst.From.Format(time.DateOnly), dst, changed})
	}
	return trials
}

// Helps reports whether a suggestion makes one of the days better and none worse. trouble rehearses
// a day and counts the runs that do not start in time; it is not called again after a worse day.
func Helps(trials []Trial, trouble func(Trial) (before, after int, err error)) (better bool, err error) {
	for _, trial := range trials {
		before, after, err := trouble(trial)
		if err != nil || after > before {
			return false, err
		}
		better = better || after < before
	}
	return better, nil
}
