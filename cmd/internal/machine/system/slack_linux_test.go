package system

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestTimersAreRelaxedAndReset(t *testing.T) {
	if os.Getenv("RELAXED") == "" { // the other tests keep their timers
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "RELAXED=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	runtime.LockOSThread()
	for _, step := range []struct {
		do   func()
		want time.Duration
	}{{RelaxTimers, relaxedSlack}, {ResetTimers, usualSlack}} {
		step.do()
		if got, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); time.Duration(got) != step.want {
			t.Errorf("the slack is %v, want %v: %v", time.Duration(got), step.want, err)
		}
	}
}
