// Package rehearse simulates a future day of a cluster: its jobs, its members, and possible
// faults. The decisions are made by the production code: Scheduler, Dispatcher, Chain,
// Proposer, Store, Janitor and Executors. Everything else is minimal: the log commits instantly,
// disks never fail, messages take no time, and the results of processes are drawn from the
// job's recent durations.
//
// So it shows the effects of schedules, durations, slots, policies and the loss of members, but
// not those of slow disks or networks; package sim does that, at a hundred times the cost.
// Nothing here touches the outside world, and a seed always gives the same day.
package rehearse

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Rehearsal describes the day to simulate.
type Rehearsal struct {
	Config    job.ClusterConfig // with the calendars
	Pauses    []pause.Pause
	Resources []placement.Resource
	Scopes    []access.Scope // see [Rehearsal.SetScope]
	Members   []Member
	Jobs      []Job                            // in order of creation, which is the order of placement
	Backfills []*orrerypb.StartBackfillRequest // they start at From

	SharesUsers bool // the scopes do not reserve their users: see [access.Scope]

	From, To time.Time     // the reported due times are in [From, To)
	Late     time.Duration // delay after which a run counts as late
	Faults   []Fault

	// Watch is called for each run when it has started, or ended without starting; may be nil.
	Watch func(RunResult) `json:"-"`

	// Observe is called for each change of the state; may be nil.
	Observe func(*orrerypb.Event) `json:"-"`
}

// RunResult is the result of a run.
type RunResult struct {
	Job     string
	Due     time.Time // for a run that follows another: when that ended
	Started time.Time // zero: it never started
	Reason  execution.Reason
}

// Member describes a member.
type Member struct {
	Name      string
	Tags      map[string]string
	Slots     int // concurrent attempts; 0: no limit
	Server    bool
	Executors []string // offered ones; nil: all

	Resources map[string]int64 // besides slots; cpu and memory have no limit unless they are given

	// The users that it runs jobs as, comma-separated; with neither this nor Resources, those of all scopes.
	RunAs string

	Remote placement.Remote `json:",omitzero"`
	Load   bool             `json:",omitempty"` // it runs only jobs that are Load, and no report names it
}

// Job is a definition, and how long its attempts take.
type Job struct {
	job.Job
	Created time.Time // anchor of @every, unless the job has its own

	// Recent durations of its attempts. If both are nil, they are assumed: from Takes to
	// TakesMost, or just Takes.
	Succeeded, Failed *orrerypb.Spans
	Takes, TakesMost  time.Duration

	// Items is set if those durations are of whole runs with items. Without it, a list that is not in the definition
	// has one item.
	Items *orrerypb.UsualItems

	Booked []time.Time // the times of its bookings that wait

	Later time.Duration // the maximum delay for Suggest

	Load bool // it takes slots and resources, but no report counts or names it
}

// known reports whether the job's duration is known from its own runs.
func (j *Job) known() bool { return j.Succeeded != nil || j.Failed != nil }

// dated reports whether the job depends on earlier runs for the same date.
func (j Job) dated() bool { return len(j.WaitFor) > 0 || j.FinishBy != "" }

// longest returns a duration that the job rarely exceeds.
func (j *Job) longest() time.Duration {
	if !j.known() {
		return max(j.Takes, j.TakesMost)
	}
	return max(store.Quantile(j.Succeeded, 95), store.Quantile(j.Failed, 95))
}

// Fault is something that happens to a member.
type Fault struct {
	At     time.Time
	Kind   FaultKind     // "": PowerLoss
	Member string        // "leader": the leader at that time
	For    time.Duration // 0: it does not end
	Times  int           // for SlowRuns: how many times longer its jobs take
}

// The lead is how long before From the simulation starts, so that jobs running at midnight are
// included.
const (
	minLead = 10 * time.Minute
	maxLead = 12 * time.Hour

	// datedLead is for jobs that wait_for and finish_by depend on. With for_date, runs for the same
	// date are up to three days apart.
	datedLead = 72 * time.Hour
)

// overtime is how long the simulation continues after To for runs that are still open.
const overtime = 2 * time.Hour

// Run simulates the day. Random numbers depend on the seed, and for an execution only on its
// job and due time: rehearsals with the same seed and different jobs only differ because of
// those changes.
//
// progress receives the completed fraction from 0 to 1; if it returns false, the day ends
// there, and the report says so. The error is Invalid for a job or fault that the cluster would
// reject.
func (r Rehearsal) Run(seed uint64, progress func(part float64) bool) (*Report, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	lead := minLead
	for i := range r.Jobs {
		lead = max(lead, min(r.Jobs[i].longest(), maxLead))
	}
	start := r.From.Add(-lead)
	if slices.ContainsFunc(r.Jobs, Job.dated) {
		start = r.From.Add(-datedLead)
	}
	w := newWorld(&r, seed, start)
	defer w.state.Close()
	if err := w.define(r.From.Add(-lead)); err != nil {
		return nil, err
	}
	return w.run(progress), nil
}

func (r *Rehearsal) check() error {
	servers := 0
	names := map[string]bool{"leader": true}
	for _, m := range r.Members {
		if m.Name == "" || names[m.Name] {
			return check.Invalidf("members: %q: expected unique names other than leader", m.Name)
		}
		names[m.Name] = true
		if !m.Remote.IsZero() && (m.Server || len(m.Remote.Tags) == 0) {
			return check.Invalidf("members: %q: remote: expected the tags of its token, on a member that is no server",
				m.Name)
		}
		if m.Server {
			servers++
		}
	}
	if servers == 0 {
		return check.Invalidf("members: no server: expected at least one with server: true")
	}
	r.From = r.From.Truncate(time.Minute)
	if !r.To.After(r.From) {
		return check.Invalidf("the rehearsal ends before it starts")
	}
	for _, f := range r.Faults {
		if !names[f.Member] {
			return check.Invalidf("fault: there is no member %q", f.Member)
		}
		if f.Kind != "" && !slices.Contains(faultKinds, f.Kind) {
			return check.Invalidf("fault: %q: expected %s", f.Kind, joinKinds(faultKinds))
		}
	}
	return nil
}

// Thin returns a job with only the fields that a rehearsal needs. None of them is secret.
func Thin(j job.Job) job.Job {
	scope, su := j.Scope(), j.ExecutorConfig["su"]
	j.Description = ""
	j.DisplayName = ""
	j.Owner = ""
	j.OwnerEmail = ""
	j.ExecutorConfig = nil
	j.Processors = nil
	j.Metadata = nil
	j.Labels = nil
	j.Notify = job.Notify{}
	j.History = 1
	// Values are taken to fit, people approve at once, and nothing arrives.
	j.Approval = job.Approval{}
	j.Params = nil
	j.Triggers = nil
	j.Each = job.Each{Name: j.Each.Name, From: j.Each.From, Shards: j.Each.Shards + len(j.Each.List)}
	if j.Schedule == "" && len(j.Needs) == 0 {
		j.Schedule = "@manually"
	}
	if scope != "" {
		j.Metadata = map[string]string{job.ScopeKey: scope}
	}
	if su != "" && j.Executor == option.ExecutorShell {
		j.ExecutorConfig = map[string]string{"su": su}
	}
	return j
}

// Heartbeats would be nearly all of the work, and decide nothing while all members are alive. So
// without faults there is one a day, and the Dispatcher's tick, which has the same period, is sent
// only while a run has no member: every minTick to maxTick, depending on the number of members.
const (
	rareHeartbeat = 24 * time.Hour
	minTick       = 5 * time.Second
	maxTick       = time.Minute
)

// define writes the settings, named definitions and jobs to the state, after the jobs that they need.
// Jobs are due after first, or from the start if they are linked to others.
func (w *world) define(first time.Time) error {
	config := w.day.Config
	if len(w.day.Faults) == 0 {
		config.HeartbeatEvery = rareHeartbeat
		config.LostAfter = 10 * rareHeartbeat
	}
	if w.day.SharesUsers {
		w.state.ShareUsers()
	}
	w.configure(config)
	if err := w.defineNamed(); err != nil {
		return err
	}
	// Mark the due times as computed with our zone data. Otherwise the leader would recompute them from
	// each job's creation, and catch up with those before the day.
	w.apply(&orrerypb.Command{
		Body: &orrerypb.Command_MoveDue{
			MoveDue: &orrerypb.MoveDue{Zones: schedule.ZoneRelease(), ZoneSet: w.state.Meta().GetZoneSet()},
		},
	})
	waiting, after := make([]int, len(w.day.Jobs)), map[string]time.Time{}
	for i, j := range w.day.Jobs {
		waiting[i] = i
		if j.dated() {
			after[j.Name] = w.start
		}
		for _, need := range slices.Concat(j.Needs, j.WaitFor) {
			after[need.Job] = w.start
		}
	}
	for len(waiting) > 0 {
		var refused []int
		var reason error
		for _, i := range waiting {
			answer, err := w.put(&w.day.Jobs[i], cmp.Or(after[w.day.Jobs[i].Name], first))
			if j := &w.day.Jobs[i]; j.Load && (err != nil || answer.GetCode() != "") { // the reason would name it
				refused, reason = append(refused, i), cmp.Or(reason, errBreaksLoad(j))
				continue
			}
			if err != nil {
				return err
			}
			if answer.GetCode() != "" {
				refused = append(refused, i)
				reason = check.Invalidf("job %q: %s", w.day.Jobs[i].Name, answer.GetText())
				continue
			}
			w.jobs[job.UID(answer.GetUid())] = w.stats.job(i)
		}
		if len(refused) == len(waiting) {
			return reason
		}
		waiting = refused
	}
	for _, r := range w.day.Resources {
		if err := w.writeNamed(wire.FromResource(r)); err != nil {
			return err
		}
	}
	return w.planBackfills()
}

// errBreaksLoad is the error for a job that the caller may not see, and that the rehearsed state rejects.
func errBreaksLoad(j *Job) error {
	return check.Invalidf("a job of scope %s depends on what these changes delete or replace",
		cmp.Or(j.Scope(), access.AllScopes))
}

// put writes a job that is due after a time or, if it is paused then, since the pause began.
func (w *world) put(j *Job, after time.Time) (*orrerypb.Answer, error) {
	created, def := cmp.Or(j.Created, w.start), Thin(j.Job)
	if w.isRecorded() {
		def = j.Job
	} else if def.Each.From != "" {
		def.Each = job.Each{Shards: max(int(j.Items.GetCount()), 1)}
	}
	if pause, paused := w.pauseOf(&def, after); paused && !pause.From.IsZero() {
		after = pause.From.Add(-1)
	}
	if created.After(w.start) { // a later stamp would set the leader's clock
		created = w.start
		if def.StartsAt.IsZero() {
			def.StartsAt = j.Created.Truncate(time.Second) // from where @every counts
		}
	}
	command := &orrerypb.PutJob{Job: wire.FromJob(def)}
	if !j.Disabled {
		schedule, err := schedule.Parse(def.ScheduleSpec(w.day.Config, created))
		if err != nil {
			return nil, err
		}
		command.NextNs = wire.Nanos(schedule.Next(later(after, j.Created)))
	}
	answer := w.apply(&orrerypb.Command{AtNs: wire.Nanos(created), Body: &orrerypb.Command_PutJob{PutJob: command}})
	if answer.GetCode() != "" {
		return answer, nil
	}
	return answer, w.book(j, after)
}

func (w *world) apply(c *orrerypb.Command) *orrerypb.Answer {
	c.Revision = w.state.Meta().GetRevision()
	answers, _ := w.state.Apply(w.state.Index()+1, w.term, &orrerypb.Entry{
		Term:     w.term,
		Commands: []*orrerypb.Command{c},
	})
	return answers[0]
}

// applyAtStamp applies a command now if its time has passed, or else hands it to the leader of that time, if any.
func (w *world) applyAtStamp(c *orrerypb.Command) {
	at := wire.Time(c.GetAtNs())
	if !at.After(w.start) {
		w.apply(c)
		return
	}
	w.at(at, func() { w.propose(c) })
}

// propose hands a command to the leader. Without one it is lost.
func (w *world) propose(c *orrerypb.Command) {
	if w.leader != nil {
		w.post(w.leader, actors.ProposerName, actors.Propose{Term: w.term, Command: c})
	}
}

// sorted returns the members by name.
func sorted(members []Member) []Member {
	return slices.SortedFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}

// DefaultDuration is the assumed duration of a job without history.
const DefaultDuration = time.Minute

// MembersOf returns the members of a cluster that can run jobs, including failed ones.
func MembersOf(all []api.Member) (members []Member) {
	for _, m := range all {
		if m.Remote != nil { // a file need not repeat the token's tags
			m.Tags = m.Remote.ToDomain().WithTags(m.Tags)
		}
		if m.Status != api.MemberLeft && !m.Draining {
			members = append(members, Member{
				Name:      m.Name,
				Tags:      m.Tags,
				Slots:     m.Slots,
				Server:    m.Server,
				Executors: m.Executors,
				Resources: m.Resources,
				RunAs:     m.RunAs,
				Remote:    m.Remote.ToDomain(),
			})
		}
	}
	return members
}

// JobOf returns a job of a cluster, with how long its attempts took.
func JobOf(v *orrerypb.JobView) Job {
	j := Job{
		Job: wire.ToJob(v.GetRecord().GetJob()), Created: wire.Time(v.GetRecord().GetCreatedNs()),
		Succeeded: v.GetState().GetSucceeded(), Failed: v.GetState().GetFailed(), Items: v.GetState().GetUsualItems(),
	}
	j.Disabled = v.GetState().GetDisabled()
	return j
}

// Answer combines several rehearsals of one day. Which run waits at a busy minute is random, so
// a single rehearsal says little about a single run: the report is the median one, and Least
// and Most are the extremes.
type Answer struct {
	Sentence string `json:"sentence"`
	Days     int    `json:"days"` // completed
	Least    int    `json:"least_trouble"`
	Most     int    `json:"most_trouble"`
	AllJobs  int    `json:"-"` // number of jobs if Jobs lists only some; else 0
	*Report
}

// RunAll runs the rehearsal with seeds 1, 2, 3 and so on. If progress returns false, it stops
// and returns the results so far. See [Rehearsal.Run].
func (r Rehearsal) RunAll(seeds int, progress func(part float64) bool) (*Answer, error) {
	var all []*Report
	proceed := true
	for seed := 1; seed <= seeds && proceed; seed++ {
		report, err := r.Run(uint64(seed), func(part float64) bool {
			proceed = progress == nil || progress((float64(seed-1)+part)/float64(seeds))
			return proceed
		})
		if err != nil {
			return nil, err
		}
		if proceed || all == nil { // an incomplete day cannot be compared with complete ones
			all = append(all, report)
		}
	}
	slices.SortStableFunc(all, func(a, b *Report) int { return cmp.Compare(a.Trouble(), b.Trouble()) })
	median := all[(len(all)-1)/2]
	return &Answer{
		Sentence: median.Sentence(),
		Days:     len(all),
		Least:    all[0].Trouble(),
		Most:     all[len(all)-1].Trouble(),
		Report:   median,
	}, nil
}

// Put returns the rehearsal with a job added, or replaced if the name exists. The durations of
// the old job are kept.
func (r Rehearsal) Put(def job.Job) Rehearsal {
	r.Jobs = slices.Clone(r.Jobs)
	i := slices.IndexFunc(r.Jobs, func(j Job) bool { return j.Name == def.Name })
	if i < 0 {
		r.Jobs = append(r.Jobs, Job{Job: def})
	} else {
		r.Jobs[i].Job = def
	}
	return r
}

// PutAll is Put for a list of jobs. New ones are created in the order that a cluster would use: that of
// the list, but after the jobs that they need.
func (r Rehearsal) PutAll(jobs []job.Job) Rehearsal {
	needs, index := make(map[string][]string, len(jobs)), make(map[string]int, len(r.Jobs))
	for _, job := range jobs {
		needs[job.Name] = nil
		for _, need := range slices.Concat(job.Needs, job.WaitFor) {
			needs[job.Name] = append(needs[job.Name], need.Job)
		}
	}
	r.Jobs = slices.Clone(r.Jobs)
	for i, job := range r.Jobs {
		index[job.Name] = i
	}
	depths := job.Depths(needs)
	for _, job := range slices.SortedStableFunc(slices.Values(jobs), func(a, b job.Job) int {
		return depths[a.Name] - depths[b.Name]
	}) {
		if i, ok := index[job.Name]; ok {
			r.Jobs[i].Job = job
		} else {
			r.Jobs = append(r.Jobs, Job{Job: job})
		}
	}
	return r
}

// Without returns the rehearsal without a member. The error is Invalid if there is no member
// with that name.
func (r Rehearsal) Without(member string) (Rehearsal, error) {
	i := slices.IndexFunc(r.Members, func(m Member) bool { return m.Name == member })
	if i < 0 {
		names := make([]string, len(r.Members))
		for i, m := range r.Members {
			names[i] = m.Name
		}
		if near := check.Nearest(member, names); near != "" {
			return r, check.Invalidf("there is no member %q: did you mean %s?", member, near)
		}
		return r, check.Invalidf("there is no member %q", member)
	}
	r.Members = slices.Delete(slices.Clone(r.Members), i, i+1)
	if !slices.ContainsFunc(r.Members, func(m Member) bool { return m.Server }) {
		return r, check.Invalidf("%s is the last server: at least one must remain", member)
	}
	return r, nil
}

// NextClockChange returns the rehearsal at the same time on the next day with a DST change in its
// zone. ok is false if there is none.
func (r Rehearsal) NextClockChange() (_ Rehearsal, ok bool) {
	zone := r.From.Location()
	offset := func(t time.Time) int { _, seconds := t.Zone(); return seconds }
	for days := 1; days <= 366; days++ {
		midnight := time.Date(r.From.Year(), r.From.Month(), r.From.Day()+days, 0, 0, 0, 0, zone)
		if offset(midnight) == offset(midnight.AddDate(0, 0, 1)) {
			continue
		}
		length := r.To.Sub(r.From)
		r.From = time.Date(
			midnight.Year(), midnight.Month(), midnight.Day(), r.From.Hour(), r.From.Minute(), 0, 0, zone,
		)
		if length < 24*time.Hour && !offsetChanges(r.From, r.From.Add(length)) {
			r.From = midnight // the requested time does not exist on that day
		}
		r.To = r.From.Add(length)
		return r, true
	}
	return r, false
}

func offsetChanges(from, to time.Time) bool {
	_, before := from.Zone()
	_, after := to.Zone()
	return before != after
}
