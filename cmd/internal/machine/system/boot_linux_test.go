package system

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// A lease expires while the machine sleeps. A time namespace simulates the sleep by putting the boot
// clock ahead of the monotonic one.
func TestBootCountsTheSleepOfTheMachine(t *testing.T) {
	const asleep = "ORRERY_HAS_SLEPT"
	if os.Getenv(asleep) == "" {
		unshare, err := exec.LookPath("unshare")
		if err != nil {
			longtest.Missing(t, "namespaces", err)
		}
		sleep := []string{"--user", "--map-root-user", "--time", "--fork", "--boottime", "86400", "--"}
		if out, err := exec.Command(unshare, append(sleep, "true")...).CombinedOutput(); err != nil {
			longtest.Missing(t, "namespaces", string(out))
		}
		cmd := exec.Command(unshare, append(sleep, os.Args[0], "-test.run=^"+t.Name()+"$")...)
		cmd.Env = append(os.Environ(), asleep+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	var awake unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &awake); err != nil {
		t.Fatal(err)
	}
	if slept := Boot() - time.Duration(awake.Nano()); slept < 24*time.Hour {
		t.Errorf("after a day of sleep %v are counted", slept)
	}
}

// The cached clock equals the kernel's, also after a sleep, and never goes back.
func TestBootIsTheClockOfTheKernel(t *testing.T) {
	near := func(when string) {
		t.Helper()
		before := bootTime()
		got := Boot()
		if after := bootTime(); got < before-clockNoise || got > after+clockNoise {
			t.Errorf("%s Boot is %v, the kernel's clock went from %v to %v", when, got, before, after)
		}
	}
	near("at first")
	a := cachedOffset.Load()
	// As it was before a sleep of an hour.
	cachedOffset.Store(&bootOffset{by: a.by - time.Hour, jumped: a.jumped - time.Hour})
	near("after a sleep")
	measured := bootOffset{by: cachedOffset.Load().by + clockNoise/2, jumped: a.jumped} // as well as it can be
	cachedOffset.Store(&measured)
	was := Boot()
	cachedOffset.Store(&bootOffset{by: measured.by, jumped: a.jumped + time.Hour}) // the wall clock was set
	if now := Boot(); now < was {
		t.Errorf("Boot went from %v to %v when the wall clock was set", was, now)
	}
	near("after the wall clock was set")

	kept := 0
	for range 10 { // the clock may be set meanwhile
		a := cachedOffset.Load()
		Boot()
		if cachedOffset.Load() == a {
			kept++
		}
	}
	if kept == 0 {
		t.Error("the kernel is asked each time")
	}
}

func BenchmarkBoot(b *testing.B) {
	for b.Loop() {
		Boot()
	}
}
