//go:build linux

package plugin_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/plugintest"
)

// TestMain lets the test's program be a plugin.
func TestMain(m *testing.M) {
	if os.Getenv(plugintest.Cookie) != "" {
		plugintest.Play()
		return
	}
	os.Exit(m.Run())
}

// However a call ends, it is answered, and leaves nothing behind.
func TestCalls(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Base(self)
	ended := &plugin.Execution{JobName: "morning", Success: true, Output: []byte("done\n"), Attempt: 3}
	for title, c := range map[string]struct {
		kind           plugin.Kind
		is, path, do   string
		execution      *plugin.Execution
		stdout, stderr string // stderr: a part
		err            string
	}{
		"it works":                  {plugin.Executor, "executor", self, "work", nil, "one\n", "two\n", ""},
		"it only answers":           {plugin.Executor, "executor", self, "answer", nil, "of morning\n", "", ""},
		"it is of a former Dkron":   {plugin.Executor, "executor former", self, "work", nil, "one\n", "two\n", ""},
		"it is in another language": {plugin.Executor, "executor foreign", self, "", nil, "of morning\n", "", ""},
		"it is traced":              {plugin.Executor, "executor", self, "trace", nil, " [00-1-2-01]\n", "", ""},
		"it fails": {
			plugin.Executor, "executor", self, "fail", nil, "tried", "\n", "the queue is full",
		},
		"it crashes": {
			plugin.Executor,
			"executor",
			self,
			"crash",
			nil,
			"begun\n",
			"a bug of the plugin",
			name + " exited without answering: exit status 2",
		},
		"it processes": {
			plugin.Processor, "processor", self, "shout", ended, "DONE\nmorning true 3\n", "", "",
		},
		"it crashes on an output": {
			plugin.Processor,
			"processor",
			self,
			"crash",
			ended,
			"",
			"a bug of the processor",
			name + " exited without answering: exit status 2",
		},
		"it refuses an output": {
			plugin.Processor, "processor", self, "refuse", ended, "", "", "there is no such channel",
		},
		"there is no output": {
			plugin.Processor,
			"processor",
			self,
			"shout",
			nil,
			"",
			"",
			"read the plugin request: a processor needs an execution",
		},
		"it is of another kind": {
			plugin.Executor, "processor", self, "work", nil, "", "", name + ": unknown plugin type: executor",
		},
		"not a plugin": {
			plugin.Executor, "", "/usr/bin/yes", "", nil, "", "", "yes failed the plugin handshake (signal: ",
		},
		"it is not there": {
			plugin.Processor, "", "/none", "", ended, "", "", "start none: fork/exec /none: no such file or directory",
		},
		"there is no such kind": {
			"tailor", "", self, "", nil, "", "", `plugin of kind "tailor": expected executor or processor`,
		},
	} {
		t.Run(title, func(t *testing.T) {
			t.Setenv("TEST_PLUGIN", c.is)
			t.Setenv("TMPDIR", t.TempDir())
			loud := ownStderr(t)
			call := plugin.Call{
				Job:       "morning",
				Config:    map[string]string{"do": c.do},
				Trace:     "00-1-2-01",
				Execution: c.execution,
			}
			for _, call.Sockets = range []string{"", filepath.Join(t.TempDir(), "s")} {
				if call.Sockets != "" {
					t.Setenv("TMPDIR", "/none") // which is not needed then
				}
				text, err := json.Marshal(call)
				if err != nil {
					t.Fatal(err)
				}
				var stdout, stderr strings.Builder
				wasStderr, wasTemporary := os.Stderr, os.Getenv("TMPDIR")
				err = plugin.Run(c.kind, c.path, strings.NewReader(string(text)), &stdout, &stderr)
				said := ""
				if err != nil {
					said = err.Error()
				}
				if stdout.String() != c.stdout || !strings.Contains(stderr.String(), c.stderr) ||
					!strings.HasPrefix(said, c.err) || (c.err == "" && said != "") {
					t.Errorf("%q, %q, error %q; want %q, %q, error %q",
						&stdout, &stderr, said, c.stdout, c.stderr, c.err)
				}
				if os.Stderr != wasStderr || os.Getenv("TMPDIR") != wasTemporary {
					t.Error("this process has another standard error or folder for temporary files")
				}
				if left, _ := filepath.Glob(os.Getenv("TMPDIR") + "/*"); len(left) > 0 {
					t.Errorf("left behind %q", left)
				}
				if _, err := os.Stat(call.Sockets); call.Sockets != "" && err == nil {
					t.Error("its sockets stay")
				}
				children, _ := filepath.Glob("/proc/self/task/*/children")
				if strings.TrimSpace(readAll(t, children)) != "" {
					t.Errorf("it still runs: %s", readAll(t, children))
				}
			}
			if text := loud(); text != "" {
				t.Errorf("the output of the job has lines of ours: %s", text)
			}
		})
	}
	for call, want := range map[string]string{
		"{":                     "read the plugin request: ",
		`{"sockets":"/none/s"}`: "mkdir /none/s: ",
	} {
		err := plugin.Run(plugin.Executor, self, strings.NewReader(call), nil, nil)
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v for %s, want %s", err, call, want)
		}
	}
}

// ownStderr redirects this process's standard error to a file. The returned function restores it and
// returns the content.
func ownStderr(t *testing.T) (end func() string) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	was, err := unix.Dup(2)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Dup3(int(file.Fd()), 2, 0); err != nil {
		t.Fatal(err)
	}
	return func() string {
		_ = unix.Dup3(was, 2, 0)
		_ = unix.Close(was)
		text, _ := os.ReadFile(file.Name())
		return string(text)
	}
}

// noting creates a file when something was written to it.
type noting struct {
	strings.Builder
	file string
}

func (n *noting) Write(text []byte) (int, error) {
	_, _ = n.Builder.Write(text)
	return len(text), os.WriteFile(n.file, nil, 0o600)
}

// What a plugin prints is output too. It gets the usual TMPDIR.
func TestPluginPrints(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	t.Setenv("TEST_PLUGIN", "executor")
	t.Setenv("TMPDIR", dir)
	stdout, stderr := noting{file: filepath.Join(dir, "out")}, noting{file: filepath.Join(dir, "err")}
	call, err := json.Marshal(plugin.Call{
		Config: map[string]string{"do": "print", "files": stdout.file + " " + stderr.file},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := plugin.Run(plugin.Executor, self, bytes.NewReader(call), &stdout, &stderr); err != nil ||
		stdout.String() != "printed\n" || stderr.String() != "warned "+dir+"\n" {
		t.Errorf("%q and %q, %v", stdout.String(), stderr.String(), err)
	}
}

func readAll(t *testing.T, paths []string) (all string) {
	t.Helper()
	for _, path := range paths {
		b, _ := os.ReadFile(path) // its thread may have ended
		all += string(b)
	}
	return all
}

// A plugin without Shutdown, such as one in another language, gets a signal instead of being waited
// for.
func TestForeignPluginIsSignalled(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TEST_PLUGIN", "executor foreign")
	var took []time.Duration
	for range 5 { // a busy machine may be slow once
		began := time.Now()
		err := plugin.Run(
			plugin.Executor, self, strings.NewReader(`{"job":"a"}`), &strings.Builder{}, &strings.Builder{},
		)
		if err != nil {
			t.Error(err)
		}
		took = append(took, time.Since(began))
	}
	if least := slices.Min(took); least >= 2*time.Second {
		t.Errorf("each call takes %v", least)
	}
}
