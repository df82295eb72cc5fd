package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// leadTime is how much earlier than the recorded run its scenario starts, to elect a leader and create the jobs.
const leadTime = 15 * time.Second

// setUp is the period at the start of a log in which new jobs count as the cluster's initial jobs.
const setUp = 30 * time.Second

// network is typical within one region.
var network = scenario.Network{Latency: scenario.Range{Lo: time.Millisecond, Hi: 5 * time.Millisecond}}

// Scenario returns a scenario that imitates the recorded run in the model: the same members, jobs, requests and
// faults, at the same times.
func (r *Run) Scenario() *scenario.Scenario {
	h, _ := r.History()
	w := &writer{
		requests: map[string]bool{},
		history:  h,
		start:    h.Opening.At,
		members:  map[string]scenario.Target{},
		jobs:     map[string]bool{},
		seen:     map[string]*behavior{},
	}
	if len(h.Opening.Jobs) > 0 {
		w.start -= leadTime
	}
	if len(h.Commits) == 0 && len(r.Lives) > 0 {
		w.start = r.Lives[0].from
	}
	w.start = w.start.Truncate(time.Millisecond)
	w.s = &scenario.Scenario{
		About: "A run like the recorded one. The members were " + w.name(h) + ".",
		Seeds: scenario.Seeds{First: 1, Last: 50}, Starts: h.Start.Add(w.start), Network: network, Zone: h.Config.Zone,
		Lasts: max(setUp, (r.end()-w.start).Truncate(time.Second)+time.Second),
	}
	w.cluster()
	w.observe()
	for _, record := range h.Opening.Named {
		w.define(record.GetNamed())
	}
	for _, view := range h.Opening.Jobs {
		def := wire.ToJob(view.GetRecord().GetJob())
		def.Disabled = view.GetState().GetDisabled() || view.GetState().GetOver()
		w.s.Jobs = append(w.s.Jobs, w.job(def))
		w.jobs[def.Name] = true
	}
	for i := range h.Commits {
		w.commit(&h.Commits[i])
	}
	w.tags()
	w.faults()
	w.applyAliases()
	for _, name := range r.knobs() {
		w.s.Knobs = append(w.s.Knobs, scenario.Knob{Name: name})
	}
	return w.s
}

// knobs returns the rules that were broken on purpose during the recording.
func (r *Run) knobs() []string {
	all := map[string]bool{}
	for _, l := range r.Lives {
		for _, name := range l.Parts[0].Header.Knobs {
			all[name] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// writer turns a history into a scenario.
type writer struct {
	s       *scenario.Scenario
	history *promise.History
	start   time.Duration
	members map[string]scenario.Target // scenario names, by real name
	jobs    map[string]bool            // the jobs that exist
	seen    map[string]*behavior       // by job

	requests map[string]bool // the ids of those that have taken effect
}

// behavior summarizes the processes of a job.
type behavior struct {
	takes         scenario.Range
	ended, failed int
}

// name assigns scenario names to the members and returns the mapping as text.
func (w *writer) name(h *promise.History) string {
	var pairs []string
	for i, m := range h.Members {
		name := fmt.Sprintf("m%d", i+1)
		w.members[m.Name] = scenario.Target(name)
		pairs = append(pairs, fmt.Sprintf("%s (%s)", m.Name, name))
	}
	return strings.Join(pairs, ", ")
}

func (w *writer) cluster() {
	for _, m := range w.history.Members {
		name := string(w.members[m.Name])
		if m.Server {
			w.s.Members.Servers++
		} else {
			w.s.Members.Agents++
		}
		if m.Remote != nil {
			remote := scenario.Remote{Member: name} // of any scope, as the scenario's jobs have none
			for _, key := range slices.Sorted(maps.Keys(m.Remote.Tags)) {
				remote.Tags = append(remote.Tags, scenario.Place{Key: key, Value: m.Remote.Tags[key]})
			}
			w.s.Remotes = append(w.s.Remotes, remote)
		}
		if m.Slots > 0 {
			w.s.Slots = append(w.s.Slots, scenario.Slots{Member: name, N: m.Slots, Default: m.HasSpare})
		}
	}
	usual, c := job.ClusterConfig{}.WithDefaults(), w.history.Config.WithDefaults()
	set := func(to *time.Duration, value, usual time.Duration) {
		if value != usual {
			*to = value
		}
	}
	set(&w.s.Cluster.LostAfter, c.LostAfter, usual.LostAfter)
	set(&w.s.Cluster.MisfireAfter, c.MisfireAfter, usual.MisfireAfter)
	set(&w.s.Cluster.Heartbeat, c.HeartbeatEvery, usual.HeartbeatEvery)
	set(&w.s.Cluster.MaxClockSkew, c.MaxClockSkew, usual.MaxClockSkew)
}

// tags adds only the tags that jobs and pauses select on. Members have many others, such as their addresses.
func (w *writer) tags() {
	asked := map[string]bool{}
	ask := func(places []scenario.Place) {
		for _, place := range places {
			asked[place.Key] = true
		}
	}
	for _, j := range w.s.Jobs {
		ask(j.On)
	}
	for _, d := range w.s.Definitions {
		ask(d.Members)
	}
	for _, step := range w.s.Steps {
		ask(slices.Concat(step.Put.On, step.Definition.Members))
	}
	for _, m := range w.history.Members {
		for _, key := range slices.Sorted(maps.Keys(asked)) {
			if value, has := m.Tags[key]; has {
				w.s.Tags = append(w.s.Tags, scenario.Tag{Member: string(w.members[m.Name]), Key: key, Value: value})
			}
		}
	}
}

// observe reads how long the processes of each job took, and how many failed.
func (w *writer) observe() {
	for i := range w.history.Processes {
		p := &w.history.Processes[i]
		if p.Ended < 0 || p.PowerLost {
			continue
		}
		took := (p.Ended - p.Started).Truncate(time.Millisecond)
		b := w.seen[p.Job]
		if b == nil {
			b = &behavior{takes: scenario.Exactly(took)}
			w.seen[p.Job] = b
		}
		b.takes = scenario.Range{Lo: min(b.takes.Lo, took), Hi: max(b.takes.Hi, took)}
		b.ended++
		if !p.Result.Succeeded && p.Result.Reason == execution.ReasonExit {
			b.failed++
		}
	}
}

func (w *writer) job(def job.Job) scenario.Job {
	j := script.JobLike(def, w.history.Config, w.s.Starts)
	j.On = places(def)
	if b := w.seen[def.Name]; b != nil {
		j.Takes = b.takes
		j.Fails = scenario.Always / scenario.Chance(b.ended) * scenario.Chance(b.failed)
		if b.failed == b.ended {
			j.Fails = scenario.Always
		}
	}
	return j
}

// at converts a time of the run to a one-off time in the scenario.
func (w *writer) at(t time.Duration) scenario.When {
	return scenario.When{Kind: scenario.At, Span: scenario.Exactly(max(0, (t - w.start).Truncate(time.Millisecond)))}
}

// commit adds the user requests in an entry.
func (w *writer) commit(c *promise.Commit) {
	for i, command := range c.Entry.GetCommands() {
		if i >= len(c.Answers) || !c.Answers[i].GetChanged() {
			continue
		}
		if id := command.GetRequestId(); id != "" {
			if w.requests[id] {
				continue // a retry gets the first answer again
			}
			w.requests[id] = true
		}
		step := scenario.Step{When: w.at(c.At)}
		switch body := command.GetBody().(type) {
		case *orrerypb.Command_PutJob:
			w.put(c, step, wire.ToJob(body.PutJob.GetJob()))
			continue
		case *orrerypb.Command_WriteJobs:
			for _, put := range body.WriteJobs.GetPuts() {
				w.put(c, step, wire.ToJob(put.GetJob()))
			}
			for _, d := range body.WriteJobs.GetDeletes() {
				if w.jobs[d.GetName()] {
					gone := step
					gone.Verb = scenario.StepDelete
					gone.Job = d.GetName()
					w.s.Steps = append(w.s.Steps, gone)
				}
			}
			continue
		case *orrerypb.Command_WriteNamed:
			w.writeNamed(step, body.WriteNamed)
			continue
		case *orrerypb.Command_DeleteJob:
			step.Verb = scenario.StepDelete
			step.Job = body.DeleteJob.GetName()
		case *orrerypb.Command_SetEnabled:
			step.Verb = scenario.StepToggle
			step.Job = body.SetEnabled.GetName()
		case *orrerypb.Command_Trigger:
			step.Verb = scenario.StepRun
			step.Job = body.Trigger.GetManual().GetJob()
		case *orrerypb.Command_SetPaused:
			step.Verb = scenario.StepResumeScheduler
			if body.SetPaused.GetPaused() {
				step.Verb = scenario.StepPauseScheduler
			}
			if body.SetPaused.GetWrites() {
				continue
			}
			w.s.Steps = append(w.s.Steps, step)
			continue
		}
		if step.Job != "" && w.jobs[step.Job] {
			w.s.Steps = append(w.s.Steps, step)
		}
	}
}

// put adds a job, or the step that writes it.
func (w *writer) put(c *promise.Commit, step scenario.Step, def job.Job) {
	if !w.jobs[def.Name] && len(w.history.Opening.Jobs) == 0 && c.At < w.history.Opening.At+setUp {
		w.s.Jobs = append(w.s.Jobs, w.job(def))
	} else {
		step.Put = w.job(def)
		step.Verb = scenario.StepPut
		step.Job = def.Name
		w.s.Steps = append(w.s.Steps, step)
	}
	w.jobs[def.Name] = true
}

// faults adds the faults. A member that led at the time is targeted as "leader", because another member may lead in
// the scenario.
func (w *writer) faults() {
	for _, f := range w.history.Faults {
		if f.From < w.start {
			continue
		}
		line := scenario.Fault{When: w.at(f.From), Verb: scenario.Verb(f.Verb)}
		if f.To > f.From {
			line.For = scenario.Exactly(max(time.Millisecond, (f.To - f.From).Truncate(time.Millisecond)))
		}
		if line.Verb != scenario.TransferLeader {
			line.Targets = []scenario.Target{w.members[f.Members[0]]}
			if slices.ContainsFunc(w.history.Leaders, func(l promise.Leadership) bool {
				return l.Member == f.Members[0] && l.From <= f.From && f.From <= l.To+minPause
			}) {
				line.Targets[0] = scenario.Leader
			}
		}
		if line.Verb == scenario.Partition {
			line.Cut = scenario.CutBoth
			line.Others = []scenario.Target{scenario.Rest}
		}
		w.s.Faults = append(w.s.Faults, line)
	}
}

// Members send heartbeats every second. A member that took no step for minPause was paused. A member
// that ran but received nothing for minPartition was partitioned, provided that there was a leader.
const (
	minPause     = 2500 * time.Millisecond
	minPartition = 6 * time.Second
)

// gap is a period in which a member took no step, or received nothing.
type gap struct {
	verb     string // "pause" or "partition"
	from, to time.Duration
}

// alive records a step of the agent.
func (l *Life) alive(at time.Duration) {
	if at-l.to > minPause {
		l.gaps = append(l.gaps, gap{"pause", l.to, at})
		l.heard = max(l.heard, at) // a paused member cannot receive
	}
	l.to = max(l.to, at)
}

// received records a message from another member.
func (l *Life) received(at time.Duration) {
	if at-l.heard > minPartition {
		l.gaps = append(l.gaps, gap{"partition", l.heard, at})
	}
	l.heard = max(l.heard, at)
}

// faults infers faults from the members' steps: crashes, pauses and partitions.
func (r *Run) faults() (faults []promise.Fault, crashes []promise.Crash) {
	end := r.end()
	for i, l := range r.Lives {
		for _, g := range l.gaps {
			if g.verb != "partition" || r.otherLed(l.Member, g) {
				faults = append(faults, r.fault(g, l.Member))
			}
		}
		again := time.Duration(-1)
		if i+1 < len(r.Lives) && r.Lives[i+1].Member == l.Member {
			again = max(l.to, r.Lives[i+1].from)
		}
		if (again < 0 && l.to > end-2*minPause) || l.Outcome == nil {
			continue // still running, or unknown
		}
		crashes = append(crashes, promise.Crash{Member: l.Member, At: l.to})
		faults = append(faults, r.fault(gap{"crash", l.to, again}, l.Member))
	}
	faults = append(faults, r.handovers(faults)...)
	slices.SortStableFunc(faults, func(a, b promise.Fault) int { return cmp.Compare(a.From, b.From) })
	return faults, crashes
}

func (r *Run) fault(g gap, member string) promise.Fault {
	f := promise.Fault{Verb: g.verb, Text: g.verb + " " + member, Members: []string{member}, From: g.from, To: g.to}
	if g.verb == "partition" {
		var others []string
		for _, m := range r.Members() {
			if m.Name != member {
				others = append(others, m.Name)
			}
		}
		f.Text += " | " + strings.Join(others, ", ")
		f.Members = append(f.Members, others...)
	}
	return f
}

// otherLed reports whether another member led for most of a gap.
func (r *Run) otherLed(member string, g gap) bool {
	led := time.Duration(0)
	for _, l := range r.leaderships() {
		if l.Member != member {
			led += max(0, min(l.To, g.to)-max(l.From, g.from))
		}
	}
	return led > (g.to-g.from)/2
}

// handovers returns the leaderships that were lost without another fault just before.
func (r *Run) handovers(others []promise.Fault) (lost []promise.Fault) {
	end := r.end()
	for _, l := range r.leaderships() {
		explained := func(f promise.Fault) bool {
			return slices.Contains(f.Members, l.Member) &&
				f.From <= l.To+minPause && (f.To < 0 || f.To >= l.To-minPause)
		}
		if l.To < end-minPause && !slices.ContainsFunc(others, explained) {
			lost = append(lost, promise.Fault{
				Verb:    "transfer-leader",
				Text:    "transfer-leader",
				Members: []string{l.Member},
				From:    l.To,
				To:      l.To,
			})
		}
	}
	return lost
}

// Scenarios allow fewer names than clusters: a job cannot be called crash or Übung, and a tag cannot have the value
// 10.0.0.1:6868. The code below renames those.

// aliases maps names in the cluster to valid names in a scenario.
type aliases struct {
	names map[string]string
	taken map[string]bool
	fits  func(name string) bool
}

func newAliases(fits func(name string) bool) aliases {
	return aliases{names: map[string]string{}, taken: map[string]bool{}, fits: fits}
}

// jobNames accepts the job names that the scenario language accepts.
func jobNames() aliases {
	return newAliases(func(name string) bool {
		_, err := scenario.Parse("", []byte("members 1 server\nlasts 1s\njob "+name+" manually\n"))
		return err == nil
	})
}

// tagNames is for tag keys and values. A numeric value is a value, not a count.
func tagNames() aliases {
	return newAliases(func(name string) bool {
		_, err := scenario.Parse("", []byte("members 1 server\nlasts 1s\ntag m1 "+name+"="+name+"\n"))
		return err == nil
	})
}

// maxAlias leaves space for a numeric suffix within the scenario language's limit on names.
const maxAlias = 80

// of returns the alias of a name, the same one on every call.
func (s aliases) of(name string) string {
	if known, ok := s.names[name]; ok {
		return known
	}
	base := name
	if strings.ContainsAny(name, " \t\n#") || !s.fits(name) {
		base = strings.Map(func(r rune) rune {
			if (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') ||
				(r >= '0' && r <= '9') || r == '.' || r == '-' || r == '_' {
				return r
			}
			return '_'
		}, name)
		base = base[:min(len(base), maxAlias)]
		if !s.fits(base) {
			base = "a-" + base // the name is a keyword
		}
	}
	alias := base
	for n := 2; s.taken[alias]; n++ {
		alias = fmt.Sprintf("%s.%d", base, n)
	}
	s.names[name] = alias
	s.taken[alias] = true
	return alias
}

// renamed lists the jobs whose names had to change.
func (s aliases) renamed(jobs []string) (list []string) {
	for _, name := range jobs {
		if alias := s.names[name]; alias != name {
			list = append(list, fmt.Sprintf("%s is %s", name, alias))
		}
	}
	return list
}

// places returns where a job runs. The text after a tag's last colon is a member count if the cluster reads it as
// one. Otherwise it is part of the value, such as the port of an address.
func places(def job.Job) (on []scenario.Place) {
	for key, value := range def.Tags {
		count := placement.Placement{Tags: map[string]string{"": value}}.Count()
		if one, isCount := strings.CutSuffix(strings.ReplaceAll(value, " ", ""), ":"+strconv.Itoa(count)); isCount {
			on = append(on, scenario.Place{Key: key, Value: one, Count: count})
		} else {
			on = append(on, scenario.Place{Key: key, Value: value})
		}
	}
	slices.SortFunc(on, func(a, b scenario.Place) int { return strings.Compare(a.Key, b.Key) })
	return on
}

// applyAliases replaces all names that a scenario does not allow.
func (w *writer) applyAliases() {
	jobs := jobNames()
	keys := tagNames()
	values := tagNames()
	var names []string
	defined := jobNames()
	tags := func(places []scenario.Place) {
		for i, p := range places {
			places[i].Key, places[i].Value = keys.of(p.Key), values.of(normalize(p.Value))
		}
	}
	job := func(j *scenario.Job) {
		names = append(names, j.Name)
		j.Name = jobs.of(j.Name)
		for _, needs := range [][]scenario.Need{j.Schedule.Needs, j.WaitsFor} {
			for i := range needs {
				needs[i].Job = jobs.of(needs[i].Job)
			}
		}
		tags(j.On)
		aliasDays(&j.Days, defined)
	}
	definition := func(d *scenario.Definition) {
		d.Name = defined.of(d.Name)
		for i, pattern := range d.Jobs {
			if !strings.ContainsAny(pattern, "*?") {
				d.Jobs[i] = jobs.of(pattern)
			}
		}
		tags(d.Members)
		aliasDays(&d.Days, defined)
	}
	for i := range w.s.Definitions {
		definition(&w.s.Definitions[i])
	}
	for i := range w.s.Jobs {
		job(&w.s.Jobs[i])
	}
	for i := range w.s.Steps {
		step := &w.s.Steps[i]
		if step.Verb == scenario.StepPut {
			job(&step.Put)
		}
		if step.Definition.Name != "" {
			definition(&step.Definition)
		}
		if step.Job != "" {
			step.Job = jobs.of(step.Job)
		}
	}
	for _, remote := range w.s.Remotes {
		tags(remote.Tags)
	}
	for i, t := range w.s.Tags {
		w.s.Tags[i].Key, w.s.Tags[i].Value = keys.of(t.Key), values.of(normalize(t.Value))
	}
	slices.Sort(names)
	if renamed := jobs.renamed(slices.Compact(names)); renamed != nil {
		w.s.About += " Renamed jobs: " + strings.Join(renamed, ", ") + "."
	}
}

// normalize returns a tag value in the form in which it is compared.
func normalize(value string) string { return strings.ToLower(strings.TrimSpace(value)) }
