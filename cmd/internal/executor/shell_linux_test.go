package executor_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestShellExitStatus(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for name, c := range map[string]struct {
		config map[string]string
		code   int
		reason execution.Reason
		output string
	}{
		"a success": {map[string]string{"command": "true"}, 0, "", ""},
		"a code": {
			map[string]string{"command": "exit 3", "shell": "true"}, 3, "exit", "exit status 3\n",
		},
		"a signal": {
			map[string]string{"command": "kill -SEGV $$", "shell": "true"},
			128 + 11,
			"exit",
			"killed by signal 11 (segmentation fault)\n",
		},
		"words, not a shell": {
			map[string]string{"command": `echo 'a  b' $HOME`, "shell": "false"}, 0, "", "a  b $HOME\n",
		},
		"environment": {
			map[string]string{"command": "echo $A/$B", "shell": "true", "env": "A=1,2,B=x=y"}, 0, "", "1,2/x=y\n",
		},
		"folder": {map[string]string{"command": "pwd", "cwd": "/usr"}, 0, "", "/usr\n"},
		"input": {
			map[string]string{"command": "cat", "payload": base64.StdEncoding.EncodeToString([]byte("in"))},
			0,
			"",
			"in",
		},
		"much input, not read": {
			map[string]string{"command": "true", "payload": base64.StdEncoding.EncodeToString(make([]byte, 1<<20))},
			0,
			"",
			"",
		},
		"no input": {map[string]string{"command": "cat"}, 0, "", ""},
		"no such command": {
			map[string]string{"command": "no-such-command -x"},
			127,
			"start_failed",
			`command "no-such-command": executable file not found in $PATH`,
		},
		"no command": {map[string]string{"command": " "}, 127, "start_failed", "command: missing"},
		"open quotes": {
			map[string]string{"command": "echo 'x"}, 127, "start_failed", "command: Unterminated single-quoted string",
		},
		"no such folder": {
			map[string]string{"command": "true", "cwd": "/no/such"},
			127,
			"start_failed",
			`cwd "/no/such": no such file or directory`,
		},
		"a folder that is none": {
			map[string]string{"command": "true", "cwd": "/etc/passwd"},
			127,
			"start_failed",
			`cwd "/etc/passwd" is not a directory`,
		},
		"no such user": {
			map[string]string{"command": "true", "su": "no-such-user"},
			127,
			"start_failed",
			`su "no-such-user": unknown user "no-such-user"`,
		},
		"no such group": {
			map[string]string{"command": "true", "su": "root:no-such-group"},
			127,
			"start_failed",
			`unknown group "no-such-group"`,
		},
		"payload is not base64": {
			map[string]string{"command": "true", "payload": "%"},
			127,
			"start_failed",
			"payload: expected base64: illegal base64 data at input byte 0",
		},
		"invalid timeout": {
			map[string]string{"command": "true", "timeout": "soon"},
			127,
			"start_failed",
			`timeout "soon": expected a duration`,
		},
		"invalid mem_limit": {
			map[string]string{"command": "true", "mem_limit": "-1MB"},
			127,
			"start_failed",
			`mem_limit "-1MB": expected`,
		},
		"a variable without name": {
			map[string]string{"command": "true", "env": "=1"}, 127, "start_failed", "env: variable 1 has no name",
		},
		"timeout of its options": {
			map[string]string{"command": "sleep 1000", "timeout": "50ms"},
			128 + 15,
			"timeout",
			"killed after its timeout of 50ms\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			fence := nextFence()
			m.Start(shellOf(fence, c.config))
			r := m.wait(execution.Fence(fence))
			if r.ExitCode != c.code || r.Reason != c.reason || r.Succeeded != (c.reason == "") {
				t.Errorf("ended %+v, want code %d, reason %q", r, c.code, c.reason)
			}
			if !strings.Contains(string(r.Output), c.output) || (c.output == "" && len(r.Output) != 0) {
				t.Errorf("output %q, want %q", r.Output, c.output)
			}
			if r.Finished.IsZero() || r.Started.IsZero() != (r.Reason == execution.ReasonStartFailed) {
				t.Errorf("started %v, finished %v", r.Started, r.Finished)
			}
		})
	}
}

var fences atomic.Uint64

func nextFence() uint64 { return 1_000 + fences.Add(1) }

func TestShellKnowsItsAttempt(t *testing.T) {
	t.Setenv("ORRERY_ENCRYPT", "the key of the cluster")
	m := newMember(t)
	p := startOf(7, `echo $ORRERY_JOB $ENV_JOB_NAME $ORRERY_EXECUTION $ORRERY_ATTEMPT $ORRERY_FENCE $ORRERY_DUE
echo $ORRERY_PARENTS $ORRERY_PARENT_JOB $ORRERY_PARENT_OUTCOME $ORRERY_PARENT_OUTPUT $ORRERY_PARENT_1_JOB $ORRERY_PARENT_2_EXECUTION
echo "${ORRERY_ENCRYPT-none}"`)
	p.Run.Parents = []*orrerypb.Parent{
		{Job: "first", Execution: 3, Outcome: uint32(execution.OutcomeFailed)},
		{Job: "last", Execution: 4, Outcome: uint32(execution.OutcomeSucceeded), Output: []byte("made\x00 it")},
	}
	want := "backup backup 7 7.0.1 7 2026-03-01T02:00:00Z\n2 last succeeded made it first 4\nnone\n"
	if r := m.run(p); string(r.Output) != want {
		t.Errorf("output %q, want %q", r.Output, want)
	}
}

func TestShellRunsAsAnotherUser(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	m := newMember(t)
	r := m.run(shellOf(1, map[string]string{
		"command": "id -un; id -gn; echo $HOME",
		"shell":   "true",
		"su":      "nobody:daemon",
		"cwd":     "/",
	}))
	lines := strings.Split(string(r.Output), "\n")
	if len(lines) < 3 || lines[0] != "nobody" || lines[1] != "daemon" || lines[2] == "/root" {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

func TestDisableShellAndSu(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", func(c *executor.Config) { c.Options.DisableSu = true })
	r := m.run(shellOf(1, map[string]string{"command": "true", "su": "root"}))
	if r.Reason != execution.ReasonStartFailed ||
		string(r.Output) != "su is disabled on this member (disable-su)\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	m.Close()
	m = boot(t, dir, "r1", func(c *executor.Config) { c.Options.DisableShell = true })
	if r := m.run(shellOf(2, map[string]string{"command": "true"})); r.Reason != execution.ReasonStartFailed ||
		string(r.Output) != "executor shell is disabled on this member (disable-shell)\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	for disabled, want := range map[bool]bool{true: false, false: true} {
		got := executor.Kinds(executor.Options{DisableShell: disabled})
		if slices.Contains(got, option.ExecutorShell) != want || !slices.Contains(got, option.ExecutorHTTP) {
			t.Errorf("with disable-shell %v: %q", disabled, got)
		}
	}
}

// An unknown processor is ignored: the job's author was warned when saving it.
func TestUnknownExecutorAndProcessor(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	r := m.run(order(1, "ftp", nil))
	if r.Reason != execution.ReasonStartFailed ||
		!strings.HasPrefix(string(r.Output), `executor "ftp": expected one of `) {
		t.Errorf("%+v: %q", r, r.Output)
	}
	p := startOf(2, "true")
	p.Run.Processors = map[string]*orrerypb.Processor{"fluent": {}, "slack": {Config: map[string]string{"url": "x"}}}
	if r := m.run(p); !r.Succeeded {
		t.Errorf("%+v: %q", r, r.Output)
	}
	p = startOf(3, "true")
	p.Run.Processors = map[string]*orrerypb.Processor{"log": {Config: map[string]string{"forward": "maybe"}}}
	if r := m.run(p); r.Reason != execution.ReasonStartFailed ||
		string(r.Output) != "processor log: forward \"maybe\": expected true or false\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

// The whole process group gets TERM first, and no process survives.
func TestEndKillsWholeGroup(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	pids := filepath.Join(t.TempDir(), "pid")
	m.Start(startOf(1, "sleep 1000 & echo $! > "+pids+"; wait"))
	child := readPID(t, pids)
	m.waitStarted(1)
	m.End(1, execution.ReasonUser)
	m.End(1, execution.ReasonDeadline) // the first reason counts
	if r := m.wait(1); r.Reason != execution.ReasonUser || r.ExitCode != 128+15 {
		t.Error(r)
	}
	waitGone(t, child)
}

func TestNothingOutlivesItsAttempt(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	pids := filepath.Join(t.TempDir(), "pid")
	if r := m.run(startOf(1, "sleep 1000 & echo $! > "+pids)); !r.Succeeded {
		t.Error(r)
	}
	waitGone(t, readPID(t, pids))
}

// A process that ignores TERM gets KILL after its grace; its output until then is kept.
func TestKillAfterGrace(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	p := startOf(1, "trap 'echo asked' TERM; echo ready; while :; do sleep 0.05; done")
	p.Grace = 2 * time.Second
	m.Start(p)
	eventually(t, "the trap", func() bool {
		out, _ := m.Spool().Tail(idOf(1), spool.Stdout, 100)
		return string(out) == "ready\n"
	})
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	if r.Reason != execution.ReasonUser || r.ExitCode != 128+9 || !strings.Contains(string(r.Output), "asked\n") {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

func TestTimeoutOfTheAttempt(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	p := startOf(1, "sleep 1000")
	p.Timeout = 50 * time.Millisecond
	if r := m.run(p); r.Reason != execution.ReasonTimeout || r.Finished.Sub(r.Started) < p.Timeout {
		t.Error(r)
	}
}

func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	// A shell variable of 64 MB, held until it is killed for it.
	r := m.run(shellOf(1, map[string]string{"shell": "true", "mem_limit": "16MB",
		"command": "x=$(head -c 64000000 /dev/zero | tr '\\0' x); sleep 1000 & wait"}))
	if r.Succeeded || r.ExitCode != 128+9 || !strings.Contains(string(r.Output), "mem_limit") {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

func TestFilesProcessor(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	dir := filepath.Join(t.TempDir(), "logs")
	for fence, forward := range map[uint64]bool{1: false, 2: true} {
		p := startOf(fence, "echo out; echo err >&2")
		p.Run.Processors = map[string]*orrerypb.Processor{"files": {Config: map[string]string{
			"log_dir": dir, "forward": strconv.FormatBool(forward)}}}
		r := m.run(p)
		path := filepath.Join(dir, "backup-"+idOf(fence).String()+".log")
		b, err := os.ReadFile(path)
		if err != nil || len(b) != len("out\nerr\n") {
			t.Errorf("%q, %v", b, err)
		}
		if want := map[bool]string{false: path, true: string(b)}[forward]; string(r.Output) != want {
			t.Errorf("output %q, want %q", r.Output, want)
		}
	}
}

// Whatever the job's name and whatever already exists there, its file is a new one in the directory.
func TestOutputFilesStayInDirectory(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	top := t.TempDir()
	dir, other := filepath.Join(top, "logs"), filepath.Join(top, "other")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(other, []byte("another's"), 0o644)); err != nil {
		t.Fatal(err)
	}
	for job, name := range map[string]string{
		"linked":    "linked",
		"../up":     ".._up",
		"резерв-日次": "резерв-日次",
		"/etc/x":    "_etc_x",
	} {
		p := startOf(nextFence(), "echo out")
		p.Run.Job = job
		p.Run.Processors = map[string]*orrerypb.Processor{"files": {Config: map[string]string{"log_dir": dir}}}
		path := filepath.Join(dir, name+"-"+idOf(p.Run.Attempt.Fence).String()+".log")
		if err := os.Symlink("../other", path); err != nil {
			t.Fatal(err)
		}
		if r := m.run(p); string(r.Output) != path {
			t.Errorf("%q: %+v: %q, want %q", job, r, r.Output, path)
		}
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
			t.Errorf("%q: %v, %v", job, info, err)
		}
	}
	if b, err := os.ReadFile(other); string(b) != "another's" {
		t.Errorf("%q, %v", b, err)
	}
}

// A command with shell syntax works whether or not its job asks for a shell.
func TestShellIsUsedWhenNeeded(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a"), []byte("1\n2\n3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ command, shell, output string }{
		"output elsewhere":        {"cp a b > /dev/null 2>&1", "", ""},
		"the same, copied":        {"cat b", "", "1\n2\n3\n"},
		"a pipe":                  {"cat a | wc -l", "", "3\n"},
		"one after the other":     {"echo x && echo y; echo z", "", "x\ny\nz\n"},
		"two lines from Windows":  {"echo x\r\necho y\r\n", "", "x\ny\n"},
		"a word from Windows":     {"echo x\r\n", "", "x\n"},
		"an assignment":           {"A=1 sh -c 'echo $A'", "", "1\n"},
		"a substitution":          {`echo "$(cat a | head -n1)"`, "", "1\n"},
		"a pattern of files":      {"ls ./a*", "", "./a\n"},
		"a builtin":               {"cd / && pwd", "", "/\n"},
		"a loop, yes":             {"cat a | while read n; do echo =$n; done", "yes", "=1\n=2\n=3\n"},
		"a loop, on":              {"cat a | while read n; do echo =$n; done", "On", "=1\n=2\n=3\n"},
		"a loop, path":            {`[[ a == a ]] && echo "${BASH_VERSION:+bash}"`, "/bin/bash", "bash\n"},
		"a loop, name":            {`[[ a == a ]] && echo "${BASH_VERSION:+bash}"`, "bash", "bash\n"},
		"words, as was asked for": {"echo a > b | c & $HOME", "false", "a > b | c & $HOME\n"},
		"words, no":               {"echo a > b", "no", "a > b\n"},
		"an address":              {"echo http://localhost/?a=1&b=2;c", "", "http://localhost/?a=1&b=2;c\n"},
		"a search":                {"find . -name a* -exec echo {} ;", "", "./a\n"},
		"no complaint of a pipe":  {"yes | head -n1", "", "y\n"},
		"a signal that is trapped": {
			"trap 'echo caught' INT; kill -INT $$; trap 'echo hung up' HUP; kill -HUP $$", "", "caught\nhung up\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "the same, copied" {
				_ = os.WriteFile(filepath.Join(dir, "b"), []byte("1\n2\n3\n"), 0o600) // whichever comes first
			}
			config := map[string]string{"command": c.command, "cwd": dir}
			if c.shell != "" {
				config["shell"] = c.shell
			}
			fence := nextFence()
			m.Start(shellOf(fence, config))
			if r := m.wait(execution.Fence(fence)); !r.Succeeded || string(r.Output) != c.output {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
}

// Programs that cron can run are run; for others, the error explains why not.
func TestPrograms(t *testing.T) {
	m := newMember(t)
	dir := t.TempDir()
	file := func(name, text string, mode os.FileMode) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	file("plain", "echo $0 $1\n", 0o755)
	file("own-script", "#!/bin/sh\necho script\n", 0o755)
	file("windows", "#!/bin/sh\r\necho x\r\n", 0o755)
	file("python", "#!/opt/none/python3 -u\nprint()\n", 0o755)
	file("no-mode", "#!/bin/sh\n", 0o644)
	file("other", "\x7fELF\x02\x01\x01\x00\x00", 0o755)
	if err := os.Mkdir(filepath.Join(dir, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	file("bin/tool", "#!/bin/sh\necho tool; date > /dev/null && echo found\n", 0o755)
	for name, c := range map[string]struct {
		config map[string]string
		output string
		ok     bool
	}{
		"a script without #!": {map[string]string{"command": "./plain 1"}, "./plain 1\n", true},
		"by its path":         {map[string]string{"command": dir + "/own-script"}, "script\n", true},
		"only a name": {
			map[string]string{"command": "own-script"},
			`command "own-script": executable file not found in $PATH; use ./own-script for the file in the working directory`,
			false,
		},
		"lines from Windows": {
			map[string]string{"command": "./windows"},
			`command "./windows": no such file or directory: it has Windows line endings, so it asks for the interpreter "/bin/sh\r"`,
			false,
		},
		"no interpreter": {
			map[string]string{"command": "./python"},
			`command "./python": no such file or directory: its interpreter /opt/none/python3 -u does not exist on this member`,
			false,
		},
		"not marked": {
			map[string]string{"command": "./no-mode"},
			`command "./no-mode": permission denied: it is not marked as executable (chmod +x)`,
			false,
		},
		"a folder": {
			map[string]string{"command": "./bin"}, `command "./bin": permission denied: it is a directory`, false,
		},
		"another machine's": {
			map[string]string{"command": "./other"},
			`command "./other": exec format error: it was built for another architecture`,
			false,
		},
		"nothing": {
			map[string]string{"command": "./none"}, `command "./none": no such file or directory`, false,
		},
		"no such shell": {
			map[string]string{"command": "true", "shell": "/bin/none"},
			`shell "/bin/none" does not exist on this member`,
			false,
		},
		"a custom PATH": {
			map[string]string{"command": "tool", "env": "PATH=" + dir + "/bin:$PATH"}, "tool\nfound\n", true,
		},
		"a PATH that lacks it": {map[string]string{"command": "env", "env": "PATH=/none"}, "PATH=/none\n", true},
		"a relative PATH": {
			map[string]string{"command": "tool", "env": "PATH=bin:${PATH}"}, "tool\nfound\n", true,
		},
		"other variables, to word": {
			map[string]string{"command": "env", "env": "A=$B ${C} $AB"}, "A=$B ${C} $AB\n", true,
		},
		"a word that is too long": {
			map[string]string{"command": "echo " + strings.Repeat("x", 200_000)},
			"each argument and variable is limited to 128 KB",
			false,
		},
		"a home": {
			map[string]string{"command": "pwd", "cwd": "~/bin", "env": "HOME=" + dir}, dir + "/bin\n", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.config["cwd"] == "" {
				c.config["cwd"] = dir
			}
			fence := nextFence()
			m.Start(shellOf(fence, c.config))
			if r := m.wait(
				execution.Fence(fence),
			); r.Succeeded != c.ok ||
				!strings.Contains(string(r.Output), c.output) {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
}

// A member started by a service manager has almost no environment. Its jobs get cron's.
func TestEnvironmentOfCron(t *testing.T) {
	for _, name := range []string{"HOME", "USER", "LOGNAME", "SHELL"} {
		t.Setenv(name, "")
	}
	t.Setenv("PATH", "")
	m := newMember(t)
	r := m.run(shellOf(1, map[string]string{"command": "echo $SHELL $HOME/ $USER=$LOGNAME; umask; date > /dev/null"}))
	lines := strings.Split(string(r.Output), "\n")
	if !r.Succeeded || !strings.HasPrefix(lines[0], "/bin/sh /") || strings.HasSuffix(lines[0], " =") {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

// The supervisor's timers are relaxed, and those of its jobs are not.
func TestJobsHaveExactTimers(t *testing.T) {
	r := newMember(t).run(shellOf(1, map[string]string{"command": "cat /proc/self/timerslack_ns"}))
	if got := string(r.Output); got != "50000\n" {
		t.Errorf("its timer slack is %q ns", got)
	}
}

// Another user gets their own home and name, an output that they can open by name, and a working
// directory that they may enter.
func TestAnotherUser(t *testing.T) {
	longtest.NeedRoot(t)
	closed := filepath.Join(t.TempDir(), "closed")
	if err := os.Mkdir(closed, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(closed, "x"), []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Chdir(closed)
	t.Setenv("SSH_AUTH_SOCK", "/run/root")
	m := newMember(t)
	const byName = "echo a > /dev/stderr; echo b > /dev/stdout; echo c > /proc/self/fd/1; echo d | tee /dev/stderr"
	for _, c := range []struct {
		su, command, cwd, output string
		ok                       bool
	}{
		{"nobody", byName, "", "a\nb\nc\nd\nd\n", true},
		{"", byName, "", "a\nb\nc\nd\nd\n", true},
		{
			"nobody",
			"echo $(id -un) $USER $LOGNAME $SHELL ${SSH_AUTH_SOCK-none}; pwd",
			"",
			"nobody nobody nobody /bin/sh none\n/\n",
			true,
		},
		{"nobody:daemon", "id -gn", "", "daemon\n", true},
		{"65534:1", "id -un; id -g", "", "nobody\n1\n", true},
		{"54321:54322", "echo $(id -u) $(id -g) $HOME", "", "54321 54322 /\n", true},
		{"54321", "id", "", `su "54321": unknown user id: add a group, such as 54321:54321`, false},
		{"nobody", "pwd", closed, fmt.Sprintf("cwd %q: nobody may not enter it", closed), false},
		{"nobody", closed + "/x", "", `permission denied: nobody may not run it`, false},
	} {
		fence := nextFence()
		m.Start(shellOf(fence, map[string]string{"su": c.su, "command": c.command, "cwd": c.cwd}))
		r := m.wait(execution.Fence(fence))
		got := string(r.Output)
		if strings.Contains(c.command, "stderr") { // two pipes have no order
			got = sortedLines(got)
		}
		if r.Succeeded != c.ok || (c.ok && got != c.output) || !strings.Contains(got, c.output) {
			t.Errorf("%s as %q: %+v: %q, want %q", c.command, c.su, r, got, c.output)
		}
	}
}

func sortedLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// refuseClone3 makes clone3 fail for this process and its children, as it does on old kernels and
// under systemd's RestrictNamespaces, whose filter cannot inspect the call's arguments.
func refuseClone3(errno unix.Errno) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 0}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_CLONE3, Jt: 0, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // both calls apply to one thread, until the second synchronizes all
	err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	if err == nil {
		_, _, e := unix.Syscall(
			unix.SYS_SECCOMP,
			unix.SECCOMP_SET_MODE_FILTER,
			unix.SECCOMP_FILTER_FLAG_TSYNC,
			uintptr(unsafe.Pointer(&program)),
		)
		if e != 0 {
			err = e
		}
	}
	runtime.UnlockOSThread()
	if err != nil {
		fmt.Fprintln(os.Stderr, "filter system calls:", err)
		os.Exit(1)
	}
}

// A job that cannot be started in its cgroup is started anyway, and then moved there.
func TestStartWithoutClone3(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", func(c *executor.Config) { c.Command[1] = "supervise-filtered" })
	r := m.run(shellOf(1, map[string]string{"command": "sh -c 'exit 3'"}))
	if r.ExitCode != 3 || r.Reason != execution.ReasonExit {
		t.Error(r)
	}
	line, pids, _ := server(t, true)
	if len(ownCgroups(dir)) > 0 { // children started before the move are only in its process group
		line = "until grep -q /orrery- /proc/$$/cgroup; do sleep 0.01; done; " + line
	}
	if r := m.run(startOf(2, line)); !r.Succeeded {
		t.Error(r)
	}
	if len(ownCgroups(dir)) > 0 { // otherwise nothing tracks processes that leave the group
		waitGone(t, readPID(t, pids))
	}
}
