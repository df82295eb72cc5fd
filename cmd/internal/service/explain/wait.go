package explain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Wait is why no member runs an execution that is ready to start. Without a shortfall and resources, all matching
// members are full or sick.
type Wait struct {
	Kind      gate.Wait // ForResources, ForScope or ForMember
	Shortfall string    // why none of the members can run the job, regardless of their load; "": one can
	Resources []string  // of the cluster, for which the job is in line; a quota of runs is one

	sick    []string
	cluster *Cluster // for Of; set by Waits
	job     *job.Job
}

// InLine reports whether only resources of the cluster hold the execution back. That is what they are for.
func (w Wait) InLine() bool { return w.Shortfall == "" && len(w.Resources) > 0 }

// String returns a clause.
func (w Wait) String() string {
	if w.InLine() {
		return "it is in line for " + strings.Join(w.Resources, ", ")
	}
	return cmp.Or(w.Shortfall, whyFull(w.sick))
}

// WaitOf returns why an execution of a job would wait now.
func (c Cluster) WaitOf(j job.Job) Wait {
	w := Wait{
		Kind:      gate.ForMember,
		Shortfall: c.shortfall(j),
		sick:      c.sickMembers(c.placement(j)),
		Resources: slices.DeleteFunc(slices.Sorted(maps.Keys(j.Uses)), func(name string) bool {
			_, shared := c.Capacities[name]
			return !shared
		}),
	}
	if c.limitsRuns(j) {
		w.Resources = append(w.Resources, "the quota of scope "+j.Scope())
	}
	unconfined := c
	unconfined.Confine = nil
	switch {
	case w.InLine():
		w.Kind = gate.ForResources
	case w.Shortfall != "" && unconfined.shortfall(j) == "":
		w.Kind = gate.ForScope
	}
	return w
}

// WaitOfExecution is WaitOf for one of the job's executions, which may depend on where its file is.
func (c Cluster) WaitOfExecution(r *orrerypb.ExecutionRecord, j job.Job) Wait {
	w := c.WaitOf(j)
	w.cluster = &c
	w.job = &j
	return w.Of(r)
}

// lacksFile returns a clause if an execution is for a file or has member_of, and none of the members that this
// leaves can run the job now.
func (c Cluster) lacksFile(r *orrerypb.ExecutionRecord, j job.Job) string {
	if len(r.GetSeenBy()) == 0 || len(c.Members) == 0 {
		return ""
	}
	c.Members = slices.DeleteFunc(slices.Clone(c.Members), func(m placement.Candidate) bool {
		return !slices.Contains(r.GetSeenBy(), m.Member)
	})
	if len(c.Members) > 0 && c.shortfall(j) == "" {
		return ""
	}
	if j.MemberOf != "" && len(r.GetParents()) > 0 {
		return j.MemberOf + " ran on " + api.ListNames(r.GetSeenBy()) + ", where this job cannot run now (member_of)"
	}
	return "its file is only on " + strings.Join(r.GetSeenBy(), ", ") + ", where the job cannot run now"
}

// Of returns the wait of one of the job's executions, which may depend on where its file is.
func (w Wait) Of(r *orrerypb.ExecutionRecord) Wait {
	if w.Shortfall == "" && w.cluster != nil {
		w.Shortfall = w.cluster.lacksFile(r, *w.job)
		if w.Shortfall != "" {
			w.Kind = gate.ForMember
		}
	}
	return w
}

// LastingShortfall returns why none of the members could run a job even after their pauses and drains. It returns "" if
// one could, or none is known.
func (c Cluster) LastingShortfall(j job.Job) string {
	p, refusal := c.placement(j), ""
	for _, m := range c.Members {
		m.Drains = false
		if !p.Suits(m) {
			continue
		}
		against := RefusalOfUser(j, m)
		if against == "" {
			return ""
		}
		refusal = cmp.Or(refusal, against)
	}
	if refusal != "" {
		return "no matching member can run it: " + refusal
	}
	if why := cmp.Or(NotConnected(p, c.Disconnected), OnlyFailed(p, c.Members, c.Failed)); why != "" || len(c.Members) == 0 {
		return why
	}
	return p.Shortfall(c.Members)
}

// AwaitsUpgrade reports whether the members that could run a job get no work until they are upgraded.
func (c Cluster) AwaitsUpgrade(j job.Job) bool {
	p := c.placement(j)
	return slices.ContainsFunc(c.Members, func(m placement.Candidate) bool {
		return placement.ObstacleOf(p, m).Kind == placement.TooOld
	})
}

// RefusalOfUser returns a clause if a member would get the attempts of a job, and fail them because of its su. Otherwise it
// returns "".
func RefusalOfUser(j job.Job, m placement.Candidate) string {
	if against := placement.AgainstSu(strings.TrimSpace(j.ExecutorConfig["su"]), m); against != "" && j.Executor == option.ExecutorShell {
		return m.Member + " " + against
	}
	return ""
}

func (c Cluster) shortfall(j job.Job) string {
	p, pause := c.placement(j), ""
	for _, m := range c.Members {
		if p.Against(m) != "" {
			continue
		}
		w, paused := c.Pauses.OfMember(m.Tags).At(c.Now)
		if !paused {
			return ""
		}
		pause = "every matching member is paused (" + w.Pause + ")"
	}
	return cmp.Or(pause, c.lacksWorker(p), p.Shortfall(c.Members))
}

// placement returns what a job and its scope ask of a member. Only the leader knows what members have, so without its
// reports it asks for no resources.
func (c Cluster) placement(j job.Job) placement.Placement {
	p := j.Placement(c.Config)
	reported := slices.ContainsFunc(c.Members, func(m placement.Candidate) bool { return m.Has != nil })
	p.Uses = maps.Clone(p.Uses)
	maps.DeleteFunc(p.Uses, func(name string, _ int64) bool {
		_, shared := c.Capacities[name]
		return shared || !reported
	})
	if c.Confine != nil {
		p.Confinement = c.Confine(&j)
	}
	return p
}

// about returns the cluster for explaining one execution.
func (c Cluster) about(r *orrerypb.ExecutionRecord) Cluster {
	c.execution = r
	return c
}

// maxWaits limits how many jobs are read to explain waiting executions.
const maxWaits = 100

// Waits returns the wait of each of the jobs, by name. It omits those that cannot be read, and all after
// the first hundred.
func Waits(c *gateway.Client, jobs []string) map[string]Wait {
	if len(jobs) == 0 {
		return nil
	}
	k, err := c.Catalog()
	if err != nil {
		return nil // reasons are optional
	}
	cluster := Of(c, k, gateway.CandidatesOf(c.MembersAsLeaderSees()))
	all := map[string]Wait{}
	read := map[string]bool{}
	for _, name := range jobs {
		if read[name] || len(read) == maxWaits {
			continue
		}
		read[name] = true
		if view, err := c.PeekJob(name); err == nil {
			job := gateway.DefinitionOf(view)
			w := cluster.WaitOf(job)
			w.cluster = &cluster
			w.job = &job
			all[name] = w
		}
	}
	return all
}

// WaitsForMember reports whether an execution is ready to start, and only lacks a member or resources.
func WaitsForMember(r *orrerypb.ExecutionRecord) bool {
	return r.GetReady() && gate.WaitOf(r) == gate.ForMember
}

// AddWaits adds reasons to those executions in a list that wait for a member. records are the source of the list.
func AddWaits(c *gateway.Client, records []*orrerypb.ExecutionRecord, list []api.Execution) {
	ready := map[int64]*orrerypb.ExecutionRecord{}
	for _, r := range records {
		if WaitsForMember(r) {
			ready[int64(r.GetId())] = r
		}
	}
	var jobs []string
	for _, x := range list {
		if ready[x.Group] != nil {
			jobs = append(jobs, x.JobName)
		}
	}
	waits := Waits(c, jobs)
	for i := range list {
		x := &list[i]
		if w, known := waits[x.JobName]; known && ready[x.Group] != nil {
			w = w.Of(ready[x.Group])
			x.Wait, x.WaitsFor = string(w.Kind), w.String()
			x.Reason = cmp.Or(x.Reason, "waits") + ": " + x.WaitsFor
		}
	}
}
