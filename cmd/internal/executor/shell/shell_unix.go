//go:build unix

// Package shell is the shell executor. It also starts plugins, which run like commands.
//
// Processes that a command leaves running are killed with the attempt and listed in its output,
// unless the job sets keep_children. Kept processes are independent: no timeout, lease or
// supervisor kills them or waits for them.
//
// Without a cgroup, Linux finds the processes that have left their process group by their [platform.Mark]. They are
// killed if the attempt is killed or fails. After a success, they stay and are listed, because jobs that start a
// daemon rely on that. Other systems cannot find such processes.
package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Executor is the shell executor. Each attempt is a process group, and a cgroup if possible. When
// its first process ends, the rest is ended too, unless the job keeps it.
type Executor struct {
	Config
	reaper  *reaper
	cgroups *cgroups // nil: not available
	results resultFolders
	tmp     diskqueue.Queue // all changes to the temporary directory

	deletions deletions // of results
}

// Config configures an [Executor].
type Config struct {
	Dir     string // identifies the supervisor; its cgroup is named after this path
	System  platform.System
	Sockets Sockets // for its plugins, and the folders of results
	Log     *slog.Logger

	// RecordGroup stores an attempt's process group, so that the next supervisor can kill it. It must not block.
	RecordGroup func(fence execution.Fence, pgid int)
}

// New returns an executor that reaps child processes until ctx ends. Nothing else in the process
// may wait for children.
func New(ctx context.Context, cfg Config) (*Executor, error) {
	reaper, err := startReaper(ctx, cfg.System)
	if err != nil {
		return nil, err
	}
	sh := &Executor{Config: cfg, reaper: reaper}
	sh.results = resultFolders{byUser: map[uint32]string{}, inUse: map[string]int{}}
	if cfg.System.HasCgroups() {
		sh.cgroups = openCgroups(cfg.Dir, cfg.Log)
	}
	return sh, nil
}

// Close removes the executor's folders of results, and its cgroup if it is empty.
func (sh *Executor) Close() {
	sh.results.remove()
	sh.cgroups.close()
}

// KillOrphans kills the processes that the previous supervisor left, and the cgroups of groups. It returns
// the names of the processes that survive.
func (sh *Executor) KillOrphans(groups []*supervisorpb.Group, orphans platform.Victims) (survivors []string) {
	for _, g := range groups {
		sh.cgroups.kill(execution.Fence(g.GetFence()))
	}
	for _, p := range sh.reaper.kill(orphans) {
		survivors = append(survivors, p.String())
	}
	return survivors
}

// Plan is the [task.Planner] of shell attempts.
func (sh *Executor) Plan(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	c, err := parseCommand(run, s)
	if err != nil {
		return task.Plan{}, err
	}
	return sh.planCommand(c, run, s)
}

// planCommand plans an attempt that runs a command.
func (sh *Executor) planCommand(c command, run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	u, err := platform.UserFor(c.su, s.GetRunAs())
	if err != nil {
		return task.Plan{}, err
	}
	if !c.detached {
		c, err = sh.withFiles(c, u, run)
		if err != nil {
			return task.Plan{}, err
		}
	}
	cmd, err := newProgram(c, u, run, s)
	if err != nil {
		return task.Plan{}, err
	}
	_, fence := wire.ToAttempt(run.GetAttempt())
	sh.System.DieWithParent(cmd.Sys) // nothing would manage the job without its supervisor
	start := func(out *task.Output, ended func(task.Exit)) (task.Task, error) {
		return sh.run(fence, cmd, u, c, out, ended)
	}
	return task.Plan{Timeout: c.timeout, Start: start, CallsBegin: true}, nil
}

// withFiles returns c with the names of its files for results, items and its script. It fails if the temporary directory hangs.
func (sh *Executor) withFiles(c command, u platform.User, run *orrerypb.RunAttempt) (command, error) {
	var base string
	var guard *resultsGuard
	err := sh.prepare(func() error {
		base = sh.results.name(u, sh.Sockets)
		if run.GetHandOver() != nil {
			guard = sh.newResultsGuard(u, base, run)
		}
		return nil
	})
	if err != nil {
		return command{}, err
	}
	c.folder = filepath.Dir(base)
	c.results = resultsFile(base)
	c.resultsLimit = task.ResultsLimit(run)
	if guard != nil {
		c.resultsGuard = guard
		c.results = guard.results
	}
	if c.items.Offered {
		c.itemsFile = inputFile(base + ".items")
	}
	if c.Script != "" {
		c.scriptFile = inputFile(base + ".script")
		c.Args = append(c.Args, string(c.scriptFile))
	}
	return c, nil
}

// prepare makes a change to the temporary directory that a start needs. It gives up if that disk hangs.
func (sh *Executor) prepare(change func() error) error {
	if sh.tmp.Hangs() {
		return diskqueue.ErrHangs
	}
	return sh.tmp.Do(change)
}

// removeFile removes a file of an attempt with the permissions of its user, if the file exists. If the disk hangs, the
// file is removed later.
func (sh *Executor) removeFile(u platform.User, path string) {
	if path != "" {
		_ = sh.tmp.Do(func() error {
			return u.Do(func() error { return os.Remove(path) })
		})
	}
}

// removeInput removes the files that an attempt was given to read.
func (sh *Executor) removeInput(u platform.User, c command) {
	sh.removeFile(u, string(c.itemsFile))
	sh.removeFile(u, string(c.scriptFile))
}

func (sh *Executor) run(
	fence execution.Fence, cmd *program, u platform.User, c command, out *task.Output, ended func(task.Exit),
) (_ task.Task, err error) {
	var pipes pipes
	defer pipes.closeChild()
	c.resultsGuard.begin()
	defer func() {
		if err != nil {
			pipes.closeParent()
			sh.removeInput(u, c)
			c.resultsGuard.end()
		}
	}()
	err = c.items.Write(out, func(lines []byte) error {
		return sh.prepare(func() error { return c.itemsFile.write(u, lines) })
	})
	if err != nil {
		return nil, fmt.Errorf("write $%s: %w", job.ItemsVariable, err)
	}
	if c.Script != "" {
		if err := sh.prepare(func() error { return c.scriptFile.write(u, []byte(c.Script)) }); err != nil {
			return nil, fmt.Errorf("write the script to a file: %w", err)
		}
	}
	cmd.Files, err = pipes.open(c.payload != nil, sh.reaper.null)
	if err != nil {
		return nil, err
	}
	if u.Credential != nil {
		pipes.chown(u.Credential)
	}
	if err := out.Begin(); err != nil {
		return nil, err
	}
	j := &runningJob{reaper: sh.reaper, keep: c.keep, unkillable: make(chan struct{}, 1)}
	j.killRest = sync.OnceValue(j.killMarked)
	if !c.detached {
		j.mark = platform.NewMark(string(sh.Sockets), fence)
		j.cgroup = sh.cgroups.create(fence, c.memLimit, c.keep)
	}
	err = sh.start(j, cmd)
	if script := asScript(cmd, err); script != nil {
		err = sh.start(j, script)
	}
	if err != nil {
		j.cgroup.remove()
		return nil, startError(cmd, u, c, err)
	}
	sh.RecordGroup(fence, j.group.pgid)
	pipes.closeChild()
	drained := pipes.run(out, c.payload)
	done := make(chan struct{})
	if c.memLimit > 0 && !j.cgroup.limitsMemory() {
		go watchMemory(j, c.memLimit, done)
	}
	releaseFolder := sh.keepResultFolder(u, c.folder)
	go func() {
		var e task.Exit
		var left leftovers
		select {
		case status := <-j.group.exited:
			left = j.cleanUp()
			e = task.Exit{Code: exitCode(status), Message: cmp.Or(j.reason(), describeExit(status, c.Shell))}
			e.Accepted = status.Exited() && j.reason() == "" && c.successCodes.Has(e.Code)
		case <-j.unkillable:
			j.reaper.each(func(m platform.Process) {
				if m.PGID == j.group.pgid {
					left.alive = append(left.alive, m)
				}
			})
			e = task.Exit{Code: 128 + int(unix.SIGKILL), Survived: true}
		}
		close(done)
		releaseFolder()
		pipes.drain(drained, sh.reaper, len(left.alive) > 0)
		e.Cost = j.cost(left)
		j.remove(left)
		lost := c.resultsGuard.check(out) // before the removals free any space
		sh.removeInput(u, c)
		e.Results, e.BadResults = sh.takeResults(u, c)
		c.resultsGuard.end()
		if lost != nil {
			e.Results, e.BadResults = nil, lost
		}
		if !e.Succeeded() || e.BadResults != nil {
			left = j.killStrays(left)
		}
		left.report(out)
		ended(e)
	}()
	return j, nil
}

// start starts the first process of a job in its cgroup. That needs a system call that is
// missing before Linux 5.7 and blocked by many filters, such as systemd's RestrictNamespaces;
// in that case, the process is moved there afterwards.
func (sh *Executor) start(j *runningJob, cmd *program) (err error) {
	if dir, ok := j.cgroup.open(); ok {
		inCgroup := *cmd
		inCgroup.Sys = new(*cmd.Sys)
		sh.System.StartInCgroup(inCgroup.Sys, dir)
		j.group, err = sh.reaper.start(&inCgroup, j.mark)
		unix.Close(dir)
		if err == nil {
			return nil
		}
	}
	j.group, err = sh.reaper.start(cmd, j.mark)
	if err != nil || j.cgroup == nil {
		return err
	}
	if err := j.cgroup.add(j.group.pgid); err != nil {
		sh.Log.Warn("an attempt runs without a cgroup", "error", err)
		j.cgroup.remove()
		j.cgroup = nil
	}
	return nil
}

func (j *runningJob) reason() string {
	if why := j.killReason.Load(); why != nil {
		return *why
	}
	return j.cgroup.oomReason()
}

// exitCode returns the exit code that a shell would show: 128 plus the signal for a killed process.
func exitCode(status unix.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// describeExit says how a process ended by itself, including the meaning of a shell's exit codes.
func describeExit(status unix.WaitStatus, shell bool) string {
	if status.Signaled() {
		return fmt.Sprintf("killed by signal %d (%v)", int(status.Signal()), status.Signal())
	}
	text := fmt.Sprintf("exit status %d", status.ExitStatus())
	switch code := status.ExitStatus(); {
	case !shell:
	case code == 126:
		text += " (a command is not executable)"
	case code == 127:
		text += " (a command was not found)"
	case code > 128 && code < 128+32:
		text += fmt.Sprintf(" (a command was killed by signal %d: %v)", code-128, syscall.Signal(code-128))
	}
	return text
}

// memoryInterval is how often memory is checked, as in Dkron.
const memoryInterval = time.Second

// watchMemory kills j when its process group exceeds limit. It is used if no cgroup can enforce
// that; memory that grows faster is left to the kernel.
func watchMemory(j *runningJob, limit int64, done <-chan struct{}) {
	tick := time.NewTicker(memoryInterval)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		var used int64
		j.reaper.each(func(m platform.Process) {
			if m.PGID == j.group.pgid {
				used += m.RSS
			}
		})
		if used > limit {
			why := fmt.Sprintf("killed: it used %d bytes of memory, the limit is %d (mem_limit)", used, limit)
			j.killReason.Store(&why)
			j.Kill()
			return
		}
	}
}

// PlanPlugin returns a command with which this program calls a plugin. The request is passed on
// standard input, where no one else can read the secrets.
func (sh *Executor) PlanPlugin(
	kind plugin.Kind, path string, call plugin.Call, run *orrerypb.RunAttempt, settings *supervisorpb.Settings,
) (task.Plan, error) {
	self, err := os.Executable()
	if err != nil {
		return task.Plan{}, fmt.Errorf("find the program that calls plugins: %w", err)
	}
	call.Sockets = sh.Sockets.next()
	request, err := json.Marshal(call)
	if err != nil {
		return task.Plan{}, err
	}
	p, err := sh.planCommand(command{
		Command:  task.Command{Args: []string{self, "plugin", string(kind), path}},
		payload:  request,
		detached: kind == plugin.Processor,
	}, run, settings)
	if err != nil {
		return task.Plan{}, err
	}
	start := p.Start
	p.Start = func(out *task.Output, ended func(task.Exit)) (task.Task, error) {
		// The program that calls the plugin needs a folder for sockets, and its failure would look like the job's.
		err := sh.prepare(func() error {
			defer os.Remove(call.Sockets)
			return os.Mkdir(call.Sockets, 0o700)
		})
		if task.MachineCause(err) != "" {
			return nil, fmt.Errorf("create a folder for the plugin's sockets: %w", err)
		}
		return start(out, func(e task.Exit) {
			// The folder is still there if the plugin was killed.
			_ = sh.tmp.Do(func() error { removeAsOwner(call.Sockets); return nil })
			ended(e)
		})
	}
	return p, nil
}

// Sockets is the path prefix of the directories for one supervisor's plugin sockets, and for
// results. They are temporary, so the jobs' users can access them and paths are short.
type Sockets string

// NewSockets returns a random prefix.
func NewSockets() Sockets {
	return Sockets(filepath.Join(os.TempDir(), "orrery-"+strconv.FormatUint(rand.Uint64(), 36)+"-"))
}

// next returns an unused directory name.
func (s Sockets) next() string { return string(s) + strconv.FormatUint(uint64(rand.Uint32()), 36) }

// Remove deletes remaining directories when they are no longer used.
func (s Sockets) Remove() {
	if s == "" { // from an earlier release
		return
	}
	folders, _ := filepath.Glob(string(s) + "*")
	for _, folder := range folders {
		removeAsOwner(folder)
	}
}

// removeAsOwner deletes a directory that may belong to another user, as attempts may run as one.
func removeAsOwner(folder string) {
	if err := os.RemoveAll(folder); !errors.Is(err, fs.ErrPermission) {
		return
	}
	info, err := os.Lstat(folder)
	if err != nil {
		return
	}
	owner := info.Sys().(*syscall.Stat_t)
	if info.IsDir() {
		_ = platform.User{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}.Do(func() error {
			return os.RemoveAll(folder)
		})
	}
}
