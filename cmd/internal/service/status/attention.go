package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Every view of what needs attention comes from [Reporter.survey]: the state's concerns, checked against the members,
// and what the leader knows of pods, triggers and notifications.

const (
	// maxDescribed is how many entries of a list get their cause from the executions. The others get that
	// of their kind.
	maxDescribed = 500

	// maxChecked is how many waits and triggers of a survey are examined, a few reads each. Further waits are
	// reported unchecked, and further triggers not at all.
	maxChecked = 1000
)

// concern is a reason why a job needs attention, before it is worded.
type concern struct {
	*orrerypb.Concern
	why           string   // what only the leader knows: the wait, or the error
	advice        string   // for a wait; "": the usual
	open          bool     // its execution has not ended
	awaitsUpgrade bool     // a member could run its job, but has an earlier release
	noMember      bool     // it is about a due time that found no member
	receivers     []string // that do not take its notifications, if the caller may know them
	ownWebhook    bool
	acknowledged  *orrerypb.Acknowledgement // nil: it is not
	stranded      []*concern                // others with the same cure
	folded        bool                      // it is among the stranded of another
	under         string                    // the id of the finding that it is below; "": it is an entry by itself
	absent        string                    // the member that its pod waits for
	unwatched     bool                      // it is about triggers that no member could watch
	sighted       bool                      // its start is when a leader first saw it
}

// focus says which jobs a survey is about. The zero value is all jobs, in full detail.
type focus struct {
	job  string   // only this job, and those before and after it
	page []string // likewise, for each of these

	// plainLimit is how many of the jobs that have simply failed get a concern; the others are only counted. 0: all.
	plainLimit uint32
}

func (f focus) isWhole() bool { return f.job == "" && f.page == nil }

// has reports whether a job is among the wanted ones.
func (f focus) has(job string) bool {
	return f.isWhole() || job == f.job || slices.Contains(f.page, job)
}

// survey is what needs attention at one time.
type survey struct {
	c        *gateway.Client
	focus    focus
	now      time.Time
	zone     string // of the cluster
	cluster  explain.Cluster
	concerns []*concern // most urgent first
	cut      bool       // there are more
	plain    int        // how many more jobs have failed, and have no concern; see [focus]
	memory   memory
	members  []api.Member      // all, including those that gossip has forgotten
	causes   map[string]*cause // that concerns are below, by id
	fillers  explain.Fillers
}

// Attention returns why jobs need attention, most urgent first, including what has been acknowledged. With a job, it
// returns only its reasons and those that it is the cure for; the error is NotFound if there is no such job.
func (r *Reporter) Attention(c *gateway.Client, job string) ([]api.Attention, error) {
	return r.attention(c, focus{job: job})
}

// AttentionOfPage is [Reporter.Attention] for at least one and at most [MaxPage] jobs, at a cost that depends only on
// them and their chains. Unknown names are ignored.
func (r *Reporter) AttentionOfPage(c *gateway.Client, jobs []string) ([]api.Attention, error) {
	return r.attention(c, focus{page: jobs})
}

// MaxPage is how many jobs [Reporter.AttentionOfPage] takes. Their names must fit into a URL.
const MaxPage = 200

func (r *Reporter) attention(c *gateway.Client, f focus) ([]api.Attention, error) {
	if leader := r.leaderFor(c); leader != "" {
		if all, err := r.peers.Attention(c, leader, f.job, f.page); err == nil {
			return all, nil
		}
	}
	s, err := r.survey(c, f)
	all := []api.Attention{}
	for _, k := range s.concerns {
		if f.has(k.Job) || (k.Culprit == f.job && k.Broken != 0) {
			all = append(all, s.describe(k, len(all) < maxDescribed))
		}
	}
	return all, err
}

// Acknowledge acknowledges all present problems of a job, and returns them. The error is Conflict if it has none.
func (r *Reporter) Acknowledge(c *gateway.Client, job string, request api.Acknowledge) ([]api.Attention, error) {
	all, invalid := r.Attention(c, job)
	a := &orrerypb.Acknowledge{
		Job:     job,
		Note:    request.Note,
		ForNs:   int64(cmp.Or(time.Duration(request.For), attention.AcknowledgedFor)),
		Lasting: request.IsLasting(),
	}
	for _, one := range all {
		if one.Job == job && !slices.Contains(a.Kinds, one.Kind) {
			a.Kinds = append(a.Kinds, one.Kind)
		}
	}
	if invalid == nil && len(a.Kinds) == 0 {
		invalid = check.Errorf(check.Conflict, "job %q does not need attention, so there is nothing to acknowledge",
			job)
	}
	if err := c.Unless(invalid).Acknowledge(a); err != nil {
		return nil, err
	}
	return r.Attention(c, job)
}

// survey finds what needs attention, among all jobs or around some.
func (r *Reporter) survey(c *gateway.Client, f focus) (s survey, err error) {
	s = survey{c: c, focus: f, now: time.Now()}
	found, err := c.Inspect(&orrerypb.AttentionRequest{
		Job: f.job, Jobs: f.page, PlainLimit: f.plainLimit, NowNs: wire.Nanos(s.now),
	})
	if err != nil {
		return s, err
	}
	k, err := c.Catalog()
	if err != nil {
		return s, err
	}
	s.zone = k.Config.Zone
	s.cluster = explain.Of(c, k, c.Candidates())
	s.memory, err = recall(c)
	if err != nil {
		return s, err
	}
	forgotten, err := r.forgottenMembers(c, s.memory)
	if err != nil {
		return s, err
	}
	s.members = slices.Concat(r.member.Members(), forgotten)
	for _, m := range forgotten {
		s.cluster.Failed = append(s.cluster.Failed, placement.Candidate{
			Member: m.Name, Tags: m.Tags, Executors: m.Executors, UsersUnknown: true,
		})
	}
	checked := 0
	for _, one := range found.Concerns {
		next := &concern{Concern: one, open: one.Kind == attention.Waiting, noMember: one.Kind == attention.Unplaced}
		if one.Kind == attention.Waiting || one.Kind == attention.Unplaced {
			checked++
			if checked <= maxChecked && !s.confirm(next) {
				continue
			}
		}
		if !c.SeesSecrets(one.Scope) {
			one.Secrets = nil
		}
		s.concerns = append(s.concerns, next)
	}
	s.addUnplaceable(r)
	s.addPods(r, f.job)
	standing := r.member.Standing()
	s.addTriggers(standing)
	if r.knowsLittle() {
		s.addRecordedTriggers()
	}
	s.cut = found.Cut
	if standing.Undelivered != nil {
		s.addUndelivered(standing.Undelivered())
	}
	s.countPlain(found.PlainFailures)
	for _, k := range s.concerns {
		if k.SinceNs == 0 {
			k.sighted = true
			k.SinceNs = wire.Nanos(r.starts.see(keyOf(k.Concern), s.memory.startOf(keyOf(k.Concern)), s.now))
		}
	}
	s.traceCauses()
	s.arrange()
	s.keepCauses(f.isWhole() && c.Sees(access.AllScopes))
	return s, nil
}

// countPlain counts the failed jobs that the state has only named. One that also has another problem gets a bare
// concern instead, so that it counts once, under its most urgent kind. That concern is too old to be listed.
func (s *survey) countPlain(names []string) {
	if len(names) == 0 {
		return
	}
	hasOther := map[string]bool{}
	for _, k := range s.concerns {
		hasOther[k.Job] = true
	}
	for _, name := range names {
		if !hasOther[name] {
			s.plain++
			continue
		}
		s.concerns = append(s.concerns, &concern{Concern: &orrerypb.Concern{
			Job:  name,
			Kind: attention.Failed, SinceNs: 1,
			Undone: &orrerypb.Undone{Reason: string(execution.ReasonExit)},
		}})
	}
}

// confirm checks a wait, or a due time without a member, against today's members, and corrects its kind. It returns
// false if nothing is wrong.
func (s *survey) confirm(k *concern) bool {
	cluster := s.cluster
	view, err := s.c.PeekJob(k.Job)
	if err != nil {
		return false // it was deleted since
	}
	job := gateway.DefinitionOf(view)
	k.awaitsUpgrade = cluster.AwaitsUpgrade(job)
	if k.Kind == attention.Unplaced {
		k.why = cmp.Or(cluster.WaitOf(job).Shortfall, cluster.OnlySick(job))
		if k.why != "" {
			return true
		}
		k.Kind = attention.Missed
		k.why = "all members were unavailable or full at the time; one is available now"
		if filler := s.fillers.Of(cluster, job); filler != "" {
			k.Kind = attention.Waiting
			k.why = "no slot is free: " + filler
		}
		return true
	}
	x, err := s.c.PeekExecution(k.Execution)
	if err != nil || x.GetClosedNs() != 0 {
		return false
	}
	shown := api.FromExecution(x)[0]
	k.why = cmp.Or(shown.WaitsFor, shown.Reason)
	if !explain.WaitsForMember(x) {
		if shortfall := cluster.WaitOf(job).Shortfall; shortfall != "" && len(cluster.Members) > 0 {
			// Behind a run that waits for a member.
			k.Kind = attention.Unplaced
			k.why = shortfall
		}
		return true
	}
	wait := cluster.WaitOfExecution(x, job)
	k.why = wait.String()
	if wait.Shortfall != "" {
		k.Kind = attention.Unplaced
	} else if filler := s.fillers.Of(cluster, job); filler != "" && !wait.InLine() {
		k.why = "no slot is free: " + filler
	}
	return !wait.InLine() || s.now.Sub(wire.Time(k.SinceNs)) > attention.LongInLine
}

// watched returns a job if it is enabled, the caller sees it, and the survey is about it.
func (s *survey) watched(name string) *orrerypb.JobView {
	if !s.focus.has(name) {
		return nil
	}
	view, err := s.c.PeekJob(name)
	if err != nil || view.GetState().GetDisabled() {
		return nil
	}
	return view
}

// addUnplaceable adds the jobs that will find no member at their next due time, unless they have already found none.
func (s *survey) addUnplaceable(r *Reporter) {
	names, known := []string{s.focus.job}, map[string]bool{}
	if s.focus.job == "" {
		names = nil
		for _, j := range r.suspects(s.c, briefScanWait) {
			if j.noMember && s.focus.has(j.job.Name) && len(names) < maxChecked && s.c.Sees(j.job.Scope()) {
				names = append(names, j.job.Name)
			}
		}
	}
	for _, k := range s.concerns {
		known[k.Job] = known[k.Job] || k.Kind == attention.Unplaced
	}
	for _, name := range names {
		if view := s.watched(name); view != nil && !known[name] {
			if why := lacksMember(s.cluster, view.GetState(), gateway.DefinitionOf(view)); why != "" {
				s.concerns = append(s.concerns, &concern{
					Concern: store.ConcernOf(view.GetState(), attention.Unplaced, s.now),
					why:     why,
				})
			}
		}
	}
}

// lacksMember returns why no member could run a job that is due within [attention.Ahead], or else "".
func lacksMember(cluster explain.Cluster, state *orrerypb.JobState, j job.Job) string {
	next := wire.Time(max(state.GetNextNs(), state.GetPausedUntilNs()))
	if state.GetNextNs() == 0 || next.Sub(cluster.Now) > attention.Ahead || j.Elsewhere() {
		return ""
	}
	return cluster.LastingShortfall(j)
}

// addTriggers adds the first problem of each job's triggers.
func (s *survey) addTriggers(standing gateway.Standing) {
	problems := map[string]string{}
	for _, m := range slices.Backward(s.cluster.Members) {
		for job, problem := range standing.Reports[m.Member].WatchProblems {
			problems[job] = "on " + m.Member + ": " + problem
		}
	}
	for _, job := range standing.Unwatched {
		problems[job] = ""
	}
	names := slices.Sorted(maps.Keys(problems))
	names = slices.DeleteFunc(names, func(name string) bool { return !s.focus.has(name) })
	for _, name := range names[:min(len(names), maxChecked)] {
		view, why := s.watched(name), problems[name]
		if view == nil {
			continue
		}
		unwatched := why == ""
		if unwatched {
			if why = s.cluster.Unwatched(gateway.DefinitionOf(view)); why == "" {
				continue // a member is about to take them
			}
			why = "no member watches its triggers: " + why
		}
		s.concerns = append(s.concerns, &concern{
			Concern:   store.ConcernOf(view.GetState(), attention.Trigger, s.now),
			why:       why,
			unwatched: unwatched,
		})
	}
}

// addRecordedTriggers adds the broken triggers that the former leader knew, and that no member has reported again yet.
func (s *survey) addRecordedTriggers() {
	reported := map[string]bool{}
	for _, k := range s.concerns {
		if k.Kind == attention.Trigger && k.RefusedCalls == 0 {
			reported[k.Job] = true
		}
	}
	for _, seen := range s.memory.sightings() {
		if seen.Job == "" || reported[seen.Job] || s.memory.endsElsewhere(seen.Id) {
			continue
		}
		view := s.watched(seen.Job)
		if view == nil || len(gateway.DefinitionOf(view).Triggers) == 0 {
			continue
		}
		k := &concern{Concern: store.ConcernOf(view.GetState(), attention.Trigger, s.now), why: seen.Text}
		if keyOf(k.Concern) == seen.Id { // and not another job that has taken the name
			s.concerns = append(s.concerns, k)
		}
	}
}

// addUndelivered adds one concern for each job, which names all of its failing receivers.
func (s *survey) addUndelivered(all []gateway.Undelivered) {
	all = slices.DeleteFunc(all, func(u gateway.Undelivered) bool { return u.Deleted || !s.focus.has(u.Job) })
	slices.SortFunc(all, func(a, b gateway.Undelivered) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Receiver, b.Receiver))
	})
	ofJob := map[string]*concern{}
	for _, u := range all[:min(len(all), maxChecked)] {
		view, own := s.watched(u.Job), u.Receiver == ""
		if view == nil || wire.Nanos(u.Made) < view.GetRecord().GetCreatedNs() {
			continue
		}
		k := ofJob[u.Job]
		if k == nil {
			k = &concern{Concern: store.ConcernOf(view.GetState(), attention.Notification, u.At), ownWebhook: own}
			k.SinceNs = wire.Nanos(u.Since)
			ofJob[u.Job] = k
			s.concerns = append(s.concerns, k)
		}
		k.SinceNs = min(k.SinceNs, wire.Nanos(u.Since))
		if s.c.SeesSecrets(k.Scope) || s.c.Sees(access.AllScopes) { // it may name a receiver of the cluster
			k.blame(u)
		}
	}
}

// blame adds a receiver and its error to the cause. Of the job's own webhooks, only a first failure is named.
func (k *concern) blame(u gateway.Undelivered) {
	if u.Receiver == "" {
		k.why = cmp.Or(k.why, u.Err)
		return
	}
	k.receivers = append(k.receivers, u.Receiver)
	k.why = strings.TrimPrefix(k.why+"; "+u.Err+" (receiver "+u.Receiver+")", "; ")
}

// arrange applies the acknowledgements, sorts the concerns, and gives each stranded job to the concern that leads its
// cure: that of the failed job, or else the most urgent. To acknowledge that one is to acknowledge them, in the scopes
// where its author has the role.
func (s *survey) arrange() {
	for _, k := range s.concerns {
		if attention.IsAcknowledged(k.Concern, s.now) {
			k.acknowledged = k.Acknowledgement
		}
	}
	s.sortBy((*concern).GetSinceNs) // so that further failures do not change the order
	leads := map[uint64]*concern{}
	for _, k := range s.concerns {
		if lead := leads[k.Broken]; k.Broken != 0 && (lead == nil || (lead.Job != lead.Culprit && k.Job == k.Culprit)) {
			leads[k.Broken] = k
		}
	}
	for _, k := range s.concerns {
		lead := leads[k.Broken]
		if k.Kind != attention.Stranded || lead == nil || lead == k {
			continue
		}
		if lead.acknowledged != nil && !attention.Reaches(lead.acknowledged, k.Scope) {
			continue
		}
		if cause := s.causes[lead.under]; cause != nil && !cause.reaches(k) {
			continue
		}
		k.under = lead.under
		k.acknowledged = cmp.Or(k.acknowledged, lead.acknowledged)
		k.folded = true
		if lead.Job != k.Job {
			lead.stranded = append(lead.stranded, k)
		}
	}
}

// sortBy sorts the concerns by kind, and then by a time: the latest first, but of waits the longest.
func (s *survey) sortBy(at func(*concern) int64) {
	key := func(k *concern) int64 {
		if k.open || k.Kind == attention.Approval {
			return k.SinceNs
		}
		return -at(k)
	}
	slices.SortStableFunc(s.concerns, func(a, b *concern) int {
		return cmp.Or(
			cmp.Compare(slices.Index(attention.Kinds, a.Kind), slices.Index(attention.Kinds, b.Kind)),
			cmp.Compare(key(a), key(b)),
		)
	})
}
