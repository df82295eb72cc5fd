package sandbox

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/sandbox/kernel"
	"github.com/orrery-scheduler/orrery/sim"
)

// planted is the program of testdata/planted, a stand-in for the agent.
func planted(t *testing.T) *kernel.Program {
	t.Helper()
	p, err := plant()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var plant = sync.OnceValues(func() (*kernel.Program, error) {
	dir, err := os.MkdirTemp("", "planted")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "planted.wasm")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w -buildid=", "-o", path, "./testdata/planted")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return nil, err
	}
	return load(context.Background(), path, nil)
})

// evidence returns all violations of no-panic.
func (r finished) evidence() string { return r.evidenceAgainst("no-panic") }

// evidenceAgainst returns all violations of a promise.
func (r finished) evidenceAgainst(promise string) string {
	var b strings.Builder
	for _, v := range r.Verdicts {
		for _, e := range v.Evidence {
			if v.Promise == promise {
				b.WriteString(e.Text + "\n")
			}
		}
	}
	return b.String()
}

// TestAgentBugsAreReported_long replaces the agent with a buggy program.
func TestAgentBugsAreReported_long(t *testing.T) {
	longtest.Only(t)
	e := &Engine{guest: planted(t)}
	for do, want := range map[string][]string{
		"panic": {"the agent of m1 panicked", ": panic: a bug that was planted"},
		"trap":  {"the agent of m1 panicked", "it loops"},
		"babble": {
			"the outside of world panicked",
			"m1: tap: unknown record kind 255",
			"m1: the agent's orders to its supervisor: read an order: ",
		},
		"give-up":        nil,
		"no-such-device": nil,
		"obey":           nil,
	} {
		t.Run(do, func(t *testing.T) {
			t.Parallel()
			r := run(t, e, "members 1 server\ntag m1 do="+do+"\nlasts 5s\n", 1, sim.Options{Keep: true})
			got := r.evidence()
			for _, part := range want {
				if !strings.Contains(got, part) {
					t.Errorf("no-panic does not say %q:\n%s", part, got)
				}
			}
			if len(want) == 0 && got != "" {
				t.Errorf("no-panic says:\n%s", got)
			}
			switch do {
			case "give-up":
				n := len(r.moments("m1", sim.Noted, "ended: exit code 1: cannot continue", 0, 5*time.Second))
				if n != 5 || r.Probes["agent-ended-itself"] < 5 {
					t.Errorf("it gave up and was started again %d times in five seconds, want five", n)
				}
			case "no-such-device":
				if len(r.moments("m1", sim.Said, "device toaster", 0, time.Second)) != 1 {
					t.Error("a device that does not exist is opened")
				}
			case "panic":
				reason := r.History.Panics[0].Reason
				if !strings.Contains(reason, "\nplanted\npanic: ") || !strings.Contains(reason, "main.main.func1") {
					t.Errorf("the reason lacks the agent's output:\n%s", reason)
				}
			}
		})
	}
}

// TestAnAgentThatDoesNotStop_long uses an agent that ignores commands.
func TestAnAgentThatDoesNotStop_long(t *testing.T) {
	longtest.Only(t)
	for do, stops := range map[string]bool{"obey": true, "ignore": false} {
		t.Run(do, func(t *testing.T) {
			r := run(t,
				&Engine{guest: planted(t)},
				"members 1 server\ntag m1 do="+do+"\nlasts 70s\nat 2s leave m1\n",
				1,
				sim.Options{Keep: true},
			)
			if n := len(r.moments("m1", sim.Said, "asked to leave", 0, 3*time.Second)); (n == 1) != stops {
				t.Errorf("it got the command %d times", n)
			}
			if gone := len(r.moments("m1", sim.Noted, "left", 0, 3*time.Second)); (gone == 1) != stops {
				t.Errorf("it left %d times", gone)
			}
			if late := strings.Contains(r.evidence(), "it did not exit within 1m0s of being asked to"); late == stops {
				t.Errorf("no-panic says:\n%s", r.evidence())
			}
		})
	}
}

func TestCheck(t *testing.T) {
	const small = "members 3 servers, 2 agents\nlasts 1m\n"
	for name, c := range map[string]struct{ text, want string }{
		"a small cluster":         {small, ""},
		"as many as there may be": {"members 3 servers, 29 agents\nlasts 1m\n", ""},
		"a liar": {
			small + "remote m4 tags a=b\nat 5s lie m4\n", "test.scenario:4: the sandbox cannot lie",
		},
		"too many": {
			"members 3 servers, 30 agents\nlasts 1m\n", "test.scenario: the sandbox cannot have 33 members: at most 32",
		},
		"a knob of the actors": {small + "knob ignore-lease\nmust-break no-overlap\n", ""},
		"a knob of the state":  {small + "knob fence-reuse\nmust-break no-overlap\n", ""},
		"a knob of the world":  {small + "knob canary\nmust-break every-due-decided-once\n", ""},
		"a knob of the raft model": {
			small + "knob vote-twice\nmust-break one-leader-per-term\n",
			"test.scenario:3: the sandbox cannot break vote-twice",
		},
		"a knob, and too many": {
			"members 3 servers, 30 agents\nlasts 1m\nknob vote-twice\nmust-break calm\n",
			"at most 32\ntest.scenario:3: ",
		},
		"a knob of the disk's lies": {small + "knob forget-sync\nmust-break acked-is-durable\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			switch err := (&Engine{}).Check(parse(t, c.text)); {
			case c.want == "" && err != nil, c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}
