package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var testRunRoutes = []operation{{
	method: "POST",
	path:   "/v1/jobs:test",
	id:     "testJob",
	summary: "run a job once on one member without saving it: no retries, processors, notifications, dependent jobs or history. " +
		"It holds the cluster's resources that the job uses, and is refused if they are not free. " +
		"The events are start (TestRunStart), output (OutputEvent), and end (TestRunEnd) or error. Closing the connection cancels the run",
	needs:       writeScope,
	auditAction: store.ActionTestJob,
	body:        bodyJob,
	media:       sse,
	handler:     withParams(testJob),
}}

// TestRun runs an attempt on this member, outside the cluster's state. It is [executor.Client.TestRun].
type TestRun func(ctx context.Context, run *orrerypb.RunAttempt, each func(spool.Record) error) (execution.Result, error)

// maxTestRuns limits concurrent test runs on a member. It is small because they use no slots.
const maxTestRuns = 4

type testJobParams struct {
	Member string            `query:"member" doc:"member to run it on; default any member that matches the job"`
	Params map[string]string `query:"params" doc:"value of a parameter"`
}

// testJob runs the job in the body. The member that receives the request validates the job and chooses a member,
// which runs it and streams the output.
func testJob(c *call, q testJobParams) error {
	client := c.client()
	k, err := client.LatestCatalog()
	if err := cmp.Or(err, k.CheckWrites()); err != nil {
		return err
	}
	text, err := c.definitions()
	if err != nil {
		return err
	}
	job, err := c.api.planner.ReadJob(client, k, text, "")
	if err != nil {
		return err
	}
	test, err := runs.NewTest(client, k, job.Job, q.Params)
	if err != nil {
		return err
	}
	if !c.who.Forwarded {
		member, err := test.Place(client, gateway.CandidatesOf(peers{c.api.backend}.members(client)), q.Member)
		if err != nil {
			return err
		}
		c.params.Key = "" // a retry runs again, so it needs its own row
		if err := c.record(c.op.auditAction, job.Name, job.Scope()); err != nil {
			return err
		}
		if member != c.api.self {
			c.r.Body = io.NopCloser(bytes.NewReader(text.Bytes))
			c.r.ContentLength = int64(len(text.Bytes))
			c.w.Header().Del("Warning") // the other member repeats them
			return forward(c, member, "the test run belongs on "+member)
		}
	}
	if err := test.Confine(c.api.backend.Self()); err != nil {
		return err
	}
	return runTest(c, test)
}

// runTest runs the attempt on this member and streams its events.
func runTest(c *call, test *runs.Test) error {
	if c.api.opts.TestRun == nil {
		return check.Errorf(check.Unavailable, "%s cannot start test runs", c.api.self)
	}
	give := c.api.testRuns.take(c.who)
	if give == nil {
		return c.overloaded("%s already has %d test runs, the maximum%s: retry when one has ended",
			c.api.self, maxTestRuns, c.who.ofPool())
	}
	defer give()
	ctx, release, err := test.Hold(c.client().WithContext(c.r.Context()), c.api.self)
	if err != nil {
		return err
	}
	run := test.Attempt
	events := c.events()
	defer events.startHeartbeats()()
	if events.send("start", "", api.TestRunStart{
		Job:     run.GetJob(),
		Member:  c.api.self,
		Timeout: time.Duration(run.GetTimeoutNs()).Seconds(),
	}) != nil {
		release(true)
		return nil // the client is gone
	}
	var rest [3][]byte // incomplete characters, by stream
	result, err := c.api.opts.TestRun(ctx, run, func(r spool.Record) error {
		text := append(rest[r.Stream], r.Data...)
		n := output.WholeRunes(text)
		rest[r.Stream] = bytes.Clone(text[n:])
		if n == 0 {
			return nil
		}
		return events.send("output", "", output.Event(r.Stream, r.At, text[:n]))
	})
	release(err == nil)
	if err == nil && !result.Succeeded && errors.Is(context.Cause(ctx), runs.ErrHoldLost) {
		err = runs.ErrHoldLost
	}
	if err != nil {
		return events.close(err)
	}
	for stream, text := range rest {
		if len(text) > 0 {
			_ = events.send("output", "", output.Event(spool.Stream(stream), result.Finished, text))
		}
	}
	end := api.TestRunEnd{
		State:      execution.OutcomeFailed.String(),
		Reason:     string(result.Reason),
		ExitCode:   result.ExitCode,
		StartedAt:  result.Started,
		FinishedAt: result.Finished,
	}
	if result.Succeeded {
		end.State = execution.OutcomeSucceeded.String()
	}
	_ = events.send("end", endID, end)
	return nil
}
