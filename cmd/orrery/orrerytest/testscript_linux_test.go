package orrerytest

import (
	"context"
	"fmt"
	"io"
	"net/http"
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

// TestScripts runs each file of testdata/scripts against its own server in memory, whose jobs behave as in
// [memserver.Machine]. The language is that of package testscript, with these commands:
//
//	orrery ARG...                    runs a command, which must succeed
//	exits CODE orrery ARG...         runs a command, which must end with that exit code
//	until PATTERN orrery ARG...      repeats a command until it prints the pattern, whatever its exit code
//	http STATUS METHOD PATH [BODY]   sends a request, which must get that status; stdout is the response's body
//
// Commands run in this process, so a script names its files as $WORK/NAME.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir: "testdata/scripts",
		Setup: func(env *testscript.Env) error {
			env.Setenv("ADDR", memserver.Serve(env.T().(testing.TB)))
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"orrery": scriptCommand(1, func(s script, args []string) { s.exits(exit.OK, args) }),
			"exits":  scriptCommand(3, func(s script, args []string) { s.exits(s.number(args[0]), args[2:]) }),
			"until":  scriptCommand(3, func(s script, args []string) { s.until(args[0], args[2:]) }),
			"http": scriptCommand(3, func(s script, args []string) {
				s.request(s.number(args[0]), args[1], args[2], strings.Join(args[3:], " "))
			}),
		},
	})
}

type script struct{ *testscript.TestScript }

// scriptCommand returns a command that takes at least so many arguments. It cannot be negated, because any failure would
// then pass for the expected one.
func scriptCommand(least int, do func(script, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, isNegated bool, args []string) {
		if isNegated || len(args) < least {
			ts.Fatalf("want no ! and at least %d arguments: see TestScripts", least)
		}
		do(script{ts}, args)
	}
}

func (s script) number(text string) int {
	n, err := strconv.Atoi(text)
	s.Check(err)
	return n
}

func (s script) orrery(ctx context.Context, args []string, stdout, stderr io.Writer) (code int) {
	return runWith(ctx, append([]string{"--addr", s.Getenv("ADDR")}, args...), strings.NewReader(""), stdout, stderr)
}

func (s script) exits(want int, args []string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	code := s.orrery(ctx, args, s.Stdout(), s.Stderr())
	s.Check(ctx.Err()) // the exit code of a command that hangs could pass for an expected failure
	if code != want {
		s.Fatalf("exit code %d, want %d", code, want)
	}
}

// until leaves the output of the last try for the lines that follow.
func (s script) until(pattern string, args []string) {
	wanted, err := regexp.Compile("(?m)" + pattern)
	s.Check(err)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // a server in memory takes milliseconds
	defer cancel()
	s.Check(live.Poll(ctx, 20*time.Millisecond, func() error {
		var stdout, stderr strings.Builder
		s.orrery(context.WithoutCancel(ctx), args, &stdout, &stderr)
		if output := stdout.String() + stderr.String(); !wanted.MatchString(output) {
			return fmt.Errorf("no %q in:\n%s", pattern, output)
		}
		fmt.Fprint(s.Stdout(), &stdout)
		fmt.Fprint(s.Stderr(), &stderr)
		return nil
	}))
}

func (s script) request(want int, method, path, body string) {
	r, err := http.NewRequest(method, s.Getenv("ADDR")+path, strings.NewReader(body))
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
