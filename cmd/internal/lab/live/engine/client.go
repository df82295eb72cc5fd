//go:build linux

package engine

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// client sends requests to members over HTTP. Until it knows the result of a request, it
// retries with the same key at another member.
type client struct {
	world      *world
	name       string
	chance     *rand.Rand
	timeout    time.Duration
	asked      int
	cancelling string // the job whose execution or backfill is being cancelled
}

func (w *world) newClient(name string, timeout time.Duration) *client {
	return &client{world: w, name: name, chance: netsim.Stream(w.seed, "client/"+name), timeout: timeout}
}

// ask sends a request until it gets a definite answer, or until patience has passed. It returns the last
// answer, or nil.
func (c *client) ask(r *orrerypb.Request, patience time.Duration) *orrerypb.Response {
	w := c.world
	c.asked++
	r.RequestId = question.RequestID(script.Key(c.name, c.asked, r))
	r.IssuedNs = time.Now().UnixNano()
	q, err := question.Of(r, c.cancelling)
	if err != nil {
		panic("engine: " + err.Error())
	}
	h := &promise.Request{Client: c.name, Request: r, Sent: w.now(), Answered: -1}
	for until := w.now() + patience; ; {
		m := w.randomMember(c.chance)
		h.Tries = h.Tries + 1
		h.Member = m.Name
		response, err := c.try(m, q)
		code := check.Code(response.GetAnswer().GetCode())
		if err != nil || code == check.Unknown {
			h.Doubtful = true
		}
		if (err == nil && code != check.Unknown && code != check.Unavailable) ||
			(h.Tries >= script.MaxTries && w.now() >= until) ||
			(w.isOver() && patience == 0) {
			h.Response = response
			if err == nil {
				h.Answered = w.now()
			}
			break
		}
		if !w.sleep(netsim.Between(c.chance, 50*time.Millisecond, 500*time.Millisecond)) {
			break
		}
	}
	w.edit(func(all *promise.History) { all.Requests = append(all.Requests, *h) })
	return h.Response
}

// try sends a request to one member. After an error, the result of the request is unknown.
func (c *client) try(m *live.Member, q question.Question) (*orrerypb.Response, error) {
	ctx, cancel := context.WithTimeout(c.world.ctx, c.timeout)
	defer cancel()
	status, header, body, err := m.Exchange(ctx, q.Method, q.Path, q.Header, q.Body)
	if err != nil {
		return nil, err
	}
	return q.Answer(status, header, body)
}

// setUp writes the settings, definitions and jobs of the scenario. All agents are of this release, so nothing waits for
// an upgrade.
func (w *world) setUp() {
	c := w.newClient(script.SetupClient, 2*time.Second)
	for _, r := range w.jobs.Setup(w.scenario, w.definition) {
		c.ask(r, script.Patience)
	}
}

// step performs a step of the scenario.
func (c *client) step(s scenario.Step) {
	c.world.say("  %s", s)
	switch s.Verb {
	case scenario.StepPut:
		c.ask(script.Put(c.world.definition(s.Job, s.Put)), script.Patience)
	case scenario.StepCancel:
		c.cancel(s.Job)
	case scenario.StepCancelBackfill, scenario.StepRepair, scenario.StepRelease:
		if r := script.Found(s, c.ask(script.Lookup(s), script.Patience)); r != nil {
			c.cancelling = s.Job
			c.ask(r, script.Patience)
		}
	default:
		c.ask(script.RequestFrom(s, c.world.scenario.Starts), script.Patience)
	}
}

// cancel cancels the newest running execution of a job.
func (c *client) cancel(job string) {
	ctx, cancel := context.WithTimeout(c.world.ctx, c.timeout)
	defer cancel()
	var busy []api.Execution
	if c.world.randomMember(c.chance).Call(ctx, "GET", "/v1/busy", nil, &busy) != nil {
		return // another attempt is not worth it
	}
	busy = slices.DeleteFunc(busy, func(x api.Execution) bool { return x.JobName != job })
	if len(busy) > 0 {
		newest := slices.MaxFunc(busy, func(a, b api.Execution) int { return int(a.Group - b.Group) })
		c.cancelling = job
		c.ask(script.Cancel(uint64(newest.Group)), 0)
	}
}

// randomClient is a client with random requests, one at a time.
type randomClient struct {
	*client
	script.Visitor
}

func (w *world) randomClients() (all []*randomClient) {
	for _, group := range w.scenario.Clients {
		for range group.N {
			c := w.newClient(fmt.Sprintf("c%d", len(all)+1), group.Timeout)
			all = append(all, &randomClient{
				c,
				script.Visitor{
					Chance: c.chance,
					Group:  group,
					Jobs:   w.jobs,
					Pool:   []string{c.name + "-a", c.name + "-b"},
				},
			})
		}
	}
	return all
}

// run sends requests until the last fault is over.
func (v *randomClient) run() {
	for v.world.sleep(v.Pause()) && !v.world.isOver() {
		r, cancel := v.Next()
		if r == nil {
			v.cancel(cancel)
			continue
		}
		if put := r.GetPutJob().GetJob(); put != nil {
			// Jobs need a real program here, and there are no receivers of webhooks.
			put.ExecutorConfig["command"] = v.world.command(script.PoolJob)
			put.Notify = nil
		}
		v.ask(r, 0)
	}
}
