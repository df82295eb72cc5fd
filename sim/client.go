package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/process"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// client is an external client. Until it knows the result of a request, it retries with the
// same request id at another member.
type client struct {
	world    *World
	name     string
	chance   *rand.Rand
	timeout  time.Duration
	ids      uint64
	requests int
	open     map[uint64]*pendingRequest // by the id of the latest try
	retried  map[int]*orrerypb.Response // the last answer that led to a retry, by the index in the history
}

// pendingRequest is a request without a final answer.
type pendingRequest struct {
	record int // in the history
	tries  int
	stop   func()
	done   func(*orrerypb.Response) // nil response: the client gave up
	until  time.Duration            // earliest time to give up
}

func (w *World) newClient(name string, timeout time.Duration) *client {
	c := &client{
		world:   w,
		name:    name,
		chance:  w.stream("client/" + name),
		timeout: timeout,
		open:    map[uint64]*pendingRequest{},
		retried: map[int]*orrerypb.Response{},
	}
	w.clients = append(w.clients, c)
	w.cluster.Client(name)
	return c
}

// ask sends a request until it gets a definite answer, or until patience has passed.
func (c *client) ask(r *orrerypb.Request, patience time.Duration, done func(*orrerypb.Response)) {
	w := c.world
	c.requests++
	r.RequestId = w.cluster.RequestID(script.Key(c.name, c.requests, r))
	r.IssuedNs = w.wall().UnixNano()
	if r.Author == nil && w.usesRestores { // as through the API: a restore reads the audit log
		r.Author = &orrerypb.Author{Who: "admin"}
	}
	w.history.Requests = append(w.history.Requests, promise.Request{
		Client:   c.name,
		Request:  r,
		Sent:     w.now,
		Answered: -1,
	})
	c.try(&pendingRequest{record: len(w.history.Requests) - 1, done: done, until: w.now + patience})
}

// try sends the request to a random member that has an API.
func (c *client) try(a *pendingRequest) {
	w := c.world
	if w.keepsClientsAway() {
		w.after(operatorPolls, func() { c.try(a) })
		return
	}
	h := &w.history.Requests[a.record]
	m := w.named[w.gossiping[netsim.Below(c.chance, uint64(len(w.gossiping)))]]
	a.tries++
	h.Tries = a.tries
	h.Member = m.name
	c.ids++
	id := c.ids
	c.open[id] = a
	var giveUp func()
	a.stop = w.after(c.timeout, func() {
		delete(c.open, id)
		giveUp()
		c.markInDoubt(a)
		c.retry(a, nil)
	})
	w.note(Asked, c.name, m.name, h.Request, "asks")
	giveUp = w.cluster.Ask(c.name, m.name, id, h.Request)
}

// markInDoubt records that a try may have taken effect, whatever later tries return.
func (c *client) markInDoubt(a *pendingRequest) { c.world.history.Requests[a.record].Doubtful = true }

// retry retries, or gives up with the last answer.
func (c *client) retry(a *pendingRequest, last *orrerypb.Response) {
	if a.tries >= script.MaxTries && c.world.now >= a.until {
		c.finish(a, last)
		return
	}
	if last != nil {
		c.retried[a.record] = last
	}
	// Back off briefly before the next try.
	c.world.after(netsim.Between(c.chance, 50*time.Millisecond, 500*time.Millisecond), func() { c.try(a) })
}

// answered handles the answer to a try.
func (c *client) answered(id uint64, r *orrerypb.Response) {
	a, ok := c.open[id]
	if !ok {
		return // late, or a duplicate
	}
	delete(c.open, id)
	a.stop()
	switch check.Code(r.GetAnswer().GetCode()) {
	case check.Unknown:
		c.markInDoubt(a)
		c.retry(a, r)
	case check.Unavailable:
		c.retry(a, r)
	default:
		c.finish(a, r)
	}
}

func (c *client) finish(a *pendingRequest, r *orrerypb.Response) {
	w := c.world
	h := &w.history.Requests[a.record]
	delete(c.retried, a.record)
	h.Response = r
	if r != nil {
		h.Answered = w.now
	}
	w.note(Asked, c.name, h.Member, r, "is told %s", answerText(r))
	if a.done != nil {
		a.done(r)
	}
}

func answerText(r *orrerypb.Response) string {
	switch {
	case r == nil:
		return "nothing"
	case r.GetAnswer().GetCode() == "":
		return "done"
	}
	return r.GetAnswer().GetCode()
}

// addClients creates the clients of the scenario: one that writes its jobs, one for its
// steps, and those with random requests.
func (w *World) addClients() {
	for _, group := range w.scenario.Clients {
		for range group.N {
			c := w.newClient(fmt.Sprintf("c%d", len(w.clients)+1), group.Timeout)
			v := &randomClient{
				c,
				script.Visitor{
					Chance: c.chance,
					Group:  group,
					Jobs:   w.jobs,
					Pool:   []string{c.name + "-a", c.name + "-b"},
				},
			}
			for _, name := range v.Pool {
				w.jobs.Defs[name] = script.PoolJob
			}
			w.after(v.Pause(), v.sendNext)
		}
	}
	w.setUp()
	if w.scenario.UsesArchive() {
		w.after(w.scenario.Cluster.ArchiveAt, w.setArchive)
	}
}

// setUp writes the settings, definitions and jobs of the scenario.
func (w *World) setUp() {
	c := w.newClient(script.SetupClient, 2*time.Second)
	c.askInOrder(w.jobs.Setup(w.scenario, func(name string, j scenario.Job) job.Job {
		return script.Definition(name, j, w.scenario.Starts)
	}))
}

// askInOrder sends requests one after the other.
func (c *client) askInOrder(requests []*orrerypb.Request) {
	switch w := c.world; {
	case len(requests) == 0:
	case requests[0].GetPutJob() != nil && w.now < w.jobsFrom:
		w.after(w.jobsFrom-w.now, func() { c.askInOrder(requests) })
	default:
		patience := script.Patience
		if requests[0].GetConfig() != nil || requests[0].GetWriteToken() != nil {
			patience += w.scenario.Lasts // the promises depend on the settings and the tokens
		}
		c.ask(requests[0], patience, func(*orrerypb.Response) { c.askInOrder(requests[1:]) })
	}
}

// takeStep sends the request of a step. done receives the answer, or nil if the client
// gave up; it may be nil.
func (w *World) takeStep(c *client, s scenario.Step, done func(*orrerypb.Response)) {
	if lookup := script.Lookup(s); lookup != nil {
		c.ask(lookup, script.Patience, func(r *orrerypb.Response) {
			if next := script.Found(s, r); next != nil {
				c.ask(next, script.Patience, done)
			} else if done != nil {
				done(r)
			}
		})
		return
	}
	for _, j := range s.Writes() {
		w.jobs.Defs[j.Name] = j
	}
	if s.Verb.Administers() {
		c.ask(script.AdminRequest(w.scenario, s), script.Patience, done)
		return
	}
	switch s.Verb {
	case scenario.StepPut:
		c.ask(script.Put(script.Definition(s.Job, s.Put, w.scenario.Starts)), script.Patience, done)
	case scenario.StepCancel:
		c.cancel(s.Job, done)
	case scenario.StepPutFile, scenario.StepDeleteFile, scenario.StepPutMessage:
		w.changeSource(s)
		if done != nil {
			done(&orrerypb.Response{})
		}
	case scenario.StepSaveSnapshot:
		w.saveSnapshot(done)
	default:
		c.ask(script.RequestFrom(s, w.scenario.Starts), script.Patience, done)
	}
}

// cancel lists the open executions of a job and cancels the newest. done receives the
// last answer and may be nil.
func (c *client) cancel(job string, done func(*orrerypb.Response)) {
	list := &orrerypb.ListExecutionsRequest{Job: job, Open: true, Limit: 1}
	c.ask(
		&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}},
		0,
		func(r *orrerypb.Response) {
			if r != nil && len(r.GetExecutions()) > 0 {
				c.ask(script.Cancel(r.GetExecutions()[0].GetId()), 0, done)
			} else if done != nil {
				done(r)
			}
		},
	)
}

// cancelExecution cancels an execution. A client of the API must have seen it in a list.
func (c *client) cancelExecution(x *orrerypb.ExecutionRecord) {
	cancel := func(*orrerypb.Response) { c.ask(script.Cancel(x.GetId()), 0, nil) }
	if !c.world.overAPI {
		cancel(nil)
		return
	}
	list := &orrerypb.ListExecutionsRequest{Job: x.GetJobName(), Open: true}
	c.ask(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: list}}, 0, cancel)
}

// randomClient is a client with random requests, one at a time.
type randomClient struct {
	*client
	script.Visitor
}

func (v *randomClient) sendNext() {
	w := v.world
	if w.nemesis.Stopped() {
		return
	}
	next := func(*orrerypb.Response) { w.after(v.Pause(), v.sendNext) }
	if r, cancel := v.Next(); r != nil {
		v.ask(r, 0, next)
	} else {
		v.cancel(cancel, nil)
		next(nil)
	}
}

// followRenames lets the processes of a job behave under its new name as they did under the former.
func (w *World) followRenames(c *promise.Commit) {
	for i, command := range c.Entry.GetCommands() {
		if rename := command.GetRenameJob(); rename != nil && c.Answers[i].GetIndex() == c.Index {
			w.jobs.Defs[rename.GetTo()] = w.jobs.Defs[rename.GetJob()]
		}
	}
}

// processPlan draws the behavior of an attempt's process. It depends only on the attempt, not on
// anything that happened before.
func (w *World) processPlan(run *orrerypb.RunAttempt) process.Plan {
	a := run.GetAttempt()
	j := w.jobs.Defs[run.GetJob()]
	chance := netsim.Stream(w.seed, fmt.Sprintf("plan/%s/%d/%d/%d",
		run.GetJob(), a.GetExecution(), a.GetSlot(), a.GetN()))
	p := process.Plan{
		Takes:       netsim.Between(chance, j.Takes.Lo, j.Takes.Hi),
		Hangs:       netsim.PPM(chance, uint32(j.Hangs)),
		IgnoresTERM: j.IgnoresTerm,
	}
	item := run.GetParams().GetPlain()[j.Each.Name]
	fails := netsim.PPM(chance, uint32(j.Fails))
	if fails || int(a.GetN()) <= j.FailsFirst || slices.Contains(j.FailsFor, item) {
		p.ExitCode = 1 + int(netsim.Below(chance, 100))
	}
	id, _ := wire.ToAttempt(a)
	p.Output, p.Results = output(run, j.Output), script.Results(j, id)
	return p
}

// output returns what a process writes: a line that names the attempt, repeated up to the
// requested length.
func output(run *orrerypb.RunAttempt, length int) []byte {
	if length == 0 {
		return nil
	}
	line := fmt.Appendf(nil, "%s %s\n", run.GetJob(), attemptText(run.GetAttempt()))
	return bytes.Repeat(line, length/len(line)+1)[:length]
}
