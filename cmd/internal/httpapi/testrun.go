package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// TestRun runs an attempt on this member, outside the cluster's state. It is [executor.Client.TestRun].
type TestRun func(ctx context.Context, run *orrerypb.RunAttempt, each func(spool.Record) error) (orrery.Result, error)

const (
	// maxTestRuns limits concurrent test runs on a member. It is small because they use no slots.
	maxTestRuns = 4

	// maxTestRunTime limits a test run whose browser tab was left open, or whose agent died.
	maxTestRunTime = time.Hour
)

type testJobParams struct {
	Member string            `query:"member" doc:"member to run it on; default any member that matches the job"`
	Params map[string]string `query:"params" doc:"value of a parameter"`
}

// testJob runs the job in the body. The member that receives the request validates the job and chooses a member,
// which runs it and streams the output.
func (a *API) testJob(c *call, q testJobParams) error {
	k, err := a.latestCatalog(c.r.Context()) // it confines the run
	if err != nil {
		return err
	}
	if writesPaused(k.status) {
		return errWritesPaused
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	rewind := func() { c.r.Body, c.r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body)) }
	rewind()
	cfg := k.cfg
	job, _, _, err := c.jobOfBody(k)
	if err != nil {
		return err
	}
	job = job.WithDefaults(cfg)
	if err := cmp.Or(c.who.rights.Check(orrery.RoleWrite, job.Scope()), k.checkJob(job)); err != nil {
		return err
	}
	secrets, err := c.sealedSecrets(job, k.scope(job.Scope()))
	if err != nil {
		return err
	}
	values, _ := job.Params.Resolve(orrery.Given{Values: q.Params}, orrery.Given{}, nil) // seal reports the errors
	maps.Copy(q.Params, values.Given().Values)
	params, err := a.seal(job.Params, q.Params)
	if err != nil {
		return err
	}
	job.Uses = nil // a test holds no resources
	placement := job.Placement(cfg)
	placement.Confinement = k.scope(job.Scope()).Confine(&job)
	if !c.who.forwarded {
		member, err := c.admitTest(job, placement, q.Member)
		if err != nil {
			return err
		}
		if member != a.self {
			rewind()
			c.w.Header().Del("Warning") // the other member repeats them
			return a.forward(c, member, "the test run belongs on "+member)
		}
	}
	// The list of members may have been stale. The supervisor checks the user.
	if against := placement.Confinement.Against(orrery.Candidate{Tags: a.backend.Self().Tags, UsersUnknown: true}); against != "" {
		return orrery.Errorf(orrery.Conflict, "job %q cannot run here: %s %s", job.Name, a.self, against)
	}
	return a.runTest(c, wire.TranslateLegacy(&orrerypb.RunAttempt{
		Job: job.Name, Cause: uint32(orrery.CauseManual), Executor: job.Executor, ExecutorConfig: job.ExecutorConfig, Secrets: secrets, Params: params, Date: int32(job.DateAt(cfg, time.Now())),
		TimeoutNs: int64(min(cmp.Or(job.Timeout, maxTestRunTime), maxTestRunTime)), KillGraceNs: int64(job.KillGrace), Confinement: wire.FromConfinement(placement.Confinement),
		Legacy: job.Legacy,
	}))
}

// admitTest chooses the member for a test run, unless one is requested, and records the run in the audit log.
func (c *call) admitTest(job orrery.Job, placement orrery.Placement, member string) (string, error) {
	if err := c.checkOverlap(job); err != nil {
		return "", err
	}
	members := candidatesOf(c.membersWithResources())
	suited := slices.DeleteFunc(slices.Clone(members), func(m orrery.Candidate) bool { return !placement.Suits(m) })
	switch {
	case len(suited) == 0:
		return "", orrery.Errorf(orrery.Conflict, "job %q cannot run now: %s", job.Name, placement.Shortfall(members))
	case member == "":
		member = suited[rand.IntN(len(suited))].Member
	case !slices.ContainsFunc(suited, func(m orrery.Candidate) bool { return m.Member == member }):
		return "", orrery.Invalidf("member %q: expected an alive member that can run the job, such as %s", member, suited[0].Member)
	}
	c.params.Key = "" // a retry runs again, so it needs its own row
	return member, c.record(c.op.auditAction, job.Name, job.Scope())
}

// checkOverlap refuses to test a job that forbids overlap while it has an open execution.
func (c *call) checkOverlap(job orrery.Job) error {
	if job.Overlap == orrery.OverlapAllow {
		return nil
	}
	open, _, err := c.executions(&orrerypb.ListExecutionsRequest{Job: job.Name, Open: true}, pageRange{end: 1})
	switch {
	case orrery.CodeOf(err) == orrery.NotFound: // a new job
		return nil
	case len(open) > 0:
		return orrery.Errorf(orrery.Conflict, "job %q does not allow overlap, and its execution %d has not ended: wait for it or cancel it", job.Name, open[0].GetId())
	}
	return err
}

// sealedSecrets returns the sealed secrets of a job, if the caller may use them. As in any run, a secret that is not
// set fails the attempt.
func (c *call) sealedSecrets(job orrery.Job, scope *orrery.Scope) (map[string][]byte, error) {
	names := job.SecretNames()
	if len(names) == 0 {
		return nil, nil
	}
	response, err := c.api.askLeader(c.r.Context(), &orrerypb.Request{Body: &orrerypb.Request_ListSecrets{ListSecrets: &orrerypb.ListSecretsRequest{Names: names, Sealed: true}}})
	if err != nil {
		return nil, err
	}
	sealed := map[string][]byte{}
	for _, secret := range response.GetSecrets() {
		switch {
		case !orrery.MayUseSecret(job.Scope(), scope, secret.GetName(), secret.GetScope()):
			return nil, orrery.Invalidf("secret %q is not for this job: expected a secret of the job's scope, or one that the scope lists in secrets", secret.GetName())
		case secret.GetAdmin() && c.require(adminCluster) != nil:
			return nil, orrery.Invalidf("secret %q is reserved for jobs written by admins: %s", secret.GetName(), c.who.describe())
		case len(secret.GetSealed()) == 0:
			return nil, orrery.Errorf(orrery.Unavailable, "the leader runs an older release that cannot test jobs with secrets: upgrade the cluster first")
		}
		sealed[secret.GetName()] = secret.GetSealed()
	}
	return sealed, nil
}

// runTest runs the attempt on this member and streams its events.
func (a *API) runTest(c *call, run *orrerypb.RunAttempt) error {
	if a.opts.TestRun == nil {
		return orrery.Errorf(orrery.Unavailable, "%s cannot start test runs", a.self)
	}
	if !a.testRuns.tryAcquire() {
		return c.overloaded("%s already has %d test runs, the maximum: retry when one has ended", a.self, maxTestRuns)
	}
	defer a.testRuns.release()
	events := c.events()
	defer events.startHeartbeats()()
	if events.send("start", "", api.TestRunStart{Job: run.GetJob(), Member: a.self, Timeout: time.Duration(run.GetTimeoutNs()).Seconds()}) != nil {
		return nil // the client is gone
	}
	var rest [3][]byte // incomplete characters, by stream
	result, err := a.opts.TestRun(c.r.Context(), run, func(r spool.Record) error {
		text := append(rest[r.Stream], r.Data...)
		n := wholeRunes(text)
		if rest[r.Stream] = bytes.Clone(text[n:]); n == 0 {
			return nil
		}
		return events.send("output", "", outputEvent(r.Stream, r.At, text[:n]))
	})
	if err != nil {
		return events.close(err)
	}
	for stream, text := range rest {
		if len(text) > 0 {
			_ = events.send("output", "", outputEvent(spool.Stream(stream), result.Finished, text))
		}
	}
	end := api.TestRunEnd{State: orrery.OutcomeFailed.String(), Reason: string(result.Reason), ExitCode: result.ExitCode, StartedAt: result.Started, FinishedAt: result.Finished}
	if result.Succeeded {
		end.State = orrery.OutcomeSucceeded.String()
	}
	_ = events.send("end", endID, end)
	return nil
}
