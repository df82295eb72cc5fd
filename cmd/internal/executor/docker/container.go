package docker

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// container is an attempt's container, and its [task.Task].
type container struct {
	engine
	*task.Stopping
	access access
	name   string
	path   string // in the API
	grace  time.Duration
	out    *task.Output

	resultsLimit int // in bytes

	unmasked bool // it was taken over, and has secrets that are no longer known
	absent   bool // this attempt has certainly created no container: the name may be another attempt's
}

// engine returns a client that opens the engine's socket as the user of the setting run-as.
func (a access) engine() (engine, error) {
	socket, err := Socket(a.Docker)
	if err != nil {
		return engine{}, err
	}
	user, err := platform.UserFor("", a.RunAs)
	if err != nil {
		return engine{}, err
	}
	return newEngine(socket, user), nil
}

// newContainer returns the container with a name. run may be nil if the container is only to be removed.
func newContainer(a access, name string, run *orrerypb.RunAttempt) (*container, error) {
	e, err := a.engine()
	if err != nil {
		return nil, err
	}
	return &container{
		engine:       e,
		access:       a,
		Stopping:     task.NewStopping(),
		name:         name,
		path:         "/containers/" + name,
		grace:        time.Duration(run.GetKillGraceNs()),
		resultsLimit: task.ResultsLimit(run),
	}, nil
}

// starter returns a [task.Plan.Start] that runs the attempt in the background, so that a pull
// delays no other start.
func (c *container) starter(run func() task.Exit) func(*task.Output, func(task.Exit)) (task.Task, error) {
	return func(out *task.Output, ended func(task.Exit)) (task.Task, error) {
		c.out = out
		go func() { ended(run()) }()
		return c, nil
	}
}

// run creates and starts the container, and returns how it ended.
func (c *container) run(j parsedJob) task.Exit {
	c.absent = true
	if err := c.ensureImage(c.Termed, j); err != nil {
		return c.notStarted("get the image "+j.Image, err)
	}
	if err := c.chooseProgram(c.Termed, &j); err != nil {
		return c.notStarted("inspect the image "+j.Image, err)
	}
	if len(j.Entrypoint) > 0 && !j.HostConfig.Init && !j.OpenStdin {
		j.Entrypoint = append(task.InitFor(j.Entrypoint[0]), j.Entrypoint...)
	}
	j.Labels[secretsLabel] = locateSecrets(c.out.Secrets, j)
	// If Term interrupted it, it could take effect after the removal.
	err := c.call(c.Killed, "POST", "/containers/create?name="+c.name, j.spec, nil)
	c.absent = hadNoEffect(err)
	if err != nil {
		return c.notStarted("create the container", err)
	}
	c.prepareResults()
	if err := j.items.Write(c.out, c.writeItems); err != nil {
		return c.notStarted("write $"+job.ItemsVariable, err)
	}
	output, err := c.attach(j.payload)
	if err != nil {
		return c.notStarted("attach to the container", err)
	}
	if err := c.call(context.Background(), "POST", c.path+"/start", nil, nil); hadNoEffect(err) {
		output.Close()
		return c.notStarted("start the container", err)
	}
	return c.follow(output)
}

// refusalPause delays the refusal of an attempt whose engine is unreachable. The leader places an attempt only a few
// times. If this member is the only choice, immediate refusals would use all of them up while the engine restarts.
const refusalPause = time.Second

// notStarted returns the result of a container that has certainly not run, because a step has failed with err.
func (c *container) notStarted(step string, err error) task.Exit {
	e := task.Exit{
		Reason:  execution.ReasonStartFailed,
		Code:    task.ExitNotStarted,
		Step:    step,
		Message: step + ": " + err.Error(),
	}
	cause := task.MachineCause(err)
	if lost := connectionFailure(err); cause == "" && lost != nil {
		cause = health.NoEnginePhrase + ": " + lost.Error()
		select {
		case <-time.After(refusalPause):
		case <-c.Termed.Done():
		}
	}
	if cause == "" {
		return e
	}
	// A refused attempt is placed again with the same container name, so the name must be free.
	if err := c.remove(); err == nil {
		c.absent = true
		e.Refusal = cause
	}
	return e
}

// takeOver returns how the container of an earlier supervisor ended.
func (c *container) takeOver() task.Exit {
	if found, err := c.inspect(); err == nil {
		secrets, complete := recoverSecrets(found.Config.Labels[secretsLabel], found.Config.Env)
		c.out.SetSecrets(secrets)
		c.unmasked = !complete
		if c.unmasked {
			c.out.Note("no further output: " + errUnmasked.Error())
		}
	}
	return c.follow(nil)
}

// follow waits until the container has ended, and returns how. attached is its output since the
// start; if it is nil or breaks off, the engine's log replaces it.
func (c *container) follow(attached io.ReadCloser) task.Exit {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	// The engine completes it without us.
	go c.send(ctx, c.Termed, fmt.Sprintf("/stop?t=%.0f", math.Ceil(c.grace.Seconds())))
	go c.send(ctx, c.Killed, "/kill")
	for ; ; attached = nil {
		watched := c.wait(attached)
		found, err := c.inspect()
		c.Exited.Store(err != nil || found.ended())
		switch {
		case err != nil:
			return task.Exit{
				Reason:  execution.ReasonRestarted,
				Message: "its container " + c.name + " is gone, or was never created",
			}
		case !found.ended():
			time.Sleep(retryInterval)
		case found.State.StartedAt.IsZero():
			return task.Exit{
				Reason: execution.ReasonRestarted, Message: "its container " + c.name + " was never started",
			}
		default:
			return c.exit(found, watched)
		}
	}
}

// exit returns the result of an ended container, after the rest of its output.
func (c *container) exit(found description, watched bool) task.Exit {
	e := task.Exit{Code: found.State.ExitCode, OutOfMemory: found.State.OOMKilled}
	if !watched {
		e.At = found.State.FinishedAt
		log, err := c.openLog(false)
		if err == nil {
			c.copyOutput(log)
		} else {
			c.out.Note("the output may be incomplete: read the container's log: " + err.Error())
		}
	}
	switch limited := found.HostConfig.Memory > 0; {
	case found.State.OOMKilled && limited:
		e.Message = "killed: out of memory (mem_limit)"
	case found.State.OOMKilled:
		e.Message = "killed: the machine is out of memory"
	case e.Code == 128+9 && limited: // engines often miss the kernel's report
		e.Message = "killed: probably out of memory (mem_limit)"
	}
	e.Results, e.BadResults = c.readResults()
	return e
}

// description is what the engine knows about a container.
type description struct {
	Config struct {
		Env    []string
		Labels map[string]string
	}
	HostConfig struct{ Memory int64 }
	State      struct {
		Status                string
		ExitCode              int
		OOMKilled             bool
		StartedAt, FinishedAt time.Time
	}
}

// ended reports whether the container has no process. The field Running is not enough: it is false
// while Podman stops or pauses one.
func (d description) ended() bool {
	switch d.State.Status {
	case "created", "configured", "initialized", "exited", "stopped", "dead", "removing":
		return true
	}
	return false
}

// inspect waits for the engine to describe the container. The only error is that it does not exist.
func (c *container) inspect() (found description, err error) {
	for {
		err = c.call(context.Background(), "GET", c.path+"/json", nil, &found)
		if err == nil || statusOf(err) == http.StatusNotFound {
			return found, err
		}
		time.Sleep(retryInterval)
	}
}

// get opens a resource of the container. It waits for an engine that is away, so errors are refusals.
func (c *container) get(resource string) (io.ReadCloser, error) {
	for {
		answer, err := c.open(context.Background(), "GET", c.path+resource, nil, nil)
		if err == nil || statusOf(err) != 0 {
			return answer, err
		}
		time.Sleep(retryInterval)
	}
}

// retryInterval is how often an engine that is away is tried.
const retryInterval = 500 * time.Millisecond

// send waits until trigger is done. It then posts an action, and repeats it until it succeeds or ctx ends.
func (c *container) send(ctx, trigger context.Context, action string) {
	select {
	case <-trigger.Done():
	case <-ctx.Done():
	}
	for ctx.Err() == nil && c.call(ctx, "POST", c.path+action, nil, nil) != nil {
		time.Sleep(retryInterval)
	}
}

// removeTimeout bounds the removal, which delays the report of the attempt's end.
const removeTimeout = 30 * time.Second

// remove removes the container and its anonymous volumes.
func (c *container) remove() error {
	if c.absent {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	err := c.call(ctx, "DELETE", c.path+"?force=true&v=true", nil, nil)
	if err != nil && statusOf(err) != http.StatusNotFound {
		return fmt.Errorf("remove the container %s: %w", c.name, err)
	}
	return nil
}
