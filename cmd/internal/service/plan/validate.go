package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// roster is the members that the jobs of one request are checked against.
type roster struct {
	alive        []placement.Candidate
	asOrdinary   []placement.Candidate // the same, as if remote workers took any job
	disconnected []placement.Candidate // remote workers
	failed       []placement.Candidate // other members that do not answer

	// reported returns the alive members with their users and resources. That may take a request to the leader.
	reported func() []placement.Candidate
}

func rosterOf(c *gateway.Client) roster {
	members := c.MembersAsLeaderSees()
	alive := gateway.CandidatesOf(members)
	return roster{
		alive:        alive,
		asOrdinary:   gateway.AsOrdinary(alive),
		disconnected: gateway.DisconnectedOf(members),
		failed:       gateway.WithoutRemote(c.Failed()),
		reported: sync.OnceValue(
			func() []placement.Candidate { return gateway.CandidatesOf(c.MembersAsReported()) },
		),
	}
}

// validateJob converts a job and checks it against the cluster. It returns warnings about valid but probably
// unintended settings, and an error if the job can never work.
func validateJob(
	c *gateway.Client, members roster, j *api.Job, cfg job.ClusterConfig,
) (job job.Job, warnings []string, err error) {
	job, warnings, err = validateDefinition(c, j, cfg)
	if err != nil {
		return job, nil, err
	}
	return checkInCluster(c, members, j, job, cfg, warnings)
}

// validateDefinition validates j and converts it to the domain type. Unlike validateJob, it does not check whether the
// cluster's members can run the job.
func validateDefinition(
	c *gateway.Client, j *api.Job, cfg job.ClusterConfig,
) (job job.Job, warnings []string, err error) {
	job, err = j.ToDomain(cfg)
	if err != nil {
		return validateAsEdit(c, j, job, cfg, err)
	}
	return job, nil, nil
}

// acceptsRedacted reports whether a job has redacted values, and may: the list is not applied, and the caller reads the
// job that way. The hidden values are not filled in, since errors and warnings would quote them.
func (l *List) acceptsRedacted(j *api.Job) bool {
	job, _ := j.ToDomain(l.catalog.Config)
	return !l.applies && job.CheckShown() != nil &&
		!l.client.SeesSecrets(cmp.Or(gateway.ScopeOf(l.existing[j.Name].view()), job.Scope()))
}

// validate is validateJob for a job of the list.
func (l *List) validate(j *api.Job) (job.Job, []string, error) {
	cfg := l.catalog.Config
	job, warnings, err := validateJob(l.client, l.members, j, cfg)
	if err == nil || !l.acceptsRedacted(j) {
		return job, warnings, err
	}
	if job, err = j.ToDomainAsShown(gateway.DefinitionOf(l.existing[j.Name].view()).ForReaders(), cfg); err != nil {
		return job, nil, err
	}
	return checkInCluster(l.client, l.members, j, job, cfg, []string{
		"apply refuses " + option.Redacted + " in place of a secret: edit an export that was made with the role write",
	})
}

// checkInCluster is the part of validateJob that follows the conversion. It adds to warnings.
func checkInCluster(
	c *gateway.Client, members roster, j *api.Job, def job.Job, cfg job.ClusterConfig, warnings []string,
) (job.Job, []string, error) {
	offered, err := checkExecutor(members, def.Executor)
	if err := cmp.Or(cfg.Calendars.Check(def.Days), err); err != nil {
		return def, nil, err
	}
	if !offered && !def.Elsewhere() {
		warnings = append(warnings,
			"no alive member offers executor "+placement.NameExecutor(def.Executor)+": the job will wait for one")
	}
	if why := shortfall(members, def, cfg); why != "" {
		warnings = append(warnings, "waits: "+why)
	}
	warnings = append(warnings, missingSecrets(c, def)...)
	return def, append(warnings, j.Warnings(def, cfg, time.Now())...), nil
}

// validateAsEdit accepts a rejected job, with a warning, if its stored version has the same invalid values.
func validateAsEdit(
	c *gateway.Client, j *api.Job, rejected job.Job, cfg job.ClusterConfig, rejection error,
) (job job.Job, warnings []string, err error) {
	if _, err := j.ToDomainAsEdit(rejected, cfg); err != nil {
		return job, nil, rejection // no stored version could make it valid, so none is read
	}
	view, err := c.AsMember().PeekJob(j.Name)
	if err != nil {
		return job, nil, rejection
	}
	if job, err = j.ToDomainAsEdit(gateway.DefinitionOf(view), cfg); err != nil {
		return job, nil, err
	}
	return job, []string{"unchanged, but no longer valid in new jobs: " + rejection.Error()}, nil
}

// problemsOf returns all errors of a job that was rejected with err.
func problemsOf(members roster, j *api.Job, cfg job.ClusterConfig, err error) []error {
	all := j.Problems(cfg)
	if len(all) == 0 {
		return []error{err} // only the cluster can detect it
	}
	if j.Executor != "" {
		if _, err := checkExecutor(members, j.Executor); err != nil {
			all = append(all, err)
		}
	}
	return all
}

// shortfall returns why no alive member matches the job's tags, or "" if one does. checkExecutor covers
// missing executors, and workerWarnings what remote workers take.
func shortfall(members roster, j job.Job, cfg job.ClusterConfig) string {
	if len(j.Tags) == 0 {
		return ""
	}
	p := j.Placement(cfg)
	p.Uses = nil // see useWarnings
	if !slices.ContainsFunc(members.alive, func(m placement.Candidate) bool {
		return slices.Contains(m.Executors, p.Executor)
	}) {
		p.Executor = ""
	}
	if slices.ContainsFunc(members.asOrdinary, p.Suits) {
		return ""
	}
	return cmp.Or(
		explain.NotConnected(p, gateway.AsOrdinary(members.disconnected)),
		explain.OnlyFailed(p, members.asOrdinary, members.failed),
		p.Shortfall(members.asOrdinary),
	)
}

// fitWarnings reports what keeps a job from the members that have its tags and its executor: its user, its scope, or what it
// uses of a member. Other checks report a job that has no such members.
func fitWarnings(r roster, k gateway.Catalog, j job.Job) []string {
	isConfined := k.Scope(j.Scope()) != nil
	if j.Elsewhere() || (j.ExecutorConfig["su"] == "" && len(j.Uses) == 0 && !isConfined) {
		return nil
	}
	p := j.Placement(k.Config)
	p.Uses = nil
	matching := slices.DeleteFunc(slices.Clone(r.reported()), func(m placement.Candidate) bool { return !p.Suits(m) })
	if len(matching) == 0 || slices.ContainsFunc(matching, func(m placement.Candidate) bool { return m.UsersUnknown }) {
		return nil
	}
	p.Uses = maps.Clone(j.Uses)
	maps.DeleteFunc(
		p.Uses, func(name string, _ int64) bool { return !placement.BuiltinResource(name) },
	) // see useWarnings
	if isConfined {
		p.Confinement = k.Confine(&j)
	}
	if !slices.ContainsFunc(matching, p.Suits) {
		return []string{"waits: " + p.Shortfall(matching)}
	}
	var refusals []string
	for _, m := range matching {
		if refusal := explain.RefusalOfUser(j, m); refusal != "" && p.Suits(m) {
			refusals = append(refusals, refusal)
		}
	}
	if refusals == nil {
		return nil
	}
	return []string{"fails to start: " + api.ListNames(refusals)}
}

// checkExecutor reports whether an alive member offers an executor. An executor that no member offers is an
// error, unless it is built in.
func checkExecutor(members roster, name string) (offered bool, err error) {
	var known []string
	for _, m := range members.alive {
		if slices.Contains(m.Executors, name) {
			return true, nil
		}
		known = append(known, m.Executors...)
	}
	for _, set := range option.ExecutorSets() {
		known = append(known, set.Name)
	}
	if slices.Contains(known, name) {
		return false, nil
	}
	slices.Sort(known)
	known = slices.Compact(known)
	if near := check.Nearest(name, known); near != "" {
		return false, check.Invalidf("executor %q: no member offers it; did you mean %s?", name, near)
	}
	return false, check.Invalidf("executor %q: no member offers it: expected %s", name, strings.Join(known, ", "))
}

// useWarnings reports what a job uses that the cluster lacks.
func useWarnings(k gateway.Catalog, j job.Job) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(j.Uses)) {
		capacity, ofCluster := k.Capacities[name]
		switch near := check.Nearest(name, k.Resources()); {
		case ofCluster && j.Uses[name] > capacity:
			all = append(all, fmt.Sprintf("uses.%s: %d is more than its capacity, %d", name, j.Uses[name], capacity))
		case ofCluster && api.StartsEverywhere(j, k.Config):
			all = append(all, api.SharedUseWarning(name))
		case ofCluster || placement.BuiltinResource(name):
		case near != "":
			all = append(all, fmt.Sprintf(
				"uses.%s: no such resource, so the job waits for a member that has it; did you mean %s?",
				name, near,
			))
		default:
			all = append(all, fmt.Sprintf("uses.%s: no such resource, so the job waits for a member that has it; for a lock, define resource: %[1]s", name))
		}
	}
	return all
}

// missingSecrets warns about secrets that a job refers to but that are not set. They may be set later, but
// until then its runs fail.
func missingSecrets(c *gateway.Client, j job.Job) (warnings []string) {
	names := j.SecretNames()
	if len(names) == 0 {
		return nil
	}
	known, err := c.AsMember().Secrets(names...)
	if err != nil {
		return nil // the write reports the error
	}
	for _, name := range names {
		if !slices.ContainsFunc(known, func(s *orrerypb.SecretView) bool { return s.GetName() == name }) {
			warning := "secret " + name + " is not set, so executions will fail: set it with orrery secret set " + name
			if scope := j.Scope(); scope != "" {
				warning += " --scope " + scope
			}
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// checkSecrets rejects a list with jobs whose secrets would make their write fail.
func checkSecrets(c *gateway.Client, changes []change) error {
	if err := checkReserved(c, changes); err != nil {
		return err
	}
	var invalid []api.Mistake
	for _, ch := range changes {
		if !ch.writes() {
			continue
		}
		if err := c.CheckKeys(ch.job); err != nil {
			invalid = append(invalid, ch.source.Mistake(ch.name, check.Within("triggers", err)))
		}
	}
	if len(invalid) > 0 {
		return invalidJobs(invalid)
	}
	return nil
}

// checkReserved rejects a list with jobs that refer to secrets that the caller may not use. The state checks this
// again. Callers without the role write are exempt: they only plan the list.
func checkReserved(c *gateway.Client, changes []change) error {
	jobs := map[string][]change{}
	for _, ch := range changes {
		if !ch.writes() {
			continue
		}
		for _, name := range ch.job.SecretNames() {
			jobs[name] = append(jobs[name], ch)
		}
	}
	if len(jobs) == 0 || !c.Caller().MayWrite() || c.Caller().IsAdmin() {
		return nil
	}
	secrets, err := c.Secrets(slices.Sorted(maps.Keys(jobs))...)
	if err != nil {
		return err
	}
	var invalid []api.Mistake
	for _, secret := range secrets {
		for _, ch := range jobs[secret.GetName()] {
			if secret.GetAdmin() {
				invalid = append(invalid, ch.source.Mistake(ch.name, check.Invalidf(
					"secret %q is reserved for jobs written by admins: %s",
					secret.GetName(), c.Caller().Describe(),
				)))
			}
		}
	}
	if len(invalid) > 0 {
		return invalidJobs(invalid)
	}
	return nil
}
