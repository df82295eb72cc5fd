package agenda

import (
	"hash/maphash"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// jobGroup is a group of jobs with the same due times.
type jobGroup struct {
	schedule *schedule.Schedule
	pauses   pause.Pauses
	size     int
	names    []string // the first ones, sorted
}

// minutes returns the group's due times in a period that no pause holds. It reuses buffer.
func (g jobGroup) minutes(buffer []schedule.DueMinute, from, to time.Time) []schedule.DueMinute {
	return g.pauses.Unpaused(g.schedule.AppendMinutes(buffer[:0], from, to))
}

// grouping merges jobs that have the same due times after some time: there are far fewer schedules than jobs.
type grouping struct {
	agenda *Agenda
	from   time.Time
	pauses pause.Pauses
	names  int // to keep of each group

	groups []jobGroup
	at     map[groupKey]int
	hash   maphash.Hash // of all that was added
}

type groupKey struct {
	spec   schedule.Spec
	pauses string // their names
}

func (a *Agenda) newGrouping(from time.Time, pauses pause.Pauses, names int) *grouping {
	g := &grouping{agenda: a, from: from, names: names, at: map[groupKey]int{}}
	g.pauses = slices.DeleteFunc(slices.Clone(pauses), func(p *pause.Plan) bool {
		_, left := p.Window(from)
		return !left
	})
	g.hash.SetSeed(a.seed)
	return g
}

// groupJobs groups the jobs that a request selects, by their first names. A server does most of that; if it cannot,
// all jobs are read.
func (a *Agenda) groupJobs(
	c *gateway.Client, req *orrerypb.SchedulesRequest, from time.Time, pauses pause.Pauses,
) (*grouping, error) {
	g := a.newGrouping(from, pauses, int(req.Names))
	groups, ok, err := c.Schedules(req)
	for _, group := range groups {
		g.add(group)
	}
	if ok || err != nil {
		return g, err
	}
	return g, c.EachJob(
		&orrerypb.ListJobsRequest{Search: req.Search, Masked: req.Masked},
		func(v *orrerypb.JobView) bool {
			name := v.GetState().GetName()
			if named, _ := path.Match(req.Job, name); isEnabled(v) && name != req.Except && (req.Job == "" || named) {
				g.add(&orrerypb.ScheduleGroup{
					Example: v.GetRecord(),
					Scope:   gateway.ScopeOf(v),
					Jobs:    1,
					Names:   []string{name},
				})
			}
			return true
		},
	)
}

func (g *grouping) add(jobs *orrerypb.ScheduleGroup) {
	shared := g.agenda.scheduleOf(wire.ToJob(jobs.Example.GetJob()), jobs.Example)
	spec, s := shared.spec, shared.schedule
	if s == nil || s.Manual() {
		return
	}
	if strings.HasPrefix(spec.Text, "@every") && !strings.ContainsAny(spec.Text, ";\n") {
		// Other schedules depend only on the first due time.
		if first := s.Preview(g.from.Add(-1), 1); len(first) == 1 && first[0].Touched == schedule.Untouched {
			spec.Anchor = first[0].Due.UnixNano()
			spec.StartsAt = 0
		}
	}
	pauses := g.pauses.OfJob(jobs.Names[0], jobs.Scope)
	key := groupKey{spec, namesOf(pauses)}
	i, known := g.at[key]
	if !known {
		i = len(g.groups)
		g.at[key] = i
		g.groups = append(g.groups, jobGroup{schedule: s, pauses: pauses})
		maphash.WriteComparable(&g.hash, key)
	}
	maphash.WriteComparable(&g.hash, [2]uint64{uint64(i), jobs.Jobs})
	group := &g.groups[i]
	group.size += int(jobs.Jobs)
	for _, name := range jobs.Names {
		if at, _ := slices.BinarySearch(group.names, name); at < g.names {
			group.names = slices.Insert(group.names[:min(len(group.names), g.names-1)], at, name)
			maphash.WriteComparable(&g.hash, name)
		}
	}
}
