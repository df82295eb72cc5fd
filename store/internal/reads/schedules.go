package reads

import (
	"encoding/binary"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// There are far fewer schedules than jobs, so due times are counted by groups of jobs.

// maxScheduleGroups bounds an answer. It exceeds the seconds of a day.
const maxScheduleGroups = 100_000

// grouping sorts jobs into groups with the same due times and the same pauses.
type grouping struct {
	txn.Query
	config   orrery.ClusterConfig
	names    int             // to keep of each group
	paused   map[string]bool // the names that pauses list
	patterns []string        // those with wildcards

	timings map[uint64]*timingGroups
	groups  []*scheduleGroup
	variant []byte // a buffer
}

// timingGroups are the groups of the jobs with one timing. They differ in what follows from a job's name and creation.
type timingGroups struct {
	draws    schedule.Draws
	anchored bool
	byRules  bool           // the due times depend on the rules of a job's record
	plain    *scheduleGroup // that of the empty variant
	variants map[string]*scheduleGroup
}

type scheduleGroup struct {
	example cache.JobRow
	jobs    uint64
	names   []string // include the first ones, in no order
	beyond  string   // a name from this one on is not among the first; "": not known yet
}

// listSchedules lists the enabled jobs in groups, by their first names. If there are too many groups, the answer is cut
// and has none.
func listSchedules(q txn.Query, req *orrerypb.SchedulesRequest, r *orrerypb.Response) error {
	if _, err := path.Match(req.Job, ""); err != nil {
		return orrery.Invalidf("schedules: job %q, want a name, in which * and ? are wildcards", req.Job)
	}
	g, search := newGrouping(q, max(1, int(req.Names))), newJobSearch(req.Search, req.Masked)
	visibleJobs(q, func(descending bool, fn func(j *lazy.Job) bool) { jobsByUID(q, descending, fn) })(false, func(j *lazy.Job) bool {
		if j.Timing != 0 && j.Name() != req.Except && (req.Job == "" || matchesName(req.Job, j.Name())) &&
			(req.Search == "" || search.matches(j)) {
			g.add(j)
		}
		r.Cut = len(g.groups) > maxScheduleGroups
		return !r.Cut
	})
	if r.Cut {
		return nil
	}
	for _, group := range g.groups {
		r.Schedules = append(r.Schedules, g.show(group))
	}
	slices.SortFunc(r.Schedules, func(a, b *orrerypb.ScheduleGroup) int {
		q.KV.Spend(1)
		return strings.Compare(a.Names[0], b.Names[0])
	})
	return nil
}

func matchesName(pattern, name string) bool {
	matches, _ := path.Match(pattern, name)
	return matches
}

func newGrouping(q txn.Query, names int) *grouping {
	g := &grouping{
		Query:   q,
		config:  q.State.Config(),
		names:   names,
		paused:  map[string]bool{},
		timings: map[uint64]*timingGroups{},
	}
	for _, pause := range defs.AllJobPauses(q.State.Catalog) {
		q.KV.Spend(len(pause.Jobs))
		for _, name := range pause.Jobs {
			if strings.ContainsAny(name, `*?[\`) {
				g.patterns = append(g.patterns, name)
			} else {
				g.paused[name] = true
			}
		}
	}
	return g
}

func (g *grouping) add(j *lazy.Job) {
	name := j.Name()
	group := g.groupOf(j, name)
	group.jobs++
	if group.beyond != "" && name >= group.beyond {
		return
	}
	group.names = append(group.names, name)
	if len(group.names) == 2*g.names {
		g.trim(group)
	}
}

// trim keeps the first names of a group, in order.
func (g *grouping) trim(group *scheduleGroup) {
	load.SortInSteps(g.KV, group.names)
	if len(group.names) > g.names {
		group.names, group.beyond = group.names[:g.names], group.names[g.names]
	}
}

func (g *grouping) groupOf(j *lazy.Job, name string) *scheduleGroup {
	alike := g.timings[j.Timing]
	if alike == nil {
		alike = g.newTiming(j)
		g.timings[j.Timing] = alike
	}
	variant, group := g.variantOf(alike, j, name), alike.plain
	if len(variant) > 0 {
		group = alike.variants[string(variant)]
	}
	if group != nil {
		return group
	}
	g.KV.Spend(kv.WorkOfLookup)
	group = &scheduleGroup{example: j.JobRow}
	g.groups = append(g.groups, group)
	switch {
	case len(variant) == 0:
		alike.plain = group
	case alike.variants == nil:
		alike.variants = map[string]*scheduleGroup{string(variant): group}
	default:
		alike.variants[string(variant)] = group
	}
	return group
}

func (g *grouping) newTiming(j *lazy.Job) *timingGroups {
	alike := new(timingGroups)
	alike.byRules = cache.HasForDate(j.JobRow)
	shared, anchored := schedule.Shared(schedule.Spec{Text: j.Text(field.JobSchedule), Name: j.Name()})
	alike.anchored = anchored
	if shared.Name != "" {
		g.KV.Spend(txn.WorkOfParsing)
		record := g.timingRecord(j.JobRow)
		alike.draws = schedule.DrawsOf(wire.ToJob(record.Job).ScheduleSpec(g.config, wire.Time(record.CreatedNs)))
	}
	return alike
}

// variantOf returns what sets a job apart among those of its timing. It is valid until the next call.
func (g *grouping) variantOf(alike *timingGroups, j *lazy.Job, name string) []byte {
	g.KV.Spend(len(alike.draws) + len(g.patterns))
	variant := alike.draws.Append(g.variant[:0], name)
	if alike.anchored {
		variant = binary.AppendUvarint(variant, peek.Number(j.Definition, field.RecordCreated)/uint64(time.Second))
	}
	if alike.byRules {
		g.KV.Spend(kv.WorkOfDecoding(j.Definition))
		variant = append(variant, byte(g.timingRecord(j.JobRow).Job.Rules))
	}
	for _, pattern := range g.patterns {
		variant = append(variant, pick.If[byte](matchesName(pattern, name), 1, 0))
	}
	if g.paused[name] {
		variant = append(variant, name...)
	}
	g.variant = variant
	return variant
}

func (g *grouping) show(group *scheduleGroup) *orrerypb.ScheduleGroup {
	g.KV.Spend(kv.WorkOfDecoding(group.example.Definition))
	g.trim(group)
	return &orrerypb.ScheduleGroup{
		Example: g.timingRecord(group.example),
		Scope:   group.example.ScopeName(),
		Jobs:    group.jobs,
		Names:   group.names,
	}
}

// timingRecord returns the parts of a job's record that determine its due times.
func (g *grouping) timingRecord(row cache.JobRow) *orrerypb.JobRecord {
	job, record := peek.Bytes(row.Definition, field.RecordJob), &orrerypb.JobRecord{Job: new(orrerypb.Job)}
	records.Decode(cache.OnlyFields(job, cache.TimingFields), record.Job)
	record.Job.Name, record.CreatedNs = peek.Bytes(job, field.JobName), int64(peek.Number(row.Definition, field.RecordCreated))
	if cache.HasForDate(row) && jobs.CountsWorkingDates(wire.ToJob(record.Job)) {
		whole := new(orrerypb.JobRecord)
		records.Decode(row.Definition, whole)
		record.Job.Rules = uint32(g.State.RulesOf(whole))
	}
	return record
}
