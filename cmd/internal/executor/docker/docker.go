// Package docker is the docker executor: each attempt is a container of Docker or Podman.
//
// A container belongs to the engine, so it outlives the supervisor, and the next one takes it over
// by its name. These rules keep it from running twice:
//
//   - It is started once, by the supervisor that created it, even if the outcome of that request is unknown.
//   - Only the engine says that it has ended. While the engine is away, the attempt runs.
//   - It is removed when its result is on disk, never by itself, which would lose the exit code.
package docker

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var options, _ = option.OfExecutor(option.ExecutorDocker)

// spec is the engine's description of a container.
type spec struct {
	Image                string
	Entrypoint           []string `json:",omitempty"`
	Cmd                  []string `json:",omitempty"`
	Env                  []string
	WorkingDir, User     string
	OpenStdin, StdinOnce bool
	Labels               map[string]string
	HostConfig           struct {
		Binds                        []string
		NetworkMode                  string `json:",omitempty"`
		Init                         bool   `json:",omitempty"`
		Memory, MemorySwap, NanoCpus int64
	}
}

// parsedJob contains the parsed options of an attempt.
type parsedJob struct {
	spec
	pull, login string
	payload     []byte // nil: none
	script      string // runs in the shell instead of Cmd if the image has no entrypoint; "": none
	items       task.Items
}

// Executor is the docker executor of one supervisor.
type Executor struct {
	Notes string // the member's folder for notes of containers that still have to be removed; it need not exist
	Log   *slog.Logger

	disk     diskqueue.Queue // all access to Notes
	removing sync.Map        // the names of the containers whose removal is being repeated
}

// Plan is the [task.Planner] of docker attempts.
func (x *Executor) Plan(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	c, err := containerOf(run, s)
	if err != nil {
		return task.Plan{}, err
	}
	o := options.Read(run.GetExecutorConfig())
	j, err := parseJob(run, o)
	if err != nil {
		return task.Plan{}, err
	}
	j.Labels = map[string]string{"orrery.job": run.GetJob(), "orrery.member": s.GetMember()}
	return task.Plan{
		Timeout: o.Duration("timeout"),
		CleanUp: func() error { return x.cleanUp(c) },
		Start:   c.starter(func() task.Exit { return c.run(j) }),
	}, nil
}

// Resume is the [task.Planner] of attempts that an earlier supervisor has started.
func (x *Executor) Resume(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	c, err := containerOf(run, s)
	if err != nil {
		return task.Plan{}, err
	}
	cleanUp := func() error { return x.cleanUpResumed(c) }
	return task.Plan{CleanUp: cleanUp, Start: c.starter(c.takeOver)}, nil
}

func containerOf(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (*container, error) {
	name := "orrery-" + task.IdentityOf(run).Key(option.KeyOfAttempt)
	return newContainer(access{Docker: s.GetDocker(), RunAs: s.GetRunAs()}, name, run)
}

func parseJob(run *orrerypb.RunAttempt, o *option.Values) (parsedJob, error) {
	if err := options.Check(map[string]string{"image": o.Text("image"), "login": o.Text("login")}); err != nil {
		// Now with their values filled in.
		return parsedJob{}, err
	}
	items, err := task.ItemsOf(run)
	if err != nil {
		return parsedJob{}, err
	}
	j := parsedJob{
		spec:    spec{Image: o.Text("image"), WorkingDir: o.Text("cwd"), User: o.Text("user")},
		pull:    o.Word("pull"),
		login:   o.Text("login"),
		payload: o.Bytes("payload"),
		items:   items,
	}
	j.OpenStdin = j.payload != nil
	j.StdinOnce = j.payload != nil
	host := &j.HostConfig
	host.Binds = o.Mounts("volumes")
	host.NetworkMode = o.Text("network")
	host.Init = o.Switch("init")
	host.Memory = o.Size("mem_limit")
	host.MemorySwap = o.Size("mem_limit")
	host.NanoCpus = int64(o.Decimal("cpus") * 1e9)
	var env task.Variables
	for _, v := range task.Environment(run) {
		env.Set(v.Name, v.Value)
	}
	j.nameFiles(&env)
	// Before env, which may have secrets.
	program, err := task.ReadProgram(run, o, env.Get)
	if err != nil {
		return parsedJob{}, err
	}
	j.Entrypoint = program.Entrypoint
	j.Cmd = program.Args
	j.script = program.Script
	for _, v := range o.Variables("env") {
		env.Set(v.Name, v.Value)
	}
	j.nameFiles(&env)
	j.Env = env.Lines
	return j, o.Err()
}

// nameFiles sets the variables with the paths of the attempt's files.
func (j parsedJob) nameFiles(env *task.Variables) {
	env.Set(job.ResultsVariable, resultsFile)
	if j.items.Offered {
		env.Set(job.ItemsVariable, itemsFile)
	}
}

// chooseProgram gives a command such as exit 1 to the shell, unless there is an entrypoint to take it.
func (e engine) chooseProgram(ctx context.Context, j *parsedJob) error {
	if j.script == "" || j.Entrypoint != nil {
		return nil
	}
	var image struct{ Config struct{ Entrypoint []string } }
	err := e.call(ctx, "GET", "/images/"+j.Image+"/json", nil, &image)
	if strings.Join(image.Config.Entrypoint, "") == "" {
		j.Entrypoint = []string{option.DefaultShell}
		j.Cmd = []string{"-c", j.script}
	}
	return err
}

// ensureImage pulls the job's image if its option pull says so.
func (e engine) ensureImage(ctx context.Context, j parsedJob) error {
	if j.pull != "always" {
		err := e.call(ctx, "GET", "/images/"+j.Image+"/json", nil, nil)
		// Podman cannot describe it yet.
		beingPulled := statusOf(err) == http.StatusInternalServerError && j.pull != "never"
		if statusOf(err) != http.StatusNotFound && !beingPulled {
			return err
		}
		if j.pull == "never" {
			return errors.New("it is not on this member, and pull is never")
		}
	}
	query, header := url.Values{"fromImage": {j.Image}}, http.Header{}
	if !strings.Contains(path.Base(j.Image), ":") {
		query.Set("tag", "latest") // or Docker pulls every tag
	}
	if user, password, ok := strings.Cut(j.login, ":"); ok {
		login, _ := json.Marshal(map[string]string{"username": user, "password": password}) // strings never fail
		header.Set("X-Registry-Auth", base64.URLEncoding.EncodeToString(login))
	}
	answer, err := e.open(ctx, "POST", "/images/create?"+query.Encode(), header, nil)
	if err != nil {
		return err
	}
	defer answer.Close()
	for lines := json.NewDecoder(answer); ; { // a failure comes among the progress, after status 200
		var progress struct{ Error string }
		switch err := lines.Decode(&progress); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case progress.Error != "":
			return errors.New(progress.Error)
		}
	}
}
