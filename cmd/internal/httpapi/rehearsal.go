package httpapi

import (
	"context"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var rehearsalRoutes = []operation{{
	method: "POST",
	path:   "/v1/rehearsal",
	id:     "rehearse",
	summary: "simulate a day in advance: which executions will be late, missed or skipped. " +
		"Nothing is started or changed. " +
		"To see the effect of changes, send changed or new jobs in the body; with prune, jobs that are not in the list are removed",
	needs:    readScope,
	common:   prettyOnly,
	body:     bodyOptionalJobs,
	response: typeOf[api.Rehearsal](),
	handler:  withParams(rehearseDay),
}}

// maxRehearsals limits the rehearsals that run or wait on a member. Only one runs at a time.
const maxRehearsals = 4

// Rehearse runs a rehearsal. It is [worker.Run].
type Rehearse func(ctx context.Context, order worker.Order, progress func(part float64)) (*api.Rehearsal, error)

// rehearsals limits the rehearsals that are admitted, and those that run.
type rehearsals struct {
	admitted *pool
	running  *semaphore.Weighted
}

func newRehearsals() rehearsals {
	return rehearsals{newPool(maxRehearsals), semaphore.NewWeighted(1)}
}

type rehearsalParams struct {
	From     api.Time      `query:"from" doc:"start; default the next midnight"`
	To       api.Time      `query:"to" doc:"end; default one day later, at most 7 days"`
	Timezone string        `query:"timezone" doc:"time zone of the summary and of fault; default the cluster's"`
	Without  commaList     `query:"without" doc:"comma-separated members to remove"`
	Faults   []string      `query:"fault" doc:"a fault to inject, such as 02:10 power-loss db1,db2 for 30m, 02:10 slow-runs db1 x3 or 04:00 rolling-restart all: $faults. Repeatable"`
	Score    bool          `query:"score" doc:"rehearse a past day, by default yesterday, with the jobs as they were at its start, and compare it with the history: see score in the response. Cannot be combined with changes"`
	Suggest  bool          `query:"suggest" doc:"search for better start times for the jobs that may be moved: see suggestion in the response. Cannot be combined with other changes"`
	Moves    []string      `query:"move" doc:"with suggest: maximum delay for jobs without $moveKey in their labels, such as backup-*=2h, or 1h for all. Repeatable"`
	Takes    time.Duration `query:"takes" max:"168h" doc:"assumed duration of jobs that have never run; default 1m"`
	Progress bool          `query:"progress" doc:"respond with server-sent events: progress, in the schema RehearsalProgress, and finally answer or error"`
	pruneParams
}

func rehearseDay(c *call, q rehearsalParams) error {
	if c.api.opts.Rehearse == nil {
		return check.Errorf(check.Unavailable, "%s cannot rehearse: ask another member", c.api.self)
	}
	give := c.api.rehearsals.admitted.take(c.who)
	if give == nil {
		return c.overloaded("%s already has %d rehearsals to run, the maximum%s: retry later or ask another member",
			c.api.self, maxRehearsals, c.who.ofPool())
	}
	defer give()
	order, err := rehearsalOrder(c, q)
	if err != nil {
		return err
	}
	if !q.Progress {
		c.extendDeadline(maxRehearsals*worker.Timeout + writeTimeout)
		answer, err := runRehearsal(c, order, func(float64) {})
		if err != nil {
			return err
		}
		return c.json(http.StatusOK, answer)
	}
	events := c.events()
	defer events.startHeartbeats()()
	// A disconnect also cancels the context.
	report := func(part float64) { _ = events.send("progress", "", api.RehearsalProgress{Part: part}) }
	report(0)
	answer, err := runRehearsal(c, order, report)
	if err != nil {
		return events.close(err)
	}
	_ = events.send("answer", endID, answer)
	return nil
}

func rehearsalOrder(c *call, q rehearsalParams) (worker.Order, error) {
	client := c.client()
	r := worker.Request{
		From: q.From.Time, To: q.To.Time, Timezone: q.Timezone, Takes: q.Takes,
		Without: q.Without, Faults: q.Faults, Score: q.Score, Suggest: q.Suggest, Moves: q.Moves,
	}
	if c.r.ContentLength != 0 {
		err := withList(c, func(text plan.Text) error {
			list, err := c.api.planner.ReadList(client, text, q.options())
			if err == nil {
				r.Jobs, r.Named, err = list.Edits()
			}
			return err
		})
		if err != nil {
			return worker.Order{}, err
		}
	}
	r.Members = peers{c.api.backend}.members(client)
	return worker.NewOrder(client, r)
}

// runRehearsal runs a rehearsal once no other runs on this member.
func runRehearsal(c *call, order worker.Order, progress func(part float64)) (*api.Rehearsal, error) {
	ctx, running := c.r.Context(), c.api.rehearsals.running
	if running.Acquire(ctx, 1) != nil {
		return nil, gateway.ErrClientGone
	}
	defer running.Release(1)
	answer, err := c.api.opts.Rehearse(ctx, order, progress)
	if ctx.Err() != nil {
		return nil, gateway.ErrClientGone
	}
	return answer, err
}
