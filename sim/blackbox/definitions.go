package blackbox

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// edition is a definition as one request wrote it. While requests are under way, several may be in force.
type edition struct {
	scenario.Definition
	may, sure span               // when it may have been in force, and when it certainly was
	resumes   []*promise.Request // that came after it
}

// editions are in the order of their requests.
type editions []edition

func editionsOf(h *promise.History) (all editions) {
	for i := range h.Requests {
		r, w := &h.Requests[i], h.Requests[i].Request.GetWriteNamed()
		if w == nil || r.Answered >= 0 && !r.Doubtful && !done(r) {
			continue
		}
		e := edition{Definition: definitionOf(r, h.Start), may: span{r.Sent, forever}, sure: span{confirmed(r), forever}}
		for k := range all {
			switch former := &all[k]; {
			case former.Kind != e.Kind || former.Name != e.Name || former.may.to <= r.Sent:
			case w.GetResume():
				former.resumes = append(former.resumes, r)
			case former.sure.from <= r.Sent:
				former.sure.to, former.may.to = min(former.sure.to, r.Sent), min(former.may.to, confirmed(r))
			default: // either may be the later one
				former.sure, e.sure = span{forever, forever}, span{forever, forever}
			}
		}
		if !w.GetDelete() && !w.GetResume() {
			all = append(all, e)
		}
	}
	return all
}

// definitionOf returns the definition in a request.
func definitionOf(r *promise.Request, start time.Time) scenario.Definition {
	n := r.Request.GetWriteNamed().GetNamed()
	p := n.GetPause()
	d := scenario.Definition{
		Kind: scenario.DefinitionKind(n.GetKind()), Name: n.GetName(), Dates: n.GetDates(), Capacity: int(n.GetCapacity()),
		From: max(0, time.Unix(0, p.GetFromNs()).Sub(start)), Until: forever, Cron: p.GetSchedule(), For: time.Duration(p.GetForNs()), Zone: p.GetTimezone(),
		Days: scenario.Days{Only: p.GetDays().GetOnly(), Except: p.GetDays().GetExcept()},
		Jobs: p.GetJobs(), Scope: p.GetScope(), Missed: []scenario.Misfire{"", scenario.MisfireAll, scenario.MisfireOnce, scenario.MisfireSkip}[p.GetMissed()],
	}
	d.Days.Instead = []scenario.Shift{"", scenario.Next, scenario.Previous}[p.GetDays().GetInstead()]
	if p.GetUntilNs() != 0 {
		d.Until = time.Unix(0, p.GetUntilNs()).Sub(start)
	}
	members := p.GetMembers()
	if scope := n.GetTeam(); scope != nil {
		members, d.RunAs = scope.GetMembers(), scope.GetRunAs()
	}
	for key, value := range members {
		d.Members = append(d.Members, scenario.Place{Key: key, Value: value})
	}
	return d
}

// confirmed returns when a client learned that its request was carried out, or forever.
func confirmed(r *promise.Request) time.Duration {
	if r.Answered < 0 || r.Response.GetAnswer().GetCode() != "" {
		return forever
	}
	return r.Answered
}

// entries replaces the names of calendars by their dates at a time. known is false if one may have been edited then.
func (es editions) entries(names []string, at time.Duration) (all []string, known bool) {
	for _, name := range names {
		named := func(e edition) bool { return e.Kind == scenario.KindCalendar && e.Name == name }
		if i := slices.IndexFunc(es, func(e edition) bool { return named(e) && e.sure.from <= at-spare && at+spare < e.sure.to }); i >= 0 {
			all = append(all, es[i].Dates...)
		} else if slices.ContainsFunc(es, named) {
			return nil, false
		} else {
			all = append(all, name)
		}
	}
	return all, true
}

// edited reports whether one of some calendars may have been written after a time.
func (es editions) edited(names []string, after time.Duration) bool {
	return slices.ContainsFunc(es, func(e edition) bool {
		return e.Kind == scenario.KindCalendar && slices.Contains(names, e.Name) && e.sure.from > after
	})
}

// shifts are the days by which a date moves.
var shifts = map[scenario.Shift]int{scenario.Previous: -1, scenario.Next: 1}

// runs reports whether a cron expression is due on a day, given its days and the calendars at a time.
func (es editions) runs(c *cron, days scenario.Days, forDate scenario.Shift, day time.Time, at time.Duration) (runs, known bool) {
	only, knowsOnly := es.entries(days.Only, at)
	except, knowsExcept := es.entries(days.Except, at)
	open := func(after int) bool {
		has := func(entry string) bool { return lists(entry, day.AddDate(0, 0, after+shifts[forDate])) }
		return (only == nil || slices.ContainsFunc(only, has)) && !slices.ContainsFunc(except, has)
	}
	runs = c.on(day)
	for step, n := -shifts[days.Instead], 1; n <= 366 && !runs && !open(n*step) && open(0); n++ {
		runs = c.on(day.AddDate(0, 0, n*step))
	}
	return runs && open(0), knowsOnly && knowsExcept
}

// lists reports whether an entry of a calendar has a day. It compares the ways in which the day can be written.
func lists(entry string, day time.Time) bool {
	entry, _, _ = strings.Cut(strings.ToUpper(entry), " ")
	if from, to, ranged := strings.Cut(entry, ".."); ranged {
		text := day.Format(time.DateOnly)[len(time.DateOnly)-len(from):]
		return from <= text && text <= to || to < from && (from <= text || text <= to)
	}
	const week = "SUNMONTUEWEDTHUFRISAT"
	name := week[3*day.Weekday():][:3]
	ways := []string{day.Format(time.DateOnly), day.Format("01-02"), name, fmt.Sprint(name, "#", (day.Day()+6)/7)}
	if day.AddDate(0, 0, 7).Month() != day.Month() {
		ways = append(ways, name+"L")
	}
	return slices.Contains(ways, entry) || slices.ContainsFunc(strings.Split(strings.TrimPrefix(entry, day.Format("01-")), ","), func(item string) bool {
		from, to, ranged := strings.Cut(item, "-")
		_, rest, _ := strings.Cut(week+week, from)
		between, _, found := strings.Cut(rest, to)
		return slices.Contains(ways[2:], item) || ranged && found && strings.Contains(from+between+to, name)
	})
}

// windows returns the windows of a pause, as far as no resume has certainly ended them.
func (es editions) windows(e edition, h *promise.History, zone *time.Location) (all spans) {
	windows, lasts, days := []span{{0, forever}}, e.For, e.Days
	if c, ok := readCron(e.Cron); ok {
		windows = nil
		for _, start := range c.between(h.Start.Add(-lasts), h.Start.Add(h.End), zone, true, func(t time.Time) bool {
			at := max(t.Sub(h.Start), e.sure.from)
			runs, known := es.runs(&c, days, "", t, at)
			then, knownThen := es.runs(&c, days, "", t, min(at, h.End)+lasts+time.Minute)
			return runs || then || !known || !knownThen
		}) {
			windows = append(windows, span{start.Sub(h.Start), start.Sub(h.Start) + lasts})
		}
	}
	for i, w := range windows {
		for _, r := range e.resumes {
			if e.sure.from <= r.Sent && w.from < r.Sent && (lasts == 0 || w.to < forever) {
				windows[i].to = min(windows[i].to, confirmed(r)+spare) // the leader's clock may be ahead
			}
		}
	}
	return join(windows).within(spans{{e.From, e.Until}})
}

// pausing is what pauses may do to a job or a member.
type pausing struct {
	held    spans // it may be in a pause
	dropped spans // what is due then may be skipped, by missed
	kept    spans // missed certainly replaces the job's misfire
	all     spans // each due time may be caught up
}

// pausing returns the effects of the pauses that covers selects.
func (es editions) pausing(h *promise.History, zone func(string) *time.Location, covers func(edition) bool) (p pausing) {
	for _, e := range es {
		if e.Kind != scenario.KindPause || !covers(e) {
			continue
		}
		windows, missed := es.windows(e, h, zone(e.Zone)), []scenario.Misfire{e.Missed}
		certain := windows.within(spans{e.sure})
		for _, r := range e.resumes {
			missed = append(missed, definitionOf(r, h.Start).Missed)
			certain = certain.without(spans{{r.Sent - spare, confirmed(r) + spare}})
		}
		p.held = join(append(p.held, windows.within(spans{e.may})...))
		if windows.touch(e.may.to, e.may.to+slack) { // the leader's clock may be ahead
			p.held = join(append(p.held, span{e.may.to - 1, e.may.to}))
		}
		if slices.Contains(missed, scenario.MisfireSkip) {
			p.dropped = join(append(p.dropped, windows...))
		}
		if slices.Contains(missed, scenario.MisfireAll) {
			p.all = join(append(p.all, windows...))
		}
		if e.Missed != "" && e.sure.to == forever && !es.edited(slices.Concat(e.Days.Only, e.Days.Except), e.sure.from) {
			p.kept = join(append(p.kept, certain...))
		}
	}
	return p
}

func (j *job) coveredBy(e edition) bool {
	named := slices.ContainsFunc(e.Jobs, func(pattern string) bool { ok, _ := path.Match(pattern, j.name); return ok })
	return len(e.Members) == 0 && (len(e.Jobs) == 0 || named) && cmp.Or(e.Scope, j.Scope) == j.Scope
}

// coversMember selects the pauses of a member.
func coversMember(m promise.Member) func(edition) bool {
	return func(e edition) bool { return len(e.Members) > 0 && hasTags(m, e.Members) }
}
