package orrerytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
)

// TestScripts runs each file of testdata/scripts against its own server in memory. No job starts a process there:
// [memserver.Machine] lists the commands that fail or hang, and all others succeed. To run one script:
//
//	go test ./cmd/orrery/orrerytest -run TestScripts/NAME
//
// The language is that of package testscript, with these commands:
//
//	orrery ARG...                    runs a command, which must succeed
//	exits CODE orrery ARG...         runs a command, which must end with that exit code
//	until PATTERN orrery ARG...      repeats a command until its stdout has the pattern
//	http STATUS METHOD PATH [BODY]   sends a request, which must get that status; stdout is the response's body
func TestScripts(t *testing.T) {
	t.Parallel()
	folder, err := filepath.Abs("testdata/scripts") // go test notices an edit only under this path: see TestMain
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(folder, "*")) // all of them, so that none is left out for its name
	testscript.Run(t, testscript.Params{
		Files: files,
		Setup: func(env *testscript.Env) error {
			t := env.T().(testing.TB)
			bin := t.TempDir()
			env.Setenv("PATH", bin+":"+env.Getenv("PATH"))
			env.Setenv("ORRERY_ADDR", memserver.Serve(t))
			self, err := os.Executable()
			if err != nil {
				return err
			}
			return os.Symlink(self, filepath.Join(bin, "orrery")) // see TestMain
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"orrery": scriptCommand(1, func(s script, args []string) { s.Check(s.Exec("orrery", args...)) }),
			"exits":  scriptCommand(2, func(s script, args []string) { s.exits(s.number(args[0]), args[1:]) }),
			"until":  scriptCommand(2, func(s script, args []string) { s.until(args[0], args[1:]) }),
			"http": scriptCommand(3, func(s script, args []string) {
				s.request(s.number(args[0]), args[1], args[2], strings.Join(args[3:], " "))
			}),
		},
	})
}

type script struct{ *testscript.TestScript }

// scriptCommand returns a command that takes at least so many arguments.
func scriptCommand(least int, do func(script, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, isNegated bool, args []string) {
		if isNegated {
			ts.Fatalf("with !, a typo would pass for the expected failure: write exits CODE orrery ...")
		}
		if len(args) < least {
			ts.Fatalf("too few arguments: see TestScripts")
		}
		do(script{ts}, args)
	}
}

func (s script) number(text string) int {
	n, err := strconv.Atoi(text)
	s.Check(err)
	return n
}

// run runs a program with its arguments, and returns its exit code.
func (s script) run(line []string) int {
	err := s.Exec(line[0], line[1:]...)
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return ended.ExitCode()
	}
	s.Check(err)
	return exit.OK
}

func (s script) exits(want int, line []string) {
	if code := s.run(line); code != want {
		s.Fatalf("exit code %d, want %d", code, want)
	}
}

func (s script) until(pattern string, line []string) {
	wanted, err := regexp.Compile("(?m)" + pattern)
	s.Check(err)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // a server in memory takes milliseconds
	defer cancel()
	s.Check(live.Poll(ctx, 100*time.Millisecond, func() error {
		if s.run(line) == exit.Usage {
			s.Fatalf("the command line is wrong")
		}
		if !wanted.MatchString(s.ReadFile("stdout")) {
			return fmt.Errorf("stdout has no %q", pattern)
		}
		return nil
	}))
}

func (s script) request(want int, method, path, body string) {
	r, err := http.NewRequest(method, s.Getenv("ORRERY_ADDR")+path, strings.NewReader(body))
	s.Check(err)
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	s.Check(err)
	defer response.Body.Close()
	_, err = io.Copy(s.Stdout(), response.Body)
	s.Check(err)
	if response.StatusCode != want {
		s.Fatalf("status %d, want %d", response.StatusCode, want)
	}
}
