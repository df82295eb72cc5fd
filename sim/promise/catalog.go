package promise

import (
	"cmp"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// catalog has the named definitions from a point of the log on.
type catalog struct {
	point
	calendars  *calendars
	pauses     map[string]pause.Pause
	capacities map[string]int64 // of the cluster's resources
	scopes     map[string]access.Scope
	config     job.ClusterConfig
}

// calendars has the entries of all calendars, for the due times after an edit.
type calendars struct {
	dates  map[string][]string
	edited int64      // stamp
	former *calendars // for the due times up to then; nil: there were none
}

// before returns c as if no edit had been later than a stamp.
func (c *calendars) before(stamp int64) *calendars {
	if c == nil || c.edited <= stamp {
		return c
	}
	return &calendars{c.dates, stamp, c.former.before(stamp)}
}

// namedWrite is a command that wrote a named definition.
type namedWrite struct {
	*orrerypb.WriteNamed
	version uint64
	latest  int64 // of all stamps so far

	reservesUsers bool // no earlier release has run the cluster
}

// revise adds a catalog with a change. Jobs with days continue with a copy of their version if calendars have changed.
func (r *reader) revise(change func(*catalog)) {
	former := r.catalogAt(r.point)
	c := &catalog{
		r.point, former.calendars, maps.Clone(former.pauses),
		maps.Clone(former.capacities), maps.Clone(former.scopes), r.config,
	}
	change(c)
	r.catalogs = append(r.catalogs, c)
	for _, j := range r.jobs {
		if v := j.current(); v != nil && c.calendars != former.calendars && !v.def.Days.IsZero() {
			r.continued(v).calendars = c.calendars
		}
	}
}

// putNamed enters a definition from its command. A pause that no client wrote is that of a job's pause_after.
func (r *reader) putNamed(e *orrerypb.Event) {
	job := strings.TrimPrefix(e.GetName(), failurePause)
	write := namedWrite{
		WriteNamed: &orrerypb.WriteNamed{
			Named: wire.FromPause(pause.Pause{Name: e.GetName(), Jobs: []string{job}, From: wire.Time(r.stamp)}),
		},
	}
	for _, w := range r.named {
		if w.GetNamed().GetKind()+"_put" == e.GetKind() &&
			w.GetNamed().GetName() == e.GetName() && w.version == e.GetVersion() {
			write = w
		}
	}
	if write.version == 0 && r.followRename(e.GetName()) {
		return
	}
	write.reservesUsers = true
	r.revise(func(c *catalog) { c.put(write) })
}

// put writes a definition. A pause that was resumed stays so, unless its only window is edited.
func (c *catalog) put(w namedWrite) {
	named := w.GetNamed()
	if named.GetKind() == wire.KindResource {
		c.capacities[named.GetName()] = named.GetCapacity()
		return
	}
	if named.GetKind() == wire.KindScope {
		scope := wire.ToScope(named)
		scope.ReservesUsers = w.reservesUsers
		c.scopes[scope.Name] = scope
		return
	}
	if named.GetKind() == wire.KindCalendar {
		c.calendars = &calendars{maps.Clone(c.calendars.dates), w.latest, c.calendars}
		c.calendars.dates[named.GetName()] = named.GetDates()
		return
	}
	p, was := wire.ToPause(named), c.pauses[named.GetName()]
	if w.GetResume() {
		was.Resumed = wire.Time(c.stamp)
		was.ResumedMissed = p.Missed
		p = was
	} else if p.Schedule != "" && was.Schedule != "" {
		p.Resumed = was.Resumed
		p.ResumedMissed = was.ResumedMissed
	}
	c.pauses[named.GetName()] = p
}

// stepped makes edits that a step of the cluster's time has put into the future take effect at once.
func (c *catalog) stepped(now int64) {
	c.calendars = c.calendars.before(now)
	for name, p := range c.pauses {
		if unixNanos(p.Resumed) > now {
			p.Resumed = wire.Time(now)
			c.pauses[name] = p
		}
	}
}

// catalogAt returns the catalog in force at a point.
func (l *ledger) catalogAt(p point) *catalog {
	i, _ := slices.BinarySearchFunc(l.catalogs, p.seq+1, func(c *catalog, seq int) int {
		return cmp.Compare(c.seq, seq)
	})
	return l.catalogs[i-1]
}

// coverage selects the pauses of a job or a member.
type coverage func(pause.Pause) bool

func (v *version) coveredBy(p pause.Pause) bool {
	named := slices.ContainsFunc(p.Jobs, func(pattern string) bool {
		ok, _ := path.Match(pattern, v.def.Name)
		return ok
	})
	return len(p.Members) == 0 && (len(p.Jobs) == 0 || named) &&
		(p.Scope == "" || p.Scope == v.def.Metadata[job.ScopeKey])
}

func (m Member) coveredBy(p pause.Pause) bool {
	return len(p.Members) > 0 && placement.Placement{Tags: p.Members}.Matches(m.Tags)
}

// window is a time in which a pause is in force, from its first stamp to its last.
type window struct {
	first, last int64
	pause       string
	missed      pause.Missed
}

// windows returns the parts of some pauses' windows between two stamps, both included.
func (l *ledger) windows(c *catalog, covers coverage, from, to int64) (all []window) {
	for _, name := range slices.Sorted(maps.Keys(c.pauses)) {
		p := c.pauses[name]
		if !covers(p) {
			continue
		}
		add := func(start, end int64) {
			w := window{
				max(start, from, unixNanos(p.From)), min(end-1, to, cmp.Or(unixNanos(p.Until), end)-1), name, p.Missed,
			}
			if resumed := unixNanos(p.Resumed); resumed != 0 && start <= resumed {
				w.last = min(w.last, resumed-1)
				w.missed = cmp.Or(p.ResumedMissed, p.Missed)
			}
			if w.first <= w.last {
				all = append(all, w)
			}
		}
		if p.Schedule == "" {
			add(0, math.MaxInt64)
			continue
		}
		starts := job.Job{
			Name:     name,
			Schedule: p.Schedule,
			Timezone: p.Timezone,
			Days:     p.Days,
			Compat:   schedule.CompatNone,
		}
		o, err := l.timetableOf(&version{
			job:       &jobFacts{created: unixNanos(p.From)},
			def:       starts,
			config:    c.config,
			calendars: c.calendars,
		})
		if err == nil {
			for start := o.Next(from - int64(p.For)); start != 0 && start <= to; start = o.Next(start) {
				add(start, start+int64(p.For))
			}
		}
	}
	return all
}

// pausedAt reports whether a named pause covered a version of a job at a point.
func (l *ledger) pausedAt(v *version, p point) bool {
	return l.windows(l.catalogAt(p), v.coveredBy, p.stamp, p.stamp) != nil
}

// pausedUpTo is like pausedAt, but also counts a pause that the same entry has ended, as a move to another scope does.
func (l *ledger) pausedUpTo(v *version, p point) bool {
	i, _ := slices.BinarySearchFunc(l.commits, p.seq, func(c point, seq int) int { return cmp.Compare(c.seq, seq) })
	return l.pausedAt(v, p) || (i > 0 && l.pausedAt(v, point{seq: l.commits[i-1].seq, stamp: p.stamp}))
}

// schedulerPausedAt reports whether the scheduler was paused just before a point.
func (l *ledger) schedulerPausedAt(p point) bool {
	return slices.ContainsFunc(l.pauses, func(s pauseSpan) bool { return s.from.before(p) && !s.to.before(p) })
}

// pausedBetween returns when some pauses were in force within a period, by a correct clock.
func (h *History) pausedBetween(covers coverage, from, to time.Duration) (all []span) {
	l := h.ledger()
	for _, c := range slices.Backward(l.catalogs) {
		if len(c.pauses) > 0 && max(from, c.at) <= to {
			for _, w := range l.windows(c, covers, h.stamp(max(from, c.at)), h.stamp(to)) {
				all = append(all, span{h.wall(w.first), h.wall(w.last) + 1})
			}
		}
		to = min(to, c.at)
	}
	return all
}

// schedulerPauses returns when the whole schedule was paused.
func (h *History) schedulerPauses() (all []span) {
	for _, p := range h.ledger().pauses {
		all = append(all, span{p.from.at, h.orEnd(p.to).at})
	}
	return all
}

// held returns when a named pause or the pause of the scheduler kept a job from being due.
func (h *History) held(j *jobFacts) spans {
	all := h.schedulerPauses()
	until := h.End
	for _, v := range slices.Backward(j.versions) {
		all, until = append(all, h.pausedBetween(v.coveredBy, v.at, until)...), v.at
	}
	return join(all)
}

// orEnd returns the first of some points that happened, or the end of the run.
func (h *History) orEnd(points ...point) point {
	first := point{seq: math.MaxInt32, at: h.End, stamp: h.stamp(h.End)}
	for _, p := range points {
		if p.before(first) {
			first = p
		}
	}
	return first
}
