package runs

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxTestTime limits a test run whose browser tab was left open, or whose agent died.
const maxTestTime = time.Hour

// Test is one run of a job that is not saved. It runs on one member. The cluster's state only knows the resources that
// it holds.
type Test struct {
	Attempt *orrerypb.RunAttempt // complete after Confine

	job       job.Job
	placement placement.Placement
	shared    map[string]int64 // what it uses of the cluster's resources
	lostAfter time.Duration
}

// NewTest checks that the caller may run a valid job with some values. k must be the latest catalog: it
// confines the run.
func NewTest(c *gateway.Client, k gateway.Catalog, j job.Job, values map[string]string) (*Test, error) {
	j = j.WithDefaults(k.Config)
	if err := cmp.Or(c.Caller().Rights.Check(access.RoleWrite, j.Scope()), k.CheckJob(j), k.CheckNoDrill()); err != nil {
		return nil, err
	}
	if err := checkNoApproval(c, j); err != nil {
		return nil, err
	}
	secrets, err := sealedSecrets(c, j, k.Scope(j.Scope()))
	if err != nil {
		return nil, err
	}
	item, err := takeItem(j.Each, values)
	if err != nil {
		return nil, err
	}
	if j.Each.From != "" { // no list is read
		source, _, _ := strings.Cut(j.Each.From, ".")
		if p, declared := j.Params[source]; declared && p.Default == nil {
			p.Default = new("")
			j.Params = maps.Clone(j.Params)
			j.Params[source] = p
		}
	}
	resolved, _ := j.Params.Resolve(job.Given{Values: values}, job.Given{}, nil) // Seal reports the errors
	maps.Copy(values, resolved.Given().Values)
	params, err := c.Seal(j.Params, values)
	if err != nil {
		return nil, err
	}
	if item != nil {
		params = wire.FromGiven(wire.ToGiven(params).With(item.Given()))
	}
	shared := maps.Clone(j.Uses)
	maps.DeleteFunc(shared, func(name string, _ int64) bool { _, ofCluster := k.Capacities[name]; return !ofCluster })
	holds := len(shared) > 0
	j.Uses = nil // a test holds nothing of its member
	where := j.Placement(k.Config)
	where.Confinement = k.Confine(&j)
	return &Test{
		job:       j,
		placement: where,
		shared:    shared,
		lostAfter: k.Config.WithDefaults().LostAfter,
		Attempt: &orrerypb.RunAttempt{
			Job:            j.Name,
			Cause:          uint32(execution.CauseManual),
			Date:           int32(j.DateAt(k.Config, time.Now())),
			Executor:       j.Executor,
			ExecutorConfig: j.ExecutorConfig,
			Secrets:        secrets,
			Params:         params,
			SlashParams:    job.SlashParams(j),
			TimeoutNs:      int64(min(cmp.Or(j.Timeout, maxTestTime), maxTestTime)),
			KillGraceNs:    int64(j.KillGrace),
			Exclusive:      holds,
			Restartable:    holds, // the member's lease ends it
		},
	}, nil
}

// takeItem returns the values of the one item that a test runs: that which it removes from values, or else the first of
// the list.
func takeItem(each job.Each, values map[string]string) (job.Values, error) {
	item, given := values[each.Name]
	switch {
	case each.Name == "":
		return nil, nil
	case given:
		delete(values, each.Name)
	case each.From != "" || each.Shards+len(each.List) == 0:
		return nil, check.Invalidf("parameter %s: missing: a test run covers only one item of the job's list "+
			"(each), so pass that item as the value", each.Name)
	default:
		items, _ := each.Items(nil, nil) // the job is valid
		item = items[0]
	}
	return each.Values(item)
}

// Place returns the wanted member if it can run the test or, if wanted is "", any of the members that can.
func (t *Test) Place(c *gateway.Client, members []placement.Candidate, wanted string) (string, error) {
	if err := checkOverlap(c, t.job); err != nil {
		return "", err
	}
	suited := slices.DeleteFunc(gateway.WithoutRemote(members), func(m placement.Candidate) bool {
		return !t.placement.Suits(m)
	})
	switch {
	case slices.ContainsFunc(members, func(m placement.Candidate) bool {
		return m.Member == wanted && gateway.IsRemote(m)
	}):
		return "", check.Invalidf("member %q is a remote worker, which takes no test runs: save the job and run it",
			wanted)
	case len(suited) == 0 && slices.ContainsFunc(members, t.placement.Suits):
		return "", check.Errorf(
			check.Conflict, "job %q matches only remote workers, which take no test runs: save the job and run it",
			t.job.Name,
		)
	case len(suited) == 0:
		return "", check.Errorf(check.Conflict, "job %q cannot run now: %s",
			t.job.Name, t.placement.Shortfall(members))
	case wanted == "":
		return suited[rand.IntN(len(suited))].Member, nil
	case !slices.ContainsFunc(suited, func(m placement.Candidate) bool { return m.Member == wanted }):
		return "", check.Invalidf("member %q: expected an alive member that can run the job, such as %s",
			wanted, suited[0].Member)
	}
	return wanted, nil
}

// Confine completes the attempt for this member. It returns an error unless the job may use it: the list that Place had
// may have been stale. The supervisor checks a scope's user.
func (t *Test) Confine(self gateway.Self) error {
	here := placement.Candidate{Tags: self.Tags, RunAs: self.RunAs, UsersUnknown: true}
	if against := t.placement.Confinement.Against(here); against != "" {
		return check.Errorf(check.Conflict, "job %q cannot run here: %s %s", t.job.Name, self.Name, against)
	}
	t.Attempt.Confinement = wire.FromConfinement(t.placement.Confinement.On(here))
	return nil
}

// checkOverlap refuses to test a job that forbids overlap while it has an open execution.
func checkOverlap(c *gateway.Client, j job.Job) error {
	if j.Overlap == job.OverlapAllow {
		return nil
	}
	open, _, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: j.Name, Open: true}, gateway.Range{End: 1})
	switch {
	case check.CodeOf(err) == check.NotFound: // a new job
		return nil
	case len(open) > 0:
		return check.Errorf(
			check.Conflict,
			"job %q does not allow overlap, and its execution %d has not ended: wait for it or cancel it",
			j.Name,
			open[0].GetId(),
		)
	}
	return err
}

// sealedSecrets returns the sealed secrets of a job, if the caller may use them. As in any run, a secret that is not
// set fails the attempt.
func sealedSecrets(c *gateway.Client, j job.Job, scope *access.Scope) (map[string][]byte, error) {
	names := j.SecretNames()
	if len(names) == 0 {
		return nil, nil
	}
	secrets, err := c.LatestSealedSecrets(names)
	if err != nil {
		return nil, err
	}
	sealed := map[string][]byte{}
	for _, secret := range secrets {
		switch {
		case !access.MayUseSecret(j.Scope(), scope, secret.GetName(), secret.GetScope()):
			return nil, check.Invalidf("secret %q is not for this job: expected a secret of the job's scope, or one that the scope lists in secrets", secret.GetName())
		case secret.GetAdmin() && !c.Caller().IsAdmin():
			return nil, check.Invalidf("secret %q is reserved for jobs written by admins: %s",
				secret.GetName(), c.Caller().Describe())
		}
		sealed[secret.GetName()] = secret.GetSealed()
	}
	return sealed, nil
}

// checkNoApproval refuses the test of a job whose runs need an approval, even if the draft leaves the key out.
func checkNoApproval(c *gateway.Client, draft job.Job) error {
	stored, err := c.LatestJob(draft.Name)
	if err != nil && check.CodeOf(err) != check.NotFound {
		return err
	}
	if draft.Approval.Required || stored.GetRecord().GetJob().GetApproval() != nil {
		return check.Errorf(check.Conflict,
			"job %q needs an approval, which a test run cannot get: save the job and run it", draft.Name)
	}
	return nil
}
