//go:build unix

package shell

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/cause"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// command contains the parsed options of a shell attempt.
type command struct {
	task.Command
	env          []option.Pair
	cwd          string // "": where the supervisor is
	su           string // user, or user:group; "": the supervisor's
	payload      []byte // standard input; nil: none
	timeout      time.Duration
	memLimit     int64         // bytes for all its processes; 0: none
	keep         bool          // keep processes that it leaves running
	detached     bool          // runs outside the attempt's cgroup, and may outlive it
	folder       string        // of its user, with its results and input files; "": it has none
	results      resultsFile   // "": it hands nothing on
	resultsLimit int           // in bytes
	resultsGuard *resultsGuard // nil: no job follows this one
	items        task.Items
	itemsFile    inputFile
	scriptFile   inputFile
	successCodes option.Codes // besides 0
}

var shellOptions, _ = option.OfExecutor(option.ExecutorShell)

func parseCommand(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (c command, err error) {
	o := shellOptions.Read(run.GetExecutorConfig())
	if s.GetDisableShell() {
		return c, check.Invalidf("executor shell is disabled on this member (disable-shell)")
	}
	if o.Has("su") && s.GetDisableSu() {
		return c, check.Invalidf("su is disabled on this member (disable-su)")
	}
	c = command{
		env: o.Variables("env"), cwd: o.Text("cwd"), su: o.Text("su"), payload: o.Bytes("payload"),
		timeout: o.Duration("timeout"), memLimit: o.Size("mem_limit"), keep: o.Switch("keep_children"),
		successCodes: option.SuccessCodes(o),
	}
	c.Command, err = task.ReadCommand(run, o)
	if err != nil {
		return c, err
	}
	c.items, err = task.ItemsOf(run)
	return c, cmp.Or(o.Err(), err)
}

// newProgram returns a job's process, set up as by cron.
func newProgram(c command, u platform.User, run *orrerypb.RunAttempt, s *supervisorpb.Settings) (*program, error) {
	env := baseEnvironment(u, s.GetJobEnv())
	for _, v := range task.Environment(run) {
		env.Set(v.Name, v.Value)
	}
	for _, v := range c.env {
		env.Set(v.Name, option.ExpandVariable(v, env.Get))
	}
	if c.results != "" {
		env.Set(job.ResultsVariable, string(c.results))
	}
	if c.itemsFile != "" {
		env.Set(job.ItemsVariable, string(c.itemsFile))
	}
	dir := u.DefaultDir()
	if c.cwd != "" {
		dir = c.cwd
		if rest, ok := strings.CutPrefix(dir, "~"); ok && (rest == "" || rest[0] == '/') {
			dir = env.Get("HOME") + rest
		}
		dir, _ = filepath.Abs(dir) // fails without a working directory; so will the start
	}
	if dir != "" {
		env.Set("PWD", dir)
	}
	args, err := shellArgs(c.Command, dir, env)
	if err != nil {
		return nil, err
	}
	path, err := findProgram(args[0], dir, env.Get("PATH"))
	if err != nil {
		return nil, err
	}
	return &program{
		path,
		args,
		syscall.ProcAttr{Env: env.Lines, Dir: dir, Sys: &syscall.SysProcAttr{Setpgid: true, Credential: u.Credential}},
	}, nil
}

// defaultPath is the default search path for programs.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// baseEnvironment returns the variables that cron would set, and those that jobs inherit. more is
// the job-env setting.
func baseEnvironment(u platform.User, more []string) *task.Variables {
	env := &task.Variables{}
	for _, line := range os.Environ() {
		if name, value, _ := strings.Cut(line, "="); task.IsInherited(name, value, more) {
			env.Set(name, value)
		}
	}
	for _, v := range []option.Pair{
		{Name: "HOME", Value: u.Home},
		{Name: "LOGNAME", Value: u.Name},
		{Name: "USER", Value: u.Name},
		{Name: "SHELL", Value: option.DefaultShell},
	} {
		if u.Credential != nil || env.Get(v.Name) == "" {
			env.Set(v.Name, v.Value)
		}
	}
	env.Set("PATH", cmp.Or(env.Get("PATH"), defaultPath))
	return env
}

// findProgram looks for a program as a shell would, in the job's PATH and then the
// supervisor's. A name with a slash is a path relative to the job's directory.
func findProgram(name, dir, path string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, folder := range filepath.SplitList(path + ":" + os.Getenv("PATH")) {
		if folder == "" {
			continue // a shell would search the working directory, which is never intended
		}
		if !filepath.IsAbs(folder) {
			folder = filepath.Join(dir, folder)
		}
		found := filepath.Join(folder, name)
		if info, err := os.Stat(found); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return found, nil
		}
	}
	hint := ""
	if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() {
		hint = fmt.Sprintf("; use ./%s for the file in the working directory", name)
	}
	return "", check.Invalidf("command %q: executable file not found in $PATH%s", name, hint)
}

// asScript returns cmd run by a shell if it is a script without an interpreter line, or nil.
func asScript(cmd *program, err error) *program {
	if !errors.Is(err, syscall.ENOEXEC) {
		return nil
	}
	if head := headOf(cmd); len(head) == 0 || bytes.IndexByte(head, 0) >= 0 {
		return nil
	}
	return &program{option.DefaultShell, append([]string{option.DefaultShell, cmd.Path}, cmd.Args[1:]...), cmd.ProcAttr}
}

// pathOf returns the path of cmd's program as seen from this process.
func pathOf(cmd *program) string {
	if filepath.IsAbs(cmd.Path) {
		return cmd.Path
	}
	return filepath.Join(cmd.Dir, cmd.Path)
}

// headOf returns the beginning of a program, to determine its type.
func headOf(cmd *program) []byte {
	f, err := os.Open(pathOf(cmd))
	if err != nil {
		return nil
	}
	defer f.Close()
	head := make([]byte, 256) // the kernel reads no more of an interpreter line
	n, _ := io.ReadFull(f, head)
	return head[:n]
}

// startError explains why a process did not start, and what would help.
func startError(cmd *program, u platform.User, c command, err error) error {
	if cmd.Dir != "" {
		info, statErr := os.Stat(cmd.Dir)
		switch {
		case statErr != nil:
			return check.Invalidf("cwd %q: %v", cmd.Dir, cause.WithoutPath(statErr))
		case !info.IsDir():
			return check.Invalidf("cwd %q is not a directory", cmd.Dir)
		case !u.CanEnter(cmd.Dir):
			return check.Invalidf("cwd %q: %s may not enter it", cmd.Dir, u.Name)
		}
	}
	if errors.Is(err, syscall.EPERM) && u.Credential != nil {
		return check.Invalidf("the agent cannot run it as %s: that needs root, or CAP_SETUID and CAP_SETGID", u.Name)
	}
	if c.Script != "" && errors.Is(err, fs.ErrNotExist) {
		return check.Invalidf("command: its interpreter %s does not exist on this member", cmd.Path)
	}
	if c.Shell && errors.Is(err, fs.ErrNotExist) {
		if c.Operator != "" {
			return check.Invalidf("command: needs a shell for %s, and %s does not exist on this member",
				c.Operator, cmd.Path)
		}
		return check.Invalidf("shell %q does not exist on this member", cmd.Path)
	}
	return fmt.Errorf("command %q: %w%s", c.Args[0], cause.WithoutPath(err), startHint(cmd, u, err))
}

// startHint explains a system error about a program.
func startHint(cmd *program, u platform.User, err error) string {
	if errors.Is(err, syscall.E2BIG) {
		return ": each argument and variable is limited to 128 KB"
	}
	info, statErr := os.Stat(pathOf(cmd))
	if statErr != nil {
		return ""
	}
	first, _, _ := bytes.Cut(headOf(cmd), []byte("\n"))
	interpreter, isScript := bytes.CutPrefix(first, []byte("#!"))
	switch {
	case errors.Is(err, syscall.EACCES) && info.IsDir():
		return ": it is a directory"
	case errors.Is(err, syscall.EACCES) && info.Mode()&0o111 == 0:
		return ": it is not marked as executable (chmod +x)"
	case errors.Is(err, syscall.EACCES) && u.Credential != nil:
		return fmt.Sprintf(": %s may not run it", u.Name)
	case errors.Is(err, syscall.ENOEXEC):
		return ": it was built for another architecture"
	case errors.Is(err, syscall.ENOENT) && isScript && bytes.HasSuffix(first, []byte("\r")):
		return fmt.Sprintf(": it has Windows line endings, so it asks for the interpreter %q",
			bytes.TrimLeft(interpreter, " \t"))
	case errors.Is(err, syscall.ENOENT) && isScript:
		return fmt.Sprintf(": its interpreter %s does not exist on this member", bytes.TrimSpace(interpreter))
	case errors.Is(err, syscall.ENOENT):
		return ": its loader does not exist on this member: it was built for another system"
	}
	return ""
}
