package reads

import (
	"encoding/binary"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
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

// A cluster has far fewer distinct schedules than jobs. To let clients count upcoming due times cheaply, the jobs are
// returned in groups that have the same due times and the same pauses.
//
// Jobs are grouped first by timing, a hash of the fields that determine their due times. Jobs with equal timing can
// still differ: a schedule may derive its minute from the job's name or count from the job's creation, and a pause may
// name only some of the jobs. These differences are a job's variant.

// maxScheduleGroups limits the groups in a response. It leaves room for a daily schedule at each of the 86,400 seconds
// of a day.
const maxScheduleGroups = 100_000

// listSchedules answers with the groups of the enabled jobs that match the request, ordered by the first job name in
// each group. If there are too many groups, it sets r.Cut and returns none.
func listSchedules(q txn.Query, req *orrerypb.SchedulesRequest, r *orrerypb.Response) error {
	if _, err := path.Match(req.Job, ""); err != nil {
		return check.Invalidf("schedules: job %q, want a name, in which * and ? are wildcards", req.Job)
	}
	g, search := newGrouping(q, max(1, int(req.Names))), newJobSearch(req.Search, req.Masked)
	visibleJobs(q, jobsByUID(q))(false, func(j *lazy.Job) bool {
		if j.TimingHash != 0 && j.Name() != req.Except && (req.Job == "" || matchesName(req.Job, j.Name())) &&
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

// grouping sorts jobs into groups with the same due times and the same pauses.
type grouping struct {
	txn.Query
	config   job.ClusterConfig
	names    int             // how many job names to list for each group
	paused   map[string]bool // the job names that pauses list literally
	patterns []string        // the job names with wildcards that pauses list

	timings map[uint64]*timingGroups // the groups, by the timing of their jobs
	groups  []*scheduleGroup         // all groups, in the order of their creation
	variant []byte                   // the buffer that variantOf reuses
}

// timingGroups holds the groups of the jobs that have the same timing, one group for each variant.
type timingGroups struct {
	draws    schedule.Draws // the values that the schedule derives from a job's name
	anchored bool           // the schedule counts from a job's creation
	plain    *scheduleGroup // the group of the jobs whose variant is empty
	variants map[string]*scheduleGroup
}

// scheduleGroup is a set of jobs with the same due times and the same pauses.
type scheduleGroup struct {
	example cache.JobRow // the first job that was added
	jobs    uint64       // the number of jobs in the group
	names   []string     // unsorted candidates for the alphabetically first job names
	beyond  string       // names from this one on sort too late to be listed; "" until names are first trimmed
}

// newGrouping returns an empty grouping that lists up to names job names for each group.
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

// add counts a job in its group, and keeps the job's name if it may be among the alphabetically first.
func (g *grouping) add(j *lazy.Job) {
	name := j.Name()
	group := g.groupOf(j, name)
	group.jobs++
	if group.beyond != "" && name >= group.beyond {
		return
	}
	group.names = append(group.names, name)
	if len(group.names) == 2*g.names {
		g.trimNames(group)
	}
}

// trimNames sorts the job names of a group, and drops all but the first g.names.
func (g *grouping) trimNames(group *scheduleGroup) {
	load.SortInSteps(g.KV, group.names)
	if len(group.names) > g.names {
		group.names, group.beyond = group.names[:g.names], group.names[g.names]
	}
}

// groupOf returns the group of a job, and creates the group if the job is its first.
func (g *grouping) groupOf(j *lazy.Job, name string) *scheduleGroup {
	alike := g.timings[j.TimingHash]
	if alike == nil {
		alike = g.newTiming(j)
		g.timings[j.TimingHash] = alike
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

// newTiming examines the first job with a new timing, to learn in which ways jobs with that timing can differ.
func (g *grouping) newTiming(j *lazy.Job) *timingGroups {
	alike := new(timingGroups)
	shared, anchored := schedule.Shared(schedule.Spec{Text: j.Text(field.JobSchedule), Name: j.Name()})
	alike.anchored = anchored
	if shared.Name != "" {
		g.KV.Spend(txn.WorkOfParsing)
		record := g.timingRecord(j.JobRow)
		alike.draws = schedule.DrawsOf(wire.ToJob(record.Job).ScheduleSpec(g.config, wire.Time(record.CreatedNs)))
	}
	return alike
}

// variantOf encodes what distinguishes a job's due times and pauses from those of other jobs with the same timing. The
// returned bytes are valid until the next call.
func (g *grouping) variantOf(alike *timingGroups, j *lazy.Job, name string) []byte {
	g.KV.Spend(len(alike.draws) + len(g.patterns))
	variant := alike.draws.Append(g.variant[:0], name)
	if alike.anchored {
		variant = binary.AppendUvarint(variant, peek.Number(j.Definition, field.RecordCreated)/uint64(time.Second))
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

// show converts a group into its form in the response.
func (g *grouping) show(group *scheduleGroup) *orrerypb.ScheduleGroup {
	g.KV.Spend(kv.WorkOfDecoding(group.example.Definition))
	g.trimNames(group)
	return &orrerypb.ScheduleGroup{
		Example: g.timingRecord(group.example),
		Scope:   group.example.ScopeName(),
		Jobs:    group.jobs,
		Names:   group.names,
	}
}

// timingRecord returns the parts of a job's record that determine its due times.
func (g *grouping) timingRecord(row cache.JobRow) *orrerypb.JobRecord {
	name, record := peek.Bytes(row.Definition, field.RecordJob), &orrerypb.JobRecord{Job: new(orrerypb.Job)}
	records.Decode(peek.Only(name, cache.TimingFields), record.Job)
	record.Job.Name = peek.Bytes(name, field.JobName)
	record.CreatedNs = int64(peek.Number(row.Definition, field.RecordCreated))
	return record
}
